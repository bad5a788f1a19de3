/**
 * Checks reads with strict quorums. If R + W > N, a get with R that begins after a put with W was acknowledged must
 * return that put, despite joins, transfers and failures. Two kinds of quorum are checked:
 * - Holders: both requests were answered only by nodes that hold the key, not by fallbacks.
 * - Owners: enough of the same owners answered both requests, whatever the fallbacks did. This is not checked if nodes
 *   bootstrapped separate clusters (`isOneCluster` is false), because such a node considers itself the owner of every
 *   key until it learns of the others.
 *
 * A quorum that consists only of removed nodes guarantees nothing: while they are partitioned, they cannot learn of
 * their removal and keep answering from their own data. One other node in the quorum is enough to inform them. The
 * same holds for nodes that were restored from before the other quorum's nodes joined, or before they left the quorum.
 *
 * Limit: only the latest PUTS_MAX puts of each key are checked.
 */

import { positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { ringOf } from "../../core/dynamo/ring/ring.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { hasDeparted, memberOf } from "../../core/dynamo/membership/membership.ts";
import type { ClientResult } from "../../core/dynamo/protocol/message.ts";
import { quorumOf } from "../../core/dynamo/requests/quorum.ts";
import { InvariantViolation } from "./invariant.ts";
import type { History, Operation } from "../clients/client-history.ts";
import type { Simulator } from "../world/simulator.ts";

const PUTS_MAX = 32;

/** The puts that a get beginning now must return if it uses a strict quorum. */
export interface Due {
  readonly puts: readonly Operation[];
  /** The current owners of the key; undefined while they change. */
  readonly owners: string | undefined;
}

export class QuorumChecker {
  /** Whether any node has restarted from an older disk. */
  hasOldDisks = false;
  readonly #simulator: Simulator;
  readonly #history: History;
  readonly #n: number;
  readonly #isOneCluster: boolean;

  constructor(simulator: Simulator, history: History, n: number, isOneCluster = true) {
    this.#simulator = simulator;
    this.#history = history;
    this.#n = n;
    this.#isOneCluster = isOneCluster;
  }

  dueOf(key: Key): Due {
    const { lastWriteWins, operations } = this.#history.of(key);
    const puts = lastWriteWins
      ? []
      : operations
          .slice(-PUTS_MAX)
          .filter(({ acknowledged }) => acknowledged?.strict !== undefined || acknowledged?.byOwners !== undefined);
    return { puts, owners: puts.length === 0 ? undefined : this.ownersOf(key) };
  }

  /** The owners of the key, if all nodes see the same ones and none of them is still joining. */
  ownersOf(key: Key): string | undefined {
    let owners: string | undefined;
    for (const node of this.#simulator.running) {
      const view = this.#simulator.viewOf(node);
      if (view === undefined) continue;
      const list = ringOf(view).listOf(key);
      owners ??= list.owners.join();
      if (list.joining.length > 0 || list.owners.join() !== owners) return undefined;
    }
    return owners;
  }

  /**
   * `asked` is the R of the get before it was adjusted for additional holders. `due` is the result of `dueOf` from when
   * the get began.
   */
  check(node: NodeId, key: Key, asked: number, result: ClientResult & { readonly outcome: "got" }, due: Due): void {
    const { needed, counted, ownersAnswered, answered, silent } = result.report;
    const isStrict = needed === quorumOf(asked, this.#n, counted) && answered.length + silent.length === counted;
    const history = this.#history.of(key);
    const missed = due.puts.find((put) => {
      const { acknowledged, copiesLost, forgiven, reaped } = put;
      if (forgiven || reaped || copiesLost > 0 || history.shows(result.set, put)) return false;
      const { strict, byOwners } = acknowledged ?? {};
      const writers = this.hasOldDisks ? strict?.answered : undefined;
      if (writers && (this.#areUnaware(writers, answered) || this.#areUnaware(answered, writers))) return false;
      // A restored node may have acknowledged the put itself, and handed it over to nodes that it no longer knows.
      const holders = this.hasOldDisks ? this.#holdersOf(key, put) : [];
      if (holders.length > 0 && this.#areUnaware(answered, holders)) return false;
      // A restored node that had left the quorum counts itself again until it receives a newer view.
      if (holders.length > 0 && this.#areUnaware(holders, answered, key)) return false;
      // A former owner that crashed before storing its hand-over also counts itself, and can be a quorum alone.
      const isFormerOwnerAlone = needed === 1 && ownersAnswered === 0 && counted <= this.#n;
      if (isFormerOwnerAlone && strict !== undefined && this.#areUnaware(strict.answered, answered, key)) return false;
      const ofHolders =
        isStrict &&
        strict !== undefined &&
        strict.asked + asked > this.#n &&
        !this.#areRemoved(answered) &&
        !this.#areRemoved(strict.answered);
      const ofOwners =
        due.owners !== undefined &&
        due.owners === byOwners?.owners &&
        byOwners.answered + ownersAnswered > this.#n &&
        this.#isOneCluster &&
        // The owners may have changed since the get began.
        due.owners === this.ownersOf(key);
      return ofHolders || ofOwners;
    });
    if (missed === undefined) return;
    const { strict, byOwners } = missed.acknowledged ?? {};
    const get = `a get of ${key} at ${this.#simulator.nameOf(node)} with r=${needed} of ${counted} quorum members`;
    const put = `put ${missed.index} (${missed.operation.slice(0, 6)})`;
    const by = `with w=${strict?.asked ?? 0} and by ${byOwners?.answered ?? 0} owners`;
    throw new InvariantViolation(
      "strict-quorum",
      `${get}, ${ownersAnswered} of them owners, misses ${put}, acknowledged earlier ${by}`,
    );
  }

  #holdersOf(key: Key, put: Operation): NodeId[] {
    return this.#simulator.nodes.filter((node) => {
      const record = this.#simulator.diskOf(node).get("records", recordAddress(key, positionOf(key)));
      return record !== undefined && this.#history.of(key).shows(record.set, put);
    });
  }

  /**
   * Whether these nodes know none of the others, as after a rollback of their disks to before the others joined. With
   * `key`, only a quorum member of that key counts as known.
   */
  #areUnaware(nodes: readonly NodeId[], others: readonly NodeId[], key?: Key): boolean {
    return nodes.every((node) => {
      const view = this.#simulator.viewOf(node) ?? this.#simulator.diskOf(node).meta?.view;
      if (view === undefined) return false;
      const known = key === undefined ? view.members.map((each) => each.node) : ringOf(view).listOf(key).counted;
      return others.every((other) => !known.includes(other));
    });
  }

  /** Whether each of these nodes is marked as departed in at least one view. */
  #areRemoved(nodes: readonly NodeId[]): boolean {
    const simulator = this.#simulator;
    const views = simulator.nodes.map((node) => simulator.viewOf(node) ?? simulator.diskOf(node).meta?.view);
    return nodes.every((node) =>
      views.some((view) => {
        const member = view === undefined ? undefined : memberOf(view, node);
        return member !== undefined && hasDeparted(member);
      }),
    );
  }
}
