/**
 * How a node leaves for good without taking data with it (paper, sections 4.9 and 6.2). States, in order; a removed
 * node that returns begins at the second:
 *
 *   leaving        its entry says so, and others own its tokens; it is still a quorum member for what it holds
 *   handing over   the owners get what they lack, partition by partition (`partition-release.ts`)
 *   passing on     hints go to their targets or, if those are silent, to nodes without a copy (`hinted-handoff.ts`)
 *   left           nothing is left here, and its entry says so. A removed node skips this: others have said it
 *   announcing     it waits until another member has stored that; otherwise the cluster may never learn of it
 *   departed       the host is told, once in each start, and may delete what is on the disk
 *
 * No state has a deadline: a departure must not cost a copy, so the node waits, visibly, for silent owners and targets.
 * Limits: one question to each reachable member each ASK_MS.
 */

import type { HintIndex } from "../handoff/hint-index.ts";
import type { NodeId, RequestId } from "../protocol/identifiers.ts";
import type { LocalMembership } from "./local-membership.ts";
import { isGone, memberOf, stays } from "./membership.ts";
import type { KnownReply } from "../protocol/message.ts";
import type { Environment } from "../protocol/environment.ts";
import type { PartitionRelease } from "../transfer/partition-release.ts";

const ASK_MS = 500;

export interface DepartureActions {
  /** Whether this node has a seat of the tables, which must move first. */
  isSeated?(): boolean;
  /** Records in this node's entry that it has left. */
  left(): void;
  departed(standing: "left" | "removed", by: NodeId): void;
}

export interface DepartureProgress {
  readonly standing: "leaving" | "left" | "removed";
  readonly by: NodeId;
  readonly partitions: number;
  readonly hints: number;
  /** Everything is done, and the host has been told. */
  readonly departed: boolean;
}

type Membership = Pick<LocalMembership, "durable">;
type Release = Pick<PartitionRelease, "remaining">;
type Hints = Pick<HintIndex, "size">;

export class Departure {
  readonly #env: Environment;
  readonly #membership: Membership;
  readonly #release: Release;
  readonly #hints: Hints;
  readonly #node: DepartureActions;
  readonly #asked = new Map<RequestId, NodeId>();
  #departed = false;

  constructor(env: Environment, membership: Membership, release: Release, hints: Hints, actions: DepartureActions) {
    this.#env = env;
    this.#membership = membership;
    this.#release = release;
    this.#hints = hints;
    this.#node = actions;
  }

  /** Undefined unless this node is leaving or gone. */
  get progress(): DepartureProgress | undefined {
    const { ring, self } = this.#env;
    const departure = ring === undefined ? undefined : memberOf(ring.view, self)?.departure;
    // A node never has a dormant entry of its own.
    if (departure === undefined || departure.standing === "dormant") return undefined;
    const { standing, by } = departure;
    return { standing, by, partitions: this.#release.remaining, hints: this.#hints.size, departed: this.#departed };
  }

  get memory(): unknown {
    return { asked: this.#asked, departed: this.#departed };
  }

  onRing(): void {
    this.#arm();
  }

  onTimer(): void {
    this.#advance();
    this.#arm();
  }

  onReply(from: NodeId, { request, known }: KnownReply): void {
    if (this.#asked.get(request) !== from) return;
    this.#asked.delete(request);
    if (known) this.#depart();
  }

  #advance(): void {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    if (ring === undefined || own?.departure === undefined || this.#departed) return;
    if (this.#release.remaining > 0 || this.#hints.size > 0 || !this.#membership.durable) return;
    if (this.#node.isSeated?.() === true) return;
    if (!isGone(own)) {
      this.#node.left();
      return;
    }
    // Others have removed this node, so they know.
    if (own.departure.standing === "removed") {
      this.#depart();
      return;
    }
    this.#asked.clear();
    const { incarnation, version } = own;
    for (const { node } of ring.view.members.filter((member) => member !== own && stays(member))) {
      const request = this.#env.nextRequest();
      if (this.#env.send(node, { kind: "known-request", request, incarnation, version }, "background"))
        this.#asked.set(request, node);
    }
  }

  #depart(): void {
    const { progress } = this;
    if (progress === undefined || progress.standing === "leaving" || this.#departed) return;
    this.#departed = true;
    this.#asked.clear();
    this.#node.departed(progress.standing, progress.by);
  }

  #arm(): void {
    const { progress } = this;
    if (progress === undefined || progress.departed || this.#env.timers.has("departure")) return;
    this.#env.timers.set("departure", this.#env.now + ASK_MS);
  }
}
