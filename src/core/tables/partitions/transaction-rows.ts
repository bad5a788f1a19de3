/**
 * The log entries of two-phase commit. A participant logs an **intent**, which locks its items and holds their new
 * values. The home group logs its own writes together with a **decision**. Without one, a transaction is aborted.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { list, object, oneOf, only, or } from "../../dynamo/protocol/shapes.ts";
import { REPLY_ADDRESS } from "../rows/address.ts";
import { type Entry, type Row, foundIn } from "../rows/entry.ts";
import * as shapes from "../group-message.ts";
import { decide } from "../plain/item.ts";
import { Refused } from "../rows/refused.ts";
import type { RowView } from "../rows/row-view.ts";
import { type Touched, type WritesRequest, touchedBy, writesItems } from "../request-kinds.ts";
import { BATCH_ITEMS_MAX, type ItemWrite, type TableRequest, type TableFailure } from "../table-request.ts";
import { GROUPS_MAX, type PartitionStep, type Vote } from "./partition-request.ts";

export type Verdict = Vote<TableFailure>;
type Decision = Pick<Entry, "rows" | "failed">;

/** The prefixes of reserved tables. A transaction's id follows. */
export const INTENTS = "!intent\0";
export const DECISIONS = "!decision\0";
export const RECEIPTS = "*receipt\0";
export const isBookkeeping = ([address]: Row): boolean =>
  [INTENTS, DECISIONS, RECEIPTS].some((prefix) => address.startsWith(prefix));
const valueAddress = (id: string, i: number): string => `!value\0${id}${i}`;

const intentItem = object({
  address: shapes.anyText,
  action: oneOf("keep", "put", "delete"),
  expiresAt: only<Millis>(Number.isFinite),
});
const intent = object({ home: shapes.count, since: shapes.count, items: list(BATCH_ITEMS_MAX, intentItem) });
const note = object({ refused: or(undefined, shapes.positions), transaction: or(undefined, shapes.transaction) });

export type Intent = ReturnType<typeof intent>;
export const intentIn = (row: Row | undefined): Intent | undefined => shapes.parsed(intent, row?.[1]);
export const participantsIn = (row: Row): number[] => shapes.parsed(list(8 * GROUPS_MAX, shapes.count), row[1]) ?? [];

/** Each step has an operation id of its own, so that it happens once, whoever repeats it. */
export const operationOf = (id: string, step: "prepare" | "finish" | "resolve"): string =>
  id.slice(0, -1) + { prepare: 0, finish: 1, resolve: 2 }[step];

export const finishRequest = (id: string, commits: boolean, receipt?: string): TableRequest => ({
  kind: "partition",
  step: { type: "finish", id, commits, receipt },
  operation: operationOf(id, "finish"),
});

export const resolveRequest = (id: string, stamp: number, isForRead?: true): TableRequest => ({
  kind: "partition",
  step: { type: "resolve", id, ...(isForRead && { isForRead }) },
  operation: operationOf(id, "resolve"),
  stamp,
});

export const isForRead = (step: PartitionStep): step is PartitionStep & { type: "resolve" } =>
  step.type === "resolve" && step.isForRead === true;

/** A receipt outlasts the decision, so a participant that has lost only its last step can repeat it. */
export const decisionIn = (view: RowView, id: string): Row | undefined =>
  view.at(RECEIPTS + id) ?? view.at(DECISIONS + id);

/** The home group's answer to "resolve". */
export function resolution(view: RowView, id: string): Decision {
  const [address, text = null] = decisionIn(view, id) ?? [];
  if (address === RECEIPTS + id) return { rows: [[REPLY_ADDRESS, text, 0, 0]] };
  return { rows: [], failed: address === undefined ? 0 : undefined };
}

export const isPrepare = ({ route }: TableRequest): boolean =>
  route?.transaction !== undefined && route.vote === undefined;

/** The writes that the receiving group evaluates. */
export function ownWrites({ writes, route }: WritesRequest): readonly ItemWrite[] {
  const home = route?.vote && route.transaction?.shares.at(-1);
  return home?.positions.flatMap((position) => writes[position] ?? []) ?? writes;
}

/** The tables and items that the request touches in the receiving group. */
export const ownItems = (request: TableRequest): readonly Touched[] =>
  writesItems(request) ? ownWrites(request) : touchedBy(request);

/** A failed condition stops a transaction. A batch stops only for a stale `readVersion`, which refuses no write. */
export const commits = ({ failed, refused = [], failure }: Verdict): boolean =>
  failure === undefined && (failed === undefined || refused.length > 0);

