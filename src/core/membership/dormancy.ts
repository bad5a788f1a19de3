/**
 * Dormancy does the job of the paper's operator (section 4.8.1) in a ring whose members leave without notice. A member
 * that has been absent for a while becomes dormant: it owns no partitions, is owed no hints and counts in no quorum.
 * It keeps its identity and its disk, and refutes the verdict when it returns (`local-membership.ts`).
 *
 * The verdict is reversible and no copy is deleted because of it, so it needs no majority. The rules here only keep
 * data from moving without need. States of an unreachable member, in order:
 *
 *   awaited      its silence is added up over the time in which this node was awake
 *   asked about  its time is over, and the servers and a few other members are asked whether they hear it
 *   dormant      none of them does
 *
 * Limits: JUDGED_MAX members at a time. The timer runs only while a member is unreachable.
 */

import type { Environment } from "../protocol/environment.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { ProbeReply } from "../protocol/message.ts";
import { isServer } from "./acquaintance.ts";
import { type Verdict, dormantMembers } from "./dormant-entries.ts";
import { type Member, type View, isKeeper, memberOf, presentMembers, stays } from "./membership.ts";

/** Long enough for a reload on a slow phone, a tunnel, or a partition that somebody wants to look at. */
export const USUAL_MS: Millis = 45_000;
/** The member keeps a newcomer from joining or a restarted keeper from serving, and may have the only copies. */
export const BLOCKING_MS: Millis = 15_000;
/** Nothing is at stake: the member holds no data, or a keeper has it and waiting would not keep data from moving. */
export const PROMPT_MS: Millis = 2_000;
/** In a larger ring new links take longer than the short waits, and one absent member blocks little. */
const SMALL_RING = 32;
const ROUND_MS: Millis = 500;
/** A longer gap between two rounds is time in which this node was not awake. Hidden tabs run once a second. */
const AWAKE_MS_MAX: Millis = 1_000;
/** Judges take turns in the order of their ids, so that usually one of them writes the verdict. */
const TURN_MS: Millis = 1_000;
const TURNS = 3;
const ANSWER_MS: Millis = 2_000;
const JUDGED_MAX = 64;
const SOUGHT_MAX = 8;

export interface DormancyActions {
  /** The wall clock. */
  wall(): Millis;
  /** Unreachable members without which this node cannot finish joining. */
  blockers(): ReadonlySet<NodeId>;
  declare(verdicts: readonly Verdict[]): void;
  /** The failure detector may forget the unlinked peers that are not kept. */
  keepPeers(isKept: (node: NodeId) => boolean): void;
}

interface Absence {
  silentMs: Millis;
  /** When this node lost the member, or first missed it. */
  readonly since: Millis;
  /** This node has reached the member since it started. */
  readonly wasReached: boolean;
}

/** The witnesses that have not yet said that they do not hear the member. */
interface Question {
  readonly sequence: number;
  readonly askedAt: Millis;
  readonly missing: Set<NodeId>;
}

export class Dormancy {
  readonly #env: Environment;
  readonly #node: DormancyActions;
  readonly #absences = new Map<NodeId, Absence>();
  readonly #questions = new Map<NodeId, Question>();
  /** The present members at the last change of the ring. */
  #present: ReadonlySet<NodeId> | undefined;
  /** When a member last joined or returned. */
  #arrivalAt: Millis = -Infinity;
  #roundAt: Millis = 0;

  constructor(env: Environment, actions: DormancyActions) {
    this.#env = env;
    this.#node = actions;
  }

  get size(): number {
    return this.#absences.size;
  }

