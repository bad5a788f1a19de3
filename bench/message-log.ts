/** Counts the messages of a ring by kind, on all links: WebRTC, the relay, and the server's own. */

import type { Store } from "tabring";

/** How many messages one node has seen, by "sender receiver kind". */
export type MessageLog = Record<string, number>;

/** Runs in a tab. Returns a log that grows with each message that the store sends or receives. */
export function logMessages(store: Store): MessageLog {
  const log: MessageLog = {};
  const add = (...names: readonly string[]): void => {
    const name = names.join(" ");
    log[name] = (log[name] ?? 0) + 1;
  };
  const { node } = store.status;
  store.inspector.observe({
    stepped: (event, effects) => {
      if (event.kind === "message-received") add(event.from, node, event.message.kind);
      for (const effect of effects) if (effect.kind === "send") add(node, effect.to, effect.message.kind);
    },
    stored: () => undefined,
  });
  return log;
}

/**
 * Returns the messages of each kind, most frequent first. Both ends of a link log a message, except that the server has
 * no log and a newcomer's log starts when its store has opened. So the higher of the two counts is used.
 */
export function messagesByKind(logs: readonly MessageLog[]): [kind: string, messages: number][] {
  const kinds = new Map<string, number>();
  for (const name of new Set(logs.flatMap(Object.keys))) {
    const kind = name.split(" ")[2]!;
    kinds.set(kind, (kinds.get(kind) ?? 0) + Math.max(...logs.map((log) => log[name] ?? 0)));
  }
  return [...kinds].sort(([, a], [, b]) => b - a);
}
