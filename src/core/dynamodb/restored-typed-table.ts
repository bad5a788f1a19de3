/** Validates an archived typed table and its items, and compares it with the table that has its name now. */

import { type Shape, fitting, integer, list, object, oneOf, only, or, text, where } from "../dynamo/protocol/shapes.ts";
import { tablePrefix } from "../tables/rows/address.ts";
import { isSameJson } from "../tables/plain/operations.ts";
import { assertNotRestoring } from "../tables/point-in-time/restore-marker.ts";
import { Refused, quoted } from "../tables/rows/refused.ts";
import { type RestoredTable, tableRefusal } from "../tables/plain/restored-table.ts";
import type { ArchivedTable, Item } from "../tables/table-request.ts";
import { TYPED_TABLES_MAX, uuidOf } from "./catalog/create-table.ts";
import { checkIndexes, keyAttributesOf, repeatedIn } from "./catalog/key-schema.ts";
import { addressOfItem, keyIn } from "./catalog/keys.ts";
import { INSIGHTS_MODES, KMS_KEY_LENGTH_MAX, POLICY_BYTES_MAX } from "./catalog/recorded-settings.ts";
import { type KeySchema, type TypedSettings, type Units, findTable, settingsRow } from "./catalog/table.ts";
import { STREAM_VIEWS, settingsAddressOf, tableOf, hasTables } from "./catalog/table.ts";
import { withTags } from "./catalog/tags.ts";
import { hasExpired } from "./catalog/time-to-live.ts";
import { DynamoDbError } from "./errors.ts";
import { checkRowLength } from "./message-size.ts";
import { withNewStream } from "./streams/specification.ts";
import { TYPED_ITEM_BYTES_MAX } from "./values/attribute-value.ts";
import { parseArchivedItem } from "./values/parse-value.ts";
import { itemBytes } from "./values/size.ts";

const NAME = /^[\w.-]{3,255}$/;

const maybe = <T>(shape: Shape<T>): Shape<T | undefined> => or(undefined, shape);
const pair = <T, Pair>(part: Shape<T>) => where(list(2, part), ({ length }) => length === 2) as Shape<Pair>;
const flag = oneOf(true, false);
const time = only<number>(Number.isFinite);
const attribute = text(1, 255);
const keyFields = (max: number) => {
  const attributes = list(max, object({ name: attribute, type: oneOf("S", "N", "B") }));
  return { partition: where(attributes, ({ length }) => length > 0), sort: attributes };
};
const units = maybe(pair<number | null, Units>(or(null, integer(-1))));
const capacity = object({ provisioned: units, onDemand: units, warm: units });
/** The type makes a new setting, even an optional one, a compile error until it is listed here. */
const SETTINGS: { readonly [Name in keyof Required<TypedSettings>]: Shape<TypedSettings[Name]> } = {
  format: oneOf("dynamodb"),
  name: text(3, 255),
  id: text(36, 36),
  createdAt: time,
  key: object(keyFields(1)),
  defined: list(256, attribute),
  indexes: list(
    32,
    object({
      name: text(3, 255, NAME),
      isGlobal: flag,
      ...keyFields(4),
      projection: oneOf("ALL", "KEYS_ONLY", "INCLUDE"),
      included: maybe(list(20, attribute)),
      capacity: maybe(capacity),
    }),
  ),
  capacity,
  perRequestAt: maybe(time),
  ttlAttribute: maybe(attribute),
  isProtected: maybe(flag),
  tableClass: maybe(oneOf("STANDARD", "STANDARD_INFREQUENT_ACCESS")),
  kmsKey: maybe(text(1, KMS_KEY_LENGTH_MAX)),
  policy: maybe(object({ document: text(1, POLICY_BYTES_MAX), revision: time })),
  insights: maybe(list(32, object({ index: maybe(text(3, 255, NAME)), mode: oneOf(...INSIGHTS_MODES) }))),
  stream: maybe(object({ label: text(1, 64), createdAt: time, view: maybe(oneOf(...STREAM_VIEWS)) })),
  tags: list(50, pair<string, TypedSettings["tags"][number]>(text(0, 256))),
};

