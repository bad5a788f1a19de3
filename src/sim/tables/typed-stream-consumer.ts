/** A consumer of a typed table's stream, as a sequence of requests. `typed-stream-checker.ts` checks the replies. */

import { TYPED } from "../../core/tables/rows/address.ts";
import type { TableRequest } from "../../core/tables/table-request.ts";
import type { Reply } from "./table-requests.ts";
import type { TypedJson } from "./typed-values.ts";

export interface StreamRecord {
  readonly eventName: string;
  readonly userIdentity?: object;
  readonly dynamodb: {
    readonly Keys: TypedJson;
    readonly OldImage?: TypedJson;
    readonly NewImage?: TypedJson;
    readonly SequenceNumber: string;
  };
}

export interface StreamRequest {
  readonly TableName?: string;
  readonly StreamArn?: string;
  readonly ShardId?: string;
  readonly ShardIteratorType?: string;
  readonly SequenceNumber?: string | undefined;
  readonly ShardIterator?: string;
  readonly Limit?: number;
}

export interface StreamReply {
  readonly __type?: string;
  readonly Table?: { readonly LatestStreamArn?: string };
  readonly StreamDescription?: { readonly Shards: readonly [{ readonly ShardId: string }] };
  readonly ShardIterator?: string;
  readonly Records?: readonly StreamRecord[];
  readonly NextShardIterator?: string;
}

export const errorIn = ({ __type }: StreamReply): string | undefined => __type?.split("#")[1];

export class StreamConsumer {
  readonly #table: string;
  /** Where it begins a stream: at the oldest record, unless it has just been told that it missed some. */
  #start = "TRIM_HORIZON";
  #state: { arn?: string; shard?: string; iterator?: string; checkpoint?: string } = {};

  constructor(table: string) {
    this.#table = table;
  }

  /** Forgets its iterator, as after a restart, and continues from its last record. */
  restart(): void {
    if (this.#state.checkpoint !== undefined) delete this.#state.iterator;
  }

  next(limit: number): TableRequest {
    const [action, request] = this.#call(limit);
    return { kind: "dynamodb-read", action, body: JSON.stringify(request), isEventual: false, atLeast: 0 };
  }

  /** Returns DynamoDB's reply, if there is one. Otherwise `next` repeats the request. */
  onResult(result: Reply | undefined): StreamReply | undefined {
    if (result?.outcome !== "dynamodb") return undefined;
    const reply = JSON.parse(result.body!) as StreamReply;
    const checkpoint = reply.Records?.at(-1)?.dynamodb.SequenceNumber;
    const learned = {
      arn: reply.Table?.LatestStreamArn,
      shard: reply.StreamDescription?.Shards[0].ShardId,
      iterator: reply.ShardIterator ?? reply.NextShardIterator,
      checkpoint,
    };
    Object.assign(this.#state, Object.fromEntries(Object.entries(learned).filter(([, value]) => value !== undefined)));
    if (result.isError || (reply.Records !== undefined && reply.NextShardIterator === undefined)) {
      this.#state = {};
      this.#start = errorIn(reply) === "TrimmedDataAccessException" ? "LATEST" : "TRIM_HORIZON";
    }
    return reply;
  }

  #call(Limit: number): readonly [action: string, StreamRequest] {
    const { arn: StreamArn, shard: ShardId, iterator: ShardIterator, checkpoint: SequenceNumber } = this.#state;
    if (StreamArn === undefined) return ["DescribeTable", { TableName: this.#table.slice(TYPED.length) }];
    if (ShardId === undefined) return ["DescribeStream", { StreamArn }];
    if (ShardIterator !== undefined) return ["GetRecords", { ShardIterator, Limit }];
    const ShardIteratorType = SequenceNumber === undefined ? this.#start : "AFTER_SEQUENCE_NUMBER";
    return ["GetShardIterator", { StreamArn, ShardId, ShardIteratorType, SequenceNumber }];
  }
}
