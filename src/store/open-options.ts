/** Validates and copies the options of `openStore`, so that the caller may modify its object while the store opens. */

import type { LocalStoreOptions, OpenStoreOptions } from "../api.ts";
import { TabringError } from "../base/errors.ts";
import {
  ANY,
  FLAG,
  type Kind,
  type Kinds,
  SIGNAL,
  TEXT,
  oneOf,
  parseArgument,
  parseOptions,
} from "../driver/arguments.ts";
import { memberOptions } from "../driver/member-options.ts";
import { iceOption } from "../driver/ice-option.ts";

const NOTHING = "Nothing was opened.";

/** An option has an invalid value, or conflicts with another option. Nothing was changed. */
export class InvalidClusterOptionsError extends TabringError {
  constructor(message: string) {
    super("invalid-cluster-options", message);
  }
}

const SEEDS: Kind = {
  wanted: 'an array of WebSocket URLs, or ["same-browser"]',
  own: (given) =>
    Array.isArray(given) && given.every((seed) => typeof seed === "string" || seed instanceof URL)
      ? given.map(String)
      : undefined,
};

/** Ranges, the secret and the cluster's id are checked where they are used. */
const OPEN: Kinds<OpenStoreOptions> = {
  cluster: TEXT,
  secret: ANY,
  seeds: SEEDS,
  found: FLAG,
  ...memberOptions(NOTHING),
  capacity: ANY,
  zone: TEXT,
  durability: oneOf("relaxed", "strict", "buffered"),
  persist: FLAG,
  light: FLAG,
  cache: FLAG,
  canaryMs: ANY,
  shared: FLAG,
  signal: SIGNAL,
  iceServers: iceOption(NOTHING),
};

/** If `secret` and `seeds` are omitted, both stay undefined, and the cluster is local to this browser. */
export function openOptions(given: OpenStoreOptions | LocalStoreOptions): OpenStoreOptions | LocalStoreOptions {
  const options = parseOptions("openStore", given, OPEN, NOTHING, "refused");
  parseArgument("The option `cluster` of openStore", options.cluster, TEXT, NOTHING);
  if (options.secret !== undefined) parseArgument("The option `seeds` of openStore", options.seeds, SEEDS, NOTHING);
  return options;
}
