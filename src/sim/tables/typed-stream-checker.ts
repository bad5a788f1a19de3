/**
 * The model of DynamoDB's streams. A table's stream is the list of the changes that the model's table has gone through
 * since its creation, so the checker reads no stored record. It checks `changes`:
 * - a page is the next part of that list, with both images, so each change appears once and in order
 * - a position from a lost history yields no page
 * - a reader gets an error only if a recovery or a trim explains it
 */

import { isRecord } from "../../core/tables/rows/stream-rows.ts";
import type { DynamoDbCall, Item, TableResult } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { momentAt } from "./history-judge.ts";
import { type LogTree, type Logged, contains } from "./log-tree.ts";
import { canonical, nameOfItem } from "./table-model.ts";
import { type StreamRecord, type StreamReply, type StreamRequest, errorIn } from "./typed-stream-consumer.ts";
import { plainItem, storedName } from "./typed-values.ts";

interface ModelStream {
  readonly table: string;
  readonly created: Logged;
}

interface ModelRecord {
  readonly text: string;
  readonly entry: Logged;
}

interface Position {
  readonly stream: ModelStream;
  /** The number of records before the position, and the entry of the last one. */
  readonly count: number;
  readonly entry: Logged;
  /** When the reader began. A recovery before that is no excuse for an error. */
  readonly since: Logged;
}

export class StreamChecker {
  readonly #tree: LogTree;
  readonly #count: (what: string) => void;
  /** By ARN. */
  readonly #streams = new Map<string, ModelStream>();
  /** By iterator, and by sequence number. */
  readonly #positions = new Map<string, Position>();

  constructor(tree: LogTree, count: (what: string) => void) {
    this.#tree = tree;
    this.#count = count;
  }

  /** Ignores other reads, and those of streams whose beginning the model does not know. */
  check(name: string, { action, body }: DynamoDbCall, result: TableResult & { outcome: "dynamodb" }): void {
    if (!["DescribeTable", "GetShardIterator", "GetRecords"].includes(action)) return;
    const now = momentAt(this.#tree.committed.get(result.report.era), result.report.index)!;
    const [request, reply] = [JSON.parse(body) as StreamRequest, JSON.parse(result.body!) as StreamReply];
    const from = this.#positions.get(request.ShardIterator ?? request.SequenceNumber ?? "");
    if (action === "DescribeTable") return this.#onDescribed(storedName(request.TableName!), reply, now);
    if (from === undefined) return this.#onBegun(request, reply, now);
    const fail = (what: string): never => {
      throw new InvariantViolation("changes", `${name}, ${action} after record ${from.count}, ${what}`);
    };
    const error = errorIn(reply);
    if (error !== undefined) {
      const isExcused = error === "ExpiredIteratorException" || (error !== "InternalServerError" && mayEnd(from, now));
      return isExcused ? this.#count("table stream broken") : fail(`failed without a cause: ${result.body}`);
    }
    // The model does not know what an era inherits from the winner of two branches, which may include this position.
    if (momentAt(now, from.entry.index) === undefined) return;
    if (!contains(now, from.entry)) fail("continued from a position that a recovery has lost");
    if (action === "GetShardIterator") return void this.#positions.set(reply.ShardIterator!, from);
    const { records, isClosed } = recordsOf(from.stream, now);
    const told = reply.Records!;
    const length = told.length > 0 && mayEnd(from, now) ? told.length : request.Limit!;
    const page = records.slice(from.count, from.count + length);
    const [actual, expected] = [told.map(textOfRecord).join(", "), page.map(({ text }) => text).join(", ")];
    if (actual !== expected) fail(`returned [${actual}], but the model expects [${expected}]`);
    let position = from;
    for (const [i, { entry }] of page.entries()) {
      position = { ...position, count: position.count + 1, entry };
      this.#positions.set(told[i]!.dynamodb.SequenceNumber, position);
      this.#count(entry.term === from.since.term ? "table stream record" : "table stream record of another term");
    }
    const isOver = isClosed && position.count === records.length;
    if (reply.NextShardIterator === undefined ? !isOver : isOver && !mayEnd(from, now))
      fail(isOver ? "did not end the shard" : "ended the shard early");
    if (reply.NextShardIterator !== undefined) this.#positions.set(reply.NextShardIterator, position);
  }

  #onDescribed(table: string, reply: StreamReply, now: Logged): void {
    let created = now;
    while (created.before?.state.tables.has(table) === true) created = created.before;
    const arn = reply.Table?.LatestStreamArn;
    if (arn !== undefined && created.operation !== undefined) this.#streams.set(arn, { table, created });
  }

  #onBegun({ StreamArn = "", ShardIteratorType: type }: StreamRequest, reply: StreamReply, now: Logged): void {
    const stream = this.#streams.get(StreamArn);
    if (stream === undefined || reply.ShardIterator === undefined || !contains(now, stream.created)) return;
    const start = { stream, count: 0, entry: stream.created, since: stream.created };
    if (type === "TRIM_HORIZON" && !mayEnd(start, now)) this.#positions.set(reply.ShardIterator, start);
    if (type !== "LATEST") return;
    const { records } = recordsOf(stream, now);
    const end = { stream, count: records.length, entry: records.at(-1)?.entry ?? stream.created, since: now };
    this.#positions.set(reply.ShardIterator, end);
  }
}

/** The entries after `first` up to `last`, oldest first. */
function entriesBetween(first: Logged, last: Logged): Logged[] {
  const entries: Logged[] = [];
  for (let at = last; at !== first; at = at.before!) entries.push(at);
  return entries.reverse();
}

function recordsOf({ table, created }: ModelStream, now: Logged): { records: ModelRecord[]; isClosed: boolean } {
  const records: ModelRecord[] = [];
  for (const entry of entriesBetween(created, now)) {
    if (entry.dropped === table) return { records, isClosed: true };
    for (const { key, item } of entry.changes.filter((change) => change.table === table)) {
      const before = entry.before!.state.items.get(nameOfItem(table, key))?.item;
      const event = before === undefined ? "INSERT" : item === undefined ? "REMOVE" : "MODIFY";
      if (canonical(before) !== canonical(item))
        records.push({ text: textOf(event, before, item, entry.operation === undefined), entry });
    }
  }
  return { records, isClosed: false };
}

/** Whether the reader may meet a gap. */
function mayEnd({ stream, since }: Position, now: Logged): boolean {
  if (!contains(now, since)) return true;
  // A recovery's gap is certain to be committed only together with the era's first write.
  let settled = since;
  while (settled.operation === undefined && settled !== stream.created) settled = settled.before!;
  if (entriesBetween(settled, now).some(({ entry }) => entry === undefined)) return true;
  const trims = ({ entry }: Logged): boolean => entry?.rows.some((row) => isRecord(row) && row[1] === null) === true;
  return entriesBetween(stream.created, now).some(trims);
}

const textOf = (event: string, before: Item | undefined, after: Item | undefined, isExpiry: boolean): string =>
  `${event} ${canonical(before)}>${canonical(after)}${isExpiry ? " by expiry" : ""}`;

const textOfRecord = ({ eventName, dynamodb: { OldImage, NewImage }, userIdentity }: StreamRecord): string =>
  textOf(eventName, OldImage && plainItem(OldImage), NewImage && plainItem(NewImage), userIdentity !== undefined);
