/**
 * A key that is edited in a form. Each edit is shown and handed to the bucket immediately. The store combines rapid
 * edits, and the bucket's live value shows a function's result on top of what others have written.
 *
 * An edit that is made before the value has loaded is blind, and so are the edits that build on it. It is saved only if
 * the key turns out to have no other value.
 *
 * An edit replaces only the value that it was typed over. The key's other values stay as a conflict, even if another
 * part of the page shows them: somebody who is typing has not chosen between them.
 */

import type { Bucket, BucketPutResult, Live, Store } from "../api.ts";
import { NotReadyError } from "../../base/errors.ts";
import { hash52 } from "../../base/hash52.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { Unrepeatable } from "../offline/draft.ts";
import { repeatedChange } from "../store/buckets/repeated-change.ts";
import { SPARES } from "../store/change-traits.ts";
import { CHANGE_INTENT, extensionHost } from "../store/extension-host.ts";
import { exactJson } from "../store/json.ts";
import { LiveSource, type Shared, UNREAD_VALUES, sharedOf } from "../values/live.ts";

type Change<Value> = (value: Value | undefined) => Value;

/** A function, or else a complete value, which is undefined for a delete. */
interface Write<Value> {
  readonly change: Change<Value> | undefined;
  readonly value: Value | undefined;
}

/** A new value, a function that computes it from the current value, or undefined to delete the key. */
export type Edit<Value> = Value | undefined | ((value: Value | undefined) => Value);

/** If the call has resolved offline, the outbox keeps the edit as a sibling below the key's value. */
class HasOtherValue extends Unrepeatable {}

export class EditedValue<Value> {
  readonly shown: LiveSource<Value | undefined>;
  readonly #bucket: Bucket<Value>;
  readonly #key: string;
  readonly #live: Live<Value | undefined>;
  readonly #stored: Shared<Value | undefined>;
  /** The digests of the blind edits, and how many of those are unsettled. Undefined once the value is known. */
  #blind: { readonly digests: Set<number>; unsettled: number } | undefined;
  readonly #writes: Set<Promise<void>>;
  /** The shown value as JSON. The page gets a copy, which it may mutate before it saves it. */
  #text: string | undefined;
  /**
   * The results of the edits since `#pins` was last 0, without those that were rejected or that precede a saved one.
   * The last is shown in place of the live value.
   */
  #edits: { value: Value | undefined }[] = [];
  #pins = 0;
  /** The digests of the value that was shown when `#pins` was last 0, and of the edits since. */
  #typedOver = new Set<number>();
  readonly #lacksOutbox: () => boolean;
  /** The unsettled edits of a store without an outbox, whose live values do not show waiting functions. */
  readonly #waiting: Write<Value>[] = [];
  #runs = 0;

