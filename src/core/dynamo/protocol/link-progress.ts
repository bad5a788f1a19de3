/** What a link and its node agree on so that a slow line is not mistaken for a dead one. */

import type { Message } from "./message.ts";

/** What a link reports progress of. Foreground messages above {@link BULK_ABOVE_BYTES} count as `bulk`. */
export type Traffic = "foreground" | "bulk" | "background";
/** A link's lanes. It moves larger foreground messages to `medium` and `bulk`, so that smaller ones overtake them. */
export type LinkLane = Traffic | "medium";

/** The order defines the wire encoding, and which of two lanes goes first when it is the turn of both. */
export const LANES: readonly LinkLane[] = ["foreground", "medium", "bulk", "background"];
/** Busy lanes share the line in these proportions. */
export const LANE_SHARES: Readonly<Record<LinkLane, number>> = { foreground: 6, medium: 4, bulk: 1, background: 1 };

/** Reported about every {@link PROGRESS_EVERY_MS} while a link has an older backlog and is moving bytes. */
export interface LinkProgress {
  /** The lanes with own messages that the peer has not acknowledged yet. */
  readonly sending: readonly Traffic[];
  /** The lanes in which a message is incomplete, or the peer says that more is queued. */
  readonly receiving: readonly Traffic[];
}

export const PROGRESS_EVERY_MS = 250;
/** A foreground message above this size leaves the foreground lane. It is a third of a second at 100 kbit. */
export const BULK_ABOVE_BYTES = 4_096;
/** The largest message of the medium lane. It is a second at 1 Mbit, and half of a file's chunk. */
export const MEDIUM_BYTES_MAX = 131_072;

/** The lane of a foreground message. `holdsStream` tells whether a message of its stream waits in a lane. */
export function laneFor(bytes: number, holdsStream: (lane: LinkLane) => boolean): LinkLane {
  if (bytes > MEDIUM_BYTES_MAX || holdsStream("bulk")) return "bulk";
  return bytes > BULK_ABOVE_BYTES || holdsStream("medium") ? "medium" : "foreground";
}

export function trafficIn(lanes: readonly LinkLane[]): Traffic[] {
  return [...new Set(lanes.map((lane) => (lane === "medium" ? "bulk" : lane)))];
}

/**
 * Foreground messages of one stream keep their order: a small one follows a large one into its lane. Any other
 * small message may overtake a large one. A key may equal the name of a stream, which only orders more than needed.
 */
export function streamOf(message: Message): string | undefined {
  if (message.kind === "routed") return streamOf(message.message);
  if (message.kind === "table-message") return TABLE_STREAMS[message.topic];
  return STREAMS[message.kind] ?? ("key" in message ? message.key : undefined);
}

const STREAMS: Partial<Record<Message["kind"], string>> = {
  "channel-message": "channels",
  "access-message": "access",
  "follow-request": "follow",
  "follow-page": "follow",
  "follow-news": "follow",
  "follow-renew": "follow",
  "follow-renewed": "follow",
  "follow-version": "follow",
  "follow-end": "follow",
};

/** Votes and the replies to appends belong to no stream, so that a group keeps its leader under load. */
const TABLE_STREAMS: Partial<Record<string, string>> = {
  append: "table-log",
  copy: "table-log",
  request: "table-calls",
  reply: "table-calls",
  news: "table-calls",
};
