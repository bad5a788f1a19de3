/**
 * A page of a shared board, with cards, settings that have defaults, and a Yjs document. It judges each of its reads
 * that claims to be complete against the ledger.
 */

import * as Y from "yjs";
import type { Bucket, Entry, LiveList } from "../../../client/api.ts";
import { TabringError } from "../../../base/errors.ts";
import { ArchiveReader } from "../../../host/wire/archive.ts";
import { TabringProvider } from "../../../yjs.ts";
import { type Cards, LAG_MS, type Moment, type Write, describe, idsIn, tokenOf } from "./ledger.ts";
import type { Tab, Team } from "./team.ts";

/** A real setting has the token of its write. A default has none. */
interface Setting {
  readonly real?: string;
  readonly edits: number;
}

/** A quiet link is pinged every 20 seconds, so a page may need this long to notice that its links have died. */
const NOTICE_MS = 25_000;
const DEFAULT: Setting = { edits: 0 };
const edited = (setting = DEFAULT): Setting => ({ ...setting, edits: setting.edits + 1 });

/** A put of a card that its page has seen missing may rank below an earlier one, so all siblings count. */
const cardsOf = (entries: readonly (Pick<Entry<string>, "key" | "values"> & { value?: string })[]): Cards =>
  new Map(entries.map(({ key, value, values = [value] }) => [key, Math.max(...idsIn(values.join()))]));

export class BoardPage {
  readonly tab: Tab;
  readonly list: LiveList<string>;
  readonly settings: LiveList<Setting>;
  readonly #team: Team;
  readonly #cards: Bucket<string>;
  readonly #settings: Bucket<Setting>;
  readonly #provider: TabringProvider;

  constructor(team: Team, tab: Tab) {
    this.#team = team;
    this.tab = tab;
    this.#cards = tab.store.bucket("cards");
    this.#settings = tab.store.bucket("settings");
    this.list = this.#cards.live();
    this.settings = this.#settings.live();
    const doc = Object.assign(new Y.Doc(), { clientID: team.prng.uint32() });
    this.#provider = new TabringProvider(tab.store, "board", doc);
    clearInterval(this.#provider.awareness._checkInterval as number);
    this.#provider.synced.catch(() => undefined);
    this.#provider.on("sync", () => this.judgeShown());
    for (const live of [this.list, this.settings]) live.subscribe(() => this.judgeShown());
  }

  get name(): string {
    return this.tab.slot.name;
  }

  get isOpen(): boolean {
    return this.tab.slot.tab === this.tab;
  }

  /** Whether the page has met its cluster. Before that, its calls reject. */
  get isMember(): boolean {
    return this.tab.store.status.parameters !== undefined;
  }

  get isConfident(): boolean {
    return this.list.state === "live" && this.settings.state === "live" && this.#provider.isSynced;
  }

  /** What the page shows, by subject. */
  get shown(): Record<string, string> {
    const entries = (live: LiveList<unknown>) => JSON.stringify(live.current.map(({ key, value }) => [key, value]));
    return {
      cards: entries(this.list).replaceAll("  ", ""),
      settings: entries(this.settings),
      document: this.#words.sort().join(),
    };
  }

  put(key: string, bytes = 200): void {
    if (this.#team.ledger.deleteOf(key) !== undefined) return;
    this.#call(this.#cards.put(key, tokenOf(this.#write("put", key).id).padEnd(bytes)));
  }

  delete(): void {
    const { prng, ledger } = this.#team;
    const card = prng.pick(this.list.current);
    if (card === undefined || ledger.deleteOf(card.key) !== undefined) return;
    this.#write("delete", card.key);
    this.#call(this.#cards.delete(card.key));
  }

  /** The entries of a map do not depend on other pages' edits, which the ledger may not owe to a reader. */
  type(): void {
    this.#provider.doc.getMap().set(tokenOf(this.#write("text", "board").id), true);
  }

  addSetting(): void {
    const key = `s${this.#team.ledger.writes.length}`;
    this.#call(this.#settings.put(key, { real: tokenOf(this.#write("setting", key).id), edits: 0 }));
  }

  /** Stores a default for a setting that has a real value somewhere, in one of three ways, and then edits it. */
  async editSetting(): Promise<void> {
    const team = this.#team;
    const owed = team.ledger.owed(this.#now, "setting");
    const unknown = owed.filter(({ key }) => !this.settings.current.some((entry) => entry.key === key));
    const key = team.prng.pick(unknown.length > 0 ? unknown : owed)?.key;
    if (key === undefined) return;
    const how = team.prng.pick(["update", "create", "put while live"] as const)!;
    team.note(`${this.name} edits ${key}, with a default by ${how}`);
    if (unknown.length > 0) team.reached("default is guessed");
    if (how === "create") this.#call(this.#settings.create(key, DEFAULT));
    if (how === "put while live" && unknown.length > 0 && this.settings.state === "live")
      this.#call(this.#settings.put(key, DEFAULT));
    for (let left = team.prng.between(1, 3); left > 0; left--) {
      await team.pass(team.prng.pick([0, 100, 2_500])!);
      this.#call(this.#settings.update(key, edited));
    }
  }

  /** Gets a few cards, with a preference for those that the page does not show, and lists all. */
  read(): void {
    const [{ prng, ledger }, moment] = [this.#team, this.#now];
    const keys = [ledger.missingCard(moment, cardsOf(this.list.current)), prng.pick(ledger.owed(moment, "put"))];
    for (const { key } of keys.flatMap((write) => write ?? []))
      this.#call(this.#cards.get(key), ({ values, reached }) => {
        const cards = cardsOf(values.length === 0 ? [] : [{ key, values }]);
        this.#judge(`a get with reached: true`, reached, ledger.missingCard(moment, cards, key));
      });
    this.#call(this.#cards.list(), (listing) =>
      this.#judge("a complete list", listing.complete !== false, ledger.missingCard(moment, cardsOf(listing))),
    );
  }

  export(): void {
    const [{ ledger }, moment] = [this.#team, this.#now];
    const shown = this.list.current.map(({ key, value }) => [key, idsIn(value)[0]!] as const);
    this.#team.note(`${this.name} exports`);
    this.#call(this.#exported(), ({ complete, writes }) => {
      const cards = new Map(writes.filter(({ kind }) => kind !== "text").map(({ key, id }) => [key, id]));
      const missing = ledger.owed(moment, "setting", "text").find((write) => !writes.includes(write));
      this.#judge("a complete export", complete, ledger.missingCard(moment, cards) ?? missing);
      for (const [key, id] of shown)
        if ((cards.get(key) ?? ledger.deleteOf(key)?.id ?? -1) < id)
          this.#team.fail("archive", `an export of ${this.name} lacks write ${id} of ${key}, which the page showed`);
    });
  }

