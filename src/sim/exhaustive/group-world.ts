/**
 * A small world of real groups (`group-node.ts`) for the model checker. In any state, any of these may happen next:
 *
 *   a link    delivers its oldest message, or reports that it is down or up again. The message may instead go astray,
 *             and then arrives at any later time or never
 *   a disk    completes its transaction
 *   a timer   fires. Each node has its own clocks, which jump to the timer, so every order of timers is covered
 *   a script  takes its next step, once its last request is answered. A crash may have any outcome in `Remains`
 *
 * When only timers are left, the world continues in one fixed, fault-free order. It must then become idle and serve a
 * read.
 *
 * Limits, per world: `strays`, `timers` and `prompt`. Disks that are not in `slowDisks` store immediately.
 */

import { assert, unreachable } from "../../base/assert.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { GroupMember } from "../../core/tables/group-host.ts";
import { type GroupMessage, parseMessage } from "../../core/tables/group-message.ts";
import type { LeftItem, RecoveryPlan, TableRequest, TableResult } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Explorable } from "./explorer.ts";
import { type Fingerprint, Numbering } from "./fingerprint.ts";
import { type Floor, ExploredGroupChecker } from "./group-judge.ts";
import { type GroupDisk, type GroupEvent, type GroupNodeOptions, plainMember } from "./group-node.ts";
import {
  type GroupNodes,
  type GroupView,
  Inspector,
  READING,
  type WriteKind,
  operationOf,
  writing,
} from "./group-view.ts";
import { type LocalState, NodeStates } from "./node-states.ts";
import type { Place } from "./world-state.ts";

const NODE_STATES_MAX = 2_000_000;
/** The maximum length of a fault-free run. */
const STEPS_MAX = 2_000;
/** The shortest random delay, which the stubbed generator always picks. A timer this close counts as due. */
const DUE_MS = 1;
/** After this long, all links are up and every lease has expired. */
const WARM_MS = 5_000;

/** How far a node's monotonic clock and wall clock advance. */
export type Passing = readonly [ms: Millis, wallMs: Millis];

export type ScriptStep =
  | { readonly do: WriteKind | "read" | "plan" | "recover" | "left-behind"; readonly at: Place }
  | { readonly do: "crash" | "close" | "start"; readonly at: Place }
  /** Partitions these nodes from the others. An empty array heals the network. */
  | { readonly do: "cut"; readonly off: readonly Place[] }
  /** Time passes equally on all nodes, except on the node in `odd`, where each listed alternative is explored. */
  | { readonly do: "time"; readonly ms: Millis; readonly odd?: readonly [Place, readonly Passing[]] };

export interface GroupWorldOptions {
  readonly tabs: number;
  /** The last tab is not a member until a script starts it. */
  readonly hasNewcomer?: boolean;
  /** The nodes are servers, under the rule "servers". */
  readonly areServers?: boolean;
  readonly logOnly?: Place;
  readonly logReplicas?: GroupNodeOptions["logReplicas"];
  /** Starts without a group. Otherwise the table exists and a is the leader. */
  readonly isUnfounded?: boolean;
  /** Defaults to 0. With a lease, use `time` steps instead of `timers`, which let clocks run at any speed. */
  readonly leaseMs?: Millis;
  /** Steps that run in a fixed order before the search begins. */
  readonly before?: readonly ScriptStep[];
  readonly scripts: readonly (readonly ScriptStep[])[];
  readonly slowDisks?: readonly Place[];
  /**
   * Messages of these types keep their order on the link, but are delivered before anything else happens. This prunes
   * interleavings, so that the world stays small enough to explore.
   */
  readonly prompt?: readonly (GroupMessage["type"] | "lost" | "back")[];
  /** Like `prompt`, for everything sent to these nodes and for their timers when due. */
  readonly promptNodes?: readonly Place[];
  /** How many messages may go astray, and how many timers may fire early. */
  readonly strays?: number;
  readonly timers?: number;
}

/** A message or a link event in flight. */
interface Parcel {
  readonly number: number;
  readonly from: Place;
  readonly to: Place;
  readonly what: GroupMessage | "lost" | "back";
}

