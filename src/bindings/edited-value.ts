/**
 * A key that is edited in a form. An edit is shown immediately, and its write starts immediately too, because a page
 * that is being closed cannot wait for a delayed write. Edits made while a write is in flight are batched into the next
 * write.
 */

import type { Bucket, BucketPutResult, Live, Store } from "../api.ts";
import { extensionHost } from "../store/extension-host.ts";
import { exactJson } from "../store/json.ts";
import { LiveSource } from "../store/live.ts";
import type { LoginWatch } from "./login-watch.ts";

/** A new value, a function that computes it from the current value, or undefined to delete the key. */
export type Edit<Value> = Value | undefined | ((value: Value | undefined) => Value);

/**
 * The edits that one write saves: a complete new value if any edit set one, or else functions to apply to the stored
 * value.
 */
interface Batch<Value> {
  whole?: { readonly value: Value | undefined };
  readonly changes: ((value: Value | undefined) => Value)[];
  readonly saved: Promise<BucketPutResult>;
}

export class EditedValue<Value> {
  readonly shown: LiveSource<Value | undefined>;
  readonly #bucket: Bucket<Value>;
  readonly #key: string;
  readonly #stored: Live<Value | undefined>;
  readonly #writes: Set<Promise<void>>;
  readonly #login: LoginWatch | undefined;
  /** The number of edits whose writes have not settled. */
  #edits = 0;
  #unsaved: { readonly value: Value | undefined } | undefined;
  #next: Batch<Value> | undefined;
  #last = Promise.resolve();

  /** Each write stays in `writes` until it has settled. */
  constructor(store: Store, bucket: string, key: string, writes: Set<Promise<void>>, login: LoginWatch | undefined) {
    this.#bucket = store.bucket(bucket);
    this.#login = login;
    this.#key = key;
    this.#writes = writes;
    const stored = (this.#stored = this.#bucket.live(key));
    this.shown = new LiveSource(stored.current, stored.state, () => stored.subscribe(() => this.#show()));
    this.shown.emptyOnSignOut(extensionHost(store, "useValue").over, undefined);
  }

  readonly edit = async (edit: Edit<Value>): Promise<BucketPutResult> => {
    const change = typeof edit === "function" ? (edit as Batch<Value>["changes"][number]) : undefined;
    // Reject a value that cannot be stored here, so that it does not fail the other edits in its batch.
    const value = edit === undefined ? undefined : copyOf(change ? change(this.#copyOfShown()) : (edit as Value));
    this.#edits++;
    this.#unsaved = { value };
    this.#show();
    try {
      // If the login names another user, the store has closed by then, and the write is rejected.
      const answered = this.#login?.answered;
      if (answered !== undefined) await answered;
      const batch = (this.#next ??= this.#newBatch());
      if (change === undefined || batch.whole !== undefined) batch.whole = { value };
      else batch.changes.push(change);
      return await batch.saved;
    } finally {
      if (--this.#edits === 0) this.#unsaved = undefined;
      this.#show();
    }
  };

  #newBatch(): Batch<Value> {
    const batch: Batch<Value> = { changes: [], saved: this.#last.then(() => this.#save(batch)) };
    const forget = (): void => void this.#writes.delete(ended);
    const ended = (this.#last = batch.saved.then(forget, forget));
    this.#writes.add(ended);
    return batch;
  }

  async #save({ whole, changes }: Batch<Value>): Promise<BucketPutResult> {
    this.#next = undefined;
    const changed = (stored: Value | undefined) => changes.reduce((value, change) => change(value), stored) as Value;
    if (whole === undefined) return (await this.#bucket.update(this.#key, changed)).result;
    return whole.value === undefined ? this.#bucket.delete(this.#key) : this.#bucket.put(this.#key, whole.value);
  }

  #copyOfShown(): Value | undefined {
    const { current } = this.shown;
    return current === undefined ? undefined : copyOf(current);
  }

  #show(): void {
    const value = this.#unsaved === undefined ? this.#stored.current : this.#unsaved.value;
    const { current } = this.shown;
    // An equal value keeps its identity. Otherwise an effect that saves its own dependency would loop forever.
    this.shown.set(JSON.stringify(value) === JSON.stringify(current) ? current : value, this.#stored.state);
  }
}

function copyOf<Value>(value: Value): Value {
  const codec = exactJson<Value>();
  return codec.decode(codec.encode(value));
}
