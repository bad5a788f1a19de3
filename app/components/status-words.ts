/** Words for the state of this tab and of its links. */

import type { FaultName, StoreStatus } from "../../src/api.ts";
import { QuorumError, TabringError } from "../../src/base/errors.ts";
import type { Progress } from "../state/cart-progress.ts";
import { errorCode, errorWords } from "../shared/words.ts";

/** Names a fault that somebody has set in this tab on purpose. */
export const FAULT_WORDS: Readonly<Record<FaultName, string>> = {
  cut: "links cut",
  server: "away from the server",
  muted: "not heard by some",
  loss: "loses messages",
  latency: "slow messages",
  message: "waits for a message to disturb",
  frozen: "frozen",
  "disk-full": "full disk",
  clock: "wrong clock",
};

/** The state in a word or two. A disk that refuses data is more important than tabs that are away. */
export function statusWord({ state, diskRefusal }: Pick<StoreStatus, "state" | "diskRefusal">): string {
  return diskRefusal !== undefined && state !== "closed" ? "Disk refuses data" : STATE_WORDS[state];
}

const STATE_WORDS: Readonly<Record<StoreStatus["state"], string>> = {
  starting: "Starting",
  waiting: "Waiting",
  joining: "Joining",
  leaving: "Leaving",
  online: "Online",
  degraded: "Some are away",
  alone: "Alone",
  closed: "Stopped",
};

/** How far a change has come, in a few words. */
export function keptWord({ kept, nodes }: Progress, self: string | undefined): string {
  if (kept === "saving") return "saving…";
  if (kept === "page") return "not saved yet";
  return nodes.some((node) => node !== self) ? "saved and copied" : "saved on this device";
}

/** Why something cannot be read right now, as the end of a sentence. */
export function unreadWords(error: unknown): string {
  if (error instanceof QuorumError && error.refused.length > 0) return "the disks of the tabs that have this data fail";
  if (error instanceof TabringError && error.code === "storage") return "the disk of this tab does not answer";
  return "no tab that has this data answers";
}

/** Why another node was turned away, or what else the event `refused` reports. This node continues. */
export function refusalWords(error: unknown): string {
  switch (errorCode(error)) {
    case "wrong-secret":
      return (
        "Somebody tried to link to this tab without knowing the cluster’s secret, and was turned away. " +
        "No data was exchanged."
      );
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
