/**
 * Validates the arguments of table calls, which are already copies, and converts them to the node's format. Checks that
 * need the table's settings, such as whether a key is complete, are made by the node that serves the request.
 */

import type {
  ChangesOptions,
  QueryOptions,
  ReadOptions,
  RequestOptions,
  ScanOptions,
  TransactOptions,
} from "../../api.ts";
import { utf8Length } from "../../../base/bytes.ts";
import { ValueTooLargeError } from "../../../base/errors.ts";
import {
  PARTITIONS_MAX,
  type PartitionSettings,
  SPLIT_DEFAULTS,
} from "../../../core/tables/partitions/partition-request.ts";
import {
  ATTRIBUTES_MAX,
  type AttributeTest,
  BATCH_ITEMS_MAX,
  INDEXES_MAX,
  ITEM_BYTES_MAX,
  ITEM_DEPTH_MAX,
  type IndexSettings,
  type Item,
  type ItemChange,
  type ItemWrite,
  type Json,
  type KeyPart,
  PAGE_BYTES_MAX,
  PAGE_ITEMS_MAX,
  TABLE_KEY_BYTES_MAX,
  TABLE_NAME,
  TRANSACTION_ITEMS_MAX,
  type TableSettings,
} from "../../../core/tables/table-request.ts";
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
} from "../../../host/driver/arguments.ts";
import { refuseMissing } from "../missing-arguments.ts";
import { describePart, isJson } from "../json.ts";
import { HISTORY } from "../point-in-time/history-arguments.ts";
import { capacityOf } from "./capacity-argument.ts";
import { type TableHandle, givenItemToStore, markTextFor, restoredAttributes } from "./table-schema.ts";

export const NOTHING = "Nothing was sent.";
const ATTRIBUTE_LENGTH_MAX = 255;
/** A cursor contains an item's escaped key in an index, which only the size of an item limits. */
const CURSOR_LENGTH_MAX = 3 * ITEM_BYTES_MAX;

const isString = (given: unknown, lengthMax: number): given is string =>
  typeof given === "string" && given.length <= lengthMax;

export const RECORD = kind("a plain object", (given) => isPlain(given) && isJson(given));
export const WHOLE = kind("a whole number, 0 or more", (given) => Number.isSafeInteger(given) && Number(given) >= 0);
export const KEY_PART = kind(
  `a finite number, or a string of up to ${TABLE_KEY_BYTES_MAX} bytes without U+0000`,
  (given) => Number.isFinite(given) || (isString(given, TABLE_KEY_BYTES_MAX) && !given.includes("\0")),
);
const BOUND = kind("a finite number or a string", (given) => Number.isFinite(given) || typeof given === "string");
const ATTRIBUTE = kind(
  `the name of an attribute, with 1 to ${ATTRIBUTE_LENGTH_MAX} characters`,
  (given) => isString(given, ATTRIBUTE_LENGTH_MAX) && given !== "",
);
const CURSOR = kind("a cursor from an earlier result", (given) => isString(given, CURSOR_LENGTH_MAX));
const LIMIT = kind(
  `a whole number from 1 to ${PAGE_ITEMS_MAX}`,
  (given) => Number.isInteger(given) && Number(given) >= 1 && Number(given) <= PAGE_ITEMS_MAX,
);
export const INDEX_NAME = kind(
  `a string that matches ${TABLE_NAME}`,
  (given) => typeof given === "string" && TABLE_NAME.test(given),
);

interface Conditions {
  readonly if?: unknown;
  readonly version?: unknown;
}

export const REQUEST: Kinds<RequestOptions> = { timeoutMs: MILLIS, signal: SIGNAL };
export const READ: Kinds<ReadOptions> = { ...REQUEST, reads: oneOf("strong", "eventual") };
export const SCAN: Kinds<ScanOptions> = { ...READ, index: INDEX_NAME, limit: LIMIT, after: CURSOR };
export const QUERY: Kinds<QueryOptions> = { ...SCAN, from: KEY_PART, to: KEY_PART, reverse: FLAG };
export const CHANGES: Kinds<ChangesOptions> = { since: CURSOR, signal: SIGNAL };
export const TRANSACT: Kinds<TransactOptions> = { ...REQUEST, operation: ANY };
/** Uses `ANY`, so that a null condition is rejected later instead of being treated as omitted. */
const CONDITIONS: Kinds<Conditions> = { if: ANY, version: ANY };
export const WRITE: Kinds<TransactOptions & Conditions> = { ...TRANSACT, ...CONDITIONS };

const KEY_TYPE = oneOf("string", "number", "mixed");
const SETTINGS: Kinds<TableSettings> = {
  partition: ATTRIBUTE,
  sort: ATTRIBUTE,
  expires: ATTRIBUTE,
  partitions: kind('"auto" or an object of thresholds', (given) => given === "auto" || isPlain(given)),
  partitionType: KEY_TYPE,
  sortType: KEY_TYPE,
  indexes: RECORD,
  capacity: ANY,
  history: HISTORY,
};
const upTo = (max: number) =>
  kind(`an integer from 1 to ${max}`, (given) => Number.isInteger(given) && Number(given) >= 1 && Number(given) <= max);
