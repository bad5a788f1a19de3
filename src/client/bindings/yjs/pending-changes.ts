/**
 * Decides when the changes of a document are saved. A change goes through four states: unsaved, being saved, saved
 * below quorum, and saved on a quorum. While the provider is disconnected, new changes are held before the first state.
 * In the first two states, a draft (`drafts.ts`) keeps the change on the device.
 *
 * A guest's change can also be refused. Yjs cannot take a change back, and later changes depend on it, so it stays in
 * the page's document as unsaved. When the guest gains the right to edit, or a limit may have passed, the whole
 * document is saved.
 */

import * as Y from "yjs";
import type { Store } from "../../api.ts";
import { AccessError, NotReadyError } from "../../../base/errors.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ExtensionHost } from "../../store/extension-host.ts";
import { LiveSource } from "../../values/live.ts";
import { intervalMs } from "../guest-traffic.ts";
import { throttle } from "../throttle.ts";
import { Drafts } from "./drafts.ts";
import { prefixOf } from "./pieces.ts";
import { reportUnexpected } from "./retries.ts";
import type { StoredDocument } from "./stored-document.ts";
import { Twins } from "./twins.ts";
import { mergeAll } from "./updates.ts";

const SAVE_MS: Millis = 200;
/** How long a page waits for the author of a received change to store it, before the page stores the change itself. */
const ADOPT_MS: Millis = 3_000;
/** The pause after a refusal that may pass, such as a full quota. It doubles with each further one. */
const REFUSED_MS: Millis = 2_000;
const REFUSED_MS_MAX: Millis = 60_000;
/** Beyond this number, the held updates of one source are merged into one. */
const HELD_MAX = 1_024;

/**
 * Where a change comes from. The store may already have any change that is not an "edit".
 *
 * - "edit": it was made in this page.
 * - "import": the application applied it, or the document had it before the provider was created.
 * - "relayed": another provider applied it. Every page with that provider gets it, and its author usually saves it.
 * - "heard": it came through this provider's channel. It is like "relayed", but is not counted as this page's change.
 */
export type Source = "edit" | "import" | "relayed" | "heard";

interface Subject {
  readonly name: string;
  readonly doc: Y.Doc;
  readonly stored: StoredDocument;
  readonly ended: AbortSignal;
  readonly onRefused: (error: AccessError) => void;
}

export class PendingChanges {
  readonly count = new LiveSource(0, "live");
  readonly drafts: Drafts;
  readonly #store: Store;
  readonly #host: ExtensionHost;
  readonly #subject: Subject;
  readonly #twins: Twins;
  readonly #saveSoon: () => void;
  readonly #edits: Uint8Array[] = [];
  /** Updates that were made elsewhere, until the store has them. */
  readonly #foreign = new Map<Uint8Array, Source>();
  readonly #drafted = new WeakSet<Uint8Array>();
  readonly #held = new Map<Source, { updates: Uint8Array[]; count: number }>();
  readonly #undrafted: Uint8Array[] = [];
  readonly #changes = { unsaved: 0, saving: 0, belowQuorum: 0 };
  #saving: Promise<void> = Promise.resolve();
  #isPaused = true;
  #connections = 0;
  #cancelAdoption: (() => void) | undefined;
  /** Whether the document has content that was refused, and has not been saved since. */
  #hasRefused = false;
  /** Whether the last save has failed because the guest could not load the document. */
  #lacksLoad = false;
  /** The number of saves in a row that were refused. */
  #refusals = 0;
  #cancelRetry: (() => void) | undefined;
  #hasLaterEdits: (() => boolean) | undefined;
  #isCounted = false;
  #uncount: (() => void) | undefined;

