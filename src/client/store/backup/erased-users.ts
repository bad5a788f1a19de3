/**
 * Finds what a restore or a rewind must not bring back: the earlier data that `eraseUser` would delete for the users
 * who have been erased since. An erasure's `owns` and `keep` are not stored, so neither applies here.
 *
 * Limits: one read for each person that the data mentions, and what `RemovalPlan` keeps about the erased ones.
 */

import type { Role } from "../../api.ts";
import { soleServerQuorum } from "../../../core/dynamo/membership/sole-server.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { type Person, personIn } from "../../../core/dynamo/protocol/person.ts";
import { type Clock, covers, values } from "../../../core/dynamo/replica/dvvset.ts";
import { USERS_BUCKET, isErased, userIn, userKey } from "../../../core/extensions/access/user-record.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";
import { RECEIPTS } from "../../values/reaction-receipts.ts";
import { Owner } from "../access/erase-user.ts";
import { RemovalPlan, documentOf } from "../access/removal-plan.ts";
import { readAccessList } from "../access/user-persons.ts";
import type { StoreHost } from "../parts.ts";
import { WRITE_CONCURRENCY, forEachConcurrently } from "./bulk-work.ts";

/** An erasure is dated when it begins, and may still have been deleting this much later. */
const ERASING_MS = 3_600_000;
const PERSON_DIGITS = 20;

/** The persons that some earlier data mentions. */
export class Mentions {
  readonly persons = new Set<Person>();
  /** Those whom that data itself shows as erased. */
  readonly erased = new Set<Person>();

  addText(text: string): void {
    for (const run of text.match(/[0-9a-f]{20,}/g) ?? []) if (run.length === PERSON_DIGITS) this.persons.add(run);
  }

  add({ key, set }: ArchiveRecord): void {
    this.addText(key);
    for (const person of set.clock.flatMap(({ actor }) => personIn(actor) ?? [])) this.persons.add(person);
    if (key.startsWith(`${USERS_BUCKET}/`) && isErased(userIn(set)))
      this.erased.add(key.slice(USERS_BUCKET.length + 1));
  }
}

export interface EarlierData {
  readonly persons: ReadonlySet<Person>;
  /** When the data was current. What an earlier erasure has left in it was kept on purpose. */
  readonly at: Millis;
  /** The roles of that time, if they are known. */
  readonly roles?: readonly Role[] | undefined;
  /** Yields each key once. It is called only if somebody has been erased. */
  readonly records: () => AsyncIterable<readonly ArchiveRecord[]>;
}

export interface ErasedData {
  /** The record without the erased users' versions. Undefined if the key is theirs, and must be left as it is. */
  remainderOf(record: ArchiveRecord): ArchiveRecord | undefined;
  hasItem(table: string, partition: unknown): boolean;
}

/** Undefined if none of the persons has been erased since. */
export async function erasedIn(
  host: StoreHost,
  earlier: EarlierData,
  signal: AbortSignal | undefined,
): Promise<ErasedData | undefined> {
  const persons: Person[] = [];
  const check = async (person: Person, own: AbortSignal): Promise<void> => {
    const [driver, key] = [host.driver(), userKey(person)];
    const { set } = await driver.get(key, { r: soleServerQuorum(driver.view, key) }, undefined, own);
    if (isErased(userIn(set)) && set.siblings.some(({ at }) => at > earlier.at - ERASING_MS)) persons.push(person);
  };
  await forEachConcurrently(WRITE_CONCURRENCY, [...earlier.persons], check, signal);
  if (persons.length === 0) return undefined;

  const roles = [...(await readAccessList(host)).roles.map(({ role }) => role), ...(earlier.roles ?? [])];
  const [owner, plan] = [new Owner(persons, roles, { user: "" }), new RemovalPlan(persons)];
  for await (const records of earlier.records())
    for (const record of records)
      if (!record.key.startsWith("$tabring-") && !record.key.startsWith(RECEIPTS))
        plan.add(record, owner.claimOf(record.key, values(record.set)));
  const removals = new Map<string, Clock>(plan.result().removals.map(({ key, context }) => [key, context]));
  // A document goes as a whole, and an earlier record of a user would bring back the id and the groups.
  const whole = new Set([...[...removals.keys()].flatMap((key) => documentOf(key) ?? []), ...persons.map(userKey)]);
  return {
    remainderOf(record) {
      const { key, set } = record;
      if (whole.has(documentOf(key) ?? key)) return undefined;
      const removed = removals.get(key);
      if (removed === undefined) return record;
      const rest = { ...set, siblings: set.siblings.filter(({ dots }) => !dots.every((dot) => covers(removed, dot))) };
      return values(rest).length === 0 ? undefined : { key, set: rest };
    },
    hasItem: (table, partition) => owner.isPrivate("write-table", `${table}/${String(partition)}`),
  };
}
