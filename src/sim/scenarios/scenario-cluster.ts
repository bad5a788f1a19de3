/**
 * The cluster of a scenario: its nodes by name, and the checkers that observe it. `README.md` explains the commands
 * that its methods implement. Limit: settling may take up to SETTLE_MS_MAX.
 */

import {
  type ClusterParameters,
  type Config,
  type PlacementStrategy,
  defaultConfig,
  defaultParameters,
  parametersFault,
  parametersFrom,
} from "../../core/dynamo/protocol/config.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { CoordinatePut } from "../../core/dynamo/protocol/message.ts";
import type { View } from "../../core/dynamo/membership/membership.ts";
import { DynamoClient, DynamoNode } from "../../core/dynamo-node.ts";
import { AnswerChecker } from "../checkers/answer-checker.ts";
import { ConvergenceChecker } from "../checkers/convergence-checker.ts";
import { DormancyChecker } from "../checkers/dormancy-checker.ts";
import { DurabilityChecker } from "../checkers/durability-checker.ts";
import { effectsEndToEnd, eventEndToEnd } from "../checkers/end-to-end.ts";
import { HedgingChecker } from "../checkers/hedging-checker.ts";
import { LinkChecker } from "../checkers/link-checker.ts";
import { RecordChecker } from "../checkers/record-checker.ts";
import { ShortcutChecker } from "../checkers/shortcut-checker.ts";
import { History } from "../clients/client-history.ts";
import { isSessionKey } from "../clients/bucket-callers.ts";
import { Budget } from "../faults/durability-budget.ts";
import { decodeMessage, encodeMessage } from "../../host/wire/codec.ts";
import { AccessCheckers } from "../guests/access-checkers.ts";
import { EngineLoader } from "../tables/engine-loader.ts";
import { GroupChecker } from "../tables/group-checker.ts";
import type { HostOptions, Observer } from "../world/simulator-options.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";
import { checksOf } from "./scenario-ownership.ts";
import { ScenarioTraffic } from "./scenario-traffic.ts";
import { ScenarioTranscript } from "./scenario-transcript.ts";
import { ScenarioError, idOf, numbersOf } from "./scenario-words.ts";

const SETTLE_MS_MAX: Millis = 180_000;
/** The cluster must stay settled this long, because nodes still transfer tokens some seconds after a view change. */
const REST_MS: Millis = 6_000;

export class ScenarioCluster {
  readonly simulator: Simulator;
  readonly transcript: ScenarioTranscript;
  readonly traffic: ScenarioTraffic;
  readonly history = new History(isSessionKey);
  readonly records: RecordChecker;
  readonly durability: DurabilityChecker;
  readonly convergence: ConvergenceChecker;
  readonly nodes = new Map<string, NodeId>();
  /** The channel messages received so far, in order. */
  readonly heard: { readonly node: NodeId; readonly text: string }[] = [];
  /** How often each kind of trace event was emitted. */
  readonly notes = new Map<Note["what"], number>();
  /** The keys of forged puts, which are not in the history. */
  readonly #contested = new Set<Key>();
  /** Undefined unless the cluster has the option `guests=1`. */
  readonly access: AccessCheckers | undefined;
  afterStep: Observer["stepped"];
  /** How long a node takes to load the DynamoDB engine, if that is not immediate. */
  readonly loadingMs = new Map<NodeId, Millis>();
  /** `GroupChecker` models a single group, so it stops when the script defines a partitioned table. */
  hasPartitions = false;
  /** The checkers of records assume that no disk has a version whose tombstone is gone, so they stop at `forget`. */
  #forgets = false;
  readonly #shortcuts: ShortcutChecker;
  readonly #dormancy: DormancyChecker;
  readonly #links: LinkChecker;
  #answers: AnswerChecker;
  readonly #tables: GroupChecker;
  readonly #loader: EngineLoader;
  readonly #hedging = new HedgingChecker();
  readonly #config: Config;
  readonly #parameters: ClusterParameters;
  #first: NodeId | undefined;

