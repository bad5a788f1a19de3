/**
 * Chooses where a partition splits: where its load or its data is divided most evenly (DynamoDB paper, 4.4). The items
 * of one partition key are never separated.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { hashIn } from "../rows/address.ts";
import { type Row, rowWeight } from "../rows/entry.ts";
import type { GroupHost } from "../group-host.ts";

const WINDOW_MS = 10_000;
/** After this long without a request, the load has stopped, and a split would relieve nothing. */
const IDLE_MS = 2_000;
const SAMPLES_MAX = 128;
/** A split must move at least this share of the load or the data to its smaller side. */
const LOAD_SHARE_MIN = 0.25;
const DATA_SHARE_MIN = 0.1;
/** Keys count as sequential if this share of them lies beyond the key that was sampled half a window earlier. */
const SEQUENTIAL_SHARE = 0.9;

type Weighted = readonly [hash: string, weight: number];

/** `sorted` is in hash order. Returns the first hash of the upper side. */
function evenestPoint(sorted: readonly Weighted[], shareMin: number): string | undefined {
  const total = sorted.reduce((sum, [, weight]) => sum + weight, 0);
  let [below, best] = [0, shareMin * total];
  let point: string | undefined;
  for (const [i, [hash, weight]] of sorted.entries()) {
    const smaller = Math.min(below, total - below);
    if (smaller >= best && hash !== sorted[i - 1]?.[0]) [best, point] = [smaller, hash];
    below += weight;
  }
  return point;
}

export function pointBySize(items: Iterable<Row>, bytesMax: number): string | undefined {
  const sorted = Array.from(items, (row): Weighted => [hashIn(row[0]), rowWeight(row)]);
  const bytes = sorted.reduce((sum, [, weight]) => sum + weight, 0);
  return bytes > bytesMax ? evenestPoint(sorted, DATA_SHARE_MIN) : undefined;
}

function isSequential(keys: readonly string[]): boolean {
  const half = keys.length >> 1;
  const shareOf = (holds: (earlier: string, later: string) => boolean): number =>
    keys.slice(0, half).filter((key, i) => holds(key, keys[i + half]!)).length / half;
  return (
    Math.max(
      shareOf((a, b) => a < b),
      shareOf((a, b) => a > b),
    ) >= SEQUENTIAL_SHARE
  );
}

/** Pads the numbers in a string, so that "order-9" sorts before "order-10". */
function partitionKeyIn(address: string): string {
  const part = address.split("\0")[1]!.slice(hashIn(address).length);
  return part.startsWith("s") ? part.replace(/\d+/g, (digits) => digits.padStart(20, "0")) : part;
}

/** Keeps a uniform sample of the requested addresses (reservoir sampling). Requests drive it, so it needs no timer. */
export class LoadSampler {
  readonly #host: Pick<GroupHost, "now" | "random">;
  #startedAt: Millis = 0;
  #recordedAt: Millis = 0;
  #seen = 0;
  #load = 0;
  /** In the order of their arrival. */
  #samples: (readonly [address: string, weight: number])[] = [];

  constructor(host: Pick<GroupHost, "now" | "random">) {
    this.#host = host;
  }

  get isIdle(): boolean {
    return this.#host.now - this.#recordedAt > IDLE_MS;
  }

  record(address: string, weight: number): void {
    if (this.#seen++ === 0) this.#startedAt = this.#host.now;
    this.#recordedAt = this.#host.now;
    this.#load += weight;
    const replaced = this.#seen > SAMPLES_MAX ? this.#host.random(this.#seen) : this.#samples.length;
    if (replaced >= SAMPLES_MAX) return;
    this.#samples.splice(replaced, 1);
    this.#samples.push([address, weight]);
  }

  reset(): void {
    [this.#seen, this.#load, this.#samples] = [0, 0, []];
  }

  /** Ends the window if it is over, and returns a split point if a split would relieve the partition. */
  takePoint(writesPerSecond: number): string | undefined {
    const [elapsedMs, load, samples] = [this.#host.now - this.#startedAt, this.#load, this.#samples];
    if (this.#seen === 0 || elapsedMs < WINDOW_MS || this.isIdle) return undefined;
    this.reset();
    if ((1_000 * load) / elapsedMs < writesPerSecond) return undefined;
    // Sequential keys are not requested again, so the sample says nothing about where the load will be.
    const addresses = samples.map(([address]) => address);
    if (isSequential(addresses) || isSequential(addresses.map(partitionKeyIn))) return undefined;
    const weighted = samples.map(([address, weight]): Weighted => [hashIn(address), weight]);
    return evenestPoint(
      weighted.sort(([a], [b]) => (a < b ? -1 : 1)),
      LOAD_SHARE_MIN,
    );
  }
}
