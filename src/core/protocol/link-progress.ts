/** What a link and its node agree on so that a slow line is not mistaken for a dead one. */

import type { Message } from "./message.ts";

/** A link's lanes. It moves large foreground messages to `bulk`, so that small ones can overtake them. */
export type Traffic = "foreground" | "bulk" | "background";

/** Reported about every {@link PROGRESS_EVERY_MS} while a link has an older backlog and is moving bytes. */
export interface LinkProgress {
  /** The lanes with own messages that the peer has not acknowledged yet. */
  readonly sending: readonly Traffic[];
  /** The lanes in which a message is incomplete, or the peer says that more is queued. */
  readonly receiving: readonly Traffic[];
}

export const PROGRESS_EVERY_MS = 250;
/** A foreground message above this size travels in the bulk lane. It is a third of a second at 100 kbit. */
export const BULK_ABOVE_BYTES = 4_096;

/**
 * Foreground messages of one stream keep their order: a small one follows a large one into the bulk lane. Any other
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
