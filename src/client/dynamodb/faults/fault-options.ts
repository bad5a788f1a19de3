/** The options of a fault, and their validation. See `docs/dynamodb-faults.md`. */

import {
  InvalidArgumentError,
  type Kind,
  isPlain,
  kind,
  oneOf,
  parseArgument,
  parseOptions,
} from "../../../host/driver/arguments.ts";

/**
 * A fault for `DynamoDbFaults.add`. It affects every matching request unless `probability` or `times` is given.
 *
 * Faults affect only valid requests on items, and use no clock. "throttle" gives a
 * `ProvisionedThroughputExceededException`, or a `ThrottlingException` for an on-demand table; it cancels a
 * transaction, and a batch still processes its other tables. "unprocessed" never skips all entries, and a PartiQL batch
 * reports the skipped ones as throttled.
 */
export interface DynamoDbFault {
  /**
   * - "lag": eventually consistent reads see the items as they were when the fault was added, or last caught up.
   * - "throttle": requests are refused as if the table had no capacity left.
   * - "unprocessed": a batch processes only some of its entries, and returns the others.
   * - "conflict": a write or a transaction is refused as if another transaction held one of its items.
   * - "lost-reply": a write is applied, and the connection then breaks. A retry counts as a new write.
   */
  readonly kind: "lag" | "throttle" | "unprocessed" | "conflict" | "lost-reply";
  /** Limits the fault to the table with this name, which need not exist yet. */
  readonly table?: string | undefined;
  /** Limits "lag" or "throttle" to the reads of the index with this name. */
  readonly index?: string | undefined;
  /** Limits the fault to one or several operations, such as "UpdateItem". */
  readonly operation?: string | readonly string[] | undefined;
  /** The chance that a matching request is affected, from 0 to 1. */
  readonly probability?: number | undefined;
  /** Ends the fault after it has affected this many requests. Each attempt of an SDK's call is one request. */
  readonly times?: number | undefined;
  /** Decides all random choices. The same seed gives the same faults to the same sequence of requests. 0 by default. */
  readonly seed?: number | undefined;
  /** For "lag": catches up after every so many stale reads, so that code that polls sees its write in the end. */
  readonly catchUpAfter?: number | undefined;
}

/** One request that a fault has affected. */
export interface InjectedFault {
  /** The request's number among those that matched the fault, from 1. */
  readonly request: number;
  /** Such as "BatchWriteItem". */
  readonly operation: string;
  /** The tables of the affected entries. */
  readonly tables: readonly string[];
  /** The positions of the affected entries in a batch or transaction, from 0. `[0]` for any other request. */
  readonly positions: readonly number[];
}

export const NOT_ADDED = "No fault was added.";

const READS = ["GetItem", "Query", "Scan", "BatchGetItem"];
const WRITES = ["PutItem", "UpdateItem", "DeleteItem", "TransactWriteItems"];
const STATEMENTS = ["ExecuteStatement", "BatchExecuteStatement"];
const PARTIQL = [...STATEMENTS, "ExecuteTransaction"];

/** The operations in which DynamoDB shows each kind of fault. */
const OPERATIONS: Readonly<Record<DynamoDbFault["kind"], readonly string[]>> = {
  lag: [...READS, ...STATEMENTS],
  throttle: [...READS, ...WRITES, "BatchWriteItem", "TransactGetItems", ...PARTIQL],
  unprocessed: ["BatchGetItem", "BatchWriteItem", "BatchExecuteStatement"],
  conflict: [...WRITES, "TransactGetItems", ...PARTIQL],
  "lost-reply": [...WRITES, "BatchWriteItem", ...PARTIQL],
};
const OF_INDEXES = ["Query", "Scan", "ExecuteStatement"];

const KIND = oneOf(...Object.keys(OPERATIONS));
const NAME = kind(
  "a name of 3 to 255 letters, digits, dots, hyphens or underscores",
  (given) => typeof given === "string" && /^[\w.-]{3,255}$/.test(given),
);
const COUNT = kind("a whole number, 1 or more", (given) => Number.isSafeInteger(given) && (given as number) >= 1);
const CHANCE = kind("a number from 0 to 1", (given) => typeof given === "number" && given >= 0 && given <= 1);
const SEED = kind("a whole number", Number.isSafeInteger);
const FAULT = kind('an object such as { kind: "lag" }', isPlain);

/** Returns a copy. Throws an `InvalidArgumentError` for an option that is unknown or could have no effect. */
export function parseFault(given: unknown): DynamoDbFault {
  const options = parseArgument<Readonly<Record<string, unknown>>>("The fault", given, FAULT, NOT_ADDED);
  const name = parseArgument<DynamoDbFault["kind"]>("The `kind` of the fault", options["kind"], KIND, NOT_ADDED);
  const hasIndex = (name === "lag" || name === "throttle") && typeof options["index"] === "string";
  const operation = someOf(hasIndex ? OF_INDEXES : OPERATIONS[name]);
  const limits = { table: NAME, index: NAME, operation, probability: CHANCE, times: COUNT };
  const kinds = { kind: KIND, ...limits, seed: SEED, catchUpAfter: COUNT };
  const fault = parseOptions<DynamoDbFault>(`the fault "${name}"`, options, kinds, NOT_ADDED, "refused");
  if (fault.index !== undefined && !hasIndex)
    throw new InvalidArgumentError(`Only "lag" and "throttle" have the option \`index\`. ${NOT_ADDED} Omit it.`);
  if (fault.catchUpAfter !== undefined && name !== "lag")
    throw new InvalidArgumentError(`Only "lag" has the option \`catchUpAfter\`. ${NOT_ADDED} Omit it.`);
  return fault;
}

export const operationsOf = (fault: DynamoDbFault): readonly string[] =>
  [fault.operation ?? OPERATIONS[fault.kind]].flat();

function someOf(choices: readonly string[]): Kind {
  return {
    wanted: `one or an array of ${choices.join(", ")}`,
    own(given) {
      const names: unknown[] = [given].flat();
      return names.length > 0 && names.every((name) => choices.includes(name as string)) ? names : undefined;
    },
  };
}
