/** `reaction`: defines what a server does after a bucket's key has changed. */

import type { Store, TypedBucketOptions } from "../../client/api.ts";
import { composed } from "../../base/spellings.ts";
import { type Reading, bucketReading } from "../../client/bindings/checks/readings.ts";
import { CHECKED_NAME } from "../../core/extensions/access/role.ts";
import {
  FUNCTION,
  type Kind,
  MILLIS_MAX,
  isPlain,
  kind,
  parseArgument,
  parseOptions,
} from "../../host/driver/arguments.ts";
import { BUCKET } from "../../client/store/call-options.ts";

/** The latest state of a key that has changed. */
export interface KeyChange<Value> {
  /** 32 hexadecimal digits. Every repeat of this change has the same id, on any server. */
  readonly id: string;
  /** The key within the bucket. */
  readonly key: string;
  /** What readers see; undefined if the key was deleted. */
  readonly value: Value | undefined;
  /** True until the reaction has succeeded once for this key, and again after it has handled the key's delete. */
  readonly isFirst: boolean;
  /** The person who made the latest write; undefined if a store with the secret made it. */
  readonly author: string | undefined;
  /** The server's store. A reaction can run before `startServer` has resolved. */
  readonly store: Store;
  /** Aborts after `timeoutMs`, and when the server has closed. */
  readonly signal: AbortSignal;
}

/** The options with which pages open the bucket, and what to do after a change. */
export type ReactionOptions<Value, Output extends Value = Value, Input = Output> = TypedBucketOptions<
  Value,
  Output,
  Input
> & {
  /** The bucket's name. */
  readonly bucket: string;
  /** Handles a change. If it throws, rejects or times out, it is called again later, without limit. */
  readonly run: (change: KeyChange<Output>) => unknown;
  /**
   * Required if the bucket already has keys when the reaction is added: those that were last written before this date
   * are skipped. Pass a fixed date, or `new Date(0)` to skip none.
   */
  readonly since?: Date | undefined;
  /** How long one call of `run` may take. The default is 60,000. */
  readonly timeoutMs?: number | undefined;
};

/** What {@link reaction} returns, for the option `reactions`. */
export interface Reaction {
  /** For Tabring's own use. */
  readonly "~reaction": unknown;
}

export interface Definition extends Pick<ReactionOptions<unknown>, "bucket" | "run" | "since"> {
  readonly timeoutMs: number;
  readonly reading: Reading;
}

const NOTHING = "No reaction was made.";
/** The names of all reactions must fit into a server's report to the others. */
const REACTIONS_MAX = 32;
const KINDS = {
  ...BUCKET,
  bucket: kind("the name of a bucket", (given) => typeof given === "string" && CHECKED_NAME.test(given)),
  run: FUNCTION,
  since: kind("a valid Date", (given) => given instanceof Date && !Number.isNaN(given.getTime())),
  timeoutMs: kind("a positive number", (given) => typeof given === "number" && given > 0 && given <= MILLIS_MAX),
  seal: kind("omitted, because a server cannot read sealed values", () => false),
};

export const REACTIONS: Kind = kind(
  `an object that maps up to ${REACTIONS_MAX} names (1 to 40 letters, digits, "-" or "_") to ` +
    `results of \`reaction\`, or to "removed"`,
  (given) =>
    isPlain(given) &&
    Object.keys(given).length <= REACTIONS_MAX &&
    Object.entries(given).every(
      ([name, each]) => /^[\w-]{1,40}$/.test(name) && (each === "removed" || "~reaction" in Object(each)),
    ),
);

/**
 * Defines a durable consumer of a bucket's changes, for the option `reactions` of `startServer`. It gets the latest
 * state of each changed key at least once, also across crashes. Throws an `InvalidArgumentError` for an invalid option.
 *
 * ```ts
 * import { reaction, startServer } from "tabring/server";
 *
 * const log = reaction({ bucket: "orders", run: ({ id, key, value }) => console.log(id, key, value) });
 * await startServer({ keep: true, reactions: { log } });
 * ```
 */
export function reaction<Value, Output extends Value = Value, Input = Output>(
  options: ReactionOptions<Value, Output, Input>,
): Reaction {
  const own = parseOptions<ReactionOptions<unknown>>("reaction", options, KINDS, NOTHING, "refused");
  for (const name of ["bucket", "run"] as const)
    parseArgument(`The option \`${name}\` of reaction`, own[name], KINDS[name], NOTHING);
  const { bucket, run, since, timeoutMs = 60_000, ...given } = own;
  const reading = bucketReading(options, given);
  return { "~reaction": { bucket: composed(bucket), run, since, timeoutMs, reading } satisfies Definition };
}