  get memory(): unknown {
    return [this.#absences, this.#questions, this.#present, this.#arrivalAt, this.#roundAt];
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
    this.#questions.delete(node);
  }

  onPeerDown(node: NodeId): void {
    if (this.#present?.has(node) !== true) return;
    this.#absences.set(node, { silentMs: 0, since: this.#env.now, wasReached: true });
    this.#arm();
  }

  /** This node was frozen, so it does not know whether the others were silent. */
  onClockJump(): void {
    for (const absence of this.#absences.values()) absence.silentMs = 0;
    this.#questions.clear();
  }

  onReply(from: NodeId, { sequence, target, alive }: ProbeReply): void {
    const question = this.#questions.get(target);
    if (question?.sequence !== sequence || !question.missing.delete(from)) return;
    const absence = this.#absences.get(target);
    if (alive && absence !== undefined) {
      absence.silentMs = 0;
      this.#questions.delete(target);
    } else if (question.missing.size === 0) this.#env.timers.set("dormancy", this.#env.now);
  }

  onTimer(): void {
    const { now, ring } = this.#env;
    if (ring === undefined) return;
    const present = presentMembers(ring.view);
    const mayJudge = this.#mayJudge(ring.view, present);
    this.#count(present, mayJudge ? Math.min(AWAKE_MS_MAX, now - this.#roundAt) : undefined);
    if (this.#absences.size > 0) this.#arm();
    if (!mayJudge || this.#absences.size === 0) return this.#questions.clear();
    const overdue = this.#overdue(ring.view, present);
    for (const [node, { askedAt }] of this.#questions)
      if (now - askedAt > ANSWER_MS || !overdue.some((member) => member.node === node)) this.#questions.delete(node);
    for (const { node } of overdue) if (!this.#questions.has(node)) this.#ask(node, present);
    this.#conclude(overdue.filter(({ node }) => this.#questions.get(node)?.missing.size === 0));
  }

  /** Adds `awakeMs` to the silence of each absent member. Without it, their silences begin again. */
  #count(present: readonly Member[], awakeMs: Millis | undefined): void {
    // Servers have an operator, and newcomers join through them.
    const tabs = present.filter((member) => !isServer(member));
    const absent = tabs.filter(({ node }) => this.#env.watches(node) && !this.#env.reachable(node));
    const nodes = new Set(absent.map(({ node }) => node));
    for (const node of this.#absences.keys()) if (!nodes.has(node)) this.#absences.delete(node);
    for (const node of nodes) {
      const absence = this.#absences.get(node);
      if (absence === undefined) this.#absences.set(node, { silentMs: 0, since: this.#env.now, wasReached: false });
      else absence.silentMs = awakeMs === undefined ? 0 : absence.silentMs + awakeMs;
    }
  }

  #mayJudge(view: View, present: readonly Member[]): boolean {
    const own = memberOf(view, this.#env.self);
    const reached = present.filter(({ node }) => this.#env.reachable(node));
    // Somebody has to be there to take the partitions over.
    if (own === undefined || !stays(own) || !reached.some((member) => stays(member) && member.capacity > 0))
      return false;
    // A node that reaches neither a server nor most members is probably offline itself. Its verdicts would unsettle
    // the whole ring when it is back.
    return !present.some(isServer) || reached.some(isServer) || 2 * reached.length > present.length;
  }

  #overdue(view: View, present: readonly Member[]): Member[] {
    const { self, config } = this.#env;
    const reached = present.filter(({ node }) => this.#env.reachable(node));
    const turnMs = TURN_MS * Math.min(TURNS, reached.filter(({ node }) => node < self).length);
    const ofServers = present.filter(isServer).flatMap(({ profile }) => profile?.dormantAfterMs ?? []);
    const ofCluster = ofServers.length > 0 ? Math.max(...ofServers) : config.dormantAfterMs;
    const blockers = present.length <= SMALL_RING ? this.#node.blockers() : undefined;
    const isOverdue = (member: Member, absence: Absence): boolean => {
      const chosenMs = member.profile?.dormantAfterMs ?? ofCluster;
      if (typeof chosenMs === "number") return absence.silentMs >= chosenMs + turnMs;
      const shortMs = blockers && this.#shortWaitMs(member, absence, reached, blockers);
      return absence.silentMs >= (shortMs ?? USUAL_MS + turnMs);
    };
    const overdue = [...this.#absences].flatMap(([node, absence]) => {
      const member = memberOf(view, node);
      return member !== undefined && isOverdue(member, absence) ? [member] : [];
    });
    return overdue.slice(0, JUDGED_MAX);
  }

  /** How long to wait for a member if not for the usual time. */
  #shortWaitMs(
    member: Member,
    { since, wasReached }: Absence,
    reached: readonly Member[],
    blockers: ReadonlySet<NodeId>,
  ): Millis | undefined {
    if (member.holders.every((bits) => bits === 0)) return PROMPT_MS;
    const keepers = reached.filter(isKeeper);
    if (blockers.has(member.node)) return keepers.length > 0 ? PROMPT_MS : BLOCKING_MS;
    if (!keepers.some(({ node }) => node === this.#env.self)) return undefined;
    // After a restart of the server, the tabs need time to connect again.
    if (!wasReached) return BLOCKING_MS;
    // A newcomer moves data anyway, and with no tab left there is nobody to move it to.
    const hasTabs = reached.some((other) => other.capacity > 0 && !isKeeper(other));
    return hasTabs && this.#arrivalAt < since ? undefined : PROMPT_MS;
  }

  /** Only the link between this node and the member may be broken. */
  #ask(target: NodeId, present: readonly Member[]): void {
    const { self, now, random, config } = this.#env;
    const others = present.filter(({ node }) => node !== self && this.#env.reachable(node));
    const tabs = random.shuffled(others.filter((member) => !isServer(member))).slice(0, config.indirectProbes);
    const sequence = this.#env.nextRequest();
    const witnesses = [...others.filter(isServer), ...tabs].map(({ node }) => node);
    for (const witness of witnesses) this.#env.send(witness, { kind: "probe", sequence, target }, "foreground");
    this.#questions.set(target, { sequence, askedAt: now, missing: new Set(witnesses) });
  }

  #conclude(members: readonly Member[]): void {
    if (members.length === 0) return;
    const verdicts = members.map((member) => {
      const { node } = member;
      const { silentMs, since } = this.#absences.get(node)!;
      this.#absences.delete(node);
      this.#questions.delete(node);
      this.#env.note({ what: "dormant", node, silentMs });
      return { member, lastContact: Math.max(1, Math.round(this.#node.wall() - (this.#env.now - since))) };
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
 * The dormant members that a node still dials. Members meet again at a server, so there are none while it reaches one.
 * Without a server, two sides of a healed partition that have declared each other dormant would never meet.
 */
export function dormantToSeek(view: View, reachable: (node: NodeId) => boolean): NodeId[] {
  if (view.members.some((member) => isServer(member) && reachable(member.node))) return [];
  return dormantMembers(view)
    .slice(0, SOUGHT_MAX)
    .map(({ node }) => node);
}