  /** Parses the node names and options after `cluster`, and returns when the cluster is ready. */
  constructor(words: readonly string[], lines: string[]) {
    const numbers = numbersOf(words);
    const asked: Partial<ClusterParameters> = {
      n: numbers.get("n") ?? defaultParameters.n,
      r: numbers.get("r") ?? defaultParameters.r,
      w: numbers.get("w") ?? defaultParameters.w,
      partitions: numbers.get("partitions") ?? 16,
      // An invalid placement is rejected below.
      placement: (numbers.get("placement") ?? defaultParameters.placement) as PlacementStrategy,
    };
    const tokensPerNode = numbers.get("tokens");
    const parameters = parametersFrom(tokensPerNode === undefined ? asked : { ...asked, tokensPerNode });
    const fault = parametersFault(parameters);
    if (fault !== undefined) throw new ScenarioError(fault);
    this.#parameters = parameters;
    this.#config = {
      ...defaultConfig,
      linksMax: numbers.get("links") ?? defaultConfig.linksMax,
      hintsMax: numbers.get("hints") ?? defaultConfig.hintsMax,
      removeAfterMs: numbers.get("grace") ?? defaultConfig.removeAfterMs,
      dormantAfterMs: numbers.get("dormancy") === 0 ? "auto" : numbers.get("dormancy"),
      quietAfterMs: numbers.get("quiet") ?? defaultConfig.quietAfterMs,
      fullReadsPerSecond: numbers.get("fullreads") ?? defaultConfig.fullReadsPerSecond,
      isEager: numbers.get("eager") === 1,
      dormantMax: numbers.get("remember") ?? defaultConfig.dormantMax,
      reapAfterMs: (numbers.get("reap") ?? Infinity) * 1_000,
      spareClockEntriesMax: numbers.get("spare") ?? defaultConfig.spareClockEntriesMax,
      recentWritesMax: numbers.get("log") ?? defaultConfig.recentWritesMax,
      cachedRecordsMax: numbers.get("cache") ?? defaultConfig.cachedRecordsMax,
      tableLeaseMs: numbers.get("lease") ?? defaultConfig.tableLeaseMs,
      tableOperationsMax: numbers.get("operations") ?? defaultConfig.tableOperationsMax,
      logReplicaBytesMax: numbers.get("logbound") ?? defaultConfig.logReplicaBytesMax,
      history: numbers.has("history") ? { carts: { keepMs: numbers.get("history")! * 1_000 } } : {},
    };
    const simulator = new Simulator(numbers.get("seed") ?? 1, {
      makeNode: (options, light) => {
        if (light) return new DynamoClient(options);
        return new DynamoNode({ ...options, checks: checksOf(options.id, words) });
      },
      codec: numbers.get("encoded") === 1 ? { encode: encodeMessage, decode: decodeMessage } : undefined,
      network: calmNetwork,
      storage: calmStorage,
      observer: {
        stepped: (node, event, effects) => this.#onStep(node, event, effects),
        applied: (node, store, address, before, after) => {
          if (!this.#forgets) this.durability.onApplied(node, store, address, before, after);
        },
        ended: (node, buffered) => this.durability.onEnded(node, buffered),
      },
    });
    this.simulator = simulator;
    this.transcript = new ScenarioTranscript(lines, simulator);
    this.traffic = new ScenarioTraffic(simulator);
    this.records = new RecordChecker(simulator, this.history, (key) => this.#contested.has(key));
    if (numbers.get("guests") === 1) this.access = new AccessCheckers(simulator, () => undefined);
    this.durability = new DurabilityChecker(simulator, this.history);
    this.convergence = new ConvergenceChecker(simulator, this.history);
    this.#links = new LinkChecker(simulator);
    this.#shortcuts = new ShortcutChecker(simulator);
    this.#dormancy = new DormancyChecker(simulator, () => undefined);
    this.#answers = new AnswerChecker(simulator, { startsAreKept: true });
    this.#tables = new GroupChecker(simulator, () => undefined);
    this.#loader = new EngineLoader(simulator, (node) => ({ delayMs: this.loadingMs.get(node) ?? 0 }));
    this.transcript.quiet = true;
    // Nodes join one after another. The ring then depends only on their names, and no random choice can change
    // the scenario.
    words
      .filter((word) => !word.includes("="))
      .forEach((word, i) => {
        this.#add(word, i === 0 ? parameters : undefined, this.#first);
        this.settle();
      });
    this.transcript.quiet = false;
    this.transcript.startsAt = this.simulator.now;
  }

  several(names: readonly string[]): NodeId[] {
    return names.map((name) => this.node(name));
  }

  node(name: string | undefined): NodeId {
    const node = this.nodes.get(name ?? "");
    if (node === undefined) throw new ScenarioError(`there is no node ${name ?? ""}`);
    return node;
  }

  /** The cluster as its first node sees it. */
  get view(): View {
    const view = this.#first === undefined ? undefined : this.simulator.viewOf(this.#first);
    if (view === undefined) throw new ScenarioError("the first node is not running");
    return view;
  }

  join(words: readonly string[]): void {
    const via = words.indexOf("via");
    const seed = via < 0 ? this.#first : this.node(words[via + 1]);
    for (const word of via < 0 ? words : words.slice(0, via)) this.#add(word, undefined, seed);
  }

  /** Starts a node without seeds, which bootstraps the same cluster separately. */
  found(name: string): void {
    this.#add(name, this.#parameters, undefined);
  }

  #add(word: string, found: ClusterParameters | undefined, seed: NodeId | undefined): void {
    const [, name, capacity, zone] = /^([a-z][a-z0-9]*)(?::(\d+))?(?:@([a-z:]+))?$/.exec(word) ?? [];
    if (name === undefined || name.length > 16 || this.nodes.has(name))
      throw new ScenarioError(
        `cannot add node "${word}": the syntax is invalid, or the name is too long or already in use`,
      );
    const config = { ...this.#config, capacity: Number(capacity ?? 1), zone: zone ?? name };
    const node = this.simulator.add({ name, id: idOf(name), config, found, seeds: seed === undefined ? [] : [seed] });
    this.#first ??= node;
    this.nodes.set(name, node);
  }

  light([name = "", via, ...rest]: readonly string[], guest?: Pick<HostOptions, "id" | "pass">): void {
    if (!/^[a-z][a-z0-9]{0,15}$/.test(name) || this.nodes.has(name) || via !== "via")
      throw new ScenarioError(`cannot add light client "${name}": expected a valid, unused name followed by "via"`);
    const config = { ...this.#config, linksMax: numbersOf(rest).get("links") ?? this.#config.linksMax };
    const seeds = this.several(rest.filter((word) => !word.includes("=")));
    this.nodes.set(name, this.simulator.add({ name, id: idOf(name), config, seeds, light: true, ...guest }));
  }

  /** Restarts the keeper with this `forgetAfterMs`. */
  forget(keeper: NodeId, forgetAfterMs: Millis): void {
    this.#forgets = true;
    this.simulator.close(keeper);
    this.simulator.reconfigure(keeper, { ...this.simulator.configOf(keeper), forgetAfterMs });
    this.simulator.restart(keeper);
  }

  wipe(words: readonly string[]): void {
    const [name = "", successor = ""] = words;
    const node = this.node(name);
    const forgiven = this.durability.onWipe(node);
    if (forgiven > 0) this.transcript.add(`${forgiven} acknowledged with one copy, and that copy is gone`);
    this.nodes.set(successor, this.simulator.wipe(node, successor, idOf(successor)));
  }

  leave(node: NodeId): void {
    this.simulator.changeMembership(node, { kind: "leave", planned: undefined }, (refusal) => {
      if (refusal !== undefined) this.transcript.log(node, `= does not leave: ${refusal.code}`, true);
    });
  }

  remove(node: NodeId, at: NodeId, waits: boolean): void {
    let answered = false;
    this.simulator.changeMembership(at, { kind: "remove", node, force: true, planned: undefined }, (refusal) => {
      if (refusal !== undefined) this.transcript.log(at, `= does not remove it: ${refusal.code}`, true);
      answered = true;
    });
    const until = this.simulator.now + (waits ? SETTLE_MS_MAX : 0);
    while (!answered && this.simulator.now < until) this.simulator.step();
  }

  settle(): void {
    const world = this.simulator;
    const until = world.now + SETTLE_MS_MAX;
    let missing: string | undefined;
    while (world.now < until) {
      world.runUntil(world.now + 500);
      this.#links.check();
      const rest = this.convergence.rest();
      missing = rest.missing;
      if (rest.sinceMs < REST_MS) continue;
      this.convergence.checkNothingLost();
      return;
    }
    throw new Error(`the cluster did not settle within ${SETTLE_MS_MAX} ms: ${missing ?? "its state keeps changing"}`);
  }

  /** Call this after a node's disk was restored from a backup, since the node may then repeat an incarnation. */
  onOldDisk(node: NodeId): void {
    this.durability.onOldDisk(node);
    this.#tables.onRestored(node);
    this.#answers = new AnswerChecker(this.simulator);
  }

  /** Call this before a forged put is sent. */
  onForged(guest: NodeId, { key, request }: CoordinatePut): void {
    this.#contested.add(key);
    this.#answers.onForged(guest, request);
  }

  /** Crashes these nodes and discards their unflushed commits. */
  cutPower(nodes: readonly NodeId[]): void {
    for (const node of nodes) this.simulator.crash(node);
    new Budget(this.simulator, this.history, this.durability).losePower(nodes, 0, (what) => {
      if (what === "put lost with the power")
        this.transcript.add("an acknowledged put was on no disk that was flushed");
    });
  }

  #onStep(node: NodeId, received: NodeEvent, made: readonly Effect[]): void {
    this.#links.onStep(node, received, made);
    if (received.kind === "peer-lost") this.traffic.linksLost++;
    const event = eventEndToEnd(node, received);
    const effects = effectsEndToEnd(made);
    this.#answers.onStep(node, received, effects);
    this.access?.onStep(node, event, effects);
    if (!this.#forgets) this.records.onStep(node, effects);
    if (!this.#forgets) this.durability.onStep(node, event, effects);
    this.#shortcuts.onStep(node, event, effects);
    this.#hedging.onStep(node, event, effects, this.#config.slowReplyMs, this.simulator.nameOf(node));
    this.transcript.onStep(node, event, effects);
    this.#dormancy.onStep(node, event, effects);
    if (!this.hasPartitions) this.#tables.onStep(node, event, effects);
    this.#loader.onStep(node);
    this.afterStep?.(node, event, effects);
    for (const effect of effects)
      if (effect.kind === "channel-heard") this.heard.push({ node, text: effect.text });
      else if (effect.kind === "note") this.notes.set(effect.note.what, (this.notes.get(effect.note.what) ?? 0) + 1);
  }
}
