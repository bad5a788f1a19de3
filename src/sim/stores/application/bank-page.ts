/** What a page does and shows around a restore: transfers between accounts, notes in a bucket, and a Yjs document. */

import type { Role, Store } from "../../../client/api.ts";
import { ChangesGoneError, TabringError } from "../../../base/errors.ts";
import { liveQuery } from "../../../client/bindings/live-query.ts";
import type { Application } from "./application.ts";
import { quietProvider } from "./kinds.ts";
import type { World } from "./world.ts";

export const ACCOUNTS = Array.from({ length: 12 }, (_, id) => id);
export const BANK_ROLE: Role = { write: ["notes/"], tables: { write: ["accounts"] }, documents: { write: ["/"] } };
const QUERIED = ACCOUNTS.slice(0, 3);

/** A transfer leaves an attribute in both of its accounts, whose name starts with "t" and whose value is the other. */
export type Account = { readonly id: number } & Readonly<Record<string, number | string>>;

/** Each kind of result as text, so that a page can be compared with a server. */
export type Results = Record<"query" | "feed" | "list" | "document", string>;

const textOf = (accounts: Iterable<Account>): string =>
  [...accounts]
    .sort((a, b) => a.id - b.id)
    .map((account) => `${account.id}:${Object.keys(account).filter(isTransfer).sort().join()}`)
    .join(" ");

export const isTransfer = (attribute: string): boolean => attribute.startsWith("t");

export class BankPage {
  readonly name: string;
  /** Set by `follow`. */
  shown!: () => Results;
  readonly #world: World;
  readonly #store: Store;
  #provider: ReturnType<typeof quietProvider> | undefined;

  constructor(world: World, { store, visit }: Application) {
    this.name = visit.name;
    this.#world = world;
    this.#store = store;
  }

  /** Never rejects. Whether a write has succeeded does not matter here, because a restore can undo it. */
  async write(): Promise<void> {
    const { prng, history, newId } = this.#world;
    const [store, id, key] = [this.#store, newId(), `note-${prng.below(4)}`];
    const [from, to] = prng.shuffled(ACCOUNTS) as [number, number];
    const [table, notes] = [store.table<Account>("accounts"), store.bucket<number>("notes")];
    const share = (own: number, other: number) => ({
      table,
      update: { id: own },
      change: { set: { [`t${id}`]: other } },
    });
    const calls = {
      [`transfers from ${from} to ${to}`]: () => store.transact([share(from, to), share(to, from)]),
      [`puts ${key}`]: () => notes.put(key, id),
      [`deletes ${key}`]: () => notes.delete(key),
      types: () => this.#provider?.doc.getArray<number>("items").push([id]),
    };
    const [what, call] = Object.entries(calls)[prng.pick([0, 0, 0, 0, 1, 1, 2, 3])!]!;
    history.note(`${this.name} ${what} (${id})`);
    try {
      await call();
    } catch (error) {
      if (!(error instanceof TabringError)) history.onError(error);
    }
  }

  /** Deletes one of this page's own notes and saves another. A restore must undo neither. */
  async moveNote(from: string, to: string): Promise<void> {
    const notes = this.#store.bucket<number>("notes");
    await notes.put(`${to}-${this.name}`, 0);
    await notes.delete(`${from}-${this.name}`);
  }

  follow(): void {
    const store = this.#store;
    const queries = QUERIED.map((id) => liveQuery<Account>(store, "accounts", id));
    const list = store.bucket<number>("notes").live();
    for (const live of [...queries, list]) live.subscribe(() => undefined);
    const { doc } = (this.#provider = quietProvider(store, "minutes", this.#world.newId()));
    const mirror = new Map<number, Account>();
    this.#mirror(mirror).catch(this.#world.history.onError);
    this.shown = () => ({
      query: textOf(queries.flatMap(({ current }) => current)),
      feed: textOf(mirror.values()),
      list: list.current.map(({ key, value }) => `${key}=${value}`).join(),
      document: doc.getArray("items").toArray().join(),
    });
  }

  /** Keeps a copy of the table with a change feed, as the manual describes. */
  async #mirror(mirror: Map<number, Account>): Promise<void> {
    const table = this.#store.table<Account>("accounts");
    for (;;)
      try {
        const { items, cursor } = await table.scan();
        for (const item of items) mirror.set(item.id, item);
        for await (const { item } of table.changes({ since: cursor })) mirror.set(item!.id, item!);
        return;
      } catch (error) {
        if (!(error instanceof TabringError)) throw error;
        if (error instanceof ChangesGoneError) this.#world.history.reached("feed ends after a restore");
        await new Promise<void>((resolve) => void this.#world.clock.after(250, resolve));
      }
  }
}
