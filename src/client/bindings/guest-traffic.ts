/** Keeps the traffic of presence and Yjs within a guest's limits, and screens the state that guests send. */

import { AccessError } from "../../base/errors.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { ChannelLimitError } from "../store/channels.ts";
import type { ExtensionHost } from "../store/extension-host.ts";

/** One room or document uses at most this share of a role's message rate, which leaves room for the application. */
const RATE_SHARE = 0.25;
export const STATE_DEPTH_MAX = 64;

/** The interval between two messages: `usualMs`, or longer if the guest's role requires that. */
export function intervalMs(host: ExtensionHost, usualMs: Millis): Millis {
  const perSecond = host.guest()?.rights?.limits.requestsPerSecond ?? Infinity;
  return Math.max(usualMs, 1_000 / (RATE_SHARE * perSecond));
}

/** Sends a message that may be lost. Returns the error if a right or a limit prevents it. */
export function trySend(send: () => void): AccessError | ChannelLimitError | undefined {
  try {
    send();
    return undefined;
  } catch (error) {
    if (error instanceof AccessError || error instanceof ChannelLimitError) return error;
    throw error;
  }
}

/** A small message can nest deeply enough to overflow the stack of code that compares or copies it. */
export function isShallow(value: unknown, depth = STATE_DEPTH_MAX): boolean {
  if (typeof value !== "object" || value === null) return true;
  return depth > 0 && Object.values(value).every((part) => isShallow(part, depth - 1));
}
