/** Lets `get` and `list` read a plain table where no bucket has the name. An item is named TABLE/PARTITION[/SORT]. */

import type { KeyPart, Store, TableInfo } from "../src/client/api.ts";
import { TabringError } from "../src/base/errors.ts";
import { countOf, usageFailure } from "./arguments.ts";
import { splitPath } from "./bucket-entries.ts";
import { retrying } from "./cluster-waits.ts";
import type { Call } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";
import { jsonLine, shownName } from "./printable.ts";

/** A command about a bucket does not wait longer to learn whether a table was meant. */
const LOOKUP_MS = 2_000;

export const TABLE_FLAG = { table: ["", "read the table, even if a bucket has the same name"] } as const;

/** Empty for a guest, which cannot list tables. Says so if the cluster does not answer. */
export async function knownTables(store: Store, { timeoutMs, signal, terminal }: Call): Promise<TableInfo[]> {
  if (store.status.guest !== undefined) return [];
  try {
    // Only an eventual read leaves a cluster that has never had tables without their Raft group.
    return await store.tables({ reads: "eventual", timeoutMs: Math.min(timeoutMs, LOOKUP_MS), signal });
  } catch (error) {
    if (!(error instanceof TabringError) || signal.aborted) throw error;
    terminal.note("Only buckets were searched, because the tables did not answer.");
    return [];
  }
}

/** The table that the first operand names. With --table, there must be one. */
export async function tableOf(store: Store, call: Call): Promise<TableInfo | undefined> {
  const [[name = ""], isRequired] = [call.operands[0]!.split("/"), "table" in call.flags];
  const tables = await (isRequired
    ? retrying(call, (limits) => store.tables({ ...limits, reads: "eventual" }))
    : knownTables(store, call));
  const table = tables.find((each) => each.name === name);
  if (isRequired && table === undefined) throw new CommandFailure("notFound", `There is no table ${shownName(name)}.`);
  return table;
}

/** For the commands that work only on buckets, when they have found nothing there. */
export async function noteTable(store: Store, call: Call): Promise<void> {
  const table = await tableOf(store, call);
  if (table !== undefined)
    call.terminal.note(`This command uses the bucket ${table.name}, and not the table of that name.`);
}

export async function listItems(store: Store, call: Call, table: TableInfo): Promise<void> {
  const { flags, terminal } = call;
  for (const flag of ["after", "reverse"])
    if (flag in flags) throw usageFailure(`--${flag} does not apply to the table ${table.name}`, "Omit it");
  const most = flags["limit"] === undefined ? Infinity : countOf("limit", flags["limit"]);
  const prefix = `${table.name}/${splitPath(call.operands[0]!).rest}`.normalize();
  let count = 0;
  for await (const { key, value } of itemsOf(store, call, table)) {
    if (!key.normalize().startsWith(prefix)) continue;
    if (call.isJson) await terminal.json({ key, ...(!("keys" in flags) && { value }), conflict: false });
    else await terminal.lines(["keys" in flags ? shownName(key) : `${shownName(key)}\t${jsonLine(value)}`]);
    if (++count >= most) return;
  }
  if (count === 0) terminal.note(`The table ${table.name} has no such items.`);
}

/** A name does not show its parts' types or which slash separates them, so each possible partition key is read. */
export async function getItem(store: Store, call: Call, table: TableInfo): Promise<void> {
  const path = call.operands[0]!;
  const segments = path.split("/").slice(1);
  const { name, settings } = table;
  const first = await itemsOf(store, call, table).next();
  const isNumeric = first.done !== true && typeof first.value.value[settings!.partition] === "number";
  for (const text of first.done === true ? [] : segments.map((_, i) => segments.slice(0, i + 1).join("/"))) {
    if (text === "" || (isNumeric && !Number.isFinite(Number(text)))) continue;
    for await (const { key, value } of itemsOf(store, call, table, isNumeric ? Number(text) : text))
      if (key.normalize() === path.normalize())
        return call.terminal.lines([jsonLine(call.isJson ? { key, value, conflict: false } : value)]);
  }
  throw new CommandFailure(
    "notFound",
    `${shownName(path)} is no item of the table. "tabring list ${name}" names them.`,
  );
}

async function* itemsOf(store: Store, call: Call, { name, settings }: TableInfo, partition?: KeyPart) {
  if (settings === undefined)
    throw usageFailure(`${shownName(name)} is a table of the DynamoDB API`, 'Read it with "aws dynamodb scan"');
  const [table, attributes] = [store.table(name), [settings.partition, settings.sort ?? []].flat()];
  let after: string | undefined;
  do {
    const page = await retrying(call, (limits) =>
      partition === undefined ? table.scan({ ...limits, after }) : table.query(partition, { ...limits, after }),
    );
    for (const value of page.items)
      yield { key: [name, ...attributes.map((attribute) => String(value[attribute]))].join("/"), value };
    after = page.next;
  } while (after !== undefined);
}
