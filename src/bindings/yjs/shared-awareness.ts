/** Syncs a document's awareness through presence, which resends lost state and detects pages that have left. */

import {
  type Awareness,
  applyAwarenessUpdate,
  encodeAwarenessUpdate,
  removeAwarenessStates,
} from "y-protocols/awareness";
import type { Store } from "../../api.ts";
import { callAside } from "../../driver/request-errors.ts";
import { presence } from "../../presence.ts";
import { fromBase64, toBase64 } from "./base64.ts";

/** Returns a function that stops sharing and removes the other clients from this awareness. */
export function shareAwareness(store: Store, room: string, awareness: Awareness, origin: object): () => void {
  const client = awareness.clientID;
  const own = () => ({ client, update: toBase64(encodeAwarenessUpdate(awareness, [client])) });
  const here = presence(store, own(), room);
  const onUpdate = (): void => {
    const state = own();
    // An oversized state must not throw into the editor that set it.
    if (state.update !== here.state.update) callAside(() => here.set(state));
  };
  awareness.on("update", onUpdate);

  let shown: readonly number[] = [];
  here.others.subscribe((others) => {
    const clients = others.map(({ state }) => state.client);
    const gone = shown.filter((other) => other !== client && !clients.includes(other));
    shown = clients;
    removeAwarenessStates(awareness, gone, origin);
    // Clear the metadata too, or a page that returns with the same state would be ignored.
    for (const other of gone) awareness.meta.delete(other);
    for (const { state } of others) applyAwarenessUpdate(awareness, fromBase64(state.update), origin);
  });
  return () => {
    awareness.off("update", onUpdate);
    here.leave();
  };
}
