/** How the fence finds the records in a message, and takes out those that must not be believed. Only for members. */

import type { Key } from "../../dynamo/protocol/identifiers.ts";
import type { Message } from "../../dynamo/protocol/message.ts";
import { type DvvSet } from "../../dynamo/replica/dvvset.ts";
import { roleOf } from "./stamp.ts";

/** The records in a message. A reply to a get does not name its key. */
export function recordsOf(message: Message): readonly { readonly key?: Key; readonly set: DvvSet }[] {
  if (message.kind === "coordinate-reply") return message.result.outcome === "got" ? [message.result] : [];
  if (message.kind === "replica-get-reply") return message.set === undefined ? [] : [{ set: message.set }];
  if (message.kind === "replica-put" || message.kind === "follow-news") return [message];
  const isPage = roleOf(message.kind) === "stores" || roleOf(message.kind) === "shows";
  return isPage && "records" in message ? (message.records as readonly { key: Key; set: DvvSet }[]) : [];
}

/**
 * Turns a reply that must not be believed into a refusal, so that its request fails without a timeout. Undefined if the
 * message has no such form.
 */
export function voided<M extends Message>(reply: M): M | undefined {
  const message: Message = reply;
  switch (message.kind) {
    case "replica-put-reply":
      return { ...reply, outcome: "refused", owner: false };
    case "replica-get-reply":
      return { ...reply, outcome: "moved", owner: false, set: undefined };
    case "transfer-page":
    case "archive-page":
    case "leaf-reply":
      return { ...reply, outcome: "refused", records: [], next: undefined };
    case "follow-page":
      return { ...reply, outcome: "refused", records: [], next: undefined, serves: [], same: undefined };
    case "fetch-reply":
      return { ...reply, records: [], answered: 0 };
    case "coordinate-reply":
      if (message.result.outcome !== "got") return reply;
      return { ...reply, result: { outcome: "failed", failure: { code: "not-ready" }, report: undefined } };
    default:
      return undefined;
  }
}
