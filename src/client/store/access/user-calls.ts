/** The calls that read and change a user's record (`core/extensions/access/user-record.ts`). They need the secret. */

import type { Store, UserChangeReport } from "../../api.ts";
import { AccessError, NotReadyError } from "../../../base/errors.ts";
import { composed, spellingsOf } from "../../../base/spellings.ts";
import type { Person } from "../../../core/dynamo/protocol/person.ts";
import {
  ERASED,
  NO_RECORD,
  USERS_BUCKET,
  USER_SCOPES_MAX,
  type UserRecord,
  decodeUser,
  encodeUser,
  isErased,
  mergeUsers,
  scopesOf,
  withScopes,
} from "../../../core/extensions/access/user-record.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { InvalidArgumentError, parseArgument } from "../../../host/driver/arguments.ts";
import { USER } from "./new-grant.ts";
import { personOfUser, scopesFault } from "../../../host/wire/grant.ts";
import type { StoreHost } from "../parts.ts";
import { certainTime } from "./certain-time.ts";
import { recentAccessList, sourceOf } from "./user-persons.ts";

const NOTHING = "Nothing was changed.";
/** A grant does not wait longer for its user's record. */
const GRANT_READ_MS: Millis = 1_000;
/** How far `endSessions` goes beyond its own clock to cover a connected grant of an issuer whose clock is ahead. */
const AHEAD_MS_MAX: Millis = 300_000;

export interface UserHost {
  readonly host: StoreHost;
  readonly store: Pick<Store, "bucket" | "status">;
}

/** The last change of each user that is in progress. Changes take turns, so that they leave no siblings. */
const turns = new WeakMap<StoreHost, Map<string, Promise<unknown>>>();

/** With `dw`, a removal survives a power failure, and no change waits in an outbox while its call reports success. */
function bucketOf({ store }: UserHost) {
  return store.bucket<UserRecord>(USERS_BUCKET, {
    codec: { encode: encodeUser, decode: decodeUser },
    reconcile: mergeUsers,
    policy: "siblings",
    offline: "keep",
    dw: 1,
  });
}

async function personOf({ host }: UserHost, user: string): Promise<Person> {
  return personOfUser(sourceOf(host, await recentAccessList(host)), user);
}

export async function scopes(at: UserHost, user: unknown): Promise<string[]> {
  return scopesOf((await readRecord(at, await personOf(at, parseUser("scopes", user)))).record);
}

export function addScopes(at: UserHost, user: unknown, given: unknown): Promise<UserChangeReport> {
  const add = parseScopes("addScopes", given);
  return change(at, parseUser("addScopes", user), (record) => withScopes(record, { add }, at.host.wall()));
}

export function removeScopes(at: UserHost, user: unknown, given: unknown): Promise<UserChangeReport> {
  const remove = parseScopes("removeScopes", given);
  return change(at, parseUser("removeScopes", user), (record) => withScopes(record, { remove }, at.host.wall()));
}

export function setScopes(at: UserHost, user: unknown, given: unknown): Promise<UserChangeReport> {
  const add = parseScopes("setScopes", given);
  const kept = new Set(add.map(composed));
  return change(at, parseUser("setScopes", user), (record) => {
    const remove = scopesOf(record).filter((scope) => !kept.has(scope));
    return withScopes(record, { add, remove }, at.host.wall());
  });
}

/** Covers every spelling of the id, as `revoke` does. */
export async function endSessions(at: UserHost, given: unknown): Promise<UserChangeReport> {
  const user = parseUser("endSessions", given);
  const end = (spelling: string) =>
    change(at, spelling, (record, person) => {
      const wall = Math.floor(certainTime(at.host, NOTHING));
      const connected = at.host.driver().access?.lastIssuedTo(person) ?? 0;
      // A member dates a grant just after the previous end if its clock is not past that yet.
      return { ...record, endedAt: Math.max(wall, record.endedAt + 1, Math.min(connected, wall + AHEAD_MS_MAX)) };
    });
  const reports = await Promise.all([...new Set([user, ...spellingsOf(user)])].map(end));
  return { ...reports[0]!, reached: reports.every(({ reached }) => reached) };
}

/** Ends the user's sessions for good, and removes its id and scopes from its record. */
export function eraseRecord(at: UserHost, user: string, person: Person): Promise<UserChangeReport> {
  return change(at, user, () => ERASED, person);
}

export function erasedError(effect: string): AccessError {
  return new AccessError(`This user has been erased, which is permanent. ${effect} Use a new user id.`, {
    reason: "revoked",
  });
}

/** Undefined if the user has no record, or it cannot be read promptly. A grant is issued all the same. */
export function recordForGrant(at: UserHost, person: Person): Promise<UserRecord | undefined> {
  const reading = bucketOf(at).get(person, { r: 1, timeoutMs: GRANT_READ_MS });
  return reading.then(({ value }) => value).catch(() => undefined);
}

async function readRecord(at: UserHost, person: Person) {
  const { value = NO_RECORD, context, local } = await bucketOf(at).get(person);
  // The cache may still have a scope that was removed long ago.
  if (local) throw new NotReadyError(`No member has replied. ${NOTHING} Retry when this store is connected.`);
  return { record: value, context };
}

type Change = (record: UserRecord, person: Person) => UserRecord;

function change(at: UserHost, user: string, changed: Change, person?: Person): Promise<UserChangeReport> {
  const own = turns.get(at.host) ?? turns.set(at.host, new Map()).get(at.host)!;
  const write = async () => writeRecord(at, user, person ?? (await personOf(at, user)), changed);
  const turn = own.get(user)?.then(write, write) ?? write();
  own.set(user, turn);
  return turn.finally(() => own.get(user) === turn && own.delete(user));
}

/** An unchanged record is written too, so that repeating a call that has failed brings it to its quorum. */
async function writeRecord(at: UserHost, user: string, person: Person, changed: Change): Promise<UserChangeReport> {
  const { record: before, context } = await readRecord(at, person);
  const after = changed(before, person);
  if (isErased(before) && after.added.length > before.added.length) throw erasedError(NOTHING);
  const record = isErased(after) ? ERASED : { ...after, user };
  if (record.added.length > Math.max(USER_SCOPES_MAX, before.added.length))
    throw new AccessError(
      `The user would have ${record.added.length} scopes, over the limit of ${USER_SCOPES_MAX}. ${NOTHING} ` +
        "Remove some, or let one scope stand for several groups.",
      { reason: "limit" },
    );
  const { reached } = await bucketOf(at).put(person, record, { context });
  return { scopes: scopesOf(record), reached };
}

function parseUser(call: string, given: unknown): string {
  parseArgument(`The user of ${call}`, given, USER, NOTHING);
  return given as string;
}

function parseScopes(call: string, given: unknown): string[] {
  const fault = scopesFault(given, USER_SCOPES_MAX, "scopes");
  if (fault !== undefined) throw new InvalidArgumentError(`The argument ${fault} in ${call}. ${NOTHING}`);
  return given as string[];
}
