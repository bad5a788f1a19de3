/**
 * Checks the arguments of calls to tables, and turns them into what the node takes. They are copies already. What needs
 * a table's settings, such as whether a key is complete, is checked by the node that answers.
 */

import type { ChangesOptions, QueryOptions, ReadOptions, RequestOptions, TransactOptions } from "../../api.ts";
import { utf8Length } from "../../base/bytes.ts";
import { ValueTooLargeError } from "../../base/errors.ts";
import { hasPath } from "../../core/tables/request-protocol.ts";
import {
  ATTRIBUTES_MAX,
  type AttributeTest,
  ITEM_BYTES_MAX,
  ITEM_DEPTH_MAX,
  type Item,
  type ItemChange,
  type ItemWrite,
  type Json,
  type KeyPart,
  PAGE_BYTES_MAX,
  PAGE_ITEMS_MAX,
  TABLE_KEY_BYTES_MAX,
  TRANSACTION_ITEMS_MAX,
  type TableSettings,
} from "../../core/tables/table-request.ts";
import {
  ANY,
  FLAG,
  InvalidArgumentError,
  type Kinds,
  MILLIS,
  SIGNAL,
  TEXTS,
  isPlain,
  kind,
  oneOf,
  parseArgument,
  parseOptions,
  describeValue,
} from "../../driver/arguments.ts";
import { isJson } from "../json.ts";

export const NOTHING = "Nothing was sent.";
const ATTRIBUTE_LENGTH_MAX = 255;
/** A cursor of a query has a whole key in it. */
const CURSOR_LENGTH_MAX = 8 * TABLE_KEY_BYTES_MAX;

const isText = (given: unknown, lengthMax: number): given is string =>
  typeof given === "string" && given.length <= lengthMax;

export const RECORD = kind("a plain object", (given) => isPlain(given) && isJson(given));
export const WHOLE = kind("a whole number, 0 or more", (given) => Number.isSafeInteger(given) && Number(given) >= 0);
export const KEY_PART = kind(
  `a finite number, or text of up to ${TABLE_KEY_BYTES_MAX} bytes without U+0000`,
  (given) => Number.isFinite(given) || (isText(given, TABLE_KEY_BYTES_MAX) && !given.includes("\0")),
);
const BOUND = kind("a finite number or text", (given) => Number.isFinite(given) || typeof given === "string");
const ATTRIBUTE = kind(
  `the name of an attribute, with 1 to ${ATTRIBUTE_LENGTH_MAX} characters`,
  (given) => isText(given, ATTRIBUTE_LENGTH_MAX) && given !== "",
);
const CURSOR = kind("a text that an earlier answer has given", (given) => isText(given, CURSOR_LENGTH_MAX));
const LIMIT = kind(
  `a whole number from 1 to ${PAGE_ITEMS_MAX}`,
  (given) => Number.isInteger(given) && Number(given) >= 1 && Number(given) <= PAGE_ITEMS_MAX,
);
const LIST = kind(
  `a list of 1 to ${TRANSACTION_ITEMS_MAX}`,
  (given) => Array.isArray(given) && given.length >= 1 && given.length <= TRANSACTION_ITEMS_MAX,
);

interface Conditions {
  readonly if?: unknown;
  readonly version?: unknown;
}

export const REQUEST: Kinds<RequestOptions> = { timeoutMs: MILLIS, signal: SIGNAL };
export const READ: Kinds<ReadOptions> = { ...REQUEST, reads: oneOf("strong", "eventual") };
export const QUERY: Kinds<QueryOptions> = {
  ...READ,
  from: KEY_PART,
  to: KEY_PART,
  reverse: FLAG,
  limit: LIMIT,
  after: CURSOR,
};
export const CHANGES: Kinds<ChangesOptions> = { since: CURSOR, signal: SIGNAL };
export const TRANSACT: Kinds<TransactOptions> = { ...REQUEST, operation: ANY };
/** `ANY`, so that null is refused instead of being left out. */
const CONDITIONS: Kinds<Conditions> = { if: ANY, version: ANY };
export const WRITE: Kinds<TransactOptions & Conditions> = { ...TRANSACT, ...CONDITIONS };

const KEY_TYPE = oneOf("string", "number", "mixed");
const SETTINGS: Kinds<TableSettings> = {
  partition: ATTRIBUTE,
  sort: ATTRIBUTE,
  expires: ATTRIBUTE,
  partitionType: KEY_TYPE,
  sortType: KEY_TYPE,
};
const CHANGE: Kinds<ItemChange> = { set: RECORD, add: RECORD, remove: TEXTS };
const TESTS = { is: ANY, not: ANY, atLeast: BOUND, atMost: BOUND, exists: FLAG };
const WRITE_KINDS = ["put", "update", "delete", "check"] as const;
const STEP = { table: ANY, put: ANY, update: ANY, change: ANY, delete: ANY, check: ANY, ...CONDITIONS };

