/**
 * Lets an erasure wait for the calls that may still store a copy of a value that it has deleted, on any linked server.
 *
 * The erasing server puts a numbered question into its report to the other servers. For as long as it is there, each of
 * them repeats the number in its own report, and lists the keys of its running calls. An answer was therefore made
 * after the deletes, and a call that starts later reads those.
 *
 * Limits: a server with more than LISTED_MAX such calls does not answer until some have ended.
 */

import { setTimeout as pause } from "node:timers/promises";
import { isInBucket } from "../../base/spellings.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { StoreHost } from "../../client/store/parts.ts";
import type { CallsReport, PeerReport } from "../node/server-report.ts";
import type { Consumer } from "./consumer.ts";
import { hashOf } from "./receipts.ts";

const POLL_MS = 50;
/** A report has room for 65,536 characters. */
const LISTED_MAX = 4_096;

/** Two keys with the same short hash only make an erasure wait for a call that does not concern it. */
const shortHashOf = (key: Key): string => hashOf(key).slice(0, 8);

interface Parts {
  readonly host: StoreHost;
  readonly consumers: readonly Consumer[];
  /** The latest report of each linked server. */
  reports(): ReadonlyMap<NodeId, PeerReport>;
  sendReport(): void;
}

export class RunningCalls {
  readonly #parts: Parts;
  #asked = 0;
  #waits = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get report(): CallsReport {
    const asks = this.#waits > 0 ? this.#asked : undefined;
    const questions = [...this.#parts.reports()].flatMap(([node, { calls }]) =>
      calls?.asks === undefined ? [] : [[node, calls.asks] as const],
    );
    if (questions.length === 0) return { asks };
    const keys = this.#parts.consumers.flatMap((consumer) => consumer.keysInUse());
    if (keys.length > LISTED_MAX) return { asks };
    return { asks, answers: Object.fromEntries(questions), running: keys.map(shortHashOf) };
  }

  /** Resolves once the calls for earlier states of these keys have ended or timed out. */
  async await(keys: readonly Key[], signal: AbortSignal | undefined): Promise<void> {
    const question = ++this.#asked;
    this.#waits++;
    try {
      this.#parts.sendReport();
      await Promise.all(this.#parts.consumers.map((consumer) => this.#awaitOf(consumer, keys, question, signal)));
    } finally {
      this.#waits--;
    }
  }

  async #awaitOf(consumer: Consumer, all: readonly Key[], question: number, signal: AbortSignal | undefined) {
    const [{ host }, { name, reaction }] = [this.#parts, consumer];
    // A call that passes its own signal does not wait for itself.
    const keys = all.filter((key) => isInBucket(key, reaction.bucket) && !consumer.isCaller(key, signal));
    if (keys.length === 0) return;
    const endsAt = performance.now() + reaction.timeoutMs;
    const waitWhile = async (goesOn: () => boolean): Promise<void> => {
      while (performance.now() < endsAt && goesOn()) {
        await pause(POLL_MS);
        signal?.throwIfAborted();
      }
    };
    const hashes = new Set(keys.map(shortHashOf));
    const others = () => [...this.#parts.reports().values()].filter(({ reactions }) => reactions?.includes(name));
    const mayRun = ({ calls }: PeerReport): boolean =>
      calls !== undefined &&
      ((calls.answers?.[host.parts().node] ?? 0) < question ||
        calls.running?.some((hash) => hashes.has(hash)) === true);
    await waitWhile(() => consumer.keysInUse().some((key) => hashes.has(shortHashOf(key))));
    await waitWhile(() => others().some(mayRun));
  }
}
