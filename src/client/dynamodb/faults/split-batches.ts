/** Splits a batch whose entries meet different faults, and joins the responses to its parts. */

import type { DynamoDbCall } from "../../../core/tables/table-request.ts";
import type { Refusal } from "./refusals.ts";
import type { ItemRequest } from "./request-entries.ts";

/** A table's writes in BatchWriteItem, or its keys and options in BatchGetItem. */
type OfTable = readonly unknown[] | { readonly Keys: readonly unknown[] };
type ByTable = Readonly<Record<string, OfTable>>;

export interface AnsweredPart {
  readonly positions: readonly number[];
  readonly response: Readonly<Record<string, unknown>>;
}

const entriesIn = (part: OfTable): readonly unknown[] => ("Keys" in part ? part.Keys : part);
const withEntries = (part: OfTable, Keys: readonly unknown[]): OfTable => ("Keys" in part ? { ...part, Keys } : Keys);

/** The call with only the entries at these positions. The request must be valid. */
export function partOf(request: ItemRequest, positions: readonly number[]): DynamoDbCall {
  const { action, body, input, entries } = request;
  if (positions.length === entries.length) return { action, body };
  const kept =
    action === "BatchExecuteStatement"
      ? { Statements: positions.map((at) => (input["Statements"] as unknown[])[at]) }
      : { RequestItems: requestItemsAt(request, positions) };
  return { action, body: JSON.stringify({ ...input, ...kept }) };
}

/** The response to the whole batch. Each entry is either in one of the parts, or refused. */
export function joined(
  request: ItemRequest,
  parts: readonly AnsweredPart[],
  refused: ReadonlyMap<number, Refusal>,
): object {
  const all = <Member>(name: string): Member[] => parts.flatMap(({ response }) => (response[name] ?? []) as Member[]);
  const capacities = all<object>("ConsumedCapacity");
  const common = { ...parts[0]?.response, ConsumedCapacity: capacities.length > 0 ? capacities : undefined };
  if (request.action === "BatchExecuteStatement") {
    const [positions, responses] = [parts.flatMap((part) => part.positions), all<object>("Responses")];
    const responseAt = (TableName: string, at: number) =>
      refused.has(at) ? { Error: refused.get(at)!.reason, TableName } : responses[positions.indexOf(at)];
    return { ...common, Responses: request.entries.map(({ table }, at) => responseAt(table, at)) };
  }
  const left = requestItemsAt(request, [...refused.keys()]);
  if (request.action === "BatchWriteItem")
    return { ...common, UnprocessedItems: concatenated([...all<ByTable>("UnprocessedItems"), left]) };
  const noItems = Object.fromEntries(Object.keys(request.input["RequestItems"] as ByTable).map((name) => [name, []]));
  return {
    ...common,
    Responses: concatenated([noItems, ...all<ByTable>("Responses")]),
    UnprocessedKeys: concatenated([...all<ByTable>("UnprocessedKeys"), left]),
  };
}

function requestItemsAt({ input }: ItemRequest, positions: readonly number[]): ByTable {
  let position = 0;
  const tables = Object.entries(input["RequestItems"] as ByTable).flatMap(([name, part]) => {
    const kept = entriesIn(part).filter(() => positions.includes(position++));
    return kept.length === 0 ? [] : [[name, withEntries(part, kept)] as const];
  });
  return Object.fromEntries(tables);
}

function concatenated(maps: readonly ByTable[]): ByTable {
  const tables = new Map<string, OfTable>();
  for (const [name, part] of maps.flatMap((map) => Object.entries(map)))
    tables.set(name, withEntries(part, [...entriesIn(tables.get(name) ?? []), ...entriesIn(part)]));
  return Object.fromEntries(tables);
}
