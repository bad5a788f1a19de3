/**
 * Answers the requests of DynamoDB's protocol through a store. The SDK's handler in a page and the server's endpoint
 * both use it. The node that serves a request evaluates it (`core/dynamodb`); the gateway routes it and waits.
 *
 * An SDK sends the same invocation id with every attempt of a call. The operation id is derived from it, so the leader
 * applies the write once. SDKs use up their attempts in less time than an election takes, so the gateway waits instead.
 *
 * Limits: the replies of the last RECENT_MAX writes are kept, up to RECENT_LENGTH_MAX characters in all.
 */

import type { Store } from "../api.ts";
import { toHex } from "../../base/bytes.ts";
import { hash52 } from "../../base/hash52.ts";
import { md5Of } from "../../base/md5.ts";
import { DynamoDbError } from "../../core/dynamodb/errors.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { DynamoDbCall, DynamoDbReply, TableRequest, TableReport } from "../../core/tables/table-request.ts";
import { extensionHost } from "../store/extension-host.ts";
import { INTERNALS, type StoreInternals } from "../store/internals.ts";
import type { StoreHost } from "../store/parts.ts";
import { ArchiveCalls } from "../store/point-in-time/archive-calls.ts";
import { type Outcome, TableSender } from "../store/tables/table-sender.ts";
import { backupReply, isBackupCall, withRestorableTimes } from "./backups.ts";
import { callOf, hasEmptyReply, hasToken, isRead, sourceOf } from "./calls.ts";
import { type DynamoDbResponse, type Failure, errorOf, guestRefusal, replyLost, responseOf } from "./responses.ts";
import type { Deadline } from "../../host/driver/time-limit.ts";
import { SeenWrites } from "./seen-writes.ts";

const TIMEOUT_MS: Millis = 10_000;
/** A write that is sent with less time left would only end with an unknown outcome. */
const ATTEMPT_MS_MIN: Millis = 750;
const RECENT_MAX = 16_384;
const RECENT_LENGTH_MAX = 16 * 1_048_576;

const textEncoder = new TextEncoder();

export interface DynamoDbRequest {
  /** With lower-case names. */
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: string | Uint8Array;
  readonly timeoutMs?: Millis | undefined;
  readonly enforceCapacity?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface Limits {
  readonly end: Deadline;
  readonly signal: AbortSignal | undefined;
}

type Failed = { readonly failure: Failure; readonly mayTakeEffect: boolean };
type Result = Outcome<"dynamodb"> | Failed;

export class Gateway {
  readonly #host: StoreHost;
  readonly #over: AbortSignal;
  readonly #sender: TableSender;
  readonly #seen: SeenWrites;
  /** The last attempt of each recent write, oldest first. The log drops large replies after a few further writes. */
  readonly #recent = new Map<string, { readonly result: Promise<Result | undefined>; length: number }>();
  #recentLength = 0;
  /** An index that is known to be committed. */
  #committed = 0;
  /** Eventual reads include the log up to here. Undefined until a leader has replied. */
  #floor: Pick<TableReport, "era" | "index"> | undefined;
  readonly #requestPrefix: string;
  #requests = 0;

  constructor(store: Store, seen = new SeenWrites()) {
    this.#over = extensionHost(store, "dynamodbConfig").over;
    [this.#host] = (store as Store & { readonly [INTERNALS]: StoreInternals })[INTERNALS];
    this.#sender = new TableSender(this.#host);
    this.#seen = seen;
    this.#requestPrefix = toHex(this.#host.parts().random(10));
  }

  /** Rejects only if `signal` aborts. */
  async answer(request: DynamoDbRequest): Promise<DynamoDbResponse> {
    const requestId = this.#requestPrefix + (++this.#requests).toString(16).padStart(12, "0");
    const reply = await this.#reply(request).catch((error: unknown) => {
      if (error instanceof DynamoDbError) return error.reply;
      throw error;
    });
    return responseOf(reply, requestId);
  }

