/**
 * Sends a store's table requests to its node. It gives writes their operation ids, reopens this browser's closed tabs
 * if they hold missing votes, and converts failures into errors.
 */

import type { RequestOptions } from "../../api.ts";
import { NotReadyError } from "../../../base/errors.ts";
import { plainCopy } from "../../../base/plain-copy.ts";
import { defaultConfig } from "../../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import { writesItems } from "../../../core/tables/request-kinds.ts";
import type {
  TableRequest,
  TableFailure,
  TableResult,
  TableSettings,
  VoteCount,
} from "../../../core/tables/table-request.ts";
import { forGuest } from "../../../host/driver/guest-errors.ts";
import { Deadline, wholeMs } from "../../../host/driver/time-limit.ts";
import type { StoreHost } from "../parts.ts";
import { OperationIds } from "./operation-ids.ts";
import { knownRefusal } from "./table-denials.ts";
import { tableError } from "./table-errors.ts";

const RETRY_MS: Millis = 250;

export type Outcome<Name> = Extract<TableResult, { outcome: Name }>;
export type WriteOptions = RequestOptions & { readonly operation?: unknown };

export class TableSender {
  readonly operations: OperationIds;
  readonly #host: StoreHost;

  constructor(host: StoreHost) {
    this.#host = host;
    this.operations = new OperationIds((bytes) => host.parts().random(bytes));
  }

