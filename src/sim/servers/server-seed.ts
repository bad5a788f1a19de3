/**
 * The workload "servers": three servers, or two and a log replica, of which one at a time is down.
 * `server-callers.ts` judges the requests.
 */

import { Prng } from "../../base/prng.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { SeedTrace } from "../seed-trace.ts";
import { type SeedOptions, type SeedOutcome, failureFrom } from "../swarm.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";
import { ServerCallers, TABLES } from "./server-callers.ts";
import { LOG_ONLY, ServerCluster } from "./server-cluster.ts";

const FAULTS = ["kill", "freeze", "cut", "stop", "swap", "replace", "wrong-rows"] as const;
type Fault = (typeof FAULTS)[number];
const ROUNDS = 4;
const DOWN_MS = [100, 1_500, 4_000, 8_000];
/** No client reads this item, so that it can be falsified. */
const CANARY = { id: "canary", state: "alive" };

export class ServerSeed {
  readonly #seed: number;
  readonly #prng: Prng;
  readonly #cluster: ServerCluster;
  readonly #callers: ServerCallers;
  readonly #trace: SeedTrace | undefined;
  readonly #hasLogReplica: boolean;
  readonly #faults: readonly Fault[];
  readonly #sometimes: Record<string, number> = {};

  constructor(seed: number, { trace, onLine, without = [] }: SeedOptions) {
    this.#seed = seed;
    this.#prng = Prng.fromNumber(seed).fork();
    this.#hasLogReplica = seed % 3 === 0;
    // Two copies cannot outvote each other.
    this.#faults = FAULTS.filter(
      (fault) => !without.includes(fault) && !(this.#hasLogReplica && fault === "wrong-rows"),
    );
    this.#cluster = new ServerCluster(seed, {
      network: { ...calmNetwork, latencyMs: { min: 1, max: 10 }, jitterMs: 3, noticeMs: { min: 1, max: 3_000 } },
      storage: { ...calmStorage, commitMs: { min: 1, max: 15 } },
      skewedClocks: true,
      observer: { stepped: (...step) => this.#trace?.onStep(...step), told: (what) => this.#trace?.log(what) },
    });
    this.#trace = trace === true ? new SeedTrace(this.#cluster.simulator, onLine) : undefined;
    this.#callers = new ServerCallers(this.#cluster, this.#prng.fork());
  }

  run(): SeedOutcome {
    const { simulator } = this.#cluster;
    let failure: SeedOutcome["failure"];
    try {
      this.#start();
      for (let round = 0; round < ROUNDS && this.#faults.length > 0; round++) this.#runRound();
      this.#check();
    } catch (error) {
      failure = failureFrom(error);
    }
    return {
      seed: this.#seed,
      failure,
      acknowledged: this.#callers.written.length,
      lost: Number(failure?.invariant === "no-lost-write"),
      nodes: simulator.nodes.length,
      simulatedMs: simulator.now,
      settledMs: undefined,
      tablesServedMs: this.#callers.servedMsMax,
      events: simulator.steps,
      usedCodec: false,
      sometimes: this.#sometimes,
      transcriptHash: this.#trace?.hash,
      timeline: (failure && this.#trace?.timelineOf(failure.message)) ?? [],
      shape: this.#hasLogReplica ? "two servers and a log replica" : "three servers",
      faultClasses: this.#faults,
      actions: [],
    };
  }

  #start(): void {
    const cluster = this.#cluster;
    const tableVotes = this.#prng.pick(["servers", "shared"] as const)!;
    const all = [{}, {}, this.#hasLogReplica ? LOG_ONLY : {}].map((config) => cluster.add({ ...config, tableVotes }));
    cluster.pass(8_000);
    const absent = this.#prng.below(3) === 0 ? this.#prng.pick(all) : undefined;
    if (absent !== undefined) cluster.simulator.crash(absent);
    cluster.pass(this.#prng.pick(DOWN_MS)!);
    const up = this.#allBut(absent);
    for (const [table, own] of Object.entries(TABLES)) {
      cluster.define(this.#prng.pick(up)!, table, own);
      cluster.put(this.#prng.pick(up)!, table, CANARY);
    }
    this.#callers.use(up);
    cluster.pass(1_000);
    if (absent !== undefined) this.#swap(absent);
  }

  #runRound(): void {
    const cluster = this.#cluster;
    const { simulator } = cluster;
    cluster.untilLinked(this.#allBut());
    this.#callers.use(this.#allBut());
    this.#callers.drain();
    cluster.pass(this.#prng.pick([0, 300, 2_000])!);
    const [fault, node] = [this.#prng.pick(this.#faults)!, this.#prng.pick(this.#allBut())!];
    const downMs = this.#prng.pick(DOWN_MS)!;
    this.#sometimes[`server ${fault}`] = (this.#sometimes[`server ${fault}`] ?? 0) + 1;
    this.#callers.use(this.#allBut(node));
    if (fault === "freeze") simulator.freeze(node, downMs);
    else if (fault === "cut") simulator.partition([[node]]);
    else if (fault === "stop") cluster.stop(node);
    else simulator.crash(node);
    if (fault === "kill") simulator.diskOf(node).losePower(0);
    cluster.pass(downMs);
    if (downMs === DOWN_MS.at(-1)) this.#checkMissing(node);
    if (fault === "cut") simulator.heal();
    else if (fault === "swap") this.#swap(node);
    else if (fault === "replace") this.#replace(node);
    else if (fault === "wrong-rows") this.#restartWithWrongRows(node);
    else if (fault !== "freeze") simulator.restart(node);
  }

  /** Kills another server just before this one returns, so that it cannot catch up first. */
  #swap(absent: NodeId): void {
    const cluster = this.#cluster;
    const next = this.#prng.pick(this.#allBut(absent))!;
    this.#callers.pause();
    cluster.simulator.crash(next);
    cluster.simulator.restart(absent);
    cluster.untilLinked(this.#allBut(next));
    this.#callers.use(this.#allBut(next));
    cluster.pass(2_000);
    this.#callers.drain();
    cluster.simulator.restart(next);
  }

  #replace(lost: NodeId): void {
    const cluster = this.#cluster;
    cluster.servers.delete(lost);
    cluster.add(cluster.simulator.configOf(lost).tableLogOnly ? LOG_ONLY : {});
    cluster.until("the new server votes", () => cluster.hasVoters(3));
    cluster.remove(lost, this.#allBut()[0]!);
    cluster.pass(5_000);
  }

  #restartWithWrongRows(node: NodeId): void {
    const cluster = this.#cluster;
    cluster.falsify(node, CANARY.state, "wrong");
    cluster.simulator.restart(node);
    const isRight = (table: string): boolean => {
      const result = cluster.ask(node, { kind: "get", keys: [{ table, key: { id: CANARY.id } }], isEventual: true });
      return JSON.stringify(result).includes(CANARY.state);
    };
    cluster.untilLinked(this.#allBut());
    cluster.until("the rows are repaired", () => Object.keys(TABLES).every(isRight) && cluster.hasVoters(3));
  }

  #checkMissing(down: NodeId): void {
    const { simulator } = this.#cluster;
    for (const node of this.#allBut(down))
      if (!simulator.inspect(node)!.tables!.missing.some((seat) => seat.node === down))
        throw new InvariantViolation("statistics", `${simulator.nameOf(node)} does not report the missing vote`);
  }

  #check(): void {
    const cluster = this.#cluster;
    this.#callers.pause();
    cluster.until("all three servers vote", () => cluster.hasVoters(3));
    this.#callers.checkWritten(this.#prng.pick(this.#allBut())!);
  }

  #allBut(down?: NodeId): NodeId[] {
    return [...this.#cluster.servers].filter((node) => node !== down);
  }
}
