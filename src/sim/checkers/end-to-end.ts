/** Unwraps routed messages, so that checkers can treat them like messages sent over a direct link. */

import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { NodeId } from "../../core/protocol/identifiers.ts";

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
