/**
 * Counts and times the bucket requests that the server answers for other nodes, by pairing each request on a link with
 * its reply. The node's own statistics do not suffice: they cover only the calls of `server.store`, which the command
 * never makes. Requests and replies are decoded a second time, so the meter runs only with `metrics`.
 *
 * Limit: WAITING_MAX requests without a reply. A request that never gets one is not counted.
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import { TabringError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import { decodeMessage, kindOfMessage } from "../../host/wire/codec.ts";
import { type Labels, type Metric, type Sample, counter, histogram } from "./text-format.ts";

const WAITING_MAX = 16_384;
const BOUNDS_SECONDS = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, Infinity];

const GET_FAILURES = ["quorum", "not-ready", "overloaded", "storage", "denied"];
const PUT_FAILURES = [...GET_FAILURES, "too-many-siblings", "operation-reused", "too-old"];
const REPLIES: ReadonlySet<string> = new Set(["coordinate-reply", "replica-get-reply", "replica-put-reply"]);

class Series {
  readonly labels: Labels;
  /** Starts with every reason at zero, because `rate()` cannot see the first increase of a series that is new. */
  readonly failures: Map<string, number>;
  /** For each bound, the number of requests that took at most that long. */
  readonly within = BOUNDS_SECONDS.map(() => 0);
  seconds = 0;

  constructor(operation: string, role: string, reasons: readonly string[]) {
    this.labels = { operation, role };
    this.failures = new Map(reasons.map((reason) => [reason, 0]));
  }

  get count(): number {
    return this.within.at(-1)!;
  }

  add(seconds: number, failure: string | undefined): void {
    this.seconds += seconds;
    for (const [i, bound] of BOUNDS_SECONDS.entries()) if (seconds <= bound) this.within[i]!++;
    if (failure !== undefined) this.failures.set(failure, (this.failures.get(failure) ?? 0) + 1);
  }
}

export class RequestMeter {
  readonly #series: ReadonlyMap<string, Series> = new Map([
    ["coordinate-get", new Series("get", "coordinator", GET_FAILURES)],
    ["coordinate-put", new Series("put", "coordinator", PUT_FAILURES)],
    ["replica-get", new Series("get", "replica", ["storage"])],
    ["replica-put", new Series("put", "replica", ["refused"])],
  ]);
  /** By peer and request id, oldest first. */
  readonly #waiting = new BoundedMap<string, { readonly series: Series; readonly sinceMs: number }>(WAITING_MAX);

  onReceived(peer: NodeId, bytes: Uint8Array): void {
    const series = this.#series.get(kindOfMessage(bytes) ?? "");
    const message = series && decoded(bytes);
    if (series === undefined || message === undefined || !("request" in message)) return;
    this.#waiting.set(`${peer} ${message.request}`, { series, sinceMs: performance.now() });
  }

  onSent(peer: NodeId, bytes: Uint8Array): void {
    const message = REPLIES.has(kindOfMessage(bytes) ?? "") ? decoded(bytes) : undefined;
    if (message === undefined || !("request" in message)) return;
    const name = `${peer} ${message.request}`;
    const waiting = this.#waiting.get(name);
    this.#waiting.delete(name);
    waiting?.series.add((performance.now() - waiting.sinceMs) / 1_000, failureOf(message));
  }

  get metrics(): Metric[] {
    const all = [...this.#series.values()];
    return [
      counter(
        "tabring_requests_total",
        "Bucket requests of other nodes that this server has answered, including failures. A delete is a put.",
        all.map(({ count, labels }) => [count, labels]),
      ),
      counter(
        "tabring_request_failures_total",
        "Bucket requests of other nodes that this server has answered with a failure.",
        all.flatMap(({ failures, labels }) => [...failures].map(([reason, n]): Sample => [n, { ...labels, reason }])),
      ),
      histogram(
        "tabring_request_duration_seconds",
        "Time from the arrival of a bucket request to its reply.",
        all.flatMap(({ within, seconds, count, labels }): Sample[] => [
          ...BOUNDS_SECONDS.map((bound, i): Sample => {
            const le = bound === Infinity ? "+Inf" : String(bound);
            return [within[i]!, { ...labels, le }, "_bucket"];
          }),
          [seconds, labels, "_sum"],
          [count, labels, "_count"],
        ]),
      ),
    ];
  }
}

/** The driver reports a malformed message when it decodes it. */
function decoded(bytes: Uint8Array): Message | undefined {
  try {
    return decodeMessage(bytes).message;
  } catch (error) {
    if (error instanceof TabringError) return undefined;
    throw error;
  }
}

function failureOf(reply: Message): string | undefined {
  if (reply.kind === "replica-get-reply") return reply.outcome === "failed" ? "storage" : undefined;
  if (reply.kind === "replica-put-reply") return reply.outcome === "refused" ? "refused" : undefined;
  if (reply.kind !== "coordinate-reply" || reply.result.outcome !== "failed") return undefined;
  // The client sends the put again with the lent dot, so nothing has failed.
  return reply.result.failure.code === "lent" ? undefined : reply.result.failure.code;
}
