/** A role: the keys, channels, tables and documents that its guests may use, and their limits. */

import { VALUE_BYTES_MAX } from "../../dynamo/protocol/identifiers.ts";
import { Misfit, type Shape, integer, list, object, or, text, where } from "../../dynamo/protocol/shapes.ts";

/**
 * What the guests of a role may do. Anything that is not listed is refused.
 *
 * A pattern names one key or, with a final `/`, everything below it. The segment `*` matches any one segment, `{self}`
 * the guest's person, and `{scope}` each of its scopes. The pattern `/` matches everything.
 *
 * Patterns are not filters: a list must lie within one pattern that ends in `/`. A scan, or a query of an index with
 * another partition key, needs the right to read the whole table. Patterns and scopes match every Unicode spelling of a
 * name.
 */
export interface Role {
  /** Keys that guests may get, list and follow, as `bucket/key`. */
  readonly read?: readonly string[] | undefined;
  /** Keys that guests may also put and delete. */
  readonly write?: readonly string[] | undefined;
  /** Channels that guests may listen to and send on. Neither right includes the other. */
  readonly channels?:
    | { readonly listen?: readonly string[] | undefined; readonly send?: readonly string[] | undefined }
    | undefined;
  /** Whole tables, as `table`, or the items with one partition key, as `table/key`. */
  readonly tables?: ReadWritePatterns | undefined;
  /** Yjs documents, by name. Readers and writers both share their cursors. */
  readonly documents?: ReadWritePatterns | undefined;
  /** Presence rooms that guests may enter. The default room is `""`. */
  readonly presence?: readonly string[] | undefined;
  /**
   * The buckets and tables in which this role's writes must pass a server's check (the option `checks`). `setRole` on a
   * server adds those of its own checks, and without this option any other store adds those that the cluster's roles
   * require. A member that lacks the check refuses those writes.
   */
  readonly checked?: readonly string[] | undefined;
  /** Overrides the default limits. */
  readonly limits?: { readonly [Name in keyof RoleLimits]?: number | undefined } | undefined;
}

/** The patterns of a role for tables or for documents. */
export interface ReadWritePatterns {
  /** What guests may read. */
  readonly read?: readonly string[] | undefined;
  /** What guests may read and change. */
  readonly write?: readonly string[] | undefined;
}

/**
 * The limits for one person. Each member counts separately, except for `storedBytes`.
 *
 * A person may use four seconds' worth of a rate at once, and all persons of one grant together get 100 times the
 * rates. Beyond a rate, a request fails with an `OverloadedError` and a channel message with a `ChannelLimitError`.
 * Bulk calls and outboxes of over 32 keys keep to 90% of the rates, which leaves room for the user's own edits.
 *
 * The bytes that a request reads and stores are known only afterwards, so a person can go into debt. Its next requests
 * then wait, or fail if that would take more than half of their timeout.
 */
export interface RoleLimits {
  /** The largest value, channel message or table request. The default is 64 KiB. */
  readonly valueBytes: number;
  /**
   * The average rate of requests and, counted separately, of channel messages. The default is 50. A person may also
   * read 64 KiB a second for each, and get as much again as changes of its live values and lists. If this limit
   * is omitted, a get or put of one key counts as a tenth of a request, so that guests can import records.
   *
   * A put then counts another tenth for every ten live values and lists of guests that follow its key, up to one
   * request. A role that states a rate needs 500 to import as quickly as the default. Changes beyond the rate are
   * withheld, and the latest values are read within about twenty seconds.
   */
  readonly requestsPerSecond: number;
  /**
   * The average rate of bytes sent and, counted separately, of bytes that writes store. The default is 256 KiB.
   *
   * A put or delete stores its key, its value, the siblings that stay, about 200 bytes, and 25 for each clock entry. A
   * write to tables counts every item in full, also if it was only checked or its condition failed, and about 500
   * bytes.
   */
  readonly bytesPerSecond: number;
  /** The number of live values and lists that one tab has open at once. The default is 64. */
  readonly follows: number;
  /** The number of tabs and devices that are connected at once. The default is 8. */
  readonly links: number;
  /**
   * The bytes that the person may have in the whole cluster: values, files, keys, clock entries, tombstones and
   * history. Unlimited by default. Items of tables have no author, so a role with this limit cannot write to tables.
   *
   * A clock entry counts 25 bytes. A key counts about 200 bytes plus twice its length while the person has a clock
   * entry in it. A file that does not fit fails before its first chunk, unless it is sealed. Deletes, and other writes
   * that free space, always pass. A value counts for its last writer. A write that shrinks another person's value, such
   * as `excluding`, passes until its writer stores twice the limit.
   *
   * Through one member, only such writes and tombstones can exceed the limit. Through several at once, a person can
   * exceed it by what the others admitted in the last second, at most one quota for each. At most one more quota is
   * possible while a member counts its records again after a crash, or while all holders of a key are away.
   */
  readonly storedBytes?: number | undefined;
}

