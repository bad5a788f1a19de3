/** What visitors, the script and the server's own daily job do. Each of them checks what it reads against the model. */

import assert from "node:assert/strict";
import type { Role, Store } from "../../../client/api.ts";
import type { Prng } from "../../../base/prng.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { add, counter, record } from "../../../crdt.ts";
import { files } from "../../../files.ts";
import { blobOf } from "../application/kinds.ts";
import { Ledger, type Token, expectTokens } from "./ledger.ts";
import type { Device, Page, Site } from "./site.ts";

export const VISITOR: Role = {
  read: ["notes/", "cards/", "likes/", "queue/", "photos/", "status/"],
  write: ["notes/", "cards/", "likes/", "queue/", "photos/"],
  limits: { storedBytes: 10_000_000 },
};

const NOTES = ["a", "b", "c", "d"];
const CARDS = ["a", "b"];
const FIELDS = ["title", "owner", "state"];
const PHOTOS = ["a", "b", "c", "d"];
const PHOTO_BYTES = 4_000;
/** The daily job leaves this many entries in the queue. */
const QUEUE_LENGTH = 10;
/** Enough for a device to save its cache and outbox. */
const SAVE_MS: Millis = 450;

/**
 * How a device leaves: with nothing to send, or with writes that it has never sent, that the server has stored without
 * the device knowing, or that were sent and never arrived.
 */
export const ENDINGS = ["clean", "unsent", "unanswered", "lost"] as const;
export type Ending = (typeof ENDINGS)[number];

/** The writes that a device has left with, and that the server does not have. */
export interface Backlog {
  readonly mayBeDeclined: boolean;
  readonly writes: readonly { readonly key: string; readonly token?: Token; readonly apply: () => void }[];
}

const keysOf = (writes: Backlog["writes"]): string => writes.map(({ key }) => key).join(" ") || "nothing";

const bucketsOf = (store: Store) => ({
  notes: store.bucket<Token>("notes"),
  queue: store.bucket<Token>("queue"),
  cards: store.bucket("cards", record<Record<string, Token>>()),
  likes: store.bucket("likes", counter()),
  // The server's daily job collects. A visit is shorter than the wait for a page's first pass.
  photos: files(store, "photos", { autoCollect: false }),
});

export class Visits {
  readonly ledger = new Ledger();
  declined = 0;
  readonly #site: Site;
  readonly #prng: Prng;
  readonly #note: (line: string) => void;

  constructor(site: Site, prng: Prng, note: (line: string) => void) {
    this.#note = note;
    this.#site = site;
    this.#prng = prng;
  }

  async runScript(): Promise<void> {
    const { store, close } = await this.#site.open(this.#site.newDevice("script"));
    const token = this.ledger.newToken();
    await store.bucket<Token>("status").put("now", token);
    this.ledger.notes.set("status", [token]);
    await close();
  }

  /** Deletes the oldest entries of the queue, and the chunks of replaced files. */
  async runDailyJob(): Promise<void> {
    const { ledger } = this;
    const { server } = this.#site;
    const { queue, photos } = bucketsOf(server);
    await this.#checkAll(server, "the server");
    for (const token of [...ledger.queue].slice(0, -QUEUE_LENGTH)) {
      await queue.delete(String(token));
      ledger.queue.delete(token);
    }
    await photos.collect();
    await this.#discardSetAside();
  }

  /** Opens a page, delivers its backlog, and reads everything. */
  async arrive(device: Device, backlog: Backlog | undefined): Promise<Page> {
    const page = await this.#site.open(device);
    const { store } = page;
    await store.ready();
    await this.#site.until(() => store.status.reachable > 0 && store.status.state !== "joining");
    if (backlog !== undefined) await this.#deliver(store, device, backlog);
    await this.#checkAll(store, device.name);
    return page;
  }

