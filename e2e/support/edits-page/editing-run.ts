/** A server and three browsers, whose users edit shared lists while faults strike. */

import { join } from "node:path";
import { setTimeout as pass } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { expect } from "@playwright/test";
import { type Fault, FaultRunner, type Lane } from "../../../playwright/fault-runner.ts";
import { ChildServer } from "../../../src/server/testing/child-server.ts";
import type { GuestInvite, Invite } from "../../../src/client/api.ts";
import { Prng } from "../../../src/base/prng.ts";
import { inviteLink } from "../../../src/client/open/invite.ts";
import type { EditLog, Logged } from "../../../src/sim/stores/edits/edit-log.ts";
import { keysOfRound, titleOfRound } from "../../../src/sim/stores/edits/editing-page.ts";
import { BrowserProcess } from "../../chaos/browser-process.ts";
import { HEALTHY, type Link, SILENT } from "../bad-link.ts";
import type { DrivenBrowser } from "../driven-browser.ts";
import type { DrivenPage } from "../driven-page.ts";
import { EditingBrowser, openEditsPage } from "./editing-browser.ts";

const SERVER = fileURLToPath(new URL("server.ts", import.meta.url));
const SEED = 1;
const ACTS_PER_ROUND = 40;
const PAUSES_MS = [0, 0, 20, 100, 300, 600];
/** The judge excuses presence for 25 s after a fault, or 200 s in a hidden tab, and then needs 15 s to judge it. */
const CALM_END_MS = { visible: 50_000, hidden: 225_000 };
const PATIENT = { timeout: 120_000, intervals: [100] };

export interface Setup {
  readonly role: "guest" | "member";
  /** If false, the server only introduces the tabs to each other. */
  readonly keeps: boolean;
  /** The number of tabs of each browser, by its name. */
  readonly tabs: Readonly<Record<string, number>>;
  /** The kind of each browser, by its name. The default is Playwright's Chromium, whose tabs are always visible. */
  readonly kinds?: Readonly<Record<string, new (profile: string) => DrivenBrowser>>;
  /** Whether the users also type into a Yjs text, and are present in a room. */
  readonly types?: boolean;
}

type HostState = "linked" | "only sends" | "cut off" | "closed";

interface Ready {
  readonly port: string;
  readonly member: Invite;
  readonly guest?: GuestInvite;
}

export class EditingRun {
  readonly browsers: EditingBrowser[] = [];
  readonly #setup: Setup;
  /** What the faults are doing to the server and to each browser. */
  readonly #states = new Map<string, HostState>();
  readonly #folder: string;
  readonly #pageAddress: string;
  readonly #prng = Prng.fromNumber(SEED);
  readonly #notes: Logged[] = [];
  readonly #keys = new Set<string>();
  readonly #startedAt = Date.now();
  #acts = 0;
  #server: ChildServer | undefined;
  #ready: Ready | undefined;

