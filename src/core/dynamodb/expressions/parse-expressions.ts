/** Parses all expressions of a request, or the legacy parameters that it has in their place. */

import { invalid } from "../errors.ts";
import type { Request } from "../operation.ts";
import { asString, isAbsent } from "../values/json-casts.ts";
import { keyConditionOf } from "./key-condition.ts";
import { legacyCondition, legacyKeyCondition, legacyProjection, legacyUpdate } from "./legacy.ts";
import { parseCondition } from "./parse-condition.ts";
import { parseUpdate } from "./parse-update.ts";
import { Placeholders } from "./placeholders.ts";
import { type Grammar, Scanner, type Source } from "./scanner.ts";
import type { Condition, KeyCondition, Projection, Update } from "./syntax-tree.ts";

export interface Expressions {
  readonly keyCondition?: KeyCondition | undefined;
  readonly condition?: Condition | undefined;
  readonly filter?: Condition | undefined;
  readonly update?: Update | undefined;
  readonly projection?: Projection | undefined;
}

const KEY_CONDITION = "KeyConditionExpression";
const CONDITION = "ConditionExpression";
const FILTER = "FilterExpression";
const UPDATE = "UpdateExpression";
const PROJECTION = "ProjectionExpression";

type Members = readonly [expressions: readonly string[], legacy: readonly string[]];

/** The members of each action, in the order in which error messages list them. */
const MEMBERS = {
  GetItem: [[PROJECTION], ["AttributesToGet"]],
  /** For the KeysAndAttributes of one table. */
  BatchGetItem: [[PROJECTION], ["AttributesToGet"]],
  PutItem: [[CONDITION], ["Expected", "ConditionalOperator"]],
  DeleteItem: [[CONDITION], ["Expected", "ConditionalOperator"]],
  UpdateItem: [
    [UPDATE, CONDITION],
    ["AttributeUpdates", "Expected", "ConditionalOperator"],
  ],
  Query: [
    [PROJECTION, FILTER, KEY_CONDITION],
    ["AttributesToGet", "QueryFilter", "ConditionalOperator", "KeyConditions"],
  ],
  Scan: [
    [PROJECTION, FILTER],
    ["AttributesToGet", "ScanFilter", "ConditionalOperator"],
  ],
  // The remaining actions are the elements of transactions.
  Get: [[PROJECTION], []],
  Put: [[CONDITION], []],
  Delete: [[CONDITION], []],
  Update: [[UPDATE, CONDITION], []],
  ConditionCheck: [[CONDITION], []],
} satisfies Record<string, Members>;

export type ExpressionAction = keyof typeof MEMBERS;

const PROJECTION_GRAMMAR: Grammar = { name: "a projection", keywords: [], faults: ["reserved", "name", "overlap"] };

/** Reads only the members that `action` has. Input of any JSON type is refused with a `DynamoDbError`. */
export function parseExpressions(request: Request, action: ExpressionAction): Expressions {
  checkParameterStyles(request, action);
  const [expressions, legacy]: Members = MEMBERS[action];
  const old = legacy.some((member) => !isAbsent(request[member])) ? parseLegacy(request, legacy) : {};
  if (action === "Query" && old.keyCondition === undefined && isAbsent(request[KEY_CONDITION]))
    throw invalid("Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.");
  if (expressions.every((member) => isAbsent(request[member]))) return old;

  const placeholders = new Placeholders(request);
  const parse = <Tree>(member: string, parser: (source: Source) => Tree): Tree | undefined =>
    expressions.includes(member) && !isAbsent(request[member])
      ? parser({ member, text: asString(request[member]), placeholders })
      : undefined;
  const update = parse(UPDATE, parseUpdate);
  const condition = parse(CONDITION, parseCondition);
  const keys = parse(KEY_CONDITION, parseCondition);
  const filter = parse(FILTER, parseCondition);
  const projection = parse(PROJECTION, parseProjection);
  placeholders.checkAllUsed();
  return {
    keyCondition: keys === undefined ? old.keyCondition : keyConditionOf(keys),
    condition,
    filter,
    update,
    projection,
  };
}

/** The first step of `parseExpressions`. DynamoDB takes it before it validates a request's key or item. */
export function checkParameterStyles(request: Request, action: ExpressionAction): void {
  const [expressions, legacy]: Members = MEMBERS[action];
  const has = (member: string): boolean => !isAbsent(request[member]);
  const given = expressions.filter(has);
  // KeyConditions is the one legacy parameter that may be combined with expressions of other kinds.
  const mixed = legacy.filter((member) => has(member) && (member !== "KeyConditions" || has(KEY_CONDITION)));
  if (given.length > 0 && mixed.length > 0)
    throw invalid(
      "Can not use both expression and non-expression parameters in the same request: " +
        `Non-expression parameters: {${mixed.join(", ")}} Expression parameters: {${given.join(", ")}}`,
    );
  if (given.length === 0 && has("ExpressionAttributeNames"))
    throw invalid("ExpressionAttributeNames can only be specified when using expressions");
  if (has("ExpressionAttributeValues") && given.every((member) => member === PROJECTION)) {
    const absent = expressions.filter((member) => member !== PROJECTION);
    const reason = absent.length === 0 ? "" : `: ${absent.join(" and ")} ${absent.length > 1 ? "are" : "is"} null`;
    throw invalid(`ExpressionAttributeValues can only be specified when using expressions${reason}`);
  }
}

function parseProjection(source: Source): Projection {
  const scanner = new Scanner(source, PROJECTION_GRAMMAR);
  const paths = scanner.list(() => scanner.path());
  scanner.checkCollisions(paths);
  scanner.finish();
  return paths;
}

function parseLegacy(request: Request, members: readonly string[]): Expressions {
  const parse = <Tree>(member: string, parser: (given: unknown) => Tree): Tree | undefined =>
    members.includes(member) && !isAbsent(request[member]) ? parser(request[member]) : undefined;
  const filter = members.find((member) => member.endsWith("Filter"));
  return {
    update: parse("AttributeUpdates", legacyUpdate),
    condition: members.includes("Expected") ? legacyCondition(request, "Expected") : undefined,
    projection: parse("AttributesToGet", legacyProjection),
    filter: filter === undefined ? undefined : legacyCondition(request, filter),
    keyCondition: parse("KeyConditions", legacyKeyCondition),
  };
}