  constructor(store: Store, host: ExtensionHost, subject: Subject) {
    this.#store = store;
    this.#host = host;
    this.#subject = subject;
    this.drafts = new Drafts((update, until) => subject.stored.draft(update, until));
    this.#twins = Twins.join(host, subject.name, subject.doc, subject.stored);
    this.#saveSoon = throttle(
      host,
      () => intervalMs(host, SAVE_MS),
      () => void (this.#isPaused || this.#enqueue().catch(reportUnexpected)),
    );
    const unwatch = host.guest()?.onChange(() => this.#saveSoon());
    subject.stored.watchRefusals(() => {
      this.#hasRefused = true;
      this.#changes.unsaved ||= 1;
      this.#show();
      this.#saveSoon();
    }, subject.ended);
    // What an earlier page or provider has left in the outbox is in this document too, and is only on the device.
    const prefix = `$yjs/${prefixOf(subject.name)}`;
    if ([...host.files().device.outbox.keys()].some((key) => key.startsWith(prefix))) this.#changes.belowQuorum = 1;
    const uncount = store.unspread.subscribe(() => this.#show());
    subject.ended.addEventListener("abort", () => {
      uncount();
      unwatch?.();
      this.#countUndrafted(false);
      void this.settled().then(() => {
        this.#twins.leave(subject.stored);
        this.count.end();
      });
    });
  }

  /** Whether this page has edited the document since saving was paused. */
  get hasHeldEdits(): boolean {
    return this.#held.has("edit");
  }

  add(update: Uint8Array, source: Source): void {
    if (this.#isPaused) this.#hold(update, source);
    else this.#accept(update, source, 1);
    this.#show();
  }

  /** Called when the provider stops listening to the document, so that `flush` can still tell of later edits. */
  noteLastChange(): void {
    this.#hasLaterEdits = watchForEdit(this.#subject.doc);
  }

  /** Saves the changes so far, and holds all later ones until `resume`. */
  pause(): void {
    if (this.#isPaused) return;
    this.#isPaused = true;
    this.#cancelAdoption?.();
    this.#cancelAdoption = undefined;
    if (this.#changes.unsaved + this.#relayed > 0) void this.#enqueue().catch(reportUnexpected);
  }

  resume(): void {
    this.#isPaused = false;
    this.#connections++;
    for (const [source, { updates, count }] of this.#held)
      this.#accept(mergeAll(updates), source, source === "edit" ? count : 1);
    this.#held.clear();
    this.#adoptLater();
    if (this.#hasRefused) this.#saveSoon();
    this.#show();
  }

  /** Forgets the foreign updates that the store has by now. */
  review(): void {
    const { stored } = this.#subject;
    for (const [update, source] of this.#foreign)
      if (stored.lacking([update]).length === 0) {
        this.#foreign.delete(update);
        if (source === "import") this.#changes.unsaved--;
      }
    if (this.#changes.unsaved === 0) this.drafts.withdrawWaiting();
    if (this.#lacksLoad && stored.isLoaded) this.#saveSoon();
    this.#show();
  }

  async flush(): Promise<void> {
    const { stored, ended } = this.#subject;
    const isHolding = this.#held.size > 0 || this.#hasLaterEdits?.() === true;
    // While paused, nobody watches the store, so the updates that were only heard would be stored a second time.
    await (this.#isPaused && !this.#hasRefused && !this.#lacksLoad ? this.#saving : this.#enqueue());
    stored.assertExists();
    if (this.#host.over.aborted && this.count.current > 0) throw storeClosedError(this.#store);
    if (!isHolding) return;
    throw new NotReadyError(
      `The provider is ${ended.aborted ? "destroyed" : "disconnected"}, so its latest changes were not saved. They ` +
        `are still in the Y.Doc. ${ended.aborted ? "Create a new provider for it" : "Call connect()"} to save them.`,
    );
  }

  /** Resolves when the saves that have been started are over, however they end. */
  settled(): Promise<void> {
    return this.#saving.catch(() => undefined);
  }

  get #relayed(): number {
    let count = 0;
    for (const source of this.#foreign.values()) if (source === "relayed") count++;
    return count;
  }

  #hold(update: Uint8Array, source: Source): void {
    if (source !== "edit" && this.#subject.stored.lacking([update]).length === 0) return;
    const held = this.#held.get(source) ?? { updates: [], count: 0 };
    this.#held.set(source, held);
    held.count++;
    if (held.updates.push(update) > HELD_MAX) held.updates = [mergeAll(held.updates)];
  }

  #accept(update: Uint8Array, source: Source, count: number): void {
    if (source === "edit") this.#edits.push(update);
    else if (this.#subject.stored.lacking([update]).length > 0) this.#foreign.set(update, source);
    else return;
    if (source === "relayed" || source === "heard") return this.#adoptLater();
    this.#changes.unsaved += count;
    this.#draft(source === "edit" ? [update] : []);
    this.#saveSoon();
  }

  /** The draft includes the foreign updates that the store lacks, because the edits may depend on them. */
  #draft(edits: readonly Uint8Array[]): void {
    const { name, stored } = this.#subject;
    const guest = this.#host.guest();
    if (guest?.refusal("write-document", name) !== undefined) return;
    // Another user may have made these edits, or there is no outbox yet. The next save includes them.
    this.#undrafted.push(...edits);
    if (guest?.doubt?.isHolding === true || guest?.lacksOutbox === true) return;
    const foreign = [...this.#foreign.keys()].filter((update) => !this.#drafted.has(update));
    for (const update of foreign) this.#drafted.add(update);
    this.drafts.add([...stored.lacking(foreign), ...this.#undrafted.splice(0)]);
  }

  /** Saves the foreign updates later if the store still lacks them, because their author may close its page first. */
  #adoptLater(): void {
    if (this.#cancelAdoption !== undefined || this.#foreign.size === 0) return;
    const waiting = [...this.#foreign.keys()];
    // The random part lets one page store an update before the other pages that have it decide to.
    const waitMs = ADOPT_MS + 3 * Number.parseInt(this.#host.randomHex(1), 16);
    this.#cancelAdoption = this.#host.after(waitMs, () => {
      this.#cancelAdoption = undefined;
      if (waiting.some((update) => this.#foreign.has(update))) this.#saveSoon();
      else this.#adoptLater();
    });
  }

  #enqueue(): Promise<void> {
    const retry = (error: unknown): Promise<void> => {
      if (error instanceof AccessError) return this.#save();
      throw error;
    };
    return (this.#saving = this.#saving.then(() => this.#save(), retry));
  }

  async #save(): Promise<void> {
    const [changes, { stored }] = [this.#changes, this.#subject];
    try {
      this.#lacksLoad = this.#needsLoad;
      if (this.#lacksLoad) await stored.loaded();
      this.#lacksLoad = false;
      stored.assertExists();
      // A local change may depend on an update that the store lacks, and could never be applied without it.
      const updates = [...stored.lacking([...this.#foreign.keys()]), ...this.#edits.splice(0)];
      changes.saving = changes.unsaved + this.#relayed;
      changes.unsaved = 0;
      this.#foreign.clear();
      this.#undrafted.length = 0;
      this.drafts.take();
      const reached = await this.#write(updates);
      stored.assertExists();
      if (!reached) changes.belowQuorum += changes.saving;
    } catch (error) {
      changes.unsaved += changes.saving;
      if (error instanceof AccessError) this.#onRefused(error);
      throw error;
    } finally {
      changes.saving = 0;
      this.drafts.withdrawTaken();
      this.#show();
    }
  }

  /**
   * Only a load shows which foreign updates are new to the store, and whether the document was deleted. Edits of a
   * cached copy do not wait for the first load, because it takes seconds on a device that is offline.
   */
  get #needsLoad(): boolean {
    const { isLoaded, generation } = this.#subject.stored;
    if (isLoaded || (this.#edits.length + this.#foreign.size === 0 && !this.#hasRefused)) return false;
    return generation === undefined || this.#foreign.size > 0 || this.#connections > 1;
  }

  /** Returns whether a quorum has the updates. */
  async #write(updates: readonly Uint8Array[]): Promise<boolean> {
    const { name, doc, stored } = this.#subject;
    const isWhole = this.#hasRefused;
    if (updates.length === 0 && !isWhole) return true;
    const refusal = this.#host.guest()?.refusal("write-document", name);
    // A reader leaves the changes that it has only received to the pages that may save them.
    if (refusal !== undefined && !isWhole && this.#changes.saving === 0) return true;
    if (refusal !== undefined) throw refusal;
    // The whole document would include the held changes, so it waits for `resume`.
    if (isWhole && this.#held.size > 0) {
      this.#changes.unsaved += this.#changes.saving;
      this.#changes.saving = 0;
      return true;
    }
    this.#hasRefused = false;
    const reached = await (isWhole
      ? stored.addWhole(Y.encodeStateAsUpdate(doc))
      : this.#twins.add(stored, mergeAll(updates)));
    this.#refusals = 0;
    return reached;
  }

  #onRefused(error: AccessError): void {
    // A save that could not load the document has not taken its changes, so they need no save of the whole document.
    this.#hasRefused ||= !this.#lacksLoad;
    this.#cancelRetry?.();
    // The guest is told of new rights, but not when a limit has passed.
    if (error.reason !== "rights" && error.reason !== "invalid")
      this.#cancelRetry = this.#host.after(Math.min(REFUSED_MS * 2 ** this.#refusals, REFUSED_MS_MAX), () => {
        const isDue = this.#hasRefused ? !this.#isPaused : this.#lacksLoad;
        if (isDue && !this.#host.over.aborted) void this.#enqueue().catch(reportUnexpected);
      });
    if (this.#refusals++ === 0) this.#subject.onRefused(error);
  }

  #show(): void {
    const changes = this.#changes;
    // A store that closes may empty its outbox without sending it.
    const isDelivered = () => this.#store.unspread.current === 0 && this.#store.status.state !== "closed";
    if (changes.belowQuorum > 0 && isDelivered() && this.#subject.stored.deleted === undefined) changes.belowQuorum = 0;
    const held = [...this.#held.values()].reduce((sum, { count }) => sum + count, 0);
    this.count.set(held + changes.unsaved + this.#relayed + changes.saving + changes.belowQuorum);
    this.#countUndrafted(changes.unsaved + changes.saving > 0);
  }

  /** `unspread` must count the edits of a guest that has no draft of them. Counting calls `#show` again. */
  #countUndrafted(hasEdits: boolean): void {
    const guest = this.#host.guest();
    const lacksDraft = guest !== undefined && (guest.lacksOutbox || this.#undrafted.length > 0);
    const isCounted = hasEdits && lacksDraft && !this.#hasRefused && !this.#subject.ended.aborted;
    if (isCounted === this.#isCounted) return;
    this.#isCounted = isCounted;
    if (isCounted) this.#uncount = this.#host.files().device.outbox.countCall();
    else this.#uncount?.();
  }
}

export function storeClosedError({ status }: Store): NotReadyError {
  return new NotReadyError(
    `The provider's store is closed, so the latest changes of the document are not saved. ${status.reason} ` +
      "The changes are still in the Y.Doc. To save them, open the store again and create a new provider for it.",
  );
}

/** The listener holds no reference to the provider, which the document would otherwise keep in memory. */
function watchForEdit(doc: Y.Doc): () => boolean {
  let isEdited = false;
  const onUpdate = (_: Uint8Array, __: unknown, ___: Y.Doc, { local }: Y.Transaction): void => {
    isEdited = local;
    if (local) doc.off("update", onUpdate);
  };
  doc.on("update", onUpdate);
  return () => isEdited;
}
