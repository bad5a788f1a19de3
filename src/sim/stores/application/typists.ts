/**
 * The second part of the workload "edits": the pages type into one Yjs document and show their cursors, while the same
 * faults strike, tabs are hidden, providers are replaced, and stores close under an open editor.
 */

import type { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import type { Prng } from "../../../base/prng.ts";
import { DOCUMENT, TypingPage, readFinalText } from "../edits/typing-page.ts";
import type { Browser, Page } from "./browser.ts";
import { type Editors, deviceOf } from "./editors.ts";
import { endFaults, returnEveryone } from "./ending.ts";
import { GUESTS } from "./plan.ts";
import type { World } from "./world.ts";

const PAUSES_MS = [0, 1, 10, 100, 200, 500, 1_500, 4_000];
/** The judge's allowance for links to return. */
const SETTLING_MS = 26_000;
/** Long enough for a tab to be missed, and in some seeds for a hidden tab to miss a closed one. */
const QUIET_MS = [40_000, 40_000, 75_000, 220_000];

export class Typists {
  readonly #world: World;
  readonly #editors: Editors;
  readonly #browsers: readonly Browser[];
  readonly #prng: Prng;
  readonly #typists = new Map<Page, TypingPage>();

  constructor(world: World, editors: Editors, browsers: readonly Browser[]) {
    this.#world = world;
    this.#editors = editors;
    this.#browsers = browsers;
    this.#prng = world.prng.fork();
  }

  /** `strike` may start a fault in the browser. */
  async run(strike: (browser: Browser) => Promise<void>, ignored: readonly string[]): Promise<void> {
    const [world, prng, browsers] = [this.#world, this.#prng, this.#browsers];
    const { clock, history } = world;
    world.allowsPresence = true;
    if (world.servers.length > 0) await world.wait(Promise.all(GUESTS.map((guest) => world.setRole(guest))));
    await clock.pass(1_000);
    const from = this.#editors.events.length;
    for (let left = prng.between(15, 35); left > 0; left--) {
      const browser = prng.pick(browsers)!;
      await this.#act(browser);
      await clock.pass(prng.pick(PAUSES_MS.slice(0, 5))!);
      await strike(browser);
      await clock.pass(prng.pick(PAUSES_MS)!);
      history.throwIfFailed();
    }
    for (const page of this.#pages()) this.#setHidden(page, false);
    await endFaults(world, browsers);
    await this.#stayQuiet();
    await this.#settle();
    await returnEveryone(world, browsers, () => this.#settle());
    for (const page of this.#pages()) this.#typists.get(page)!.review();
    const reader = world.servers[0] ?? browsers[0]!.apps[0]!;
    const text = await world.wait(readFinalText(reader.store, undefined, this.#newDoc()), "the final load");
    const events = this.#editors.events.slice(from);
    this.#editors.judge({ disallowed: [], events, finals: [], refusals: [], text }, ignored);
  }

  async #act(browser: Browser): Promise<void> {
    const [prng, { clock, history }] = [this.#prng, this.#world];
    const page = prng.pick(this.#pages().filter((each) => browser.pages.includes(each)));
    if (page === undefined || browser.isBusy) return;
    const typist = this.#typists.get(page)!;
    if (prng.chance(0.15)) this.#setHidden(page, !page.clock.isHidden);
    if (prng.chance(0.1)) clock.after(prng.pick([0, 300])!, typist.replaceProvider());
    const closes = prng.chance(0.06);
    // A provider can call later edits saved only if the earlier ones were saved before its store closed.
    if (!closes || prng.chance(0.3)) typist.act().catch(history.onError);
    if (closes) await this.#closeStore(browser, page);
  }

  /** The user does not notice that the store has closed, and types on. Faults wait, as they expect open stores. */
  async #closeStore(browser: Browser, page: Page): Promise<void> {
    const [{ clock, history }, typist] = [this.#world, this.#typists.get(page)!];
    history.note(`the store of ${page.visit.name} closes`);
    page.store!.close().catch(history.onError);
    await clock.pass(50);
    typist.type();
    void typist.flush();
    history.sometimes.count("user types after the store has closed");
    await clock.pass(50);
    browser.close(page, "closed");
  }

  /** Without faults, most tabs are hidden, one closes, and one replaces its provider. */
  async #stayQuiet(): Promise<void> {
    const [prng, { clock }] = [this.#prng, this.#world];
    // Guests are answered less often than other pages, so a room of guests alone is the harder case.
    const withSecret = this.#pages().filter(({ store }) => store!.status.guest === undefined);
    if (this.#pages().length - withSecret.length >= 2 && prng.chance(0.7)) {
      for (const page of withSecret) this.#close(page, "closed");
      this.#world.history.sometimes.count("only guests are present");
    }
    for (const page of this.#pages()) this.#typists.get(page)!.move();
    await clock.pass(SETTLING_MS);
    const [closing, remounted, ...others] = prng.shuffled(this.#pages());
    for (const page of [remounted ?? [], others].flat()) this.#setHidden(page, prng.chance(0.7));
    if (remounted !== undefined) {
      const typist = this.#typists.get(remounted)!;
      clock.after(300, typist.replaceProvider());
      typist.move();
    }
    if (closing !== undefined && others.length > 0) this.#close(closing, prng.pick(["closed", "crashed"])!);
    await clock.pass(prng.pick(QUIET_MS)!);
    for (const page of this.#pages()) this.#setHidden(page, false);
    await endFaults(this.#world, this.#browsers);
  }

  #close(page: Page, how: "closed" | "crashed"): void {
    this.#browsers.find(({ pages }) => pages.includes(page))!.close(page, how);
  }

  /** Waits until the open pages have saved everything, and show the same text. */
  async #settle(): Promise<void> {
    const typists = this.#pages().map((page) => this.#typists.get(page)!);
    const isSettled = () => typists.every(({ unspread, text }) => unspread === 0 && text === typists[0]!.text);
    // If they never do, the judge says what is wrong.
    await this.#world.clock.until(isSettled, this.#world.patienceMs);
    await this.#world.clock.pass(1_000);
  }

  /** Chromium delays chained timers up to a minute, unless the page has an open data channel, as members do. */
  #setHidden(page: Page, isHidden: boolean): void {
    if (page.clock.isHidden === isHidden) return;
    this.#typists.get(page)!.setHidden(isHidden);
    page.store!.setHidden(isHidden);
    if (!isHidden) return page.clock.show();
    page.clock.hide(page.member === undefined ? 60_000 : 1_000);
    this.#world.history.sometimes.count(
      page.member === undefined ? "timers fire once a minute" : "timers fire once a second",
    );
  }

  /** The open pages. Each opens the editor when it is first returned. */
  #pages(): Page[] {
    const pages = this.#browsers.flatMap((browser) => (browser.isBusy ? [] : browser.pages));
    return pages.filter((page) => {
      const { app, visit } = page;
      if (app === undefined || app.isOver) return false;
      if (this.#typists.has(page)) return true;
      // A guest that was closed when its role changed learns of the room when it connects.
      if (app.store.status.guest !== undefined && !app.store.can("presence", DOCUMENT)) return false;
      const typist = new TypingPage(app.store, {
        page: visit.name,
        device: deviceOf(app),
        below: (bound) => this.#prng.below(bound),
        isOpen: () => visit.end === undefined,
        hasOutbox: () => app.worksOffline,
        log: (event) => this.#editors.record(event),
        doc: this.#newDoc(),
        onAwareness: (awareness: Awareness) => clearInterval(awareness._checkInterval as number),
      });
      return this.#typists.set(page, typist).has(page);
    });
  }

  #newDoc(): Y.Doc {
    return Object.assign(new Y.Doc(), { clientID: this.#world.newId() });
  }
}
