/**
 * The load generator for YCSB workloads A (50% reads, 50% updates of whole items) and B (95% reads). Keys are
 * distributed uniformly.
 *
 * Several closed loops run concurrently. Each loop has one request in flight, and sends the next when that request
 * completes. The same seed gives all systems the same requests.
 */

import { OverloadedError } from "../src/base/errors.ts";
import { Prng } from "../src/base/prng.ts";
import { Items, assertItem, keyOf } from "./items.ts";

export interface System {
  /** Whether the system's values must be ASCII. */
  readonly isText?: boolean;
  /** The value; undefined if there is none. */
  get(key: string): Promise<Uint8Array | undefined>;
  put(key: string, value: Uint8Array): Promise<void>;
}

export type Workload = "a" | "b";

export interface Mix {
  /** A YCSB workload, or only gets or only puts. */
  readonly workload: Workload | "gets" | "puts";
  readonly keys: number;
  readonly seed: number;
  /** If given, each key has one writer: this tab writes every `of`th key, from `tab` on. */
  readonly writer?: { readonly tab: number; readonly of: number };
}

export interface Round extends Mix {
  readonly inFlight: number;
  readonly durationMs: number;
}

/** What one tab measured in a round. */
export interface Sample {
  /** The time from the first request to the last response. */
  readonly elapsedMs: number;
  /** The latency of each get and put in milliseconds, in order of completion. */
  readonly gets: readonly number[];
  readonly puts: readonly number[];
}

const READ_SHARE: Readonly<Record<Mix["workload"], number>> = { a: 0.5, b: 0.95, gets: 1, puts: 0 };
const LOADS_IN_FLIGHT = 256;

/** Calls `work` for each number in order, with up to `inFlight` concurrent calls. */
export async function forEach(
  numbers: readonly number[],
  inFlight: number,
  work: (number: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < numbers.length) await work(numbers[next++]!);
  };
  await Promise.all(Array.from({ length: inFlight }, loop));
}

/** Puts each key once. Puts that an overloaded system refuses are retried afterwards with less concurrency. */
export async function load(system: System, keys: readonly number[], inFlight = LOADS_IN_FLIGHT): Promise<void> {
  const items = Items.of(system);
  const refused: number[] = [];
  await forEach(keys, inFlight, (key) =>
    system.put(keyOf(key), items.next(key)).catch((error: unknown) => {
      if (!(error instanceof OverloadedError) || inFlight === 1) throw error;
      refused.push(key);
    }),
  );
  if (refused.length > 0) await load(system, refused, Math.ceil(inFlight / 2));
}

/** Each call of the returned function starts one request. */
export function requestsOf(
  system: System,
  { workload, keys, seed, writer }: Mix,
): () => { readonly reads: boolean; readonly answer: Promise<void> } {
  const random = Prng.fromNumber(seed);
  const items = Items.of(system);
  const { tab, of } = writer ?? { tab: 0, of: 1 };
  return () => {
    const reads = random.chance(READ_SHARE[workload]);
    const key = reads ? random.below(keys) : random.below(Math.floor(keys / of)) * of + tab;
    const answer = reads
      ? system.get(keyOf(key)).then((value) => assertItem(key, value))
      : system.put(keyOf(key), items.next(key));
    return { reads, answer };
  };
}

/** Rejects if a request fails or a get returns the wrong item, because a broken system's results are meaningless. */
export async function closedLoop(system: System, round: Round): Promise<Sample> {
  const request = requestsOf(system, round);
  const gets: number[] = [];
  const puts: number[] = [];
  const startedAt = performance.now();
  const loop = async (): Promise<void> => {
    for (let at = performance.now(); at < startedAt + round.durationMs;) {
      const { reads, answer } = request();
      await answer;
      const now = performance.now();
      (reads ? gets : puts).push(now - at);
      at = now;
    }
  };
  await Promise.all(Array.from({ length: round.inFlight }, loop));
  return { elapsedMs: performance.now() - startedAt, gets, puts };
}
