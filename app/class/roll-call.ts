/**
 * The roll call protocol between the teacher's page and the students' pages. The teacher calls every few seconds, each
 * student replies, and the teacher sends a receipt for what it has read from the store. Any message may be lost, as
 * the next call repeats the exchange. `tabring/presence` is not used because it would notify every phone about every
 * other, which is too expensive in a lecture hall.
 *
 * Guests have one channel for each direction. Students with an older link, which contains the secret, use a third
 * channel in both directions.
 */

import * as v from "valibot";
import type { Store } from "../../src/client/api.ts";
import { TabringError } from "../../src/base/errors.ts";
import { IGNORE_REFUSAL, TO_PUPILS, TO_TEACHER } from "../shared/roles.ts";
import { holdSchema, nowSchema } from "./class-record.ts";

export const CALL_MS = 3_000;
/** A page counts as absent after missing this many calls. */
export const SILENT_CALLS_MAX = 4;

const WITH_SECRET = "class";

const groupSchema = v.object({ id: v.string(), name: v.string() });

const messageSchema = v.variant("kind", [
  // `group` is the group that is being taught. It is missing until the teacher's page has read the groups.
  v.object({ kind: v.literal("call"), now: nowSchema, hold: holdSchema, group: v.optional(groupSchema) }),
  v.object({ kind: v.literal("here"), id: v.pipe(v.string(), v.maxLength(40)), wantsReceipt: v.boolean() }),
  // `group` is the group that the student belongs to.
  v.object({
    kind: v.literal("receipt"),
    id: v.string(),
    name: v.string(),
    stamps: v.array(v.number()),
    group: groupSchema,
    /** The rounds of the current task in which the student's vote has arrived after the reveal. */
    late: v.object({ task: v.string(), rounds: v.array(v.number()) }),
  }),
]);

export type RollMessage = v.InferOutput<typeof messageSchema>;
/** Sends to one node, or to all. */
export type Say = (message: RollMessage, to?: string) => void;

type OnMessage = (message: RollMessage, from: string) => void;

export function joinRollCall(store: Store, onMessage: OnMessage, signal: AbortSignal): Say {
  const isGuest = store.status.guest !== undefined;
  listen(store, isGuest ? TO_PUPILS : WITH_SECRET, onMessage, signal);
  return sender(store, isGuest ? TO_TEACHER : WITH_SECRET, signal);
}

export function leadRollCall(store: Store, onMessage: OnMessage, signal: AbortSignal): Say {
  for (const name of [TO_TEACHER, WITH_SECRET]) listen(store, name, onMessage, signal);
  // Each channel object has its own rate limit, so a burst of receipts cannot suppress a call.
  const calls = [TO_PUPILS, WITH_SECRET].map((name) => sender(store, name, signal));
  const [toGuest, toOther] = [sender(store, TO_PUPILS, signal), sender(store, WITH_SECRET, signal)];
  return (message, to) => {
    if (to === undefined) for (const say of calls) say(message);
    else (store.personOf(to) === undefined ? toOther : toGuest)(message, to);
  };
}

function listen(store: Store, name: string, onMessage: OnMessage, signal: AbortSignal): void {
  const channel = store.channel<unknown>(name);
  channel.on((message, from) => {
    const { success, output } = v.safeParse(messageSchema, message);
    if (success) onMessage(output, from);
  }, IGNORE_REFUSAL);
  signal.addEventListener("abort", () => channel.close());
}

function sender(store: Store, name: string, signal: AbortSignal): Say {
  const channel = store.channel<RollMessage>(name);
  signal.addEventListener("abort", () => channel.close());
  return (message, to) => {
    try {
      channel.send(message, to === undefined ? undefined : [to]);
    } catch (error) {
      // Too many messages at once, the student's access has ended, or the store has closed.
      if (!(error instanceof TabringError)) throw error;
    }
  };
}
