/**
 * The cart as a Yjs document: one Y.Map from item to quantity. A merge applies all siblings' updates to one document.
 * As a general-purpose CRDT, Yjs keeps added items and drops removed ones. But a quantity is a plain register: only one
 * of two concurrent changes to an item survives (chosen by client id), and a changed quantity survives a concurrent
 * removal with all its copies.
 *
 * Limits: a document remembers every writer and a few bytes per change; `cart.ts` bounds the encoded size. No other
 * cart module imports Yjs, so that Yjs can be loaded lazily with the first cart.
 */

import * as Y from "yjs";
import { sortedMap, type Quantities } from "./quantities.ts";
import { pairwise, type Reconcile } from "./strategy.ts";
import type { Writer } from "./writer.ts";

const ITEMS = "items";
/** The number of hexadecimal digits of the writer id that form the Yjs client id. 48 bits fit exactly in a number. */
const CLIENT_DIGITS = 12;

function open(bytes: Uint8Array): Y.Doc {
  const doc = new Y.Doc();
  Y.applyUpdate(doc, bytes);
  return doc;
}

/** The update of an empty document. */
export const EMPTY_YJS: Uint8Array = Y.encodeStateAsUpdate(new Y.Doc());

/** Returns the quantities in a cart document, or undefined if the bytes are not a cart document. */
export function yjsQuantities(bytes: Uint8Array): Quantities | undefined {
  try {
    const doc = open(bytes);
    if (doc.store.pendingStructs !== null || doc.store.pendingDs !== null) return undefined;
    for (const name of doc.share.keys()) if (name !== ITEMS) return undefined;
    const entries = [...doc.getMap<unknown>(ITEMS).entries()];
    const quantities = entries.filter((entry): entry is [string, number] => Number.isSafeInteger(entry[1]));
    return quantities.length === entries.length ? sortedMap(quantities) : undefined;
  } catch {
    return undefined; // Yjs throws plain errors on bytes that are not an update
  }
}

/** Changes the document's quantities to `target`, touching only what differs. */
export function setYjsQuantities(bytes: Uint8Array, target: Quantities, writer: Writer): Uint8Array {
  const doc = open(bytes);
  const clientOf = (id: string): number => Number.parseInt(id.slice(0, CLIENT_DIGITS), 16);
  doc.clientID = clientOf(writer.idOver((id) => Y.getState(doc.store, clientOf(id))));
  const items = doc.getMap<number>(ITEMS);
  doc.transact(() => {
    for (const item of [...items.keys()].sort()) if (!target.has(item)) items.delete(item);
    for (const [item, copies] of target) if (items.get(item) !== copies) items.set(item, copies);
  });
  writer.wrote(Y.getState(doc.store, doc.clientID));
  return Y.encodeStateAsUpdate(doc);
}

/** Merges by applying the updates to one document, because `Y.mergeUpdates` would keep deleted content. */
export const mergeYjsCarts: Reconcile<Uint8Array> = pairwise((a, b) => {
  const doc = open(a);
  Y.applyUpdate(doc, b);
  return Y.encodeStateAsUpdate(doc);
});