  async write(store: Store): Promise<void> {
    const [{ ledger }, prng] = [this, this.#prng];
    const { cards, photos } = bucketsOf(store);
    for (const { send, apply } of this.#writesOf(store)) await send().then(apply);
    const [card, field, token] = [prng.pick(CARDS)!, prng.pick(FIELDS)!, ledger.newToken()];
    await cards.update(card, (fields) => ({ ...fields, [field]: token }));
    ledger.cards.set(card, { ...ledger.cards.get(card), [field]: token });
    if (ledger.files.size >= PHOTOS.length && prng.chance(0.5)) return;
    // A photo is replaced, or deleted in favour of one with a new name.
    const old = ledger.files.size < PHOTOS.length ? undefined : prng.pick([...ledger.files.keys()]);
    const name = old !== undefined && prng.chance(0.5) ? old : String(token);
    if (old !== undefined && old !== name) await photos.delete(old).then(() => ledger.files.delete(old));
    await photos.put(name, blobOf(new Uint8Array(PHOTO_BYTES).fill(token), `x/${token}`));
    ledger.files.set(name, token);
  }

  async leave(device: Device, first: Page, ending: Ending): Promise<Backlog> {
    const site = this.#site;
    let page = first;
    await site.until(() => page.store.unspread.current === 0);
    await site.pause(SAVE_MS);
    if (ending === "unsent") await page.close();
    if (ending !== "clean") site.network.setSilence(device.line, ending === "unanswered" ? "incoming" : "both");
    if (ending === "unsent") page = await site.open(device);
    // A put replaces what its page has read.
    if (ending === "unsent") for (const key of NOTES) await bucketsOf(page.store).notes.get(key);
    const writes = ending === "clean" ? [] : this.#writesOf(page.store);
    for (const { send } of writes) send().catch(() => undefined);
    if (ending !== "clean") await site.pause(SAVE_MS);
    const arrived = ending === "unanswered" ? await this.#arrived(writes) : [];
    for (const { apply } of arrived) apply();
    this.#note(`${device.name} leaves ${ending}: ${keysOf(writes)}; the server has ${keysOf(arrived)}`);
    await page.close();

    site.network.drop(device.line);
    const { server } = site;
    // Skipped time does not count towards a member's dormancy.
    await site.until(() => server.status.members === 1);
    return { mayBeDeclined: ending !== "unsent", writes: writes.filter((write) => !arrived.includes(write)) };
  }

  /** A note, a like, and two entries of the queue. */
  #writesOf(store: Store) {
    const { ledger } = this;
    const { notes, likes, queue } = bucketsOf(store);
    const [key, token] = [this.#prng.pick(NOTES)!, ledger.newToken()];
    const replaces = ledger.notes.get(key) ?? [];
    const write = (key: string, token: Token | undefined, send: () => Promise<unknown>, apply: () => unknown) => ({
      key,
      ...(token !== undefined && { token }),
      send,
      apply: () => void apply(),
    });
    return [
      write(
        `notes/${key}`,
        token,
        () => notes.put(key, token),
        () => ledger.onNote(key, token, replaces),
      ),
      write(
        "likes/all",
        undefined,
        () => likes.update("all", add(1)),
        () => ledger.likes++,
      ),
      ...[ledger.newToken(), ledger.newToken()].map((entry) =>
        write(
          `queue/${entry}`,
          entry,
          () => queue.put(String(entry), entry),
          () => ledger.queue.add(entry),
        ),
      ),
    ];
  }

  /** A write that needs a reply before it is sent does not arrive over a line that brings no replies. */
  async #arrived<Write extends Backlog["writes"][number]>(writes: readonly Write[]): Promise<Write[]> {
    const arrived: Write[] = [];
    for (const write of writes) if (await this.#isStored(write)) arrived.push(write);
    return arrived;
  }

  async #isStored({ key, token }: Backlog["writes"][number]): Promise<boolean> {
    const { server } = this.#site;
    const [bucket, name] = key.split("/") as [string, string];
    if (token === undefined) return ((await bucketsOf(server).likes.get(name)).value?.total ?? 0) > this.ledger.likes;
    return (await server.bucket<Token>(bucket).get(name)).values.includes(token);
  }

  /** A write that may have been sent may instead be refused or set aside, which the application is shown. */
  async #deliver(store: Store, { name }: Device, { mayBeDeclined, writes }: Backlog): Promise<void> {
    await this.#site.pause(20);
    await this.#site.until(() => store.unspread.current === 0);
    const refused = store.refusedWrites.current;
    const declined = new Set([...refused.map(({ key }) => key), ...(await this.#discardSetAside())]);
    for (const write of writes) {
      if (!declined.has(write.key) || (await this.#isStored(write))) write.apply();
      else assert.ok(mayBeDeclined, `no-lost-write: ${name} never sent its write of ${write.key}, but it is declined`);
    }
    this.#note(`${name} returns with ${keysOf(writes)}; declined: ${[...declined].join(" ") || "nothing"}`);
    this.declined += declined.size;
    for (const write of refused) await write.discard();
  }

  /** Returns the keys. */
  async #discardSetAside(): Promise<string[]> {
    const entries = await this.#site.server.setAside();
    for (const entry of entries) await entry.discard();
    return entries.map(({ key }) => key);
  }

  async #checkAll(store: Store, who: string): Promise<void> {
    const { ledger } = this;
    const { notes, cards, likes, queue, photos } = bucketsOf(store);
    for (const key of NOTES)
      expectTokens(`notes/${key} at ${who}`, (await notes.get(key)).values, ledger.notes.get(key) ?? []);
    const status = await store.bucket<Token>("status").get("now");
    expectTokens(`status/now at ${who}`, status.values, ledger.notes.get("status") ?? []);
    for (const key of CARDS) {
      const { value = {} } = await cards.get(key);
      expectTokens(`cards/${key} at ${who}`, Object.values(value), Object.values(ledger.cards.get(key) ?? {}));
    }
    const count = (await likes.get("all")).value?.total ?? 0;
    assert.ok(count === ledger.likes, `once: ${who} counts ${count} likes, not ${ledger.likes}`);
    expectTokens(
      `the queue at ${who}`,
      (await queue.list()).map(({ value }) => value),
      ledger.queue,
    );
    const listed = (await photos.list()).map(({ type }) => Number(type.slice("x/".length)));
    expectTokens(`the photos at ${who}`, listed, ledger.files.values());
    const name = this.#prng.pick([...ledger.files.keys()]);
    if (name !== undefined) assert.equal((await photos.get(name))?.size, PHOTO_BYTES, `files: ${who} reads ${name}`);
  }
}
