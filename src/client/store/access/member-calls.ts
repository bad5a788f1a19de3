/** A member's calls for roles, grants and revocations. Each validates its arguments, then asks the node. */

import type { AccessChangeReport, Grant, NamedRole, Role } from "../../api.ts";
import { unreachable } from "../../../base/assert.ts";
import { AccessError, NotReadyError, OverloadedError, StorageError } from "../../../base/errors.ts";
import { plainCopy } from "../../../base/plain-copy.ts";
import { type AccessList, REVOCATIONS_MAX, ROLES_MAX } from "../../../core/extensions/access/access-list.ts";
import { type AccessChange } from "../../../core/extensions/access/guest-protocol.ts";
import { isKeeper } from "../../../core/dynamo/membership/membership.ts";
import { isErased } from "../../../core/extensions/access/user-record.ts";
import { personsFrom } from "../../../core/extensions/access/person-sources.ts";
import { isPerson } from "../../../core/dynamo/protocol/person.ts";
import { roleFault } from "../../../core/extensions/access/role.ts";
import { unrequiredChecks } from "../../../core/extensions/access/value-checks.ts";
import {
  FLAG,
  InvalidArgumentError,
  type Kinds,
  kind,
  parseOptions,
  rejectOptions,
} from "../../../host/driver/arguments.ts";
import { GRANT, NO_GRANT, USER, assertGrantOptions, newGrant } from "./new-grant.ts";
import { parseSecret } from "./secret.ts";
import { type GrantIssuer, personOfUser, readGrant } from "../../../host/wire/grant.ts";
import type { StoreHost } from "../parts.ts";
import { certainTime } from "./certain-time.ts";
import { type UserHost, erasedError, recordForGrant } from "./user-calls.ts";
import { personsOf, sourceOf } from "./user-persons.ts";

const NOTHING = "Nothing was changed.";

export const PERSON = kind(
  "20 hexadecimal digits, such as an `author` or the result of `personOf`",
  (given) => typeof given === "string" && isPerson(given),
);
const GRANT_OR_ID = kind(
  "a grant or its `id`",
  (given) => typeof given === "string" && (/^[0-9a-f]{20}$/.test(given) || readGrant(given) !== undefined),
);
const REVOKE: Kinds<{ person?: string; user?: string; grant?: string; keepGuests?: boolean }> = {
  person: PERSON,
  user: USER,
  grant: GRANT_OR_ID,
  keepGuests: FLAG,
};

/** `issueGrant` caches its derived keys by the identity of the secret's bytes. */
const issuers = new WeakMap<StoreHost, GrantIssuer>();

/** Ignoring `user`, `limits` or `keepGuests` in the wrong place would give or take more access than was intended. */
function rejectExtra(call: string, extra: unknown): void {
  if (extra !== undefined)
    throw new InvalidArgumentError(`${call} got an extra argument. ${NOTHING} Pass all its options in one object.`);
}

export function setRole({ host }: UserHost, name: unknown, role: unknown, extra: unknown): Promise<AccessChangeReport> {
  rejectExtra("setRole", extra);
  const fault = roleFault(name, role);
  if (fault !== undefined) throw new InvalidArgumentError(`The role cannot be set: ${fault}. ${NOTHING}`);
  const own = role as Role;
  // Members without the checks would otherwise accept these writes unchecked.
  const setWith = (names: readonly string[] = []) => {
    const unrequired = unrequiredChecks(own, { names });
    const checked = unrequired.length > 0 && { checked: [...(own.checked ?? []), ...unrequired] };
    return apply(host, { kind: "set-role", name: name as string, role: { ...own, ...checked } });
  };
  const servers = host.driver().view?.members.filter(isKeeper) ?? [];
  const knowsChecks = servers.length === 0 || servers.some(({ node }) => node === host.parts().node);
  if (knowsChecks || own.checked !== undefined) return setWith(host.parts().checks?.names);
  // Any other store learns of the servers' checks from the roles that require them.
  return currentList(host).then((list) => setWith([...new Set(list.roles.flatMap((it) => it.role.checked ?? []))]));
}

export async function roles({ host }: UserHost, options: unknown): Promise<NamedRole[]> {
  rejectOptions("roles", options);
  return (await currentList(host)).roles.map(({ name, role }) => ({ name, role: plainCopy(role) }));
}

