/**
 * The events of a provider, and the state that they announce. Their names, arguments and order are those of
 * y-websocket, because editor bindings are written against it. Listeners run synchronously, as they do there.
 */

import type { TabringError } from "../../../base/errors.ts";
import { FUNCTION, oneOf, parseArgument } from "../../../host/driver/arguments.ts";
import { callAside } from "../../../host/driver/request-errors.ts";
import type { DocumentDeletedError } from "./deletion.ts";
import type { OrphanedUpdates } from "./orphans.ts";

/** "connecting" means that the provider should be connected, but its store is offline or its guest is refused. */
export type ProviderStatus = "connecting" | "connected" | "disconnected";

/** The events of a `TabringProvider`, with the types of their listeners. */
export interface ProviderEvents {
  /** The provider's `status` has changed. y-websocket reports `status`, and y-webrtc reports `connected`. */
  status: (event: { readonly status: ProviderStatus; readonly connected: boolean }) => void;
  /** The provider's `isSynced` has changed. */
  sync: (isSynced: boolean) => void;
  /** The same as `sync`. */
  synced: (isSynced: boolean) => void;
  /** The provider is no longer connected. There is no socket, so the argument is always null. */
  "connection-close": (event: null) => void;
  /** Changes are not being saved or loaded: a guest is refused, a disk is full, or the document was deleted. */
  "connection-error": (error: TabringError) => void;
  /** The document was deleted, and the provider has stopped. */
  deleted: (error: DocumentDeletedError) => void;
  /** The store has updates that arrived after an earlier document of this name was deleted. */
  orphaned: (orphans: OrphanedUpdates) => void;
  /** Never emitted. Lexical subscribes to it. */
  reload: (doc: never) => void;
  /** Never emitted. Lexical's type of a provider has it. Use `doc.on("update")`. */
  update: (update: never) => void;
}

type Name = keyof ProviderEvents;
type Listener = (argument: never) => void;

const NAME = oneOf(
  ...(["status", "sync", "synced", "connection-close", "connection-error"] satisfies Name[]),
  ...(["deleted", "orphaned", "reload", "update"] satisfies Name[]),
);
const NOTHING = "No listener was changed.";

export class ProviderEmitter {
  status: ProviderStatus = "disconnected";
  isSynced = false;
  readonly #listeners = new Map<Name, Map<Listener, "on" | "once">>();
  #target: { readonly status: ProviderStatus; readonly isSynced: boolean } = this;
  #isAnnouncing = false;

  set(call: "on" | "once" | "off", name: Name, listener: Listener): void {
    parseArgument(`The event of the provider's \`${call}\``, name, NAME, NOTHING);
    parseArgument(`The listener of the provider's \`${call}\``, listener, FUNCTION, NOTHING);
    const listeners = this.#listeners.get(name) ?? new Map<Listener, "on" | "once">();
    this.#listeners.set(name, listeners);
    if (call === "off") listeners.delete(listener);
    else listeners.set(listener, call);
  }

  /** Returns whether the event had a listener. */
  emit<Event extends Name>(name: Event, argument: Parameters<ProviderEvents[Event]>[0]): boolean {
    const listeners = this.#listeners.get(name);
    if (listeners === undefined || listeners.size === 0) return false;
    for (const [listener, call] of [...listeners]) {
      if (!listeners.has(listener)) continue;
      if (call === "once") listeners.delete(listener);
      callAside(() => listener(argument as never));
    }
    return true;
  }

  /** Moves to this state one event at a time, so that a listener may call `connect` or `disconnect`. */
  announce(status: ProviderStatus, isSynced: boolean): void {
    this.#target = { status, isSynced: isSynced && status === "connected" };
    if (this.#isAnnouncing) return;
    this.#isAnnouncing = true;
    while (this.status !== this.#target.status || this.isSynced !== this.#target.isSynced) this.#step();
    this.#isAnnouncing = false;
  }

  #step(): void {
    const wasConnected = this.status === "connected";
    if (wasConnected && this.isSynced !== this.#target.isSynced) {
      this.isSynced = !this.isSynced;
      this.emit("synced", this.isSynced);
      this.emit("sync", this.isSynced);
      return;
    }
    // A lost connection is announced as "disconnected" before the provider is "connecting" again.
    this.status = wasConnected ? "disconnected" : this.#target.status;
    if (wasConnected) this.emit("connection-close", null);
    this.emit("status", { status: this.status, connected: this.status === "connected" });
  }
}
