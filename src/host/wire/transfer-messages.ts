/** The binary encoding of the messages that move partitions to their new owners. */

import type {
  KnownReply,
  KnownRequest,
  ReleaseReply,
  ReleaseRequest,
  TransferPage,
  TransferRequest,
} from "../../core/dynamo/protocol/message.ts";
import { boolean, choice, message, optional, paged, uint, uint32, when } from "./fields.ts";
import { PAGE_RECORDS_MAX, bytesMax } from "./archive-messages.ts";
import { address, partition, partitions, records, request } from "./values.ts";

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