interface Script {
  readonly steps: readonly ScriptStep[];
  readonly next: number;
  /** The previous step's request, until it is answered. */
  readonly asked?: { readonly at: Place; readonly floor: Floor | undefined } | undefined;
  readonly plan?: RecoveryPlan | undefined;
}

/** A state is mutated only while it is being built from a copy of its predecessor. */
interface State {
  nodes: LocalState<GroupNodes>[];
  /** Sorted by link, and oldest first within each link. */
  parcels: Parcel[];
  astray: readonly Parcel[];
  scripts: readonly Script[];
  cut: readonly Place[];
  /** Undefined until the search begins. */
  readonly slowDisks?: readonly Place[] | undefined;
  strays: number;
  timers: number;
  checker: ExploredGroupChecker;
  /** The result of the last finished request. It is not part of the state's fingerprint. */
  result: TableResult | undefined;
}

type Action =
  | { readonly kind: "deliver" | "stray" | "return"; readonly parcel: Parcel }
  | { readonly kind: "store" | "wake"; readonly at: Place }
  | { readonly kind: "step"; readonly script: number; readonly way: number };

const nameOf = (place: Place): string => "abcdef"[place]!;
const idOf = (place: Place): NodeId => nameOf(place).repeat(32) as NodeId;
const placeOf = (node: NodeId): Place => "abcdef".indexOf(node[0]!);
const linkOf = ({ from, to }: Parcel): number => 8 * from + to;

export class GroupWorld implements Explorable<State, Action> {
  readonly #options: GroupWorldOptions;
  readonly #places: readonly Place[];
  readonly #members: readonly GroupMember[];
  readonly #locals: NodeStates<GroupNodes>;
  readonly #numbers = new Numbering();
  readonly #parcels = new Map<string, Parcel>();
  readonly #sent = new WeakMap<object, Parcel>();
  /** Collects a readable trace while `describePath` replays a path. */
  #lines: string[] | undefined;

  /** `verifies`: see `node-states.ts`. */
  constructor(options: GroupWorldOptions, verifies = false) {
    const inspector = new Inspector();
    this.#options = options;
    this.#places = [...Array(options.tabs).keys()];
    const tab = { ...plainMember("", options.areServers), isKeeper: options.areServers === true };
    this.#members = this.#places.map((place) => ({ ...tab, node: idOf(place) }));
    this.#locals = new NodeStates<GroupNodes>((node) => inspector.nodeOf(node), NODE_STATES_MAX, verifies);
  }

