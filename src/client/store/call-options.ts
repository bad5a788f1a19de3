/**
 * The options of each store call, and their types. `host/driver/arguments.ts` uses these tables to validate and copy
 * options.
 */

import type {
  BucketOptions,
  BucketSettings,
  Codec,
  ExportOptions,
  GetOptions,
  ListBucketsOptions,
  ListOptions,
  OperatorChange,
  PutOptions,
  RestoreOptions,
  RewindOptions,
  StoreEvents,
  SchemaOptions,
} from "../api.ts";
import {
  ANY,
  FLAG,
  FUNCTION,
  InvalidArgumentError,
  type Kind,
  type Kinds,
  MILLIS,
  SIGNAL,
  TEXT,
  isPlain,
  kind,
  oneOf,
  parseArgument,
  parseOptions,
  warnIgnored,
} from "../../host/driver/arguments.ts";
import { exactJson, readsJson } from "./json.ts";
import { SCHEMA_OPTIONS, type Validator, validatorOf } from "./schema.ts";
import { marking } from "./version-marks.ts";

/** The options of get, put and delete together: `update` passes the same object to both, and callers may too. */
export type RequestOptions = GetOptions & PutOptions & { readonly intervalMs?: number };

/** Each call validates the quorums itself. */
const QUORUMS = { r: ANY, w: ANY, pr: ANY, pw: ANY, dw: ANY };
const POLICY = oneOf("siblings", "last-write-wins");
export const REQUEST: Kinds<RequestOptions> = {
  ...QUORUMS,
  context: ANY,
  operation: ANY,
  policy: POLICY,
  timeoutMs: MILLIS,
  signal: SIGNAL,
  intervalMs: MILLIS,
  // Not capped like a timer delay, because a value may live for years.
  expiresMs: kind(MILLIS.wanted, (given) => typeof given === "number" && given >= 0),
};

/** Callers may pass the whole result of a read or a write as the options of the next write, for its `context`. */
const REQUEST_OR_RESULT = {
  ...REQUEST,
  ...{ value: ANY, values: ANY, siblings: ANY, clock: ANY, expiresAt: ANY, report: ANY, reached: ANY, created: ANY },
  local: ANY,
  author: ANY,
};

/** For each call, an option that callers might expect to work but that has no effect. Passing it logs a warning. */
const WITHOUT_EFFECT = {
  get: "expiresMs",
  watch: "expiresMs",
  put: undefined,
  delete: "expiresMs",
  create: "context",
  update: undefined,
} as const;
export type RequestCall = keyof typeof WITHOUT_EFFECT;

/**
 * Option names that other databases use for conditional writes, expiry or encryption. They are rejected, because a
 * write that ignored them would overwrite data that it was meant to protect, would never expire, or would send
 * plaintext.
 */
function isSafeguard(name: string): boolean {
  return (
    /^(if|unless|onlyif|cas|nx|xx|ex|px)$|^(condition|expect|expir|maxage|dryrun|seal|encrypt)|ttl$|^ttl/i.test(name) ||
    /^if[A-Z]/.test(name)
  );
}

/**
 * For calls whose meaning an unknown option could change, such as a filtered list or a restore meant as a dry run.
 * These calls reject every unknown name except the ones below, which callers often share among calls and which only
 * cause a warning.
 */
export function isNotShared(name: string): boolean {
  return !/^([pd]?[rw]|timeoutMs|partTimeoutMs|signal|onProgress|force|incomplete|existing|deleted|into)$/.test(name);
}

export function requestOptions(call: RequestCall, given: unknown): RequestOptions {
  const kinds = isPlain(given) && "report" in given && "context" in given ? REQUEST_OR_RESULT : REQUEST;
  const isRead = call === "get" || call === "watch";
  const options = parseOptions<RequestOptions>(call, given, kinds, undefined, isRead ? "warned" : isSafeguard);
  const idle = WITHOUT_EFFECT[call];
  if (idle !== undefined && options[idle] !== undefined) warnIgnored(call, idle);
  return options;
}

const GATHERING = { w: ANY, partTimeoutMs: MILLIS, signal: SIGNAL, onProgress: FUNCTION };
export const EXPORT: Kinds<ExportOptions> = {
  ...GATHERING,
  bucket: TEXT,
  tables: FLAG,
  roles: FLAG,
  incomplete: oneOf("refuse", "tell"),
};
export const REWIND: Kinds<RewindOptions> = { ...GATHERING, erased: oneOf("skip", "restore") };
export const RESTORE: Kinds<RestoreOptions> = {
  bucket: TEXT,
  tables: FLAG,
  roles: FLAG,
  settings: FLAG,
  holdGuests: {
    wanted: "a function or false",
    own: (given, of) => (given === false ? given : FUNCTION.own(given, of)),
  },
  table: TEXT,
  into: TEXT,
  existing: oneOf("keep", "beside", "replace"),
  deleted: oneOf("restore", "keep"),
  erased: oneOf("skip", "restore"),
  persons: oneOf("archive", "cluster"),
  onNotice: FUNCTION,
  w: ANY,
  signal: SIGNAL,
  onProgress: FUNCTION,
};
export const TIMED: Kinds<{ timeoutMs?: number }> = { timeoutMs: MILLIS };
export const STOPPABLE: Kinds<{ signal?: AbortSignal }> = { signal: SIGNAL };
export const TIMED_AND_STOPPABLE: Kinds<{ timeoutMs?: number; signal?: AbortSignal }> = { ...TIMED, ...STOPPABLE };
export const LIST_BUCKETS: Kinds<ListBucketsOptions> = {
  ...TIMED_AND_STOPPABLE,
  reserved: FLAG,
  offline: oneOf("fail", "keep"),
};
export const FORCING: Kinds<{ force?: boolean }> = { force: FLAG };
export const CANARY: Kinds<{ intervalMs?: number }> = { intervalMs: ANY };

