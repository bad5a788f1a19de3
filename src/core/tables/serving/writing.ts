/** Evaluates every kind of write into a log entry, and turns that entry into the reply once it is committed. */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { batchEntry, batchResult } from "../plain/batch.ts";
import type { Meter } from "../capacity/meter.ts";
import { chargeWrite } from "../capacity/plain-units.ts";
import { define } from "../plain/define.ts";
import { drop } from "../plain/drop.ts";
import { type DynamoDbEngine, type WriteContext, entryOf, replyIn } from "./dynamodb-engine.ts";
import { type Entry, INVALID, type Outcome, type Row, WRITTEN, foundIn, rowWeight } from "../rows/entry.ts";
import { Refused, decide } from "../plain/item.ts";
import { leftRows } from "../recovery/left-behind.ts";
import { isBookkeeping, ownWrites, transactionEntry, transactionResult } from "../partitions/transaction-rows.ts";
import type { Decision, PendingEntries } from "./pending-entries.ts";
import { assertRecordable } from "../point-in-time/history-setting.ts";
import { stage } from "../point-in-time/staged-restore.ts";
import type { Replica } from "../raft/replica.ts";
import { restore } from "../plain/restoring.ts";
import type { Gate } from "../partitions/gate.ts";
import { type WriteRequest, type WritesRequest, needsEngine, writesItems } from "../request-kinds.ts";
import { isOfStream } from "../rows/stream-rows.ts";
import { GROUP_BYTES_MAX } from "../raft/public-terms.ts";
import type { RequestOf, TableReport, TableResult } from "../table-request.ts";
import { ruleRow } from "../raft/vote-rule.ts";

/** The leader's state against which a write is evaluated. */
interface Leadership {
  readonly replica: Replica;
  readonly pending: PendingEntries;
  /** Needed only for the steps of partitions. */
  readonly gate?: Gate | undefined;
  /** The time by which items count as expired. */
  readonly clock: Millis;
  readonly meter?: Meter | undefined;
}

interface Context extends Leadership, WriteContext {
  /** Loaded if the request needs it; see `needsEngine`. */
  readonly engine: DynamoDbEngine | undefined;
}

type Reply =
  | Omit<TableResult & { outcome: "written" }, "report">
  | Omit<TableResult & { outcome: "dynamodb" }, "report">;

interface Writer<Request> {
  /** The rows that the request writes. May throw `Refused`. */
  readonly evaluate: (request: Request, context: Context) => Decision;
  /** The reply that follows from the entry. By default it has one item for each row. */
  readonly reply?: (entry: Entry, request: Request) => Reply;
  /** The reply once the entry has been compacted. `failed` is that of the entry. By default it has no items. */
  readonly lateReply?: (failed: number | undefined) => Reply;
  /** The bytes by which the request may exceed the size limit of the group. */
  readonly reserve?: number;
  /** Whether the request can turn on a table's history, for which the cluster needs a server with an archive. */
  readonly mayEnableHistory?: true;
}

const withItems = ({ failed, rows }: Entry): Reply => ({ outcome: "written", failed, items: rows.map(foundIn) });
const withoutItems = (failed: number | undefined): Reply => ({ outcome: "written", failed, items: [] });

const RESTORE: Writer<RequestOf<"restore-tables" | "restore-items">> = {
  evaluate: restore,
  reply: (entry) => withItems({ ...entry, rows: entry.rows.slice(-1) }),
};

