/**
 * The lab's simulated world: real nodes on virtual time, in one page, from one seed. The same options and actions
 * produce the same trace, record for record. States:
 *
 *   forming    in the constructor: the nodes join, and nothing is recorded
 *   standing   from time 0 on. Time advances only in `runUntil` and `step`. Actions apply immediately, and their
 *              results appear in the trace later
 *
 * The first node bootstraps the cluster and the others join one by one, so the placement depends only on their names.
 * With more than JOIN_IN_TURN_MAX nodes, the cluster starts already formed (`preformed-view.ts`).
 *
 * Limits: NODES_EVER_MAX nodes; FORMING_MS_MAX of virtual time for forming.
 */

import { unreachable } from "../../../../src/base/assert.ts";
import { LatestMap } from "../../../../src/base/bounded-map.ts";
import { toHex, utf8Encode } from "../../../../src/base/bytes.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { positionOf, recordAddress } from "../../../../src/core/dynamo/ring/address.ts";
import { type Config, defaultConfig } from "../../../../src/core/dynamo/protocol/config.ts";
import type { Clock } from "../../../../src/core/dynamo/replica/dvvset.ts";
import {
  type Key,
  MEMBERS_MAX,
  type Millis,
  type NodeId,
  type OperationId,
} from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { LightClient } from "../../../../src/core/light-client.ts";
import type { View } from "../../../../src/core/dynamo/membership/membership.ts";
import { MemberNode, type NodeOptions } from "../../../../src/core/node.ts";
import * as keeper from "../../../../src/core/keeper-parts.ts";
import * as optIn from "../../../../src/core/opt-in-parts.ts";
import { Reaping } from "../../../../src/core/extensions/tombstones/reaping.ts";
import { Simulator } from "../../../../src/sim/world/simulator.ts";
import { type NetworkProfile, calmNetwork } from "../../../../src/sim/world/virtual-network.ts";
import { calmStorage } from "../../../../src/sim/world/virtual-storage.ts";
import { ACTION_KINDS, type LabAction, type PutContext, validateAction, describeAct, isRequest } from "./actions.ts";
import type { Calls } from "../tables/calls.ts";
import { LoadGenerator, type LoadEnvironment, type Answer } from "./load-generator.ts";
import { type LabOptions, type StartingNode, validateOptions } from "./options.ts";
import { SimulationObserver } from "./simulation-observer.ts";
import { standingView } from "../../../../src/sim/world/preformed-view.ts";
import { WatchedWorld } from "./watched-world.ts";
import { LOAD_LABEL, LabError, type LoadStatus, type TrafficStatus, refusal } from "./world.ts";
import type { MembershipChange } from "../../../../src/core/dynamo/membership/membership-change.ts";

export const NODES_EVER_MAX = 512;
const FORMING_MS_MAX: Millis = 600_000;
const FORMING_STEP_MS: Millis = 250;
/**
 * The cluster counts as formed once it has been stable for this long. The wait is needed because tokens are distributed
 * some time after a view change.
 */
const REST_MS: Millis = 4_000;
/** Used instead of REST_MS when the cluster starts preformed, with its tokens already distributed. */
const REST_AT_START_MS: Millis = 1_000;
export const JOIN_IN_TURN_MAX = 8;
/** The maximum number of client contexts to keep. */
const CONTEXTS_MAX = 10_000;
const OPERATIONS_SEED = 0x1ab;
const TABLE_ACTIONS: readonly LabAction["do"][] = ["call", "table-settings", "table-load"];

/**
 * The actions that every simulated world supports. `catch` is unnecessary, because users can act on messages in flight.
 * `server` and TABLE_ACTIONS are added only in worlds that have a server or tables.
 */
const ABILITIES = ACTION_KINDS.filter((kind) => kind !== "catch" && kind !== "server" && !TABLE_ACTIONS.includes(kind));

/** What a client at a node last read or wrote for a key. */
interface Seen {
  readonly context: Clock;
  readonly prefer: NodeId | undefined;
}

export class SimulatedWorld extends WatchedWorld {
  /** The supported actions. Includes `server` if the world has a server, and `call` if the nodes have tables. */
  readonly abilities: ReadonlySet<LabAction["do"]>;
  readonly #simulator: Simulator;
  readonly #config: Config;
  readonly #network: NetworkProfile;
  readonly #operations: Prng;
  protected readonly partitions: number;
  readonly #nodes = new Map<string, NodeId>();
  readonly #servers: readonly NodeId[];
  /** The contexts from the last get and the last put, keyed by node and key. */
  readonly #got = new LatestMap<string, Seen>(CONTEXTS_MAX);
  readonly #put = new LatestMap<string, Seen>(CONTEXTS_MAX);
  readonly #calls: Calls | undefined;
  #perMilleLost = 0;
  #acting = false;
  #load: LoadGenerator | undefined;

