/** Evaluates the condition of a write against the stored item. */

import { childOf, isContainer, resolve, valueAt } from "./attribute-path.ts";
import { keyNames, twinOf } from "./key-checker.ts";
import { Refused, quoted } from "../rows/refused.ts";
import type { AttributeTest, Item, ItemWrite, Json, KeyPart, TableSettings } from "../table-request.ts";

export function holds(settings: TableSettings, { condition, item: key }: ItemWrite, item: Item | undefined): boolean {
  if (typeof condition === "string") return (condition === "present") === (item !== undefined);
  // Evaluate every test, so that an invalid one is reported whatever its position.
  const results = (condition ?? []).map((test) => {
    const path = resolve(test.attribute, item, settings);
    if (path.length === 1 && keyNames(settings).includes(path[0]!)) assertKeyType(test, valueAt(key, path));
    return passes(test, valueAt(item, path));
  });
  return results.every(Boolean);
}

/** Rejects a test of a key attribute against another type: the write fixes the key, so the result never varies. */
function assertKeyType({ attribute, is, not, atLeast, atMost }: AttributeTest, part: Json | undefined): void {
  if ([is, not, atLeast, atMost].some((operand) => isKeyPart(operand) && typeof operand !== typeof part))
    throw new Refused(`The key attribute ${quoted(attribute)} is a ${typeof part}, but its condition has another type`);
}

function passes({ attribute, is, not, atLeast, atMost, exists }: AttributeTest, value: Json | undefined): boolean {
  // Confusing 12 with "12" makes the other tests fail safely, but `not` would pass and let the write through.
  if (isKeyPart(not) && value !== undefined && value === twinOf(not))
    throw new Refused(
      `The attribute ${quoted(attribute)} is the ${typeof value} ${quoted(value)}, but \`not\` compares it with the ` +
        `${typeof not} ${quoted(not)}`,
    );
  return (
    (is === undefined || isEqual(value, is)) &&
    (not === undefined || !isEqual(value, not)) &&
    (atLeast === undefined || (typeof value === typeof atLeast && (value as KeyPart) >= atLeast)) &&
    (atMost === undefined || (typeof value === typeof atMost && (value as KeyPart) <= atMost)) &&
    (exists === undefined || exists === (value !== undefined))
  );
}

const isKeyPart = (value: Json | undefined): value is KeyPart => typeof value === "string" || typeof value === "number";

/** Deep equality that ignores the order of attributes. */
function isEqual(a: Json | undefined, b: Json | undefined): boolean {
  if (!isContainer(a) || !isContainer(b)) return a === b;
  const entries = Object.entries(a);
  return (
    Array.isArray(a) === Array.isArray(b) &&
    entries.length === Object.keys(b).length &&
    entries.every(([name, value]) => isEqual(value, childOf(b, name)))
  );
}
