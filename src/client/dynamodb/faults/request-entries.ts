/** Finds what a request on items reads or writes, so that a fault can select its entries by table. */

import { nameIn } from "../../../core/dynamodb/catalog/arn.ts";
import { requestIn } from "../../../core/dynamodb/engine.ts";
import type { Request } from "../../../core/dynamodb/operation.ts";
import { outlineOf } from "../../../core/dynamodb/partiql/outline.ts";
import type { DynamoDbCall } from "../../../core/tables/table-request.ts";

/** One key, item or statement of a batch or transaction, or the whole of any other request. */
export interface RequestEntry {
  readonly table: string;
  readonly index?: string | undefined;
  readonly access: "write" | "consistent-read" | "eventual-read";
}

export interface ItemRequest extends DynamoDbCall {
  readonly input: Request;
  readonly form: "single" | "batch" | "transaction";
  readonly entries: readonly RequestEntry[];
}

/** The members that are read here. The request is not validated yet, so any of them may have another type. */
interface Members {
  readonly TableName: string;
  readonly IndexName?: string | null;
  readonly ConsistentRead?: boolean | null;
  readonly Keys: readonly unknown[];
  readonly RequestItems: Readonly<Record<string, Members & readonly unknown[]>>;
  readonly Statements: readonly Members[];
  readonly TransactItems: readonly Readonly<Record<string, Members | null>>[];
}

const write = (table: string): RequestEntry => ({ table: nameIn(table), access: "write" });
const read = (table: string, { IndexName, ConsistentRead }: Partial<Members>): RequestEntry => ({
  table: nameIn(table),
  index: IndexName ?? undefined,
  access: ConsistentRead === true ? "consistent-read" : "eventual-read",
});
const tablesOfActions = ({ TransactItems }: Members): string[] =>
  TransactItems.map((action) => Object.values(action).find((member) => member !== null)!.TableName);

/** A malformed statement gets the empty name, which no table has. */
function statementsOf(input: Members, action: string): RequestEntry[] {
  const { statements, isConsistent } = outlineOf(action, { ...input });
  return statements.map(({ access, table = "", index }, at) => {
    if (access === "write") return write(table);
    const ConsistentRead = action === "BatchExecuteStatement" ? input.Statements[at]!.ConsistentRead : isConsistent;
    return read(access === undefined ? "" : table, {
      IndexName: index ?? null,
      ConsistentRead: ConsistentRead ?? null,
    });
  });
}

type Form = readonly [ItemRequest["form"], (input: Members, action: string) => RequestEntry[]];
const READ: Form = ["single", (input) => [read(input.TableName, input)]];
const WRITE: Form = ["single", (input) => [write(input.TableName)]];

const FORMS = new Map<string, Form>(
  Object.entries<Form>({
    GetItem: READ,
    Query: READ,
    Scan: READ,
    PutItem: WRITE,
    UpdateItem: WRITE,
    DeleteItem: WRITE,
    BatchGetItem: [
      "batch",
      (input) => Object.entries(input.RequestItems).flatMap(([table, part]) => part.Keys.map(() => read(table, part))),
    ],
    BatchWriteItem: [
      "batch",
      (input) => Object.entries(input.RequestItems).flatMap(([table, writes]) => writes.map(() => write(table))),
    ],
    TransactGetItems: [
      "transaction",
      (input) => tablesOfActions(input).map((table) => read(table, { ConsistentRead: true })),
    ],
    TransactWriteItems: ["transaction", (input) => tablesOfActions(input).map(write)],
    ExecuteStatement: ["single", statementsOf],
    BatchExecuteStatement: ["batch", statementsOf],
    ExecuteTransaction: ["transaction", statementsOf],
  }),
);

/** Undefined if the call is not about items, or is so malformed that it has no entries. The engine reports why. */
export function itemRequestOf(callOf: () => DynamoDbCall): ItemRequest | undefined {
  try {
    const call = callOf();
    const [form, entriesOf] = FORMS.get(call.action) ?? [];
    if (form === undefined) return undefined;
    const input = requestIn(call.body);
    return { ...call, input, form, entries: entriesOf!(input as unknown as Members, call.action) };
  } catch {
    return undefined;
  }
}
