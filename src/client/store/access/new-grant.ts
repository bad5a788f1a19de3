/** Validates the options of a grant and issues it, for `store.grant` and for `tabring/grant`. */

import type { Grant, GrantOptions } from "../../api/access.ts";
import { toHex } from "../../../base/bytes.ts";
import { expiryOfGrant } from "../../../core/extensions/access/guest-protocol.ts";
import { markedId } from "../../../core/extensions/access/person-sources.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { ANY, InvalidArgumentError, type Kinds, TEXT, kind, parseArgument } from "../../../host/driver/arguments.ts";
import { type GrantIssuer, datedId, issueGrant, personOfUser, scopesFault } from "../../../host/wire/grant.ts";

export const NO_GRANT = "No grant was issued.";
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
export const GRANT: Kinds<GrantOptions> = { role: TEXT, expiresMs: LIFETIME, user: USER, scope: ANY };

/** The checks that `parseOptions` cannot make. `options` is its result for `given`. */
export function assertGrantOptions(call: string, given: unknown, options: GrantOptions): void {
  parseArgument(`The option \`role\` of ${call}`, options.role, TEXT, NO_GRANT);
  parseArgument(`The option \`expiresMs\` of ${call}`, options.expiresMs, LIFETIME, NO_GRANT);
  // Otherwise `user: session?.user` would issue a working grant to a visitor who has not signed in.
  if ("user" in (given as object)) parseArgument(`The option \`user\` of ${call}`, options.user, USER, NO_GRANT);
  const fault = scopesFault(options.scope ?? []);
  if (fault !== undefined) throw new InvalidArgumentError(`The option ${fault}. ${NO_GRANT}`);
}

interface Issue {
  readonly seeds: readonly string[];
  readonly wall: Millis;
  /** The cluster whose persons the users have, if a restore has taken them over. */
  readonly personsFrom: string | undefined;
  /** The date of a user's grant. */
  readonly issuedAt: Millis;
  readonly random: (bytes: number) => Uint8Array;
}

export function newGrant(issuer: GrantIssuer, options: GrantOptions, issue: Issue): Grant {
  const [{ cluster }, { role, expiresMs, user, scope: scopes = [] }] = [issuer, options];
  const person = user === undefined ? undefined : personOfUser(issue.personsFrom ?? cluster, user);
  const issuedAt = person === undefined ? undefined : issue.issuedAt;
  const seconds = Math.min(EXPIRY_SECONDS_MAX, Math.ceil((issue.wall + expiresMs) / 1_000));
  const plain = toHex(issue.random(6)) + seconds.toString(16).padStart(8, "0");
  const undated = person && issue.personsFrom ? markedId(plain, issue.personsFrom, person) : plain;
  const id = issuedAt === undefined ? undated : datedId(undated, issuedAt);
  const grant = issueGrant(issuer, { id, role, scopes, person }, issuedAt);
  return { cluster, seeds: [...issue.seeds], grant, id, expiresAt: expiryOfGrant(id), ...(person && { person }) };
}
