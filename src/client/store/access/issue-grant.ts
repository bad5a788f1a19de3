/** Issues a grant from the cluster's secret, without a store. */

import type { Grant, GrantOptions } from "../../api/access.ts";
import { ROLE_NAME } from "../../../core/extensions/access/role.ts";
import {
  ANY,
  InvalidArgumentError,
  type Kinds,
  kind,
  parseArgument,
  parseOptions,
} from "../../../host/driver/arguments.ts";
import { GRANT, NO_GRANT, assertGrantOptions, newGrant } from "./new-grant.ts";
import { parseSecret, random } from "./secret.ts";
import type { GrantIssuer } from "../../../host/wire/grant.ts";

/** The options of {@link issueGrant}. An unknown option causes an error. */
export interface IssueGrantOptions extends GrantOptions {
  /** The cluster's id. */
  readonly cluster: string;
  /** The cluster's secret. Never send it to a page. */
  readonly secret: string;
  /**
   * Needed once the cluster has restored the users of another cluster's archive: the id that the restore has reported
   * as `personsFrom`. Without it, members refuse a user's grant as expired.
   */
  readonly personsFrom?: string | undefined;
  /** Copied into the result, so that it can be passed to `openStore` or `inviteLink`. Defaults to none. */
  readonly seeds?: readonly string[] | undefined;
}

const CLUSTER = kind("the cluster's id", (given) => typeof given === "string" && given !== "");
const ROLE = kind("the name of a role", (given) => typeof given === "string" && ROLE_NAME.test(given));
const SEEDS = kind(
  "an array of strings",
  (given) => Array.isArray(given) && given.every((seed) => typeof seed === "string"),
);
const OPTIONS: Kinds<IssueGrantOptions> = {
  ...GRANT,
  role: ROLE,
  cluster: CLUSTER,
  personsFrom: CLUSTER,
  secret: ANY,
  seeds: SEEDS,
};

/** Deriving a cluster's keys takes milliseconds, and they are cached by the identity of the secret's bytes. */
let last: { readonly text: string; readonly secret: GrantIssuer["secret"] } | undefined;

/**
 * Issues a grant like `store.grant`, but without a store. Throws an `InvalidArgumentError` if an option is invalid.
 *
 * It cannot know whether the role exists or the user is revoked; members refuse such a guest when it connects. The
 * grant is dated by this computer's clock, which `endSessions` compares with its own.
 *
 * ```ts
 * import { issueGrant } from "tabring/grant";
 *
 * const { grant } = issueGrant({ ...newCluster(), role: "user", user: "u17", expiresMs: 900_000 });
 * ```
 */
export function issueGrant(options: IssueGrantOptions): Grant {
  const parsed = parseOptions("issueGrant", options, OPTIONS, NO_GRANT, "refused");
  assertGrantOptions("issueGrant", options, parsed);
  const { cluster, personsFrom, secret: text, seeds = [] } = parsed;
  parseArgument("The option `cluster` of issueGrant", cluster, CLUSTER, NO_GRANT);
  const secret = last !== undefined && last.text === text ? last.secret : parseSecret(text);
  // The message must not quote the value, which may be a real secret with a stray character.
  if (secret === undefined)
    throw new InvalidArgumentError(
      `The option \`secret\` of issueGrant must be the cluster's secret, which has 43 characters. ${NO_GRANT}`,
    );
  last = { text, secret };
  const wall = Date.now();
  return newGrant({ cluster, secret }, parsed, { seeds, wall, personsFrom, issuedAt: wall, random });
}
