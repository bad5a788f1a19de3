/** Parses one expression with only the placeholders that it uses, so that tests can share a table of them. */

import { type Expressions, parseExpressions } from "../expressions/parse-expressions.ts";

const ACTIONS = { Condition: "PutItem", Update: "UpdateItem", Projection: "GetItem", KeyCondition: "Query" } as const;

export type ExpressionKind = keyof typeof ACTIONS;

export function parseOne(kind: ExpressionKind, text: string, placeholders: object = {}): Expressions {
  const used = (pattern: RegExp): object | undefined => {
    const keys: readonly string[] = text.match(pattern) ?? [];
    const entries = Object.entries(placeholders).filter(([key]) => keys.includes(key));
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  };
  const request = {
    [`${kind}Expression`]: text,
    ExpressionAttributeNames: used(/#\w+/g),
    ExpressionAttributeValues: used(/:\w+/g),
  };
  return parseExpressions(request, ACTIONS[kind]);
}
