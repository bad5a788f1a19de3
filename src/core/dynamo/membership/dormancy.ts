/**
 * Dormancy does the job of the paper's operator (section 4.8.1) in a ring whose members leave without notice. A member
 * that has been absent for a while is declared dormant: it owns no partitions, gets no hints and counts in no quorum.
 * It keeps its identity and its disk, and refutes the verdict when it returns (`local-membership.ts`).
 *
 * The verdict is reversible and deletes no copy, so it needs no majority. The rules here only avoid moving data
 * unnecessarily. States of an unreachable member, in order:
 *
 *   awaited  its silence is summed over the time in which this node was awake
 *   probed   its time has passed, and the servers and a few other members are asked whether they hear it
 *   dormant  none of them hears it
 *
 * Silence does not count while the member is known to be running behind a simulated partition.
 *
 * Limits: VERDICTS_MAX members at a time. The timer runs only while a member is unreachable.
 */

import { assert } from "../../../base/assert.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { ProbeReply } from "../protocol/message.ts";
import { type Verdict, dormantMembers } from "./dormant-entries.ts";
import { type Member, type View, holds, isKeeper, isServer, memberOf, presentMembers, stays } from "./membership.ts";

/**
 * Long enough for a reload on a slow phone, a ride through a tunnel, or a network partition that a user is observing.
 */
export const USUAL_MS: Millis = 45_000;
/**
 * The wait for a member that blocks a joining node or a restarted server, but may have the only copies of some data.
 */
export const BLOCKING_MS: Millis = 15_000;
/** The wait if nothing is at risk: the member holds no data, or a server has the data and waiting saves no copying. */
export const PROMPT_MS: Millis = 2_000;
/** The wait for a member that is known to have closed, if this node has its data and cannot serve without it. */
const CLOSED_MS: Millis = 4_000;
/** In larger rings the short waits do not apply: new links take longer, and one absent member blocks little. */
const SMALL_RING = 32;
/** The additional wait for a member that has closed behind a simulated partition, and may only be reloading. */
const RELOAD_MS: Millis = 10_000;
const ROUND_MS: Millis = 500;
/** A longer gap between two rounds counts as time in which this node was suspended. Hidden tabs run once a second. */
const AWAKE_MS_MAX: Millis = 1_000;
/** Members stagger their verdicts in the order of their ids, so that usually only one of them writes a verdict. */
const TURN_MS: Millis = 1_000;
const TURNS = 3;
const ANSWER_MS: Millis = 2_000;
const VERDICTS_MAX = 64;
const SOUGHT_MAX = 8;

export interface DormancyActions {
  /** The current wall-clock time. */
  wall(): Millis;
  /** Whether this node keeps a copy of all records. */
  isWhole(): boolean;
  /** Unreachable members without which this node cannot finish joining. */
  blockers(): ReadonlySet<NodeId>;
  declare(verdicts: readonly Verdict[]): void;
  /** Lets the failure detector forget unlinked peers for which `isKept` returns false. */
  keepPeers(isKept: (node: NodeId) => boolean): void;
}

interface Absence {
  silentMs: Millis;
  /** When this node lost contact with the member, or first noticed its absence. */
  readonly since: Millis;
  /** This node has reached the member since it started. */
  readonly wasReached: boolean;
  /** The member is a closed tab of this device, and this node has all its records. */
  isMerged?: true;
}

/** A round of probes. `missing` holds the witnesses that have not yet replied that they do not hear the member. */
interface ProbeRound {
  readonly sequence: number;
  readonly askedAt: Millis;
  readonly missing: Set<NodeId>;
}

export class Dormancy {
  readonly #env: Environment;
  readonly #node: DormancyActions;
  readonly #absences = new Map<NodeId, Absence>();
  readonly #probes = new Map<NodeId, ProbeRound>();
  /** Until when a simulated partition explains a silence. At most one entry for each member or node in the room. */
  readonly #cutUntil = new Map<NodeId, Millis>();
  /** When the members that have left the signaling server did so. */
  #closedAt: ReadonlyMap<NodeId, Millis> = new Map();
  /** The signaling server's time minus this node's. */
  #offsetMs: Millis = -Infinity;
  /** The present members at the last change of the ring. */
  #present: ReadonlySet<NodeId> | undefined;
  /** When a member last joined or returned. */
  #arrivalAt: Millis = -Infinity;
  #roundAt: Millis = 0;
  #isOutdated = false;