  async #reply(request: DynamoDbRequest): Promise<DynamoDbReply> {
    const { headers, body, signal, enforceCapacity } = request;
    const header = (name: string) => (typeof headers[name] === "string" && headers[name]) || undefined;
    const plain = callOf(header("x-amz-target"), body);
    const call = enforceCapacity === true ? { ...plain, isMetered: true } : plain;
    if (this.#host.guest() !== undefined) throw guestRefusal();
    if (call.action === "DescribeEndpoints") {
      const endpoint = { Address: header("host") ?? header(":authority"), CachePeriodInMinutes: 1_440 };
      return { isError: false, body: JSON.stringify({ Endpoints: [endpoint] }) };
    }
    const limits = { end: this.#sender.endOf(request, TIMEOUT_MS), signal };
    const invocation = header("amz-sdk-invocation-id");
    if (isBackupCall(call))
      return backupReply(call, this.#archives(request, invocation && operationOf(invocation, call)));
    const isFirst = /\battempt=1\b/.test(header("amz-sdk-request") ?? "");
    const result = await (isRead(call)
      ? this.#read(call, limits)
      : invocation === undefined
        ? this.#write(call, toHex(this.#host.parts().random(16)), undefined, limits)
        : this.#writeOnce(call, operationOf(invocation, call), isFirst, limits));
    if ("failure" in result) {
      if (!result.mayTakeEffect) throw errorOf(result.failure, "none");
      throw errorOf(result.failure, invocation !== undefined || hasToken(call) ? "retry-is-safe" : "retry-is-unsafe");
    }
    const { isError, body: text = !isError && hasEmptyReply(call) ? "{}" : undefined } = result;
    if (text === undefined) throw replyLost(isError);
    if (!isError && /^(Tag|Untag)Resource$/.test(call.action)) return { isError, body: "" };
    if (isError || !call.action.endsWith("ContinuousBackups")) return { isError, body: text };
    return { isError, body: await withRestorableTimes(call, text, this.#archives(request)) };
  }

  #archives({ timeoutMs = TIMEOUT_MS, signal }: DynamoDbRequest, id = toHex(this.#host.parts().random(16))) {
    return new ArchiveCalls(this.#sender, id, { timeoutMs, signal });
  }

  async #read(call: DynamoDbCall, limits: Limits): Promise<Result> {
    const requestOf = (isEventual: boolean): TableRequest => {
      return { kind: "dynamodb-read", ...call, isEventual, atLeast: this.#floor?.index ?? 0 };
    };
    const source = sourceOf(call);
    // A replica that has just started may not know which of its entries are committed until it hears from a leader.
    if (source === "leader-first" || (source === "any" && this.#floor === undefined)) {
      const end = limits.end.part((leftMs) => leftMs / 2);
      const result = await this.#send(requestOf(false), { ...limits, end });
      if (!("failure" in result) || result.failure.code === "throttled") return result;
    }
    for (;;) {
      const result = await this.#send(requestOf(source !== "leader"), limits);
      if (!("failure" in result)) return result;
      if (!(await this.#waitsAfter(result, limits))) return { ...result, mayTakeEffect: false };
    }
  }

  /** The attempts of a call run one after another, so that each knows how the previous one ended. */
  #writeOnce(call: DynamoDbCall, operation: string, isFirst: boolean, limits: Limits): Promise<Result> {
    const attempt = async (before: Result | undefined): Promise<Result> => {
      if (before !== undefined && !("failure" in before)) return before;
      const isNew = before?.mayTakeEffect === false;
      const seen = isNew ? undefined : this.#seen.sinceOf(operation);
      const lost = isNew || isFirst ? undefined : this.#seen.lostSince;
      if (seen === undefined) this.#seen.add(operation, this.#committed);
      const earlier = lost === undefined ? seen : Math.min(lost, seen ?? lost);
      const result = await this.#write(call, operation, earlier, limits);
      // An attempt that this gateway never saw may have gone to another server.
      const mayHaveMissed = before === undefined && !isFirst;
      return "failure" in result && mayHaveMissed ? { ...result, mayTakeEffect: true } : result;
    };
    const previous = this.#recent.get(operation)?.result;
    const result = previous === undefined ? attempt(undefined) : previous.then(attempt);
    this.#remember(operation, result);
    return result;
  }

  /** `earlier` is the `since` of earlier attempts, if any of them may have been applied. */
  async #write(call: DynamoDbCall, operation: string, earlier: number | undefined, limits: Limits): Promise<Result> {
    let since = earlier ?? this.#committed;
    for (let mayTakeEffect = earlier !== undefined; ;) {
      const result = await this.#send({ kind: "dynamodb-write", ...call, operation, since }, limits);
      if (!("failure" in result)) return result;
      const { failure } = result;
      mayTakeEffect ||= result.mayTakeEffect;
      if (failure.code === "forgotten" && !mayTakeEffect) {
        // The write is new, and only the gateway's index was stale.
        since = this.#committed = failure.index;
        this.#seen.add(operation, since);
      } else if (!(await this.#waitsAfter(result, limits))) return { failure, mayTakeEffect };
    }
  }

  async #send(request: TableRequest, { signal, end }: Limits): Promise<Result> {
    let wasOpen = false;
    try {
      signal?.throwIfAborted();
      this.#host.assertOpen();
      wasOpen = true;
      const result = (await this.#sender.send(request, signal, end)) as Outcome<"dynamodb" | "failed">;
      if (result.outcome === "failed") {
        const { failure } = result;
        return { failure, mayTakeEffect: "mayTakeEffect" in failure && failure.mayTakeEffect };
      }
      this.#onReport(result.report);
      return result;
    } catch (error) {
      if (signal?.aborted === true) throw error;
      // Only the first sentence is kept, because the rest is advice for the store's own API.
      const [message = ""] = (error instanceof Error ? error.message : String(error)).split(/\.(?: |$)/);
      return { failure: { code: "stopped", message }, mayTakeEffect: wasOpen };
    }
  }

  /** Pauses and returns true if the request should be sent again. Tables fail early while voters are reconnecting. */
  async #waitsAfter({ failure }: Failed, { end }: Limits): Promise<boolean> {
    const { code } = failure;
    // Waiting frees no space, and the last attempt could be too short to learn the cause again.
    if (code === "no-majority" && failure.failedDisk?.isFull === true) return false;
    // A store that is not closed throws while its page is being restored, or if it cannot load the code for tables.
    const isTransient = code === "stopped" ? !this.#over.aborted : code === "no-majority" || code === "not-ready";
    if (!isTransient) return false;
    if (end.leftMs < ATTEMPT_MS_MIN) return false;
    await this.#sender.pause();
    return true;
  }

  #onReport({ era, index, proof }: TableReport): void {
    if (proof === "copy") return;
    this.#committed = index;
    // A recovery begins a new era, whose log may be shorter.
    if (this.#floor?.era !== era || (proof === "log" && index > this.#floor.index)) this.#floor = { era, index };
  }

  #remember(operation: string, attempt: Promise<Result>): void {
    const forget = (key: string): void => {
      this.#recentLength -= this.#recent.get(key)?.length ?? 0;
      this.#recent.delete(key);
    };
    const weigh = (result: Result): Result => {
      if (this.#recent.get(operation) !== entry) return result;
      this.#recentLength += entry.length = "failure" in result ? 0 : (result.body?.length ?? 0);
      if (this.#recent.size <= RECENT_MAX && this.#recentLength <= RECENT_LENGTH_MAX) return result;
      // Evict in batches, because a Map is slow to find its first entry after many deletes.
      for (const oldest of this.#recent.keys())
        if (this.#recent.size > 0.9 * RECENT_MAX || this.#recentLength > 0.9 * RECENT_LENGTH_MAX) forget(oldest);
        else break;
      return result;
    };
    const entry = { result: attempt.then(weigh, () => void forget(operation)), length: 0 };
    forget(operation);
    this.#recent.set(operation, entry);
  }
}

/** The body is included, so that a client that reuses an invocation id for another write does not lose that write. */
function operationOf(invocation: string, { action, body }: DynamoDbCall): string {
  return toHex(md5Of(textEncoder.encode(`${invocation} ${action} ${hash52(body)}`)));
}
