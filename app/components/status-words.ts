/** Status labels for this tab and its connections. */

import type { FaultName, StoreStatus } from "../../src/client/api.ts";
import { QuorumError, TabringError } from "../../src/base/errors.ts";
import type { Progress } from "../state/cart-progress.ts";
import { errorCode, errorWords } from "../shared/words.ts";

/** Labels for the faults that can be injected into this tab. */
export const FAULT_WORDS: Readonly<Record<FaultName, string>> = {
  cut: "links cut",
  server: "disconnected from the server",
  muted: "muted towards some tabs",
  loss: "loses messages",
  latency: "slow messages",
  message: "message fault pending",
  frozen: "frozen",
  "disk-full": "full disk",
  clock: "wrong clock",
};

/** A short status label. A disk that rejects writes takes priority over offline tabs. */
export function statusWord({ state, diskRefusal }: Pick<StoreStatus, "state" | "diskRefusal">): string {
  return diskRefusal !== undefined && state !== "closed" ? "Disk refuses data" : STATE_WORDS[state];
}

const STATE_WORDS: Readonly<Record<StoreStatus["state"], string>> = {
  starting: "Starting",
  waiting: "Waiting",
  joining: "Joining",
  leaving: "Leaving",
  online: "Online",
  degraded: "Some tabs are away",
  alone: "Alone",
  closed: "Stopped",
};

/** A short label for the replication progress of a change. */
export function keptWord({ kept, nodes }: Progress, self: string | undefined): string {
  if (kept === "saving") return "saving…";
  if (kept === "refused") return "last change refused";
  if (kept === "page") return "not saved yet";
  return nodes.some((node) => node !== self) ? "saved and copied" : "saved on this device";
}

/** Why something cannot be read right now, as the end of a sentence. */
export function unreadWords(error: unknown): string {
  if (error instanceof QuorumError && error.refused.length > 0)
    return "the tabs that have this data report disk errors";
  if (error instanceof TabringError && error.code === "storage") return "this tab’s storage is not responding";
  return "no tab that has this data answers";
}

/** Describes a `refused` event, usually the rejection of another node. This node keeps running. */
export function refusalWords(error: unknown): string {
  switch (errorCode(error)) {
    case "wrong-secret":
      return (
        "Somebody tried to link to this tab without knowing the cluster’s secret, and was turned away. " +
        "No data was exchanged."
      );
    case "access":
      return "Another tab had a guest link that is not valid here, and was turned away. No data was exchanged.";
    case "protocol-version":
      return (
        "A tab that runs another version of this page tried to link to this one, and was " + "turned away. Reload both."
      );
    case "malformed-message":
    case "unknown-message":
    case "oversized":
    case "wrong-peer":
      return "Another tab sent something that this one could not understand, and was turned away. It changed nothing.";
    default:
      // The cause is not another tab, but the browser, the server or a download that failed.
      return errorWords(error);
  }
}
