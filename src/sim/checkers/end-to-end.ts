/** Unwraps routed messages, so that checkers can treat them like messages sent over a direct link. */

import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";

/** One event at one node. `event` and `effects` are `received` and `made` with routed messages unwrapped. */
export interface Step {
  readonly node: NodeId;
  readonly received: NodeEvent;
  readonly made: readonly Effect[];
  readonly event: NodeEvent;
  readonly effects: readonly Effect[];
}

export function stepOf(node: NodeId, received: NodeEvent, made: readonly Effect[]): Step {
  // A routed message from a guest is a forgery, so the checkers must not believe its sender.
  const isFromGuest = received.kind === "message-received" && isGuestId(received.from);
  const event = isFromGuest ? received : eventEndToEnd(node, received);
  return { node, received, made, event, effects: effectsEndToEnd(made) };
}

/** Unwraps a routed message at its receiver. */
export function eventEndToEnd(node: NodeId, event: NodeEvent): NodeEvent {
  if (event.kind !== "message-received" || event.message.kind !== "routed" || event.message.to !== node) return event;
  const { sender, epoch, message } = event.message;
  return { ...event, from: sender.node, epoch, message };
}

/** Unwraps routed messages at their sender. */
export function effectsEndToEnd(effects: readonly Effect[]): readonly Effect[] {
  if (!effects.some((effect) => effect.kind === "send" && effect.message.kind === "routed")) return effects;
  return effects.map((effect) => {
    if (effect.kind !== "send" || effect.message.kind !== "routed" || effect.message.relays.length > 0) return effect;
    const { to, epoch, message } = effect.message;
    return { ...effect, to, epoch, message };
  });
}