  readonly #faultsOf = (browser: EditingBrowser): Record<string, Fault> => ({
    ...(!this.#setup.keeps && { offline: ({ hold }) => this.#cut(browser, { ...SILENT, closesSockets: true }, hold) }),
    "silent link": ({ hold }) => this.#cut(browser, SILENT, hold),
    "lost replies and a reload": ({ hold }) =>
      this.#cut(browser, { sendMs: 0, receiveMs: null }, () => hold().then(() => this.#reload(browser))),
    "killed browser": async () => {
      await browser.kill();
      this.#record(browser.name, "closed");
      this.#record(browser.name, "linked");
      await browser.start();
    },
    "lost replies": ({ hold }) => this.#cut(browser, { sendMs: 0, receiveMs: null }, hold),
    reload: () => this.#reload(browser),
    "silent link and a reload": ({ hold }) =>
      this.#cut(browser, SILENT, () => hold().then(() => this.#reload(browser))),
    "slow link": async ({ hold }) => {
      await browser.setLink({ sendMs: 150, receiveMs: 150 });
      await hold();
      await browser.setLink(HEALTHY);
    },
  });

  readonly #serverFaults: Record<string, Fault> = {
    pause: async ({ hold }) => {
      this.#server!.process.kill("SIGSTOP");
      this.#record("server", "cut off");
      await hold();
      this.#record("server", "linked");
      this.#server!.process.kill("SIGCONT");
    },
    kill: async () => {
      await this.#server!.ended("SIGKILL");
      this.#record("server", "cut off");
      this.#record("server", "linked");
      await this.#startServer();
    },
  };

  constructor(setup: Setup, folder: string, pageAddress: string) {
    this.#setup = setup;
    this.#folder = folder;
    this.#pageAddress = pageAddress;
  }

  async start(): Promise<void> {
    await this.#startServer();
    const habits = this.#setup.types === true ? "hasty&typing" : "hasty";
    const link = inviteLink(this.#ready![this.#setup.role]!, `${this.#pageAddress}?${habits}`);
    for (const [name, tabs] of Object.entries(this.#setup.tabs)) {
      const Kind = this.#setup.kinds?.[name] ?? BrowserProcess;
      this.browsers.push(new EditingBrowser(name, new Kind(join(this.#folder, name)), link, tabs));
    }
    await Promise.all(this.browsers.map((browser) => browser.start()));
    for (const { name } of this.browsers) this.#states.set(name, "linked");
    this.#record("server", this.#setup.keeps ? "linked" : "closed");
    await this.#drain();
  }

  /** A keeping server and each browser have their own lane of faults. Even in the shortest run, each has two. */
  async editUnderFaults(durationMs: number): Promise<void> {
    // Links time out only in the longer outages.
    const outagesMs = durationMs < 60_000 ? [2_500] : [1_000, 2_500, 6_000, 15_000];
    const note = (text: string) => void this.#notes.push({ type: "note", text, at: Date.now() });
    const runner = new FaultRunner({
      seed: SEED,
      durationMs,
      faultMs: (prng) => prng.pick(outagesMs)!,
      pauseMs: (prng) => prng.between(500, 2 * prng.pick(outagesMs)!),
      onBegin: ({ target, name }) => note(`${target}: ${name} begins`),
      onEnd: ({ target, name }) => note(`${target}: ${name} ends`),
    });
    const lane = (target: string, all: Record<string, Fault>, from: number): Lane => {
      const faults = Object.entries(all);
      return { target, faults, first: faults.slice(from, from + 2) };
    };
    const browsers = this.browsers.map((browser, i) => lane(browser.name, this.#faultsOf(browser), 2 * i));
    const servers = this.#setup.keeps ? [lane("server", this.#serverFaults, 0)] : [];
    await runner.run([...servers, ...browsers], (stop) => [this.#editUntil(stop)]);
    const counts = Object.entries(runner.counts).map(([name, count]) => `${count} × ${name}`);
    console.log(`faults in ${Math.round(runner.elapsedMs / 1_000)} s: ${counts.join(", ")}`);
    if (this.#setup.types !== true) return;
    const isHidden = await Promise.all(this.pages.map((page) => page.evaluate(() => document.hidden)));
    await pass(isHidden.includes(true) ? CALM_END_MS.hidden : CALM_END_MS.visible);
  }

  /** Reloads a tab of the last browser, so that the judge has a closed page that must leave presence. */
  async reloadOneTab(): Promise<void> {
    await this.#reload(this.browsers.at(-1)!);
    await this.#drain();
  }

  /** The users rest during the middle third of the time, because their messages could mask a late heartbeat. */
  async editWithoutFaults(durationMs: number): Promise<void> {
    const thirdMs = Math.ceil(durationMs / 3);
    await this.#editUntil(AbortSignal.timeout(thirdMs));
    await pass(thirdMs);
    await this.#editUntil(AbortSignal.timeout(thirdMs));
  }

  /** Updates each key once more, lets every page read it, and reads it with a store that has no cache. */
  async finish(): Promise<EditLog> {
    const keys = [...this.#keys];
    await this.#drain();
    await this.#review(keys);
    for (const key of keys)
      await this.#prng.pick(this.pages)!.evaluate((key) => window.edits.user.edit(key, "pure", true), key);
    await this.#drain();
    await this.#review(keys);
    const refusals = await Promise.all(this.pages.map((page) => page.evaluate(() => window.edits.user.refusals())));
    const { page } = await this.browsers[0]!.process.newTab();
    await openEditsPage(page, inviteLink(this.#ready!.member, `${this.#pageAddress}?reader`));
    await page.evaluate(() => window.edits.store.ready());
    const finals = await page.evaluate((keys) => Promise.all(keys.map(window.edits.readFinal)), keys);
    const text = this.#setup.types === true ? await this.#reviewText(page) : undefined;
    for (const browser of this.browsers) await browser.leave();
    const events = [...this.#notes, ...this.browsers.flatMap(({ events }) => events)]
      .map((event) => ({ ...event, at: event.at - this.#startedAt }))
      .sort((a, b) => a.at - b.at);
    return { disallowed: [], events, finals, refusals: refusals.flat(), ...(text !== undefined && { text }) };
  }

  async close(): Promise<void> {
    await this.#server?.ended("SIGKILL");
    await Promise.all(this.browsers.map(({ process }) => process.close()));
  }

  get pages(): DrivenPage[] {
    return this.browsers.flatMap(({ pages }) => [...pages]);
  }

  async #editUntil(stop: AbortSignal): Promise<void> {
    const prng = this.#prng;
    while (!stop.aborted) {
      const round = Math.floor(this.#acts++ / ACTS_PER_ROUND);
      const keys = keysOfRound(round);
      const key = prng.chance(0.1) ? titleOfRound(round) : prng.pick(keys)!;
      this.#keys.add(key);
      await prng.pick(this.pages)?.evaluate(
        ({ keys, key }) => {
          for (const each of keys) window.edits.user.visit(each);
          void window.edits.user.act(key);
        },
        { keys, key },
      );
      if (this.#setup.types === true && prng.chance(0.3))
        await prng.pick(this.pages)?.evaluate(() => window.edits.type());
      await pass(prng.pick(PAUSES_MS));
    }
  }

  async #startServer(): Promise<void> {
    this.#server = new ChildServer([
      "--import",
      "tsx",
      SERVER,
      this.#ready?.port ?? "0",
      join(this.#folder, "server"),
      this.#setup.keeps ? "1" : "0",
    ]);
    const printed = await this.#server.printed(/Ready: (.*)\n/);
    this.#ready ??= JSON.parse(printed) as Ready;
  }

  async #cut(browser: EditingBrowser, link: Link, meanwhile: () => Promise<void>): Promise<void> {
    await browser.setLink(link);
    this.#record(browser.name, link.sendMs === null ? "cut off" : "only sends");
    await meanwhile();
    this.#record(browser.name, "linked");
    await browser.setLink(HEALTHY);
  }

  /**
   * Tells the judge who can reach whom. A fault is recorded after it has begun and before it starts to end, so that no
   * message crosses a recorded cut. The judge allows for the time that processes and links need to return.
   */
  #record(host: string, state: HostState): void {
    const { role, keeps } = this.#setup;
    this.#states.set(host, state);
    const hostsThatAre = (wanted: HostState) => [...this.#states].flatMap(([name, is]) => (is === wanted ? name : []));
    const linked = hostsThatAre("linked");
    const groups = [linked, ...[...hostsThatAre("only sends"), ...hostsThatAre("cut off")].map((name) => [name])]
      .filter((hosts) => hosts.length > 0)
      .map((hosts) => ({
        hosts,
        nodes: hosts.filter((name) => role === "member" || name === "server"),
        hasServer: hosts.includes("server"),
        maySend: hosts.some((name) => this.#states.get(name) !== "cut off"),
        hasSignaling: !keeps && hosts === linked,
      }));
    this.#notes.push({ type: "network", groups, at: Date.now() });
  }

  /** Waits until all pages read and show the same values, and then logs a read of every key in every page. */
  async #review(keys: readonly string[]): Promise<void> {
    for (const key of keys) {
      const viewsOf = (page: DrivenPage) =>
        page.evaluate(async (key) => (await window.edits.user.views(key)).map(String), key);
      const distinct = async () => [...new Set((await Promise.all(this.pages.map(viewsOf))).flat())];
      await expect.poll(distinct, { ...PATIENT, message: `the pages agree on ${key}` }).toHaveLength(1);
      await Promise.all(this.pages.map((page) => page.evaluate((key) => window.edits.user.review(key), key)));
    }
  }

  /** Waits until all pages have saved and show the same text, logs it, and returns what `reader` loads. */
  async #reviewText(reader: DrivenPage): Promise<string> {
    const inAll = <Result>(work: () => Result) => Promise.all(this.pages.map((page) => page.evaluate(work)));
    const state = async () => ({
      unspread: await inAll(() => window.edits.typist!.unspread),
      texts: new Set(await inAll(() => window.edits.typist!.text)).size,
    });
    await expect.poll(state, PATIENT).toEqual({ unspread: this.pages.map(() => 0), texts: 1 });
    await inAll(() => window.edits.typist!.review());
    return reader.evaluate(() => window.edits.readFinalText());
  }

  #reload(browser: EditingBrowser): Promise<void> {
    return browser.reload(this.#prng.pick([...browser.pages])!);
  }

  async #drain(): Promise<void> {
    const stateOf = (page: DrivenPage) =>
      page.evaluate(() => {
        const { store, user } = window.edits;
        const { state, members, reachable, dormant } = store.status;
        return {
          state,
          unreachable: members - reachable,
          dormant,
          unspread: store.unspread.current,
          pending: user.pending,
        };
      });
    const settled = this.pages.map(() => ({ state: "online", unreachable: 0, dormant: 0, unspread: 0, pending: 0 }));
    await expect.poll(() => Promise.all(this.pages.map(stateOf)), PATIENT).toEqual(settled);
  }
}
