/**
 * The binary encoding of the messages that move partitions to their new owners, and that collect the records of a
 * partition for an archive or a point-in-time read.
 */

import { KEY_BYTES_MAX } from "../core/protocol/identifiers.ts";
import type {
  ArchivePage,
  ArchiveRequest,
  KnownReply,
  KnownRequest,
  ReleaseReply,
  ReleaseRequest,
  TransferPage,
  TransferRequest,
} from "../core/protocol/message.ts";
import { boolean, choice, message, millis, optional, paged, text, uint, uint32, when } from "./fields.ts";
import { MESSAGE_BYTES_MAX } from "../base/limits.ts";
import { address, nodeIds, partition, partitions, recordDigests, records, request, ring } from "./values.ts";

/** The maximum number of records in one page, and of records that a request can list as already known. */
export const PAGE_RECORDS_MAX = 65_536;
const bytesMax = uint("the size of a page", 1, MESSAGE_BYTES_MAX);

export const transferRequest = message<TransferRequest>("transfer-request", {
  request,
  partition,
  after: address,
  bytesMax,
});

const isPage = ({ outcome }: Pick<TransferPage, "outcome">): boolean => outcome === "page";
export const transferPage = message<TransferPage>("transfer-page", {
  request,
  partition,
  outcome: choice("the outcome of a transfer", ["page", "refused"]),
  records: when(isPage, paged(PAGE_RECORDS_MAX, records(PAGE_RECORDS_MAX)), []),
  next: when(isPage, optional("whether there is a next page", address), undefined),
});

export const releaseRequest = message<ReleaseRequest>("release-request", {
  request,
  claims: uint32("a digest of claims"),
  partitions,
});
export const releaseReply = message<ReleaseReply>("release-reply", { request, partitions });

export const knownRequest = message<KnownRequest>("known-request", {
  request,
  incarnation: uint("an incarnation", 1),
  version: uint("the version of a member", 1),
});
export const knownReply = message<KnownReply>("known-reply", {
  request,
  known: boolean("whether something is known"),
  unopened: partitions,
});

/** The longest storage address: position and key, and for a hint or a replaced record up to 32 bytes more. */
const storedAddress = text("a storage address", 0, 8 + KEY_BYTES_MAX + 32);

export const archiveRequest = message<ArchiveRequest>("archive-request", {
  request,
  ring,
  partition,
  store: choice("the store that is wanted", ["hints", "records", "history"]),
  prefix: text("the start of keys", 0, KEY_BYTES_MAX),
  moment: millis("a moment"),
  after: storedAddress,
  through: optional("whether there is a last address", storedAddress),
  bytesMax,
  known: recordDigests("known records", PAGE_RECORDS_MAX),
});

export const archivePage = message<ArchivePage>("archive-page", {
  request,
  ring,
  outcome: choice("the outcome of a page", ["page", "refused"]),
  counted: nodeIds("nodes that count"),
  records: records(PAGE_RECORDS_MAX),
  damaged: uint("a number of records", 0, PAGE_RECORDS_MAX),
  next: optional("whether there is a next page", storedAddress),
  coveredFrom: millis("a moment"),
});
