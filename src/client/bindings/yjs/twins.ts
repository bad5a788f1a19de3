/**
 * Coordinates the providers of one store that have the same `Y.Doc` and name, as React's StrictMode or two editors of
 * one document create them. Each of them gets every edit. They save in turn, and each omits what the others have saved.
 */

import type * as Y from "yjs";
import type { ExtensionHost } from "../../store/extension-host.ts";
import type { StoredDocument } from "./stored-document.ts";

const groups = new WeakMap<Y.Doc, Set<Twins>>();

export class Twins {
  readonly #host: ExtensionHost;
  readonly #name: string;
  readonly #all: Set<Twins>;
  readonly #members = new Set<StoredDocument>();
  #turn: Promise<unknown> = Promise.resolve();
  /** A provider that has left may have saved edits that the others still have queued. */
  #wasShared = false;
  #hasReached = true;

  private constructor(host: ExtensionHost, name: string, all: Set<Twins>) {
    this.#host = host;
    this.#name = name;
    this.#all = all;
  }

  static join(host: ExtensionHost, name: string, doc: Y.Doc, stored: StoredDocument): Twins {
    const all = groups.get(doc) ?? new Set();
    const twins = [...all].find((each) => each.#host === host && each.#name === name) ?? new Twins(host, name, all);
    groups.set(doc, all.add(twins));
    twins.#wasShared ||= twins.#members.size > 0;
    twins.#members.add(stored);
    return twins;
  }

  leave(stored: StoredDocument): void {
    this.#members.delete(stored);
    if (this.#members.size === 0) this.#all.delete(this);
  }

  /** Like `stored.add`. */
  add(stored: StoredDocument, update: Uint8Array): Promise<boolean> {
    const adding = this.#turn.then(async () => {
      const [missing] = this.#wasShared ? stored.lacking([update]) : [update];
      if (missing === undefined) return this.#hasReached;
      this.#hasReached = await stored.add(missing);
      // A provider that has just disconnected saves once more, but no longer sees what the store receives.
      for (const other of this.#members) if (other !== stored) other.noteStored(missing, stored.generation!);
      return this.#hasReached;
    });
    this.#turn = adding.catch(() => undefined);
    return adding;
  }
}
