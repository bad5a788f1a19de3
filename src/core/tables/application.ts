/** What the tables add to Raft, which knows only opaque rows. */

import { partitionIn } from "./partitions/descriptor.ts";
import { preferredFor } from "./partitions/placement.ts";
import type { Application } from "./raft/application.ts";
import { changedAfter, leftPages } from "./recovery/left-behind.ts";
import { ChangeFeeds } from "./serving/change-feeds.ts";
import { bumpRows } from "./recovery/item-versions.ts";

export const TABLES: Application = {
  observerFrom: (base, weightMax) => new ChangeFeeds(base, weightMax),
  firstRows: bumpRows,
  preferred: (rows, eligible) => preferredFor(partitionIn(rows), eligible),
  leftBehind: (log, era, after) => leftPages(changedAfter(log, era, after)).map((items) => JSON.stringify(items)),
};