const PARTITIONS: Kinds<PartitionSettings> = {
  splitAtBytes: upTo(SPLIT_DEFAULTS.splitAtBytes),
  splitAtWrites: upTo(1_000_000),
  max: upTo(PARTITIONS_MAX),
};
const INDEX: Kinds<IndexSettings> = { partition: ATTRIBUTE, sort: ATTRIBUTE };
const CHANGE: Kinds<ItemChange> = { set: RECORD, add: RECORD, remove: TEXTS };
const TESTS = { is: ANY, not: ANY, atLeast: BOUND, atMost: BOUND, exists: FLAG };
const WRITE_KINDS = ["put", "update", "delete", "check"] as const;
const STEP = { table: ANY, put: ANY, update: ANY, change: ANY, delete: ANY, check: ANY, ...CONDITIONS };

/** Rejects unknown options, because a write with a misspelt condition must not run unconditionally. */
export function optionsOf<Options extends object>(call: string, given: unknown, kinds: Kinds<Options>): Options {
  const options = parseOptions(call, given, kinds, NOTHING, "refused");
  // A write whose only condition is missing, as in `{ version: read?.version }`, must not run unconditionally.
  if ("version" in kinds && !("if" in options || "version" in options))
    for (const name of Object.keys(CONDITIONS))
      refuseMissing(`The option \`${name}\` of ${call}`, given, name, "write without a condition");
  return options;
}

export function settingsOf(given: unknown): TableSettings {
  const settings = optionsOf("setTable", parseArgument("The settings of a table", given, RECORD, NOTHING), SETTINGS);
  parseArgument("The setting `partition` of a table", settings.partition, ATTRIBUTE, NOTHING);
  if (typeof settings.partitions === "object") optionsOf("`partitions`", settings.partitions, PARTITIONS);
  const names = [settings.partition, settings.sort, settings.expires].filter((name) => name !== undefined);
  if (new Set(names).size < names.length)
    throw new InvalidArgumentError(`The settings name one attribute twice. ${NOTHING} Use distinct attributes.`);
  if (settings.sort === undefined && settings.sortType !== undefined)
    throw new InvalidArgumentError(`The settings have a \`sortType\`, but no \`sort\`. ${NOTHING} Name the sort key.`);
  const indexes = Object.entries(settings.indexes ?? {});
  if (indexes.length > INDEXES_MAX)
    throw new InvalidArgumentError(
      `The settings have ${indexes.length} indexes, over the limit of ${INDEXES_MAX}. ${NOTHING}`,
    );
  const capacity = capacityOf(settings.capacity, NOTHING);
  if (indexes.length === 0) return { ...settings, capacity, indexes: undefined };
  return {
    ...settings,
    capacity,
    indexes: Object.fromEntries(indexes.map(([name, index]) => [name, indexOf(name, index)])),
  };
}

function indexOf(name: string, given: unknown): IndexSettings {
  parseArgument("The name of an index", name, INDEX_NAME, NOTHING);
  const what = `the index "${name}"`;
  const index = optionsOf(what, parseArgument(`The settings of ${what}`, given, RECORD, NOTHING), INDEX);
  parseArgument(`The setting \`partition\` of ${what}`, index.partition, ATTRIBUTE, NOTHING);
  if (index.partition === index.sort)
    throw new InvalidArgumentError(
      `The settings of ${what} name one attribute twice. ${NOTHING} Use distinct attributes.`,
    );
  return index;
}

/** Throws unless `given` is a plain JSON object within the item limits. `what` is the subject of the error message. */
export function itemOf(what: string, given: unknown): Item {
  parseArgument(what, given, RECORD, NOTHING);
  assertJson(what, given);
  assertSize(given, ITEM_BYTES_MAX);
  return given as Item;
}

/** A key may be an item that the page has read, or a part of one. */
export function keyOf(table: TableHandle, what: string, given: unknown): Item {
  return itemOf(what, restoredAttributes(table, given, given));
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
    // A few objects with shared references can expand to more JSON than fits in memory.
    if (++parts > ITEM_BYTES_MAX) throw new ValueTooLargeError(parts, ITEM_BYTES_MAX);
    if (part === undefined) refuse("is undefined", "Omit it, or use null. To delete an attribute, use `remove`.");
    if (!isJson(part))
      refuse(
        `is ${describePart(part)}, which JSON would change or lose`,
        "Use strings, finite numbers, arrays and plain objects.",
      );
    if (typeof part !== "object" || part === null) return;
    if (around.includes(part)) refuse("contains itself", "Replace the circular reference with a key.");
    if (around.push(part) > ITEM_DEPTH_MAX) refuse(`has more than ${ITEM_DEPTH_MAX} levels`, "Reduce the nesting.");
    for (const [name, inner] of Array.isArray(part) ? part.entries() : Object.entries(part)) {
      names.push(String(name));
      visit(inner);
      names.pop();
    }
    around.pop();
  };
  visit(value);
}

