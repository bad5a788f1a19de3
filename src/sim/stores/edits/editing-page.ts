/** A user who edits shared lists through the public API, and logs it. Runs in the simulator and in real tabs. */

import type { Bucket, BucketPutResult, Live, Store } from "../../../client/api.ts";
import type { EditEvent, EditKind, FinalValue, Items, Refusal, Shown } from "./edit-log.ts";

export const BUCKET = "edits";
const UPDATES: readonly EditKind[] = [...Array<EditKind>(9).fill("pure"), "random", "dated", "input"];
const MIXED: readonly EditKind[] = [...UPDATES, ...Array<EditKind>(8).fill("put"), "delete"];
const HASTY: readonly EditKind[] = ["cleared", "no-default"];
const HABITS = ["live value", "live list", "live list", "get", "never reads"] as const;

/** The "list" key is only appended to. Later puts cover up a loss, so a long run moves on to the next round's keys. */
export const keysOfRound = (round: number): string[] => [`list-${round}.`, `mixed-${round}.`];

/** A key whose updates replace its value with the text of a field. */
export const titleOfRound = (round: number): string => `title-${round}.`;

type Conflict = Pick<Extract<EditEvent, { type: "conflict" }>, "key" | "value" | "hidden" | "own">;

export interface PageOptions {
  readonly page: string;
  readonly device: string;
  readonly bucket?: string;
  /** Whether the user also clears fields right after a call. */
  readonly isHasty?: boolean;
  /** Returns a random whole number from 0 to `bound - 1`. */
  readonly below: (bound: number) => number;
  readonly isOpen: () => boolean;
  readonly log: (event: EditEvent) => void;
}

export class EditingPage {
  readonly #store: Store;
  readonly #bucket: Bucket<Items>;
  readonly #options: PageOptions;
  readonly #habits = new Map<string, (typeof HABITS)[number]>();
  readonly #live = new Map<string, Items | undefined>();
  readonly #followed = new Map<string, Live<unknown>>();
  #edits = 0;
  #hasUnsent = false;
  #reachable = "";
  /** The number of writes that have not settled. */
  pending = 0;

