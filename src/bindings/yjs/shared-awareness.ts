/**
 * Syncs a document's awareness through presence, which resends lost state and detects pages that have left.
 *
 * A client id is only its sender's claim. A guest whose id is in use by somebody else therefore appears under a
 * substitute id. Ignoring that guest instead would let anybody hide a classmate by claiming the classmate's id first.
 */

import {
  type Awareness,
  applyAwarenessUpdate,
  encodeAwarenessUpdate,
  removeAwarenessStates,
} from "y-protocols/awareness";
import type { Person, Store } from "../../api.ts";
import { toBase64 } from "../../base/base64.ts";
import { isPlain } from "../../driver/arguments.ts";
import { callAside } from "../../driver/request-errors.ts";
import { type Present, presence } from "../../presence.ts";
import { isShallow } from "../guest-traffic.ts";
import { type AwarenessEntry, decodeEntry, encodeEntry } from "./awareness-entry.ts";

/** Yjs generates 32-bit client ids. */
const FIRST_SUBSTITUTE = 2 ** 32;

interface Claim extends AwarenessEntry {
  readonly author: Person | undefined;
}

export class SharedAwareness {
  /** Stops sharing, and removes the other clients from the awareness. */
  readonly stop: () => void;
  readonly #awareness: Awareness;
  readonly #origin: object;
  /** The id under which each claim appears, by author and claimed id. */
  readonly #shown = new Map<string, { readonly id: number; readonly author: Person | undefined }>();
  #nextSubstitute = FIRST_SUBSTITUTE;

  constructor(store: Store, room: string, awareness: Awareness, origin: object) {
    this.#awareness = awareness;
    this.#origin = origin;
    const client = awareness.clientID;
    const own = () => ({ client, update: toBase64(encodeAwarenessUpdate(awareness, [client])) });
    const here = presence(store, own(), room);
    const onUpdate = (): void => {
      const state = own();
      // An oversized state must not throw into the editor that set it.
      if (state.update !== here.state.update) callAside(() => here.set(state));
    };
    awareness.on("update", onUpdate);
    here.others.subscribe((others) => this.#show(new Map(others.flatMap(claimOf))));
    this.stop = () => {
      awareness.off("update", onUpdate);
      here.leave();
    };
  }

  authorOf(client: number): Person | undefined {
    return [...this.#shown.values()].find(({ id }) => id === client)?.author;
  }

  #show(claims: ReadonlyMap<string, Claim>): void {
    const awareness = this.#awareness;
    const trusted = new Set([...claims.values()].flatMap(({ author, client }) => (author ? [] : [client])));
    for (const [name, { id, author }] of this.#shown) {
      if (claims.has(name) && !(author && trusted.has(id))) continue;
      this.#shown.delete(name);
      if (id === awareness.clientID) continue;
      callAside(() => removeAwarenessStates(awareness, [id], this.#origin));
      // Clear the metadata too, or a page that returns with the same state would be ignored.
      awareness.meta.delete(id);
    }
    const taken = new Set([awareness.clientID, ...trusted, ...[...this.#shown.values()].map(({ id }) => id)]);
    for (const [name, claim] of claims) {
      const { author, client } = claim;
      const isFree = client < FIRST_SUBSTITUTE && !taken.has(client) && !awareness.states.has(client);
      const id = this.#shown.get(name)?.id ?? (author === undefined || isFree ? client : this.#nextSubstitute++);
      this.#shown.set(name, { id, author });
      taken.add(id);
      // The editor's listeners run within this call. If one client's state makes them throw, the others still appear.
      callAside(() => applyAwarenessUpdate(awareness, encodeEntry({ ...claim, client: id }), this.#origin));
    }
  }
}

function claimOf({ author, state }: Present<{ readonly update: string }>): [name: string, Claim][] {
  const entry = decodeEntry(state.update);
  if (entry === undefined) return [];
  const isUsable = author === undefined || entry.state === null || (isPlain(entry.state) && isShallow(entry.state));
  return isUsable ? [[`${author} ${entry.client}`, { ...entry, author }]] : [];
}
