/** User-facing messages and formatting, written for readers who do not know Dynamo's terminology. */

import { AccessError, QuorumError, TabringError } from "../../src/base/errors.ts";
import type { NodeInfo } from "../../src/client/api.ts";

const EUROS = new Intl.NumberFormat("en-IE", { style: "currency", currency: "EUR" });
const CLOCK_TIME = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" });

/** The pages also show a tab without capacity as a server, because it holds no data. */
export function isServer(node: NodeInfo): boolean {
  return node.isServer || node.capacity === 0;
}

export function price(cents: number): string {
  return EUROS.format(cents / 100);
}

export function timeOfDay(atMs: number): string {
  return CLOCK_TIME.format(atMs);
}

export function dateOf(atMs: number): string {
  return new Date(atMs).toLocaleDateString("en-GB", { dateStyle: "long" });
}

export function count(n: number, one: string, many = `${one}s`): string {
  return `${n} ${n === 1 ? one : many}`;
}

/** "a", "a and b", or "a, b and c". */
export function listed(parts: readonly string[]): string {
  return parts.length < 2 ? (parts[0] ?? "") : `${parts.slice(0, -1).join(", ")} and ${parts.at(-1) ?? ""}`;
}

const BY_CODE: Readonly<Record<string, string>> = {
  "wrong-secret":
    "This link does not belong to the cluster: the secret in it is wrong. Nothing was exchanged. " +
    "Ask for the link again.",
  "not-ready":
    "This node cannot do that now: it is starting, stopped, or handing data over. Your saved data is safe. " +
    "The line at the top of the page says more.",
  overloaded: "The cluster is too busy right now. Your saved data is safe. Try again in a moment.",
  storage:
    "The browser’s storage is full or not responding. Your saved data is safe. " +
    "Free some space or reload the page, then try again.",
  "value-too-large": "That is too large to store. Nothing was written.",
  "invalid-key": "That name cannot be used as a key. Nothing was written.",
  "too-many-siblings": "This cart has too many conflicting versions. Nothing is lost: choose one below, then continue.",
  "newer-format":
    "A newer version of this page has written this data. It is safe and was not touched. Reload to get that version.",
  "protocol-version": "The other tabs run another version of this page. Reload all of them.",
  "cart-too-large":
    "This cart has been changed so often that it is full. What is in it is safe. Continue with a new cart.",
};

/** A user-facing error message: what happened, whether data is safe, and what to do. */
export function errorWords(error: unknown): string {
  if (error instanceof QuorumError) return quorumWords(error);
  if (error instanceof AccessError && error.reason === "invalid-grant")
    return "This link was altered, or the cluster has changed its secret. Nothing was exchanged. Ask for a new link.";
  if (error instanceof TabringError) return BY_CODE[error.code] ?? error.message;
  if (error instanceof Error) return `Something unexpected happened: ${error.message}`;
  return "Something unexpected happened.";
}

function quorumWords(error: QuorumError): string {
  const { operation, needed, answered, refused, ownersNeeded, ownersAnswered, strictNeeded, strictAnswered } = error;
  const safe = error.mayTakeEffect
    ? "The change may still take effect; your saved data is safe."
    : "Nothing was changed.";
  if (error.atDataLimit.length > 0)
    return `The server has reached its data limit. ${safe} Delete some data, or ask its operator to raise the limit.`;
  if (operation === "put" && refused.length > 0)
    return `The disk is full or failing on ${count(refused.length, "node")}. ${safe} Free some space there.`;
  const few =
    ownersAnswered < ownersNeeded
      ? `${count(ownersAnswered, "owner")} of ${ownersNeeded}`
      : strictAnswered < strictNeeded
        ? `${count(strictAnswered, "disk")} of ${strictNeeded}`
        : answered.length < needed
          ? `${count(answered.length, "node")} of ${needed}`
          : undefined;
  if (few === undefined) return `No node that stores this data answered. ${safe}`;
  return operation === "put"
    ? `Only ${few} confirmed it. ${safe}`
    : `Too few nodes with this data can be reached. ${safe}`;
}

/** Why this tab could not open its node. The storage's own message is more precise than a general text. */
export function openingWords(error: unknown): string {
  return error instanceof TabringError && error.code === "storage" ? error.message : errorWords(error);
}

export function errorCode(error: unknown): string {
  return error instanceof TabringError ? error.code : "unexpected";
}
