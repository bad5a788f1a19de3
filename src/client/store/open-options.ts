/** Validates and copies the options of `openStore`, so that the caller may modify its object while the store opens. */

import type { GuestStoreOptions, LocalStoreOptions, LoginStoreOptions, OpenStoreOptions } from "../api.ts";
import { TabringError } from "../../base/errors.ts";
import {
  ANY,
  FLAG,
  FUNCTION,
  type Kind,
  type Kinds,
  SIGNAL,
  TEXT,
  isPlain,
  kind,
  oneOf,
  parseArgument,
  parseOptions,
} from "../../host/driver/arguments.ts";
import { memberOptions } from "../../host/driver/member-options.ts";
import { iceOption } from "../../host/driver/ice-option.ts";

const NOTHING = "Nothing was opened.";

/** An option has an invalid value, or conflicts with another option. Nothing was changed. */
export class InvalidClusterOptionsError extends TabringError {
  constructor(message: string) {
    super("invalid-cluster-options", message);
  }
}

export const SEEDS: Kind = {
  wanted: 'an array of WebSocket URLs, or ["same-browser"]',
  own: (given) =>
    Array.isArray(given) && given.every((seed) => typeof seed === "string" || seed instanceof URL)
      ? given.map(String)
      : undefined,
};

export const SEAL_KEY = kind(
  "a key from `newSealKey`",
  (given) => typeof given === "string" && /^[\w-]{43}$/.test(given),
);

export const CLUSTER_NAME = kind(
  "a string of 1 to 200 characters that is not blank",
  (given) => typeof given === "string" && given.length <= 200 && given.trim() !== "",
);

export const GRANT_SOURCE = kind(
  "a grant as a string, or a function that fetches one",
  (given) => typeof given === "string" || typeof given === "function",
);

/** Ranges, the secret and the cluster's id are checked where they are used. */
const OPEN: Kinds<OpenStoreOptions & Pick<GuestStoreOptions, "grant">> = {
  cluster: TEXT,
  secret: ANY,
  seeds: SEEDS,
  grant: GRANT_SOURCE,
  seal: SEAL_KEY,
  found: FLAG,
  remember: FLAG,
  name: CLUSTER_NAME,
  ...memberOptions(NOTHING),
  capacity: ANY,
  zone: TEXT,
  durability: oneOf("relaxed", "strict", "buffered"),
  persist: FLAG,
  light: FLAG,
  cache: FLAG,
  canaryMs: ANY,
  quietAfterMs: kind(
    "at least 1,000 milliseconds, or Infinity",
    (given) => typeof given === "number" && given >= 1_000,
  ),
  shared: FLAG,
  signal: SIGNAL,
  iceServers: iceOption(NOTHING),
};

/** If `secret` and `seeds` are omitted, both stay undefined, and the cluster is local to this browser. */
export function openOptions(
  given: unknown,
): OpenStoreOptions | LocalStoreOptions | GuestStoreOptions | LoginStoreOptions {
  // Without this test, a missing grant would silently open a new cluster in this browser.
  const isGuest = isPlain(given) && "grant" in given && !given["secret"];
  // Error messages list the options, and must not suggest this one.
  const internal = isPlain(given) && "cutKeeper" in given && { cutKeeper: ANY };
  // The result of `store.grant` can be passed as it is.
  const ofGuest = isGuest && { id: ANY, expiresAt: ANY, person: ANY };
  const ofLogin = isGuest && typeof given["grant"] === "function" && { endSession: FUNCTION };
  const kinds: typeof OPEN = { ...OPEN, ...ofGuest, ...ofLogin, ...internal };
  const options = parseOptions("openStore", given, kinds, NOTHING, "refused");
  if (!ofLogin) parseArgument("The option `cluster` of openStore", options.cluster, TEXT, NOTHING);
  if (isGuest) parseArgument("The option `grant` of openStore", options.grant, GRANT_SOURCE, NOTHING);
  if ("grant" in options && (!isGuest || options.light === false))
    throw new InvalidClusterOptionsError(
      `A guest is a light client without the secret. ${NOTHING} Omit \`grant\`, or \`secret\` and \`light\`.`,
    );
  if (isGuest && options.remember === true)
    throw new InvalidClusterOptionsError(
      `A guest's link cannot be remembered, because a grant expires and belongs to one person. ${NOTHING} ` +
        "Omit `remember` if the invite has a `grant`.",
    );
  if (options.name !== undefined && options.remember !== true)
    throw new InvalidClusterOptionsError(
      `Only a remembered cluster has a \`name\`. ${NOTHING} Add \`remember: true\`, or name a member with \`label\`.`,
    );
  if (isGuest ? !ofLogin : options.secret !== undefined)
    parseArgument("The option `seeds` of openStore", options.seeds, SEEDS, NOTHING);
  return options;
}