  /** Each write stays in `writes` until it has settled. */
  constructor(store: Store, bucket: string, key: string, writes: Set<Promise<void>>) {
    this.#bucket = store.bucket(bucket);
    this.#key = key;
    this.#writes = writes;
    this.#live = this.#bucket.live(key);
    const stored = (this.#stored = sharedOf(this.#live));
    this.#text = JSON.stringify(stored.current);
    this.shown = new LiveSource(this.#copyOfShown(), this.#live.state, () => stored.subscribe(() => this.#show()));
    const host = extensionHost(store, "useValue");
    this.shown.emptyOnSignOut(host.over, undefined);
    this.#lacksOutbox = () => {
      const { device } = host.files();
      return !device.isOpen || (device.isUsable && !device.serves(`${bucket}/${key}` as Key, {}));
    };
  }

  readonly edit = async (edit: Edit<Value>): Promise<BucketPutResult> => {
    const isQueued = this.#lacksOutbox();
    const given = typeof edit === "function" ? (edit as Change<Value>) : undefined;
    const change = given && isQueued ? repeatable(given) : given;
    // Reject a value that cannot be stored here, so that it is never shown and replaces no other edit.
    const before = change && this.shown.shared !== undefined ? this.#copyOfShown() : undefined;
    const value = edit === undefined ? undefined : copyOf(change ? change(before) : (edit as Value));
    const { current } = this.#stored;
    const blind = this.#blindEdits();
    if (blind && edit === undefined) throw this.#notLoaded();
    const write = { change: change ?? (blind && unlessOther(value as Value, blind.digests)), value };
    const own = { value };
    if (this.#pins === 0) this.#typedOver = new Set([hash52(this.#text ?? "")]);
    this.#typedOver.add(digestOf(value));
    this.#edits.push(own);
    if (blind) blind.unsettled++;
    blind?.digests.add(digestOf(value));
    const saved = isQueued ? this.#writeQueued(write) : this.#write(write);
    // A complete value stays until it is saved, because a concurrent put could outrank it in the middle of a word.
    // So does a function's result that the live value does not show, for example because it is still loading.
    const isMissing = this.#stored.current === current && JSON.stringify(current) !== JSON.stringify(value);
    const isPinned = isQueued || change === undefined || isMissing;
    if (isPinned) this.#pins++;
    const end = (isSaved: boolean): void => {
      this.#writes.delete(ended);
      if (isPinned) this.#pins--;
      if (blind) blind.unsettled--;
      // A rejected edit must leave the screen even while an earlier one is still being saved.
      const at = this.#edits.indexOf(own);
      if (this.#pins === 0) this.#edits = [];
      else if (at >= 0) this.#edits.splice(isSaved ? 0 : at, isSaved ? at : 1);
      this.#show();
    };
    const ended = saved.then(
      () => end(true),
      () => end(false),
    );
    this.#writes.add(ended);
    this.#show();
    return saved.catch((error: unknown) => {
      throw error instanceof HasOtherValue ? this.#notLoaded() : error;
    });
  };

  #blindEdits() {
    const { state } = this.#live;
    const stored = this.#stored.current;
    const blind = this.#blind;
    if (blind === undefined && state === "loading" && stored === undefined)
      return (this.#blind = { digests: new Set(), unsettled: 0 });
    // The page sees the key's real value, unless it still shows a blind edit in its place.
    const isOwn = blind?.digests.has(digestOf(stored)) === true;
    const isKnown = blind?.unsettled === 0 ? state === "live" || (stored !== undefined && !isOwn) : false;
    return isKnown ? (this.#blind = undefined) : blind;
  }

  #notLoaded(): NotReadyError {
    return new NotReadyError(
      `The key ${JSON.stringify(this.#key)} was edited before its value had loaded, and the edit would have replaced ` +
        "a value that was never shown. Nothing was changed. Repeat the edit, or pass a function to the setter.",
    );
  }

  async #write({ change, value }: Write<Value>): Promise<BucketPutResult> {
    if (change !== undefined) return (await this.#bucket.update(this.#key, change)).result;
    const values = Reflect.get(this.#live, UNREAD_VALUES) as readonly Value[];
    const others = values.map(digestOf).filter((digest) => !this.#typedOver.has(digest));
    const options: object = others.length > 0 ? { [SPARES]: (one: unknown) => others.includes(digestOf(one)) } : {};
    return value === undefined ? this.#bucket.delete(this.#key, options) : this.#bucket.put(this.#key, value, options);
  }

  /** When the store runs the function, shows the later edits on top of its result, which has others' changes. */
  #writeQueued(write: Write<Value>): Promise<BucketPutResult> {
    const waiting = this.#waiting;
    const run = (stored: Value | undefined): Value => {
      const [result, runs] = [write.change!(stored), ++this.#runs];
      // The store runs the functions of one request in a row, and only the last result matters.
      queueMicrotask(() => {
        if (runs !== this.#runs) return;
        try {
          const latest = waiting
            .slice(waiting.indexOf(write) + 1)
            .reduce<Value | undefined>((before, { change, value }) => (change ? change(before) : value), result);
          if (this.#edits.length > 0) this.#edits.at(-1)!.value = latest;
          this.#show();
        } catch {
          // A later function has thrown, which its own write will report.
        }
      });
      return result;
    };
    waiting.push(write);
    const change = write.change && Object.assign(run, { [CHANGE_INTENT]: [] });
    return this.#write({ ...write, change }).finally(() => waiting.splice(waiting.indexOf(write), 1));
  }

  #copyOfShown(): Value | undefined {
    return this.#text === undefined ? undefined : (JSON.parse(this.#text) as Value);
  }

  #show(): void {
    const value = this.#pins > 0 ? this.#edits.at(-1)!.value : this.#stored.current;
    const { current, shared } = this.shown;
    const text = JSON.stringify(value);
    // An equal value keeps its identity. Otherwise an effect that saves its own dependency would loop forever.
    const isSame = text === this.#text && isUnchanged(current, text);
    this.#text = text;
    this.shown.set(isSame ? shared : this.#copyOfShown(), this.#live.state);
  }
}

/** A change that writes this value unless the key has one without any of these digests. */
function unlessOther<Value>(value: Value, digests: ReadonlySet<number>): Change<Value> {
  const change = (stored: Value | undefined): Value => {
    if (stored === undefined || digests.has(digestOf(stored))) return value;
    throw new HasOtherValue();
  };
  return Object.assign(change, { [CHANGE_INTENT]: [] });
}

const digestOf = (value: unknown): number => hash52(JSON.stringify(value) ?? "");

/** A queued function runs again later, when the form that it reads may have changed. */
function repeatable<Value>(change: Change<Value>): Change<Value> {
  const repeated = repeatedChange<Value>(() => true);
  return (value) => repeated(() => (value === undefined ? undefined : copyOf(value)), change);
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
