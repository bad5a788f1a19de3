/** TagResource, UntagResource and ListTagsOfResource. The tags are part of a table's settings. */

import { DynamoDbError, invalid, invalidParameter } from "../errors.ts";
import type { ReadOperation, Request, WriteOperation } from "../operation.ts";
import { type Infer, list, required, structure, text, validated } from "../validation/shape.ts";
import { nameIn } from "./arn.ts";
import { repeatedIn } from "./key-schema.ts";
import { type TableSource, type TypedSettings, findTable, settingsRow } from "./table.ts";

const TAGS_MAX = 50;
const TAG_CHARACTERS = /^[\p{L}\p{Z}\p{N}_.:/=+\-@]*$/u;

type Tags = TypedSettings["tags"];

const tagKey = text({ min: 1, max: 128 });
export const tagList = list(structure("Tag", { Key: required(tagKey), Value: required(text({ max: 256 })) }));
export const ResourceArn = required(text({ max: 1_283 }));
const TAG = structure("TagResourceInput", { ResourceArn, Tags: required(tagList) });
const UNTAG = structure("UntagResourceInput", { ResourceArn, TagKeys: required(list(tagKey)) });
const LIST = structure("ListTagsOfResourceInput", { ResourceArn, NextToken: text() });

export const tagResource: WriteOperation = (request, { view, index }) => {
  const { ResourceArn: arn, Tags: added } = validated(TAG, request, requireArn);
  checkArn(arn);
  if (added.length === 0) throw invalid("Atleast one Tag needs to be provided as Input.");
  const settings = settingsAt(view, arn);
  return { rows: [settingsRow({ ...settings, tags: withTags(settings.tags, added) }, index)], response: {} };
};

export const untagResource: WriteOperation = (request, { view, index }) => {
  const { ResourceArn: arn, TagKeys: keys } = validated(UNTAG, request, requireArn);
  checkArn(arn);
  if (keys.length === 0) throw invalid("Atleast one Tag Key needs to be provided as Input.");
  const settings = settingsAt(view, arn);
  const tags = settings.tags.filter(([key]) => !keys.includes(key));
  return { rows: [settingsRow({ ...settings, tags }, index)], response: {} };
};

export const listTagsOfResource: ReadOperation = (request, { rows }) => {
  const { ResourceArn: arn, NextToken } = validated(LIST, request, requireArn);
  checkArn(arn);
  // All tags fit in one page, so no reply has ever had a token.
  if (NextToken !== undefined) throw invalid("Invalid NextToken");
  return { Tags: settingsAt(rows, arn).tags.map(([Key, Value]) => ({ Key, Value })) };
};

export function withTags(before: Tags, added: NonNullable<Infer<typeof tagList>>): Tags {
  const repeated = repeatedIn(added.map((tag) => tag.Key));
  if (repeated !== undefined)
    throw invalid(`Duplicate Tag Keys provided as input: Duplicate Tag Key found ${repeated}`);
  for (const { Key, Value } of added) {
    if (!TAG_CHARACTERS.test(Key)) throw invalid(`The Tag Key provided is invalid, Key: ${Key}`);
    if (!TAG_CHARACTERS.test(Value)) throw invalid(`The Tag Value provided is invalid, Value: ${Value}`);
    if (Key.startsWith("aws:")) throw invalid(`Tag Key cannot be prefixed with aws:, Key: ${Key}`);
  }
  const tags = new Map([...before, ...added.map(({ Key, Value }) => [Key, Value] as const)]);
  if (tags.size > TAGS_MAX) throw invalidParameter(`Number of Tags exceeds the limit of ${TAGS_MAX} for the resource`);
  return [...tags];
}

function requireArn(request: Request): void {
  if (typeof request["ResourceArn"] !== "string") throw invalid("Invalid TableArn");
}

export function checkArn(arn: string): void {
  if (!arn.startsWith("arn:")) throw invalidParameter(`ARNs must start with 'arn:': ${arn}`);
  const name = nameIn(arn);
  if (name === arn || name.length < 3) throw invalid(`Invalid TableArn: Invalid ResourceArn provided as input ${arn}`);
}

export function settingsAt(source: TableSource, arn: string): TypedSettings {
  const table = findTable(source, arn);
  if (table !== undefined) return table.settings;
  // The misspelling is DynamoDB's.
  throw new DynamoDbError("ResourceNotFoundException", `Requested resource not found: ResourcArn: ${arn} not found`);
}