export const CODEC = kind("an object with the functions `encode` and `decode`, such as `json()`", (given) => {
  const { encode, decode } = (given ?? {}) as Partial<Codec<unknown>>;
  return typeof encode === "function" && typeof decode === "function";
});

export const BUCKET: Kinds<BucketOptions<unknown> & Partial<SchemaOptions>> = {
  codec: CODEC,
  reconcile: FUNCTION,
  ...SCHEMA_OPTIONS,
  unreadable: oneOf("throw", "report"),
  ...QUORUMS,
  policy: POLICY,
  conflicts: oneOf("throw", "newest"),
  overwrites: oneOf("nothing", "seen"),
  offline: oneOf("fail", "keep"),
  keys: oneOf("exact", "composed"),
  // Validated separately, so that the error never quotes the key.
  seal: ANY,
  sealedAs: ANY,
};
/** The defaults for buckets that are given a codec. They preserve the behaviour from before these options existed. */
const STRICT = { conflicts: "throw", overwrites: "nothing", offline: "fail", keys: "exact" } as const;
const FRIENDLY = { conflicts: "newest", overwrites: "seen", offline: "keep", keys: "composed" } as const;

export type ChosenOptions<Value> = BucketOptions<Value> &
  Partial<SchemaOptions> &
  Required<Pick<BucketOptions<Value>, "codec" | keyof typeof STRICT>> & {
    /** Whether a delete without a context reads the key first. Only an explicit `overwrites: "nothing"` prevents it. */
    readonly deletesAll: boolean;
    readonly storesJson: boolean;
    readonly validator: Validator | undefined;
  };

export function bucketOptions<Value>(
  given: Partial<BucketOptions<Value>> | undefined,
  validator?: Validator,
): ChosenOptions<Value> {
  const options = parseOptions<Partial<BucketOptions<Value> & SchemaOptions>>(
    "bucket",
    given,
    BUCKET,
    undefined,
    isSafeguard,
  );
  const isSealed = "seal" in (given ?? {}) || "sealedAs" in options;
  if (isSealed && !(typeof options.seal === "string" && /^[\w-]{43}$/.test(options.seal)))
    throw new InvalidArgumentError(
      "The option `seal` of bucket must be a key from `newSealKey`. Nothing was sent. " +
        "If the key comes from a link, check that the link is complete.",
    );
  const sealedAs = parseOptions<object>(
    "sealedAs",
    options.sealedAs,
    { cluster: TEXT, bucket: TEXT },
    undefined,
    "refused",
  );
  const { codec } = options;
  const [chosen, checks] = [codec ?? exactJson<Value>(), validator ?? validatorOf(options)];
  const markFor = checks?.markFor && ((value: Value) => checks.markFor!(value));
  const deletesAll = options.overwrites !== "nothing";
  return {
    unreadable: options.schema ? "report" : "throw",
    ...(codec === undefined ? FRIENDLY : STRICT),
    ...options,
    sealedAs,
    codec: markFor && readsJson(chosen) ? marking(chosen, markFor) : chosen,
    deletesAll,
    storesJson: readsJson(chosen),
    validator: checks,
  };
}

/** The node validates the quorums and the policy. */
export const SETTINGS: Kinds<BucketSettings> = { ...QUORUMS, buffered: ANY, policy: ANY };

const CHANGE: Kinds<{ kind: string; node?: string; capacity?: number; zone?: string }> = {
  kind: oneOf("leave", "move", "remove", "join"),
  node: TEXT,
  capacity: ANY,
  zone: TEXT,
};

export function operatorChange(given: OperatorChange): OperatorChange {
  const nothing = "Nothing was changed.";
  const change = parseOptions("a membership change", given, CHANGE, nothing);
  parseArgument("The `kind` of a membership change", change.kind, CHANGE.kind, nothing);
  if (change.kind === "remove") parseArgument("The `node` to remove", change.node, TEXT, nothing);
  return change as OperatorChange;
}

/** The maximum page size. A list without a limit returns all keys. */
const LIST_MAX = 10_000;
/** A number stands for its text, as it does in a key argument. */
export const KEY: Kind = {
  wanted: "a string",
  own: (given) => (typeof given === "string" || Number.isFinite(given) ? String(given) : undefined),
};
const LIST: Kinds<ListOptions & { signal?: AbortSignal }> = {
  prefix: KEY,
  after: KEY,
  reverse: FLAG,
  limit: kind(`a whole number from 1 to ${LIST_MAX} (omit it for all keys)`, (given) => {
    return typeof given === "number" && Number.isInteger(given) && given >= 1 && given <= LIST_MAX;
  }),
  signal: SIGNAL,
};

export function listOptions(call: "list" | "live", given: unknown): ListOptions & { readonly signal?: AbortSignal } {
  const options = parseOptions(call, given, LIST, "Nothing was listed.", isNotShared);
  if (call === "live" && options.signal !== undefined)
    warnIgnored(call, "signal", "To stop, call the function returned by `subscribe`.");
  return options;
}

const EVENTS: Readonly<Record<keyof StoreEvents, true>> = {
  status: true,
  membership: true,
  outdated: true,
  siblings: true,
  conflict: true,
  warning: true,
  refused: true,
  trace: true,
  caught: true,
  departed: true,
  undeliverable: true,
};
export const EVENT = oneOf(...Object.keys(EVENTS));
