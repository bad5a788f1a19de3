/** The strings by which callers refer to streams, shards and positions. They have the forms that DynamoDB's have. */

import { arnOf, nameIn } from "../catalog/arn.ts";
import { invalid } from "../errors.ts";
import { type Position, type Stream, type StreamName, TAG_DIGITS, startOf } from "./stream.ts";

const COUNT_DIGITS = 15;
const DAY_MS = 86_400_000;
const STREAM_ARN = /^(arn:[^/]+\/[\w.-]{3,255})\/stream\/([\w.:-]{1,64})$/;
/** The leading 1 makes sequence numbers sort alike as numbers and as strings. */
const SEQUENCE_NUMBER = /^1(\d{15})(\d{10})$/;
const ITERATOR = /^([^|]+)\|(\d+)\|(\d{1,16})$/;

const padded = (value: number, digits: number): string => String(value).padStart(digits, "0");

export const streamArnOf = ({ table, label }: StreamName): string => `${arnOf(table)}/stream/${label}`;

export function streamNameIn(arn: string): StreamName {
  const [, tableArn = "", label = ""] = STREAM_ARN.exec(arn) ?? [];
  const table = nameIn(tableArn);
  if (table === tableArn) throw invalid("Invalid StreamArn");
  return { table, label };
}

/** The Kinesis adapter reads a shard's creation time from its id. */
export const shardIdOf = (stream: Stream): string =>
  `shardId-${padded(stream.createdAt, 20)}-${startOf(stream).tag.toString(16).padStart(8, "0").slice(-8)}`;

export const sequenceNumberOf = ({ count, tag }: Position): string =>
  `1${padded(count, COUNT_DIGITS)}${padded(tag, TAG_DIGITS)}`;

export function positionIn(sequenceNumber: string): Position | undefined {
  const [, count, tag] = SEQUENCE_NUMBER.exec(sequenceNumber) ?? [];
  return count === undefined ? undefined : { count: Number(count), tag: Number(tag) };
}

/** An iterator holds its whole state, so any later leader can continue it. */
export const iteratorOf = (stream: StreamName, after: Position, issuedAt: number): string =>
  `${streamArnOf(stream)}|${sequenceNumberOf(after)}|${Math.floor(issuedAt)}`;

export function parseIterator(iterator: string): { arn: string; after: Position; issuedAt: number } {
  const [, arn = "", sequenceNumber = "", issuedAt] = ITERATOR.exec(iterator) ?? [];
  const after = positionIn(sequenceNumber);
  if (after === undefined || !STREAM_ARN.test(arn)) throw invalid("Invalid ShardIterator");
  return { arn, after, issuedAt: Number(issuedAt) };
}

/** The time in ISO 8601 without a zone, such as "2027-01-15T08:00:00.000". The core may not use `Date`. */
export function labelAt(ms: number): string {
  let [year, month, day] = [1970, 0, Math.floor(ms / DAY_MS)];
  const leapDays = (): number => Number(year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0));
  for (; day >= 365 + leapDays(); year++) day -= 365 + leapDays();
  const months = [31, 28 + leapDays(), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
  for (; day >= months[month]!; month++) day -= months[month]!;
  const part = (unitMs: number, units: number): string => padded(Math.floor(ms / unitMs) % units, 2);
  const time = `${part(3_600_000, 24)}:${part(60_000, 60)}:${part(1_000, 60)}.${padded(ms % 1_000, 3)}`;
  return `${year}-${padded(month + 1, 2)}-${padded(day + 1, 2)}T${time}`;
}
