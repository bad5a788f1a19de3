/**
 * The messages between the teacher's page, which runs the shared ring, and the students' pages.
 *
 * A student's page polls, and the teacher's page replies with the whole view of that student's node. It also sends the
 * view whenever it changes. A request is repeated with every poll until a view acknowledges its sequence number. Any
 * message may therefore be lost or duplicated.
 */

import * as v from "valibot";
import type { Channel } from "../../../src/client/api.ts";
import { TabringError } from "../../../src/base/errors.ts";
import { SIBLINGS_MAX } from "../../../src/base/limits.ts";

/** More names cannot be read on a projector. */
export const NODES_MAX = 48;
export const POLL_MS = 2_000;
/** The other page counts as gone after this many polls without a message. */
export const SILENT_POLLS_MAX = 4;

// prettier-ignore
export const BOOKS = [
  "Beowulf", "Candide", "Dracula", "Emma", "Faust", "Hamlet", "Heidi", "Ivanhoe", "Kim", "Macbeth", "Ulysses", "Walden",
] as const;
export const SIDES = ["left", "right"] as const;

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const book = v.picklist(BOOKS);
const books = v.pipe(v.array(book), v.maxLength(BOOKS.length));
const side = v.picklist(SIDES);

const actionSchema = v.variant("do", [
  v.object({ do: v.literal("sit"), side }),
  v.object({ do: v.literal("read") }),
  v.object({ do: v.picklist(["add", "remove"]), book }),
  /** `versions` are the numbers of the siblings that the student saw. */
  v.object({ do: v.literal("merge"), books, versions: v.pipe(v.array(count), v.maxLength(SIBLINGS_MAX)) }),
]);

export const pollSchema = v.object({
  id: v.pipe(v.string(), v.maxLength(200)),
  request: v.optional(v.object({ run: count, sequence: count, action: actionSchema })),
});

/** `side` is present if the version was written during a cut. */
const versionSchema = v.object({ number: count, by: v.string(), side: v.optional(side), books });

const nodeSchema = v.object({
  /** The sequence number of the last request that the teacher's page accepted. */
  sequence: count,
  isBusy: v.boolean(),
  phase: v.picklist(["whole", "cut", "healed", "found", "merged"]),
  side,
  sideSize: count,
  quorum: count,
  isOwner: v.boolean(),
  /** The numbers of the versions on the node's disk, and the owners for which it keeps a hint. */
  holds: v.array(count),
  hintsFor: v.array(v.string()),
  /** What the student last read or wrote. Absent before the first read. */
  cart: v.optional(v.array(versionSchema)),
  result: v.optional(v.object({ words: v.string(), isFailure: v.boolean() })),
});

export const replySchema = v.variant("kind", [
  v.object({ kind: v.literal("node"), id: v.string(), run: count, node: nodeSchema }),
  /** The student has no node, because the ring is full or the teacher's list does not have the student. */
  v.object({ kind: v.literal("no-node"), id: v.string(), why: v.picklist(["full", "unlisted"]) }),
  /** Tells the teacher's other tabs that this one runs the ring. */
  v.object({ kind: v.literal("running"), run: count }),
]);

export type Book = (typeof BOOKS)[number];
export type Side = (typeof SIDES)[number];
export type Action = v.InferOutput<typeof actionSchema>;
export type Poll = v.InferOutput<typeof pollSchema>;
export type Reply = v.InferOutput<typeof replySchema>;
export type Version = v.InferOutput<typeof versionSchema>;
export type OwnNode = v.InferOutput<typeof nodeSchema>;
export type Phase = OwnNode["phase"];

/** The books that are in any of these versions: the merge of the Dynamo paper (section 4.4). */
export function booksIn(versions: readonly Pick<Version, "books">[]): Book[] {
  return BOOKS.filter((title) => versions.some((version) => version.books.includes(title)));
}

/** Returns false if the rate limit is reached, the sender's access has ended, or the store has closed. */
export function trySend(channel: Channel<unknown>, message: Poll | Reply, to?: string): boolean {
  try {
    // Channels reject properties whose value is undefined, which JSON omits.
    channel.send(JSON.parse(JSON.stringify(message)), to === undefined ? undefined : [to]);
    return true;
  } catch (error) {
    if (error instanceof TabringError) return false;
    throw error;
  }
}
