/**
 * What a browser remembers about its guests of one cluster, and the port for storing it. `client/open/open-guest.ts`
 * implements the port on IndexedDB.
 *
 * Limits: the last ENTRIES_MAX links and logins that were used, and the last PERSONS_MAX persons.
 */

import type { Person } from "../../../core/dynamo/protocol/person.ts";
import type { GuestTerms } from "../../../core/extensions/access/rights.ts";

const ENTRIES_MAX = 256;
const PERSONS_MAX = 256;

/** What members have said about one shared grant, or about one user with one role and set of scopes. */
export interface KeyringEntry {
  readonly name: string;
  readonly terms?: GuestTerms | undefined;
  /** Presented instead of the shared grant, because it stays valid after a revocation with `keepGuests`. */
  readonly personalGrant?: string | undefined;
  /** The grant that members last refused as revoked. */
  readonly revoked?: string | undefined;
}

export interface KeyringRecord {
  /** The private X25519 key, in hexadecimal. */
  readonly key: string;
  /** The persons that may have a cache and an outbox in this browser. */
  readonly persons: readonly Person[];
  /** The last grant that a login returned. */
  readonly login?: string | undefined;
  readonly entries: readonly KeyringEntry[];
}

export interface Keyring {
  /** Returns the record, after storing `fresh` if there was none. Concurrent tabs get the same record. */
  open(fresh: KeyringRecord): Promise<KeyringRecord>;
  /** Changes the record atomically. Resolves with undefined, and stores nothing, if the record has been deleted. */
  update(change: (record: KeyringRecord) => KeyringRecord): Promise<KeyringRecord | undefined>;
}

export function entryNamed({ entries }: KeyringRecord, name: string): KeyringEntry {
  return entries.find((entry) => entry.name === name) ?? { name };
}

/** Changes only the given fields, because another tab may have stored the others. */
export function withEntry(record: KeyringRecord, change: KeyringEntry): KeyringRecord {
  const others = record.entries.filter(({ name }) => name !== change.name);
  return { ...record, entries: [{ ...entryNamed(record, change.name), ...change }, ...others].slice(0, ENTRIES_MAX) };
}

/**
 * Names a grant's role with its scopes. Outbox entries store this text. A user's stored scopes are no part of it,
 * because they are the same for all its tabs, and members check them when a write arrives.
 */
export function termsText({ role, scopes, grantScopes }: Pick<GuestTerms, "role" | "scopes" | "grantScopes">): string {
  return JSON.stringify([role, [...(grantScopes ?? scopes)].sort()]);
}

export function withPerson(record: KeyringRecord, person: Person): KeyringRecord {
  return { ...record, persons: [...new Set([person, ...record.persons])].slice(0, PERSONS_MAX) };
}

export class MemoryKeyring implements Keyring {
  record: KeyringRecord | undefined;

  async open(fresh: KeyringRecord): Promise<KeyringRecord> {
    return (this.record ??= fresh);
  }

  async update(change: (record: KeyringRecord) => KeyringRecord): Promise<KeyringRecord | undefined> {
    return (this.record &&= change(this.record));
  }
}
