/** A write of this page, from its call until a node has it or the page can no longer change it. */

import type { BucketPutResult, GetOptions, PutOptions } from "../api.ts";
import { fail } from "../../base/assert.ts";
import type { Key, Millis, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite, RequestReport } from "../../core/dynamo/protocol/message.ts";
import type { Clock, Dot, DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import type { Deadline } from "../../host/driver/time-limit.ts";
import type { TextHistory } from "../values/text-history.ts";
import type { Conditions, Row } from "./outbox-row.ts";
import type { Outbox } from "./outbox.ts";
import type { Given, Trace } from "./update-bases.ts";

/** What nodes have replied to a read, merged with the device's cache. */
export interface Read {
  readonly stored: DvvSet;
  readonly reached: boolean;
  readonly report: RequestReport;
}

/** What a write is computed from. */
export interface Base {
  /** The record with the device's earlier writes, and without them. */
  readonly set: DvvSet;
  readonly stored: DvvSet;
  /**
   * - "known": the record comes from nodes, the cache or an earlier write, or the key is known not to exist.
   * - "unknown": the device has nothing, which does not mean that the key is new.
   * - "guessed": the record consists of earlier guesses (`stale-rows.ts`).
   */
  readonly standing: "known" | "unknown" | "guessed";
  /** Set if the key has just been read. */
  readonly read?: Read | undefined;
  /** The dot that the write has to take; see `Terms.borrow`. */
  readonly loan?: Dot | undefined;
}

export interface PlanOptions extends PutOptions {
  /** The time when the value expires, in place of `expiresMs`. */
  readonly deadline?: Millis | undefined;
  /** The write must be dated later than this, to outrank the versions that it leaves in place. */
  readonly laterThan?: Millis | undefined;
  readonly conditions?: (Conditions & { readonly given?: Given }) | undefined;
}

/** The value is null for a delete. A plan with the same operation id as the last one is the same write. */
export interface Plan {
  readonly value: Uint8Array | null;
  readonly options: PlanOptions;
}

/** Plans a call's write on this base. Returns undefined, or throws, if the call would not write. */
export type Planner = (base: Base) => Plan | undefined;

/** Thrown by a planner whose first result has to stand, as a conflict. Any other error fails a call that waits. */
export class Unrepeatable extends Error {}

/** The quorum of a volatile call. Only calls with the same `options` share a request. */
export interface Volatile extends Pick<GetOptions & PutOptions, "r" | "pr" | "w"> {
  /** The bucket has `offline: "fail"`, so fewer nodes than the quorum do not count either. */
  readonly isStrict: boolean;
  readonly options: string;
  /** Whether the key has hidden values that a put leaves in place. */
  sparesHidden(): boolean;
}

/** What the sender has to know about a call. */
export interface Terms {
  /**
   * Set if the write may not wait on the device: its call asks for a quorum, or the store has no disk. Its entry stays
   * in memory, an update runs only on what a read has found, and the call fails if no node takes the write.
   */
  readonly volatile?: Volatile | undefined;
  /** For a volatile update that has just been planned on `stored`: a lent dot, if it should have one. */
  readonly borrow?: ((stored: DvvSet, wait: Wait) => Promise<Dot | undefined>) | undefined;
  /** A delete counts as a put. */
  readonly kind: "put" | "update" | "create";
  /**
   * Whether the key is read first. With "if-unsure", the write is sent conditionally instead if the page follows the
   * key, and with "if-rejected" in any case.
   */
  readonly reads: "never" | "if-rejected" | "if-unsure" | "always";
  /** The call removes or replaces items or fields that the page has shown; see `Device.baseOf`. */
  readonly replacesShown?: boolean | undefined;
  /** The first plan does not depend on anything that the device may still learn. */
  readonly isFinal?: boolean;
  /** The same, but only as long as the device knows no version of the key. */
  readonly isFinalIfNew?: boolean;
  /** The put replaces the page's earlier writes of the key. */
  readonly replacesEarlier?: boolean;
  /** The call needs an answer of its own, so a later write is not sent in its place. */
  readonly isAlone?: boolean;
  /** For an update with a caller's operation id: its id in `named-updates.ts`, and the dots of earlier calls. */
  readonly named?: { readonly start: string; readonly traces: readonly Trace[] } | undefined;
  readonly isCallersId?: boolean | undefined;
  /** Frees the call's copies of its values, and moves those that it needs to `history`. Returns false if it cannot. */
  readonly shrink?: (history: TextHistory) => boolean;
  /** Called with the versions that the page knows through this write. `unplaced` has its id if its dot is unknown. */
  readonly saw?: ((clock: Clock, unplaced?: readonly OperationId[]) => void) | undefined;
  /** Returns a function that makes the call's present result its result again, after further plans. */
  readonly checkpoint?: () => () => void;
}

/** How long a caller waits. */
export interface Wait {
  readonly endsAt?: Deadline | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The write is part of a bulk call, and so never takes the place of a person's edit. */
  readonly isBulk?: boolean | undefined;
  readonly retryMs?: (() => Millis) | undefined;
}

export interface Caller extends Wait {
  resolve(result: BucketPutResult): void;
  reject(error: unknown): void;
}

/**
 * - "paused": saved and shown, but not handed to the sender.
 * - "ready": the sender may send it, and may plan it again first.
 * - "sent": a request with it is unanswered. It must not change, because that request may still take effect.
 * - "ended": the page no longer needs it. Its entry may remain.
 */
type DraftState = "paused" | "ready" | "sent" | "ended";

const NEXT: Readonly<Record<DraftState, readonly DraftState[]>> = {
  paused: ["ready", "ended"],
  ready: ["sent", "ended"],
  sent: ["sent", "ready", "ended"],
  ended: [],
};

export class Draft {
  readonly key: Key;
  readonly terms: Terms;
  readonly at: Millis;
  order: number;
  /** Undefined once the write has become a conflict. */
  planner: Planner | undefined;
  /** Set while the call waits. */
  caller: Caller | undefined;
  /** What the last plan was made from. */
  base: Base | undefined;
  /** What the planner has returned last. */
  planned: Plan | undefined;
  /** The planned write, with its context before it got a dot. Undefined if the call would not write. */
  plan: (Pick<ClientWrite, "context" | "policy"> & { operation: OperationId; prefer?: NodeId | undefined }) | undefined;
  /** Set if the planner has thrown. The call counts in `unspread` until `uncount` is called. */
  failure: { readonly error: unknown; readonly uncount: () => void } | undefined;
  /** True once nodes have shown the key's record since the call. */
  isRead = false;
  /** The dots of its requests that a node has rejected. Another node may have stored them. */
  rejected: readonly Dot[] = [];
  /** One of its results has been sent without an answer, or may have been taken over by another tab. */
  mayTakeEffect = false;
  /** A request has the deadline of this call, and its error will say more than a timeout. */
  isTimedByRequest = false;
  /** True if an earlier plan was withdrawn, which the disk may still have. */
  wasWithdrawn = false;
  /** The entry of an earlier call with the same operation id. It is put back if this call fails. */
  displaced: Row | undefined;
  readonly #outbox: Outbox;
  #state: DraftState = "paused";
  #row: Row | undefined;

  constructor(outbox: Outbox, key: Key, planner: Planner, terms: Terms, at: Millis) {
    this.#outbox = outbox;
    this.key = key;
    this.planner = planner;
    this.terms = terms;
    this.at = at;
    this.order = outbox.nextOrder();
  }

  get state(): DraftState {
    return this.#state;
  }

  /** The entry of the planned write, as long as the outbox has it. */
  get row(): Row | undefined {
    const outbox = this.#outbox;
    const operation = this.plan?.operation;
    // Looking an entry up by its name is costly, and an amended entry is a new object.
    if (this.#row?.operation === operation && !this.terms.volatile && outbox.pages.isOwn(this.#row)) return this.#row;
    return (this.#row = operation && outbox.find(this.key, operation));
  }

  /** Whether another tab has sent, replaced or taken over the entry, or the store has closed. */
  get isTaken(): boolean {
    return this.plan !== undefined && !this.terms.volatile && !this.#outbox.pages.isOwn(this.row);
  }

  become(next: DraftState): void {
    if (!NEXT[this.#state].includes(next)) fail(`a ${this.#state} draft cannot become ${next}`);
    this.#state = next;
  }
}
