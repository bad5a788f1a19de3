/**
 * The roll call protocol between the teacher's page and the pupils' pages. The teacher calls every few seconds, each
 * pupil replies, and the teacher sends a receipt for what it has read from the store. Any message may be lost, because
 * the next call repeats the exchange. `tabring/presence` is not used because it would notify every phone about every
 * other, which is too expensive in a lecture hall.
 */

import * as v from "valibot";
import type { Store } from "../../src/api.ts";
import { TabringError } from "../../src/base/errors.ts";
import { nowSchema } from "./class-record.ts";

export const CALL_MS = 3_000;
/** A page counts as absent after missing this many calls. */
export const SILENT_CALLS_MAX = 4;

const messageSchema = v.variant("kind", [
  v.object({ kind: v.literal("call"), now: nowSchema }),
  v.object({ kind: v.literal("here"), id: v.string(), wantsReceipt: v.boolean() }),
  v.object({ kind: v.literal("receipt"), id: v.string(), name: v.string(), stamps: v.array(v.number()) }),
]);

export type RollMessage = v.InferOutput<typeof messageSchema>;
/** Sends to one node, or to all. */
export type Say = (message: RollMessage, to?: string) => void;

export function joinRollCall(
  store: Store,
  onMessage: (message: RollMessage, from: string) => void,
  signal: AbortSignal,
): Say {
  const channel = store.channel<unknown>("class");
  channel.on((message, from) => {
    if (v.is(messageSchema, message)) onMessage(message, from);
  });
  signal.addEventListener("abort", () => channel.close());
  return (message, to) => {
    try {
      channel.send(message, to === undefined ? undefined : [to]);
    } catch (error) {
      // Too many messages at once, or the store has closed.
      if (!(error instanceof TabringError)) throw error;
    }
  };
}
