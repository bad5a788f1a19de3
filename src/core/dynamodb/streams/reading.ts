/** GetShardIterator and GetRecords. */

import { toHex, utf8Encode } from "../../../base/bytes.ts";
import { md5Of } from "../../../base/md5.ts";
import type { Rows } from "../../tables/rows/rows.ts";
import { DynamoDbError, invalid } from "../errors.ts";
import type { ReadOperation } from "../operation.ts";
import { type Infer, integer, oneOf, optional, required, structure, text, validated } from "../validation/shape.ts";
import { malformed } from "../values/json-casts.ts";
import { itemBytes } from "../values/size.ts";
import { iteratorOf, parseIterator, positionIn, sequenceNumberOf, shardIdOf } from "./identifiers.ts";
import { shardId, streamArn, streamAt } from "./listing.ts";
import { type Change, type RecordHeader, changeTextAt, headerAt, headersSinceGap } from "./stored-record.ts";
import { type Position, type Stream, nameOf } from "./stream.ts";

const ITERATOR_MS = 15 * 60_000;
const RECORDS_MAX = 1_000;
const PAGE_BYTES_MAX = 1_048_576;
/** The JSON of unusual items is many times longer than DynamoDB counts them. */
const PAGE_LENGTH_MAX = 2 * 1_048_576;
/** A caller that asks for "now" may have a clock that is slightly ahead of the leader's. */
const CLOCK_SLACK_MS = 1_000;

const ITERATOR = structure("GetShardIteratorInput", {
  StreamArn: required(streamArn),
  ShardId: required(shardId),
  ShardIteratorType: required(
    oneOf("AFTER_SEQUENCE_NUMBER", "LATEST", "AT_SEQUENCE_NUMBER", "TRIM_HORIZON", "AT_TIMESTAMP"),
  ),
  SequenceNumber: text({ min: 21, max: 40 }),
  Timestamp: optional((seconds) => {
    if (typeof seconds !== "number") throw malformed("Timestamp must be a number of seconds");
    return Math.round(seconds * 1_000);
  }),
});
const RECORDS = structure("GetRecordsInput", {
  ShardIterator: required(text({ min: 1, max: 2_048 })),
  Limit: integer({ min: 1 }),
});

export const getShardIterator: ReadOperation = (request, { rows, wall }) => {
  const input = validated(ITERATOR, request);
  const { ShardIteratorType: type, SequenceNumber, Timestamp } = input;
  if (type.endsWith("SEQUENCE_NUMBER") !== (SequenceNumber !== undefined))
    throw invalid("A SequenceNumber is required for AT_SEQUENCE_NUMBER and AFTER_SEQUENCE_NUMBER, and only for those");
  if ((type === "AT_TIMESTAMP") !== (Timestamp !== undefined))
    throw invalid("A Timestamp is required for AT_TIMESTAMP, and only for that");
  if ((Timestamp ?? 0) > wall + CLOCK_SLACK_MS) throw invalid("The Timestamp must not be in the future");
  const stream = streamAt(rows, input.StreamArn);
  if (input.ShardId !== shardIdOf(stream))
    throw new DynamoDbError("ResourceNotFoundException", "Requested resource not found: Shard does not exist");
  return { ShardIterator: iteratorOf(stream, requestedPosition(rows, stream, input), wall) };
};

function requestedPosition(rows: Rows, stream: Stream, input: NonNullable<Infer<typeof ITERATOR>>): Position {
  const { ShardIteratorType: type, SequenceNumber, Timestamp = -Infinity } = input;
  if (type === "LATEST") return stream;
  if (SequenceNumber === undefined) {
    for (const { from, at } of headersSinceGap(rows, stream)) if (at >= Timestamp) return from;
    return stream;
  }
  const position = positionIn(SequenceNumber);
  if (position === undefined) throw invalid("Invalid SequenceNumber for the shard");
  // The shard's StartingSequenceNumber belongs to no record, and precedes the first one.
  if (type === "AFTER_SEQUENCE_NUMBER" || position.count === 0) {
    assertReadable(rows, stream, position);
    return position;
  }
  const header = headerAt(rows, stream, position.count);
  if (header?.to.tag !== position.tag) throw trimmed();
  return header.from;
}

export const getRecords: ReadOperation = (request, { rows, wall }) => {
  const { ShardIterator, Limit = RECORDS_MAX } = validated(RECORDS, request);
  if (Limit > RECORDS_MAX)
    throw new DynamoDbError("LimitExceededException", `The Limit of GetRecords must be at most ${RECORDS_MAX}`);
  const { arn, after, issuedAt } = parseIterator(ShardIterator);
  if (wall - issuedAt > ITERATOR_MS)
    throw new DynamoDbError(
      "ExpiredIteratorException",
      "Iterator expired. It is valid for 15 minutes. Get a new one with AFTER_SEQUENCE_NUMBER.",
    );
  const stream = streamAt(rows, arn);
  assertReadable(rows, stream, after);
  const Records: object[] = [];
  let [position, bytes, length] = [after, 0, 0];
  // A page ends before a gap, which the next request reports.
  for (let header; Records.length < Limit && (header = headerAt(rows, stream, position.count + 1));) {
    const json = changeTextAt(rows, stream, header.to.count);
    const record = recordOf(stream, header, JSON.parse(json) as Change);
    [bytes, length] = [bytes + record.dynamodb.SizeBytes, length + json.length];
    if (Records.length > 0 && (bytes > PAGE_BYTES_MAX || length > PAGE_LENGTH_MAX)) break;
    Records.push(record);
    position = header.to;
  }
  const isOver = stream.isClosed === true && position.count === stream.count;
  return { Records, NextShardIterator: isOver ? undefined : iteratorOf(stream, position, wall) };
};

/** Throws unless the position is in this history, and is either the stream's end or followed by its record. */
function assertReadable(rows: Rows, stream: Stream, { count, tag }: Position): void {
  const own = count === stream.count ? stream : headerAt(rows, stream, count + 1)?.from;
  if (own?.tag !== tag) throw trimmed();
}

const trimmed = (): DynamoDbError =>
  new DynamoDbError(
    "TrimmedDataAccessException",
    "The stream cannot be read from this position without missing changes. Its records are older than 24 hours or " +
      "exceeded its share of the room for streams (see `tableBytesMax`), or the tables were recovered or restored. " +
      "Get a LATEST iterator, and then scan the table.",
  );

function recordOf(stream: Stream, { to, at }: RecordHeader, { event, isExpiry, keys, before, after }: Change) {
  const SequenceNumber = sequenceNumberOf(to);
  return {
    eventID: toHex(md5Of(utf8Encode(`${nameOf(stream)} ${SequenceNumber}`))),
    eventName: event,
    eventVersion: "1.1",
    eventSource: "aws:dynamodb",
    awsRegion: "us-east-1",
    dynamodb: {
      ApproximateCreationDateTime: Math.floor(at / 1_000),
      Keys: keys,
      NewImage: after,
      OldImage: before,
      SequenceNumber,
      SizeBytes: itemBytes(keys) + itemBytes(after ?? {}) + itemBytes(before ?? {}),
      StreamViewType: stream.view,
    },
    userIdentity: isExpiry === true ? { PrincipalId: "dynamodb.amazonaws.com", Type: "Service" } : undefined,
  };
}