export function combined(a: Verdict, b: Verdict, isBatch: boolean): Verdict {
  const stop = isBatch ? [a, b].find((each) => !commits(each)) : undefined;
  if (stop !== undefined) return { failed: stop.failed, refused: [] };
  const all = [a, b].flatMap(({ failed, refused }) => (isBatch ? refused : failed) ?? []).sort((x, y) => x - y);
  return { failed: all[0], refused: isBatch ? all : undefined };
}

/** Evaluates a participant's or the home group's share of a transaction. */
export function transactionEntry(
  request: WritesRequest,
  group: number,
  index: number,
  view: RowView,
  wall: Millis,
): Decision {
  const { transaction, vote } = request.route!;
  if (vote?.failure !== undefined) throw new Refused(vote.failure);
  const { id, shares, isRead } = transaction!;
  const positions = shares.find((share) => share.group === group)?.positions ?? [];
  const isBatch = request.kind === "batch";
  const own = decide(ownWrites(request), index, view, wall, isBatch, positions);
  const found = { failed: positions[own.failed ?? -1], refused: own.refused?.map((i) => positions[i]!) };
  const { failed, refused } = combined(vote ?? {}, found, isBatch);
  const reply: Row = [REPLY_ADDRESS, JSON.stringify({ refused, transaction: vote && transaction }), 0, 0];
  if (vote === undefined) return { rows: [...intentRows(request, own.rows, index), reply], failed };
  if (isRead || !commits({ failed, refused }))
    return { rows: [...own.rows.map(([address]) => unchanged(address, view)), reply], failed };
  const participants = JSON.stringify(shares.slice(0, -1).map((share) => share.group));
  const decision: Row = [DECISIONS + id, participants, index, 0];
  return { rows: [...own.rows, decision, ...receiptRows(request, group, index, own.rows), reply], failed };
}

/** Completes the participants' receipt with the home group's share. */
function receiptRows({ route, operation }: WritesRequest, group: number, index: number, rows: readonly Row[]): Row[] {
  const { receipt, transaction } = route!;
  if (receipt === undefined) return [];
  const addresses = [...receipt.addresses, ...rows.flatMap((row) => (row[2] === index ? row[0] : []))];
  const steps = [...receipt.steps, { group, operation, index, isPrepare: false }];
  return [[RECEIPTS + transaction!.id, JSON.stringify({ addresses, steps }), index, 0]];
}

const unchanged = (address: string, view: Pick<RowView, "at">): Row => view.at(address) ?? [address, null, 0, 0];

/** Items are locked even if a condition has failed, so that the caller gets all of them as of one moment. */
function intentRows({ route, since = 0 }: WritesRequest, rows: readonly Row[], index: number): Row[] {
  const { id, shares } = route!.transaction!;
  const values: Row[] = [];
  const items = rows.map(([address, text, version, expiresAt], i) => {
    const action = version !== index ? "keep" : text === null ? "delete" : "put";
    if (action === "put") values.push([valueAddress(id, i), text, index, 0]);
    return { address, action, expiresAt };
  });
  return [[INTENTS + id, JSON.stringify({ home: shares.at(-1)!.group, since, items }), index, 0], ...values];
}

/** The resulting items, followed by the deletes of the intent's own rows. */
export function finishRows(id: string, isCommitted: boolean, index: number, view: Pick<RowView, "at">): Row[] {
  const items = intentIn(view.at(INTENTS + id))?.items;
  if (items === undefined) return [];
  const results = items.map(({ address, action, expiresAt }, i): Row => {
    if (!isCommitted || action === "keep") return unchanged(address, view);
    return [address, view.at(valueAddress(id, i))?.[1] ?? null, index, expiresAt];
  });
  const values = items.flatMap(({ action }, i) => (action === "put" ? valueAddress(id, i) : []));
  return [...results, ...[INTENTS + id, ...values].map((address): Row => [address, null, index, 0])];
}

/** The reply that `transactionEntry` has logged; undefined for any other entry. */
export function transactionResult({ rows, failed }: Entry) {
  const [address, text] = rows.at(-1) ?? [];
  const noted = address === REPLY_ADDRESS && text?.startsWith("{") === true ? shapes.parsed(note, text) : undefined;
  const count = noted?.transaction?.shares.at(-1)?.positions.length ?? 0;
  const receipt = rows.at(-2)?.[0].startsWith(RECEIPTS) === true ? rows.at(-2)![1]! : undefined;
  return (
    noted && { ...noted, ...(receipt !== undefined && { receipt }), failed, items: rows.slice(0, count).map(foundIn) }
  );
}
