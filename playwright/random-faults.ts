/**
 * One call of `randomFaults`: runs a test's actions on its devices under the faults of `fixture-faults.ts`, decides
 * which actions those have interrupted, and adds the schedule to any failure.
 *
 * Limits: the report has one entry for each action, and a device starts at most 20 actions a second.
 */

import { setTimeout as pause } from "node:timers/promises";
import { stripVTControlCharacters } from "node:util";
import { NotReadyError } from "../src/base/errors.ts";
import { Prng } from "../src/base/prng.ts";
import { InvalidArgumentError } from "../src/host/driver/arguments.ts";
import { type Injection, type Lane, type NamedFault, FaultRunner } from "./fault-runner.ts";
import type { ActionRecord, RandomFaultsOptions, RandomFaultsReport, Tabring } from "./fixture-api.ts";
import type { DeviceHost, FixtureDevice } from "./fixture-device.ts";
import { FAULTS, type FixtureFault, restoreTabs } from "./fixture-faults.ts";
import { type FaultPlan, NOTHING_RUN } from "./fixture-options.ts";

/** How long an interrupted action may go on in a reloaded page. */
const INTERRUPTED_MS_MAX = 2_000;
const ACTIONS_SHOWN_MAX = 10;
/** Playwright has no error classes for a page that has gone. A "Call log" belongs to a wait for the page's content. */
const PAGE_GONE =
  /^\w+\.\w+: .*(closed|crashed|destroyed|detached|disposed|navigat|find context)|Call log:|no open tab|tab closed/i;
/** An assertion about a page that has already closed fails at once, and has no "Call log". */
const PAGE_ASSERTION = /^expect\((locator|page)\)\./m;

interface RunningAction {
  readonly interruption: AbortController;
  readonly ended: Promise<unknown>;
}

export class RandomFaults {
  readonly #tabring: Tabring;
  readonly #devices: readonly FixtureDevice[];
  readonly #plan: FaultPlan;
  readonly #host: DeviceHost;
  readonly #actions: ActionRecord[] = [];
  readonly #running = new Map<FixtureDevice, RunningAction>();
  /** The devices whose pages a fault is replacing. */
  readonly #down = new Set<FixtureDevice>();
  #runner: FaultRunner | undefined;
  #httpTurn = Promise.resolve();
  #phase = "before the first fault";
  /** The action or fault that failed first. */
  #culprit: string | undefined;
  #isAbandoned = false;

  constructor(tabring: Tabring, devices: readonly FixtureDevice[], plan: FaultPlan, host: DeviceHost) {
    this.#tabring = tabring;
    this.#devices = devices;
    this.#plan = plan;
    this.#host = host;
  }

