/** The binary encoding of the messages that collect the records of a partition, for an archive or a past moment. */

import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { KEY_BYTES_MAX } from "../../core/dynamo/protocol/identifiers.ts";
import type { ArchivePage, ArchiveRequest } from "../../core/dynamo/protocol/message.ts";
import { choice, message, millis, optional, text, uint } from "./fields.ts";
import { nodeIds, partition, recordDigests, records, request, ring } from "./values.ts";

/** The maximum number of records in one page, and of records that a request can list as already known. */
export const PAGE_RECORDS_MAX = 65_536;
export const bytesMax = uint("the size of a page", 1, MESSAGE_BYTES_MAX);

/** The longest storage address: position and key, and for a hint or a replaced record up to 32 bytes more. */
const storedAddress = text("a storage address", 0, 8 + KEY_BYTES_MAX + 32);

export const archiveRequest = message<ArchiveRequest>("archive-request", {
  request,
  ring,
  partition,
  store: choice("the store that is wanted", ["hints", "records", "history", "copies"]),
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
