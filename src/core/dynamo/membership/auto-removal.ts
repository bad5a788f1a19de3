/**
 * Removes a member that this node has not reached for `removeAfterMs`, as an operator would. (In section 4.8.1 of the
 * paper, only an operator removes members.) Off by default. States of an unreachable member, in order:
 *
 *   awaited  its silence is summed over the rounds in which this node was awake
 *   probed   the time has passed, and all reachable members are asked whether they hear it. If any does, the silence
 *            restarts from zero
 *   removed  a majority does not hear it, and an operator would be allowed to remove it (`membership-change.ts`)
 *
 * Limits: one removal at a time, and one probe at a time to each reachable member. Members without capacity are never
 * removed, because nothing waits for them. Neither are seeds and servers that keep data, because newcomers join through
 * them.
 */

import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { LocalMembership } from "./local-membership.ts";
import { hasDeparted, isDormant, isKeeper, membersDigest, stays } from "./membership.ts";
import type { ProbeReply } from "../protocol/message.ts";
import type { Ring } from "../ring/ring.ts";
import type { Environment } from "../protocol/environment.ts";

const ROUND_MS = 1_000;
/** The reachable member with the lowest id acts first. Each subsequent member waits this much longer. */
const TURN_MS = 5_000;
/** No removal happens this soon after a membership change, since counting a majority needs an agreed membership. */
const SETTLED_MS = 5_000;

export interface AutoRemovalActions {
  /** Whether this node is a member that serves all partitions that it owns. Only such nodes remove others. */
  isFullMember(): boolean;
  /** Whether `node` is one of this node's configured seeds. */
  isSeed(node: NodeId): boolean;
}

/** A round of probes that asks all reachable members whether they hear `node`. */
interface ProbeRound {
  readonly node: NodeId;
  readonly sequence: number;
  readonly asked: ReadonlySet<NodeId>;
  /** The members that replied that they do not hear `node`. */
  readonly silent: Set<NodeId>;
  heard: boolean;
}

type Membership = Pick<LocalMembership, "refusal" | "removeSilent">;

export class AutoRemoval {
  readonly #env: Environment;
  readonly #membership: Membership;
  readonly #node: AutoRemovalActions;
  /** The silence of each unreachable member. It resets when the member is reached and when this node restarts. */
  #silences = new Map<NodeId, Millis>();
  #probe: ProbeRound | undefined;
  #roundAt: Millis = 0;
  /** The wall-clock time at which this node's own clock was zero. */
  #wall: Millis = 0;
  #ring: Ring | undefined;
  /** A digest of the current members, and the time at which their last change counts as settled. */
  #members = 0;
  #settlesAt: Millis = 0;
  #isOutdated = false;

  constructor(env: Environment, membership: Membership, actions: AutoRemovalActions) {
    this.#env = env;
    this.#membership = membership;
    this.#node = actions;
  }

  /** The number of unreachable members. */
  get size(): number {
    return this.#silences.size;
  }

  get memory(): unknown {
    return [this.#silences, this.#probe, this.#roundAt, this.#members, this.#settlesAt];
  }

  /** `wall` is the current wall-clock time. */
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
    this.#measureSilences(ring, awakeMs);
    const asked = this.#probe;
    this.#probe = undefined;
    const [longest] = this.#overdue(ring);
    if (asked !== undefined) this.#removeIfSilent(ring, asked);
    else if (longest !== undefined) this.#probeAbsent(ring, longest);
  }

  onPeerUp(node: NodeId): void {
    this.#silences.delete(node);
  }

  /** See the event `outdated`. */
  onOutdated(): void {
    this.#isOutdated = true;
  }

  /** This node was suspended, so it cannot know whether its peers were silent. */
  onClockJump(): void {
    this.#silences.clear();
    this.#probe = undefined;
  }

  onReply(from: NodeId, { sequence, target, alive }: ProbeReply): void {
    const probe = this.#probe;
    if (probe?.sequence !== sequence || probe.node !== target || !probe.asked.has(from)) return;
    if (alive) probe.heard = true;
    else probe.silent.add(from);
  }

  #lookAtMembers(ring: Ring): void {
    if (ring === this.#ring) return;
    this.#ring = ring;
    const members = membersDigest(ring.view);
    if (members === this.#members) return;
    this.#members = members;
    this.#settlesAt = this.#env.now + SETTLED_MS;
  }

  #measureSilences({ view }: Ring, awakeMs: Millis): void {
    const silences = new Map<NodeId, Millis>();
    for (const member of view.members) {
      const { node } = member;
      if (isKeeper(member) || hasDeparted(member)) continue;
      if (member.capacity === 0 || this.#node.isSeed(node) || this.#env.reachable(node)) continue;
      silences.set(node, (this.#silences.get(node) ?? 0) + awakeMs);
    }
    this.#silences = silences;
  }

  /** The members that may be removed now, longest silence first. */
  #overdue(ring: Ring): NodeId[] {
    const { now, self, config } = this.#env;
    if (this.#isOutdated || now < this.#settlesAt || !this.#node.isFullMember()) return [];
    const reached = this.#reachableMembers(ring);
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

  #probeAbsent(ring: Ring, node: NodeId): void {
    const sequence = this.#env.nextRequest();
    const asked = this.#reachableMembers(ring).filter((peer) =>
      this.#env.send(peer, { kind: "probe", sequence, target: node }, "foreground"),
    );
    this.#probe = { node, sequence, asked: new Set(asked), silent: new Set(), heard: false };
  }

  #removeIfSilent(ring: Ring, { node, silent, heard }: ProbeRound): void {
    if (heard) {
      this.#silences.delete(node);
      return;
    }
    const reached = this.#reachableMembers(ring);
    const agreed = reached.filter((peer) => silent.has(peer));
    if (!this.#overdue(ring).includes(node) || !isMajority(agreed.length + 1, ring)) return;
    this.#env.note({ what: "grace-over", node, silentMs: this.#silences.get(node) ?? 0 });
    this.#silences.delete(node);
    this.#membership.removeSilent(node, Math.max(1, Math.round(this.#wall + this.#env.now)));
  }

  /** Other members that can be reached and are not leaving. */
  #reachableMembers({ view }: Ring): NodeId[] {
    const { self } = this.#env;
    return view.members
      .filter((member) => stays(member) && member.node !== self && this.#env.reachable(member.node))
      .map((member) => member.node);
  }
}

/**
 * Whether `count` is more than half of the members that are not leaving, so that at most one side of a network
 * partition can remove members. Dormant members count, because both sides can declare each other dormant.
 */
function isMajority(count: number, { view }: Ring): boolean {
  return 2 * count > view.members.filter((member) => stays(member) || isDormant(member)).length;
}
