/**
 * What the group needs from the code that evaluates DynamoDB's requests (`core/dynamodb`), and how its replies are
 * logged. That code is a lazy chunk of its own, so that plain tables do not load it.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { REPLY_ADDRESS } from "../rows/address.ts";
import type { Meter } from "../capacity/meter.ts";
import type { Entry, Row } from "../rows/entry.ts";
import type { RestoredTable } from "../plain/restored-table.ts";
import type { RowView } from "../rows/row-view.ts";
import type { Rows } from "../rows/rows.ts";
import type { ArchivedTable, DynamoDbCall, DynamoDbReply } from "../table-request.ts";

export interface ReadContext {
  /** The committed rows. */
  readonly rows: Rows;
  /** Defined if the request counts against the throughput of its tables. */
  readonly meter?: Meter | undefined;
  readonly wall: Millis;
}

export interface WriteContext {
  /** The latest rows, including those of uncommitted entries. */
  readonly view: RowView;
  /** The index of the new entry, which is the version of the rows that it writes. */
  readonly index: number;
  /** Defined if the request counts against the throughput of its tables. */
  readonly meter?: Meter | undefined;
  readonly wall: Millis;
}

/** `read` and `write` never throw: an invalid request has an error as its reply. */
export interface DynamoDbEngine {
  read(call: DynamoDbCall, context: ReadContext): DynamoDbReply;
  write(call: DynamoDbCall, context: WriteContext): { readonly rows: readonly Row[]; readonly reply: DynamoDbReply };
  /** The addresses of items whose time to live has passed by `clock`. Called for every eventual read. */
  expired(rows: Rows, clock: Millis, countMax?: number): readonly string[];
  /** Whether the call would create a table whose predecessor still has rows to be deleted. */
  needsDroppedName(call: DynamoDbCall, view: RowView): boolean;
  /** Adds their streams' records to rows that were not made by `write`. */
  withRecords(rows: readonly Row[], context: WriteContext, cause?: { readonly isExpiry?: boolean }): readonly Row[];
  /** Throws `Refused` if the archived settings are invalid. */
  restoredTable(archived: ArchivedTable): RestoredTable;
}

/** Well below the limit on a row's text. */
const REPLY_PART_LENGTH = 2 ** 20;
const EMPTY_REPLY = "{}";

/**
 * The log entry for a write. A retry must get the original reply, so the entry carries it, as rows of version 0. Every
 * node replicates such rows and none applies them.
 */
export function entryOf({ rows, reply }: ReturnType<DynamoDbEngine["write"]>): Pick<Entry, "rows" | "failed"> {
  const parts: Row[] = [];
  for (let at = 0; at < reply.body.length && reply.body !== EMPTY_REPLY; at += REPLY_PART_LENGTH)
    parts.push([REPLY_ADDRESS, reply.body.slice(at, at + REPLY_PART_LENGTH), 0, 0]);
  return { rows: [...rows, ...parts], ...(reply.isError && { failed: 0 }) };
}

export function replyIn({ rows, failed }: Entry): DynamoDbReply {
  const body = rows.reduce((text, row) => (row[0] === REPLY_ADDRESS ? text + row[1] : text), "");
  return { isError: failed !== undefined, body: body || EMPTY_REPLY };
}