export function restoredTypedTable(archived: ArchivedTable): RestoredTable {
  const { name } = archived;
  if (!NAME.test(name)) throw new Refused(`${quoted(name)} is not a valid name for a DynamoDB table`);
  const original = refusing(() => settingsIn(archived.settings));
  if (original === undefined) throw tableRefusal(archived, "has invalid settings");
  const settings = original.name === name ? original : { ...original, name, id: uuidOf(`${name} ${original.id}`) };
  const table = tableOf(settings);
  // An item that is older than an index may have a value that a put would now be refused for.
  const withoutIndexes = { ...table, indexes: [] };
  return {
    prefix: tablePrefix(table.storedName),
    stateIn(view) {
      assertNotRestoring(view.at(settingsAddressOf(name)));
      const present = findTable(view, name)?.settings;
      if (present === undefined) return "absent";
      const [own, other] = [present.key, settings.key].map(describedKey);
      if (own !== other) throw tableRefusal(archived, `exists with other keys: ${own}, where the archive has ${other}`);
      return isSameJson(chosenIn(present), chosenIn(settings)) ? "same" : "other";
    },
    create(view, index, wall) {
      if (hasTables(view, TYPED_TABLES_MAX))
        throw new Refused(`The cluster already has the maximum of ${TYPED_TABLES_MAX} DynamoDB tables`);
      // Archives have no records, so the archived stream cannot continue.
      const bare = { ...settings, stream: undefined };
      if (wall === undefined) return [settingsRow(bare, index)];
      const created = withNewStream(bare, settings.stream?.view, { view, index, wall });
      return [settingsRow(created.settings, index), ...created.rows];
    },
    itemOf: (given) =>
      refusing(() => {
        const item = parseArchivedItem(JSON.parse(given));
        const [bytes, stored] = [itemBytes(item), JSON.stringify(item)];
        if (bytes > TYPED_ITEM_BYTES_MAX)
          throw new Refused(`The item has ${bytes} bytes, over the limit of ${TYPED_ITEM_BYTES_MAX}`);
        checkRowLength(stored);
        return {
          address: addressOfItem(withoutIndexes, item),
          text: stored,
          expiresAt: 0,
          key: keyIn(table.keys, item) as Item,
          isExpired: (wall, view) => hasExpired(findTable(view, name)!.settings, item, wall),
        };
      }),
  };
}

/** Undefined unless the operations on tables could have stored these settings. */
function settingsIn(json: string): TypedSettings | undefined {
  const settings = fitting(object(SETTINGS), JSON.parse(json));
  // The shape drops unknown settings, which the comparison notices.
  if (settings === undefined || !isSameJson(JSON.stringify(settings), json)) return undefined;
  const { key, indexes, defined, tags } = settings;
  checkIndexes(indexes);
  withTags(
    [],
    tags.map(([Key, Value]) => ({ Key, Value })),
  );
  const types = keyAttributesOf(settings);
  const isSound = ({ partition, sort }: KeySchema): boolean =>
    repeatedIn([...partition, ...sort].map(({ name }) => name)) === undefined &&
    [...partition, ...sort].every(({ name, type }) => types.get(name)!.type === type && defined.includes(name));
  return [key, ...indexes].every(isSound) && defined.length === types.size ? settings : undefined;
}

/** The settings that requests choose, in an order that does not depend on the order of those requests. */
function chosenIn({ id: _id, createdAt: _at, perRequestAt: _since, defined: _order, ...chosen }: TypedSettings) {
  const indexes = Object.fromEntries(chosen.indexes.map((index) => [index.name, index]));
  const [policy, stream] = [chosen.policy?.document, chosen.stream?.view];
  return JSON.stringify({ ...chosen, indexes, policy, stream, tags: Object.fromEntries(chosen.tags) });
}

const describedKey = ({ partition, sort }: KeySchema): string =>
  [...partition, ...sort].map(({ name, type }) => `${JSON.stringify(name)} (${type})`).join(" and ");

function refusing<Result>(evaluate: () => Result): Result {
  try {
    return evaluate();
  } catch (error) {
    if (error instanceof SyntaxError) throw new Refused("It is not valid JSON");
    if (!(error instanceof DynamoDbError)) throw error;
    throw new Refused(error.message.slice(0, 500).replace(/\.( Nothing was changed\.)?$/, ""));
  }
}
