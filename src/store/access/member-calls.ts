/** A member's calls for roles, grants and revocations. Each validates its arguments, then asks the node. */

import type { AccessChangeReport, Grant, GrantOptions, NamedRole, Role } from "../../api.ts";
import { unreachable } from "../../base/assert.ts";
import { toHex } from "../../base/bytes.ts";
import { AccessError, NotReadyError, OverloadedError, StorageError } from "../../base/errors.ts";
import { plainCopy } from "../../base/plain-copy.ts";
import { spellingsOf } from "../../base/spellings.ts";
import { type AccessList, REVOCATIONS_MAX, ROLES_MAX } from "../../core/access/access-list.ts";
import { type AccessChange, expiryOfGrant } from "../../core/access/guest-protocol.ts";
import { isPerson } from "../../core/access/person.ts";
import { roleFault } from "../../core/access/role.ts";
import { unrequiredChecks } from "../../core/access/value-checks.ts";
import {
  ANY,
  FLAG,
  InvalidArgumentError,
  type Kinds,
  TEXT,
  kind,
  parseArgument,
  parseOptions,
  rejectOptions,
} from "../../driver/arguments.ts";
import { distanceOf, serverAdvice } from "../../driver/guarded-clock.ts";
import { parseSecret } from "../../open/secret.ts";
import { type GrantIssuer, issueGrant, personOfUser, readGrant, scopesFault } from "../../wire/grant.ts";
import type { StoreHost } from "../parts.ts";

const NOTHING = "Nothing was changed.";
const NO_GRANT = "No grant was issued.";
const USER_LENGTH_MAX = 1_024;
/** A grant stores its expiry as 32 bits of seconds, which end in the year 2106. */
const EXPIRY_SECONDS_MAX = 2 ** 32 - 1;
/** Anything longer is most likely a date, such as `Date.now() + HOUR_MS`, which would give access for decades. */
const LIFETIME_MAX_MS = 20 * 366 * 86_400_000;

export const USER = kind(
  `a string of 1 to ${USER_LENGTH_MAX} characters`,
  (given) => typeof given === "string" && given !== "" && given.length <= USER_LENGTH_MAX,
);
const LIFETIME = kind(
  "a duration in milliseconds, from 1,000 to 20 years",
  (given) => typeof given === "number" && given >= 1_000 && given <= LIFETIME_MAX_MS,
);
export const PERSON = kind(
  "20 hexadecimal digits, such as an `author` or the result of `personOf`",
  (given) => typeof given === "string" && isPerson(given),
);
const GRANT_OR_ID = kind(
  "a grant or its `id`",
  (given) => typeof given === "string" && (/^[0-9a-f]{20}$/.test(given) || readGrant(given) !== undefined),
);
const GRANT: Kinds<GrantOptions> = { role: TEXT, expiresMs: LIFETIME, user: USER, scope: ANY };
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

export function setRole(host: StoreHost, name: unknown, role: unknown, extra: unknown): Promise<AccessChangeReport> {
  rejectExtra("setRole", extra);
  const fault = roleFault(name, role);
  if (fault !== undefined) throw new InvalidArgumentError(`The role cannot be set: ${fault}. ${NOTHING}`);
  const unrequired = unrequiredChecks(role as Role, host.parts().checks);
  if (unrequired.length > 0)
    throw new InvalidArgumentError(
      `The role can write to ${JSON.stringify(unrequired)}, which this server checks, but other members would accept ` +
        `those writes unchecked. ${NOTHING} Add these names to the role's \`checked\`.`,
    );
  return apply(host, { kind: "set-role", name: name as string, role: role as Role });
}

export async function roles(host: StoreHost, options: unknown): Promise<NamedRole[]> {
  rejectOptions("roles", options);
  return (await currentList(host)).roles.map(({ name, role }) => ({ name, role: plainCopy(role) }));
}

