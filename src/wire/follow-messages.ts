/** The binary encoding of the messages with which a node follows keys. */

import { RENEWED_MAX } from "../core/follow/followed.ts";
import { KEY_BYTES_MAX } from "../core/protocol/identifiers.ts";
import type {
  FollowEnd,
  FollowNews,
  FollowPage,
  FollowRenew,
  FollowRenewed,
  FollowRequest,
  FollowVersion,
  WindowBounds,
} from "../core/protocol/message.ts";
import { boolean, choice, fromForm, list, message, optional, struct, text, uint } from "./fields.ts";
import { logId, position } from "./repair-messages.ts";
import { PAGE_RECORDS_MAX } from "./transfer-messages.ts";
import { clock, digest, dvvSet, key, nodeIds, partitions, records, request } from "./values.ts";

const prefix = text("the start of keys", 0, KEY_BYTES_MAX);
const isOneKey = boolean("whether one key is wanted");
/** The key at which a page ends. In protocol 3 it is a storage address, with a marker if it belongs to a hint. */
const followedTo = text("the place where a page ends", 0, 8 + KEY_BYTES_MAX + 32 + 8);
const windowId = uint("the id of a window");
const until = optional("whether a window has an end", key);

const bounds = struct<WindowBounds>({
  id: windowId,
  after: optional("whether a window has a start", key),
  reverse: boolean("whether keys descend"),
  limit: optional("whether a window has a limit", uint("a number of keys", 1)),
  until,
});

export const followRequest = message<FollowRequest>("follow-request", {
  request,
  prefix,
  isOneKey,
  after: followedTo,
  since: optional("whether a position is known", struct<NonNullable<FollowRequest["since"]>>({ log: logId, position })),
  window: fromForm(4, optional("whether there is a window", bounds), undefined),
});

export const followPage = message<FollowPage>("follow-page", {
  request,
  outcome: choice("the outcome of a page", ["page", "restart", "refused"]),
  records: records(PAGE_RECORDS_MAX),
  next: optional("whether there is a next page", followedTo),
  serves: partitions,
  log: logId,
  upTo: position,
  until: fromForm(4, until, undefined),
  unreached: fromForm(4, nodeIds("holders that were not reached"), []),
  isFull: fromForm(4, boolean("whether all leases are taken"), false),
});

export const followNews = message<FollowNews>("follow-news", { prefix, key, set: dvvSet });

export const followVersion = message<FollowVersion>("follow-version", { key, clock });

export const followEnd = message<FollowEnd>("follow-end", { id: windowId });

const lease = struct<FollowRenew["leases"][number]>({ prefix, isOneKey, window: bounds, log: logId, position });

export const followRenew = message<FollowRenew>("follow-renew", {
  request,
  leases: list("leases", RENEWED_MAX, 8, lease),
  values: partitions,
});

export const followRenewed = message<FollowRenewed>("follow-renewed", {
  request,
  changes: list("changes", RENEWED_MAX, 3, struct<FollowRenewed["changes"][number]>({ key, digest })),
  stale: list("stale windows", RENEWED_MAX, 1, windowId),
  serves: partitions,
  upTo: position,
});
