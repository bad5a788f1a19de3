/** The request and result types of `partition-reader.ts`. */

import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import type { Key, Millis, NodeId, Partition } from "../../dynamo/protocol/identifiers.ts";
import type { ArchiveStore } from "../../dynamo/protocol/message.ts";

export interface Gathering {
  readonly partition: Partition;
  readonly stores: readonly ArchiveStore[];
  /** Only keys with this prefix. */
  readonly prefix: string;
  /** The point in time to read the history for; see `archive-request`. */
  readonly moment: Millis;
  /** Include every write that at least this many nodes acknowledged. Defaults to the cluster's `w`. */
  readonly w: number | undefined;
  readonly timeoutMs: Millis;
}

/** Describes how completely a partition was read. */
export interface GatheredPart {
  readonly partition: Partition;
  /** All members that were queried, and those that could not be read completely. Both arrays are sorted. */
  readonly members: readonly NodeId[];
  readonly unread: readonly NodeId[];
  /** The result contains every write that this many nodes acknowledged before the last attempt began. */
  readonly coversW: number;
  readonly attempts: number;
  /** Time since the last attempt began. */
  readonly elapsedMs: Millis;
  /** The earliest time for which the collected history is sufficiently complete. */
  readonly coveredFrom: Millis;
}

export type Gathered =
  | { readonly outcome: "page"; readonly records: readonly GatheredRecord[] }
  | { readonly outcome: "done"; readonly part: GatheredPart }
  | { readonly outcome: "failed"; readonly code: "not-ready" | "overloaded" };

export interface GatheredRecord {
  readonly key: Key;
  readonly set: DvvSet;
}