  constructor(env: Environment, actions: DormancyActions) {
    this.#env = env;
    this.#node = actions;
  }

  get size(): number {
    return this.#absences.size;
  }

  get memory(): unknown {
    return [
      this.#absences,
      this.#probes,
      this.#cutUntil,
      this.#closedAt,
      this.#offsetMs,
      this.#present,
      this.#arrivalAt,
      this.#roundAt,
    ];
  }

  get #isOn(): boolean {
    return this.#env.config.dormantAfterMs !== undefined;
  }

  onRing(): void {
    const view = this.#env.ring?.view;
    if (!this.#isOn || view === undefined) return;
    const before = this.#present;
    const present = presentMembers(view).map(({ node }) => node);
    if (before !== undefined && present.some((node) => !before.has(node))) this.#arrivalAt = this.#env.now;
    this.#present = new Set(present);
    const kept = new Set([...present, ...dormantToSeek(view, () => false)]);
    this.#node.keepPeers((node) => kept.has(node));
    this.#arm();
  }

  onPeerUp(node: NodeId): void {
    this.#absences.delete(node);
    this.#probes.delete(node);
  }

  onPeerDown(node: NodeId): void {
    if (this.#present?.has(node) !== true) return;
    this.#absences.set(node, { silentMs: 0, since: this.#env.now, wasReached: true });
    this.#arm();
  }

  /** See the event `peers-merged`. */
  onMerged(nodes: readonly NodeId[]): void {
    const { now, timers } = this.#env;
    if (!this.#isOn) return;
    for (const node of nodes.filter((each) => this.#present?.has(each)))
      this.#absences.set(node, {
        silentMs: 0,
        since: now,
        wasReached: false,
        ...this.#absences.get(node),
        isMerged: true,
      });
    this.#arm();
    timers.set("dormancy", now);
  }

  /** See the event `signaling-time`. */
  onSignalingTime(time: Millis, closed: readonly { readonly node: NodeId; readonly at: Millis }[] | undefined): void {
    const { now, timers } = this.#env;
    this.#offsetMs = time - now;
    if (closed === undefined) return;
    this.#closedAt = new Map(closed.map(({ node, at }) => [node, now - (time - at)]));
    if (timers.has("dormancy") && [...this.#closedAt.values()].some((at) => now - at >= CLOSED_MS))
      timers.set("dormancy", now);
  }

  onPeerCut(node: NodeId, isCut: boolean): void {
    const { now } = this.#env;
    for (const [other, until] of this.#cutUntil) if (until <= now) this.#cutUntil.delete(other);
    if (isCut) this.#cutUntil.set(node, Infinity);
    else if (this.#cutUntil.delete(node) && this.#present?.has(node)) this.#cutUntil.set(node, now + RELOAD_MS);
  }

  /** See the event `outdated`. */
  onOutdated(): void {
    this.#isOutdated = true;
  }

  /** This node was suspended, so it cannot know whether its peers were silent. */
  onClockJump(): void {
    for (const absence of this.#absences.values()) absence.silentMs = 0;
    this.#probes.clear();
  }

  onReply(from: NodeId, { sequence, target, alive }: ProbeReply): void {
    const probe = this.#probes.get(target);
    if (probe?.sequence !== sequence || !probe.missing.delete(from)) return;
    const absence = this.#absences.get(target);
    if (alive && absence !== undefined) {
      absence.silentMs = 0;
      this.#probes.delete(target);
    } else if (probe.missing.size === 0) this.#env.timers.set("dormancy", this.#env.now);
  }

  onTimer(): void {
    const { now, ring } = this.#env;
    if (ring === undefined) return;
    const present = presentMembers(ring.view);
    const mayDeclare = !this.#isOutdated && this.#mayDeclare(ring.view, present);
    this.#measureSilences(present, mayDeclare ? Math.min(AWAKE_MS_MAX, now - this.#roundAt) : undefined);
    if (this.#absences.size > 0) this.#arm();
    if (!mayDeclare || this.#absences.size === 0) return this.#probes.clear();
    const overdue = this.#overdue(ring.view, present);
    for (const [node, { askedAt }] of this.#probes)
      if (now - askedAt > ANSWER_MS || !overdue.some((member) => member.node === node)) this.#probes.delete(node);
    for (const { node } of overdue) if (!this.#probes.has(node)) this.#probeAbsent(node, present);
    this.#declareDormant(overdue.filter(({ node }) => this.#probes.get(node)?.missing.size === 0));
  }

  /** Adds `awakeMs` to the silence of each absent member, or resets the silences if `awakeMs` is undefined. */
  #measureSilences(present: readonly Member[], awakeMs: Millis | undefined): void {
    // Servers never become dormant: they have an operator, and newcomers join through them.
    const tabs = present.filter((member) => !isServer(member));
    const absent = tabs.filter(({ node }) => this.#env.watches(node) && !this.#env.reachable(node));
    const nodes = new Set(absent.map(({ node }) => node));
    for (const node of this.#absences.keys()) if (!nodes.has(node)) this.#absences.delete(node);
    for (const node of nodes) {
      const absence = this.#absences.get(node);
      if (absence === undefined) this.#absences.set(node, { silentMs: 0, since: this.#env.now, wasReached: false });
      else if (this.#env.now < (this.#cutUntil.get(node) ?? -Infinity)) absence.silentMs = 0;
      else absence.silentMs = awakeMs === undefined ? 0 : absence.silentMs + awakeMs;
    }
  }

  #mayDeclare(view: View, present: readonly Member[]): boolean {
    const own = memberOf(view, this.#env.self);
    const reached = present.filter(({ node }) => this.#env.reachable(node));
    // A reachable member with capacity is needed to take over the partitions.
    if (own === undefined || !stays(own) || !reached.some((member) => stays(member) && member.capacity > 0))
      return false;
    // A node that reaches neither a server nor most members is probably offline itself. Its verdicts would disrupt the
    // whole ring when it reconnects.
    return !present.some(isServer) || reached.some(isServer) || 2 * reached.length > present.length;
  }

  #overdue(view: View, present: readonly Member[]): Member[] {
    const { self, config } = this.#env;
    const reached = present.filter(({ node }) => this.#env.reachable(node));
    const turnMs = TURN_MS * Math.min(TURNS, reached.filter(({ node }) => node < self).length);
    const ofServers = present.filter(isServer).flatMap(({ profile }) => profile?.dormantAfterMs ?? []);
    const ofCluster = ofServers.length > 0 ? Math.max(...ofServers) : config.dormantAfterMs;
    const blockers = present.length <= SMALL_RING ? this.#node.blockers() : undefined;
    const closedBy = this.#env.now - this.#closedWaitMs(view, reached);
    const isOverdue = (member: Member, absence: Absence): boolean => {
      const chosenMs = member.profile?.dormantAfterMs ?? ofCluster;
      if (typeof chosenMs === "number") return absence.silentMs >= chosenMs + turnMs;
      const isCut = this.#env.now < (this.#cutUntil.get(member.node) ?? -Infinity);
      // A member that this node has reached since then has only lost the signaling server.
      const closedAt = Math.max(
        this.#closedAt.get(member.node) ?? Infinity,
        absence.wasReached ? absence.since : -Infinity,
      );
      if (closedAt <= closedBy && !isCut) return true;
      const shortMs = blockers && this.#shortWaitMs(member, absence, reached, blockers);
      return absence.silentMs >= (shortMs ?? USUAL_MS + turnMs);
    };
    const overdue = [...this.#absences].flatMap(([node, absence]) => {
      const member = memberOf(view, node);
      return member !== undefined && isOverdue(member, absence) ? [member] : [];
    });
    return overdue.slice(0, VERDICTS_MAX);
  }

  /**
   * The wait for a member that has left the signaling server, counted from then. While fallbacks can stand in for it,
   * that is the usual one, so a short absence still makes hints and moves no data. Only a whole member goes by this,
   * because it takes over partitions without copying them.
   */
  #closedWaitMs({ claims, parameters }: View, reached: readonly Member[]): Millis {
    if (this.#closedAt.size === 0 || !this.#node.isWhole()) return Infinity;
    const hasQuorum = reached.filter(({ capacity }) => capacity > 0).length >= parameters.r;
    const hasHolders = claims.every((_, partition) => reached.some((member) => holds(member, partition)));
    return hasQuorum && hasHolders ? USUAL_MS : CLOSED_MS;
  }

  /** A shorter wait that applies to this member, or undefined for the usual wait. */
  #shortWaitMs(
    member: Member,
    { since, wasReached, isMerged }: Absence,
    reached: readonly Member[],
    blockers: ReadonlySet<NodeId>,
  ): Millis | undefined {
    // A tab that has just closed may only be reloading.
    if (isMerged) return wasReached ? CLOSED_MS : 0;
    if (member.holders.every((bits) => bits === 0)) return PROMPT_MS;
    const keepers = reached.filter(isKeeper);
    if (blockers.has(member.node)) return keepers.length > 0 ? PROMPT_MS : BLOCKING_MS;
    if (!keepers.some(({ node }) => node === this.#env.self)) return undefined;
    // After a restart of the server, the tabs need time to connect again.
    if (!wasReached) return BLOCKING_MS;
    // If a newcomer has arrived, data moves anyway. If no tab is left, there is no node to move data to.
    const hasTabs = reached.some((other) => other.capacity > 0 && !isKeeper(other));
    return hasTabs && this.#arrivalAt < since ? undefined : PROMPT_MS;
  }

  /** Asks witnesses about the member, because only the link between this node and the member may be broken. */
  #probeAbsent(target: NodeId, present: readonly Member[]): void {
    const { self, now, random, config } = this.#env;
    const others = present.filter(({ node }) => node !== self && this.#env.reachable(node));
    const tabs = random.shuffled(others.filter((member) => !isServer(member))).slice(0, config.indirectProbes);
    const sequence = this.#env.nextRequest();
    const witnesses = [...others.filter(isServer), ...tabs].map(({ node }) => node);
    for (const witness of witnesses) this.#env.send(witness, { kind: "probe", sequence, target }, "foreground");
    this.#probes.set(target, { sequence, askedAt: now, missing: new Set(witnesses) });
  }

  #declareDormant(members: readonly Member[]): void {
    if (members.length === 0) return;
    const verdicts = members.map((member) => {
      const { node } = member;
      assert(node !== this.#env.self, "a node declares itself dormant");
      const { silentMs, since } = this.#absences.get(node)!;
      this.#absences.delete(node);
      this.#probes.delete(node);
      this.#env.note({ what: "dormant", node, silentMs });
      // With the date of a slow clock, the others would give up waiting for the member's writes too early.
      const lastContact = Math.max(1, this.#node.wall() - (this.#env.now - since), since + this.#offsetMs);
      return { member, lastContact: Math.round(lastContact) };
    });
    this.#node.declare(verdicts);
  }

  #arm(): void {
    const { timers, now } = this.#env;
    if (timers.has("dormancy")) return;
    this.#roundAt = now;
    timers.set("dormancy", now + ROUND_MS);
  }
}

/**
 * The dormant members that a node keeps dialling. There are none while it reaches a server, because members find each
 * other there. Without a server, two sides of a healed network partition that have declared each other dormant would
 * otherwise never reconnect.
 */
export function dormantToSeek(view: View, reachable: (node: NodeId) => boolean): NodeId[] {
  if (view.members.some((member) => isServer(member) && reachable(member.node))) return [];
  return dormantMembers(view)
    .slice(0, SOUGHT_MAX)
    .map(({ node }) => node);
}