const WRITERS: { readonly [Kind in WriteRequest["kind"]]: Writer<RequestOf<Kind>> } = {
  write: {
    evaluate: (request, context) =>
      shareEntry(request, context) ?? decide(request.writes, context.index, context.view, context.wall),
    reply: (entry, request) => shareReply(entry, request) ?? withItems(entry),
  },
  batch: {
    evaluate: (request, context) =>
      shareEntry(request, context) ?? batchEntry(request.writes, context.index, context.view, context.wall),
    reply: (entry, request) => shareReply(entry, request) ?? { outcome: "written", ...batchResult(entry) },
    lateReply: (failed) =>
      failed === undefined ? { outcome: "written", refused: [], items: [] } : withoutItems(failed),
  },
  "dynamodb-write": {
    evaluate: (request, { engine, view, index, wall, meter }) =>
      entryOf(engine!.write(request, { view, index, wall, meter })),
    reply: (entry) => ({ outcome: "dynamodb", ...replyIn(entry) }),
    lateReply: (failed) => ({ outcome: "dynamodb", isError: failed !== undefined }),
    mayEnableHistory: true,
  },
  define: {
    evaluate: ({ table, settings }, { index, view }) => define(table, settings, index, view),
    mayEnableHistory: true,
  },
  drop: { evaluate: (request, { index, view }) => drop(request.table, request.index, index, view) },
  "restore-tables": RESTORE,
  "restore-items": RESTORE,
  stage: {
    evaluate: (request, { index, view, engine }) => stage(request, index, view, engine),
    reply: ({ failed }) => withoutItems(failed),
  },
  recover: { evaluate: () => ({ rows: [] }) },
  // Internal steps free space and locks. They, the group's settings and left-behind items must fit into a full group.
  partition: { evaluate: ({ step }, { gate }) => gate!.decisionOf(step), reserve: Infinity },
  "set-votes": { evaluate: ({ rule }, { index }) => ({ rows: [ruleRow(rule, index)] }), reserve: Infinity },
  "hand-in": {
    evaluate: ({ items }, { index, view, clock, wall }) => ({
      rows: leftRows(items, index, Math.max(clock, wall), view),
    }),
    reply: ({ failed }) => withoutItems(failed),
    reserve: 2 * GROUP_BYTES_MAX,
  },
};

const writerOf = ({ kind }: WriteRequest) => WRITERS[kind] as Writer<WriteRequest>;

/** The next entry of the log: the rows that the request writes, or its rejection. */
export function decisionOf(request: WriteRequest, leadership: Leadership): Decision {
  const { replica, pending, gate, clock, meter } = leadership;
  const { log, host, bytesMax } = replica;
  const [{ view }, { wall }, index] = [pending, host, log.last.index + 1];
  const { evaluate, reserve = 0, mayEnableHistory } = writerOf(request);
  const engine = needsEngine(request) ? host.dynamoDb!() : undefined;
  try {
    const decision = evaluate(request, { replica, pending, gate, clock, meter, view, index, wall, engine });
    // The locks and decisions of transactions do not count, so that a full table accepts deletes across its groups.
    const written = decision.rows.filter((row) => row[2] === index && !isBookkeeping(row) && !isOfStream(row));
    if (mayEnableHistory) assertRecordable(written, host);
    const growth = written.reduce((sum, row) => sum + weightOf(row) - weightOf(view.at(row[0])), 0);
    const bytes = log.rows.bytes + pending.weight - pending.streamWeight;
    if (growth > 0 && bytes + growth > bytesMax + reserve)
      throw new Refused({ code: "full", ...(bytesMax !== GROUP_BYTES_MAX && { bytesMax }) });
    if (meter !== undefined && writesItems(request)) {
      // The entry of a transaction across groups has intents in place of the resulting rows.
      const { rows } = request.route?.transaction
        ? decide(ownWrites(request), index, view, wall, request.kind === "batch")
        : decision;
      chargeWrite(request, rows, view, (budget, units) => meter.add(budget, units));
    }
    return decision;
  } catch (error) {
    if (error instanceof Refused) return { rows: [], failure: error.failure };
    throw error;
  }
}

const weightOf = (row: Row | undefined): number => (typeof row?.[1] === "string" ? rowWeight(row) : 0);

/** The entry for this group's share of a transaction across groups. Undefined for any other write. */
function shareEntry(request: WritesRequest, { replica, index, view, wall }: Context): Decision | undefined {
  return request.route?.transaction && transactionEntry(request, replica.group, index, view, wall);
}

function shareReply(entry: Entry, { route }: WritesRequest): Reply | undefined {
  const share = transactionResult(entry);
  if (share === undefined) return undefined;
  if (route?.transaction !== undefined) return { outcome: "written", ...share };
  // After a drop, the retry of a transaction across groups may have no coordinator to collect the other items.
  return { outcome: "written", failed: share.failed, refused: share.refused, items: [] };
}

export function resultOfEntry(request: WriteRequest, entry: Entry, report: TableReport): TableResult {
  if (entry.failure !== undefined) return { outcome: "failed", failure: entry.failure };
  const { reply = withItems } = writerOf(request);
  return { ...reply(entry, request), report };
}

/** The reply to a retry whose entry has been compacted, so that only its outcome is left. */
export function resultOfOutcome(request: WriteRequest, outcome: Outcome | undefined, report: TableReport): TableResult {
  const failed = outcome?.[2] ?? WRITTEN;
  if (failed === INVALID)
    return { outcome: "failed", failure: { code: "invalid", fault: "This operation was refused before" } };
  const { lateReply = withoutItems } = writerOf(request);
  return { ...lateReply(failed === WRITTEN ? undefined : failed), report };
}
