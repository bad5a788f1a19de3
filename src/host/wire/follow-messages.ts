/** The binary encoding of the messages with which a node follows keys. */

import { RENEWED_MAX } from "../../core/extensions/follow/followed.ts";
import { RANGES_MAX } from "../../core/extensions/follow/known-ranges.ts";
import { KEY_BYTES_MAX, PARTITIONS_MAX, type Partition } from "../../core/dynamo/protocol/identifiers.ts";
import type {
  FollowEnd,
  FollowNews,
  FollowPage,
  FollowRenew,
  FollowRenewed,
  FollowRequest,
  FollowVersion,
  KnownRanges,
  WindowBounds,
} from "../../core/dynamo/protocol/message.ts";
import { type Field, boolean, choice, list, message, optional, struct, text, uint, uint32 } from "./fields.ts";
import { malformed } from "./primitives.ts";
import { PAGE_RECORDS_MAX } from "./archive-messages.ts";
import { clock, digest, dvvSet, key, nodeIds, recordDigests, records, request, logId, position } from "./values.ts";

const prefix = text("the start of keys", 0, KEY_BYTES_MAX);
const isOneKey = boolean("whether one key is wanted");
/** The key at which a page ends. It is empty before the first page, and between pages of changes. */
const followedTo = text("the place where a page ends", 0, KEY_BYTES_MAX);
const windowId = uint("the id of a window");
const until = optional("whether a window has an end", key);

const bounds = struct<WindowBounds>({
  id: windowId,
  after: optional("whether a window has a start", key),
  reverse: boolean("whether keys descend"),
  limit: optional("whether a window has a limit", uint("a number of keys", 1)),
  until,
});

const known = struct<KnownRanges>({
  ranges: recordDigests("known ranges", RANGES_MAX),
  isAll: boolean("whether these are all known ranges"),
});

const runs = list("runs of partitions", PARTITIONS_MAX, 2, struct({ gap: uint("a gap"), length: uint("a run", 1) }));

/**
 * Layout: `(gap length)*`. Most nodes serve all partitions or none, and an idle page repeats that in
 * every renewal. Runs do not touch, so a gap counts from the second partition after the previous run.
 */
const partitionRuns: Field<readonly Partition[]> = {
  write(encoder, some, whole) {
    const found: { gap: number; length: number }[] = [];
    for (const [i, partition] of some.entries()) {
      const gap = partition - (some[i - 1] ?? -2) - 2;
      if (gap < 0) found.at(-1)!.length++;
      else found.push({ gap, length: 1 });
    }
    runs.write(encoder, found, whole);
  },
  read(decoder, whole) {
    const some: Partition[] = [];
    for (const { gap, length } of runs.read(decoder, whole)) {
      const first = (some.at(-1) ?? -2) + 2 + gap;
      if (first + length > PARTITIONS_MAX) throw malformed("a run of partitions ends beyond the last one");
      for (let i = 0; i < length; i++) some.push(first + i);
    }
    return some;
  },
};

export const followRequest = message<FollowRequest>("follow-request", {
  request,
  prefix,
  isOneKey,
  after: followedTo,
  since: optional("whether a position is known", struct<NonNullable<FollowRequest["since"]>>({ log: logId, position })),
  window: bounds,
  known: optional("whether records are known", known),
  omitsDeleted: optional("whether tombstones may be omitted", boolean("whether they are")),
  keys: optional("whether keys are named", list("keys", PAGE_RECORDS_MAX, 2, key)),
});

const outcome = choice<FollowPage["outcome"]>("the outcome of a page", ["page", "restart", "refused"]);

export const followPage = message<FollowPage>("follow-page", {
  request,
  outcome,
  records: records(PAGE_RECORDS_MAX),
  next: optional("whether there is a next page", followedTo),
  serves: partitionRuns,
  log: logId,
  upTo: position,
  until,
  unreached: nodeIds("holders that were not reached"),
  isFull: boolean("whether all leases are taken"),
  same: optional("whether ranges match", list("ranges", RANGES_MAX, 1, uint("a range"))),
  omittedUntil: optional("whether tombstones are omitted", uint("the time of a tombstone")),
});

const omitted = struct<NonNullable<FollowNews["omitted"]>>({ at: uint("a sibling"), checksum: uint32("a checksum") });

export const followNews = message<FollowNews>("follow-news", {
  key,
  set: dvvSet,
  omitted: optional("whether a value is omitted", omitted),
});

export const followVersion = message<FollowVersion>("follow-version", { key, clock });

export const followEnd = message<FollowEnd>("follow-end", { id: windowId });

const lease = struct<FollowRenew["leases"][number]>({ prefix, isOneKey, window: bounds, log: logId, position });

export const followRenew = message<FollowRenew>("follow-renew", {
  request,
  leases: list("leases", RENEWED_MAX, 8, lease),
  values: partitionRuns,
});

export const followRenewed = message<FollowRenewed>("follow-renewed", {
  request,
  changes: list("changes", RENEWED_MAX, 3, struct<FollowRenewed["changes"][number]>({ key, digest })),
  stale: list("stale windows", RENEWED_MAX, 1, windowId),
  serves: partitionRuns,
  upTo: position,
});
