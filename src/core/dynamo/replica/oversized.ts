/**
 * Keeps a record that is too large for a message from blocking the other keys in that message. No limit on puts can
 * prevent such a record, because nodes that cannot reach each other accept puts separately.
 *
 * A reader gets a **part**: some siblings, under a clock that does not cover the others. That is what a replica would
 * have before the others reached it, so a part merges like any record, and a write with its context replaces only those
 * siblings. A `replica-put` is never cut, because its sender may drop its own copy once it is acknowledged.
 */

import { LARGE_MESSAGE_BYTES_MAX } from "../../../base/limits.ts";
import type { Note } from "../protocol/note.ts";
import type { Actor, Key } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import { type DvvSet, type Sibling, covers } from "./dvvset.ts";
import { recordBytes } from "./record-size.ts";

/** Room for what `recordBytes` does not count, such as the keys of a page. */
const SPARE_BYTES = 1_048_576;

/** Whether a message may be unable to carry the record. */
export const mayBeOversized = (set: DvvSet): boolean => recordBytes(set) > LARGE_MESSAGE_BYTES_MAX - SPARE_BYTES;

/** Whether a record that was read from a peer may be a part. A whole record can be as large as a part. */
export const mayBePart = (set: DvvSet): boolean => recordBytes(set) > LARGE_MESSAGE_BYTES_MAX / 2;

/** The message as a peer can receive it; undefined if it must not be sent. */
export function fitted<M extends Message>(env: { note(note: Note): void }, message: M): M | undefined {
  if (bytesIn(message) <= LARGE_MESSAGE_BYTES_MAX - SPARE_BYTES) return message;
  const cut = (set: DvvSet, key?: Key): DvvSet => {
    const part = partOf(set, LARGE_MESSAGE_BYTES_MAX / 2);
    if (part !== set && key !== undefined) env.note({ what: "many-siblings", key, siblings: set.siblings.length });
    return part;
  };
  const large: Message = message;
  switch (large.kind) {
    case "replica-put":
      cut(large.set, large.key);
      return undefined;
    case "follow-news":
      return { ...message, set: cut(large.set, large.key) };
    case "replica-get-reply":
      return { ...message, set: cut(large.set!) };
    case "coordinate-reply":
      return { ...message, result: { ...large.result, set: cut((large.result as { set: DvvSet }).set) } };
    default:
      return { ...message, records: recordsIn(large).map(({ key, set }) => ({ key, set: cut(set, key) })) };
  }
}

/** The first siblings that together exceed `bytes`, so that a restore reports an exported part as too large. */
export function partOf(set: DvvSet, bytes: number): DvvSet {
  // A clock covers all earlier dots of an actor, so the omitted siblings must have the later ones.
  const earliest = ({ dots }: Sibling): number => Math.min(...dots.map(({ counter }) => counter));
  const ceilings = new Map<Actor, number>();
  let taken = 0;
  for (const { dots, value } of [...set.siblings].sort((a, b) => earliest(a) - earliest(b)))
    if (taken <= bytes) taken += value?.length ?? 0;
    else
      for (const { actor, counter } of dots) ceilings.set(actor, Math.min(counter - 1, ceilings.get(actor) ?? counter));
  if (ceilings.size === 0) return set;
  const clock = set.clock
    .map(({ actor, counter }) => ({ actor, counter: ceilings.get(actor) ?? counter }))
    .filter(({ counter }) => counter > 0);
  const siblings = set.siblings
    .map((sibling) => ({ ...sibling, dots: sibling.dots.filter((dot) => covers(clock, dot)) }))
    .filter(({ dots }) => dots.length > 0);
  return { clock, siblings };
}

function bytesIn(message: Message): number {
  if (message.kind === "coordinate-reply")
    return message.result.outcome === "got" ? recordBytes(message.result.set) : 0;
  if ("set" in message) return message.set === undefined ? 0 : recordBytes(message.set);
  return recordsIn(message).reduce((sum, { set }) => sum + recordBytes(set), 0);
}

function recordsIn(message: Message): readonly { readonly key: Key; readonly set: DvvSet }[] {
  const { kind } = message;
  const isPage =
    kind === "transfer-page" || kind === "fetch-reply" || kind === "archive-page" || kind === "follow-page";
  return isPage ? message.records : [];
}