/** Other nodes would drop a request with too many attributes, and the call would time out. */
function assertFewAttributes(what: string, count: number): void {
  if (count > ATTRIBUTES_MAX)
    throw new InvalidArgumentError(
      `${what} names ${count} attributes, over the limit of ${ATTRIBUTES_MAX}. ${NOTHING} ` +
        "Read the item, and put it back with its `version`.",
    );
}

function changeOf(given: unknown, restore: (attributes: unknown) => unknown): ItemChange {
  const asked = optionsOf("a change", parseArgument("The change of an update", given, RECORD, NOTHING), CHANGE);
  const change = asked.set === undefined ? asked : { ...asked, set: restore(asked.set) as Item };
  const { set = {}, add = {}, remove = [] } = change;
  itemOf("The `set` of an update", set);
  assertFewAttributes("The `remove` of an update", remove.length);
  for (const [name, amount] of Object.entries(add))
    parseArgument(`The amount to add to \`${name}\``, amount, kind("a finite number", Number.isFinite), NOTHING);
  const names = new Set<string>();
  for (const name of [...Object.keys(set), ...Object.keys(add), ...new Set(remove)]) {
    if (names.has(name))
      throw new InvalidArgumentError(
        `The change names \`${name}\` twice. ${NOTHING} Use only one of \`set\`, \`add\` and \`remove\`.`,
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
      // Ignoring an undefined test could allow a write that the caller wants rejected.
      if (value === undefined)
        throw new InvalidArgumentError(
          `${what} is undefined. ${NOTHING} Use \`{ exists: false }\` to test for absence.`,
        );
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
  table: TableHandle,
  kind: ItemWrite["kind"],
  item: unknown,
  change: unknown,
  { if: condition, version }: Conditions,
): ItemWrite {
  const restore = (attributes: unknown) => restoredAttributes(table, item, attributes);
  const write: ItemWrite = {
    table: table.name,
    kind,
    item: kind === "put" ? itemOf("The item", givenItemToStore(table, item)) : keyOf(table, "The key", item),
    change: kind === "update" ? changeOf(change, restore) : undefined,
    condition: conditionOf(restore(condition)),
    version: version === undefined ? undefined : parseArgument("The `version`", version, WHOLE, NOTHING),
  };
  const mark = kind === "put" ? markTextFor(table, write.item) : undefined;
  return { ...write, ...(mark && { mark }) };
}

/** `owner` identifies this store's tables. A table from another store is rejected, as it may be in another cluster. */
function tableOf(table: unknown, owner: object): TableHandle {
  const own = kind("a table returned by this store's `table()`", (given) => isPlain(given) && given["owner"] === owner);
  return parseArgument("The `table`", table, own, NOTHING);
}

function stepsOf(call: string, given: unknown): unknown[] {
  const [min, max] = call === "batch" ? [0, BATCH_ITEMS_MAX] : [1, TRANSACTION_ITEMS_MAX];
  if (Array.isArray(given) && (given.length < min || given.length > max))
    throw new InvalidArgumentError(
      `The array of ${call} has ${given.length} entries, but must have ${min} to ${max}. ${NOTHING}`,
    );
  const list = kind(`an array of ${min} to ${max} entries`, Array.isArray);
  return Array.from(parseArgument<unknown[]>(`The first argument of ${call}`, given, list, NOTHING), (step) =>
    parseArgument(`An entry of ${call}`, step, RECORD, NOTHING),
  );
}

export function writesOf(
  call: "transact" | "batch",
  given: unknown,
  owner: object,
): { table: TableHandle; write: ItemWrite }[] {
  return stepsOf(call, given).map((each) => {
    const step = optionsOf<Partial<Record<keyof typeof STEP, unknown>>>(`a write of ${call}`, each, STEP);
    const [kind, second] = WRITE_KINDS.filter((name) => name in step);
    if (kind === undefined || second !== undefined || (kind !== "update" && "change" in step))
      throw new InvalidArgumentError(
        `A write of ${call} must have exactly one of \`put\`, \`update\` with \`change\`, \`delete\` and \`check\`. ` +
          NOTHING,
      );
    if (kind === "check" && call === "batch")
      throw new InvalidArgumentError(
        `A \`check\` cannot guard the other writes of a batch, which are independent. ${NOTHING} Use \`transact\`.`,
      );
    if (kind === "check" && step.if === undefined && step.version === undefined)
      throw new InvalidArgumentError(`A \`check\` has nothing to check. ${NOTHING} Give it \`if\` or \`version\`.`);
    const table = tableOf(step.table, owner);
    return { table, write: writeOf(table, kind, step[kind], step.change, step) };
  });
}

export function readsOf(given: unknown, owner: object): { table: TableHandle; key: Item }[] {
  return stepsOf("together", given).map((each) => {
    const step = optionsOf<{ table?: unknown; get?: unknown }>("a read of together", each, { table: ANY, get: ANY });
    const table = tableOf(step.table, owner);
    return { table, key: keyOf(table, "The key in `get`", step.get) };
  });
}

/** A request must fit in one message. */
export function assertSendable(request: unknown): void {
  assertSize(request, PAGE_BYTES_MAX);
}

export function partitionOf(given: unknown): KeyPart {
  return parseArgument("The partition key of a query", given, KEY_PART, NOTHING);
}
