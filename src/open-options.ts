/** Checks and copies the options of `openStore`, so that the caller may change its object while the store opens. */

import type { LocalStoreOptions, OpenStoreOptions } from "./api.ts";
import { TabringError } from "./base/errors.ts";
import type { ClusterParameters } from "./core/protocol/config.ts";
import {
  ANY,
  FLAG,
  type Kind,
  type Kinds,
  NUMBER,
  SIGNAL,
  TEXT,
  isPlain,
  kind,
  oneOf,
  takeArgument,
  takeOptions,
} from "./driver/arguments.ts";
import { iceOption } from "./driver/ice-option.ts";

const NOTHING = "Nothing was opened.";

/** An option has an impossible value, or contradicts another one. Nothing was changed. */
export class InvalidClusterOptionsError extends TabringError {
  constructor(message: string) {
    super("invalid-cluster-options", message);
  }
}

const QUORUM: Kinds<ClusterParameters> = {
  n: ANY,
  r: ANY,
  w: ANY,
  partitions: ANY,
  placement: ANY,
  tokensPerNode: ANY,
};

const SEEDS: Kind = {
  wanted: 'a list of WebSocket addresses, or ["same-browser"]',
  own: (given) =>
    Array.isArray(given) && given.every((seed) => typeof seed === "string" || seed instanceof URL)
      ? given.map(String)
      : undefined,
};

/** Infinity means never. */
const SPAN = kind("a number of milliseconds, 0 or more", (given) => typeof given === "number" && given >= 0);

/** By bucket. */
const HISTORY: Kind = {
  wanted: "an object such as { carts: { keepMs: 86400000 } }",
  own: (given) => {
    if (!isPlain(given)) return undefined;
    const kept = Object.entries(given).map(([bucket, policy]) => {
      const { keepMs } = takeOptions(`the history of ${bucket}`, policy, { keepMs: SPAN }, NOTHING);
      return [bucket, { keepMs: takeArgument(`The \`keepMs\` of ${bucket}`, keepMs, SPAN, NOTHING) }];
    });
    return Object.fromEntries(kept) as OpenStoreOptions["history"];
  },
};

const MERGES: Kind = {
  wanted: "an object of functions, such as { union: mergeOf(json(), union) }",
  own: (given) =>
    isPlain(given) && Object.values(given).every((merge) => typeof merge === "function") ? { ...given } : undefined,
};

/** Ranges, the secret and the cluster's id are checked where they are used. */
const OPEN: Kinds<OpenStoreOptions> = {
  cluster: TEXT,
  secret: ANY,
  seeds: SEEDS,
  found: FLAG,
  quorum: {
    wanted: "an object such as { n: 3, r: 2, w: 2 }",
    own: (given) => takeOptions("quorum", given, QUORUM, NOTHING, "refused"),
  },
  capacity: ANY,
  zone: TEXT,
  durability: oneOf("relaxed", "strict", "buffered"),
  persist: FLAG,
  light: FLAG,
  reapAfterMs: SPAN,
  removeAfterMs: SPAN,
  history: HISTORY,
  writesProtocol: NUMBER,
  merges: MERGES,
  canaryMs: ANY,
  shared: FLAG,
  signal: SIGNAL,
  iceServers: iceOption(NOTHING),
};

/** Without `secret` and `seeds`, both are undefined: the cluster is one of this browser alone. */
export function openOptions(given: OpenStoreOptions | LocalStoreOptions): OpenStoreOptions | LocalStoreOptions {
  const options = takeOptions("openStore", given, OPEN, NOTHING, "refused");
  takeArgument("The option `cluster` of openStore", options.cluster, TEXT, NOTHING);
  if (options.secret !== undefined) takeArgument("The option `seeds` of openStore", options.seeds, SEEDS, NOTHING);
  return options;
}