/** What programs for DynamoDB use, and tables lack. */
const LACKING: Readonly<Record<string, string>> = {
  indexes: "Keep the other order in a second table, and write both with `transact`.",
  index: "Query a second table that has the other order.",
  capacity: "Leave it out: a table takes as many requests as its leader can.",
};

/** Refuses unknown names: a write whose condition is misspelt must not happen without it. */
export function optionsOf<Options extends object>(call: string, given: unknown, kinds: Kinds<Options>): Options {
  for (const [name, advice] of Object.entries(LACKING))
    if (isPlain(given) && given[name] !== undefined)
      throw new InvalidArgumentError(`Tables have no \`${name}\`. ${NOTHING} ${advice}`);
  return parseOptions(call, given, kinds, NOTHING, "refused");
}

export function settingsOf(given: unknown): TableSettings {
  const settings = optionsOf("setTable", parseArgument("The settings of a table", given, RECORD, NOTHING), SETTINGS);
  parseArgument("The setting `partition` of a table", settings.partition, ATTRIBUTE, NOTHING);
  const names = [settings.partition, settings.sort, settings.expires].filter((name) => name !== undefined);
  if (new Set(names).size < names.length)
    throw new InvalidArgumentError(`The settings name one attribute twice. ${NOTHING} Give each setting its own.`);
  if (settings.sort === undefined && settings.sortType !== undefined)
    throw new InvalidArgumentError(`The settings have a \`sortType\`, but no \`sort\`. ${NOTHING} Name the sort key.`);
  return settings;
}

/** Throws unless it is a plain object of JSON within the limits of an item. `what` begins the error's sentence. */
export function itemOf(what: string, given: unknown): Item {
  parseArgument(what, given, RECORD, NOTHING);
  assertJson(what, given);
  assertSize(given, ITEM_BYTES_MAX);
  return given as Item;
}

function assertSize(value: unknown, bytesMax: number): void {
  const bytes = utf8Length(JSON.stringify(value));
  if (bytes > bytesMax) throw new ValueTooLargeError(bytes, bytesMax);
}

function assertJson(what: string, value: unknown): asserts value is Json {
  const names: string[] = [];
  const around: unknown[] = [];
  let parts = 0;
  const refuse = (fault: string, advice: string): never => {
    const place = names.length === 0 ? "" : ` at \`${names.join(".").slice(0, 80)}\``;
    throw new InvalidArgumentError(`${what}${place} ${fault}. ${NOTHING} ${advice}`);
  };
  const visit = (part: unknown): void => {
    // A few objects that share their parts can stand for more JSON than fits into memory.
    if (++parts > ITEM_BYTES_MAX) throw new ValueTooLargeError(parts, ITEM_BYTES_MAX);
    if (part === undefined) refuse("is undefined", "Leave it out, or use null. An update deletes with `remove`.");
    if (!isJson(part))
      refuse(
        `is ${typeof part === "bigint" ? "a BigInt" : describeValue(part).replace("type Object", "a class")}, ` +
          "which JSON would change or lose",
        "Use text, finite numbers, lists and plain objects.",
      );
    if (typeof part !== "object" || part === null) return;
    if (around.includes(part)) refuse("contains itself", "Store a key in place of the object.");
    if (around.push(part) > ITEM_DEPTH_MAX) refuse(`has more than ${ITEM_DEPTH_MAX} levels`, "Make it flatter.");
    for (const [name, inner] of Array.isArray(part) ? part.entries() : Object.entries(part)) {
      names.push(String(name));
      visit(inner);
      names.pop();
    }
    around.pop();
  };
  visit(value);
}

/** Other nodes would drop a request with more, and the call would end in a timeout. */
function assertFewAttributes(what: string, count: number): void {
  if (count > ATTRIBUTES_MAX)
    throw new InvalidArgumentError(
      `${what} names ${count} attributes, over the limit of ${ATTRIBUTES_MAX}. ${NOTHING} ` +
        "Read the item, and put it back with its `version`.",
    );
}

function changeOf(given: unknown): ItemChange {
  const change = optionsOf("a change", parseArgument("The change of an update", given, RECORD, NOTHING), CHANGE);
  const { set = {}, add = {}, remove = [] } = change;
  itemOf("The `set` of an update", set);
  assertFewAttributes("The `remove` of an update", remove.length);
  for (const [name, amount] of Object.entries(add))
    parseArgument(`The amount to add to \`${name}\``, amount, kind("a finite number", Number.isFinite), NOTHING);
  const names = new Set<string>();
  for (const name of [...Object.keys(set), ...Object.keys(add), ...new Set(remove)]) {
    if (names.has(name))
      throw new InvalidArgumentError(
        `The change names \`${name}\` twice. ${NOTHING} Keep it in one of \`set\`, \`add\` and \`remove\`.`,
      );
    names.add(name);
  }
  return change;
}

