/** How a relay (`follow-relay.ts`) gets a window's records: from `memory-window.ts`, or from `disk-window.ts`. */

import type { Budget } from "../access/guest-rates.ts";
import type { Epoch, Key, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { FollowPage, FollowRequest } from "../../dynamo/protocol/message.ts";
import type { LogPosition, LoggedChange } from "../../dynamo/repair/write-log.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import type { Followed, KeyWindow } from "./followed.ts";

export interface PageRequest {
  readonly to: NodeId;
  readonly epoch: Epoch;
  readonly asked: FollowRequest;
  /** A guest also pays for what is read on its behalf and not sent. */
  readonly payer: Budget | undefined;
}

export interface ContentPage extends Pick<FollowPage, "records" | "same" | "next" | "upTo" | "until"> {
  /** Whether the window was complete when the page was requested. */
  readonly isComplete: boolean;
  /** True if the client must ask for the changes that were made while the page was being read. */
  readonly isBehind?: boolean;
}

/** What all windows of a relay share. */
export interface RelayTotals {
  /** Counts changes across all windows, so that a single position can answer a renewal of many leases. */
  position: LogPosition;
  bytes: number;
}

export interface ContentHost {
  readonly totals: RelayTotals;
  /** Sends a change to the window's clients. */
  push(key: Key, set: DvvSet): void;
  /** "unreadable": this node's disk has failed. */
  answer(request: PageRequest, page: ContentPage | "restart" | "unreadable"): void;
}

export interface WindowContent {
  /** The approximate size in memory. */
  readonly bytes: number;
  /** The size of the records that the follower has read for this window. */
  readonly gathered: number;
  /** The pages that wait for the disk, by the names of their leases. */
  readonly jobs?: ReadonlyMap<string, unknown>;
  /** Takes an update from the follower. */
  take(update: Followed): void;
  /** Undefined if there are more than `countMax` changes, or if they are no longer known. */
  changesSince(position: LogPosition, window: KeyWindow, countMax: number): readonly LoggedChange[] | undefined;
  /** Answers through the host, at once or later. A request replaces an earlier one of the same lease. */
  read(request: PageRequest, state: Omit<Followed, "records">): void;
  cancel?(lease: string): void;
  /** Returns the requests that have not been answered. */
  close(): PageRequest[];
}
