/**
 * Orders the updates of a key where no keeping server does. A put with `needsOtherDevice` is checked by two nodes. The
 * first tests its condition and reserves the key, but stores nothing. The second, on another device than the writer's,
 * tests the condition again and coordinates the put.
 *
 * A device whose link has silently died therefore never accepts its own update. And any two pairs of a key's three
 * owners share a node, so two updates of one value do not both succeed while their writers disagree about who is up.
 *
 * States of a conditional put at this node:
 *
 *   waiting   Another put has reserved the key.
 *   checking  The put has reserved the key, and this node reads its own copy.
 *   passed    The put has been forwarded to another device. The reservation ends with the answer.
 *
 * Limits: `requestsMax` puts, each with its timeout, and the latest puts of DOUBTS_MAX keys. Reservations are not
 * stored, so a restart can lead to siblings. If a key has more than three holders, so can a partial partition in which
 * only some of them reach the first one.
 */

import { assert } from "../../../base/assert.ts";
import { BoundedMap, LatestMap } from "../../../base/bounded-map.ts";
import { isKeeper, memberOf } from "../membership/membership.ts";
import type { Completion, Environment } from "../protocol/environment.ts";
import type { Key, Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import type { ClientResult, ClientWrite, RequestFailure } from "../protocol/message.ts";
import type { Timer } from "../protocol/timers.ts";
import { type Sibling, covers } from "../replica/dvvset.ts";
import { dotOfWrite } from "../replica/operation-dots.ts";
import type { Replica } from "../replica/replica.ts";
import type { ClientRequests } from "./client-requests.ts";
import { type ForwardedPut, type ForwardingPlan, HOPS_MAX } from "./forwarded-request.ts";
import { unansweredReport } from "./request-quorum.ts";

const DOUBTS_MAX = 1_024;
/** A link that stalls for longer is declared down, and its messages are then dropped. */
const DOUBT_MS: Millis = 10_000;
/** Once a stalled link works again, a node that has accepted a put needs at most about this long to replicate it. */
const GRACE_MS: Millis = 1_000;

type Version = Pick<Sibling, "operation" | "dots">;

/** A put that was passed on, and that one of the nodes in `among` may still accept. */
interface Doubt extends Version {
  readonly among: readonly NodeId[];
  readonly until: Millis;
  /** When the first rival that wins the tie has arrived. */
  rivalAt?: Millis;
}

export interface ReservationActions {
  coordinate(request: RequestId, what: ForwardedPut, timeoutMs: Millis): void;
  forward(request: RequestId, what: ForwardedPut, plan: ForwardingPlan, timeoutMs: Millis): void;
}

interface Put {
  readonly request: RequestId;
  readonly what: ForwardedPut;
  /** The node that has forwarded the put, or this one. */
  readonly from: NodeId;
  readonly deadline: Millis;
  readonly timer: Timer;
  state: "waiting" | "checking" | "passed";
  /** The nodes that may coordinate the put, in order. Set when it reserves the key. */
  among?: readonly NodeId[] | undefined;
}

type Clients = Pick<ClientRequests, "onAnswer" | "senderOf">;

export class KeyReservations {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "read">;
  readonly #clients: Clients;
  readonly #node: ReservationActions;
  readonly #puts = new Map<RequestId, Put>();
  /** The puts of each reserved key. The first one holds the reservation. */
  readonly #queues = new Map<Key, readonly Put[]>();
  /** For each key, the last put that was passed on and got no answer. A stalled link may still deliver it. */
  readonly #unansweredPuts = new BoundedMap<Key, Doubt>(DOUBTS_MAX);
  /** For each key, the last put that another node has accepted. That node may lack a link to replicate it here. */
  readonly #winners = new BoundedMap<Key, Version & { readonly until: Millis }>(DOUBTS_MAX);
  /** The first and the last of the recent puts for which no other holder was reachable. */
  #alone = { since: 0, lastAt: -Infinity };
  /** When each member last became reachable or unreachable. */
  readonly #linkChanges = new LatestMap<NodeId, Millis>(DOUBTS_MAX);

  constructor(env: Environment, replica: Pick<Replica, "read">, clients: Clients, actions: ReservationActions) {
    this.#env = env;
    this.#replica = replica;
    this.#clients = clients;
    this.#node = actions;
  }

  /** The number of puts that have not been forwarded. */
  get size(): number {
    return [...this.#puts.values()].filter(({ state }) => state !== "passed").length;
  }

  get memory(): unknown {
    return [
      [...this.#puts.values()].map(({ timer: _, ...put }) => put),
      [...this.#unansweredPuts, ...this.#winners, ...this.#linkChanges],
      this.#alone,
    ];
  }

  concerns(key: Key): boolean {
    return this.#queues.has(key);
  }

  /** Takes over a put that this node is about to coordinate. Returns false if the put may start at once. */
  takes(request: RequestId, what: ForwardedPut, timeoutMs: Millis): boolean {
    const { now, self, timers } = this.#env;
    const { key, write } = what;
    if (write.siblingsMax !== 1) return false;
    const from = this.#clients.senderOf(request) ?? self;
    const queue = this.#queues.get(key) ?? [];
    // After a failover, the holder's own write can arrive a second time, and must not wait for itself.
    const isFree =
      queue.length === 0 ? !this.#racesUnansweredPut(from, what) : queue[0]!.what.write.operation === write.operation;
    const isRightNode = () => this.#orderingTabOf(from, what) === undefined && !this.#isFormerHolder(from, what);
    if (isFree && write.needsOtherDevice !== true && isRightNode()) return false;
    const deadline = now + timeoutMs;
    const timer = timers.replace(undefined, "reservation-timeout", request, deadline);
    const put: Put = { request, what, from, deadline, timer, state: "waiting" };
    this.#puts.set(request, put);
    this.#queues.set(key, [...queue, put]);
    this.#advance(key);
    return true;
  }

  onCompletion(request: RequestId, completion: Completion): void {
    const put = this.#puts.get(request);
    if (put === undefined || completion.kind !== "read") return;
    const { key, write } = put.what;
    const { clock, siblings } = completion.set;
    if (covers(clock, dotOfWrite(write)) || !siblings.some((one) => isRival(one, write))) return this.#pass(put);
    this.#reject(put);
    this.#advance(key);
  }

  /** A request that this node has forwarded has ended. `isPartial` means that another coordinator has not answered. */
  onAnswer(request: RequestId, result: ClientResult, isPartial: boolean): void {
    const put = this.#puts.get(request);
    if (put === undefined) return;
    assert(put.state === "passed", "a put is answered before it was passed on");
    const { key, write } = put.what;
    this.#remove(put);
    const version = { operation: write.operation, dots: [dotOfWrite(write)] };
    const among = put.among!;
    const own = { ...version, among, until: this.#env.now + DOUBT_MS };
    const doubt = isPartial ? own : this.#unansweredPuts.get(key);
    if (result.outcome === "failed" && result.failure.code === "quorum") {
      if (among.length > 0) this.#unansweredPuts.set(key, own);
    } else if (result.outcome === "failed" && doubt !== undefined && doubt.among.length > 1) {
      // After a failover, one node's rejection does not show what the others have done with their copies.
      this.#unansweredPuts.set(key, { ...doubt, until: Math.min(doubt.until, this.#env.now + GRACE_MS) });
    } else this.#unansweredPuts.delete(key);
    if (result.outcome === "put") this.#winners.set(key, own);
    // The answer can overtake a large record, so this node's own copy may not show the winner yet.
    if (result.outcome === "put")
      for (const other of this.#queues.get(key) ?? []) if (isRival(version, other.what.write)) this.#reject(other);
    this.#advance(key);
  }

  onLinkChanged(member: NodeId): void {
    this.#linkChanges.set(member, this.#env.now);
  }

  onTimeout(request: RequestId): void {
    const { self, ring } = this.#env;
    const put = this.#puts.get(request);
    if (put === undefined) return;
    this.#remove(put);
    const report = ring && unansweredReport(self, ring.view, put.what, []);
    this.#clients.onAnswer(request, { outcome: "failed", failure: { code: "quorum" }, report });
    this.#advance(put.what.key);
  }

  /** Whether the sender, or another node, may be accepting this node's unanswered put right now. */
  #racesUnansweredPut(from: NodeId, what: ForwardedPut): boolean {
    const { now } = this.#env;
    const { key, write } = what;
    const doubt = this.#unansweredPuts.get(key);
    if (doubt === undefined || now >= doubt.until || !isRival(doubt, write)) return false;
    // Any other put is ordered against the unanswered one by the holder on another device that checks it too.
    if (!doubt.among.some((to) => this.#mayComeFromDeviceOf(to, from, key, write)))
      return this.#isCheckedOnlyOnThisDevice(from, what);
    if (write.operation > doubt.operation) return true;
    // The sender rejects this node's put, which loses the tie. But after a failover, a node without a reservation may
    // accept it, so its record gets time to arrive. A later acceptance is superseded when the update runs again.
    return doubt.among.length > 1 && now < (doubt.rivalAt ??= now) + GRACE_MS;
  }

  /** Whether another device's put has had no check so far, and no holder on a third device is left to give it one. */
  #isCheckedOnlyOnThisDevice(from: NodeId, what: ForwardedPut): boolean {
    const isHere = (node: NodeId) => this.#zoneOf(node) === this.#env.config.zone;
    if (what.write.needsOtherDevice !== true || isHere(from)) return false;
    return (this.#coordinatorsOf({ from, what }) ?? []).every(isHere);
  }

  #advance(key: Key): void {
    const first = () => this.#queues.get(key)?.[0];
    while (first()?.state === "waiting") this.#begin(first()!);
    const [holder, ...waiting] = this.#queues.get(key) ?? [];
    // Two nodes that have passed their puts to each other would both wait. The lower operation id goes first.
    const mustYield = ({ from, what: { write } }: Put) =>
      this.#mayComeFromDeviceOf(holder!.among![0], from, key, write) && write.operation > holder!.what.write.operation;
    for (const put of waiting.filter(mustYield)) this.#reject(put);
  }

  #begin(put: Put): void {
    const { request, what } = put;
    // The unanswered put may have been lost instead, so the writer is asked to retry, not told that it has lost.
    if (
      this.#racesUnansweredPut(put.from, what) ||
      this.#isFormerHolder(put.from, what) ||
      this.#awaitsFirstHolder(put)
    )
      return this.#reject(put, { code: "overloaded" });
    put.among = this.#coordinatorsOf(put);
    if (put.among === undefined) {
      const winner = this.#winners.get(what.key);
      if (winner !== undefined && this.#env.now < winner.until && isRival(winner, what.write)) return this.#reject(put);
      if (this.#awaitsHolders(put)) return this.#reject(put, { code: "overloaded" });
      this.#remove(put);
      return this.#node.coordinate(request, what, this.#leftMs(put));
    }
    put.state = "checking";
    if (this.#env.mayStore(what.key)) this.#replica.read(what.key, { kind: "reservation", request });
    else this.#pass(put);
  }

  #pass(put: Put): void {
    assert(put.state === "checking", "a put is passed on without its reservation");
    put.state = "passed";
    // From here on, forwarding times the put, and extends its time on a slow link.
    this.#env.timers.stop(put.timer);
    const { needsOtherDevice: _, ...checked } = put.what.write;
    // A fallback has no copy to test the condition against, so it is asked to look for a holder in turn.
    const holders = this.#env.listOf(put.what.key)?.counted ?? [];
    const isFirstCheck = this.#zoneOf(put.from) === this.#env.config.zone;
    const write = isFirstCheck && !put.among!.some((node) => holders.includes(node)) ? put.what.write : checked;
    // With HOPS_MAX, the coordinator cannot hand the put back to the writer's device.
    this.#node.forward(put.request, { ...put.what, write }, { among: put.among, hops: HOPS_MAX }, this.#leftMs(put));
  }

  /** Undefined if this node coordinates the put itself. */
  #coordinatorsOf({ from, what }: Pick<Put, "from" | "what">): NodeId[] | undefined {
    const { ring, config } = this.#env;
    const { key, write } = what;
    if (write.needsOtherDevice !== true) {
      const tab = this.#orderingTabOf(from, what);
      return tab && [tab];
    }
    // Without a named dot, two coordinators would create two versions.
    if (write.actor === undefined || ring === undefined || isKeeper(config)) return undefined;
    const { counted, joining, fallbacks } = ring.listOf(key);
    const excluded = [this.#zoneOf(from), ...(counted.includes(this.#env.self) ? [config.zone] : [])];
    const isFit = (node: NodeId) => this.#env.reachable(node) && !excluded.includes(this.#zoneOf(node));
    // Only a holder can test the condition, so no fallback stands in for one that is merely slow.
    if (counted.some(isFit)) return counted.filter(isFit);
    if (this.#zoneOf(from) === config.zone) return [...joining, ...fallbacks].filter(isFit);
    // Only this device's holders are left. One of them may have reserved the key for a put that a fallback is storing.
    const isOwnDevice = (node: NodeId) => node !== this.#env.self && this.#zoneOf(node) === config.zone;
    const ownTabs = counted.filter((node) => isOwnDevice(node) && this.#env.reachable(node));
    return ownTabs.length > 0 ? ownTabs : undefined;
  }

  /**
   * A device's updates reserve their key at its first holder. Another device may lack a link to that tab, so its put is
   * passed there. Undefined if the put needs no such detour.
   */
  #orderingTabOf(from: NodeId, { key, write }: ForwardedPut): NodeId | undefined {
    const { self, config } = this.#env;
    if (write.actor === undefined || this.#zoneOf(from) === config.zone) return undefined;
    const isHere = (node: NodeId) => node === self || (this.#zoneOf(node) === config.zone && this.#env.reachable(node));
    const holders = this.#env.listOf(key)?.counted.filter(isHere) ?? [];
    return holders.indexOf(self) > 0 ? holders[0] : undefined;
  }

  /**
   * Whether this node would be the only one to check a put, because it has no link to the other holders. If its own
   * link has just returned, its copy is stale, so those links get time to follow.
   */
  #awaitsHolders({ what: { key, write } }: Put): boolean {
    const { now, self, config } = this.#env;
    if (write.needsOtherDevice !== true || isKeeper(config)) return false;
    const others = this.#env.listOf(key)?.counted.filter((node) => node !== self) ?? [];
    if (others.length === 0 || others.some((node) => this.#env.reachable(node))) return false;
    const since = now - this.#alone.lastAt < DOUBT_MS ? this.#alone.since : now;
    this.#alone = { since, lastAt: now };
    return now < since + GRACE_MS;
  }

  /**
   * Among more than three holders, two pairs share a node only because both include the first reachable holder. While
   * this node's links are changing, the others may still reach a holder that it does not, so that link gets time too.
   */
  #awaitsFirstHolder({ what: { key, write } }: Put): boolean {
    const { now, config } = this.#env;
    if (write.needsOtherDevice !== true || isKeeper(config)) return false;
    const holders = this.#env.listOf(key)?.counted ?? [];
    if (holders.length <= 3 || this.#env.reachable(holders[0]!)) return false;
    return holders.some((node) => now < (this.#linkChanges.get(node) ?? -Infinity) + GRACE_MS);
  }

  /** Whether the put's sender takes this node for a holder, although only another node can test the condition now. */
  #isFormerHolder(from: NodeId, { key, write }: ForwardedPut): boolean {
    const { self, config } = this.#env;
    const zone = this.#zoneOf(from);
    if (write.needsOtherDevice === true || write.actor === undefined || zone === config.zone) return false;
    const holders = this.#env.listOf(key)?.counted ?? [];
    return !holders.includes(self) && holders.some((node) => this.#env.reachable(node) && this.#zoneOf(node) !== zone);
  }

  /** A light client has no zone. It sets `needsOtherDevice` only if it shares a browser with members. */
  #zoneOf(node: NodeId): string {
    const { ring, config } = this.#env;
    return (ring && memberOf(ring.view, node)?.zone) ?? config.zone;
  }

  /** Whether the write may have had its first check on the device to which this node has passed its own put. */
  #mayComeFromDeviceOf(to: NodeId | undefined, from: NodeId, key: Key, write: ClientWrite): boolean {
    const { ring, self, config } = this.#env;
    // A put keeps its flag when it is passed to a fallback, although the sender has checked it and reserved the key.
    const isAtFallback = this.#zoneOf(from) !== config.zone && this.#env.listOf(key)?.counted.includes(self) === false;
    if (to === undefined || (write.needsOtherDevice === true && !isAtFallback)) return false;
    // A put that another tab of this device has passed on does not say where it came from.
    const isRelayed = from !== self && ring !== undefined && memberOf(ring.view, from)?.zone === config.zone;
    return isRelayed || this.#zoneOf(from) === this.#zoneOf(to);
  }

  #reject(put: Put, failure: RequestFailure = { code: "too-many-siblings", siblings: 1 }): void {
    this.#remove(put);
    this.#clients.onAnswer(put.request, { outcome: "failed", failure, report: undefined });
  }

  #remove(put: Put): void {
    const { key } = put.what;
    const rest = (this.#queues.get(key) ?? []).filter((other) => other !== put);
    if (rest.length === 0) this.#queues.delete(key);
    else this.#queues.set(key, rest);
    this.#puts.delete(put.request);
    this.#env.timers.stop(put.timer);
  }

  #leftMs({ deadline }: Put): Millis {
    return Math.max(1, deadline - this.#env.now);
  }
}

/** Whether this version makes the write's condition fail. Under last-write-wins, a write replaces every version. */
function isRival({ operation, dots }: Version, write: ClientWrite): boolean {
  if (write.policy === "last-write-wins" || operation === write.operation) return false;
  return write.spared?.includes(operation) !== true && !dots.every((dot) => covers(write.context, dot));
}