  initial(): State {
    const { isUnfounded, before = [], scripts, slowDisks, strays = 0, timers = 0 } = this.#options;
    const recoveries = [...before, ...scripts.flat()].filter((step) => step.do === "recover").length;
    let state = this.#started(new ExploredGroupChecker(1 + recoveries), []);
    if (isUnfounded !== true) {
      state = this.#calmly(state, [{ do: "define", at: 0 }]);
      // Restart the nodes from their disks, so that recreating a node takes few steps.
      const disks = this.#places.map((place) => this.#viewOf(state, place).flushed);
      state = this.#calmly(this.#started(state.checker, disks), []);
      assert(this.#viewOf(state, 0).running?.leads === true, "node a is not the leader after setup");
    }
    state = this.#calmly(state, [{ do: "time", ms: WARM_MS }, ...before]);
    return { ...state, slowDisks, strays, timers, scripts: scripts.map((steps) => ({ steps, next: 0 })) };
  }

  actions(state: State): Action[] {
    const actions = this.#due(state);
    const prompt = actions.find((action) => this.#isPrompt(action));
    if (prompt !== undefined) return [prompt];
    for (const action of [...actions])
      if (state.strays > 0 && action.kind === "deliver" && typeof action.parcel.what !== "string")
        actions.push({ kind: "stray", parcel: action.parcel });
    for (const parcel of state.astray) actions.push({ kind: "return", parcel });
    for (const at of state.timers > 0 ? this.#places : []) {
      const { wakesInMs } = this.#viewOf(state, at);
      if (wakesInMs > DUE_MS && wakesInMs < Infinity) actions.push({ kind: "wake", at });
    }
    return [...actions, ...this.#steps(state)];
  }

  apply(before: State, action: Action): State {
    const state = { ...before, nodes: [...before.nodes], parcels: [...before.parcels] };
    switch (action.kind) {
      case "deliver":
      case "stray":
        state.parcels.splice(state.parcels.indexOf(action.parcel), 1);
        if (action.kind === "deliver") this.#deliver(state, action.parcel);
        else this.#stray(state, action.parcel);
        return state;
      case "return":
        state.astray = replaced(state.astray, state.astray.indexOf(action.parcel));
        this.#deliver(state, action.parcel);
        return state;
      case "store":
        this.#lines?.push(`${nameOf(action.at)}: its disk write completes`);
        this.#dispatch(state, action.at, { kind: "stored" });
        return state;
      case "wake":
        this.#lines?.push(`${nameOf(action.at)}: its timer fires`);
        if (this.#viewOf(state, action.at).wakesInMs > DUE_MS) state.timers--;
        this.#dispatch(state, action.at, { kind: "wake" });
        return state;
      case "step":
        this.#takeStep(state, action.script, action.way);
        return state;
      default:
        return unreachable(action);
    }
  }

  mark(state: State, into: Fingerprint): void {
    for (const list of [state.nodes, state.parcels, state.astray]) {
      into.word(list.length);
      for (const { number } of list) into.word(number);
    }
    for (const { next, asked, plan } of state.scripts) {
      into.word(2 * next + Number(asked !== undefined));
      for (const data of [asked?.floor, plan]) into.word(data === undefined ? -1 : this.#numbers.of(data));
    }
    const cut = state.cut.reduce((bits, place) => bits + 2 ** place, 0);
    for (const word of [cut, state.strays, state.timers, ...state.checker.marks]) into.word(word);
  }

  atRest(state: State): boolean {
    return state.parcels.length === 0 && this.#due(state).length === 0 && this.#steps(state).length === 0;
  }

  checkSettled(rest: State): void {
    const state = this.#calmly(this.#calmly(rest), [{ do: "read", at: this.#running(rest).at(-1)! }]);
    const { result, checker } = state;
    if (result?.outcome !== "read")
      throw new InvariantViolation(
        "served",
        `a read in a settled group had an unexpected result: ${JSON.stringify(result)}`,
      );
    for (const { running } of this.#places.map((place) => this.#viewOf(state, place)))
      if (running?.isLogOnly === true && running.leads)
        throw new InvariantViolation("log-replica", "it stays the leader");
    const [era] = checker.counters.at(-1)!;
    if (this.#running(state).some((place) => this.#viewOf(state, place).running!.era !== era))
      throw new InvariantViolation("recovery", "a node stays in an earlier era");
    for (const [old, counter] of checker.counters.slice(0, -1)) {
      const left = this.#calmly(state, [{ do: "left-behind", at: this.#running(state)[0]! }]).result;
      const items = left?.outcome === "read" ? left.items.map(({ text }) => JSON.parse(text!) as LeftItem) : [];
      const isKept = items.some((item) => item.era === old && item.version >= counter.version);
      if (!isKept && counter.version > checker.inheritedBy(era))
        throw new InvariantViolation(
          "recovery",
          `version ${counter.version} is neither in the table nor among the left-behind items`,
        );
    }
  }

  /** Describes a path as a readable trace, followed by the fault-free run if the path ends at rest. */
  describePath(path: readonly Action[]): string[] {
    const lines: string[] = [];
    try {
      let state = this.initial();
      this.#lines = lines;
      for (const action of path) state = this.apply(state, action);
      lines.push("the group has settled; the remaining steps run in a fixed order without faults:");
      this.checkSettled(state);
    } catch {
      // The replay ends with the failure that the caller already knows about.
    }
    this.#lines = undefined;
    return lines;
  }

  // Enabled actions

  #due(state: State): Action[] {
    const actions: Action[] = [];
    for (const [i, parcel] of state.parcels.entries())
      if (i === 0 || linkOf(state.parcels[i - 1]!) !== linkOf(parcel)) actions.push({ kind: "deliver", parcel });
    for (const at of this.#places) {
      const { isStoring, wakesInMs } = this.#viewOf(state, at);
      if (isStoring) actions.push({ kind: "store", at });
      if (wakesInMs <= DUE_MS) actions.push({ kind: "wake", at });
    }
    return actions;
  }

  #isPrompt(action: Action): boolean {
    const { prompt = [], promptNodes = [] } = this.#options;
    if (action.kind !== "deliver") return action.kind === "wake" && promptNodes.includes(action.at);
    const { to, what } = action.parcel;
    return promptNodes.includes(to) || prompt.includes(typeof what === "string" ? what : what.type);
  }

  #steps(state: State): Action[] {
    const actions: Action[] = [];
    for (const [script, { steps, next, asked }] of state.scripts.entries()) {
      const step = steps[next];
      if (step === undefined || asked !== undefined) continue;
      for (let way = 0; way < this.#waysOf(state, step); way++) actions.push({ kind: "step", script, way });
    }
    return actions;
  }

  #waysOf(state: State, step: ScriptStep): number {
    if (step.do === "cut") return 1;
    if (step.do === "time") return step.odd?.[1].length ?? 1;
    const { running, remains } = this.#viewOf(state, step.at);
    if (step.do === "start") return Number(running === undefined);
    if (running === undefined) return 0;
    return step.do === "crash" ? remains.length : 1;
  }

  /** Runs these steps, or the rest of the scripts, in a fixed order until all are done and the group is idle. */
  #calmly(start: State, steps?: readonly ScriptStep[]): State {
    // Add a script instead of replacing the others, so that operation ids stay unique.
    let state = steps === undefined ? start : { ...start, scripts: [...start.scripts, { steps, next: 0 }] };
    for (let i = 0; i < STEPS_MAX; i++) {
      const ms = Math.min(...this.#places.map((place) => this.#viewOf(state, place).wakesInMs));
      const action = this.#due(state)[0] ?? (ms === Infinity ? this.#steps(state)[0] : undefined);
      if (action !== undefined) state = this.apply(state, action);
      else if (ms < Infinity) this.#pass((state = { ...state, nodes: [...state.nodes] }), { do: "time", ms }, 0);
      else if (state.scripts.every(({ asked }) => asked === undefined)) return state;
      else throw new InvariantViolation("served", "a request is never answered");
    }
    throw new InvariantViolation("served", "the group never becomes idle");
  }

  // Scripts

  #takeStep(state: State, number: number, way: number): void {
    const script = state.scripts[number]!;
    const step = script.steps[script.next]!;
    state.scripts = replaced(state.scripts, number, { ...script, next: script.next + 1 });
    if (step.do === "time") return this.#pass(state, step, way);
    if (step.do === "cut") return this.#cut(state, step.off);
    const { at } = step;
    this.#lines?.push(`${nameOf(at)}: ${step.do}`);
    if (step.do === "start") return this.#start(state, at);
    if (step.do === "close") this.#dispatch(state, at, { kind: "closing" });
    if (step.do === "close" || step.do === "crash") return this.#crash(state, at, way);
    const request = this.#requestOf(step.do, number, script);
    const asked = { at, floor: step.do === "read" ? state.checker.floor : undefined };
    state.scripts = replaced(state.scripts, number, { steps: script.steps, next: script.next + 1, asked });
    this.#dispatch(state, at, { kind: "client", request: number, ask: request });
  }

  #requestOf(what: string, number: number, { next, plan, steps }: Script): TableRequest {
    if (what === "read") return READING;
    if (what === "plan") return { kind: "plan-recovery" };
    if (what === "left-behind") return { kind: what };
    if (what === "recover") return { kind: what, plan: plan! };
    return writing(this.#operationOf(number, steps, next));
  }

  #operationOf(script: number, steps: readonly ScriptStep[], step: number): string {
    const name = steps === this.#options.scripts[script] ? `${script}.${step}` : `before.${step}`;
    return operationOf(steps[step]!.do as WriteKind, name);
  }

  #onAnswer(state: State, number: number, result: TableResult): void {
    const { steps, next, asked } = state.scripts[number]!;
    const what = steps[next - 1]!.do;
    this.#lines?.push(`  answered: ${this.#describe(result)}`);
    if (asked === undefined) throw new InvariantViolation("served", "a request is answered twice");
    if (what === "read") state.checker.checkRead(asked.floor!, result);
    if (what === "define" || what === "add" || what === "take")
      state.checker = state.checker.afterWrite(this.#operationOf(number, steps, next - 1), result);
    const plan = result.outcome === "plan" ? result.plan : undefined;
    state.scripts = replaced(state.scripts, number, { steps, next, plan });
    state.result = result;
  }

  #pass(state: State, { ms, odd }: Extract<ScriptStep, { do: "time" }>, way: number): void {
    const clocks = odd?.[1][way];
    this.#lines?.push(`${ms} ms pass${odd ? `; by the clocks of ${nameOf(odd[0])}, ${clocks!.join(" and ")}` : ""}`);
    for (const place of this.#places) {
      const [own, wallMs] = place === odd?.[0] ? clocks! : [ms, ms];
      this.#dispatch(state, place, { kind: "time", ms: own, wallMs });
    }
  }

  // Nodes and links

  #started(checker: ExploredGroupChecker, disks: readonly GroupDisk[]): State {
    const { leaseMs = 0, hasNewcomer = false, logOnly, logReplicas } = this.#options;
    const founders = hasNewcomer ? this.#members.slice(0, -1) : this.#members;
    const nodes = this.#places.map((place) => {
      const members = place < founders.length ? founders : this.#members;
      const own = { id: idOf(place), disk: disks[place], isLogOnly: place === logOnly };
      return this.#locals.start({ ...own, leaseMs, members, logReplicas, random: () => 0 });
    });
    const state = {
      nodes,
      parcels: [],
      astray: [],
      scripts: [],
      cut: [],
      strays: 0,
      timers: 0,
      checker,
      result: undefined,
    };
    for (const place of founders.keys()) this.#start(state, place);
    return state;
  }

  #start(state: State, at: Place): void {
    const peers = this.#peersOf(state, at);
    for (const peer of peers) this.#post(state, this.#parcelOf(at, peer, "back"));
    this.#dispatch(state, at, { kind: "start", reached: peers.map(idOf) });
    for (const peer of peers) this.#meet(state, at, peer);
  }

  #meet(state: State, at: Place, peer: Place): void {
    const isNewcomer = this.#options.hasNewcomer === true && peer === this.#places.length - 1;
    if (isNewcomer) this.#dispatch(state, at, { kind: "members", members: this.#members });
  }

  #crash(state: State, at: Place, way: number): void {
    const remains = this.#viewOf(state, at).remains[way]!;
    this.#lines?.push(`  its disk keeps what was ${remains}`);
    state.parcels = state.parcels.filter(({ to }) => to !== at);
    // On real links, epochs keep messages for an earlier incarnation from reaching the next one.
    state.astray = state.astray.filter(({ to }) => to !== at);
    state.scripts = state.scripts.map((script) => (script.asked?.at === at ? { ...script, asked: undefined } : script));
    for (const peer of this.#peersOf(state, at)) this.#post(state, this.#parcelOf(at, peer, "lost"));
    this.#dispatch(state, at, { kind: "crash", remains });
  }

  #cut(state: State, off: readonly Place[]): void {
    this.#lines?.push(off.length === 0 ? "the network heals" : `cut off: ${off.map(nameOf).join(" ")}`);
    const before = this.#places.map((place) => this.#peersOf(state, place));
    state.cut = off;
    for (const from of this.#running(state))
      for (const to of this.#places) {
        const isLinked = this.#peersOf(state, from).includes(to);
        if (isLinked === before[from]!.includes(to)) continue;
        state.parcels = state.parcels.filter((p) => p.from !== from || p.to !== to || typeof p.what === "string");
        this.#post(state, this.#parcelOf(from, to, isLinked ? "back" : "lost"));
      }
  }

  #running(state: State): Place[] {
    return this.#places.filter((place) => this.#viewOf(state, place).running !== undefined);
  }

  #peersOf(state: State, at: Place): Place[] {
    return this.#running(state).filter((place) => place !== at && state.cut.includes(place) === state.cut.includes(at));
  }

  #viewOf(state: State, place: Place): GroupView {
    return this.#locals.viewOf(state.nodes[place]!);
  }

  #parcelOf(from: Place, to: Place, what: Parcel["what"]): Parcel {
    const text = JSON.stringify(what);
    const name = `${from} ${to} ${text}`;
    let parcel = this.#parcels.get(name);
    if (parcel === undefined) {
      const read = typeof what === "string" ? what : parseMessage(text);
      assert(read !== undefined, `no node can read ${text}`);
      this.#parcels.set(name, (parcel = { number: this.#numbers.ofText(name), from, to, what: read }));
    }
    return parcel;
  }

  #post(state: State, parcel: Parcel): void {
    state.parcels.splice(
      state.parcels.map((other) => linkOf(other) <= linkOf(parcel)).lastIndexOf(true) + 1,
      0,
      parcel,
    );
  }

  #send(state: State, parcel: Parcel): void {
    const { from, to } = parcel;
    // The sender may not have noticed yet that the link is down.
    const isStale = state.parcels.some((other) => other.from === to && other.to === from && other.what === "lost");
    if (!isStale && this.#viewOf(state, to).running !== undefined) this.#post(state, parcel);
  }

  #stray(state: State, parcel: Parcel): void {
    this.#lines?.push(`${nameOf(parcel.from)} to ${nameOf(parcel.to)}, stray message: ${this.#describe(parcel.what)}`);
    state.strays--;
    state.astray = [...state.astray, parcel].sort((a, b) => a.number - b.number);
  }

  #deliver(state: State, { number, from, to, what }: Parcel): void {
    this.#lines?.push(`${nameOf(from)} to ${nameOf(to)}: ${this.#describe(what)}`);
    const peer = idOf(from);
    if (typeof what !== "string")
      return this.#dispatch(state, to, { kind: "message", from: peer, message: what }, number);
    this.#meet(state, to, from);
    this.#dispatch(state, to, { kind: "link", peer, isUp: what === "back" }, number);
  }

  /** Delivers an event to a node. `name` identifies the event. */
  #dispatch(state: State, at: Place, event: GroupEvent, name = this.#numbers.ofText(JSON.stringify(event))): void {
    const before = this.#viewOf(state, at);
    const { after, effects } = this.#locals.step(state.nodes[at]!, name, () => event);
    state.nodes[at] = after;
    const view = this.#locals.viewOf(after);
    state.checker = state.checker.afterStep(idOf(at), before, view, (node) => this.#viewOf(state, placeOf(node)));
    for (const effect of effects)
      if (effect.kind === "answer") this.#onAnswer(state, effect.request, effect.result);
      else if (effect.kind === "send") {
        if (!this.#sent.has(effect)) this.#sent.set(effect, this.#parcelOf(at, placeOf(effect.to), effect.message));
        this.#send(state, this.#sent.get(effect)!);
      }
    if (view.isStoring && state.slowDisks?.includes(at) !== true) this.#dispatch(state, at, { kind: "stored" });
  }

  #describe(what: Parcel["what"] | TableResult): string {
    if (typeof what === "string") return `the link is ${what}`;
    const hidden = new Set(["group", "incarnation", "wall", "clock"]);
    const shown = JSON.stringify(what, (key, value: unknown) => (hidden.has(key) ? undefined : value));
    const text = shown.replaceAll(/([a-f])\1{31}/g, "$1").replaceAll(/0*(\d+)\.\d{14}\.(\w)\.\d+\.\d+/g, "$1$2");
    return text.replaceAll(/["\\]/g, "").replaceAll(/ +/g, " ").slice(1, -1);
  }
}

/** Returns a copy in which `items` replace the element at index `at`. */
function replaced<T>(list: readonly T[], at: number, ...items: T[]): T[] {
  return [...list.slice(0, at), ...items, ...list.slice(at + 1)];
}
