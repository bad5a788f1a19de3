/**
 * How the leader moves seats to the members that should have them (`seating.ts`), and its own role to an heir.
 *
 *   a seat   chosen -> gets a copy -> counts beside the old seats -> counts -> given away -> dismissed
 *   an heir  chosen -> has all entries, while new requests wait -> the leader steps down and tells it to stand
 *
 * Both sets of seats count during a change. One by one, the way from one seat to three would lead through two, where
 * either tab stops the group by closing. Limits: one change at a time.
 */

import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { GroupMember } from "./group-host.ts";
import type { Leader } from "./leader.ts";
import type { Replica } from "./replica.ts";
import { seatingOf } from "./seating.ts";
import { isQuorum, sameSeats, votersOf } from "./seats.ts";
import type { TableVotes } from "./table-request.ts";
import { ruleIn } from "./vote-rule.ts";

const HANDING_OVER_MS = 1_000;
/** After an heir that did not catch up, the next is chosen at the first occasion after this time. */
const HEIR_AGAIN_MS = 10_000;

export class Reseating {
  readonly #replica: Replica;
  readonly #leader: Leader;
  /** Members that can be reached but did not acknowledge, until they are heard again. */
  readonly #unfit = new Set<NodeId>();
  /** Nodes that have said that they have something to dismiss. */
  readonly #holders = new Set<NodeId>();
  #heir: { readonly node: NodeId; readonly until: Millis } | undefined;
  #heirAgainAt: Millis = 0;
  /** The seats are as they should be, as far as this leader has looked. */
  #isSettled = false;
  /** The rule by which it has looked. */
  #rule: TableVotes | undefined;

  constructor(replica: Replica, leader: Leader) {
    this.#replica = replica;
    this.#leader = leader;
  }

  get memory(): unknown {
    return [this.#unfit, this.#holders, this.#heir, this.#heirAgainAt, this.#isSettled, this.#rule];
  }

  get wakeAt(): Millis {
    return this.#heir?.until ?? Infinity;
  }

  /** Whether another server could take a vote that the group cannot do without. */
  get hasSuccessor(): boolean {
    const { host, log } = this.#replica;
    if (this.isHandingOver || log.seats.old !== undefined || !votersOf(log.seats).includes(host.self)) return true;
    const isNeeded = !isQuorum(log.seats, (node) => node !== host.self && host.reachable(node));
    return isNeeded && this.#fit().some(({ node, isServer }) => isServer && node !== host.self);
  }

  get isHandingOver(): boolean {
    return this.#heir !== undefined;
  }

  /** The members have changed, or this one has been heard or lost. */
  onChange(node?: NodeId, isHolding = false): void {
    this.#isSettled = false;
    if (node !== undefined) this.#unfit.delete(node);
    if (node !== undefined && isHolding) this.#holders.add(node);
  }

  /** A late answer shows that a member works again. */
  onHeard(node: NodeId): void {
    if (this.#unfit.has(node) && !this.#leader.isUseless(node)) this.onChange(node);
  }

  advance(): void {
    const leader = this.#leader;
    const { log, role } = this.#replica;
    if (role !== "leading") return;
    for (const node of leader.followers)
      if (leader.isUseless(node) && !this.#unfit.has(node)) {
        this.#unfit.add(node);
        this.#isSettled = false;
      }
    if (this.#heir !== undefined) return this.#handOver();
    if (this.#rule !== ruleIn(log.rows)) [this.#rule, this.#isSettled] = [ruleIn(log.rows), false];
    if (this.#isSettled || log.seats.index > log.committed) return;
    if (log.seats.old !== undefined) leader.append({ rows: [], seats: { now: log.seats.now } });
    else if (this.#replica.hasSeat) this.#reseat();
    else this.#chooseHeir(() => true);
  }

  /** The node ends now, so there is no time to wait for an heir. */
  onClosing(): void {
    const { log, role } = this.#replica;
    const heirs = this.#heirs();
    const heir = heirs.find(({ node }) => this.#leader.has(node, log.last.index)) ?? heirs[0];
    if (heir !== undefined && role === "leading") this.#release(heir.node);
  }

  #fit(): GroupMember[] {
    const { host, spares } = this.#replica;
    const staying = host.members().filter(({ node, isLeaving }) => !isLeaving && !spares.has(node));
    return staying.filter(({ node }) => host.reachable(node) && !this.#unfit.has(node));
  }

  #reseat(): void {
    const leader = this.#leader;
    const { host, log } = this.#replica;
    const members = host.members();
    const fit = this.#fit();
    const incumbents = [host.self, ...votersOf(log.seats), ...leader.followers];
    const { seats, copies } =
      fit.length > 0 ? seatingOf(fit, incumbents, this.#rule) : { seats: log.seats.now, copies: [] };
    const wanted = [...seats.map(({ node }) => node), ...copies];
    for (const node of wanted) leader.add(node);
    if (!sameSeats(seats, log.seats.now)) {
      if (seats.every(({ node }) => leader.hasCaughtUp(node)))
        leader.append({ rows: [], seats: { now: seats, old: log.seats.now } });
      return;
    }
    for (const node of new Set([...leader.followers, ...this.#holders]))
      if (!wanted.includes(node)) this.#dismiss(node);
    this.#holders.clear();
    const own = members.find(({ node }) => node === host.self);
    // A phone may stop a hidden tab, and a server outlasts all tabs. An older build cannot serve all requests.
    const isBetter = ({ isServer, isHidden, isOlder }: GroupMember): boolean =>
      !isOlder && (isServer || (own?.isHidden === true && !isHidden));
    const hasBetter = own?.isServer !== true && host.now >= this.#heirAgainAt && this.#heirs().some(isBetter);
    if (hasBetter) this.#chooseHeir(isBetter);
    // Whether a seat may inherit is known once it has the entry of its seat.
    this.#isSettled = seats.every(({ node }) => leader.has(node, log.seats.index));
  }

  #dismiss(node: NodeId): void {
    const { log } = this.#replica;
    const at = { index: log.committed, term: log.termAt(log.committed)! };
    this.#leader.remove(node);
    const { seats, history } = log;
    this.#replica.sendNow(node, { type: "dismiss", at, lastIndex: log.last.index, seats, history });
  }

  /** The best first. */
  #heirs(): GroupMember[] {
    const { host, log } = this.#replica;
    const merit = ({ isOlder, isServer, isHidden }: GroupMember): number =>
      4 * Number(!isOlder) + 2 * Number(isServer) + Number(!isHidden);
    return host
      .members()
      .filter(({ node }) => votersOf(log.seats).includes(node) && this.#leader.mayInherit(node))
      .sort((a, b) => merit(b) - merit(a));
  }

  #chooseHeir(suits: (member: GroupMember) => boolean): void {
    const node = this.#heirs().find(suits)?.node;
    if (node === undefined) return this.#replica.follow();
    this.#heir = { node, until: this.#replica.host.now + HANDING_OVER_MS };
    this.#handOver();
  }

  #handOver(): void {
    const replica = this.#replica;
    const { host, log } = replica;
    const { node, until } = this.#heir!;
    if (log.committed === log.last.index && this.#leader.has(node, log.committed)) return this.#release(node);
    if (host.now < until) return;
    this.#heir = undefined;
    this.#heirAgainAt = host.now + HEIR_AGAIN_MS;
    if (!replica.hasSeat) replica.follow();
  }

  #release(heir: NodeId): void {
    this.#replica.follow();
    this.#replica.sendNow(heir, { type: "stand" });
  }
}
