/** A keeping server and three browsers, whose users edit shared lists while faults strike. */

import { join } from "node:path";
import { setTimeout as pass } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { type Page, expect } from "@playwright/test";
import { type Fault, FaultRunner, type Lane } from "../../../playwright/fault-runner.ts";
import { ChildServer } from "../../../signaling/testing/child-server.ts";
import type { GuestInvite, Invite } from "../../../src/api.ts";
import { Prng } from "../../../src/base/prng.ts";
import { inviteLink } from "../../../src/open/invite.ts";
import type { EditLog, Logged } from "../../../src/testing/edits/edit-log.ts";
import { keysOfRound } from "../../../src/testing/edits/editing-page.ts";
import { HEALTHY, type Link, SILENT } from "../bad-link.ts";
import { EditingBrowser } from "./editing-browser.ts";

const SERVER = fileURLToPath(new URL("server.ts", import.meta.url));
const SEED = 1;
const ACTS_PER_ROUND = 40;
const PAUSES_MS = [0, 0, 20, 100, 300, 600];
const PATIENT = { timeout: 120_000, intervals: [100] };

export class EditingRun {
  readonly browsers: EditingBrowser[] = [];
  /** The times during which a browser received nothing. */
  readonly cuts: { readonly device: string; readonly from: number; readonly to: number }[] = [];
  readonly #role: "guest" | "member";
  readonly #folder: string;
  readonly #pageAddress: string;
  readonly #prng = Prng.fromNumber(SEED);
  readonly #notes: Logged[] = [];
  readonly #keys = new Set<string>();
  readonly #startedAt = Date.now();
  #server: ChildServer | undefined;
  #ready:
    | { readonly port: string; readonly node: string; readonly member: Invite; readonly guest: GuestInvite }
    | undefined;

  readonly #faultsOf = (browser: EditingBrowser): Record<string, Fault> => ({
    "silent link": ({ hold }) => this.#cut(browser, SILENT, hold),
    "lost replies and a reload": ({ hold }) =>
      this.#cut(browser, { sendMs: 0, receiveMs: null }, () => hold().then(() => this.#reload(browser))),
    "killed browser": () => browser.killAndStart(),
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
      await hold();
      this.#server!.process.kill("SIGCONT");
    },
    kill: async () => {
      await this.#server!.ended("SIGKILL");
      await this.#startServer();
    },
  };

  constructor(role: "guest" | "member", folder: string, pageAddress: string) {
    this.#role = role;
    this.#folder = folder;
    this.#pageAddress = pageAddress;
  }

  async start(): Promise<void> {
    await this.#startServer();
    const link = inviteLink(this.#ready![this.#role], this.#pageAddress);
    for (const [name, tabs] of Object.entries({ A: 2, B: 1, C: 1 }))
      this.browsers.push(new EditingBrowser(name, join(this.#folder, name), link, tabs));
    await Promise.all(this.browsers.map((browser) => browser.start()));
    await this.#drain();
  }

  /** The server and each browser have their own lane of faults. Even in the shortest run, each has two. */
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
    await runner.run([lane("server", this.#serverFaults, 0), ...browsers], (stop) => [this.#editUntil(stop)]);
  }

  /** Updates each key once more, and reads the result with a store that has no cache. */
  async finish(): Promise<EditLog> {
    const keys = [...this.#keys];
    await this.#drain();
    for (const key of keys)
      await this.#prng.pick(this.#pages)!.evaluate((key) => window.edits.user.edit(key, "pure", true), key);
    await this.#drain();
    const refusals = await Promise.all(this.#pages.map((page) => page.evaluate(() => window.edits.user.refusals())));
    const { page } = await this.browsers[0]!.process.newTab();
    await page.goto(inviteLink(this.#ready!.member, `${this.#pageAddress}?reader`).href);
    await page.waitForFunction(() => "edits" in window);
    await page.evaluate(() => window.edits.store.ready());
    const finals = await page.evaluate((keys) => Promise.all(keys.map(window.edits.readFinal)), keys);
    for (const browser of this.browsers) await browser.leave();
    const events = [...this.#notes, ...this.browsers.flatMap(({ events }) => events)]
      .map((event) => ({ ...event, at: event.at - this.#startedAt }))
      .sort((a, b) => a.at - b.at);
    return { onlyServer: this.#ready!.node, disallowed: [], events, finals, refusals: refusals.flat() };
  }

  async close(): Promise<void> {
    await this.#server?.ended("SIGKILL");
    await Promise.all(this.browsers.map(({ process }) => process.close()));
  }

  get #pages(): Page[] {
    return this.browsers.flatMap(({ pages }) => [...pages]);
  }

  async #editUntil(stop: AbortSignal): Promise<void> {
    const prng = this.#prng;
    for (let acts = 0; !stop.aborted; acts++) {
      const keys = keysOfRound(Math.floor(acts / ACTS_PER_ROUND));
      const key = prng.pick(keys)!;
      this.#keys.add(key);
      await prng.pick(this.#pages)?.evaluate(
        ({ keys, key }) => {
          for (const each of keys) window.edits.user.visit(each);
          void window.edits.user.act(key);
        },
        { keys, key },
      );
      await pass(prng.pick(PAUSES_MS));
    }
  }

  async #startServer(): Promise<void> {
    this.#server = new ChildServer(["--import", "tsx", SERVER, this.#ready?.port ?? "0", join(this.#folder, "server")]);
    const printed = await this.#server.printed(/Ready: (.*)\n/);
    this.#ready ??= JSON.parse(printed) as { port: string; readonly node: string; member: Invite; guest: GuestInvite };
  }

  async #cut(browser: EditingBrowser, link: Link, meanwhile: () => Promise<void>): Promise<void> {
    await browser.setLink(link);
    const from = Date.now() - this.#startedAt;
    await meanwhile();
    this.cuts.push({ device: browser.name, from, to: Date.now() - this.#startedAt });
    await browser.setLink(HEALTHY);
  }

  #reload(browser: EditingBrowser): Promise<void> {
    return browser.reload(this.#prng.pick([...browser.pages])!);
  }

  async #drain(): Promise<void> {
    const stateOf = (page: Page) =>
      page.evaluate(() => {
        const { store, user } = window.edits;
        const { state, members, reachable } = store.status;
        return { state, unreachable: members - reachable, unspread: store.unspread.current, pending: user.pending };
      });
    const settled = this.#pages.map(() => ({ state: "online", unreachable: 0, unspread: 0, pending: 0 }));
    await expect.poll(() => Promise.all(this.#pages.map(stateOf)), PATIENT).toEqual(settled);
  }
}