export async function grant(host: StoreHost, given: unknown, extra: unknown): Promise<Grant> {
  rejectExtra("grant", extra);
  const { role, expiresMs, user, scope: scopes = [] } = grantOptions(given);
  const list = await currentList(host);
  const { cluster, invite, secretBytes, random } = host.parts();
  const person = user === undefined ? undefined : personOfUser(cluster, user);
  assertGrantable(list, role, user === undefined ? [] : personsOf(cluster, user));
  const seconds = Math.min(EXPIRY_SECONDS_MAX, Math.ceil((certainTime(host) + expiresMs) / 1_000));
  const id = toHex(random(6)) + seconds.toString(16).padStart(8, "0");
  if (!issuers.has(host)) issuers.set(host, { cluster, secret: secretBytes ?? parseSecret(invite!.secret)! });
  const text = issueGrant(issuers.get(host)!, { id, role, scopes, person });
  const seeds = [...(invite?.seeds ?? [])];
  return { cluster, seeds, grant: text, id, expiresAt: expiryOfGrant(id), ...(person && { person }) };
}

/** A grant that is dated by the wrong one of two times would either last far too long, or never be valid. */
function certainTime(host: StoreHost): number {
  const wall = host.wall();
  const { jump } = host.parts().clock;
  if (jump === undefined || jump.doubtMs === 0) return wall;
  const [whose, advice] =
    host.parts().tableArchive === undefined
      ? ["this page's", "If the clock is wrong, correct it. If it is right, reload the page."]
      : ["the server's", serverAdvice(wall + Math.max(0, jump.byMs))];
  throw new NotReadyError(`The system clock is ${distanceOf(jump.byMs)} ${whose} own time. ${NO_GRANT} ${advice}`);
}

function grantOptions(given: unknown): GrantOptions {
  const options = parseOptions("grant", given, GRANT, NO_GRANT, "refused");
  parseArgument("The option `role` of grant", options.role, TEXT, NO_GRANT);
  parseArgument("The option `expiresMs` of grant", options.expiresMs, LIFETIME, NO_GRANT);
  // Otherwise `user: session?.user` would issue a working grant to a visitor who has not signed in.
  if ("user" in (given as object)) parseArgument("The option `user` of grant", options.user, USER, NO_GRANT);
  const scope = options.scope ?? [];
  const fault = scopesFault(scope);
  if (fault !== undefined) throw new InvalidArgumentError(`The option ${fault}. ${NO_GRANT}`);
  return { ...options, scope };
}

/** Stored keys contain persons, so each spelling of a user's id keeps its own. A revocation covers them all. */
export function personsOf(cluster: string, user: string): string[] {
  return spellingsOf(user).map((spelling) => personOfUser(cluster, spelling));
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

export function revoke(host: StoreHost, given: unknown, extra: unknown): Promise<AccessChangeReport> {
  rejectExtra("revoke", extra);
  const { keepGuests = false, ...whom } = parseOptions("revoke", given, REVOKE, NOTHING, "refused");
  if (Object.keys(whom).length !== 1)
    throw new InvalidArgumentError(`revoke needs exactly one of \`person\`, \`user\` and \`grant\`. ${NOTHING}`);
  const contents = readGrant(whom.grant ?? "");
  if (keepGuests && (whom.grant === undefined || contents?.person !== undefined))
    throw new InvalidArgumentError(`The option \`keepGuests\` applies only to a grant without a user. ${NOTHING}`);
  if (whom.grant !== undefined)
    return apply(host, { kind: "revoke-grant", grant: contents?.id ?? whom.grant, keepGuests });
  const persons = whom.person === undefined ? personsOf(host.parts().cluster, whom.user!) : [whom.person];
  return Promise.all(persons.map((person) => apply(host, { kind: "revoke-person", person }))).then((reports) => ({
    unconfirmed: [...new Set(reports.flatMap(({ unconfirmed }) => unconfirmed))],
  }));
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
