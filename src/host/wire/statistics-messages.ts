/** The binary encoding of a node's statistics and of partition sizes. */

import { BUCKETS_MAX, type HistogramData, VALUE_MAX } from "../../base/histogram.ts";
import {
  COUNTED,
  FAILURE_CODES,
  type MinuteStatistics,
  type OperationStatistics,
  STATISTICS_MINUTES,
  type StatisticsSnapshot,
  VERSIONS_SEEN,
} from "../../core/dynamo/statistics/statistics.ts";
import type {
  SizesReply,
  SizesRequest,
  StatisticsReply,
  StatisticsRequest,
} from "../../core/dynamo/protocol/message.ts";
import { exactly, type Field, type Fields, list, message, millis, type PlainField, struct, uint } from "./fields.ts";
import { readCount, readUint, writeCount, writeUint } from "./primitives.ts";
import { partitions, request } from "./values.ts";

export const sizesRequest = message<SizesRequest>("sizes-request", { request, partitions });

const size = struct<Omit<SizesReply["sizes"][number], "partition">>({
  keys: uint("a number of keys"),
  bytes: uint("a number of bytes"),
  servedPerMinute: uint("a number of requests"),
});
export const sizesReply = message<SizesReply>("sizes-reply", {
  request,
  /** Layout: `partition*`, then the size of each. */
  sizes: {
    write(encoder, sizes, whole) {
      const named = sizes.map(({ partition }) => partition);
      partitions.write(encoder, named, whole);
      for (const each of sizes) size.write(encoder, each, whole);
    },
    read: (decoder, whole) =>
      partitions.read(decoder, whole).map((partition) => ({ partition, ...size.read(decoder, whole) })),
  },
});

export const statisticsRequest = message<StatisticsRequest>("statistics-request", { request });

/** A counter that saturates at the largest encodable number, so that it stays valid however long a node runs. */
function total(what: string): PlainField<number> {
  const field = uint(what);
  return { ...field, write: (encoder, sum) => field.write(encoder, Math.min(sum, Number.MAX_SAFE_INTEGER)) };
}

function counts<Name extends string>(names: readonly Name[]): Field<Readonly<Record<Name, number>>> {
  const fields = names.map((name) => [name, total(`the number of ${name}`)]);
  return struct(Object.fromEntries(fields) as Fields<Readonly<Record<Name, number>>>);
}

/** Layout: `sum max (bucket count)*`. Each bucket is written as the number of empty buckets since the previous one. */
const histogram: PlainField<HistogramData> = {
  write(encoder, { sum, max, buckets }) {
    bucketTotal.write(encoder, sum);
    writeUint(encoder, max);
    writeCount(encoder, buckets.length);
    let from = 0;
    for (const { bucket, count } of buckets) {
      writeUint(encoder, bucket - from);
      bucketTotal.write(encoder, count);
      from = bucket + 1;
    }
  },
  read(decoder) {
    const sum = readUint(decoder, "a sum");
    const max = readUint(decoder, "a maximum", 0, VALUE_MAX);
    const length = readCount(decoder, "buckets", BUCKETS_MAX, 2);
    let from = 0;
    const buckets = Array.from({ length }, () => {
      const bucket = from + readUint(decoder, "a bucket", 0, BUCKETS_MAX - 1 - from);
      from = bucket + 1;
      return { bucket, count: readUint(decoder, "the count of a bucket", 1) };
    });
    return { sum, max, buckets };
  },
};
const bucketTotal = total("a total");

const operations = struct<OperationStatistics>({
  answered: total("requests answered"),
  failed: counts(FAILURE_CODES),
  timedOut: total("requests out of time"),
  latencyMicros: histogram,
  recentMicros: histogram,
});

const minute = struct<MinuteStatistics>({
  requests: total("the requests of a minute"),
  answered: total("the answers of a minute"),
  served: total("what was served in a minute"),
});

export const statisticsReply = message<StatisticsReply>("statistics-reply", {
  request,
  statistics: struct<StatisticsSnapshot>({
    upMs: millis("the time since a start"),
    gets: operations,
    puts: operations,
    versionsSeen: exactly(VERSIONS_SEEN, total("gets by their versions")),
    counts: counts(COUNTED),
    minutes: list("minutes", STATISTICS_MINUTES, 3, minute),
    minutesMs: millis("the time of all minutes"),
  }),
});

/** A light client adds these to its codec at its first survey. */
export const SURVEY_MESSAGES = {
  "statistics-request": { id: 48, body: statisticsRequest },
  "statistics-reply": { id: 49, body: statisticsReply },
};
