/** The lab's labels for node states, message outcomes and message roles. */

import type { Millis } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { Fate, NodeState, Role } from "./model/worlds/world.ts";

export const STATE_WORDS: Readonly<Record<NodeState, string>> = {
  running: "running",
  frozen: "frozen: it cannot run",
  down: "crashed, its disk is intact",
  wiped: "lost with its disk",
  gone: "gone for good",
};

export const FATE_WORDS: Readonly<Record<Fate, string>> = {
  "under-way": "on its way",
  held: "held back",
  arrived: "arrived",
  late: "arrived late",
  lost: "lost",
  dropped: "dropped by you",
  unseen: "sent; the receiver does not report",
};

export const ROLE_WORDS: Readonly<Record<Role, string>> = {
  coordinator: "to coordinate",
  counted: "for its copy",
  joining: "as a future owner",
  fallback: "as a fallback",
  hint: "to keep a hint",
  repair: "to repair",
  handoff: "delivers a hint",
  reply: "answer",
};

/** Formats a time as the lab's clock shows it: seconds with three decimals. */
export function momentWords(at: Millis): string {
  return `${(at / 1_000).toFixed(3)} s`;
}

/** Formats a duration. */
export function spanWords(ms: Millis): string {
  if (ms < 10) return `${ms.toFixed(1)} ms`;
  if (ms < 10_000) return `${Math.round(ms)} ms`;
  return `${(ms / 1_000).toFixed(1)} s`;
}

/** The first digits of a hash in a Merkle tree. */
export function digestWords(digest: number): string {
  return digest === 0 ? "nothing" : digest.toString(16).padStart(13, "0").slice(0, 6);
}
