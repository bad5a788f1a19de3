/** The binary encoding of the messages with which whole members keep their copies equal. */

import { PARTITIONS_MAX } from "../../core/dynamo/protocol/identifiers.ts";
import type { CopyCompare, CopyNews, CopyRoots, Farewell } from "../../core/dynamo/protocol/message.ts";
import { boolean, choice, list, message, optional, uint } from "./fields.ts";
import { digest, dvvSet, key, request } from "./values.ts";

export const copyCompare = message<CopyCompare>("copy-compare", {
  request,
  total: digest,
  isNews: boolean("whether records have changed"),
});

export const copyRoots = message<CopyRoots>("copy-roots", {
  request,
  roots: optional("whether the roots differ", list("roots", PARTITIONS_MAX, 1, digest)),
  budget: choice("whether copies are kept", ["whole", "share", "exceeded"]),
  members: digest,
});

export const copyNews = message<CopyNews>("copy-news", { key, set: optional("whether the record is sent", dvvSet) });

export const farewell = message<Farewell>("farewell", {
  total: digest,
  at: optional("whether it has a time", uint("a time")),
});