export const ROLE_NAME = /^[\w.-]{1,32}$/;
/** One bucket or table: no pattern, and none of Tabring's own buckets. */
export const CHECKED_NAME = /^(?!\$)[^/*{}]{1,256}$/;
const PATTERNS_MAX = 64;
const PATTERN_LENGTH_MAX = 256;
const ROLE_LENGTH_MAX = 16_384;
const LIMITS_MAX: Readonly<Record<keyof RoleLimits, number>> = {
  valueBytes: VALUE_BYTES_MAX,
  requestsPerSecond: 10_000,
  bytesPerSecond: 64 * 1_048_576,
  follows: 1_024,
  links: 64,
  storedBytes: 2 ** 50,
};

export function limitsOf({ limits = {} }: Role): RoleLimits {
  const { valueBytes = 65_536, requestsPerSecond = 50, bytesPerSecond = 262_144, follows = 64, links = 8 } = limits;
  return { valueBytes, requestsPerSecond, bytesPerSecond, follows, links, storedBytes: limits.storedBytes };
}

/** The part of a request that a get or put of one key counts as. A rate that the role states counts each in full. */
export function keyRequestCostOf({ limits }: Role): number {
  return limits?.requestsPerSecond === undefined ? 0.1 : 1;
}

/** Rejects patterns that would silently match something other than what their author meant. */
function patternFault(pattern: string): string | undefined {
  if (pattern === "/") return undefined;
  if (pattern.includes("[object ")) return "contains an object; write {self} without a dollar sign";
  if (pattern.startsWith("$")) return 'starts with "$", which is reserved; use `documents` or `presence`';
  const segments = pattern.replace(/\/$/, "").split("/");
  if (segments.includes("")) return "has an empty segment";
  const odd = segments.find((segment) => /[*{}]/.test(segment) && !["*", "{self}", "{scope}"].includes(segment));
  return odd && `has the segment "${odd}", but only *, {self} and {scope} exist, and each must be a whole segment`;
}

const pattern = where(text(1, PATTERN_LENGTH_MAX), (given) => patternFault(given) === undefined);
const room: Shape<string> = (given, path) => (given === "" ? given : pattern(given, path));
const patterns = or(undefined, list(PATTERNS_MAX, pattern));
const readWrite = or(undefined, object({ read: patterns, write: patterns }, "refused"));
const limitFields = Object.entries(LIMITS_MAX).map(([name, max]) => [name, or(undefined, integer(1, max))] as const);

export const roleShape: Shape<Role> = object(
  {
    read: patterns,
    write: patterns,
    channels: or(undefined, object({ listen: patterns, send: patterns }, "refused")),
    tables: readWrite,
    documents: readWrite,
    presence: or(undefined, list(PATTERNS_MAX, room)),
    checked: or(undefined, list(PATTERNS_MAX, text(1, PATTERN_LENGTH_MAX, CHECKED_NAME))),
    limits: or(undefined, object(Object.fromEntries(limitFields), "refused")),
  },
  "refused",
);

/** Describes the first mistake in a role's name or definition, as a clause; undefined if both are valid. */
export function roleFault(name: unknown, role: unknown): string | undefined {
  if (typeof name !== "string" || !ROLE_NAME.test(name))
    return 'a role\'s name must have 1 to 32 letters, digits, "_", "." or "-"';
  try {
    const valid = roleShape(role, []);
    if (valid.limits?.storedBytes !== undefined && valid.tables?.write?.length)
      return "`limits.storedBytes` cannot count what guests write to tables; remove it or `tables.write`";
    const { length } = JSON.stringify(valid);
    return length > ROLE_LENGTH_MAX
      ? `the role has ${length} characters, over the limit of ${ROLE_LENGTH_MAX}`
      : undefined;
  } catch (error) {
    if (!(error instanceof Misfit)) throw error;
    return misfitText(role, error);
  }
}

function misfitText(role: unknown, { path, isTooLong }: Misfit): string {
  const field = `\`${["role", ...path].join(".")}\``;
  const given = path.reduce((value, name) => (value as Record<string, unknown>)[name], role);
  if (isTooLong) return `${field} exceeds ${PATTERNS_MAX} patterns or ${PATTERN_LENGTH_MAX} characters per pattern`;
  if (path[0] === "checked")
    return `${field} is invalid; \`checked\` lists the names of buckets and tables, without "/"`;
  if (path[0] === "limits") {
    const ranges = Object.entries(LIMITS_MAX).map(([name, max]) => `${name} (1 to ${max})`);
    return `${field} is invalid; the limits are the whole numbers ${ranges.join(", ")}`;
  }
  const fault = typeof given === "string" ? patternFault(given) : undefined;
  if (fault !== undefined) return `the pattern ${JSON.stringify(given)} in ${field} ${fault}`;
  return (
    `${field} is unknown or has the wrong type; a role has arrays of patterns in read, write, channels.listen, ` +
    "channels.send, tables.read, tables.write, documents.read, documents.write and presence"
  );
}
