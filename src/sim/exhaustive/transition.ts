/**
 * Performs one action on a state of a small world, together with the steps of nodes, disks and links that follow from
 * it immediately. The checkers see every record, write and reply. The given state is never modified; `done` returns the
 * new state.
 */

import { assert, unreachable } from "../../base/assert.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { Lane, Write } from "../../core/dynamo/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, Millis, NodeId, OperationId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../../core/dynamo/protocol/message.ts";
import { AnswerChecker } from "../checkers/answer-checker.ts";
import { ConvergenceChecker } from "../checkers/convergence-checker.ts";
import { DurabilityChecker } from "../checkers/durability-checker.ts";
import { RecordChecker } from "../checkers/record-checker.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Watched } from "../checkers/watched.ts";
import { OperationBits, promisedOf } from "../clients/client-history.ts";
import type { HostState } from "../world/host.ts";
import { ImmutableDisk } from "./immutable-disk.ts";
import { type InternedStates, STEPS_PER_CLIENT_MAX, copyOf } from "./interned-states.ts";
import {
  type Action,
  type Deed,
  HIGHER_END,
  LANES,
  LOWER_END,
  type Parcel,
  type Place,
  type SmallWorldOptions,
  WHOLE,
  type WorldState,
  letterOf,
} from "./world-state.ts";

const NOTHING: readonly never[] = [];
/** A code for each kind of event, used in the cache keys of steps. */
const NAMES = {
  started: 0,
  stored: 1,
  failed: 2,
  loaded: 3,
  scanned: 4,
  lost: 5,
  connected: 6,
  message: 7,
  client: 8,
  wake: 9,
  leaves: 10,
} as const;
const TIMES_MAX = 131_072;
/** Request ids of the final reads, one for each key. */
const READS_FROM: RequestId = 1_000_000;

export class Transition implements Watched {
  readonly #ledger: InternedStates;
  readonly #options: SmallWorldOptions;
  readonly #state: { -readonly [Part in keyof WorldState]: WorldState[Part] };
  /** Membership messages in flight. All are delivered before the action completes. */
  readonly #membershipMessages: Parcel[] = [];
  /** Final reads that have no reply yet. */
  #reading = 0;

  constructor(ledger: InternedStates, options: SmallWorldOptions, state: WorldState) {
    this.#ledger = ledger;
    this.#options = options;
    this.#state = { ...state };
  }

