/**
 * What a record costs each guest that has written it, for a role's `limits.storedBytes`. The charges depend only on the
 * key and the record, so all replicas agree on them, however the record reached them.
 */

import { utf8Length } from "../../../base/bytes.ts";
import type { Key } from "../../dynamo/protocol/identifiers.ts";
import type { DvvSet, Sibling } from "../../dynamo/replica/dvvset.ts";
import { filesOfUpload } from "./file-parts.ts";
import { type Person, personIn } from "../../dynamo/protocol/person.ts";

/** What a disk needs besides keys and values. Stored sums use these, so a change needs a new FORMAT of the ledger. */
const BYTES = { record: 128, entry: 25, sibling: 64 };
/**
 * An upload's record is charged at least this much, so that the notes which later lead to the removal of its chunks
 * need no further room.
 */
const UPLOAD_RECORD_BYTES = 2_048;

/** A disk has each key twice: in the record's address, and in the index by key. */
const keyBytes = (key: Key): number => BYTES.record + 2 * utf8Length(key);
const siblingBytes = ({ value }: Sibling): number => BYTES.sibling + (value?.length ?? 0);

export const authorOf = ({ dots }: Sibling): Person | undefined =>
  dots.map(({ actor }) => personIn(actor)).find(Boolean);

/** The charge for a new key with a value of this size. */
export const newKeyBytes = (key: Key, size: number): number => keyBytes(key) + BYTES.entry + BYTES.sibling + size;

/**
 * A person pays for its own siblings and clock entries. It also pays for the key as long as it has a clock entry, or
 * two persons could store any number of keys by deleting each other's.
 */
export function chargesOf(key: Key, { clock, siblings }: DvvSet): Map<Person, number> {
  const charges = new Map<Person, number>();
  for (const { actor } of clock) {
    const person = personIn(actor);
    if (person !== undefined) charges.set(person, 0);
  }
  if (charges.size === 0) return charges;
  const add = (person: Person | undefined, bytes: number): void => {
    if (person !== undefined && charges.has(person)) charges.set(person, charges.get(person)! + bytes);
  };
  for (const sibling of siblings) add(authorOf(sibling), siblingBytes(sibling));
  // The markers of forks (`dynamo/replica/forks.ts`) start with the person too.
  for (const { actor } of clock) add(actor.slice(0, 20), BYTES.entry);
  const isUpload = siblings.some(({ value }) => value !== null) && filesOfUpload(key).length > 0;
  const [least, ofKey] = [isUpload ? UPLOAD_RECORD_BYTES : 0, keyBytes(key)];
  for (const [person, bytes] of charges) charges.set(person, ofKey + Math.max(least, bytes));
  return charges;
}

/** A history keeps a replaced record whole, so the writer that gave the record that state pays for all of it. */
export function historyChargesOf(key: Key, { clock, siblings }: DvvSet): Map<Person, number> {
  const latest = Math.max(...siblings.map(({ at }) => at));
  const person = siblings.flatMap((sibling) => (sibling.at === latest ? (authorOf(sibling) ?? []) : []))[0];
  const bytes = siblings.reduce((sum, each) => sum + siblingBytes(each), keyBytes(key) + BYTES.entry * clock.length);
  return new Map(person === undefined ? [] : [[person, bytes]]);
}
