/** The Yjs provider, which connects a document to its stored copy, its channel and its awareness. */

import { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import type { Live, Person, Store } from "../../api.ts";
import { AccessError, NotReadyError, OutboxFullError, type TabringError } from "../../../base/errors.ts";
import { FLAG, FUNCTION, kind, parseArgument, parseOptions } from "../../../host/driver/arguments.ts";
import { callAside } from "../../../host/driver/request-errors.ts";
import { type ExtensionHost, extensionHost } from "../../store/extension-host.ts";
import type { DocumentDeletedError } from "./deletion.ts";
import type { OrphanedUpdates } from "./orphans.ts";
import { isLinked } from "../is-linked.ts";
import { PendingChanges, storeClosedError } from "./pending-changes.ts";
import { NAME } from "./pieces.ts";
import { ProviderEmitter, type ProviderEvents, type ProviderStatus } from "./provider-events.ts";
import { reportUnexpected } from "./retries.ts";
import { SharedAwareness } from "./shared-awareness.ts";
import { StoredDocument } from "./stored-document.ts";
import { UpdateChannel } from "./update-channel.ts";
import { applyUntrusted, mergeAll } from "./updates.ts";

const NOTHING = "No provider was created.";
const DOC = kind("a Y.Doc from the same copy of Yjs that Tabring imports", (doc) => doc instanceof Y.Doc);
const OPTIONS = {
  awareness: kind("an Awareness from y-protocols", (given) => given instanceof Awareness),
  connect: FLAG,
  onError: FUNCTION,
};

/** The options of {@link TabringProvider}. */
export interface ProviderOptions {
  /** The awareness to share. By default the provider creates one. */
  readonly awareness?: Awareness;
  /** Pass false to load, save and share nothing until `connect()` is called. The default is true. */
  readonly connect?: boolean | undefined;
  /**
   * Called when a guest's changes start being refused, and when the guest loses its right to read the document. The
   * provider resumes by itself if the right returns. The event `connection-error` reports these errors and all others.
   * An error that neither receives is logged.
   *
   * A refused edit stays in the page's `Y.Doc` and counts in `unspread`. Refused offline edits are also listed in
   * `store.refusedWrites`; after a reload, use `retry` to send them again.
   */
  readonly onError?: ((error: AccessError) => void) | undefined;
}

/** The providers of each `Y.Doc` that have stopped, but still count its edits as unsaved. */
const stopped = new WeakMap<Y.Doc, Set<TabringProvider>>();

/** What exists only between `connect` and `disconnect`. */
interface Connection {
  readonly awareness: SharedAwareness;
  readonly channel: UpdateChannel;
  readonly closed: AbortController;
}

/**
 * Persists a Yjs document under a name in a store, and syncs its changes and awareness with other pages. Existing
 * content of the document is merged with the stored content.
 *
 * Throws an `InvalidArgumentError` if an argument is invalid, and a `NotReadyError` if the store is closed. A guest
 * gets an `AccessError` if its role may not read the document.
 *
 * A change is on the device at once, is sent to open pages within 25 ms, and starts being stored within 200 ms. If its
 * page closes before that, a page that received it saves it. A light client without a cache keeps changes in memory
 * until a member responds.
 *
 * Of what other providers of the `Y.Doc` load, only the changes that the store lacks are saved, after about 3 seconds
 * in which their author can do so. Two providers with the same store, name and `Y.Doc` save each change once.
 *
 * Limits:
 * - A page holds two copies of the document, plus its stored pieces. A subdocument needs its own provider.
 * - Each provider of a guest takes one of its role's `follows`. Beyond that limit, it reports an error and waits.
 * - Compaction leaves about one tombstone per session or 8 KiB of updates. Until it runs, content can be stored twice.
 *   If a page closes during a save, some parts of a large piece may stay unused.
 * - If a restored server has lost a change, a page that still has it saves it again. Otherwise the changes that depend
 *   on it stay stored but hidden.
 * - For snapshots of earlier versions, every page must use `new Y.Doc({ gc: false })`.
 * - An awareness state is limited to 11 kB. A guest stores a document in up to 9,999 parts of its `valueBytes`.
 *
 * ```ts
 * import * as Y from "yjs";
 *
 * const doc = new Y.Doc();
 * const provider = new TabringProvider(store, "meeting", doc);
 * await provider.synced;
 * doc.getText("body").insert(0, "Agenda\n");
 * ```
 */
export class TabringProvider {
  /** The document that this provider syncs. */
  readonly doc: Y.Doc;
  /** Cursors and names, for an editor binding. It is the instance you passed, or else one created by the provider. */
  readonly awareness: Awareness;
  /** The document's name in the store. */
  readonly name: string;
  /**
   * Resolves when the document has first loaded everything that the reachable nodes have. If this device lacks the
   * document, the provider waits up to 30 seconds for a link that is being made. Offline, the promise resolves with
   * what the device has, so **treat an empty document as new only if `isSynced` is true**.
   *
   * Rejects with a `NotReadyError` if the provider is destroyed or its store closes first, with an `AccessError` if a
   * guest is refused, and with a `DocumentDeletedError` if this device's copy turns out to be deleted.
   *
   * In y-websocket, `synced` is a boolean. That boolean is `isSynced` here.
   */
  readonly synced: Promise<void>;
  /** Like `synced`, but resolves with the provider, as in y-indexeddb. */
  readonly whenSynced: Promise<this>;
  /**
   * The number of this page's changes that have not reached a quorum of nodes yet. It includes the edits that are made
   * while the provider is disconnected, or after its store has closed. Edits that an earlier page or provider has left
   * in the outbox count as one.
   */
  readonly unspread: Live<number>;
  readonly #store: Store;
  readonly #host: ExtensionHost;
  readonly #onError: ProviderOptions["onError"];
  readonly #events = new ProviderEmitter();
  readonly #stored: StoredDocument;
  readonly #pending: PendingChanges;
  readonly #ended = new AbortController();
  #firstLoad!: { readonly resolve: () => void; readonly reject: (error: unknown) => void };
  #connection: Connection | undefined;
  /** A provider whose store has closed is "abandoned". It saves nothing, but reports the edits that follow. */
  #state: "open" | "abandoned" | "destroyed" = "open";
  #hasReportedClosing = false;
  /** Whether the update that this provider is applying may release updates that waited for it. */
  #mayRelease = false;

  constructor(store: Store, name: string, doc: Y.Doc, options?: ProviderOptions) {
    const host = extensionHost(store, "TabringProvider");
    this.name = parseArgument("The document's name", name, NAME, NOTHING);
    this.doc = parseArgument("The document", doc, DOC, NOTHING);
    const { awareness, connect, onError } = parseOptions<ProviderOptions>("TabringProvider", options, OPTIONS, NOTHING);
    const { signal: ended } = this.#ended;
    this.#store = store;
    this.#host = host;
    this.#onError = onError;
    this.#assertUsable();
    this.synced = new Promise((resolve, reject) => (this.#firstLoad = { resolve, reject }));
    this.whenSynced = this.synced.then(() => this);
    // Awaiting these promises is optional, so their rejections must not count as unhandled.
    this.whenSynced.catch(reportUnexpected);
    this.#stored = new StoredDocument(
      store,
      host,
      { name, gc: doc.gc },
      {
        onUpdates: (updates, isUntrusted) => void this.#apply(updates, isUntrusted),
        onProgress: () => {
          this.#pending.review();
          this.#announceSoon();
        },
        onLost: (update) => this.#pending.add(update, "heard"),
        onDeleted: (error) => this.#onDeleted(error),
        onOrphans: (orphans) => this.#onOrphans(orphans),
        onStuck: (error) => {
          // The drafts may take the room that the save needs.
          if (error instanceof OutboxFullError) this.#pending.drafts.withdrawTaken();
          this.#report(error);
        },
      },
    );
    this.#pending = new PendingChanges(store, host, {
      name,
      doc,
      stored: this.#stored,
      ended,
      onRefused: this.#report,
    });
    this.unspread = this.#pending.count;
    this.awareness = awareness ?? new Awareness(doc);
    if (awareness === undefined) ended.addEventListener("abort", () => this.awareness.destroy());
    if (doc.store.clients.size > 0) this.#pending.add(Y.encodeStateAsUpdate(doc), "import");
    doc.on("update", this.#onUpdate);
    doc.on("destroy", this.destroy);
    host.over.addEventListener("abort", () => this.#stop("abandoned"), { signal: ended });
    // This provider saves what its predecessors could not.
    for (const other of stopped.get(doc) ?? []) if (other.name === this.name) other.destroy();
    try {
      if (connect !== false) this.connect();
    } catch (error) {
      this.destroy();
      throw error;
    }
  }

  /** Whether the provider exchanges changes with the cluster. The event `status` reports each change. */
  get status(): ProviderStatus {
    return this.#events.status;
  }

  /** Whether `status` is "connected". */
  get connected(): boolean {
    return this.status === "connected";
  }

  /** The name that y-websocket has for `connected`. */
  get wsconnected(): boolean {
    return this.connected;
  }

  /** Whether `status` is "connecting", as in y-websocket. */
  get wsconnecting(): boolean {
    return this.status === "connecting";
  }

  /** True from `connect()` until `disconnect()`, even while the store is offline. */
  get shouldConnect(): boolean {
    return this.#connection !== undefined;
  }

  /** Whether the provider is connected and has loaded all stored changes. The event `sync` reports each change. */
  get isSynced(): boolean {
    return this.#events.isSynced;
  }

  /**
   * Adds a listener for one of the {@link ProviderEvents}. Throws an `InvalidArgumentError` for an unknown event.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * const provider = new TabringProvider(store, "meeting", new Y.Doc());
   * provider.on("status", ({ status }) => console.log(status));
   * ```
   */
  on<Name extends keyof ProviderEvents>(name: Name, listener: ProviderEvents[Name]): void {
    this.#events.set("on", name, listener);
  }

  /**
   * Adds a listener that is removed before its first call.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * const provider = new TabringProvider(store, "meeting", new Y.Doc());
   * provider.once("sync", () => console.log(provider.doc.getText("body").length));
   * ```
   */
  once<Name extends keyof ProviderEvents>(name: Name, listener: ProviderEvents[Name]): void {
    this.#events.set("once", name, listener);
  }

  /**
   * Removes a listener that was added with `on` or `once`.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * const provider = new TabringProvider(store, "meeting", new Y.Doc());
   * provider.on("sync", console.log);
   * provider.off("sync", console.log);
   * ```
   */
  off<Name extends keyof ProviderEvents>(name: Name, listener: ProviderEvents[Name]): void {
    this.#events.set("off", name, listener);
  }

  /**
   * Starts or resumes syncing, and merges the changes that both sides have made meanwhile. Does nothing if
   * `shouldConnect` is already true. Throws a `NotReadyError` after `destroy`, a `DocumentDeletedError` after the event
   * `deleted`, and an `AccessError` if this guest may not read the document.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * new TabringProvider(store, "meeting", new Y.Doc(), { connect: false }).connect();
   * ```
   */
  readonly connect = (): void => {
    if (this.#connection !== undefined) return;
    this.#stored.assertExists();
    this.#assertUsable();
    const [store, host, { name }] = [this.#store, this.#host, this];
    const awareness = SharedAwareness.join(this.awareness, { store, host, room: `$yjs/${name}`, origin: this });
    const channel = new UpdateChannel(store, host, {
      name,
      generation: () => this.#stored.generation,
      onUpdate: (update, isUntrusted) => {
        // Adopting an update that cannot be applied would make it part of this page's own piece.
        if (this.#apply([update], isUntrusted)) this.#pending.add(update, "heard");
      },
      onError: this.#report,
    });
    const closed = new AbortController();
    const { signal } = closed;
    this.#connection = { awareness, channel, closed };
    store.on("status", this.#announceSoon, { signal });
    const unwatch = host.guest()?.onChange(this.#announceSoon);
    signal.addEventListener("abort", () => unwatch?.());
    this.#stored.follow(signal).then(this.#firstLoad.resolve, (error: unknown) => {
      if (!signal.aborted) this.#firstLoad.reject(error);
    });
    // Loading calls the document's observers, which may have disconnected the provider.
    if (signal.aborted) return;
    this.#pending.resume();
    if (!signal.aborted) this.#events.announce("connecting", false);
    this.#announceSoon();
  };

  /**
   * Stops sending and receiving, and withdraws this page's awareness state. Earlier changes are still saved. Later
   * changes exist only in the `Y.Doc` until `connect()`, so a reload loses them. The store itself stays connected.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * new TabringProvider(store, "meeting", new Y.Doc()).disconnect();
   * ```
   */
  readonly disconnect = (): void => {
    const connection = this.#connection;
    if (connection === undefined) return;
    this.#connection = undefined;
    connection.closed.abort(new NotReadyError("The provider was disconnected."));
    connection.channel.close();
    this.#pending.pause();
    connection.awareness.leave(this);
    if (!this.shouldConnect) this.#events.announce("disconnected", false);
  };

  /**
   * Resolves when all changes so far are stored on at least one node or, offline, in the outbox. Without this call, a
   * change goes to the device's disk at once, and to the nodes at most five times per second. Rejects with a
   * `NotReadyError` if changes wait for `connect()`, were made after `destroy()`, or have not reached a quorum when the
   * store has closed. Rejects with an `AccessError` while the document has changes that this guest may not save, and
   * with a `DocumentDeletedError` if the document was deleted.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * const provider = new TabringProvider(store, "meeting", new Y.Doc());
   * provider.doc.getText("body").insert(0, "Minutes\n");
   * await provider.flush();
   * ```
   */
  flush(): Promise<void> {
    const flushed = this.#pending.flush();
    // A caller may start a save without waiting for it. The events report why it failed.
    flushed.catch(() => undefined);
    return flushed;
  }

  /**
   * The guest behind a client id in `awareness`, as verified by members. Undefined for a page that has the secret. Any
   * name within an awareness state is only that page's claim.
   *
   * A guest that claims a client id which is in use appears under another id, so identify people by this function.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * const provider = new TabringProvider(store, "meeting", new Y.Doc());
   * for (const client of provider.awareness.getStates().keys()) console.log(provider.authorOf(client));
   * ```
   */
  authorOf(client: number): Person | undefined {
    if (client === this.awareness.clientID) return this.#host.guest()?.person;
    return this.#connection?.awareness.authorOf(client);
  }

  /**
   * Stops the provider. Changes that were made while it was connected are still saved as long as the store is open.
   * Edits that wait for `connect()` are not, which `connection-error` reports. This method is called automatically when
   * the document is destroyed. Calling it again has no effect.
   *
   * The provider also stops when its store closes, for example after a sign-out in another tab. Until this method is
   * called, it then counts further edits in `unspread`, and reports the first of them with `connection-error`.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * new TabringProvider(store, "meeting", new Y.Doc()).destroy();
   * ```
   */
  readonly destroy = (): void => this.#stop("destroyed");

  #stop(state: "abandoned" | "destroyed"): void {
    const [before, { doc }] = [this.#state, this];
    if (before === "destroyed") return;
    this.#state = state;
    if (state === "abandoned") stopped.set(doc, (stopped.get(doc) ?? new Set()).add(this));
    else {
      stopped.get(doc)?.delete(this);
      doc.off("update", this.#onUpdate);
      doc.off("destroy", this.destroy);
      this.#pending.noteLastChange();
    }
    if (before !== "open") return;
    this.#firstLoad.reject(closedError());
    this.disconnect();
    this.#ended.abort();
    if (state === "abandoned") void this.#pending.settled().then(() => this.#reportClosing());
    else if (this.#pending.hasHeldEdits && this.#stored.deleted === undefined)
      this.#report(
        new NotReadyError(
          "The provider was destroyed while it was disconnected, so the edits since then were not saved. They are " +
            "still in the Y.Doc. Create a new provider for it to save them.",
        ),
      );
  }

  /** Edits that were saved before the store closed are in its outbox, unless a sign-out has deleted that. */
  #reportClosing(): void {
    const isAtRisk = this.#store.status.signedOut === true ? this.unspread.current > 0 : this.#pending.hasHeldEdits;
    if (!isAtRisk || this.#hasReportedClosing || this.#state !== "abandoned" || this.#stored.deleted) return;
    this.#hasReportedClosing = true;
    this.#report(storeClosedError(this.#store));
  }

  #assertUsable(): void {
    if (this.#state !== "open" || this.#host.over.aborted) throw closedError();
    const refusal = this.#host.guest()?.refusal("read-document", this.name);
    if (refusal !== undefined) throw refusal;
  }

  readonly #onUpdate = (update: Uint8Array, origin: unknown, _: Y.Doc, { local }: Y.Transaction): void => {
    if (origin === this) {
      // Another provider's update that lacked its dependencies takes effect within the transaction that brings them.
      if (this.#mayRelease) this.#pending.add(update, "heard");
      return;
    }
    // A second provider for this name has loaded or received the update, so it is neither sent nor counted again.
    if (origin instanceof TabringProvider && origin.#host === this.#host && origin.name === this.name)
      return this.#pending.add(update, "heard");
    // By convention, a provider passes itself or its connection as the origin.
    const source = local ? "edit" : typeof origin === "object" && origin !== null ? "relayed" : "import";
    if (this.#connection !== undefined)
      for (const news of local ? [update] : this.#stored.lacking([update])) this.#connection.channel.send(news);
    this.#pending.add(update, source);
    if (this.#state === "abandoned") this.#reportClosing();
  };

  /** Returns false if the updates were not applied, or if applying a guest's update has failed. */
  #apply(updates: readonly Uint8Array[], isUntrusted: boolean): boolean {
    if (this.#connection === undefined) return false;
    this.#mayRelease = (this.doc.store.pendingStructs ?? this.doc.store.pendingDs) !== null;
    if (isUntrusted) return applyUntrusted(this.doc, updates, `$yjs/${this.name}`, this);
    // The document's observers run within this call, and may throw.
    callAside(() => Y.applyUpdate(this.doc, mergeAll(updates), this));
    return true;
  }

  /** Waits for a microtask, so that listeners which are added right after the constructor miss nothing. */
  readonly #announceSoon = (): void =>
    queueMicrotask(() => {
      if (this.#connection === undefined) return;
      const { status } = this.#store;
      const isServed = status.state !== "starting" && status.state !== "waiting" && status.state !== "closed";
      const mayRead = this.#host.guest()?.refusal("read-document", this.name) === undefined && !this.#stored.isRefused;
      // A list is complete a moment before the status says that the other devices have closed.
      const isConnected = (isLinked(status) || this.#stored.isCurrent) && isServed && mayRead;
      this.#events.announce(isConnected ? "connected" : "connecting", this.#stored.isCurrent);
    });

  #onDeleted(error: DocumentDeletedError): void {
    this.#firstLoad.reject(error);
    this.disconnect();
    this.#pending.drafts.withdrawWaiting();
    // The application is told here and has these edits in its Y.Doc, so they need not stay in the store as orphans.
    void this.#pending
      .settled()
      .then(() => this.#stored.withdraw())
      .catch(reportUnexpected);
    // A cached copy can be found deleted within the constructor, before any listener has been added.
    queueMicrotask(() => this.#report(error, this.#events.emit("deleted", error)));
  }

  #onOrphans(orphans: OrphanedUpdates): void {
    if (this.#events.emit("orphaned", orphans)) return;
    warn(
      `the store has edits of the document ${JSON.stringify(this.name)} that arrived after it was deleted. They are ` +
        "kept but not shown. Listen to the provider's event `orphaned` to apply or discard them.",
    );
  }

  readonly #report = (error: TabringError, isHandled = false): void => {
    const onError = this.#onError;
    const isForOption = onError !== undefined && error instanceof AccessError;
    if (isForOption) callAside(() => onError(error));
    if (!this.#events.emit("connection-error", error) && !isForOption && !isHandled)
      warn(`a document is not being synced. ${String(error)}`);
  };
}

function closedError(): NotReadyError {
  return new NotReadyError("The provider or its store was closed. Saved changes are safe. Create a new provider.");
}

function warn(text: string): void {
  // oxlint-disable-next-line no-console -- Without a listener, edits would go missing for no visible reason.
  console.warn(`Tabring: ${text}`);
}
