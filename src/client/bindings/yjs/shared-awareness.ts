/**
 * Syncs a document's awareness through presence, which resends lost state and detects pages that have left. Presence
 * alone decides who is listed: y-protocols would drop a client whose timers are throttled, or when `Date.now` jumps.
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
import { toBase64 } from "../../../base/base64.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { isPlain } from "../../../host/driver/arguments.ts";
import { callAside } from "../../../host/driver/request-errors.ts";
import type { ExtensionHost } from "../../store/extension-host.ts";
import { isShallow } from "../guest-traffic.ts";
import type { Present } from "../presence/peers.ts";
import { Room } from "../presence/room.ts";
import { type AwarenessEntry, decodeEntry, encodeEntry } from "./awareness-entry.ts";

/** Yjs generates 32-bit client ids. */
const FIRST_SUBSTITUTE = 2 ** 32;

/** Other providers drop a state after 30 seconds, unless its clock has advanced. */
const RENEW_MS: Millis = 15_000;

interface Claim extends AwarenessEntry {
  readonly author: Person | undefined;
  /** The entry as it was received. */
  readonly text: string;
}

interface Subject {
  readonly store: Store;
  readonly host: ExtensionHost;
  readonly room: string;
  /** The provider, which is the origin of the changes to the awareness. */
  readonly origin: object;
}

const instances = new WeakMap<Awareness, Set<SharedAwareness>>();

export class SharedAwareness {
  readonly #awareness: Awareness;
  readonly #subject: Subject;
  /** The providers that use this instance. */
  readonly #origins = new Set<object>();
  readonly #stop: () => void;
  /** The id under which each claim appears, by author and claimed id, and the claim as it was last applied. */
  readonly #shown = new Map<string, { readonly id: number; readonly claim: Claim }>();
  #nextSubstitute = FIRST_SUBSTITUTE;

  /** Providers with the same awareness, store and room share an instance, or each would undo the other's changes. */
  static join(awareness: Awareness, subject: Subject): SharedAwareness {
    const { host, room, origin } = subject;
    const all = instances.get(awareness) ?? new Set();
    const same = [...all].find((each) => each.#subject.host === host && each.#subject.room === room);
    const shared = same ?? new SharedAwareness(awareness, subject);
    instances.set(awareness, all.add(shared));
    shared.#origins.add(origin);
    return shared;
  }

  private constructor(awareness: Awareness, subject: Subject) {
    this.#awareness = awareness;
    this.#subject = subject;
    const { store, host, room } = subject;
    const client = awareness.clientID;
    const own = () => ({ client, update: toBase64(encodeAwarenessUpdate(awareness, [client])) });
    let renewedAt = host.now();
    const here = new Room(store, host, own(), room, () => {
      const state = awareness.getLocalState();
      if (state !== null && host.now() - renewedAt >= RENEW_MS) callAside(() => awareness.setLocalState(state));
    });
    const show = (): void => this.#show(new Map(here.others.current.flatMap(claimOf)));
    const onUpdate = ({ removed }: { readonly removed: readonly number[] }, origin: unknown): void => {
      // Another provider removes all clients when it disconnects, including those that are present here.
      if (removed.length > 0 && origin !== this.#origin) queueMicrotask(show);
      const state = own();
      if (state.update === here.state.update) return;
      renewedAt = host.now();
      // An oversized state must not throw into the editor that set it.
      callAside(() => here.set(state));
    };
    awareness.on("update", onUpdate);
    here.others.subscribe(show);
    this.#stop = () => {
      awareness.off("update", onUpdate);
      here.leave();
    };
  }

  /** When the last provider leaves, sharing stops, and the other clients are removed from the awareness. */
  leave(origin: object): void {
    if (this.#origins.size === 1) {
      instances.get(this.#awareness)?.delete(this);
      this.#stop();
    }
    this.#origins.delete(origin);
  }

  authorOf(client: number): Person | undefined {
    return [...this.#shown.values()].find(({ id }) => id === client)?.claim.author;
  }

  get #origin(): object {
    const [first = this.#subject.origin] = this.#origins;
    return first;
  }

  #show(claims: ReadonlyMap<string, Claim>): void {
    const awareness = this.#awareness;
    const trusted = new Set([...claims.values()].flatMap(({ author, client }) => (author ? [] : [client])));
    for (const [name, { id, claim }] of this.#shown) {
      if (claims.has(name) && !(claim.author && trusted.has(id))) continue;
      this.#shown.delete(name);
      if (id === awareness.clientID) continue;
      callAside(() => removeAwarenessStates(awareness, [id], this.#origin));
      // Clear the metadata too, or a page that returns with the same state would be ignored.
      awareness.meta.delete(id);
    }
    const taken = new Set([awareness.clientID, ...trusted, ...[...this.#shown.values()].map(({ id }) => id)]);
    for (const [name, claim] of claims) {
      const { author, client } = claim;
      const before = this.#shown.get(name);
      const isFree = client < FIRST_SUBSTITUTE && !taken.has(client) && !awareness.states.has(client);
      const id = before?.id ?? (author === undefined || isFree ? client : this.#nextSubstitute++);
      this.#shown.set(name, { id, claim });
      taken.add(id);
      if (id !== awareness.clientID) this.#apply(id, claim, before?.claim);
    }
  }

  #apply(id: number, claim: Claim, before: Claim | undefined): void {
    const { meta, states } = this.#awareness;
    const { clock, text, state } = claim;
    // A page's messages arrive in order, so an entry whose clock has not advanced comes from a new `Awareness`.
    const isRestarted = before !== undefined && text !== before.text && clock <= before.clock;
    if (isRestarted) meta.set(id, { clock: clock - 1, lastUpdated: 0 });
    else if (state !== null && !states.has(id) && meta.get(id)?.clock === clock) meta.delete(id);
    // The editor's listeners run within this call. If one client's state makes them throw, the others still appear.
    callAside(() => applyAwarenessUpdate(this.#awareness, encodeEntry({ ...claim, client: id }), this.#origin));
    const applied = meta.get(id);
    // The client is present right now for as long as it is listed, so y-protocols never finds it outdated.
    if (applied !== undefined) Object.defineProperty(applied, "lastUpdated", { get: () => Date.now() });
  }
}

function claimOf({ author, state }: Present<{ readonly update: string }>): [name: string, Claim][] {
  const entry = decodeEntry(state.update);
  if (entry === undefined) return [];
  const isUsable = author === undefined || entry.state === null || (isPlain(entry.state) && isShallow(entry.state));
  return isUsable ? [[`${author} ${entry.client}`, { ...entry, author, text: state.update }]] : [];
}
