/**
 * AutoRemoval: removes a member that this node has not reached for `removeAfterMs`, as an operator would. (In section
 * 4.8.1 of the paper only an operator does.) Off by default. States of an unreachable member, in order:
 *
 *   awaited      its silence is added up over the rounds in which this node was awake
 *   asked about  the time is over: all reachable members are asked whether they hear it. If one does, its silence
 *                starts again from zero
 *   removed      a majority does not hear it, and an operator could remove it too (`membership-change.ts`)
 *
 * Limits: one removal at a time; one question at a time to each reachable member. Members without capacity stay,
 * because nothing waits for them; so do seeds and keepers, because newcomers join through them.
 */

import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { LocalMembership } from "./local-membership.ts";
import { hasDeparted, isDormant, isKeeper, membersDigest, stays } from "./membership.ts";
import type { ProbeReply } from "../protocol/message.ts";
import type { Ring } from "../ring/ring.ts";
import type { Environment } from "../protocol/environment.ts";

const ROUND_MS = 1_000;
/** The reachable member with the lowest id removes first. Each next one in line waits this much longer. */
const TURN_MS = 5_000;
/** No removal for so long after members have changed: nodes have to agree on the members to count a majority. */
const SETTLED_MS = 5_000;

export interface AutoRemovalActions {
  /** This node is a member and serves everything that it owns. Only such nodes remove others. */
  isFullMember(): boolean;
  /** This node was told of the seed from outside. */
  isSeed(node: NodeId): boolean;
}

/** All reachable members are asked whether they hear `node`. */
interface Question {
  readonly node: NodeId;
  readonly sequence: number;
  readonly asked: ReadonlySet<NodeId>;
  /** Members that do not hear it. */
  readonly silent: Set<NodeId>;
  heard: boolean;
}

type Membership = Pick<LocalMembership, "refusal" | "removeSilent">;

export class AutoRemoval {
  readonly #env: Environment;
  readonly #membership: Membership;
  readonly #node: AutoRemovalActions;
  /** Each starts from zero when the member is reached, and at every start of this node. */
  #silences = new Map<NodeId, Millis>();
  #question: Question | undefined;
  #roundAt: Millis = 0;
  /** The wall-clock time at which this node's own clock was zero. */
  #wall: Millis = 0;
  #ring: Ring | undefined;
  /** A digest of the present members, and when their last change has settled. */
  #members = 0;
  #settlesAt: Millis = 0;

  constructor(env: Environment, membership: Membership, actions: AutoRemovalActions) {
    this.#env = env;
    this.#membership = membership;
    this.#node = actions;
  }

  /** Unreachable members. */
  get size(): number {
    return this.#silences.size;
  }

  get memory(): unknown {
    return [this.#silences, this.#question, this.#roundAt, this.#members, this.#settlesAt];
  }

  /** `wall` is the wall-clock time now. */
  start(wall: Millis): void {
    if (this.#env.config.removeAfterMs === Number.POSITIVE_INFINITY) return;
    this.#wall = wall - this.#env.now;
    this.#roundAt = this.#env.now;
    this.#env.timers.set("grace", this.#env.now + ROUND_MS);
  }

  onTimer(): void {
    const { now } = this.#env;
    const awakeMs = Math.min(ROUND_MS, now - this.#roundAt);
    this.#roundAt = now;
    this.#env.timers.set("grace", now + ROUND_MS);
    const { ring } = this.#env;
    if (ring === undefined) return;
    this.#lookAtMembers(ring);
    this.#count(ring, awakeMs);
    const asked = this.#question;
    this.#question = undefined;
    const [longest] = this.#overdue(ring);
    if (asked !== undefined) this.#conclude(ring, asked);
    else if (longest !== undefined) this.#ask(ring, longest);
  }

  onPeerUp(node: NodeId): void {
    this.#silences.delete(node);
  }

  /** This node was frozen, so it does not know whether the others were silent. */
  onClockJump(): void {
    this.#silences.clear();
    this.#question = undefined;
  }

  onReply(from: NodeId, { sequence, target, alive }: ProbeReply): void {
    const question = this.#question;
    if (question?.sequence !== sequence || question.node !== target || !question.asked.has(from)) return;
    if (alive) question.heard = true;
    else question.silent.add(from);
  }

  #lookAtMembers(ring: Ring): void {
    if (ring === this.#ring) return;
    this.#ring = ring;
    const members = membersDigest(ring.view);
    if (members === this.#members) return;
    this.#members = members;
    this.#settlesAt = this.#env.now + SETTLED_MS;
  }

  #count({ view }: Ring, awakeMs: Millis): void {
    const silences = new Map<NodeId, Millis>();
    for (const member of view.members) {
      const { node } = member;
      if (isKeeper(member) || hasDeparted(member)) continue;
      if (member.capacity === 0 || this.#node.isSeed(node) || this.#env.reachable(node)) continue;
      silences.set(node, (this.#silences.get(node) ?? 0) + awakeMs);
    }
    this.#silences = silences;
  }

  /** Members that may be removed now, the one that is silent longest first. */
  #overdue(ring: Ring): NodeId[] {
    const { now, self, config } = this.#env;
    if (now < this.#settlesAt || !this.#node.isFullMember()) return [];
    const reached = this.#reached(ring);
    if (!isMajority(reached.length + 1, ring)) return [];
    const turn = reached.filter((node) => node < self).length;
    return [...this.#silences]
      .filter(([node, silentMs]) => silentMs >= config.removeAfterMs + turn * TURN_MS && this.#mayRemove(node))
      .sort(([a, longer], [b, shorter]) => shorter - longer || (a < b ? -1 : 1))
      .map(([node]) => node);
  }

  #mayRemove(node: NodeId): boolean {
    return this.#membership.refusal({ kind: "remove", node, force: false, planned: undefined }) === undefined;
  }

  #ask(ring: Ring, node: NodeId): void {
    const sequence = this.#env.nextRequest();
    const asked = this.#reached(ring).filter((peer) =>
      this.#env.send(peer, { kind: "probe", sequence, target: node }, "foreground"),
    );
    this.#question = { node, sequence, asked: new Set(asked), silent: new Set(), heard: false };
  }

  #conclude(ring: Ring, { node, silent, heard }: Question): void {
    if (heard) {
      this.#silences.delete(node);
      return;
    }
    const reached = this.#reached(ring);
    const agreed = reached.filter((peer) => silent.has(peer));
    if (!this.#overdue(ring).includes(node) || !isMajority(agreed.length + 1, ring)) return;
    this.#env.note({ what: "grace-over", node, silentMs: this.#silences.get(node) ?? 0 });
    this.#silences.delete(node);
    this.#membership.removeSilent(node, Math.max(1, Math.round(this.#wall + this.#env.now)));
  }

  /** Other members that can be reached and are not leaving. */
  #reached({ view }: Ring): NodeId[] {
    const { self } = this.#env;
    return view.members
      .filter((member) => stays(member) && member.node !== self && this.#env.reachable(member.node))
      .map((member) => member.node);
  }
}

/**
 * More than half of the members that are not leaving. After a split, at most one half can remove members. Dormant
 * members count, because both halves can declare each other dormant.
 */
function isMajority(count: number, { view }: Ring): boolean {
  return 2 * count > view.members.filter((member) => stays(member) || isDormant(member)).length;
}
