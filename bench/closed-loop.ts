/**
 * The load: YCSB's workload A (half reads, half updates of whole items) or B (95 of 100 requests are reads).
 * All keys are equally likely.
 *
 * It runs in closed loops, side by side. Each has one request under way, and sends the next when that is
 * answered. The same seed gives all systems the same requests.
 */

import { OverloadedError } from "../src/base/errors.ts";
import { Prng } from "../src/base/prng.ts";
import { Items, assertItem, keyOf } from "./items.ts";

export interface System {
  /** Its values must be ASCII. */
  readonly isText?: boolean;
  /** The value; undefined if there is none. */
  get(key: string): Promise<Uint8Array | undefined>;
  put(key: string, value: Uint8Array): Promise<void>;
}

export type Workload = "a" | "b";

export interface Mix {
  /** Or one kind of request alone. */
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
  /** From the first request to the last answer. */
  readonly elapsedMs: number;
  /** Milliseconds of each get and put, in the order of the answers. */
  readonly gets: readonly number[];
  readonly puts: readonly number[];
}

const READ_SHARE: Readonly<Record<Mix["workload"], number>> = { a: 0.5, b: 0.95, gets: 1, puts: 0 };
const LOADS_IN_FLIGHT = 256;

/** Calls `work` for all numbers in their order, with this many calls under way. */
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

/** Puts each of the keys once. Those that an overloaded system refuses are put afterwards, fewer at a time. */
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

/** Rejects if a request fails or a get does not return its item: the figures of a broken system mean nothing. */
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
