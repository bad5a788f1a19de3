/** The store's requests as its buckets use them: with options that are already validated, and with a deadline. */

import type { GetOptions, GetResult, PutResult } from "../api.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult, ClientWrite } from "../../core/dynamo/protocol/message.ts";
import type { Timing } from "../../host/driver/silence-clock.ts";
import type { Deadline } from "../../host/driver/time-limit.ts";
import type { PlanOptions } from "./draft.ts";
import type { Restamped } from "./write-stamps.ts";
import type { ExpiryTimes } from "../values/expiry.ts";
import type { GuestSupport } from "./guest-support.ts";
import type { OperationIds } from "../values/operation-ids.ts";

export type Got = Omit<Extract<ClientResult, { outcome: "got" }>, "outcome">;
export type Acknowledged = Omit<Extract<ClientResult, { outcome: "put" }>, "outcome">;

/** The write parameters that only the store sets, never the caller; see `ClientWrite`. */
export interface WriteTerms {
  readonly at: Millis;
  readonly siblingsMax?: number | undefined;
}

/** All requests of one call share its time limit. */
export interface Timed {
  /** The call's deadline. It takes the place of `timeoutMs`. */
  readonly endsAt?: Deadline | undefined;
  /** How long to wait after an overload, for a call whose many retries would crowd out the page's other requests. */
  readonly retryMs?: (() => Millis) | undefined;
  /** The request belongs to a long bulk call that leaves room for other tasks; see `buckets/task-gate.ts`. */
  readonly isGated?: boolean | undefined;
}

/** A place in a key's queue of calls; see `KeyQueues.reserveTurn`. */
export interface Turn {
  /** Like `KeyQueues.inTurn`. May be called several times. */
  run<Result>(endsAt: Deadline | undefined, work: () => Promise<Result>): Promise<Result>;
  /** Lets the next call go on. */
  release(): void;
}

export type ReadOptions = GetOptions & Timed;

/** The validated options of a write, plus the fields that the store adds. */
export interface WriteOptions extends PlanOptions, Timed {
  /** The caller supplied `operation`, so the id may already have been used for a different write. */
  readonly isCallersId?: boolean;
  /** A lent actor, whose earlier dots the context covers; see `borrowed-dots.ts`. */
  readonly actor?: ClientWrite["actor"];
  readonly finds?: DeleteFinds | undefined;
  /** The write follows a quorum's answer, so an old context needs no further read. */
  readonly isChecked?: boolean | undefined;
}

export interface SendOptions extends Timed, Pick<WriteOptions, "isCallersId" | "isChecked"> {
  readonly timeoutMs?: Millis | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The node that should coordinate. */
  readonly prefer?: NodeId | undefined;
  readonly restamped?: Restamped | undefined;
}

export interface RequestHost {
  /** `read`, and then `resultOf`. */
  get(key: string, options: ReadOptions): Promise<GetResult>;
  read(key: Key, options: ReadOptions): Promise<Got>;
  resultOf(key: Key, got: Got): GetResult;
  /** `prepare`, and then `send`. `value` is null for a delete. The store keeps the bytes without copying them. */
  put(key: string, value: Uint8Array | null, options: WriteOptions, terms: WriteTerms): Promise<PutResult>;
  /** Throws if the write is not valid. */
  prepare(
    key: Key,
    value: Uint8Array | null,
    options: WriteOptions,
    terms: WriteTerms,
  ): { readonly write: ClientWrite; readonly prefer: NodeId | undefined };
  send(key: Key, write: ClientWrite, options: SendOptions): Promise<Acknowledged>;
  /** Undefined unless the store is a guest. */
  guest(): GuestSupport | undefined;
  ids(): OperationIds;
  self(): NodeId;
  now(): Millis;
  /** Stands still while a slow link makes progress. Default timeouts are measured by it. */
  readonly silence: Timing;
  /** The wall clock, which timestamps writes. */
  wall(): Millis;
  readonly expiry: ExpiryTimes;
  /** Returns a function that cancels the call. */
  after(ms: Millis, callback: () => void): () => void;
  /** Aborts when the store is closed permanently. */
  readonly closed: AbortSignal;
}

export type DeleteFinds = (found: { readonly hasValue: boolean; readonly isMissing: boolean }) => void;
