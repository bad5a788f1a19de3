/**
 * Keeps a store's calls in order behind a `clear` that is still listing its keys, and so has no place in their queues.
 * A write must be shown and saved at once, so the `clear` deletes that write's key right before it, and leaves the key
 * alone afterwards. A read waits for the list. The list may also lack the writes that were in flight at the call, so
 * those are tracked here.
 */

import { composed } from "../../../base/spellings.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { KeyForms } from "./key-forms.ts";

export interface PendingClear {
  /** The keys of the writes that were in flight at the call. */
  readonly unsettled: readonly KeyForms[];
  /** The later calls of `create` that have yet to find out whether their key is new. */
  readonly creations: Set<Promise<void>>;
  /** Whether a later call has written this key. */
  spares(key: Key): boolean;
  /** Must be called once the deletes have their places in the queues, or the call has failed. */
  end(): void;
}

interface Clear extends PendingClear {
  readonly prefix: KeyForms;
  readonly written: Set<string>;
  readonly ended: Promise<void>;
  readonly deleteNow: (keys: readonly KeyForms[]) => void;
}

const ofStores = new WeakMap<object, PendingClears>();

export function pendingClearsOf(host: object): PendingClears {
  if (!ofStores.has(host)) ofStores.set(host, new PendingClears());
  return ofStores.get(host)!;
}

const isUnder = (prefix: KeyForms, { all }: KeyForms): boolean =>
  all.some((form) => prefix.all.some((start) => form.startsWith(start)));

export class PendingClears {
  readonly #clears = new Set<Clear>();
  readonly #calls = new Set<() => readonly KeyForms[]>();

  /** Notes a write call until it ends. */
  track<Result>(keysOf: () => readonly KeyForms[], writing: Promise<Result>): Promise<Result> {
    const end = (): void => void this.#calls.delete(keysOf);
    this.#calls.add(keysOf);
    writing.then(end, end);
    return writing;
  }

  add(prefix: KeyForms, deleteNow: Clear["deleteNow"]): PendingClear {
    let resolve: () => void;
    const clear: Clear = {
      prefix,
      deleteNow,
      unsettled: [...this.#calls].flatMap((keysOf) => keysOf().filter((forms) => isUnder(prefix, forms))),
      written: new Set(),
      creations: new Set(),
      ended: new Promise((given) => (resolve = given)),
      spares: (key) => clear.written.has(composed(key)),
      end: () => {
        this.#clears.delete(clear);
        resolve();
      },
    };
    this.#clears.add(clear);
    return clear;
  }

  /** Must be called before the writes look at their keys. */
  beforeWrites(keysOf: () => readonly KeyForms[]): void {
    for (const clear of this.#clears) {
      const keys = keysOf().filter((forms) => isUnder(clear.prefix, forms) && !clear.spares(forms.fresh));
      for (const { fresh } of keys) clear.written.add(composed(fresh));
      if (keys.length > 0) clear.deleteNow(keys);
    }
  }

  /** A delete would keep `create` from writing a new key, so the `clear` waits for the outcome instead. */
  onCreating(forms: KeyForms, creating: Promise<{ readonly created: boolean }>): void {
    for (const { prefix, written, creations } of this.#clears) {
      if (!isUnder(prefix, forms)) continue;
      const name = composed(forms.fresh);
      const outcome = creating
        .then(({ created }) => void (created && written.add(name)))
        .catch(() => undefined)
        .finally(() => creations.delete(outcome));
      creations.add(outcome);
    }
  }

  /** Undefined unless a read of this key, or of the keys with this prefix, has to wait. */
  beforeRead(keysOf: () => KeyForms, isPrefix = false): Promise<unknown> | undefined {
    if (this.#clears.size === 0) return undefined;
    const forms = keysOf();
    const clears = [...this.#clears].filter(
      ({ prefix }) => isUnder(prefix, forms) || (isPrefix && isUnder(forms, prefix)),
    );
    return clears.length === 0 ? undefined : Promise.all(clears.map(({ ended }) => ended));
  }
}