  async run(): Promise<RandomFaultsReport> {
    const { seed, durationMs, faultMsMax, check } = this.#plan;
    const parties = await this.#prepare();
    const faultMs = (prng: Prng): number => prng.between(Math.ceil(faultMsMax / 4), faultMsMax);
    const runner = (this.#runner = new FaultRunner({ seed, durationMs, faultMs }));
    const prng = Prng.fromNumber(seed);
    try {
      this.#phase = "while faults were being injected";
      await runner.run(this.#lanes(prng), (stop) => this.#devices.map((each) => this.#work(each, prng.fork(), stop)));
      this.#phase = "after the faults had ended";
      await this.#tabring.heal();
      await this.#tabring.server.start();
      await this.#tabring.converged(parties);
      if (!this.#actions.some(({ outcome }) => outcome === "completed"))
        throw new NotReadyError("No action completed, so nothing was tested. Use shorter actions or a longer run.");
      this.#phase = "in `check`";
      const report = { seed, faults: runner.schedule, actions: this.#actions };
      await check(report);
      return report;
    } catch (error) {
      throw this.#isAbandoned ? error : this.#explained(error);
    }
  }

  /** Stops a run that has outlived its test. Playwright's own timeout would not show the schedule. */
  abandon(unfinishedWait: Error | undefined): Error {
    const advice = "The test ended during `randomFaults`. Await the call, and allow for it with `test.setTimeout`.";
    this.#isAbandoned = true;
    this.#runner?.fail(new NotReadyError(advice));
    return this.#explained(unfinishedWait ?? new NotReadyError(advice));
  }

  /** Returns the parties for `converged`, which cannot read a server that runs outside the fixture. */
  async #prepare(): Promise<readonly FixtureDevice[] | undefined> {
    const { faults } = this.#plan;
    if (faults.includes("crash")) for (const device of this.#devices) device.assertChromiumTabs("crash");
    await this.#tabring.online();
    const samples = (await Promise.all(this.#devices.map((device) => device.sample()))).flat();
    const clusters = samples.flatMap((sample) => (typeof sample === "string" ? [] : sample.status.cluster));
    if (clusters.length === 0 || clusters.includes(this.#tabring.server.invite.cluster)) return undefined;
    if (!faults.includes("server restart")) return this.#devices;
    throw new InvalidArgumentError(
      `The devices do not use the fixture's server, so restarting it would test nothing. ${NOTHING_RUN} ` +
        'Pass `faults` without "server restart", and restart your own server in `customFaults`.',
    );
  }

  #lanes(prng: Prng): Lane[] {
    const all = [
      ...this.#plan.faults.map((name) => [name, FAULTS[name]] as const),
      ...Object.entries(this.#plan.customFaults).map(([name, fault]) => [name, customFault(fault)] as const),
    ];
    return ["network", "process"].map((lane) => {
      const faults = all
        .filter(([, fault]) => fault.lane === lane)
        .map(([name, fault]): NamedFault => [name, (injection) => this.#inject(name, fault, injection)]);
      return { first: prng.shuffled(faults), faults, turn: (name, inject) => this.#inTurn(name, inject) };
    });
  }

  #inTurn(name: string, inject: () => Promise<void>): Promise<void> {
    const builtIn: Partial<Record<string, FixtureFault>> = FAULTS;
    if (!this.#host.cutsHttp || builtIn[name]?.involvesHttp === false) return inject();
    return (this.#httpTurn = this.#httpTurn.then(inject));
  }

  async #inject(name: string, fault: FixtureFault, injection: Injection): Promise<void> {
    const device = injection.prng.pick(this.#devices)!;
    injection.setTarget(device.name);
    let hasInterrupted = false;
    const interrupt = (): void => {
      hasInterrupted = true;
      this.#down.add(device);
      this.#running.get(device)?.interruption.abort();
    };
    try {
      await fault.inject({ ...injection, tabring: this.#tabring, devices: this.#devices, device, interrupt });
      if (hasInterrupted) await this.#recover(device);
    } catch (error) {
      this.#culprit ??= `in the fault "${name}"`;
      throw error;
    }
  }

  async #recover(device: FixtureDevice): Promise<void> {
    await Promise.race([this.#running.get(device)?.ended, pause(INTERRUPTED_MS_MAX, undefined, { ref: false })]);
    // A locator outlasts a reload, and may wait for ever for what the old page showed. Only closing the page ends it.
    if (this.#running.has(device)) await restoreTabs(device, () => device.close());
    const since = performance.now();
    await this.#host.waits.until(`${device.name} is back`, this.#host.timeoutMs, async () =>
      (await device.sample(since)).filter((each) => typeof each === "string"),
    );
    this.#down.delete(device);
  }

  /** Runs one action after another. The last one gets the usual time limit once the faults have ended. */
  async #work(device: FixtureDevice, prng: Prng, stop: AbortSignal): Promise<void> {
    const stopped = new Promise((resolve) => stop.addEventListener("abort", resolve));
    for (let number = 1; ; number++) {
      await pause(prng.between(50, 300));
      while (this.#down.has(device) && !stop.aborted) await pause(50);
      if (stop.aborted) return;
      const name = prng.pick(Object.keys(this.#plan.actions))!;
      const interruption = new AbortController();
      const acting = this.#act(device, name, `${device.name}-${number}`, prng.fork(), interruption.signal);
      const ended = Promise.allSettled([acting]).then(() => this.#running.delete(device));
      this.#running.set(device, { interruption, ended });
      await Promise.race([ended, stopped]);
      await this.#host.waits.until("the last actions have ended", this.#host.timeoutMs, async () =>
        this.#running.has(device) ? [`The action "${name}" is still running on ${device.name}.`] : [],
      );
      await acting;
    }
  }

  async #act(device: FixtureDevice, name: string, id: string, prng: Prng, signal: AbortSignal): Promise<void> {
    const startMs = this.#runner!.elapsedMs;
    let result: unknown;
    let error: unknown;
    try {
      result = await this.#plan.actions[name]!(device, { id, signal, random: randomOf(prng) });
    } catch (thrown) {
      if (!signal.aborted || !isAboutLostPage(thrown)) {
        this.#culprit ??= `in the action "${name}" (${id}), which began at ${seconds(startMs)} s`;
        throw thrown;
      }
      error = thrown;
    }
    const outcome = signal.aborted ? "interrupted" : "completed";
    this.#actions.push({ id, name, device, outcome, result, error, startMs, endMs: this.#runner!.elapsedMs });
  }

  /** Extends the error itself, so that it keeps its class, and Playwright shows the line that threw it. */
  #explained(thrown: unknown): Error {
    const { seed } = this.#plan;
    const span = (startMs: number, endMs: number | undefined): string =>
      `${seconds(startMs).padStart(7)} to ${endMs === undefined ? "the end" : `${seconds(endMs)} s`}`.padEnd(20);
    const interrupted = this.#actions.filter(({ outcome }) => outcome === "interrupted").length;
    const explanation = [
      `randomFaults failed with seed ${seed}, ${this.#culprit ?? this.#phase}. The schedule:`,
      ...(this.#runner?.schedule ?? []).map((each) => `${span(each.startMs, each.endMs)}${each.name}: ${each.target}`),
      `Actions: ${this.#actions.length - interrupted} completed, ${interrupted} interrupted. The last ones:`,
      ...this.#actions
        .slice(-ACTIONS_SHOWN_MAX)
        .map((each) => `${span(each.startMs, each.endMs)}${each.name} (${each.id}): ${each.outcome}`),
      `To repeat the run, pass \`seed: ${seed}\` with the same devices and options.`,
      "The seed fixes the order of the faults and of each device's actions. It does not fix a browser's timing,",
      "so the failure may not recur in every run. Run the test with `--repeat-each 10`.",
    ].join("\n");
    const error = thrown instanceof Error ? thrown : new Error(String(thrown), { cause: thrown });
    const message = `${error.message}\n\n${explanation}\n`;
    const frames =
      error.stack
        ?.split(error.message || "\0")
        .at(-1)
        ?.match(/^ +at .*/gm) ?? [];
    error.stack = [`${error.name}: ${message}`, ...frames].join("\n");
    // The message of a DOMException has no setter.
    return Object.defineProperty(error, "message", { value: message, writable: true, configurable: true });
  }
}

const seconds = (ms: number): string => (ms / 1_000).toFixed(1);
const randomOf = (prng: Prng) => (): number => prng.uint32() / 2 ** 32;

function isAboutLostPage(thrown: unknown): boolean {
  if (!(thrown instanceof Error)) return false;
  const message = stripVTControlCharacters(thrown.message);
  return thrown.name === "AbortError" || PAGE_GONE.test(message) || PAGE_ASSERTION.test(message);
}

function customFault(fault: NonNullable<RandomFaultsOptions["customFaults"]>[string]): FixtureFault {
  return {
    lane: "process",
    involvesHttp: true,
    inject: ({ device, hold, interrupt, prng }) => fault(device, { hold, interrupt, random: randomOf(prng) }),
  };
}
