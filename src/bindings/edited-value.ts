/**
 * A key that is edited in a form. Each edit is shown and handed to the bucket immediately, so that it is on the device
 * even while an earlier write waits for the network. A complete new value cancels the writes that still wait for their
 * turn, so typing sends about one write per round trip.
 */

import type { Bucket, BucketPutResult, Live, Store } from "../api.ts";
import { extensionHost } from "../store/extension-host.ts";
import { exactJson } from "../store/json.ts";
import { LiveSource } from "../values/live.ts";

/** A new value, a function that computes it from the current value, or undefined to delete the key. */
export type Edit<Value> = Value | undefined | ((value: Value | undefined) => Value);

interface Call {
  readonly cancel: AbortController;
  /** Whether the call writes a complete value, rather than changing the stored one. */
  readonly isWhole: boolean;
  readonly saved: Promise<BucketPutResult>;
  replacedBy?: Call;
}

export class EditedValue<Value> {
  readonly shown: LiveSource<Value | undefined>;
  readonly #bucket: Bucket<Value>;
  readonly #key: string;
  readonly #stored: Live<Value | undefined>;
  readonly #writes: Set<Promise<void>>;
  /** The shown value as JSON. The page gets a copy, which it may mutate before it saves it. */
  #text: string | undefined;
  /** The number of edits whose writes have not settled. */
  #edits = 0;
  #unsaved: { readonly value: Value | undefined } | undefined;
  /** The bucket's calls that have not settled, oldest first. The first one is in flight. */
  readonly #calls: Call[] = [];

  /** Each write stays in `writes` until it has settled. */
  constructor(store: Store, bucket: string, key: string, writes: Set<Promise<void>>) {
    this.#bucket = store.bucket(bucket);
    this.#key = key;
    this.#writes = writes;
    const stored = (this.#stored = this.#bucket.live(key));
    this.#text = JSON.stringify(stored.current);
    this.shown = new LiveSource(this.#copyOfShown(), stored.state, () => stored.subscribe(() => this.#show()));
    this.shown.emptyOnSignOut(extensionHost(store, "useValue").over, undefined);
  }

  readonly edit = async (edit: Edit<Value>): Promise<BucketPutResult> => {
    const change = typeof edit === "function" ? (edit as (value: Value | undefined) => Value) : undefined;
    // Reject a value that cannot be stored here, so that it is never shown and replaces no other edit.
    const before = change && this.shown.current !== undefined ? this.#copyOfShown() : undefined;
    const value = edit === undefined ? undefined : copyOf(change ? change(before) : (edit as Value));
    this.#edits++;
    this.#unsaved = { value };
    this.#show();
    try {
      return await this.#save(value, change);
    } finally {
      if (--this.#edits === 0) this.#unsaved = undefined;
      this.#show();
    }
  };

  #save(value: Value | undefined, change: ((value: Value | undefined) => Value) | undefined): Promise<BucketPutResult> {
    const waiting = this.#calls.slice(1);
    const isWhole = change === undefined || waiting.at(-1)?.isWhole === true;
    const cancel = new AbortController();
    const [bucket, key, options] = [this.#bucket, this.#key, { signal: cancel.signal }];
    const writing = !isWhole
      ? bucket.update(key, change, options).then(({ result }) => result)
      : value === undefined
        ? bucket.delete(key, options)
        : bucket.put(key, value, options);
    const saved = writing
      .finally(() => this.#calls.splice(this.#calls.indexOf(call), 1))
      .catch((error: unknown) => call.replacedBy?.saved ?? Promise.reject(error as Error));
    const call: Call = { cancel, isWhole, saved };
    this.#calls.push(call);
    for (const replaced of isWhole ? waiting : []) {
      replaced.replacedBy = call;
      replaced.cancel.abort();
    }
    const forget = (): void => void this.#writes.delete(ended);
    const ended = saved.then(forget, forget);
    this.#writes.add(ended);
    return saved;
  }

  #copyOfShown(): Value | undefined {
    return this.#text === undefined ? undefined : (JSON.parse(this.#text) as Value);
  }

  #show(): void {
    const value = this.#unsaved === undefined ? this.#stored.current : this.#unsaved.value;
    const [{ current }, text] = [this.shown, JSON.stringify(value)];
    // An equal value keeps its identity. Otherwise an effect that saves its own dependency would loop forever.
    const isSame = text === this.#text && isUnchanged(current, text);
    this.#text = text;
    this.shown.set(isSame ? current : this.#copyOfShown(), this.#stored.state);
  }
}

function isUnchanged(shown: unknown, text: string | undefined): boolean {
  try {
    return JSON.stringify(shown) === text;
  } catch {
    // The page has added a cycle or a BigInt.
    return false;
  }
}

function copyOf<Value>(value: Value): Value {
  const codec = exactJson<Value>();
  return codec.decode(codec.encode(value));
}