  /**
   * Throws `LabError` if the options are invalid. Without `WithCalls` the nodes have no tables, which avoids loading
   * the large table code. A run without calls behaves the same either way.
   */
  constructor(options: LabOptions, WithCalls?: typeof Calls) {
    const fault = validateOptions(options);
    if (fault !== undefined) throw new LabError("invalid", `Cannot create this world: ${fault}.`);
    const { latencyMs, jitterMs } = options;
    super(new SimulationObserver(false));
    this.#network = { ...calmNetwork, latencyMs, jitterMs };
    this.#config = {
      ...defaultConfig,
      // The lab demonstrates the paper's design, in which every node is connected to every other node.
      linksMax: 2 * MEMBERS_MAX,
      removeAfterMs: options.removeAfterMs ?? Infinity,
      reapAfterMs: options.reapAfterMs ?? Infinity,
      copyBytesMax: options.copyBytesMax ?? 0,
    };
    const abilities = new Set<LabAction["do"]>(ABILITIES);
    if (options.nodes.some(isServer)) abilities.add("server");
    if (WithCalls !== undefined) for (const kind of TABLE_ACTIONS) abilities.add(kind);
    this.abilities = abilities;
    this.#servers = options.nodes.filter(isServer).map(({ name }) => nodeIdOf(name));
    this.partitions = options.parameters.partitions;
    this.#operations = Prng.fromNumber(options.seed ^ OPERATIONS_SEED);
    const { observer } = this.watch;
    this.#simulator = new Simulator(options.seed, {
      makeNode: (made, light) => WithCalls?.makeNode(made, light) ?? nodeWithoutTables(made, light),
      network: this.#network,
      storage: calmStorage,
      observer: {
        ...observer,
        told: (what) => {
          if (!this.#acting) observer.told?.(what);
        },
      },
    });
    this.watch.attach(this.#simulator);
    this.#calls =
      WithCalls &&
      new WithCalls({
        watch: this.watch,
        get: (node, key, r, answer) => this.#sendGet(node, key, r, "", answer),
        put: (node, key, value, context, answer) =>
          this.#sendPut(node, key, value, { context, prefer: undefined }, undefined, "", answer),
      });
    this.#form(options);
    this.watch.begin(this.#simulator.now);
  }

  /** When the next event happens; undefined if there is none. */
  get nextAt(): Millis | undefined {
    return this.watch.nextAt;
  }

  /** The current message loss rate, per thousand messages. */
  get perMilleLost(): number {
    return this.#perMilleLost;
  }

  /** The id of the node with this short name. */
  idOf(name: string): NodeId {
    const node = this.#nodes.get(name);
    if (node === undefined) throw refusal("unknown-node", `There is no node ${name}`);
    return node;
  }

  get load(): LoadStatus | undefined {
    return this.#load && { act: this.#load.load, ...this.#load.counts };
  }

  get traffic(): TrafficStatus | undefined {
    return this.#calls?.traffic;
  }

  /** Runs all events up to and including this time. */
  runUntil(at: Millis): void {
    this.#simulator.runUntil(at + this.watch.beganAt);
  }

  /** Runs the next event. Returns false if there is none. */
  step(): boolean {
    return this.#simulator.step();
  }

  act(act: LabAction): void {
    const fault = validateAction(act);
    if (fault !== undefined) throw refusal("invalid", `This cannot be done: ${fault}`);
    const perform = this.#prepared(act);
    if (!isRequest(act) && act.do !== "call") this.watch.recordWorldEvent(describeAct(act));
    this.#acting = true;
    try {
      perform();
    } finally {
      this.#acting = false;
    }
  }

  // Cluster formation

  #form({ seed, nodes, parameters }: LabOptions): void {
    const ids = nodes.map(({ name }) => nodeIdOf(name));
    const isLarge = nodes.length > JOIN_IN_TURN_MAX;
    const members = nodes.map(({ capacity, zone }, i) => ({ node: ids[i]!, capacity, zone }));
    const view = isLarge ? standingView(parameters, members, Prng.fromNumber(seed)) : undefined;
    nodes.forEach(({ name, capacity, zone }, i) => {
      const seeds = ids.slice(0, 3).filter((id) => id !== ids[i]);
      const config = { ...this.#config, capacity, zone };
      this.#add({ name, config, seeds: seeds.slice(0, 2), found: i === 0 ? parameters : undefined }, view);
      if (!isLarge) this.#settle(REST_MS);
    });
    if (isLarge) this.#settle(REST_AT_START_MS);
  }

  #settle(restMs: Millis): void {
    const simulator = this.#simulator;
    const until = simulator.now + FORMING_MS_MAX;
    let calmSince = simulator.now;
    let before = "";
    while (simulator.now < until && simulator.now - calmSince < restMs) {
      simulator.runUntil(simulator.now + FORMING_STEP_MS);
      const views = simulator.nodes.map((node) => simulator.inspect(node));
      const digests = new Set(views.map((view) => view?.ringDigest));
      const isCalm =
        digests.size === 1 && views.every((view) => view?.phase === "member" && view.owed === 0 && view.unopened === 0);
      const digest = [...digests].join();
      if (!isCalm || digest !== before) calmSince = simulator.now;
      before = digest;
    }
  }

  #add(node: Omit<Parameters<Simulator["add"]>[0], "id" | "disk">, view?: View): void {
    // Register the node first, because the observer must know it before its first step is reported.
    const id = nodeIdOf(node.name);
    this.#nodes.set(node.name, id);
    this.watch.recorder.added(id);
    const shelves = { records: [], hints: [], history: [] };
    const disk = view && { meta: { incarnation: 1, view, unopened: [] }, shelves, leaves: [] };
    this.#simulator.add({ ...node, id, disk });
  }

  // Actions

  /** Checks everything that could prevent the action, and returns a function that performs it. */
  #prepared(act: LabAction): () => void {
    const simulator = this.#simulator;
    const { network } = simulator;
    switch (act.do) {
      case "put":
      case "delete": {
        const node = this.#alive(act.node);
        const value = act.do === "put" ? act.value : undefined;
        return () => this.#write(node, act.key as Key, value, act.context, act.w);
      }
      case "get": {
        const node = this.#alive(act.node);
        return () => this.#read(node, act.key as Key, act.r);
      }
      case "call": {
        const [node, calls] = [this.#alive(act.node), this.#tables()];
        return () => calls.perform(node, act);
      }
      case "table-settings": {
        const [node, { traffic }] = [this.#alive(act.node), this.#tables()];
        return () => traffic.configure(node, act);
      }
      case "table-load": {
        const { traffic } = this.#tables();
        return () => traffic.start(act);
      }
      case "bucket": {
        const node = this.#member(act.node);
        const { bucket, policy, r, w } = act;
        const properties = { policy, r, w, pr: undefined, pw: undefined, dw: undefined, buffered: false };
        return () =>
          simulator.setBucket(node, bucket, properties, (refused) => {
            const fault = refused?.code === "invalid" ? refused.fault : refused?.code;
            this.watch.recordWorldEvent(`bucket ${bucket} ${fault === undefined ? "is set" : `is not set: ${fault}`}`);
          });
      }
      case "join": {
        const via = this.idOf(act.via);
        this.#assertNew(act.name);
        const { name, capacity, zone, light } = act;
        return () => this.#add({ name, config: { ...this.#config, capacity, zone }, seeds: [via], light });
      }
      case "leave": {
        const change = { kind: "leave", planned: act.planned } as const;
        return this.#changing(this.#member(act.node), change, `${act.node} leaves`, `${act.node} does not leave`);
      }
      case "remove": {
        const node = this.#member(act.node);
        const change = { kind: "remove", node: this.idOf(act.target), force: act.force, planned: act.planned } as const;
        return this.#changing(node, change, `${act.target} is removed`, `${act.target} is not removed`);
      }
      case "crash":
      case "close": {
        const node = this.#alive(act.node);
        return () => simulator[act.do](node);
      }
      case "restart": {
        const node = this.idOf(act.node);
        const state = this.watch.stateOf(node);
        if (state !== "down" || this.#simulator.isLight(node))
          throw refusal("not-so", `${act.node} is not down, or cannot be restarted`);
        return () => simulator.restart(node);
      }
      case "freeze": {
        const node = this.#alive(act.node);
        return () => simulator.freeze(node, act.forMs);
      }
      case "thaw": {
        const node = this.idOf(act.node);
        if (this.watch.stateOf(node) !== "frozen") throw refusal("not-so", `${act.node} is not frozen`);
        return () => simulator.thaw(node);
      }
      case "wipe": {
        const node = this.idOf(act.node);
        const state = this.watch.stateOf(node);
        if (state === "wiped" || state === "gone" || this.#simulator.isLight(node))
          throw refusal("not-so", `${act.node} has no disk`);
        this.#assertNew(act.successor);
        const id = nodeIdOf(act.successor);
        return () => {
          this.#nodes.set(act.successor, id);
          this.watch.recorder.added(id);
          simulator.wipe(node, act.successor, id);
        };
      }
      case "cut": {
        const [side, other] = [this.#several(act.side), this.#several(act.other)];
        return () => side.forEach((a) => other.forEach((b) => network.cut(a, b)));
      }
      case "cut-one-way": {
        const [from, to] = [this.#several(act.from), this.#several(act.to)];
        return () => from.forEach((a) => to.forEach((b) => network.cutOneWay(a, b)));
      }
      case "heal":
        return () => simulator.heal();
      case "server": {
        const isUp = (node: NodeId): boolean => ["running", "frozen"].includes(this.watch.stateOf(node));
        const wanted = this.#servers.filter((node) => (act.down ? isUp(node) : this.watch.stateOf(node) === "down"));
        if (this.#servers.length === 0)
          throw new LabError("not-able", "This world has no server. Nothing was done. Start a world with one.");
        if (wanted.length === 0) throw refusal("not-so", `The server is already ${act.down ? "down" : "up"}`);
        return () => wanted.forEach((node) => (act.down ? simulator.crash(node) : simulator.restart(node)));
      }
      case "slow": {
        const node = this.idOf(act.node);
        return () => network.slow(node, act.factor);
      }
      case "latency": {
        const nodes = this.#several(act.nodes);
        return () => nodes.forEach((node) => network.moveAway(node, act.byMs));
      }
      case "gray": {
        const node = this.idOf(act.node);
        return () => network.makeGray(node, act.byMs ?? Infinity);
      }
      case "loss":
        return () => {
          this.#perMilleLost = act.perMille;
          network.profile = { ...this.#network, lossProbability: act.perMille / 1_000 };
        };
      case "skew": {
        const node = this.idOf(act.node);
        return () => simulator.jumpWallClock(node, act.byMs - simulator.wallSkewOf(node));
      }
      case "disk-full": {
        const disk = simulator.diskOf(this.idOf(act.node));
        return () => (disk.full = act.full);
      }
      case "flip-bit": {
        const node = this.idOf(act.node);
        const address = recordAddress(act.key as Key, positionOf(act.key as Key));
        if (simulator.diskOf(node).get("records", address) === undefined)
          throw refusal("not-so", `${act.node} has no intact record of ${act.key}`);
        return () => simulator.diskOf(node).damage("records", address);
      }
      case "disk-slow": {
        const disk = simulator.diskOf(this.idOf(act.node));
        return () => (act.factor === 1 ? disk.recover() : disk.slow(act.factor));
      }
      case "hide":
      case "unhide": {
        const node = this.#alive(act.node);
        return () => simulator.setVisibility(node, act.do === "hide", act.do === "hide" ? act.throttleMs : 1);
      }
      case "drop":
        this.#assertInFlight(act.flight);
        return () => network.dropFlight(act.flight);
      case "delay":
        this.#assertInFlight(act.flight, true);
        return () => network.delayFlight(act.flight, act.byMs);
      case "duplicate":
        this.#assertInFlight(act.flight, true);
        return () => network.duplicateFlight(act.flight);
      case "catch":
        throw refusal("not-able", "In a simulated world, select a message in flight instead");
      case "load":
        return () => {
          this.#load?.stop();
          this.#load = act.perSecond === 0 ? undefined : new LoadGenerator(act, this.#loadEnvironment());
        };
      case "move": {
        const change = { kind: "move", swaps: act.swaps, planned: act.planned } as const;
        return this.#changing(this.#member(act.node), change, "tokens change owners", "tokens stay where they are");
      }
      default:
        return unreachable(act);
    }
  }

  #changing(node: NodeId, change: MembershipChange, done: string, notDone: string): () => void {
    return () =>
      this.#simulator.changeMembership(node, change, (refused) =>
        this.watch.recordWorldEvent(refused === undefined ? done : `${notDone}: ${refused.code}`),
      );
  }

  #loadEnvironment(): LoadEnvironment {
    const simulator = this.#simulator;
    return {
      after: (delayMs, run) => simulator.after(delayMs, run),
      callers: () => simulator.running.filter((node) => simulator.stateOf(node) === "running"),
      get: (node, key, answer) => this.#sendGet(node, key, undefined, LOAD_LABEL, answer),
      put: (node, key, value, context, answer) =>
        this.#sendPut(node, key, value, { context, prefer: undefined }, undefined, LOAD_LABEL, answer),
      over: () => {
        const { asked = 0, failed = 0 } = this.#load?.counts ?? {};
        this.#load = undefined;
        this.watch.recordWorldEvent(`the load is over: ${asked} requests, ${failed} of them failed so far`);
      },
    };
  }

  #tables(): Calls {
    if (this.#calls === undefined) throw refusal("not-able", "The nodes of this world have no tables");
    return this.#calls;
  }

  #several(names: readonly string[]): NodeId[] {
    return names.map((name) => this.idOf(name));
  }

  /** Looks up a node that is up, whether running or frozen. */
  #alive(name: string): NodeId {
    const node = this.idOf(name);
    const state = this.watch.stateOf(node);
    if (state !== "running" && state !== "frozen") throw refusal("not-so", `${name} is ${state}`);
    return node;
  }

  #member(name: string): NodeId {
    const node = this.#alive(name);
    if (this.#simulator.isLight(node)) throw refusal("not-so", `${name} is a light client`);
    return node;
  }

  #assertNew(name: string): void {
    if (this.#nodes.has(name)) throw refusal("invalid", `A node named ${name} already exists`);
    if (this.#nodes.size >= NODES_EVER_MAX)
      throw refusal("too-many", `A world can have at most ${NODES_EVER_MAX} nodes, including former ones`);
  }

  /** Throws unless the message is in flight. With `moving`, also throws if the message is held. */
  #assertInFlight(flight: number, moving = false): void {
    const found = this.watch.recorder.flight(flight);
    if (found === undefined || found.endedAt !== undefined)
      throw refusal("unknown-flight", `Message ${flight} is not in flight`);
    const isThere = found.fate === "held" && found.arrivesAt !== undefined;
    if (isThere || (moving && found.fate === "held"))
      throw refusal("not-so", `Message ${flight} is being held or is queued at its receiver`);
  }

  // Clients

  #read(node: NodeId, key: Key, r: number | undefined): void {
    this.#sendGet(node, key, r, "", (result) => {
      if (result?.outcome === "got")
        this.#got.set(`${node} ${key}`, { context: result.set.clock, prefer: result.first });
    });
  }

  #write(node: NodeId, key: Key, value: string | undefined, context: PutContext, w: number | undefined): void {
    const seen = context === "none" ? undefined : (context === "seen" ? this.#got : this.#put).get(`${node} ${key}`);
    this.#sendPut(node, key, value, seen, w, "", (result) => {
      if (result?.outcome === "put") this.#put.set(`${node} ${key}`, { context: result.clock, prefer: undefined });
    });
  }

  #sendGet(node: NodeId, key: Key, r: number | undefined, by: string, answer: Answer): void {
    // Record this first: the node may answer within the call below.
    this.watch.recordRequest(node, this.#simulator.nextRequest, key, { operation: "get", write: undefined }, by);
    this.#simulator.get(node, key, { r }, answer);
  }

  #sendPut(
    node: NodeId,
    key: Key,
    value: string | undefined,
    seen: Seen | undefined,
    w: number | undefined,
    by: string,
    answer: Answer,
  ): void {
    const operation = this.#operations.hex(16) as OperationId;
    const write = {
      value: value === undefined ? null : utf8Encode(value),
      context: seen?.context ?? [],
      operation,
      at: this.#simulator.wallAt(node),
      w,
    };
    const asked = { value, context: write.context, operation };
    this.watch.recordRequest(node, this.#simulator.nextRequest, key, { operation: "put", write: asked }, by);
    this.#simulator.put(node, key, write, { prefer: seen?.prefer }, answer);
  }
}

function nodeWithoutTables(options: NodeOptions, light: boolean): MemberNode | LightClient {
  if (light) return new LightClient(options);
  const node = new MemberNode({ ...options, optIn, keeper });
  node.addReaper(Reaping);
  return node;
}

/** A starting node without capacity is a member that stores no data, like the server. */
function isServer({ capacity }: StartingNode): boolean {
  return capacity === 0;
}

/** The node id is the name in hexadecimal, so nodes sort by name and the ring does not depend on randomness. */
export function nodeIdOf(name: string): NodeId {
  return toHex(utf8Encode(name)).padEnd(32, "0") as NodeId;
}
