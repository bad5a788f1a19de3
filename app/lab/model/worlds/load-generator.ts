/**
 * A load generator: clients at random nodes read and write the keys of one bucket, at a given rate and from a seed.
 * They use the simulator's event queue, so a replay sends the same requests at the same times.
 *
 * The clients share their contexts: a put carries the merged context of all responses for its key, so most puts replace
 * the previous value. After a put reports siblings, the next request for that key is a read, because only a read
 * returns a context that covers them all. Failed requests are counted and not retried.
 *
 * Limits: those of the `load` action.
 */

import { Prng } from "../../../../src/base/prng.ts";
import { type Clock, joinClocks } from "../../../../src/core/dynamo/replica/dvvset.ts";
import type { Key, Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../../../../src/core/dynamo/protocol/message.ts";
import { keyChooser } from "../../../../src/sim/paper/figures/popular-keys.ts";
import type { LabAction } from "./actions.ts";

export type Load = Extract<LabAction, { do: "load" }>;
export type Answer = (result: ClientResult | undefined) => void;

const TICKS_PER_MS = 16;

/** What the clients need from their world. */
export interface LoadEnvironment {
  after(delayMs: Millis, run: () => void): void;
  /** The nodes that can accept requests. */
  callers(): readonly NodeId[];
  get(node: NodeId, key: Key, answer: Answer): void;
  put(node: NodeId, key: Key, value: string, context: Clock, answer: Answer): void;
  /** Called when the load's duration has elapsed. */
  over(): void;
}

export class LoadGenerator {
  readonly load: Load;
  readonly #env: LoadEnvironment;
  readonly #random: Prng;
  readonly #choose: () => number;
  /** The merged context of each key. The load's number of keys bounds the size of the map. */
  readonly #contexts = new Map<Key, Clock>();
  /** Keys with siblings that no client has read yet. */
  readonly #unread = new Set<Key>();
  #passedMs: Millis = 0;
  #stopped = false;
  readonly counts = { asked: 0, answered: 0, failed: 0 };

  /** Starts the load. The first request is sent after a random pause. */
  constructor(load: Load, env: LoadEnvironment) {
    this.load = load;
    this.#env = env;
    this.#random = Prng.fromNumber(load.seed);
    this.#choose = keyChooser(load.zipf ? "zipf" : "uniform", load.keys, this.#random.fork());
    this.#next();
  }

  /** Stops sending new requests. Requests in flight continue. */
  stop(): void {
    this.#stopped = true;
  }

  /**
   * Pauses are sampled uniformly from zero to twice the mean, in sixteenths of a millisecond. Unlike a distribution
   * based on logarithms, this gives identical results on every machine.
   */
  #next(): void {
    const meanTicks = Math.round((1_000 * TICKS_PER_MS) / this.load.perSecond);
    const gapMs = this.#random.below(2 * meanTicks + 1) / TICKS_PER_MS;
    const leftMs = this.load.forMs - this.#passedMs;
    this.#passedMs += gapMs;
    this.#env.after(Math.min(gapMs, leftMs), () => {
      if (this.#stopped) return;
      if (gapMs >= leftMs) {
        this.#stopped = true;
        this.#env.over();
        return;
      }
      this.#sendRequest();
      this.#next();
    });
  }

  #sendRequest(): void {
    const node = this.#random.pick(this.#env.callers());
    const key = `${this.load.bucket}/${this.#choose()}` as Key;
    const reads = this.#random.below(100) < this.load.readsPercent || this.#unread.has(key);
    if (node === undefined) return;
    this.counts.asked++;
    const answer = (result: ClientResult | undefined): void => this.#learn(key, result);
    if (reads) this.#env.get(node, key, answer);
    else this.#env.put(node, key, `${this.counts.asked}`, this.#contexts.get(key) ?? [], answer);
  }

  #learn(key: Key, result: ClientResult | undefined): void {
    const learnt = result?.outcome === "got" ? result.set.clock : result?.outcome === "put" ? result.clock : undefined;
    if (learnt === undefined) {
      this.counts.failed++;
      return;
    }
    this.counts.answered++;
    if (result?.outcome === "got") this.#unread.delete(key);
    else if (result?.outcome === "put" && result.siblings > 1) this.#unread.add(key);
    this.#contexts.set(key, joinClocks(this.#contexts.get(key) ?? [], learnt));
  }
}
