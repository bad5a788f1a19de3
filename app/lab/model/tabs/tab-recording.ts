/**
 * A recording of a cluster of real tabs. Each tab reports its events independently and with a delay, so the recording
 * buffers events until every tab has reported up to that time (or HOLD_MS has passed), then applies them in time order.
 * A message is never received before it is sent. `worldAt` returns the lab's world at any recorded time.
 *
 * A sent message is matched to its receipt by its bytes. A message without a receipt counts as lost after LOST_MS
 * (CUT_LOST_MS across a network partition). A message to a node that does not report counts as `unseen`; such a node is
 * known only through the other nodes' views.
 *
 * Input times use the clock that all tabs share; times in the recording are milliseconds since it began. Limits:
 * RECORDED_MS_MAX of views, FLIGHTS_MAX messages, and STATES_MAX (node, key) pairs with STATES_PER_KEY_MAX changes
 * each.
 */

import { LatestMap } from "../../../../src/base/bounded-map.ts";
import { keyOfRecord, parseHintAddress } from "../../../../src/core/dynamo/ring/address.ts";
import type { DvvSet } from "../../../../src/core/dynamo/replica/dvvset.ts";
import type { NodeEvent } from "../../../../src/core/protocol/event.ts";
import type { Key, Millis, NodeId, RequestId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { isGone } from "../../../../src/core/dynamo/membership/membership.ts";
import type { ClientResult, Message } from "../../../../src/core/dynamo/protocol/message.ts";
import { type LabAction, validateAction, describeAct, isRequest } from "../worlds/actions.ts";
import { type Moment, forgetBefore, momentAt } from "../time/value-history.ts";
import { type KeyState, type KnownTab, RecordedWorld, type Recording } from "../worlds/recorded-world.ts";
import { listIn } from "../worlds/rings.ts";
import {
  type Happening,
  type KeyAnswer,
  NO_FAULTS,
  type TabAct,
  type TabFaults,
  type TabSpeech,
} from "./tab-reports.ts";
import { Tracer, type UnderWay, askedIn } from "../trace/tracer.ts";
import { TraceRecorder } from "../trace/trace-recorder.ts";
import { type Flight, type Standing, type TraceRecord, refusal } from "../worlds/world.ts";

export const HOLD_MS: Millis = 1_500;
export const LOST_MS: Millis = 5_000;
export const CUT_LOST_MS: Millis = 700;
/** A tab that has not reported for this long is considered silent. */
export const SILENT_MS: Millis = 4_000;
export const RECORDED_MS_MAX: Millis = 600_000;
export const FLIGHTS_MAX = 6_000;
export const STATES_MAX = 2_000;
export const STATES_PER_KEY_MAX = 200;
const REQUESTS_MAX = 10_000;
/** If a tab has not replied about a key that is being viewed, the key is requested again after this long. */
const LOOK_AGAIN_MS: Millis = 2_000;
const WANTED_MAX = 64;

/** The actions that real tabs can perform. */
const ABILITIES: readonly LabAction["do"][] = [
  "put",
  "delete",
  "get",
  "bucket",
  "leave",
  "remove",
  "close",
  "restart",
  "cut",
  "cut-one-way",
  "heal",
  "loss",
  "latency",
  "freeze",
  "thaw",
  "disk-full",
  "skew",
  "catch",
  "server",
];

/** Error messages that explain why real tabs cannot perform these actions. */
const CANNOT: Partial<Readonly<Record<LabAction["do"], string>>> = {
  join: "Only you can open a tab: open another tab of this cluster",
  crash: "A page cannot crash another tab: close the tab by hand, or end it in the browser's task manager",
  wipe: "A page cannot delete another tab's data",
};

/** The interface through which the recording talks to the tabs. */
export interface TabsPort {
  /** The name that other pages show for this tab. By default, tabs are lettered in the order they are discovered. */
  nameOf?(node: NodeId): string;
  /** Asks a tab to perform an action. The tab's `done` reply carries the same `number`. */
  ask(node: NodeId, number: number, act: TabAct): void;
  /** Asks all tabs what they have stored for the key. */
  look(key: Key): void;
  /** Reports that an action was not performed, and why. */
  refused(message: string): void;
}

interface Reporter {
  readonly queue: (Happening | { readonly what: "heard"; readonly at: Millis; readonly apply: () => void })[];
  heardAt: Millis;
  /** The tab has reported all of its events before this time. */
  toldTo: Millis;
  untold: number;
  /** Request ids are only unique per node, so the recording assigns its own. */
  readonly requests: LatestMap<RequestId, UnderWay>;
}

export class TabRecording implements Recording {
  readonly abilities: ReadonlySet<LabAction["do"]> = new Set(ABILITIES);
  readonly #port: TabsPort;
  readonly #startedAt: Millis;
  readonly #recorder: TraceRecorder;
  readonly #tracer: Tracer;
  readonly #tabs = new Map<NodeId, KnownTab>();
  readonly #reporters = new Map<NodeId, Reporter>();
  /** The history of each key on each node's disk, keyed by node and key, separated by a space. */
  readonly #states = new LatestMap<string, { isWhole: boolean; readonly moments: Moment<KeyState>[] }>(STATES_MAX);
  /** Keys whose stored state is needed, with the time at which each was last requested from the tabs. */
  readonly #wanted = new LatestMap<Key, Millis>(WANTED_MAX);
  /** Messages sent but not yet received, in order, keyed by sender, receiver and checksum. */
  readonly #carried = new Map<string, number[]>();
  /** Maps the id of each flight in `#carried` to its key in that map. */
  readonly #carriedAt = new Map<number, string>();
  /** The delay that an injected fault added to each message. */
  readonly #delayed = new LatestMap<number, Millis>(REQUESTS_MAX);
  readonly #acts = new LatestMap<number, LabAction>(REQUESTS_MAX);
  /**
   * Interns records, so copies in several messages share one object as at the sender. Request tracing relies on this.
   */
  readonly #sets = new LatestMap<string, DvvSet>(STATES_MAX);
  #flights = 0;
  #requests = 0;
  #actsDone = 0;
  /** Events up to this time have been applied. */
  #at: Millis = 0;
  /** The times of the latest `pump` calls, oldest first. The lab requests reports from the tabs at each one. */
  readonly #pumpedAt: Millis[] = [];
  #version = 0;
  /**
   * A cached copy of the recorder's flights. The recorder allocates new objects on every call, and views read the
   * flights on every frame.
   */
  #copied: { readonly version: number; readonly flights: readonly Flight[] } | undefined;
  #strange = 0;
  #unreadable = 0;

  constructor(startedAt: Millis, port: TabsPort) {
    this.#startedAt = startedAt;
    this.#port = port;
    this.#recorder = new TraceRecorder(() => this.#at, FLIGHTS_MAX);
    this.#recorder.begin(0);
    this.#tracer = new Tracer(this.#recorder, (node) => this.nameOf(node));
  }

  /** The time up to which events have been applied, which is the current end of the recording. */
  get now(): Millis {
    return this.#at;
  }

  /** The earliest time that can be shown. */
  get beginsAt(): Millis {
    const met = Math.min(...[...this.#tabs.values()].map(({ metAt }) => metAt));
    const [first] = this.#recorder.trace;
    const letGo = first === undefined || first.number === 1 ? 0 : first.at;
    return Math.max(met === Infinity ? 0 : met, this.#at - RECORDED_MS_MAX, letGo);
  }

  /** A counter that increases whenever the recording may have new data, for invalidating caches. */
  get version(): number {
    return this.#version;
  }

  /** Counts of missing data: messages from pages with a different build, and dropped or unreadable events. */
  get missing(): { readonly strange: number; readonly untold: number } {
    const untold = [...this.#reporters.values()].reduce((sum, reporter) => sum + reporter.untold, 0);
    return { strange: this.#strange, untold: untold + this.#unreadable };
  }

  get tabs(): readonly KnownTab[] {
    return [...this.#tabs.values()];
  }

  get trace(): readonly TraceRecord[] {
    return this.#recorder.trace;
  }

  get flights(): readonly Flight[] {
    if (this.#copied?.version !== this.#version)
      this.#copied = { version: this.#version, flights: this.#recorder.flights };
    return this.#copied.flights;
  }

  nameOf(node: NodeId): string {
    return this.#tabs.get(node)?.name ?? node.slice(0, 6);
  }

  /** Whether the tab is currently reporting, regardless of the state of its node. */
  reports(node: NodeId): boolean {
    const phase = this.#tabs.get(node)?.phases.at(-1)?.what;
    return phase === "opening" || phase === "open" || phase === "closed";
  }

  worldAt(at: Millis): RecordedWorld {
    return new RecordedWorld(this, Math.max(0, Math.min(at, this.#at)));
  }

  // Input

  take(speech: TabSpeech | { readonly kind: "strange" } | undefined, now: Millis): void {
    if (speech?.kind === "report") this.#report(speech, now);
    else if (speech?.kind === "strange") {
      this.#strange++;
      this.#version++;
    } else if (speech?.kind === "has") {
      const { node, at, answer } = speech;
      this.#reporters.get(node)?.queue.push({ what: "heard", at, apply: () => this.#answered(node, answer) });
    } else if (speech?.kind === "done") {
      const act = this.#acts.get(speech.number);
      if (act === undefined || speech.fault === undefined) return;
      const message = `${describeAct(act)}: ${speech.fault.message}`;
      // A client request needs no entry here, because its response reports the outcome.
      if (!isRequest(act)) this.recordWorldEvent(message);
      this.#port.refused(message);
    }
  }

  #report(report: TabSpeech & { kind: "report" }, now: Millis): void {
    const { node, at, phase, happenings, snapshot, faults, untold } = report;
    let reporter = this.#reporters.get(node);
    if (reporter === undefined) {
      reporter = { queue: [], heardAt: now, toldTo: at, untold: 0, requests: new LatestMap(REQUESTS_MAX) };
      this.#reporters.set(node, reporter);
    }
    this.#meet(node).isLight = report.isLight;
    reporter.heardAt = now;
    reporter.toldTo = Math.max(reporter.toldTo, at);
    reporter.untold += untold;
    reporter.queue.push(...happenings);
    reporter.queue.push({
      what: "heard",
      at,
      apply: () => {
        const tab = this.#meet(node);
        const before = tab.phases.at(-1)?.what;
        // The phase "gone" is final, because a node that left the cluster can only return under a new id.
        if (before !== phase && before !== "gone") tab.phases.push({ at: this.#at, what: phase });
        if (JSON.stringify(tab.faults.at(-1)?.what) !== JSON.stringify(faults))
          tab.faults.push({ at: this.#at, what: faults });
        if (snapshot === undefined) return;
        tab.snapshots.push({ at: this.#at, what: snapshot });
        forgetBefore(tab.snapshots, this.#at - RECORDED_MS_MAX);
        for (const member of snapshot.view.view?.members ?? []) if (!isGone(member)) this.#meet(member.node);
      },
    });
    // Replies to `look` are sent immediately, so they can overtake earlier events.
    reporter.queue.sort((a, b) => a.at - b.at);
  }

  /** Applies all buffered events that are ready to be recorded. */
  pump(now: Millis): void {
    this.#rename();
    for (const [node, reporter] of this.#reporters) {
      const tab = this.#meet(node);
      if (now - reporter.heardAt > SILENT_MS && this.reports(node)) tab.phases.push({ at: this.#at, what: "silent" });
    }
    const told = [...this.#reporters].flatMap(([node, { toldTo }]) => (this.reports(node) ? [toldTo] : []));
    // While the lab is busy it requests no reports, and the replies to its last request may still be unread. Advancing
    // without them would timestamp their events too late and make requests look faster than they were.
    const pumpedAt = this.#pumpedAt;
    pumpedAt.push(now);
    while ((pumpedAt[2] ?? now) <= now - HOLD_MS) pumpedAt.shift();
    const upTo = Math.max(Math.min(now - HOLD_MS, pumpedAt[0]!), Math.min(...told, now));
    for (;;) {
      let next: NodeId | undefined;
      let nextAt = upTo;
      for (const [node, { queue }] of this.#reporters) {
        const [head] = queue;
        if (head === undefined || head.at > nextAt || (next !== undefined && head.at === nextAt)) continue;
        next = node;
        nextAt = head.at;
      }
      if (next === undefined) break;
      this.#applyNext(next);
    }
    this.#reach(upTo);
    this.#giveUp();
    for (const [key, askedAt] of [...this.#wanted])
      if (now - askedAt >= LOOK_AGAIN_MS) {
        this.#wanted.set(key, now);
        this.#port.look(key);
      }
    this.#version++;
  }

  /** Advances the recorded time. It never moves backwards, even if the tabs' clocks do. */
  #reach(at: Millis): void {
    this.#at = Math.max(this.#at, at - this.#startedAt);
  }

  #applyNext(node: NodeId): void {
    const reporter = this.#reporters.get(node);
    const happening = reporter?.queue.shift();
    if (reporter === undefined || happening === undefined) return;
    if (happening.what === "step" && happening.sum !== undefined && happening.event.kind === "message-received")
      this.#sendFirst(happening.event.from, node, happening.sum);
    this.#reach(happening.at);
    try {
      if (happening.what === "step") this.#step(node, reporter, happening);
      else if (happening.what === "stored") this.#stored(node, happening);
      else if (happening.what === "caught") this.#caught(node, happening);
      else happening.apply();
    } catch {
      // Skip a trace note or result from a different build. The other events are still usable.
      this.#unreadable++;
    }
  }

  /**
   * Applies the sender's events up to the send of this message, so that the send precedes the receipt. Timestamps alone
   * do not guarantee this, because clock skew between two tabs can exceed the message latency.
   */
  #sendFirst(from: NodeId, to: NodeId, sum: string): void {
    const queue = this.#reporters.get(from)?.queue ?? [];
    const isSending = (each: (typeof queue)[number]): boolean =>
      each.what === "step" && each.sent.some((sending) => sending.to === to && sending.sum === sum);
    while (!this.#carried.has(`${from} ${to} ${sum}`) && queue.some(isSending)) this.#applyNext(from);
    // A fault injected into a message is reported immediately after the send.
    while (queue[0]?.what === "caught") this.#applyNext(from);
  }

  /** A new tab can report before it has its final name. The new names are adopted only if they are unique. */
  #rename(): void {
    const tabs = [...this.#tabs.values()];
    const names = tabs.map(({ id, name }) => this.#port.nameOf?.(id) ?? name);
    if (new Set(names).size === tabs.length) for (const [i, tab] of tabs.entries()) tab.name = names[i]!;
  }

  #meet(node: NodeId): KnownTab {
    let tab = this.#tabs.get(node);
    if (tab === undefined) {
      const place = this.#tabs.size;
      let name = this.#port.nameOf?.(node) ?? (place < 26 ? String.fromCharCode(97 + place) : `n${place + 1}`);
      // Names must be unique, because actions refer to tabs by name.
      if ([...this.#tabs.values()].some((other) => other.name === name)) name += `x${place}`;
      tab = { id: node, name, metAt: this.#at, phases: [], snapshots: [], faults: [], isLight: false };
      this.#tabs.set(node, tab);
      this.#recorder.added(node);
    }
    return tab;
  }

  // Events at a node

  #step(node: NodeId, reporter: Reporter, { event: told, sum, sent, effects }: Happening & { what: "step" }): void {
    const event = this.#numbered(node, reporter, told);
    const sends = sent.map(
      (each) => ({ ...each, kind: "send", epoch: 0, lane: "foreground", message: this.#asOne(each.message) }) as const,
    );
    this.#tracer.threads.stepped(node, event, [...effects, ...sends]);
    if (event.kind === "message-received" && sum !== undefined) this.#received(node, event.from, event.message, sum);
    for (const effect of effects) {
      if (effect.kind === "departed") this.#meet(node).phases.push({ at: this.#at, what: "gone" });
      else if (effect.kind === "answer" && effect.what.kind === "reply")
        this.#answer(reporter, effect.request, effect.what.result);
      else if (effect.kind === "note") this.#tracer.noted(node, event, effect.note);
    }
    for (const { to, message, sum: sentSum } of sends) this.#sent(node, to, message, sentSum);
  }

  /** If the event is a client request, replaces its node-local id with an id that is unique in the recording. */
  #numbered(node: NodeId, reporter: Reporter, event: NodeEvent): NodeEvent {
    if (event.kind !== "client-get" && event.kind !== "client-put") return event;
    const underWay = { node, request: ++this.#requests, key: event.key, by: "" };
    reporter.requests.set(event.request, underWay);
    this.#tracer.asked(underWay, askedIn(event));
    return { ...event, request: underWay.request };
  }

  #answer(reporter: Reporter, request: RequestId, result: ClientResult): void {
    const asked = reporter.requests.get(request);
    if (asked === undefined) return;
    reporter.requests.delete(request);
    this.#tracer.answered(asked, result);
  }

  #sent(from: NodeId, to: NodeId, message: Message, sum: string): void {
    this.#meet(to);
    const flight = ++this.#flights;
    const view = this.#tabs.get(from)?.snapshots.at(-1)?.what.view.view;
    this.#tracer.sent({ id: flight, from, to, arrivesAt: Infinity }, message, (key) => listIn(view, key));
    this.#carry(flight, `${from} ${to} ${sum}`);
  }

  #carry(flight: number, place: string): void {
    this.#carried.set(place, [...(this.#carried.get(place) ?? []), flight]);
    this.#carriedAt.set(flight, place);
  }

  #caught(from: NodeId, { fault, sum }: Happening & { what: "caught" }): void {
    const { to, how, byMs } = fault;
    const place = `${from} ${to} ${sum}`;
    const id = this.#carried.get(place)?.at(-1);
    const flight = id === undefined ? undefined : this.#recorder.flight(id);
    if (flight === undefined) return;
    if (how === "drop") {
      this.#uncarry(flight.id);
      this.#recorder.lost(flight.id, "dropped", (node) => this.nameOf(node));
      return;
    }
    if (how === "delay") this.#delayed.set(flight.id, byMs);
    else {
      const copy = ++this.#flights;
      this.#recorder.doubled(copy, flight.id, Infinity);
      this.#carry(copy, place);
    }
    const what = how === "delay" ? `delayed by ${byMs} ms` : "doubled";
    const { label, key, request } = flight;
    const told = `${what}: ${this.nameOf(from)} > ${this.nameOf(to)} ${label}`;
    this.#recorder.record(undefined, { label: told, key, request, event: { what: "world" } });
  }

  #received(node: NodeId, from: NodeId, message: Message, sum: string): void {
    this.#meet(from);
    const flight = this.#carried.get(`${from} ${node} ${sum}`)?.[0];
    if (flight !== undefined) {
      this.#uncarry(flight);
      this.#recorder.arrived(flight, this.#delayed.get(flight) !== undefined);
    } else this.#tracer.appeared({ id: ++this.#flights, from, to: node, arrivesAt: this.#at }, message);
    this.#tracer.received(node, from, message);
  }

  #stored(node: NodeId, { store, address, set }: Happening & { what: "stored" }): void {
    const hint = store === "hints" ? parseHintAddress(address) : undefined;
    const key = hint?.key ?? keyOfRecord(address);
    const { moments } = this.#stateOf(node, key);
    const before = moments.at(-1)?.what ?? { record: undefined, damaged: false, hints: new Map<NodeId, DvvSet>() };
    const was = hint === undefined ? before.record : before.hints.get(hint.target);
    const known = this.#tabs.get(node)?.snapshots.at(-1)?.what.view;
    this.#tracer.stored(node, store, address, was, set, known?.copies?.isWhole ? known.view : undefined);
    if (hint === undefined) return this.#keep(moments, { ...before, record: set, damaged: false });
    const hints = new Map(before.hints);
    if (set === undefined) hints.delete(hint.target);
    else hints.set(hint.target, set);
    this.#keep(moments, { ...before, hints });
  }

  #answered(node: NodeId, { key, record, damaged, hints }: KeyAnswer): void {
    const state = this.#stateOf(node, key);
    const first = state.moments.length === 0;
    state.isWhole = true;
    this.#keep(state.moments, { record, damaged, hints: new Map(hints.map(({ target, set }) => [target, set])) });
    // No change of this key was recorded before, so this state holds from the beginning.
    if (first && state.moments[0] !== undefined) state.moments[0] = { ...state.moments[0], at: 0 };
  }

  #keep(moments: Moment<KeyState>[], what: KeyState): void {
    moments.push({ at: this.#at, what });
    if (moments.length > STATES_PER_KEY_MAX) moments.shift();
  }

  #stateOf(node: NodeId, key: Key): { isWhole: boolean; readonly moments: Moment<KeyState>[] } {
    const place = `${node} ${key}`;
    const known = this.#states.get(place);
    if (known !== undefined) return known;
    const state = { isWhole: false, moments: [] };
    this.#states.set(place, state);
    return state;
  }

  /** What the node's disk held for the key at that time. Requests the data from the tabs if it is incomplete. */
  stateAt(node: NodeId, key: Key, at: Millis): KeyState | undefined {
    const state = this.#states.get(`${node} ${key}`);
    if (state?.isWhole !== true && this.reports(node) && this.#wanted.get(key) === undefined)
      this.#wanted.set(key, -Infinity);
    return state === undefined ? undefined : momentAt(state.moments, at);
  }

  // Messages that do not arrive

  #giveUp(): void {
    for (const flight of this.#recorder.flightsUnderWay) {
      const ageMs = this.#at - flight.sentAt;
      if (!this.reports(flight.to)) {
        if (ageMs < CUT_LOST_MS) continue;
        this.#uncarry(flight.id);
        this.#recorder.unseen(flight.id);
        continue;
      }
      // Messages to a frozen node are queued, not lost. The node reports them after it resumes.
      if (this.#at - this.#frozenLastAt(flight.to) < LOST_MS) continue;
      const isCut = this.isCut(flight.from, flight.to, flight.sentAt);
      if (ageMs < (isCut ? CUT_LOST_MS : LOST_MS + this.#lateBy(flight))) continue;
      this.#uncarry(flight.id);
      this.#recorder.lost(flight.id, isCut ? "cut" : "not received", (node) => this.nameOf(node));
    }
  }

  /** When the node was last frozen; minus infinity if never. */
  #frozenLastAt(node: NodeId): Millis {
    const faults = this.#tabs.get(node)?.faults ?? [];
    for (let i = faults.length - 1; i >= 0; i--) if (faults[i]!.what.frozen) return faults[i + 1]?.at ?? this.#at;
    return -Infinity;
  }

  /** The extra delay that the message may have, given the faults that both ends report. */
  #lateBy({ id, from, to, sentAt }: Flight): Millis {
    const latencyAt = (node: NodeId): Millis => this.#faultsAt(node, sentAt).addedLatencyMs;
    return latencyAt(from) + latencyAt(to) + (this.#delayed.get(id) ?? 0);
  }

  #uncarry(flight: number): void {
    const place = this.#carriedAt.get(flight);
    if (place === undefined) return;
    this.#carriedAt.delete(flight);
    const left = (this.#carried.get(place) ?? []).filter((each) => each !== flight);
    if (left.length === 0) this.#carried.delete(place);
    else this.#carried.set(place, left);
  }

  /** Whether messages between these nodes were blocked at that time, given the faults that either node reports. */
  isCut(from: NodeId, to: NodeId, at: Millis): boolean {
    const cuts = (node: NodeId, other: NodeId): boolean => {
      const { cut } = this.#faultsAt(node, at);
      return cut === "all" || (cut !== "none" && cut.includes(other));
    };
    return cuts(from, to) || cuts(to, from) || this.#faultsAt(from, at).muted.includes(to);
  }

  #faultsAt(node: NodeId, at: Millis): TabFaults {
    return momentAt(this.#tabs.get(node)?.faults ?? [], at) ?? NO_FAULTS;
  }

  /** Interns the message's record, so that equal records share one object. */
  #asOne(message: Message): Message {
    if (message.kind !== "replica-put") return message;
    const { set } = message;
    const dots = (list: DvvSet["clock"]): string => list.map(({ actor, counter }) => `${actor}:${counter}`).join();
    const siblings = set.siblings.map((sibling) => `${sibling.operation} ${dots(sibling.dots)}`).join("|");
    const place = `${message.key} ${dots(set.clock)} ${siblings}`;
    const known = this.#sets.get(place);
    if (known !== undefined) return { ...message, set: known };
    this.#sets.set(place, set);
    return message;
  }

  // Actions

  act(act: LabAction): void {
    const fault = validateAction(act);
    if (fault !== undefined) throw refusal("invalid", `This cannot be done: ${fault}`);
    const asked = this.#toTabActions(act);
    if (!isRequest(act)) this.recordWorldEvent(describeAct(act));
    for (const [node, what] of asked) {
      this.#acts.set(++this.#actsDone, act);
      this.#port.ask(node, this.#actsDone, what);
    }
  }

  /** Translates a lab action into actions for individual tabs. Throws if the action is known to be impossible. */
  #toTabActions(act: LabAction): readonly (readonly [node: NodeId, act: TabAct])[] {
    const toAll = (what: TabAct) => this.#atLeastOne([...this.#reporters.keys()].map((node) => [node, what]));
    switch (act.do) {
      case "put":
      case "delete":
      case "get":
      case "bucket":
      case "leave":
      case "close":
      case "freeze":
      case "disk-full":
      case "skew": {
        const { node, ...what } = act;
        return [[this.#open(node), what]];
      }
      case "remove": {
        const { force, planned } = act;
        return [[this.#open(act.node), { do: "remove", target: this.#named(act.target), force, planned }]];
      }
      case "restart": {
        const node = this.#reporting(act.node);
        if (this.#tabs.get(node)?.phases.at(-1)?.what !== "closed")
          throw refusal("not-so", `${act.node} is not closed`);
        return [[node, { do: "restart" }]];
      }
      case "cut": {
        const [side, other] = [act.side, act.other].map((names) => names.map((name) => this.#named(name)));
        return this.#atLeastOne([
          ...side!.map((node) => [node, { do: "cut", nodes: other! }] as const),
          ...other!.map((node) => [node, { do: "cut", nodes: side! }] as const),
        ]);
      }
      case "cut-one-way": {
        const to = act.to.map((name) => this.#named(name));
        return act.from.map((name) => [this.#reporting(name), { do: "mute", nodes: to }] as const);
      }
      case "heal":
      case "server":
        return toAll(act);
      case "loss":
        return toAll({ do: "lose", perMille: act.perMille });
      case "thaw": {
        const node = this.#open(act.node);
        if (!this.#faultsAt(node, this.#at).frozen) throw refusal("not-so", `${act.node} is not frozen`);
        return [[node, { do: "thaw" }]];
      }
      case "catch": {
        const { kind, how, byMs } = act;
        return [[this.#open(act.from), { do: "catch", to: this.#named(act.to), kind, how, byMs }]];
      }
      case "latency":
        return this.#atLeastOne(act.nodes.map((name) => [this.#named(name), { do: "latency", byMs: act.byMs }]));
      default:
        throw refusal("not-able", CANNOT[act.do] ?? "This can be done to simulated nodes, not to real tabs");
    }
  }

  /**
   * Keeps only the actions for tabs that report to the lab, and throws if there are none. Skipping the other tabs is
   * safe for a network partition, because blocking a link at one end is enough.
   */
  #atLeastOne(asked: readonly (readonly [NodeId, TabAct])[]): readonly (readonly [NodeId, TabAct])[] {
    const heard = asked.filter(([node]) => this.reports(node));
    if (heard.length > 0) return heard;
    throw refusal("not-so", "None of the affected tabs reports to this lab");
  }

  #named(name: string): NodeId {
    for (const tab of this.#tabs.values()) if (tab.name === name) return tab.id;
    throw refusal("unknown-node", `There is no node ${name}`);
  }

  #reporting(name: string): NodeId {
    const node = this.#named(name);
    if (!this.reports(node))
      throw refusal("not-so", `${name} cannot be controlled, because no tab in this browser reports for it`);
    return node;
  }

  #open(name: string): NodeId {
    const node = this.#reporting(name);
    if (this.#tabs.get(node)?.phases.at(-1)?.what !== "open") throw refusal("not-so", `${name} is closed`);
    return node;
  }

  /** Adds a line that belongs to no node, at the current end of the recording. It may concern only one `key`. */
  recordWorldEvent(label: string, standing?: Standing, key?: Key): void {
    const event = { what: "world", standing, ...(key !== undefined && { isOfKey: true }) } as const;
    this.#recorder.record(undefined, { label, key, request: undefined, event });
    this.#version++;
  }
}