function conditionOf(given: unknown): ItemWrite["condition"] {
  if (given === undefined || given === "absent" || given === "present") return given;
  parseArgument("The condition", given, { ...RECORD, wanted: '"absent", "present" or a plain object' }, NOTHING);
  assertFewAttributes("The condition", Object.keys(given as object).length);
  return Object.entries(given as object).map(([attribute, wanted]): AttributeTest => {
    const what = `The condition on \`${attribute}\``;
    const advice =
      "Use `is`, `not`, `atLeast`, `atMost` or `exists`; compare with an object by `{ is: … }`, " +
      'and test a nested attribute by its path, such as "hold.by".';
    const isTest = isPlain(wanted) && isJson(wanted);
    const tests = Object.entries(isTest ? wanted : { is: wanted as unknown });
    if (tests.length === 0) throw new InvalidArgumentError(`${what} is empty. ${NOTHING} ${advice}`);
    for (const [name, value] of tests) {
      if (!Object.hasOwn(TESTS, name))
        throw new InvalidArgumentError(`${what} has no test \`${name}\`. ${NOTHING} ${advice}`);
      // To leave it out would let a write happen that the caller wants refused.
      if (value === undefined)
        throw new InvalidArgumentError(`${what} is undefined. ${NOTHING} Use \`{ exists: false }\` for a missing one.`);
      assertJson(what, value);
      parseArgument(`\`${name}\` in the condition on \`${attribute}\``, value, TESTS[name as "is"], NOTHING);
    }
    const test: AttributeTest = { attribute, ...Object.fromEntries(tests) };
    if (test.atLeast !== undefined && test.atMost !== undefined && typeof test.atLeast !== typeof test.atMost)
      throw new InvalidArgumentError(
        `${what} has a number and a string as bounds, so it can never hold. ${NOTHING} Give both the same type.`,
      );
    return test;
  });
}

export function writeOf(
  table: string,
  kind: ItemWrite["kind"],
  item: unknown,
  change: unknown,
  { if: condition, version }: Conditions,
): ItemWrite {
  const write: ItemWrite = {
    table,
    kind,
    item: itemOf(kind === "put" ? "The item" : "The key", item),
    change: kind === "update" ? changeOf(change) : undefined,
    condition: conditionOf(condition),
    version: version === undefined ? undefined : parseArgument("The `version`", version, WHOLE, NOTHING),
  };
  return hasPath(write) ? { ...write, knowsPaths: true } : write;
}

/** `owner` is what the tables of this store have as theirs. A table of another store may be of another cluster. */
function nameOf(table: unknown, owner: object): string {
  const own = kind("what `table` of this store has returned", (given) => isPlain(given) && given["owner"] === owner);
  return parseArgument<{ name: string }>("The `table`", table, own, NOTHING).name;
}

function stepsOf(call: string, given: unknown): unknown[] {
  if (Array.isArray(given) && LIST.own(given, {}) === undefined)
    throw new InvalidArgumentError(
      `The list of ${call} has ${given.length} entries, but must have 1 to ${TRANSACTION_ITEMS_MAX}. ${NOTHING}`,
    );
  return Array.from(parseArgument<unknown[]>(`The first argument of ${call}`, given, LIST, NOTHING), (step) =>
    parseArgument(`An entry of ${call}`, step, RECORD, NOTHING),
  );
}

export function writesOf(given: unknown, owner: object): ItemWrite[] {
  return stepsOf("transact", given).map((each) => {
    const step = optionsOf<Partial<Record<keyof typeof STEP, unknown>>>("a write of transact", each, STEP);
    const [kind, second] = WRITE_KINDS.filter((name) => name in step);
    if (kind === undefined || second !== undefined || (kind !== "update" && "change" in step))
      throw new InvalidArgumentError(
        `A write of transact must have exactly one of \`put\`, \`update\` with \`change\`, \`delete\` and \`check\`. ` +
          NOTHING,
      );
    if (kind === "check" && step.if === undefined && step.version === undefined)
      throw new InvalidArgumentError(`A \`check\` has nothing to check. ${NOTHING} Give it \`if\` or \`version\`.`);
    return writeOf(nameOf(step.table, owner), kind, step[kind], step.change, step);
  });
}

export function readsOf(given: unknown, owner: object): { table: string; key: Item }[] {
  return stepsOf("together", given).map((each) => {
    const step = optionsOf<{ table?: unknown; get?: unknown }>("a read of together", each, { table: ANY, get: ANY });
    return { table: nameOf(step.table, owner), key: itemOf("The key in `get`", step.get) };
  });
}

/** A request travels in one message. */
export function assertSendable(ask: unknown): void {
  assertSize(ask, PAGE_BYTES_MAX);
}

export function partitionOf(given: unknown): KeyPart {
  return parseArgument("The partition key of a query", given, KEY_PART, NOTHING);
}
