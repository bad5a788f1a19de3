/**
 * `tabring/yjs`: a Yjs provider. Each change travels by two paths. The store (`bindings/yjs/stored-document.ts`)
 * persists it and eventually delivers it to every page. A channel delivers it sooner, if the change fits into a message
 * and the message is not lost.
 *
 * A change goes through four states: unsaved, being saved, saved below quorum, and saved on a quorum.
 *
 * A guest's change can also be refused. Yjs cannot take a change back, and later changes depend on it, so it stays in
 * the page's document as unsaved. If the guest gains the right to edit, the provider saves the whole document.
 */

import { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import type { Channel, Live, Person, Store } from "./api.ts";
import { AccessError, NotReadyError } from "./base/errors.ts";
import type { Millis } from "./core/protocol/identifiers.ts";
import { FUNCTION, kind, parseArgument, parseOptions } from "./driver/arguments.ts";
import { callAside } from "./driver/request-errors.ts";
import { type ExtensionHost, extensionHost } from "./store/extension-host.ts";
import { LiveSource, warnAside } from "./store/live.ts";
import { intervalMs, trySend } from "./bindings/guest-traffic.ts";
import { throttle } from "./bindings/throttle.ts";
import { fromBase64, toBase64 } from "./bindings/yjs/base64.ts";
import { SharedAwareness } from "./bindings/yjs/shared-awareness.ts";
import { StoredDocument, reportUnexpected } from "./bindings/yjs/stored-document.ts";
import { applyUntrusted, assertValidUpdate, mergeAll } from "./bindings/yjs/updates.ts";

const SEND_MS: Millis = 25;
const SAVE_MS: Millis = 200;
/** How long a page waits for the author of a received change to store it, before the page stores the change itself. */
const ADOPT_MS: Millis = 3_000;
/** The largest update that fits into a channel message as base64. */
const SENT_BYTES_MAX = 12_000;

const NOTHING = "No provider was created.";
const NAME = kind("a string of 1 to 128 characters", (name) => typeof name === "string" && /^.{1,128}$/s.test(name));
const DOC = kind("a Y.Doc from the same copy of Yjs that Tabring imports", (doc) => doc instanceof Y.Doc);
const OPTIONS = {
  awareness: kind("an Awareness from y-protocols", (given) => given instanceof Awareness),
  onError: FUNCTION,
};

/** The options of {@link TabringProvider}. */
export interface ProviderOptions {
  /** The awareness to share. By default the provider creates one. */
  readonly awareness?: Awareness;
  /**
   * Called when a guest's changes start being refused, and when the guest loses its right to read the document. By
   * default the error is logged. The provider resumes by itself if the right returns.
   */
  readonly onError?: ((error: AccessError) => void) | undefined;
}

/**
 * Persists a Yjs document under a name in a store, and syncs its changes and awareness with other pages. Existing
 * content of the document is merged with the stored content.
 *
 * Throws an `InvalidArgumentError` if an argument is invalid, and a `NotReadyError` if the store is closed. A guest
 * gets an `AccessError` if its role may not read the document.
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
  /**
   * Resolves when the document has loaded everything that the reachable nodes have. Rejects with a `NotReadyError` if
   * the provider is destroyed or its store closes first, and with an `AccessError` if a guest is refused.
   */
  readonly synced: Promise<void>;
  /** The number of this page's changes that have not reached a quorum of nodes yet. */
  readonly unspread: Live<number>;
  readonly #count = new LiveSource(0, "live");
  readonly #store: Store;
  readonly #host: ExtensionHost;
  readonly #name: string;
  readonly #onError: (error: AccessError) => void;
  readonly #shared: SharedAwareness;
  readonly #stored: StoredDocument;
  readonly #channel: Channel<string>;
  readonly #ended = new AbortController();
  readonly #sendSoon: () => void;
  readonly #saveSoon: () => void;
  readonly #unsent: Uint8Array[] = [];
  readonly #unsaved: Uint8Array[] = [];
  /** Updates that were made elsewhere, which the store may already have. */
  readonly #foreign = new Set<Uint8Array>();
  readonly #changes = { unsaved: 0, saving: 0, belowQuorum: 0 };
  #saving: Promise<void> = Promise.resolve();
  /** Whether the document has content that was refused, and has not been saved since. */
  #hasRefused = false;
  #hasReported = false;

  constructor(store: Store, name: string, doc: Y.Doc, options?: ProviderOptions) {
    const host = extensionHost(store, "TabringProvider");
    parseArgument("The document's name", name, NAME, NOTHING);
    this.doc = parseArgument("The document", doc, DOC, NOTHING);
    const { awareness, onError } = parseOptions<ProviderOptions>("TabringProvider", options, OPTIONS, NOTHING);
    const guest = host.guest();
    const refusal = guest?.refusal("read-document", name);
    if (refusal !== undefined) throw refusal;
    const { signal: ended } = this.#ended;
    this.#store = store;
    this.#host = host;
    this.#name = name;
    this.#onError = onError ?? logRefusal;
    this.#channel = store.channel(`$yjs/${name}`);
    this.unspread = this.#count;
    this.awareness = awareness ?? new Awareness(doc);
    this.#shared = new SharedAwareness(store, `$yjs/${name}`, this.awareness, this);
    this.#sendSoon = throttle(
      host,
      () => intervalMs(host, SEND_MS),
      () => this.#send(),
    );
    this.#saveSoon = throttle(
      host,
      () => intervalMs(host, SAVE_MS),
      () => void this.flush().catch(reportUnexpected),
    );
    const before = doc.store.clients.size > 0 ? Y.encodeStateAsUpdate(doc) : undefined;
    doc.on("update", this.#onUpdate);
    doc.on("destroy", this.destroy);
    this.#channel.on((text, _, author) => this.#onReceived(text, author !== undefined), { onError: this.#onError });
    this.#stored = new StoredDocument(store, host, { name, gc: doc.gc, ended }, (...given) => this.#apply(...given));
    this.synced = this.#stored.load();
    const loaded = this.synced.catch(reportUnexpected);
    if (before !== undefined) {
      // Wait for the load, because only then is it known which of the existing content is new to the store.
      this.#saving = loaded;
      this.#onChange(before, false);
    }
    const unwatch = guest?.onChange(() => this.#saveSoon());
    this.#stored.watchRefusals(() => {
      this.#hasRefused = true;
      this.#changes.unsaved ||= 1;
      this.#show();
      this.#saveSoon();
    });
    const uncount = store.unspread.subscribe(() => this.#show());
    host.over.addEventListener("abort", this.destroy, { signal: ended });
    ended.addEventListener("abort", () => {
      uncount();
      unwatch?.();
      this.#shared.stop();
      if (awareness === undefined) this.awareness.destroy();
    });
  }

  /**
   * Resolves when all changes so far are stored on at least one node, so that they survive a reload. Changes are also
   * saved automatically, at most five times per second. Rejects with a `NotReadyError` if the store closes first,
   * and with an `AccessError` while the document has changes that this guest may not save.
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
    const retry = (error: unknown): Promise<void> => {
      if (error instanceof AccessError) return this.#save();
      throw error;
    };
    return (this.#saving = this.#saving.then(() => this.#save(), retry));
  }

  /**
   * The guest behind a client id in `awareness`, as verified by members. Undefined for a page that has the secret. Any
   * name within an awareness state is only that page's claim.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * const provider = new TabringProvider(store, "meeting", new Y.Doc());
   * for (const client of provider.awareness.getStates().keys()) console.log(provider.authorOf(client));
   * ```
   */
  authorOf(client: number): Person | undefined {
    return client === this.awareness.clientID ? this.#host.guest()?.person : this.#shared.authorOf(client);
  }

  /**
   * Stops the provider. Earlier changes are still saved as long as the store is open. This method is called
   * automatically when the document is destroyed or the store closes. Calling it again has no effect.
   *
   * ```ts
   * import * as Y from "yjs";
   *
   * new TabringProvider(store, "meeting", new Y.Doc()).destroy();
   * ```
   */
  readonly destroy = (): void => {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort(
      new NotReadyError("The provider or its store was closed. Saved changes are safe. Create a new provider."),
    );
    this.doc.off("update", this.#onUpdate);
    this.doc.off("destroy", this.destroy);
    this.#channel.close();
    if (this.#changes.unsaved === 0) this.#foreign.clear();
    void this.flush()
      .catch(reportUnexpected)
      .finally(() => this.#count.end());
  };

  readonly #onUpdate = (update: Uint8Array, origin: unknown, _: Y.Doc, { local }: Y.Transaction): void => {
    if (origin !== this) this.#onChange(update, local);
  };

  #onChange(update: Uint8Array, isLocal: boolean): void {
    if (isLocal) this.#unsaved.push(update);
    else this.#foreign.add(update);
    this.#unsent.push(update);
    this.#changes.unsaved++;
    this.#show();
    this.#sendSoon();
    this.#saveSoon();
  }

  #onReceived(text: string, isUntrusted: boolean): void {
    let update: Uint8Array;
    try {
      update = fromBase64(text);
      assertValidUpdate(update);
    } catch (error) {
      return warnAside(`$yjs/${this.#name}: one message`, error);
    }
    // Adopting an update that cannot be applied would make it part of this page's own piece.
    if (!this.#apply([update], isUntrusted)) return;
    if (this.#foreign.size === 0) this.#adoptLater([update]);
    this.#foreign.add(update);
  }

  /** Saves these updates later if the store still lacks them, because their author may close its page before saving. */
  #adoptLater(updates: readonly Uint8Array[]): void {
    this.#host.after(ADOPT_MS, () => {
      const waiting = updates.filter((update) => this.#foreign.has(update));
      if (waiting.length === 0) return;
      if (this.#stored.lacking(waiting).length > 0) return this.#saveSoon();
      for (const update of waiting) this.#foreign.delete(update);
      this.#adoptLater([...this.#foreign]);
    });
  }

  /** Returns false if applying a guest's update has failed. */
  #apply(updates: readonly Uint8Array[], isUntrusted: boolean): boolean {
    if (this.#ended.signal.aborted) return true;
    if (isUntrusted) return applyUntrusted(this.doc, updates, `$yjs/${this.#name}`, this);
    // The document's observers run within this call, and may throw.
    callAside(() => Y.applyUpdate(this.doc, mergeAll(updates), this));
    return true;
  }

  #send(): void {
    const update = mergeAll(this.#unsent.splice(0));
    if (update.length > SENT_BYTES_MAX || this.#ended.signal.aborted) return;
    // A change that exceeds a guest's limits arrives through the store, and saving reports a missing right.
    trySend(() => this.#channel.send(toBase64(update)));
  }

  async #save(): Promise<void> {
    const changes = this.#changes;
    // A local change may depend on an update that arrived only by channel, and could never be applied without it.
    const updates = [...this.#stored.lacking([...this.#foreign]), ...this.#unsaved.splice(0)];
    this.#foreign.clear();
    changes.saving = changes.unsaved;
    changes.unsaved = 0;
    const reached = await this.#add(updates).catch((error: unknown) => {
      if (error instanceof AccessError) this.#onRefused(error);
      throw error;
    });
    if (!reached) changes.belowQuorum += changes.saving;
    changes.saving = 0;
    this.#show();
  }

  /** Returns whether a quorum has the updates. */
  async #add(updates: readonly Uint8Array[]): Promise<boolean> {
    const isWhole = this.#hasRefused;
    if (updates.length === 0 && !isWhole) return true;
    const refusal = this.#host.guest()?.refusal("write-document", this.#name);
    // A reader leaves the changes that it has only received to the pages that may save them.
    if (refusal !== undefined && !isWhole && this.#changes.saving === 0) return true;
    if (refusal !== undefined) throw refusal;
    this.#hasRefused = false;
    const stored = this.#stored;
    const reached = await (isWhole ? stored.addWhole(Y.encodeStateAsUpdate(this.doc)) : stored.add(mergeAll(updates)));
    this.#hasReported = false;
    return reached;
  }

  #onRefused(error: AccessError): void {
    this.#changes.unsaved += this.#changes.saving;
    this.#changes.saving = 0;
    this.#hasRefused = true;
    if (!this.#hasReported) callAside(() => this.#onError(error));
    this.#hasReported = true;
  }

  #show(): void {
    const changes = this.#changes;
    if (this.#store.unspread.current === 0) changes.belowQuorum = 0;
    this.#count.set(changes.unsaved + changes.saving + changes.belowQuorum);
  }
}

function logRefusal(error: AccessError): void {
  // oxlint-disable-next-line no-console -- Without `onError`, a document would stop syncing for no visible reason.
  console.warn(`Tabring: a document is not being synced. ${String(error)}`);
}