  constructor(store: Store, options: PageOptions) {
    this.#store = store;
    this.#bucket = store.bucket<Items>(options.bucket ?? BUCKET);
    this.#options = options;
    store.unspread.subscribe((count) => {
      // A count without a call of this page is that of another tab, or of an earlier page.
      this.#hasUnsent ||= count > 0 && this.pending === 0;
      this.#logDrained();
    });
    onConflict(store, options.bucket ?? BUCKET, (conflict) =>
      this.#log({ type: "conflict", page: options.page, ...conflict }),
    );
    store.on("membership", () => this.#logReachable());
    this.#logReachable();
  }

  /** Decides how this page reads the key, unless it has done so. */
  visit(key: string): void {
    if (this.#habits.has(key)) return;
    const habit = this.#pick(HABITS);
    this.#habits.set(key, habit);
    if (habit === "live value") {
      const live = this.#bucket.live(key);
      this.#followed.set(key, live);
      live.subscribe(() => this.#show(key, "live", live.current, live.state === "live"));
    } else if (habit === "live list") {
      const live = this.#bucket.live({ prefix: key });
      this.#followed.set(key, live);
      live.subscribe(([entry]) => this.#show(key, "live", entry?.value, live.state === "live"));
    }
  }

  /** Makes one edit or a burst of edits, awaited or not. */
  async act(key: string): Promise<void> {
    const { below, isOpen } = this.#options;
    const isNew = !this.#habits.has(key);
    this.visit(key);
    // Listeners are called in a microtask, so no user can act between seeing a cached value and hearing of its
    // conflict.
    if (isNew) await Promise.resolve();
    if (this.#habits.get(key) === "get" && below(2) === 0)
      await this.#bucket.get(key).then(
        ({ value, reached }) => this.#show(key, "get", value, reached),
        (error: unknown) => this.#log({ type: "note", text: `${this.#options.page} cannot read: ${String(error)}` }),
      );
    const isAwaited = below(3) === 0;
    for (let left = this.#pick([1, 1, 1, 1, 2, 2, 3, 5]); left > 0 && isOpen(); left--) {
      const editing = this.edit(key, this.#pick(this.#kindsOf(key)));
      if (isAwaited) await editing;
    }
  }

  /** Never rejects. */
  async edit(key: string, kind: EditKind, isLast = false): Promise<void> {
    const { page, device } = this.#options;
    const id = `${page}.${++this.#edits}`;
    this.#log({ type: "call", page, device, key, id, kind, isLast });
    this.pending++;
    try {
      const { reached, report, value } = await this.#write(key, kind, id);
      this.#hasUnsent ||= !reached;
      this.#log({ type: "resolved", key, id, reached, answered: report.answered, value });
    } catch (error) {
      const { code = String(error), mayTakeEffect = false } = error as { code?: string; mayTakeEffect?: boolean };
      this.#hasUnsent ||= mayTakeEffect;
      this.#log({ type: "rejected", key, id, code, mayTakeEffect });
    }
    this.pending--;
    this.#logDrained();
  }

  /** Reads the key, and returns what the page has of it: that value, and the live one if there is one. */
  async views(key: string): Promise<(Items | undefined)[]> {
    const { value } = await this.#bucket.get(key);
    // A live value with an error is empty, which would otherwise look like a missed edit.
    const error = this.#followed.get(key)?.error;
    if (error !== undefined) throw error;
    return this.#live.has(key) ? [value, this.#live.get(key)] : [value];
  }

  /** Reads the key when the cluster is at rest. By then, the page must have been told of every hidden edit. */
  async review(key: string): Promise<void> {
    const { page, device } = this.#options;
    const { value, values, reached } = await this.#bucket.get(key);
    this.#log({ type: "shown", page, device, key, by: "review", value, values, isConfirmed: reached });
  }

  refusals(): Refusal[] {
    const { device, bucket = BUCKET } = this.#options;
    return this.#store.refusedWrites.current
      .filter(({ key }) => key.startsWith(`${bucket}/`))
      .map(({ key, value, deleted, error: { code } }) => ({
        device,
        key: key.slice(bucket.length + 1),
        value: deleted ? undefined : (value as Items),
        code,
      }));
  }

  #kindsOf(key: string): readonly EditKind[] {
    if (key.startsWith("title")) return ["title"];
    return [...(key.startsWith("list") ? UPDATES : MIXED), ...(this.#options.isHasty === true ? HASTY : [])];
  }

  async #write(key: string, kind: EditKind, id: string): Promise<BucketPutResult & { readonly value?: Items }> {
    if (kind === "put") return this.#bucket.put(key, [id]);
    if (kind === "delete") return this.#bucket.delete(key);
    const { page, below } = this.#options;
    let typed = id;
    const newItem = (): string => {
      if (kind === "random") return `${id}~${below(1e9).toString(36)}`;
      if (kind === "dated") return `${id}~${Date.now() % 1e7}`;
      return kind === "pure" ? id : typed;
    };
    const updating = this.#bucket.update(key, (given) => {
      if (given === undefined && kind === "no-default") {
        this.#log({ type: "threw", key, id });
        throw new TypeError("list is not iterable");
      }
      // The store may probe the function with a placeholder, which JSON would drop from the log.
      const [input, item] = [[...(given ?? [])], newItem()];
      this.#log({ type: "run", page, key, id, input, item });
      return kind === "title" ? [item] : [...input, item];
    });
    if (kind !== "input") typed = "";
    const { value, result } = await updating;
    if (kind === "input") typed = `${id}~cleared`;
    this.#show(key, "update", value, result.reached);
    return { ...result, value };
  }

  #logDrained(): void {
    if (!this.#hasUnsent || this.#store.unspread.current > 0) return;
    this.#hasUnsent = false;
    this.#log({ type: "drained", page: this.#options.page, device: this.#options.device });
  }

  #logReachable(): void {
    const nodes = this.#store.nodes().flatMap((it) => (it.capacity > 0 && it.reachability === "up" ? it.node : []));
    if (nodes.join() === this.#reachable) return;
    this.#reachable = nodes.join();
    const isLinked = nodes.some((node) => node !== this.#store.status.node);
    const { page, device } = this.#options;
    this.#log({ type: "reaches", page, device, nodes, isLinked });
  }

  #show(key: string, by: Shown["by"], value: Items | undefined, isConfirmed: boolean): void {
    const { page, device } = this.#options;
    if (by === "live") this.#live.set(key, value);
    this.#log({ type: "shown", page, device, key, by, value, isConfirmed });
  }

  #log(event: EditEvent): void {
    if (this.#options.isOpen()) this.#options.log(event);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#options.below(items.length)]!;
  }
}

/** Returns the function that stops listening. */
function onConflict(store: Store, bucket: string, listener: (conflict: Conflict) => void): () => void {
  return store.on("conflict", ({ key, value, hidden, own }) => {
    if (key.startsWith(`${bucket}/`))
      listener({
        key: key.slice(bucket.length + 1),
        value: value as Items | undefined,
        hidden: hidden as Items[],
        own,
      });
  });
}

export async function readFinal(store: Store, key: string, bucket = BUCKET): Promise<FinalValue> {
  const announced: Items[] = [];
  const stop = onConflict(
    store,
    bucket,
    (conflict) => void (conflict.key === key && announced.push(...conflict.hidden)),
  );
  const { value, values, reached } = await store.bucket<Items>(bucket).get(key).finally(stop);
  if (!reached) throw new Error(`The final read of ${key} has not reached its quorum.`);
  return { key, value, values, announced };
}
