/** A plan determines a history completely, given the problem and the student's code. */

import * as v from "valibot";
import type { Body, FaultKind } from "./problem.ts";

const whole = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const node = v.pipe(v.string(), v.regex(/^[A-G]$/));
const body = v.custom<Body>((value) => v.is(v.object({ type: v.string() }), value));
const links = v.array(v.tuple([node, node]));

const moveSchema = v.variant("kind", [
  v.object({ kind: v.literal("request"), node, id: v.string(), body, isAlone: v.optional(v.boolean()) }),
  // The client has no reply, and sends the request again.
  v.object({ kind: v.literal("retry"), node, id: v.string() }),
  // "hold" keeps the message back until a move or the calm delivers it, and "duplicate" adds such a copy.
  // The id is a hash of the message's chain of causes. If the code or the plan has changed so that no message has it,
  // the move takes the link's latest message of the same shape.
  v.object({
    kind: v.picklist(["deliver", "drop", "hold", "duplicate"]),
    ...{ id: whole, from: node, to: node, shape: v.string() },
  }),
  // The node's clock runs ahead, and its timers fire until one has an effect.
  v.object({ kind: v.literal("timer"), node, steps: v.optional(whole) }),
  // Time passes, with punctual messages and timers, for at most `steps` handlers.
  v.object({ kind: v.literal("wait"), ms: whole, steps: v.optional(whole) }),
  // Time passes while nothing runs.
  v.object({ kind: v.literal("jump"), ms: whole }),
  // All links that are cut from here on, or that lose every message from their first node to their second.
  v.object({ kind: v.picklist(["cut", "mute"]), links }),
  v.object({ kind: v.picklist(["crash", "restart", "destroy"]), node }),
  // The node will crash within its next handler that gets so far: after this many effects, or before its last write.
  v.object({ kind: v.literal("tear"), node, after: v.union([whole, v.literal("promise")]) }),
]);

export const planSchema = v.object({
  /** Determines `Math.random` and the clocks' offsets. */
  seed: whole,
  nodeCount: v.pipe(whole, v.minValue(2), v.maxValue(7)),
  skewMsMax: whole,
  /** A move that is impossible at its turn is skipped. */
  moves: v.array(moveSchema),
  /** The history ends with the moves, and has no calm. */
  isOpen: v.optional(v.boolean()),
  /** The indexes of the final requests to send. By default, all are sent. */
  finals: v.optional(v.array(whole)),
});

export type Move = v.InferOutput<typeof moveSchema>;
export type MessageMove = Extract<Move, { shape: string }>;
export type Plan = v.InferOutput<typeof planSchema>;
export type Link = [string, string];

const FAULTS: Partial<Record<Move["kind"], FaultKind>> = {
  ...{ deliver: "delay", hold: "delay", timer: "delay", jump: "delay", drop: "loss", mute: "loss", cut: "cut" },
  ...{ duplicate: "duplicate", crash: "crash", tear: "torn", destroy: "dead", retry: "lost reply" },
};

export function isAllowed(kind: Move["kind"], faults: readonly FaultKind[]): boolean {
  const fault = FAULTS[kind];
  return fault === undefined || faults.includes(fault);
}

/** The links from each node of the group to each node outside it. */
export function linksAround(group: readonly string[], nodes: readonly string[]): Link[] {
  return group.flatMap((one) => nodes.filter((other) => !group.includes(other)).map((other): Link => [one, other]));
}

export function nodeNames(count: number): string[] {
  return Array.from({ length: count }, (_, i) => String.fromCharCode(65 + i));
}

/** Derives an id from the id of its cause (FNV-1a, with a shift that mixes the high bits down). */
export function derive(cause: number, name: string): number {
  // Unless the cause is mixed first, its low bits can cancel a difference in the first letter.
  let hash = Math.imul(cause, 0x9e3779b1) ^ 0x811c9dc5;
  for (let i = 0; i < name.length; i++) {
    hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
    hash ^= hash >>> 15;
  }
  return hash >>> 0;
}

/** Distinct for indexes below 17,576. The ids are scrambled, because ordered ones would serve as a global clock. */
export function requestId(index: number): string {
  const code = (index * 7_919 + 11_213) % 26 ** 3;
  const letter = (place: number): string => String.fromCharCode(97 + (Math.floor(code / place) % 26));
  // The digit keeps an id from spelling a word.
  return `${letter(1)}${code % 7}${letter(26)}${letter(676)}`;
}
