/**
 * A key that is edited in a form. An edit is shown immediately, and its write starts immediately too, because a page
 * that is being closed cannot wait for a delayed write. Edits made while a write is in flight are batched into the next
 * write.
 */

import type { Bucket, BucketPutResult, Live } from "../api.ts";
import { exactJson } from "../store/json.ts";
import { LiveSource } from "../store/live.ts";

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
  #unsaved: { readonly value: Value | undefined } | undefined;
  #next: Batch<Value> | undefined;
  #last = Promise.resolve();

  /** Each write stays in `writes` until it has settled. */
  constructor(bucket: Bucket<Value>, key: string, writes: Set<Promise<void>>) {
    this.#bucket = bucket;
    this.#key = key;
    this.#writes = writes;
    const stored = (this.#stored = bucket.live(key));
    this.shown = new LiveSource(stored.current, stored.state, () => stored.subscribe(() => this.#show()));
  }

  readonly edit = async (edit: Edit<Value>): Promise<BucketPutResult> => {
    const change = typeof edit === "function" ? (edit as Batch<Value>["changes"][number]) : undefined;
    // Reject a value that cannot be stored here, so that it does not fail the other edits in its batch.
    const value = edit === undefined ? undefined : copyOf(change ? change(this.#copyOfShown()) : (edit as Value));
    const batch = (this.#next ??= this.#newBatch());
    if (change === undefined || batch.whole !== undefined) batch.whole = { value };
    else batch.changes.push(change);
    this.#unsaved = { value };
    this.#show();
    return batch.saved;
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
    try {
      if (whole === undefined) return (await this.#bucket.update(this.#key, changed)).result;
      if (whole.value === undefined) return await this.#bucket.delete(this.#key);
      return await this.#bucket.put(this.#key, whole.value);
    } finally {
      if (this.#next === undefined) this.#unsaved = undefined;
      this.#show();
    }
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