  done(): WorldState {
    return { ...this.#state };
  }

  act(action: Action): void {
    if ("fault" in action) this.#state.faultsUsed |= 1 << action.fault;
    this.#take(action);
    this.#follow();
  }

  #take(action: Action): void {
    switch (action.kind) {
      case "begin":
        return this.#begin(action.client);
      case "deliver":
        return this.#deliver(action.from, action.to, action.lane);
      case "commit":
        return this.#complete(action.node);
      case "load":
        return this.#load(action.node, action.load, false);
      case "notice":
        return this.#notice(action.node, action.peer);
      case "link":
        return this.#link(...action.between);
      case "restart":
        return this.#start(action.node);
      case "crash":
        return this.#crash(action.node, action.kept);
      case "wipe":
        return this.#wipe(action.node);
      case "cut":
        for (const between of action.links) this.#mark(this.#ledger.pairOf(...between), WHOLE, false);
        break;
      case "fail-commit":
        return this.#fail(action.node, action.applied);
      case "fail-load":
        return this.#load(action.node, action.load, true);
      case "repeat":
        this.#state.late = [
          ...this.#state.late,
          this.#state.lanes[this.#ledger.laneOf(action.from, action.to, action.lane)]![0]!,
        ];
        break;
      case "deliver-late":
        return this.#receiveLate(action.late);
      case "time-passes":
        return this.#pass(action.ms);
      default:
        unreachable(action);
    }
  }

  /** Stops the node; its disk keeps what is durable. */
  end(place: Place): void {
    this.#crash(place, 0);
  }

  // Running the world to completion

  /** Restarts all stopped nodes and renews every link, so that hints are delivered. */
  reunite(without: readonly Place[] = NOTHING): void {
    // Unused faults no longer matter. Marking them all as used lets more paths reach the same final state.
    this.#state.faultsUsed = -1;
    this.#state.nodes.forEach((local, place) => {
      if (local === undefined && !this.#isWiped(place) && !without.includes(place)) this.#start(place);
    });
    this.#follow();
    for (const [a, b] of this.#ledger.pairs) {
      this.#mark(this.#ledger.pairOf(a, b), WHOLE, false);
      for (const [node, peer] of [[a, b] as const, [b, a] as const])
        if (this.#isUp(node, peer)) this.#notice(node, peer);
      this.#follow();
      if (this.#state.nodes[a] !== undefined && this.#state.nodes[b] !== undefined) this.#link(a, b);
      this.#follow();
    }
  }

  /** Delivers and completes everything in a fixed order. */
  drain(): void {
    for (;;) {
      const lane = this.#state.lanes.find((parcels) => parcels.length > 0);
      if (lane !== undefined) this.#deliver(lane[0]!.from, lane[0]!.to, lane[0]!.lane);
      else {
        const place = this.#state.disks.findIndex((disk) => disk.line.length > 0 || disk.loads.length > 0);
        if (place < 0) return;
        if (this.#state.disks[place]!.loads.length > 0) this.#load(place, 0, false);
        else this.#complete(place);
      }
      this.#follow();
    }
  }

  /** Reads a key, which repairs replicas that are behind. */
  read(place: Place, number: number): void {
    if (this.#state.nodes[place] === undefined) return;
    this.#reading++;
    const key = this.#ledger.keys[number]!;
    this.#step(place, NAMES.client, this.#ledger.numbering.ofText(`read ${number}`), (at) => ({
      at,
      kind: "client-get",
      request: READS_FROM + number,
      key,
      r: 1,
      timeoutMs: undefined,
    }));
    this.#follow();
    this.drain();
  }

  /** Delivers all delayed duplicate messages. Returns false if there were none. */
  receiveLate(): boolean {
    if (this.#state.late.length === 0) return false;
    while (this.#state.late.length > 0) {
      this.#receiveLate(0);
      this.#follow();
    }
    this.drain();
    return true;
  }

  pass(ms: Millis): void {
    this.#pass(ms);
    this.#follow();
    this.drain();
  }

  unsettled(): string | undefined {
    const open = this.#state.clients.findIndex((client) => client.waits);
    if (open >= 0) return `client ${open + 1} has no reply`;
    if (this.#reading > 0) return "a read has no reply";
    return new ConvergenceChecker(this, this.#state.known.history).unsettled();
  }

  checkNothingLost(): void {
    new ConvergenceChecker(this, this.#state.known.history).checkNothingLost();
  }

  // Implementation of `Watched`, for the checkers

  get now(): Millis {
    return this.#state.now;
  }

  get nodes(): readonly NodeId[] {
    return this.#ledger.ids;
  }

  get running(): readonly NodeId[] {
    return this.#ledger.ids.filter((_, place) => this.#state.nodes[place] !== undefined);
  }

  nameOf(node: NodeId): string {
    return this.#ledger.nameOf(node);
  }

  stateOf(node: NodeId): HostState {
    const place = this.#ledger.ids.indexOf(node);
    return this.#isWiped(place) ? "wiped" : this.#state.nodes[place] === undefined ? "down" : "running";
  }

  configOf(node: NodeId): Config {
    return this.#ledger.configOf(this.#ledger.ids.indexOf(node));
  }

  diskOf(node: NodeId): ImmutableDisk {
    return this.#state.disks[this.#ledger.ids.indexOf(node)]!;
  }

  inspect(node: NodeId): ReturnType<Watched["inspect"]> {
    const local = this.#state.nodes[this.#ledger.ids.indexOf(node)];
    return local === undefined ? undefined : this.#ledger.locals.viewOf(local);
  }

  viewOf(node: NodeId): ReturnType<Watched["viewOf"]> {
    return this.inspect(node)?.view;
  }

  // Clients

  #begin(client: number): void {
    const state = this.#state.clients[client]!;
    const { step } = state;
    const script = this.#ledger.scriptOf(client);
    const next = script[step]!;
    const key = next.key as Key;
    const request = client * STEPS_PER_CLIENT_MAX + step;
    if (next.do === "get") {
      const mustSee = this.#mustSee(key, next.pr !== undefined);
      this.#state.clients = replaced(this.#state.clients, client, { ...state, waits: true, mustSee });
      this.#step(next.at, NAMES.client, this.#ledger.numbering.ofText(`get ${request}`), (at) => ({
        at,
        kind: "client-get",
        request,
        key,
        r: next.r,
        pr: next.pr,
        timeoutMs: undefined,
      }));
      return;
    }
    this.#state.clients = replaced(this.#state.clients, client, { ...state, waits: true, mustSee: NOTHING });
    const seen = next.replacing === true && state.seen?.key === key ? state.seen : undefined;
    const operation = this.#ledger.operationOf(client, step);
    const value = next.do === "delete" ? null : utf8Encode(next.operation ?? `${client + 1}.${step + 1}`);
    const context = seen?.clock ?? NOTHING;
    this.#state.known = this.#ledger.knownAfter(
      this.#state.known,
      `put ${operation} ${seen?.number ?? -1}`,
      (history) => {
        const ofKey = history.of(key);
        if (ofKey.byId.has(operation)) return;
        const past = new OperationBits();
        for (const id of seen?.operations ?? NOTHING) past.add(ofKey.byId.get(id)!.index);
        history.put(key, { operation, value, context, seen: past });
      },
    );
    this.#step(next.at, NAMES.client, this.#ledger.numbering.ofText(`put ${request} ${seen?.number ?? -1}`), (at) => ({
      at,
      kind: "client-put",
      request,
      key,
      write: { value, context, operation, at: 1, w: next.w, pw: next.pw, policy: "siblings" },
      prefer: seen?.prefer,
      timeoutMs: undefined,
    }));
  }

  /**
   * The puts that a get must return. Without faults, these are all puts acknowledged before the get, provided that the
   * quorums overlap. With faults, they are only the puts for which the quorums of owners overlap.
   */
  #mustSee(key: Key, ofOwners: boolean): readonly OperationId[] {
    const faultless = (this.#options.faults?.length ?? 0) === 0;
    if (!faultless && !ofOwners) return NOTHING;
    const operations = this.#state.known.history.keys.get(key)?.operations ?? [];
    return operations
      .filter(({ acknowledged }) => (faultless ? acknowledged : acknowledged?.byOwners) !== undefined)
      .map(({ operation }) => operation);
  }

  #answered(place: Place, request: RequestId, result: ClientResult): void {
    const node = this.#ledger.ids[place]!;
    if (request >= READS_FROM) {
      this.#reading--;
      if (result.outcome === "got") this.#evaluate(node, this.#ledger.keys[request - READS_FROM]!, result);
      return;
    }
    const client = Math.floor(request / STEPS_PER_CLIENT_MAX);
    const step = request % STEPS_PER_CLIENT_MAX;
    const state = this.#state.clients[client]!;
    const asked = this.#ledger.scriptOf(client)[step]!;
    const key = asked.key as Key;
    if (!state.waits || state.step !== step)
      throw new InvariantViolation("answered", `${letterOf(place)} answered client ${client + 1} twice`);
    let { seen } = state;
    if (result.outcome === "got") {
      this.#evaluate(node, key, result);
      const ofKey = this.#state.known.history.of(key);
      const bits = ofKey.seenIn(result.set);
      const { needed, counted, ownersAnswered } = result.report;
      const faultless = (this.#options.faults?.length ?? 0) === 0;
      for (const id of state.mustSee) {
        const operation = ofKey.byId.get(id)!;
        const overlap =
          (faultless && operation.acknowledged!.needed + needed > counted) ||
          (operation.acknowledged!.byOwners?.answered ?? 0) + ownersAnswered > this.#options.parameters.n;
        if (overlap && !operation.reaped && !ofKey.shows(result.set, operation))
          throw new InvariantViolation(
            "read-your-writes",
            `a get of ${key} does not show a put that was acknowledged before it`,
          );
      }
      const operations = ofKey.operations.filter(({ index }) => bits.has(index)).map(({ operation }) => operation);
      seen = this.#ledger.seenAs({ key, clock: result.set.clock, operations: operations.sort(), prefer: result.first });
    } else if (result.outcome === "put") {
      const id = this.#ledger.operationOf(client, step);
      const { needed, answered, ownersAnswered, coordinator } = result.report;
      const byOwners = asked.pw === undefined ? undefined : { owners: "", answered: ownersAnswered };
      if (answered.length < needed)
        throw new InvariantViolation(
          "answered",
          `a put that needed ${needed} copies was acknowledged after ${answered.length}`,
        );
      // This check depends on the current contents of the disks, so its result cannot be cached.
      const checked = copyOf(this.#state.known.history);
      const promised = checked.of(key).byId.get(id)!;
      new DurabilityChecker(this, checked).onAcknowledged(promised, needed, byOwners?.answered);
      const kept = promisedOf(result.report, this.#options.parameters.n);
      const name = `acknowledged ${id} ${kept} ${coordinator} ${promised.forgiven} ${byOwners?.answered ?? 0}`;
      this.#state.known = this.#ledger.knownAfter(this.#state.known, name, (history) => {
        const operation = history.of(key).byId.get(id)!;
        operation.forgiven = promised.forgiven;
        // A retry may be acknowledged with more copies than the first attempt, which raises the promise.
        if (operation.acknowledged === undefined || operation.acknowledged.needed < kept)
          operation.acknowledged = { needed: kept, at: 0, coordinator, byOwners };
      });
      const ofKey = this.#state.known.history.of(key);
      const own = ofKey.byId.get(id)!;
      const operations = ofKey.operations.filter(({ index }) => own.past.has(index) || index === own.index);
      seen = this.#ledger.seenAs({
        key,
        clock: result.clock,
        operations: operations.map(({ operation }) => operation).sort(),
        prefer: undefined,
      });
    }
    this.#state.clients = replaced(this.#state.clients, client, {
      step: step + 1,
      waits: false,
      seen,
      mustSee: NOTHING,
    });
  }

  #evaluate(node: NodeId, key: Key, { set }: ClientResult & { readonly outcome: "got" }): void {
    this.#state.known = this.#ledger.knownAfter(
      this.#state.known,
      `got ${key} ${this.#ledger.numbering.of(set)}`,
      (history) => {
        new RecordChecker(this, history).check(key, set, node, "answers with");
      },
    );
  }

  // Nodes

  #step(place: Place, kind: number, detail: number, event: (at: Millis) => NodeEvent): void {
    const local = this.#state.nodes[place];
    if (local === undefined) return;
    const name = (detail * 16 + kind) * TIMES_MAX + this.#state.now;
    const move = this.#ledger.move(place, local, name, () => event(this.#state.now));
    this.#state.nodes = replaced(this.#state.nodes, place, move.step.after);
    if (move.shows)
      this.#state.known = this.#ledger.knownAfter(this.#state.known, move.step.number, (history) => {
        const node = this.#ledger.ids[place]!;
        const { event: taken, effects } = move.step;
        new AnswerChecker(this).onStep(node, taken, effects);
        new RecordChecker(this, history).onStep(node, effects);
        new DurabilityChecker(this, history).onStep(node, taken, effects);
      });
    for (const deed of move.deeds) this.#perform(place, deed);
  }

  #perform(place: Place, deed: Deed): void {
    switch (deed.kind) {
      case "post": {
        const { from, to, lane } = deed.parcel;
        if (!this.#isWhole(from, to)) return;
        const number = this.#ledger.laneOf(from, to, lane);
        this.#state.lanes = replaced(this.#state.lanes, number, [...this.#state.lanes[number]!, deed.parcel]);
        break;
      }
      case "tell":
        this.#membershipMessages.push(deed.parcel);
        break;
      case "ask-disk":
        this.#state.disks = replaced(this.#state.disks, place, this.#state.disks[place]!.asked(deed.operation));
        break;
      case "reply":
        this.#answered(place, deed.request, deed.result);
        break;
      case "hang-up": {
        const pair = this.#ledger.pairOf(place, deed.peer);
        if (this.#isUp(place, deed.peer)) this.#down(place, deed.peer);
        this.#mark(pair, WHOLE, false);
        break;
      }
      default:
        unreachable(deed);
    }
  }

  /** Performs the steps whose order is not explored: membership messages and metadata-only commits. */
  #follow(): void {
    for (;;) {
      const parcel = this.#membershipMessages.shift();
      if (parcel !== undefined) {
        if (this.#isWhole(parcel.from, parcel.to)) this.#receive(parcel);
        continue;
      }
      const place = this.#state.disks.findIndex((disk) => this.#completesImmediately(disk));
      if (place < 0) return;
      this.#complete(place);
    }
  }

  #completesImmediately(disk: ImmutableDisk): boolean {
    const first = disk.line[0];
    return (
      first?.kind === "store" &&
      this.#options.exploresMembershipCommits !== true &&
      first.writes.every((write) => write.store === "meta")
    );
  }

  #start(place: Place): void {
    const disk = this.#state.disks[place]!;
    const start = this.#state.starts[place]! + 1;
    this.#state.starts = replaced(this.#state.starts, place, start);
    this.#state.nodes = replaced(this.#state.nodes, place, this.#ledger.start(place, start, disk.meta));
    this.#step(place, NAMES.started, 0, (at) => ({ at, kind: "started" }));
    while (this.#state.disks[place]!.line.length > 0) this.#complete(place);
  }

  #crash(place: Place, kept: number): void {
    let left = kept;
    for (const waiting of this.#state.disks[place]!.line) {
      if (left === 0) break;
      if (waiting.kind !== "store") continue;
      left--;
      this.#write(place, waiting.writes);
    }
    this.#state.disks = replaced(this.#state.disks, place, this.#state.disks[place]!.dropped());
    this.#state.nodes = replaced(this.#state.nodes, place, undefined);
    this.#ledger.pairs.forEach(([a, b], pair) => {
      if (a !== place && b !== place) return;
      const peer = a === place ? b : a;
      this.#mark(pair, WHOLE, false);
      this.#down(place, peer);
      if (!this.#isUp(peer, place)) this.#empty(place, peer);
    });
    this.#state.clients.forEach((client, i) => {
      if (client.waits && this.#ledger.scriptOf(i)[client.step]?.at === place)
        this.#state.clients = replaced(this.#state.clients, i, {
          ...client,
          step: client.step + 1,
          waits: false,
          mustSee: NOTHING,
        });
    });
  }

  #wipe(place: Place): void {
    // Which puts are forgiven depends on the disks, so this change cannot be cached by name.
    const history = copyOf(this.#state.known.history);
    new DurabilityChecker(this, history).onWipe(this.#ledger.ids[place]!);
    this.#state.known = this.#ledger.knownAs(history);
    this.#crash(place, 0);
    this.#state.wiped |= 1 << place;
    this.#state.disks = replaced(this.#state.disks, place, ImmutableDisk.fresh(undefined));
  }

  #pass(ms: Millis): void {
    this.#state.now += ms;
    for (let place = 0; place < this.#state.nodes.length; place++) {
      this.#step(place, NAMES.wake, 0, (at) => ({ at, kind: "wake" }));
      this.#follow();
    }
  }

  // Links

  #isWhole(a: Place, b: Place): boolean {
    return (this.#state.links[this.#ledger.pairOf(a, b)]! & WHOLE) !== 0;
  }

  #isUp(node: Place, peer: Place): boolean {
    return (this.#state.links[this.#ledger.pairOf(node, peer)]! & (node < peer ? LOWER_END : HIGHER_END)) !== 0;
  }

  #mark(pair: number, bits: number, on: boolean): void {
    const link = this.#state.links[pair]!;
    this.#state.links = replaced(this.#state.links, pair, on ? link | bits : link & ~bits);
  }

  #isWiped(place: Place): boolean {
    return (this.#state.wiped & (1 << place)) !== 0;
  }

  /** Takes down this end of the link, so that it accepts no more messages. */
  #down(node: Place, peer: Place): void {
    this.#mark(this.#ledger.pairOf(node, peer), node < peer ? LOWER_END : HIGHER_END, false);
    this.#empty(peer, node);
  }

  /** Discards the messages in flight in this direction. */
  #empty(from: Place, to: Place): void {
    for (const lane of LANES) {
      const number = this.#ledger.laneOf(from, to, lane);
      if (this.#state.lanes[number]!.length > 0) this.#state.lanes = replaced(this.#state.lanes, number, NOTHING);
    }
  }

  #notice(node: Place, peer: Place): void {
    this.#down(node, peer);
    this.#step(node, NAMES.lost, peer, (at) => ({ at, kind: "peer-lost", peer: this.#ledger.ids[peer]! }));
  }

  #link(a: Place, b: Place): void {
    for (const [node, peer] of [[a, b] as const, [b, a] as const]) if (this.#isUp(node, peer)) this.#notice(node, peer);
    this.#mark(this.#ledger.pairOf(a, b), LOWER_END | HIGHER_END | WHOLE, true);
    for (const [node, peer] of [[a, b] as const, [b, a] as const])
      this.#step(node, NAMES.connected, peer, (at) => ({
        at,
        kind: "peer-connected",
        peer: this.#ledger.ids[peer]!,
      }));
  }

  #deliver(from: Place, to: Place, lane: Lane): void {
    const number = this.#ledger.laneOf(from, to, lane);
    const [parcel, ...rest] = this.#state.lanes[number]!;
    assert(parcel !== undefined, "there is nothing to deliver");
    this.#state.lanes = replaced(this.#state.lanes, number, rest.length === 0 ? NOTHING : rest);
    this.#receive(parcel);
  }

  #receive({ number, from, to, epoch, message }: Parcel): void {
    this.#step(to, NAMES.message, number, (at) => ({
      at,
      kind: "message-received",
      from: this.#ledger.ids[from]!,
      epoch,
      message,
    }));
  }

  #receiveLate(late: number): void {
    const parcel = this.#state.late[late]!;
    this.#state.late = this.#state.late.filter((_, i) => i !== late);
    this.#receive(parcel);
  }

  // Disks

  /** Completes the first operation in the queue. */
  #complete(place: Place): void {
    const disk = this.#state.disks[place]!;
    const first = disk.line[0];
    assert(first !== undefined, "this disk has no pending operation");
    this.#state.disks = replaced(this.#state.disks, place, disk.advanced());
    if (first.kind === "store") {
      this.#write(place, first.writes);
      this.#step(place, NAMES.stored, first.ticket, (at) => ({ at, kind: "stored", ticket: first.ticket }));
      return;
    }
    if (first.kind === "load-leaves") {
      const { ticket } = first;
      const { leaves } = disk;
      const name = this.#ledger.numbering.ofText(`leaves ${ticket} ${this.#ledger.numbering.of(leaves)}`);
      this.#step(place, NAMES.leaves, name, (at) => ({ at, kind: "leaves-loaded", ticket, leaves }));
      return;
    }
    const { ticket, store } = first;
    const addresses = disk.addresses(store, first.after, first.before);
    const entries = addresses
      .slice(0, first.countMax)
      .map((address) => ({ address, record: disk.get(store, address)! }));
    const done = entries.length === addresses.length;
    const { numbering } = this.#ledger;
    const name = numbering.ofText(`scan ${ticket} ${entries.map(({ record }) => numbering.of(record)).join()}`);
    this.#step(place, NAMES.scanned, name, (at) => ({ at, kind: "scanned", ticket, entries, done }));
  }

  #fail(place: Place, applied: boolean): void {
    const disk = this.#state.disks[place]!;
    const first = disk.line[0];
    assert(first?.kind === "store", "this disk has no pending commit");
    this.#state.disks = replaced(this.#state.disks, place, disk.advanced());
    if (applied) this.#write(place, first.writes);
    const { ticket } = first;
    this.#step(place, NAMES.failed, ticket, (at) => ({
      at,
      kind: "storage-failed",
      ticket,
      reason: "the transaction failed",
    }));
  }

  #load(place: Place, number: number, fails: boolean): void {
    const disk = this.#state.disks[place]!;
    const load = disk.loads[number]!;
    const { ticket } = load;
    this.#state.disks = replaced(this.#state.disks, place, disk.loaded(load));
    const records = load.reads.map(({ store, address }) => (fails ? "failed" : disk.get(store, address)));
    const { numbering } = this.#ledger;
    const found = records.map((record) => (typeof record === "object" ? numbering.of(record) : (record ?? "none")));
    const name = numbering.ofText(`load ${ticket} ${found.join()}`);
    this.#step(place, NAMES.loaded, name, (at) => ({ at, kind: "loaded", ticket, records }));
  }

  #write(place: Place, writes: readonly Write[]): void {
    for (const write of writes) {
      const disk = this.#state.disks[place]!;
      this.#state.disks = replaced(this.#state.disks, place, disk.written(write));
      if (!("record" in write)) continue;
      const before = disk.get(write.store, write.address) ?? null;
      if (before === null) continue;
      const checker = new DurabilityChecker(this, this.#state.known.history);
      checker.onApplied(this.#ledger.ids[place]!, write.store, write.address, before, write.record);
    }
  }
}

/** Returns a copy of the array with one element replaced. */
function replaced<T>(list: readonly T[], at: number, item: T): readonly T[] {
  const copy = list.slice();
  copy[at] = item;
  return copy;
}
