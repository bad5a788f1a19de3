/** What `page-reader.ts` is asked for, and what it returns. */

import type { Key, Millis } from "../../dynamo/protocol/identifiers.ts";
import type { FollowRequest } from "../../dynamo/protocol/message.ts";
import type { LogPosition } from "../../dynamo/repair/write-log.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import type { KeyWindow } from "./followed.ts";
import type { PageRecords } from "./known-ranges.ts";

export interface PageOrder {
  readonly asked: FollowRequest;
  readonly window: KeyWindow;
  /** The keys to read, if the follower has asked only for changes, or has named them. */
  readonly changes: readonly { readonly key: Key; readonly position?: LogPosition }[] | undefined;
  /** True if the page is for this node's own follower, and so crosses no link. */
  readonly isOwn?: boolean;
  /** Whether to leave a listed key out without reading it. */
  readonly skips?: (key: Key) => boolean;
  /** Whether to leave the key out if it is deleted. */
  readonly omits?: ((key: Key) => boolean) | undefined;
  /** The partitions in which every deleted key is skipped or omitted, so that the disk need not list it. */
  readonly omitsDeletedIn?: readonly boolean[] | undefined;
  /** Set if the page is for a light client, which takes it for the whole truth. */
  readonly client?: {
    /** Keys that belong to the window although the disk may lack them. */
    readonly otherKeys: readonly Key[];
    /** Whether `recordOf` leaves out every deleted key. */
    readonly omitsDeleted: boolean;
    /** What to send for a key, given this node's record. */
    recordOf(key: Key, own: DvvSet | undefined): DvvSet | undefined;
  };
}

export interface PageRead {
  readonly content: PageRecords;
  /** The records that were read, including those that are not sent. */
  readonly found: { count: number; bytes: number };
  /** A corrupt record is left out. Another replica has an intact copy, and repair will restore this one. */
  outcome: "whole" | "corrupt" | "failed";
  next: string | undefined;
  /** The position of the last change that is included, if there are more. */
  upTo?: LogPosition | undefined;
  /** The time of the latest tombstone that was left out. */
  omittedUntil?: Millis;
  /** The window's `limit`-th key, if a light client's first page has reached it. */
  until?: Key;
}
