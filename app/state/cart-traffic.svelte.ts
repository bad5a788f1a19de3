/**
 * What the shop's ring shows of one cart: the hints that nodes store for it, and its writes in flight.
 *
 * The writes are the real messages that this tab's node sends and receives. Messages between two other nodes are not
 * visible from here.
 */

import type { Store } from "../../src/api.ts";
import { followHints, type KeptHint } from "../../src/bindings/hint-news.ts";
import type { Message } from "../../src/core/protocol/message.ts";

/** How long a write stays on the ring. The message itself usually arrives within milliseconds. */
export const FLIGHT_MS = 1_400;
const FLIGHTS_MAX = 16;

/** A write on its way between two nodes. If `from` equals `to`, that node has created a new version. */
export interface Flight {
  readonly id: number;
  readonly from: string;
  readonly to: string;
  /** True if the receiver is asked to keep the write as a hint for another node. */
  readonly isHint: boolean;
}

/** Whether the message carries a version of the key to a node that will store or show it. */
function carriesWrite(message: Message, key: string): boolean {
  if (message.kind === "fetch-reply") return message.records.some((record) => record.key === key);
  const isWrite = message.kind === "replica-put" || message.kind === "coordinate-put" || message.kind === "follow-news";
  return isWrite && message.key === key;
}

export class CartTraffic {
  hints: readonly KeptHint[] = $state.raw([]);
  flights: readonly Flight[] = $state.raw([]);
  #flightCount = 0;

  /** Updates `hints` until the returned function is called. */
  followHints(store: Store, key: string): () => void {
    const stop = followHints(store, key, (hints) => (this.hints = hints));
    return () => {
      stop();
      this.hints = [];
    };
  }

  /** Updates `flights` until the returned function is called. An observed node is slower, as it batches no events. */
  followWrites(store: Store, key: string): () => void {
    const self = store.status.node;
    const show = (from: string, to: string, message?: Message): void => {
      const isHint = message?.kind === "replica-put" && message.hintFor !== undefined;
      // The observer runs in the middle of a step, where nothing may call the store.
      queueMicrotask(() => this.#add({ id: ++this.#flightCount, from, to, isHint }));
    };
    return store.inspector.observe({
      stepped: (event, effects) => {
        if (event.kind === "message-received" && carriesWrite(event.message, key))
          show(event.from, self, event.message);
        for (const effect of effects)
          if (effect.kind === "send" && carriesWrite(effect.message, key)) show(self, effect.to, effect.message);
          else if (effect.kind === "note" && effect.note.what === "minted" && effect.note.key === key) show(self, self);
      },
      stored: () => undefined,
    });
  }

  #add(flight: Flight): void {
    this.flights = [...this.flights, flight].slice(-FLIGHTS_MAX);
    setTimeout(() => (this.flights = this.flights.filter((other) => other !== flight)), FLIGHT_MS);
  }
}
