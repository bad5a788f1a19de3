/** What buckets, followed keys and the outbox need in a guest's store. `guest-buckets.ts` implements it. */

import type { AccessError } from "../../base/errors.ts";
import type { GuestTerms } from "../../core/extensions/access/rights.ts";
import type { WantedKeys } from "../../core/extensions/follow/followed.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Origin, Row } from "./outbox-row.ts";

/** The most records of bulk calls and of the outbox that a guest has in flight. */
export const PACED_MAX = 256;

/** Up to this many records are the user's edits rather than an import. They do not wait for the pacer. */
export const UNPACED_MAX = 32;

export interface Pacer {
  /**
   * Waits until a record with a value of this size may start, or until `isOver`. A read has no size. The result
   * must be called when the record has ended. A caller waits for one record at a time, so that callers take turns.
   */
  enter(bytes: number | undefined, isOver: () => boolean): Promise<() => void>;
  /** After this time, the role's rate allows a retry of every record in flight. */
  retryMs(): Millis;
}

export interface GuestSupport {
  readonly pacer: Pacer;
  readonly outbox: GuestDelivery;
  assertAllowed(action: "read" | "write", key: Key): void;
  /**
   * Returns the Unicode forms that the role allows, because a pattern matches only one form. Throws if there is none.
   */
  allowedForms(action: "read" | "write", forms: KeyForms, denial?: AccessError): KeyForms;
  /** Why these keys may not be followed, apart from the limit on their number. */
  followRefusal(wanted: Pick<WantedKeys, "prefix" | "isOneKey">): Error | undefined;
  /** A new window has been refused, unless `refusal` is undefined. */
  onRefused(refusal: Error | undefined): void;
  /** Stops unwatched windows to make room for another. Returns the error if the role's limit is still reached. */
  makeRoom(target: string, windows: Iterable<CountedWindow>): Error | undefined;
}

/** The part of `FollowedKeys` that matters for a role's `limits.follows`. */
export interface CountedWindow {
  readonly refusal: Error | undefined;
  readonly isIdle: boolean;
  stop(): void;
}

export interface GuestDelivery {
  /** No entry is sent before this time. */
  readonly resumesAt: Millis;
  /** The origin of the entries that this tab writes now. */
  readonly origin: Origin;
  readonly checkReads: GuestTerms["checkReads"];
  /** True if entries can be refused without asking a member. */
  readonly hasEnded: boolean;
  /** Why this tab's rights, or those of the writer, do not allow the entry. */
  refusalOf(row: Row): Error | undefined;
  /** How much longer this tab leaves the entry to tabs with another grant; 0 if this tab handles it. */
  deferralOf(row: Row): Millis;
  /** Whether later writes stop waiting for this entry, which keeps failing its check after a restore. */
  isStuck(row: Row): boolean;
  /** Handles a failed delivery. Resolves with true if the entry needs no backoff of its own. Never rejects. */
  onFailure(row: Row, error: unknown): Promise<boolean>;
}

/** The Unicode forms of a key. */
export interface KeyForms {
  /** The forms to look up, in order. The form as typed comes first, in case several exist. */
  readonly all: readonly Key[];
  /** The form to store the key under if none of them exists. */
  readonly fresh: Key;
}
