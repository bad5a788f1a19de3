/** Validates the key schemas, attribute definitions and indexes of CreateTable and UpdateTable. */

import { invalid, invalidParameter } from "../errors.ts";
import { resourceName } from "../validation/members.ts";
import { type Infer, type Structure, list, oneOf, required, structure, text } from "../validation/shape.ts";
import type { IndexSettings, KeyAttribute, KeySchema, TypedSettings } from "./table.ts";

export const GLOBAL_INDEXES_MAX = 20;
const LOCAL_INDEXES_MAX = 5;
/** In a global index's partition key, and again in its sort key. */
const KEY_ATTRIBUTES_MAX = 4;
/** In all indexes of a table together. */
const INCLUDED_MAX = 100;

const attributeName = text({ min: 1, max: 255 });
const keyElement = structure("KeySchemaElement", {
  AttributeName: required(attributeName),
  KeyType: required(oneOf("HASH", "RANGE")),
});
export const keySchema = required(list(keyElement, { min: 1, max: 2 }));
export const attributeDefinitions = list(
  structure("AttributeDefinition", {
    AttributeName: required(attributeName),
    AttributeType: required(oneOf("B", "N", "S")),
  }),
);

export const LOCAL_INDEX = {
  IndexName: required(resourceName),
  KeySchema: keySchema,
  Projection: required(
    structure("Projection", {
      ProjectionType: oneOf("ALL", "INCLUDE", "KEYS_ONLY"),
      NonKeyAttributes: list(attributeName, { min: 1, max: 20 }),
    }),
  ),
};
export const GLOBAL_INDEX = { ...LOCAL_INDEX, KeySchema: required(list(keyElement, { min: 1 })) };

export type Definitions = NonNullable<Infer<typeof attributeDefinitions>>;

export function keySchemaOf(elements: Infer<typeof keySchema>, definitions: Definitions, isGlobal = false): KeySchema {
  const names = elements.map((element) => element.AttributeName);
  const keys = names.map((name): KeyAttribute => {
    const type = definitions.find((definition) => definition.AttributeName === name)?.AttributeType;
    if (type !== undefined) return { name, type };
    throw invalidParameter(
      "Some index key attributes are not defined in AttributeDefinitions. " +
        `Keys: [${names.join(", ")}], AttributeDefinitions: [${namesIn(definitions).join(", ")}]`,
    );
  });
  if (new Set(names).size < names.length)
    throw invalid("Both the Hash Key and the Range Key element in the KeySchema have the same name");
  if (elements[0]!.KeyType !== "HASH")
    throw invalid("Invalid KeySchema: The first KeySchemaElement is not a HASH key type");
  const count = elements.filter((element) => element.KeyType === "HASH").length;
  if (count > 1 && !isGlobal) throw invalid("Invalid KeySchema: The second KeySchemaElement is not a RANGE key type");
  if (elements.slice(count).some((element) => element.KeyType === "HASH"))
    throw invalid("Invalid KeySchema: All HASH key attributes must precede all RANGE key attributes");
  if (Math.max(count, keys.length - count) > KEY_ATTRIBUTES_MAX)
    throw invalid(`Invalid KeySchema: An index has at most ${KEY_ATTRIBUTES_MAX} HASH and RANGE key attributes each`);
  return { partition: keys.slice(0, count), sort: keys.slice(count) };
}

/** `table` is the table's key schema for a local index, and undefined for a global one. */
export function indexOf(
  { IndexName: name, KeySchema, Projection }: Structure<typeof LOCAL_INDEX>,
  definitions: Definitions,
  table?: KeySchema,
): IndexSettings {
  const key = keySchemaOf(KeySchema, definitions, table === undefined);
  if (table !== undefined) {
    const [own, ofTable] = [key.partition[0]!.name, table.partition[0]!.name];
    if (key.sort.length === 0) throw invalidParameter(`Index KeySchema does not have a range key for index: ${name}`);
    if (own !== ofTable)
      throw invalidParameter(
        `Index KeySchema does not have the same leading hash key as table KeySchema for index: ${name}. ` +
          `index hash key: ${own}, table hash key: ${ofTable}`,
      );
  }
  const { ProjectionType: projection, NonKeyAttributes: included } = Projection;
  if (projection === undefined) throw invalidParameter("Unknown ProjectionType: null");
  if ((projection === "INCLUDE") !== (included !== undefined))
    throw invalidParameter(
      `ProjectionType is ${projection}, but NonKeyAttributes is ${included === undefined ? "not " : ""}specified`,
    );
  const repeated = repeatedIn(included ?? []);
  if (repeated !== undefined) throw invalidParameter(`Duplicate element in NonKeyAttributes: ${repeated}`);
  return { name, isGlobal: table === undefined, ...key, projection, included };
}

/** Checks the rules that concern all indexes of a table together. */
export function checkIndexes(indexes: readonly IndexSettings[]): void {
  const repeated = repeatedIn(indexes.map((index) => index.name));
  if (repeated !== undefined) throw invalidParameter(`Duplicate index name: ${repeated}`);
  const globalCount = indexes.filter((index) => index.isGlobal).length;
  if (indexes.length - globalCount > LOCAL_INDEXES_MAX)
    throw invalidParameter(`Number of LocalSecondaryIndexes exceeds per-table limit of ${LOCAL_INDEXES_MAX}`);
  if (globalCount > GLOBAL_INDEXES_MAX)
    throw invalidParameter(`GlobalSecondaryIndex count exceeds the per-table limit of ${GLOBAL_INDEXES_MAX}`);
  const { length } = indexes.flatMap((index) => index.included ?? []);
  if (length > INCLUDED_MAX)
    throw invalidParameter(
      `Number of projected attributes in all indexes exceeds limit of ${INCLUDED_MAX}, ` +
        `number of projected attributes: ${length}`,
    );
}

export function checkUnique(definitions: Definitions): void {
  const repeated = repeatedIn(namesIn(definitions));
  if (repeated !== undefined) throw invalidParameter(`Duplicate AttributeName in AttributeDefinitions: ${repeated}`);
}

export function checkUsed(definitions: Definitions, used: ReadonlyMap<string, KeyAttribute>): void {
  const names = namesIn(definitions);
  if (names.some((name) => !used.has(name)))
    throw invalidParameter(
      `Some AttributeDefinitions are not used. AttributeDefinitions: [${names.join(", ")}], ` +
        `keys used: [${[...used.keys()].join(", ")}]`,
    );
}

/** The key attributes of a table and its indexes, by name. */
export const keyAttributesOf = ({ key, indexes }: Pick<TypedSettings, "key" | "indexes">): Map<string, KeyAttribute> =>
  new Map([key, ...indexes].flatMap(({ partition, sort }) => [...partition, ...sort]).map((each) => [each.name, each]));

export const namesIn = (definitions: Definitions): string[] => definitions.map((each) => each.AttributeName);

export function repeatedIn(names: readonly string[]): string | undefined {
  const seen = new Set<string>();
  return names.find((name) => seen.size === seen.add(name).size);
}
