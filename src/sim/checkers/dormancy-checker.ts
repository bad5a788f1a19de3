/**
 * Checks dormancy (core/membership/dormancy.ts):
 * - A node declares a member dormant only after being awake, without reaching that member, for the configured time.
 * - A server never becomes dormant, and a node that reaches neither a server nor a majority declares nobody dormant.
 * - Connected nodes continue without the absent members, unless the previous rule prevents it.
 *
 * The checker also tracks when dormancy suspends the guarantee of strict quorums. The usual checkers verify that no
 * write is lost and no deleted value reappears. Limit: one entry for each pair of nodes that were ever linked.
 */

import { PROMPT_MS } from "../../core/dynamo/membership/dormancy.ts";
import { dormantMembers } from "../../core/dynamo/membership/dormant-entries.ts";
import { NOBODY, isServer, memberOf, presentMembers } from "../../core/dynamo/membership/membership.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Simulator } from "../world/simulator.ts";
import { InvariantViolation } from "./invariant.ts";

/** What a node has observed since its last start. Times are on the node's own clock. */
interface Row {
  /** The time of the node's start or of its last clock jump, whichever is later. */
  awakeSince: Millis;
  /** When the node last reached each peer; Infinity while the peer is reachable. */
  readonly reachedAt: Map<NodeId, Millis>;
}

/** A node measures silence in whole rounds, and the first round may have begun before it lost the member. */
const ROUND_SLACK_MS: Millis = 1_000;

export class DormancyChecker {
  readonly #simulator: Simulator;
  readonly #count: (what: string) => void;
  readonly #rows = new Map<NodeId, Row>();
  #wholeSince: Millis = -Infinity;

  constructor(simulator: Simulator, count: (what: string) => void) {
    this.#simulator = simulator;
    this.#count = count;
  }

  /** The time since which every member has been back in every node's ring; Infinity while a member is missing. */
  get wholeSince(): Millis {
    return this.#wholeSince;
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    const { at } = event;
    if (event.kind === "started") this.#rows.set(node, { awakeSince: at, reachedAt: new Map() });
    const row = this.#rows.get(node);
    if (row === undefined) return;
    const declared: NodeId[] = [];
    for (const effect of effects) {
      if (effect.kind !== "note") continue;
      const { note } = effect;
      if (note.what === "clock-jump") row.awakeSince = at;
      else if (note.what === "peer-up") row.reachedAt.set(note.peer, Infinity);
      else if (note.what === "peer-suspect") row.reachedAt.set(note.peer, at);
      else if (note.what === "peer-down" && row.reachedAt.get(note.peer) === Infinity) row.reachedAt.set(note.peer, at);
      else if (note.what === "dormant") declared.push(note.node);
      else if (note.what === "returned" && this.#isForgotten(node)) this.#count("returned after being forgotten");
    }
    for (const member of declared) this.#evaluate(node, member, row, at);
  }

  #isForgotten(node: NodeId): boolean {
    return this.#simulator.running.some((other) => {
      const view = this.#simulator.viewOf(other);
      return view !== undefined && memberOf(view, NOBODY) !== undefined && memberOf(view, node) === undefined;
    });
  }

  #evaluate(by: NodeId, node: NodeId, { awakeSince, reachedAt }: Row, at: Millis): void {
    const simulator = this.#simulator;
    this.#wholeSince = Infinity;
    const ensure = (holds: boolean, why: string): void => {
      if (holds) return;
      throw new InvariantViolation(
        "dormancy",
        `${simulator.nameOf(by)} declares ${simulator.nameOf(node)} dormant ${why}`,
      );
    };
    const { capacity, zone } = simulator.configOf(node);
    // All nodes have the same setting.
    const { dormantAfterMs } = simulator.configOf(by);
    const waitMs = (typeof dormantAfterMs === "number" ? dormantAfterMs : PROMPT_MS) - ROUND_SLACK_MS;
    ensure(at - awakeSince >= waitMs, `after being awake for only ${at - awakeSince} ms`);
    const silentMs = at - (reachedAt.get(node) ?? -Infinity);
    ensure(silentMs >= waitMs, `after only ${silentMs} ms of silence`);
    ensure(capacity === 0 ? zone !== "seed" : !zone.startsWith("keeper:"), "although it is a server");
    ensure(this.#mayDeclareDormant(by, this.#reachedBy(by)), "although it reaches neither a server nor most members");
  }

  /** Returns a test of whether `by` reaches a node, directly or, in a large ring, through other members. */
  #reachedBy(by: NodeId): (node: NodeId) => boolean {
    const peers = this.#simulator.inspect(by)?.peers ?? [];
    const up = new Set(peers.flatMap(({ node, reachability }) => (reachability === "up" ? [node] : [])));
    return (node) => node === by || up.has(node) || this.#rows.get(by)?.reachedAt.get(node) === Infinity;
  }

  #mayDeclareDormant(by: NodeId, reaches: (node: NodeId) => boolean): boolean {
    const view = this.#simulator.viewOf(by);
    const present = view === undefined ? [] : presentMembers(view);
    const reached = present.filter(({ node }) => reaches(node));
    return !present.some(isServer) || reached.some(isServer) || 2 * reached.length > present.length;
  }

  /** Call this about once a second. */
  check(): void {
    if (this.#wholeSince < Infinity) return;
    const simulator = this.#simulator;
    const isWhole = simulator.nodes.every((node) => {
      if (simulator.stateOf(node) === "wiped") return true;
      const view = simulator.viewOf(node);
      return view !== undefined && dormantMembers(view).length === 0 && simulator.inspect(node)?.phase === "member";
    });
    if (isWhole) this.#wholeSince = simulator.now;
  }

  /** Returns the reason why these connected nodes are not yet a healthy ring on their own; undefined if they are. */
  unhealthy(core: readonly NodeId[]): string | undefined {
    const simulator = this.#simulator;
    for (const node of core) {
      const view = simulator.viewOf(node);
      const { dormantAfterMs } = simulator.configOf(node);
      if (view === undefined || dormantAfterMs === undefined) continue;
      const reaches = this.#reachedBy(node);
      if (!this.#mayDeclareDormant(node, reaches)) continue;
      const absent = presentMembers(view).filter((member) => !reaches(member.node));
      const awaited = absent.find((member) => !isServer(member));
      if (awaited !== undefined) return `${simulator.nameOf(node)} still waits for ${simulator.nameOf(awaited.node)}`;
      const phase = simulator.inspect(node)?.phase;
      if (absent.length === 0 && phase === "joining") return `${simulator.nameOf(node)} is still joining`;
    }
    return undefined;
  }
}
