/**
 * Lets a node leave permanently without losing data (paper, sections 4.9 and 6.2). States, in order; a removed node
 * that returns begins at the second:
 *
 *   leaving       its entry says "leaving" and others own its tokens, but it is still a quorum member for what it holds
 *   handing over  the owners receive the records that they lack, partition by partition (`partition-release.ts`)
 *   passing on    hints go to their targets or, if those are unreachable, to nodes without a copy (`hinted-handoff.ts`)
 *   left          no data remains, and its entry says "left". A removed node skips this, as its entry is already final
 *   announcing    it waits until another member has stored that entry; otherwise the cluster might never learn of it
 *   departed      the host is notified, once per run, and may delete the node's disk
 *
 * No state has a timeout. A departure must not lose a copy, so the node waits for unresponsive owners and hint targets,
 * and reports its progress meanwhile. Limits: one request to each reachable member every ASK_MS.
 */

import type { HintIndex } from "../handoff/hint-index.ts";
import type { NodeId, RequestId } from "../protocol/identifiers.ts";
import type { LocalMembership } from "./local-membership.ts";
import { isGone, memberOf, stays } from "./membership.ts";
import type { KnownReply } from "../protocol/message.ts";
import type { Environment } from "../protocol/environment.ts";
import type { PartitionRelease } from "../transfer/partition-release.ts";

const ASK_MS = 500;
const ASKED_MAX = 1_024;

export interface DepartureActions {
  /** Whether this node is a voter for the tables. Its vote must move to another node first. */
  isVoter?(): boolean;
  /** Records in this node's entry that it has left. */
  left(): void;
  departed(standing: "left" | "removed", by: NodeId): void;
}

export interface DepartureProgress {
  readonly standing: "leaving" | "left" | "removed";
  readonly by: NodeId;
  readonly partitions: number;
  readonly hints: number;
  /** True once the departure is complete and the host has been notified. */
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
    // A node never accepts a dormant entry for itself.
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
    if (this.#node.isVoter?.() === true) return;
    if (!isGone(own)) {
      this.#node.left();
      return;
    }
    // Another member removed this node, so the cluster already knows.
    if (own.departure.standing === "removed") {
      this.#depart();
      return;
    }
    // Earlier requests stay valid, because a reply may take longer than ASK_MS.
    for (const request of [...this.#asked.keys()].slice(0, -ASKED_MAX)) this.#asked.delete(request);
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
