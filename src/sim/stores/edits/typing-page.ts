/** A user who types into a shared Yjs text, and is present in a room. Runs in the simulator and in real tabs. */

import type { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import type { Store } from "../../../client/api.ts";
import { type Presence, presence } from "../../../presence.ts";
import { TabringProvider } from "../../../yjs.ts";
import type { EditEvent, Roster } from "./edit-log.ts";
import type { PageOptions } from "./editing-page.ts";

/** The name of the document and of the presence room, unless the option `bucket` gives another. */
export const DOCUMENT = "edits";

interface Cursor {
  readonly page: string;
  readonly cursor: number;
}

export interface TypingOptions extends PageOptions {
  /** Whether the device keeps unsent writes. The default is true. */
  readonly hasOutbox?: () => boolean;
  /** Lets the simulator choose the client id. */
  readonly doc?: Y.Doc;
  /** Lets the simulator stop the real timer of each new awareness. */
  readonly onAwareness?: (awareness: Awareness) => void;
}

export class TypingPage {
  readonly #store: Store;
  readonly #options: TypingOptions;
  readonly #doc: Y.Doc;
  readonly #here: Presence<Cursor>;
  #provider!: TabringProvider;
  #typed = 0;
  #cursor = 0;

  constructor(store: Store, options: TypingOptions) {
    const { page, bucket = DOCUMENT, doc = new Y.Doc() } = options;
    this.#store = store;
    this.#options = options;
    this.#doc = doc;
    this.#log({ type: "joined", page, roster: "presence" });
    this.#here = presence(store, { page, cursor: 0 }, bucket);
    this.#here.others.subscribe((others) =>
      this.#see(
        "presence",
        others.map(({ state }) => state),
      ),
    );
    this.#provide();
  }

  get text(): string {
    return this.#doc.getText().toJSON();
  }

  /** The provider's count of changes that are not saved yet. */
  get unspread(): number {
    return this.#provider.unspread.current;
  }

  /** Types a few words, moves the cursor, and sometimes saves. Never rejects. */
  async act(): Promise<void> {
    const { below } = this.#options;
    for (let left = below(3); left >= 0; left--) this.type();
    this.move();
    if (below(4) === 0) await this.flush();
  }

  /** Inserts a word that no other page types, between two earlier ones. */
  type(): void {
    const { page, device, below, hasOutbox = () => true } = this.#options;
    const id = `${page}.t${++this.#typed}`;
    const gaps = [0, ...[...this.text.matchAll(/;/g)].map(({ index }) => index + 1)];
    const isKept = hasOutbox() && !this.#isClosed;
    this.#log({ type: "typed", page, device, id, isKept });
    this.#doc.getText().insert(gaps[below(gaps.length)]!, `${id};`);
    this.#logCount(this.#provider);
  }

  move(): void {
    const { page } = this.#options;
    const state = { page, cursor: ++this.#cursor };
    this.#log({ type: "moved", ...state });
    this.#here.set(state);
    this.#provider.awareness.setLocalState(state);
  }

  async flush(): Promise<void> {
    const [{ page }, words] = [this.#options, this.#typed];
    await this.#provider.flush().then(
      () => this.#log({ type: "saved", page, words, isSpread: false }),
      (error: unknown) => this.#log({ type: "note", text: `${page} cannot flush: ${String(error)}` }),
    );
  }

  /** Creates another provider for the document, as a remounted editor does. The result destroys the old one. */
  replaceProvider(): () => void {
    const old = this.#provider;
    this.#provide();
    return old.destroy;
  }

  /** Call this when the tab is hidden or shown. */
  setHidden(isHidden: boolean): void {
    this.#log({ type: "visibility", page: this.#options.page, isHidden });
  }

  /** Logs the text that the page shows when the cluster is at rest. */
  review(): void {
    this.#log({ type: "reads", page: this.#options.page, text: this.text });
  }

  get #isClosed(): boolean {
    return this.#store.unspread.state === "offline";
  }

  #provide(): void {
    const { page, bucket = DOCUMENT, onAwareness } = this.#options;
    const provider = (this.#provider = new TabringProvider(this.#store, bucket, this.#doc));
    const { awareness } = provider;
    onAwareness?.(awareness);
    this.#log({ type: "joined", page, roster: "awareness" });
    awareness.setLocalState({ page, cursor: this.#cursor });
    awareness.on("change", (_: unknown, origin: unknown) => {
      if (provider !== this.#provider || origin === "local") return;
      const others = [...awareness.getStates()].filter(([id, state]) => id !== awareness.clientID && "page" in state);
      this.#see(
        "awareness",
        others.map(([, state]) => state as Cursor),
      );
    });
    provider.on("connection-error", (error) => this.#log({ type: "note", text: `${page} is told: ${String(error)}` }));
    provider.unspread.subscribe(() => this.#logCount(provider));
  }

  #logCount(provider: TabringProvider): void {
    if (provider !== this.#provider || provider.unspread.current > 0) return;
    this.#log({ type: "saved", page: this.#options.page, words: this.#typed, isSpread: true });
  }

  #see(roster: Roster, others: readonly Cursor[]): void {
    const { page } = this.#options;
    if (this.#isClosed) return this.#log({ type: "left", page });
    this.#log({ type: "sees", page, roster, cursors: Object.fromEntries(others.map((it) => [it.page, it.cursor])) });
  }

  #log(event: EditEvent): void {
    if (this.#options.isOpen()) this.#options.log(event);
  }
}

/** Loads the text with a new provider. The cluster must be at rest. */
export async function readFinalText(store: Store, name = DOCUMENT, doc = new Y.Doc()): Promise<string> {
  const provider = new TabringProvider(store, name, doc);
  try {
    await provider.synced;
    if (!provider.isSynced) await new Promise((resolve) => provider.once("sync", resolve));
    return doc.getText().toJSON();
  } finally {
    provider.destroy();
  }
}