  /** Sends the request that `requestOf` makes for an operation id, which is `options.operation` or a new one. */
  async write<Name extends "written" | "dynamodb">(
    options: WriteOptions,
    end: Deadline,
    requestOf: (id: { readonly operation: string; readonly since: number }) => TableRequest,
  ): Promise<Outcome<Name>> {
    this.operations.onRoutes(this.#host.driver().tables?.routesIndex ?? 0);
    const begun = this.operations.begin(options.operation);
    const request = requestOf({ operation: begun.operation, since: begun.since });
    const result = await this.send(request, options.signal, end);
    if (result.outcome !== "failed") {
      const { group, index } = (result as Outcome<"written" | "dynamodb">).report;
      if (group === undefined) this.operations.onApplied(begun, index);
      return result as Outcome<Name>;
    }
    const { failure } = result;
    // An earlier call with this operation id may still be on its way to the leader.
    if (failure.code === "throttled" && !begun.isNew) throw tableError({ ...failure, mayTakeEffect: true }, request);
    if ("mayTakeEffect" in failure && !failure.mayTakeEffect) {
      this.operations.onNotApplied(begun);
      if (failure.code === "forgotten" && begun.isNew) {
        // The write is new, and only this store's index was stale, for example after a long pause. Retry.
        this.operations.onCommitted(failure.index);
        return this.write(options, end, requestOf);
      }
    }
    throw this.#errorOf(plainCopy(failure), request);
  }

  /**
   * `since` keeps a delayed attempt from undoing a later drop or change of settings. While the call is still open,
   * applying the settings again is harmless, so a forgotten operation is simply repeated.
   */
  async define(table: string, settings: TableSettings, options: RequestOptions): Promise<void> {
    const end = this.endOf(options);
    for (let isInDoubt = false; ;) {
      const { operation, since } = this.operations.begin(undefined);
      const request = { kind: "define", table, settings, operation, since } as const;
      const result = await this.send(request, options.signal, end);
      if (result.outcome !== "failed") return;
      const failure = plainCopy(result.failure);
      if (failure.code === "no-majority" && isInDoubt) throw tableError({ ...failure, mayTakeEffect: true }, request);
      if (failure.code !== "forgotten") throw this.#errorOf(failure, request);
      isInDoubt ||= failure.mayTakeEffect;
      this.operations.onCommitted(failure.index);
    }
  }

  async ask<Name extends TableResult["outcome"]>(
    request: TableRequest,
    options: RequestOptions,
    end = this.endOf(options),
  ): Promise<Outcome<Name>> {
    const result = await this.send(request, options.signal, end);
    if (result.outcome === "failed") throw this.#errorOf(plainCopy(result.failure), request);
    // The kind of the request decides the kind of its answer.
    return result as Outcome<Name>;
  }

  #errorOf(failure: TableFailure, request: TableRequest): Error {
    const guest = this.#host.guest();
    const error = tableError(failure, request, guest);
    return guest ? forGuest(error, this.#host.driver().isLinked) : error;
  }

  /** Retries within the timeout while this page reopens closed tabs that hold missing votes. */
  async send(request: TableRequest, signal: AbortSignal | undefined, end: Deadline): Promise<TableResult> {
    const guest = this.#host.guest();
    if (guest?.doubt?.isHolding === true && writesItems(request))
      await guest.doubt.hold({ signal, timeoutMs: wholeMs(end.leftMs) }, () => Promise.resolve());
    this.#host.assertOpen();
    const driver = this.#host.driver();
    const refusal = guest && knownRefusal(guest, request);
    if (refusal !== undefined) throw refusal;
    // Errors keep naming the caller's operation id, because a generated id contains the index that a retry needs.
    const sent =
      guest && writesItems(request) ? { ...request, operation: guest.operation(request.operation) } : request;
    const send = () => driver.table(sent, Math.max(0, end.leftMs), signal, end.limitMs);
    let result = await send();
    while (result.outcome === "failed") {
      const { failure } = result;
      if (failure.code !== "no-majority" || (await this.openSpares(failure, end)).length === 0) return result;
      result = await send().then(
        (next) => (failure.mayTakeEffect ? stillInDoubt(failure, next) : next),
        (error: unknown) => {
          throw error instanceof NotReadyError ? tableError(plainCopy(failure), request) : error;
        },
      );
    }
    // `since` is always an index of group 0, even for a partitioned table.
    if ("report" in result && result.report.group === undefined) this.operations.onCommitted(result.report.index);
    return result;
  }

  /** The caller's `timeoutMs` is final. Without one, the request ends after `silenceMs` without progress. */
  endOf(
    { timeoutMs }: { readonly timeoutMs?: Millis | undefined },
    silenceMs = defaultConfig.requestTimeoutMs,
  ): Deadline {
    const { clock } = this.#host.parts();
    const clocks = { now: () => clock.now(), after: clock.after.bind(clock), silence: this.#host.driver().silence };
    return new Deadline(clocks, timeoutMs ?? Infinity, timeoutMs === undefined ? silenceMs : Infinity);
  }

  /**
   * Returns the open spare nodes, after a short pause for their links to come up. Returns none if the deadline is too
   * close, but the nodes still open in the background.
   */
  async openSpares(votes: VoteCount, end: Deadline): Promise<readonly NodeId[]> {
    const { clock } = this.#host.parts();
    const opening = this.#host.spareSeats().then((spares) => spares?.open(votes) ?? []);
    const leftMs = end.leftMs - RETRY_MS;
    if (leftMs <= 0) return [];
    let cancel = (): void => undefined;
    const late = new Promise<NodeId[]>((resolve) => (cancel = clock.after(leftMs, () => resolve([]))));
    const spares = await Promise.race([opening, late]).finally(cancel);
    if (spares.length > 0) await this.pause();
    return spares;
  }

  pause(ms = RETRY_MS): Promise<void> {
    return new Promise((resolve) => void this.#host.parts().clock.after(ms, resolve));
  }
}

/**
 * If the first attempt may have taken effect, a failed retry must not claim that nothing was written, unless the leader
 * has decided the operation.
 */
function stillInDoubt(first: TableFailure, next: TableResult): TableResult {
  if (next.outcome !== "failed") return next;
  const { failure } = next;
  if ("mayTakeEffect" in failure) return { ...next, failure: { ...failure, mayTakeEffect: true } };
  return ["overloaded", "not-ready"].includes(failure.code) ? { ...next, failure: first } : next;
}