export async function grant(at: UserHost, given: unknown, extra: unknown): Promise<Grant> {
  rejectExtra("grant", extra);
  const options = parseOptions("grant", given, GRANT, NO_GRANT, "refused");
  assertGrantOptions("grant", given, options);
  const [{ host }, { role, user }] = [at, options];
  const list = await currentList(host);
  const { cluster, invite, secretBytes, random } = host.parts();
  const source = sourceOf(host, list);
  assertGrantable(list, role, user === undefined ? [] : personsOf(source, user));
  const record = user === undefined ? undefined : await recordForGrant(at, personOfUser(source, user));
  if (record !== undefined && isErased(record)) throw erasedError(NO_GRANT);
  const wall = certainTime(host, NO_GRANT);
  // The grant must be valid although another member, whose clock is ahead, has just ended the user's sessions.
  const issuedAt = Math.max(wall, (record?.endedAt ?? 0) + 1);
  if (!issuers.has(host)) issuers.set(host, { cluster, secret: secretBytes ?? parseSecret(invite!.secret)! });
  const issue = { seeds: invite?.seeds ?? [], wall, personsFrom: personsFrom(list), issuedAt, random };
  return newGrant(issuers.get(host)!, options, issue);
}

function assertGrantable(list: AccessList, role: string, persons: readonly string[]): void {
  const names = list.roles.map(({ name }) => name);
  if (!names.includes(role))
    throw new AccessError(
      `This member knows no role ${JSON.stringify(role.slice(0, 40))}; it knows ${JSON.stringify(names)}. ` +
        `${NO_GRANT} Define the role with \`setRole\` first.`,
      { reason: "unknown-role", role },
    );
  if (persons.some((person) => list.persons.includes(person)))
    throw new AccessError(
      `This user's access has been revoked, which is permanent. ${NO_GRANT} Only a new user id can be admitted.`,
      { reason: "revoked", role },
    );
}

export async function revoke({ host }: UserHost, given: unknown, extra: unknown): Promise<AccessChangeReport> {
  rejectExtra("revoke", extra);
  const { keepGuests = false, ...whom } = parseOptions("revoke", given, REVOKE, NOTHING, "refused");
  if (Object.keys(whom).length !== 1)
    throw new InvalidArgumentError(`revoke needs exactly one of \`person\`, \`user\` and \`grant\`. ${NOTHING}`);
  const contents = readGrant(whom.grant ?? "");
  if (keepGuests && (whom.grant === undefined || contents?.person !== undefined))
    throw new InvalidArgumentError(`The option \`keepGuests\` applies only to a grant without a user. ${NOTHING}`);
  if (whom.grant !== undefined)
    return apply(host, { kind: "revoke-grant", grant: contents?.id ?? whom.grant, keepGuests });
  if (whom.person !== undefined) return apply(host, { kind: "revoke-person", person: whom.person });
  const revokeUnder = (source: string) =>
    Promise.all(personsOf(source, whom.user!).map((person) => apply(host, { kind: "revoke-person", person })));
  // The revocation takes effect at once, although a member that has just started may have yet to learn of a restore.
  const known = host.driver().access?.personsFrom ?? host.parts().cluster;
  const reports = await revokeUnder(known);
  const source = sourceOf(host, await currentList(host));
  if (source !== known) reports.push(...(await revokeUnder(source)));
  return { unconfirmed: [...new Set(reports.flatMap(({ unconfirmed }) => unconfirmed))] };
}

/** The access list, once this member has had the chance to learn of the changes that it missed. */
async function currentList(host: StoreHost): Promise<AccessList> {
  const driver = host.driver();
  await apply(host, { kind: "compare" });
  return driver.access!.list;
}

async function apply(host: StoreHost, change: AccessChange): Promise<AccessChangeReport> {
  const result = await host.driver().changeAccess(change);
  if (result.outcome === "changed") return { unconfirmed: [...result.unconfirmed] };
  switch (result.code) {
    case "not-ready":
      throw new NotReadyError(`This node has not joined its cluster yet. ${NOTHING} Wait for \`ready()\`, then retry.`);
    case "overloaded":
      throw new OverloadedError();
    case "invalid":
      throw new InvalidArgumentError(`The role or the id is not valid. ${NOTHING}`);
    case "storage":
      throw new StorageError(
        "This node's disk rejected the change of access. The change is in force and is being sent to the other " +
          "members, but a restart may undo it. Free disk space, then repeat the call.",
      );
    case "full":
      throw new AccessError(
        change.kind === "set-role"
          ? `The cluster already has ${ROLES_MAX} roles. ${NOTHING} Let similar roles share a definition with {scope}.`
          : `The cluster already has ${REVOCATIONS_MAX} revocations of this kind. ${NOTHING} ` +
              "Remove the role's rights with `setRole`, or end all grants with a new secret.",
        { reason: "limit" },
      );
    default:
      return unreachable(result.code);
  }
}
