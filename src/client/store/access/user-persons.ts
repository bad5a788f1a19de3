/**
 * Finds out which person a user is in this cluster. A restore can change that
 * (`core/extensions/access/person-sources.ts`).
 */

import { NotReadyError, OverloadedError } from "../../../base/errors.ts";
import { spellingsOf } from "../../../base/spellings.ts";
import type { AccessList } from "../../../core/extensions/access/guest-protocol.ts";
import { ListClient } from "../../../core/extensions/access/list-client.ts";
import { personsFrom, sourcesIn } from "../../../core/extensions/access/person-sources.ts";
import type { Person } from "../../../core/dynamo/protocol/person.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { personOfUser } from "../../../host/wire/grant.ts";
import type { StoreHost } from "../parts.ts";

/** A light client keeps no access list, and members send theirs only a few times a second. */
const REUSED_MS: Millis = 2_000;
const lastRead = new WeakMap<StoreHost, { readonly at: Millis; readonly list: Promise<AccessList> }>();

export async function readAccessList(host: StoreHost): Promise<AccessList> {
  const driver = host.driver();
  const result = await driver.changeAccess({ kind: "compare" }, ListClient);
  if (result.outcome === "changed") return result.list ?? driver.access!.list;
  if (result.code === "overloaded") throw new OverloadedError();
  throw new NotReadyError("No member has reported the roles. Nothing was changed. Retry when this store is connected.");
}

/** Like `readAccessList`, but a light client may get a list that it has read a moment ago. */
export function recentAccessList(host: StoreHost): Promise<AccessList> {
  const { light, clock } = host.parts();
  if (light !== true) return readAccessList(host);
  const known = lastRead.get(host);
  if (known !== undefined && clock.now() - known.at < REUSED_MS) return known.list;
  const list = readAccessList(host);
  lastRead.set(host, { at: clock.now(), list });
  list.catch(() => lastRead.delete(host));
  return list;
}

/** Call this after changing the source of the persons. */
export const forgetAccessList = (host: StoreHost): void => void lastRead.delete(host);

export const sourceOf = (host: StoreHost, list: AccessList): string => personsFrom(list) ?? host.parts().cluster;

/** Stored keys contain persons, so each spelling of a user's id keeps its own. A revocation covers them all. */
export function personsOf(source: string, user: string): Person[] {
  return spellingsOf(user).map((spelling) => personOfUser(source, spelling));
}

/** The user's person, followed by those under which the cluster may have older data of the user. */
export function everyPersonOf(host: StoreHost, list: AccessList, user: string): Person[] {
  const sources = new Set([sourceOf(host, list), host.parts().cluster, ...sourcesIn(list)]);
  return [...sources].map((source) => personOfUser(source, user));
}
