/** A page that edits records with prices. Release 1 keeps them in euros, and release 2 upgrades them to cents. */

import type { Bucket, Schema, Store } from "../../../client/api.ts";
import { conflictsOf, edited, record } from "../../../crdt.ts";
import type { Application } from "./application.ts";
import type { PriceChecker, Release } from "./checkers/prices.ts";
import type { World } from "./world.ts";

type Priced = { readonly title: string; readonly price: number; readonly version?: number };

/** Like most validators, it strips the fields that it does not name. */
function schemaOf(release: Release): Schema<Priced> {
  const validate = (given: unknown) => {
    const { title, price, version } = given as Priced;
    if (release === 1) return { value: { title, price } };
    return version === 2 ? { value: { title, price, version } } : { issues: [{ path: ["version"], message: "not 2" }] };
  };
  return { "~standard": { version: 1, validate } };
}

const upgrade = (old: unknown) => ({ ...(old as Priced), version: 2, price: 100 * (old as Priced).price });

export class PricePage {
  readonly #app: Application;
  readonly #world: World;
  readonly #release: Release;
  readonly #checker: PriceChecker;
  readonly #bucket: Bucket<Priced>;
  /** The last value of each key that the page has shown, which a form would start from. */
  readonly #shown = new Map<string, Priced>();
  /** Every price that the page has shown or written, in cents. */
  readonly #known = new Set<number>();

  constructor(world: World, app: Application, release: Release, checker: PriceChecker) {
    this.#app = app;
    this.#world = world;
    this.#release = release;
    this.#checker = checker;
    this.#bucket = bucketOf(app.store, release);
  }

  follow(): void {
    const list = this.#bucket.live();
    list.subscribe((entries) => {
      if (this.#app.isOver) return;
      for (const { key, value } of entries) this.#show(key, value);
      for (const { key, error } of list.unreadable) this.#onRefused(key, error);
    });
  }

  /** Returns the price and its conflicts in cents. */
  async read(key: string): Promise<number[]> {
    const { value } = await this.#bucket.get(key);
    return value === undefined ? [] : this.#show(key, value);
  }

  /** Changes the price or the title, with any of the calls that write a record. Never rejects. */
  async write(key: string): Promise<void> {
    const { prng, history, newId } = this.#world;
    const [shown, { visit }] = [this.#shown.get(key), this.#app];
    const call = shown === undefined ? "update" : prng.pick(["update", "put", "edited"] as const)!;
    // The whole value of a page that has shown nothing needs a price.
    const write =
      shown === undefined || prng.chance(0.5) ? this.#checker.begin(key, this.#release, this.#known) : undefined;
    const price = write && (this.#release === 1 ? write.cents / 100 : write.cents);
    const fields = price === undefined ? { title: `Title ${newId()}` } : { price };
    const first = shown ?? { title: "First", price: price!, ...(this.#release === 2 && { version: 2 }) };
    const about = { address: `prices/${key}` };
    history.note(`${visit.name} (release ${this.#release}): ${call} of ${key} with ${JSON.stringify(fields)}`, about);
    const change = (value: Priced | undefined): Priced => {
      for (const cents of value === undefined ? [] : this.#check(key, value)) {
        write?.knew.add(cents);
        this.#known.add(cents);
      }
      return { ...(value ?? first), ...fields };
    };
    if (write !== undefined) this.#known.add(write.cents);
    try {
      const draft = { ...first, ...fields };
      // A put would also write back a price that was shown before the page's own last edit.
      if (call === "put" && write !== undefined) await this.#bucket.put(key, draft);
      else await this.#bucket.update(key, call === "edited" ? edited(first, draft) : change);
      if (write !== undefined) write.isResolved = !this.#app.isOver;
    } catch (error) {
      if ((error as Error).name === "SchemaError") this.#onRefused(key, error);
      history.note(`${visit.name} cannot write ${key}: ${String(error)}`, about);
    }
  }

  #show(key: string, value: Priced): number[] {
    const prices = this.#check(key, value);
    this.#shown.set(key, value);
    for (const cents of prices) this.#known.add(cents);
    return prices;
  }

  #check(key: string, value: Priced): number[] {
    const prices = conflictsOf(value).price ?? [value.price];
    return this.#checker.onRead(this.#app.visit.name, this.#release, key, { version: value.version, prices });
  }

  #onRefused(key: string, error: unknown): void {
    const { visit, store } = this.#app;
    this.#checker.onRefused(visit.name, this.#release, key, error, store.status.outdated === true);
  }
}

function bucketOf(store: Store, release: Release): Bucket<Priced> {
  return store.bucket("prices", { ...record<Priced>(), schema: schemaOf(release), ...(release === 2 && { upgrade }) });
}
