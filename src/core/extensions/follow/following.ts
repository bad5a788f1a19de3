/** What a follower (`follower.ts`) knows about one window, and about each member that it asks. */

import type { Key, Millis, NodeId, Partition, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { LogPosition } from "../../dynamo/repair/write-log.ts";
import type { Followed } from "./followed.ts";
import type { KnownRecords } from "./known-ranges.ts";
import type { Omissions } from "./omissions.ts";
import { WindowRecords } from "./window-records.ts";

export interface Source {
  /** The outstanding request or renewal. Undefined if the source is following or lost. */
  asked: RequestId | undefined;
  askedAt: Millis;
  answerMs: Millis;
  /** When the source was chosen, or last sent a page that made progress. Used by light clients. */
  usefulAt: Millis;
  /** Where the next page begins. */
  after: string;
  /** What this listing may leave out. Undefined if that is nothing. */
  known: KnownRecords | undefined;
  /** Whether the outstanding request lets the source leave out tombstones. */
  mayOmit?: boolean;
  /** The next page is requested as soon as this node's own listing, or the pages of other windows, allow it. */
  isQueued: boolean;
  /** Everything that the source had up to this position in its log has arrived. */
  log: { readonly log: string; readonly position: LogPosition } | undefined;
  /** The head of the source's log when the first page was requested. */
  begunAt: { readonly log: string; readonly position: LogPosition } | undefined;
  /** The partitions that the source serves. Undefined until all its pages have arrived, and while it is lost. */
  serves: ReadonlySet<Partition> | undefined;
  /** True if a renewal is not enough, and the source must send the changed records. */
  isStale: boolean;
  /** True if the source refused because it has reached its lease limit. */
  isFull: boolean;
  /** What the last renewal told the source: the partitions whose values it should send, and the end of the window. */
  values: readonly Partition[] | undefined;
  until: Key | undefined;
  /** `Following.updates` when `log` last reached the head of the source's log. */
  updates?: number;
  /** If the source is this node: its `OwnReplica.withheldAt` when it was last asked. */
  withheldAt?: LogPosition | undefined;
}

export type State = Omit<Followed, "records" | "until">;

export class Following extends WindowRecords {
  /** The caller's request id. Negative if the caller is the relay. */
  request: RequestId = 0;
  /** Identifies this window's leases. */
  id = 0;
  /** When the ring last changed, either before following began or while the result was complete. */
  unsettledAt: Millis = 0;
  readonly sources = new Map<NodeId, Source>();
  /** On a member, defined once `isOmitting`. */
  omissions: Omissions | undefined;
  /** A later doubt only delays its own key, and leaves the window complete. */
  wasComplete = false;
  /** The keys in doubt that the caller has yet to be told of. */
  readonly withheld = new Set<Key>();
  /** True while the caller is waiting for an update. */
  waits = true;
  /** Cached state. Reset to undefined when the sources, or the partitions that they serve, change. */
  state: State | undefined;
  told: Omit<Followed, "records"> | undefined;
  /**
   * On a light client: the holders that its member could not reach, and whether a member has refused for being full.
   */
  unreached: readonly NodeId[] = [];
  wasRefused = false;
  listing: number | undefined;
  progressAt: Millis | undefined;
  /** How many changes have been pushed. */
  updates = 0;
  /** When following began, or a change last arrived. */
  changedAt: Millis = 0;
  /**
   * Defined if the caller reads this node's disk itself, and needs only what that lacks. The window is loaded while
   * members list it, so that they can leave out what this node has. Otherwise records are dropped once delivered.
   */
  isUnloaded: boolean | undefined;
}
