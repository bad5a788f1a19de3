/**
 * Injects faults into real tabs in several browsers and checks the result as a black box. In each round, callers read
 * and write while two faults at a time are active. Then the faults end, the cluster settles, and every key is read with
 * a strict quorum and checked.
 *
 * Each round except the first wipes one disk, but only after all owners have all their data, because the store is safe
 * only if fewer than W disks are lost before repair. A visitor who never returns is also a lost disk, so with
 * `visitors`, a visitor replaces the wiped disk in every other round.
 *
 * The seed determines the order of the faults and the requests of each caller. Their interleaving depends on the
 * machine.
 */

import type { FaultRunner } from "../../playwright/fault-runner.ts";
import { Prng } from "../../src/base/prng.ts";
import type { Tab } from "../support/tabs.ts";
import { Caller, type CallerHost } from "./caller.ts";
import { type Fault, chaosRunner, lanesOf } from "./faults.ts";
import { HistoryLog } from "./history.ts";
import { type Read, type Violation, contradictions, checkReads } from "./judge.ts";
import { Stage } from "./stage.ts";

export const BROWSERS = 2;
export const TABS_EACH = 4;
const CALLERS = 12;
const KEYS_A_ROUND = 40;
/** The number of keys from earlier rounds that each round reuses. */
const OLDER_KEYS = 10;

export interface ChaosOptions {
  readonly minutes: number;
  readonly seed: number;
  /** Adds one-time visitors, and lets the tabs of the last browser become dormant during most faults. */
  readonly visitors?: boolean | undefined;
  /** The log file. It is kept only if something was wrong. */
  readonly logPath: string;
  readonly say: (progress: string) => void;
  /** Aborting this signal ends the run early with an error. */
  readonly signal?: AbortSignal;
}

export interface ChaosResult {
  readonly seed: number;
  readonly minutes: number;
  readonly browsers: number;
  readonly tabs: number;
  readonly keys: number;
  /** The number of writes by the outcome that their callers observed. */
  readonly acknowledged: number;
  readonly failed: number;
  readonly unknown: number;
  /** Violations, by kind. */
  readonly lost: number;
  readonly resurrected: number;
  readonly fabricated: number;
  readonly faults: Readonly<Partial<Record<Fault, number>>>;
  readonly violations: readonly Violation[];
  /** The log file, if there are violations. */
  readonly log: string | undefined;
}

export const runChaos = (options: ChaosOptions): Promise<ChaosResult> => playAndClose(new Run(options), options.signal);

/** Always stops every process that the run has started, even after a failure. */
export async function playAndClose<Result>(
  run: { play(): Promise<Result>; close(): Promise<void> },
  signal: AbortSignal | undefined,
): Promise<Result> {
  const stopped = new Promise<never>((_, reject) =>
    signal?.addEventListener("abort", () => reject(new Error("The run was stopped."))),
  );
  try {
    return await Promise.race([run.play(), stopped]);
  } finally {
    await run.close();
  }
}

class Run implements CallerHost {
  readonly #options: ChaosOptions;
  readonly #prng: Prng;
  readonly log: HistoryLog;
  readonly #stage: Stage;
  /** Keyed by kind and operation, because later rounds find the same violations again. */
  readonly #violations = new Map<string, Violation>();
  #hasPassed = false;

  constructor(options: ChaosOptions) {
    this.#options = options;
    this.#stage = new Stage({ browsers: BROWSERS, tabsEach: TABS_EACH, hasBriefTabs: options.visitors === true });
    this.#prng = Prng.fromNumber(options.seed);
    this.log = new HistoryLog(options.logPath);
  }

  get tabs(): readonly Tab[] {
    return this.#stage.tabs;
  }

  async close(): Promise<void> {
    this.log.close(!this.#hasPassed);
    await this.#stage.close();
  }

  async play(): Promise<ChaosResult> {
    const { minutes, seed, say } = this.#options;
    await this.#stage.open();
    say(`${this.#stage.tabs.length} tabs in ${this.#stage.browsers.length} browsers form a cluster.`);
    const callers = Array.from({ length: CALLERS }, (_, n) => new Caller(`caller-${n}`, this, this.#prng.fork()));
    const faults = chaosRunner(seed, minutes, this.log);
    for (let round = 1; !faults.isOver; round++) {
      // No disk is wiped before the last wiped one has been repaired.
      if (round > 1) await this.#stage.repaired(this.log.keys());
      await this.#round(round, callers, faults);
      await this.#check("one");
      say(
        `Round ${round}: ${this.log.count("acknowledged")} writes acknowledged, ${this.#violations.size} violations.`,
      );
    }
    await this.#check("all");
    this.#hasPassed = this.#violations.size === 0;
    return this.#result(faults);
  }

  async #round(round: number, callers: readonly Caller[], faults: FaultRunner): Promise<void> {
    const older = this.#prng.shuffled(this.log.keys()).slice(0, OLDER_KEYS);
    const keys = [...older, ...Array.from({ length: KEYS_A_ROUND }, (_, n) => `chaos/${round}-${n}`)];
    const isVisited = this.#options.visitors === true && round % 2 === 1;
    const disks: Fault[] = isVisited ? ["visitor"] : round > 1 ? ["wiped disk"] : [];
    await faults.run(lanesOf(this.#stage, disks), (stop) => callers.map((caller) => caller.run(keys, stop)), 1);
  }

  async #check(by: "one" | "all"): Promise<void> {
    await this.#stage.rest();
    this.#recordViolations(checkReads(this.log, await this.#stage.read(this.log.keys(), by)));
  }

  /** Checks a read that a caller made while faults were active. */
  onRead(read: Read): void {
    this.#recordViolations(contradictions(this.log, read));
  }

  #recordViolations(violations: readonly Violation[]): void {
    for (const violation of violations) {
      const name = `${violation.kind} ${violation.operation}`;
      if (this.#violations.has(name)) continue;
      this.#violations.set(name, violation);
      this.log.note("violation", violation);
    }
  }

  #result(faults: FaultRunner): ChaosResult {
    const { minutes, seed, logPath } = this.#options;
    const violations = [...this.#violations.values()];
    const count = (kind: Violation["kind"]): number => violations.filter((each) => each.kind === kind).length;
    return {
      seed,
      minutes,
      browsers: this.#stage.browsers.length,
      tabs: this.#stage.tabs.length,
      keys: this.log.keys().length,
      acknowledged: this.log.count("acknowledged"),
      failed: this.log.count("failed"),
      unknown: this.log.count("unknown"),
      lost: count("lost"),
      resurrected: count("resurrected"),
      fabricated: count("fabricated"),
      faults: faults.counts,
      violations,
      log: this.#hasPassed ? undefined : logPath,
    };
  }
}
