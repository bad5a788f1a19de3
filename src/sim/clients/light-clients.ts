/**
 * Runs light clients in half of the seeds. Each is opened at a random time and is sometimes closed, crashed or frozen;
 * network faults affect it like any node. A stopped light client never restarts, but is replaced by one with a new
 * name. Some light clients have few links and rarely refresh their view, so that members have to forward their
 * requests.
 *
 * Limit: LIGHTS_MAX light clients at a time.
 */

import type { Prng } from "../../base/prng.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Simulator } from "../world/simulator.ts";

export const LIGHTS_MAX = 3;
/** The share of seeds with light clients. */
const WITH_LIGHTS = 0.5;

export type LightFault = { readonly at: Millis; readonly pick: number } & (
  | { readonly kind: "close" }
  | { readonly kind: "crash" }
  | { readonly kind: "freeze"; readonly durationMs: Millis }
);

export interface LightPlan {
  /** When each light client is opened. */
  readonly opens: readonly Millis[];
  readonly config: Partial<Config>;
  readonly faults: readonly LightFault[];
  /** The share of requests that go to a light client. */
  readonly share: number;
}

export const NO_LIGHTS: LightPlan = { opens: [], config: {}, faults: [], share: 0 };

export function sampleLights(prng: Prng, until: Millis): LightPlan {
  if (!prng.chance(WITH_LIGHTS)) return NO_LIGHTS;
  const opens = Array.from({ length: prng.between(1, LIGHTS_MAX) }, () => prng.below(prng.chance(0.5) ? 3_000 : until));
  const config = { linksMax: prng.pick([1, 2, 64])!, viewRefreshMs: prng.pick([2_000, 10_000, 60_000])! };
  const faults: LightFault[] = [];
  const meanMs = Math.floor((until * prng.between(20, 200)) / 1_000);
  for (let at = prng.below(meanMs); at < until; at += 1 + prng.below(2 * meanMs)) {
    const pick = prng.uint32();
    const kind = prng.pick(["close", "crash", "freeze"] as const)!;
    if (kind === "freeze") faults.push({ at, pick, kind, durationMs: prng.pick([500, 5_000, 40_000])! });
    else faults.push({ at, pick, kind });
  }
  return { opens, config, faults, share: prng.between(10, 60) / 100 };
}

export interface LightOptions {
  /** The config of the members. */
  readonly config: Config;
  /** Called for each fault that happened. */
  count(what: string): void;
  /** When the computer, with all its tabs, wakes up; a time in the past if it is awake. */
  asleepUntil(): Millis;
}

export class LightClients {
  readonly #simulator: Simulator;
  readonly #plan: LightPlan;
  readonly #options: LightOptions;
  #opened = 0;
  #ended = false;

  constructor(simulator: Simulator, plan: LightPlan, options: LightOptions) {
    this.#simulator = simulator;
    this.#plan = plan;
    this.#options = options;
  }

  /** Schedules the opening of each light client, and all faults. */
  schedule(): void {
    for (const at of this.#plan.opens) this.#at(at, () => this.#open());
    for (const fault of this.#plan.faults) this.#at(fault.at, () => this.#perform(fault));
  }

  /** Schedules an action, deferring it while the computer sleeps, since no tabs are opened or closed then. */
  #at(at: Millis, act: () => void): void {
    const simulator = this.#simulator;
    simulator.after(at, () => {
      const sleepMs = this.#options.asleepUntil() - simulator.now;
      if (sleepMs > 0) simulator.after(sleepMs, act);
      else act();
    });
  }

  /** Ends all faults and thaws frozen light clients. */
  end(): void {
    this.#ended = true;
    for (const light of this.#simulator.lights) this.#simulator.thaw(light);
  }

  #open(): void {
    const name = `light${++this.#opened}`;
    const [{ config }, seeds] = [this.#options, [this.#simulator.founder]];
    this.#simulator.add({ name, config: { ...config, ...this.#plan.config }, seeds, light: true });
  }

  #perform(fault: LightFault): void {
    const lights = this.#simulator.trustedLights;
    const light = lights[fault.pick % Math.max(1, lights.length)];
    if (light === undefined || this.#ended) return;
    this.#options.count(`fault light ${fault.kind}`);
    if (fault.kind === "freeze") this.#simulator.freeze(light, fault.durationMs);
    else {
      if (fault.kind === "close") this.#simulator.close(light);
      else this.#simulator.crash(light);
      this.#open();
    }
  }
}