  judgeShown(): void {
    if (!this.isOpen) return;
    const [{ ledger }, moment, words] = [this.#team, this.#now, this.#words];
    this.#judge("a live list", this.list.state === "live", ledger.missingCard(moment, cardsOf(this.list.current)));
    const text = ledger.owed(moment, "text").find(({ id }) => !words.includes(tokenOf(id)));
    this.#judge("a synced document", this.#provider.isSynced, text);
    if (this.settings.state !== "live") return;
    for (const write of ledger.owed(moment, "setting")) {
      const value = this.settings.current.find(({ key }) => key === write.key)?.value;
      if (value === undefined) this.#judge("a live list", true, write);
      else if (value.real === undefined)
        this.#team.fail("no-guess", `${this.name} shows a default as live, instead of ${describe(write)}`);
    }
  }

  get #now(): Moment {
    const [now, { openedAt, slot }] = [this.#team.clock.now(), this.tab];
    const { from = -Infinity, until = -Infinity } = slot.device.silence ?? {};
    return { at: now < Math.min(from + NOTICE_MS, until + LAG_MS) ? from : now, openedAt };
  }

  get #words(): string[] {
    return [...this.#provider.doc.getMap().keys()];
  }

  #write(kind: Write["kind"], key: string): Write {
    const write = this.#team.ledger.add(kind, key);
    this.#team.note(`${this.name} makes write ${write.id}: ${kind} ${key}`);
    return write;
  }

  /** The writes in an export, in ascending order. */
  async #exported(): Promise<{ complete: boolean; writes: Write[] }> {
    const [archive, reader, writes] = [this.tab.store.export(), new ArchiveReader(), [] as Write[]];
    for await (const chunk of archive)
      for (const piece of reader.push(chunk))
        for (const { key, set } of piece.kind === "records" ? piece.records : [])
          writes.push(...this.#team.ledger.writesIn(key, set));
    return {
      complete: archive.complete === true,
      writes: writes.sort((a, b) => a.id - b.id),
    };
  }

  #judge(read: string, isConfident: boolean, missing: Write | undefined): void {
    if (missing === undefined) return;
    if (isConfident) this.#team.fail("confident", `${read} of ${this.name} lacks ${describe(missing)}`);
    else this.#team.reached("read says that it may lack a write, and does");
  }

  /** A call may reject, since an error is no wrong answer. */
  #call<Result>(call: Promise<Result>, then?: (result: Result) => void): void {
    call
      .then(
        (result) => this.isOpen && then?.(result),
        (error: unknown) => {
          if (!(error instanceof TabringError)) throw error;
          if (this.isOpen) this.#team.note(`${this.name} is told: ${error.name}`);
        },
      )
      .catch(this.#team.onError);
  }
}
