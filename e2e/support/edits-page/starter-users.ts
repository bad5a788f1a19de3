/**
 * The load on a deployed starter: three devices of one user edit shared lists, and visitors keep signing in. The lists
 * are among the user's receipts, where the starter's role allows any value.
 */

import { setTimeout as pass } from "node:timers/promises";
import { type Browser, type Page, expect } from "@playwright/test";
import { inviteLink, parseInvite } from "../../../src/client/open/invite.ts";
import type { EditLog, Logged } from "../../../src/sim/stores/edits/edit-log.ts";
import { keysOfRound } from "../../../src/sim/stores/edits/editing-page.ts";
import { FULL } from "../full.ts";
import { PATIENT } from "./starter-cluster.ts";

const DEVICES = ["A", "B", "C"];
const PASSWORD = "a long password";
const EDITS_PER_ROUND = 20;
// The load does not slow down with the machine, and each sign-in costs a password hash. At full size the test runs
// alone; otherwise it must leave CPU time for the servers' repair and for the tests that run beside it.
const EDIT_EVERY_MS = FULL ? 500 : 1_000;
const SIGN_IN_EVERY_MS = FULL ? 1_000 : 3_000;

export class StarterUsers {
  /** For each device, and for "sign-ins", the times of their successes. */
  readonly successes = new Map([...DEVICES, "sign-ins"].map((name) => [name, [] as number[]]));
  readonly failedSignIns: string[] = [];
  readonly dialled = new Set<string>();
  readonly #browser: Browser;
  readonly #address: string;
  readonly #pages: Page[] = [];
  readonly #keys = new Set<string>();
  readonly #accounts = ["ada"];
  readonly #work: Promise<unknown>[] = [];
  #visitors = 0;
  #isStopped = false;

  constructor(browser: Browser, address: string) {
    this.#browser = browser;
    this.#address = address;
  }

  async start(): Promise<void> {
    const cookie = await this.#signIn("sign-up", "ada");
    const { id } = (await (await this.#post("groups/create", { name: "Trip" }, cookie)).json()) as { id: string };
    for (const device of DEVICES) {
      const page = await this.#browser.newPage();
      page.on("websocket", (socket) => this.dialled.add(socket.url()));
      await expect(
        await page.request.post(`${this.#address}api/sign-in`, { data: { name: "ada", password: PASSWORD } }),
      ).toBeOK();
      await this.#load(page, `device=${device}&page=${device}&login`);
      this.#pages.push(page);
    }
    const suffix = `/${id}/${await this.#pages[0]!.evaluate(() => window.edits.store.status.person)}/a`;
    for (const [i, page] of this.#pages.entries())
      this.#repeat(EDIT_EVERY_MS, (count) => this.#edit(page, DEVICES[i]!, count, suffix));
    this.#repeat(SIGN_IN_EVERY_MS, (count) => this.#visit(count));
  }

  /** Waits until every device has had further writes acknowledged, and further visitors have signed in. */
  async served(): Promise<void> {
    const since = Date.now();
    const waiting = () => [...this.successes].flatMap(([name, times]) => (times.at(-2)! > since ? [] : name));
    await expect.poll(waiting, PATIENT).toEqual([]);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Checks that all accounts exist, updates each key once more, and reads the results without a cache. */
  async finish(invite: string): Promise<EditLog> {
    this.stop();
    await Promise.all(this.#work);
    for (const name of this.#accounts) await expect(() => this.#signIn("sign-in", name)).toPass(PATIENT);
    const keys = [...this.#keys];
    await this.#drain();
    for (const key of keys) await this.#pages[0]!.evaluate((key) => window.edits.user.edit(key, "pure", true), key);
    await this.#drain();
    const refusals = await Promise.all(this.#pages.map((page) => page.evaluate(() => window.edits.user.refusals())));
    const logs = await Promise.all(this.#pages.map((page) => page.evaluate(() => window.edits.leave())));
    const reader = this.#pages[0]!;
    await this.#load(reader, `reader${inviteLink(parseInvite(invite)!, "about:blank").hash}`);
    const finals = await reader.evaluate((keys) => Promise.all(keys.map(window.edits.readFinal)), keys);
    const events = logs.flatMap((log) => JSON.parse(log) as Logged[]).sort((a, b) => a.at - b.at);
    return { disallowed: [], events, finals, refusals: refusals.flat() };
  }

  async close(): Promise<void> {
    this.stop();
    await Promise.all(this.#pages.map((page) => page.close()));
  }

  /** Users do not wait for each other, so an act begins even if the last one has not ended. */
  #repeat(everyMs: number, act: (count: number) => Promise<void>): void {
    void (async () => {
      for (let count = 0; !this.#isStopped; count++, await pass(everyMs)) {
        const acting = act(count);
        this.#work.push(acting);
        // `finish` reports a failure.
        acting.catch(() => {});
      }
    })();
  }

  async #edit(page: Page, device: string, count: number, suffix: string): Promise<void> {
    const key = keysOfRound(Math.floor(count / EDITS_PER_ROUND))[count % 2] + suffix;
    this.#keys.add(key);
    const times = await page.evaluate(
      (key) => (void window.edits.user.act(key), window.edits.acknowledged.splice(0)),
      key,
    );
    this.successes.get(device)!.push(...times);
  }

  /** The grant usually comes from another server than the session. */
  async #visit(count: number): Promise<void> {
    const isNew = count % 4 === 0;
    const name = isNew ? `user-${count}` : this.#accounts.at(-1)!;
    try {
      const cookie = await this.#signIn(isNew ? "sign-up" : "sign-in", name);
      if (isNew) this.#accounts.push(name);
      await (await this.#post("grant", {}, cookie)).text();
      this.successes.get("sign-ins")!.push(Date.now());
    } catch (error) {
      this.failedSignIns.push(String(error));
    }
  }

  /** Returns the cookies. */
  async #signIn(path: "sign-up" | "sign-in", name: string): Promise<string> {
    const { headers } = await this.#post(path, { name, password: PASSWORD });
    return headers
      .getSetCookie()
      .map((cookie) => cookie.split(";")[0])
      .join("; ");
  }

  async #post(path: string, body: object, cookie = ""): Promise<Response> {
    const response = await fetch(`${this.#address}api/${path}`, {
      method: "POST",
      headers: { "Content-Type": "application/json", "X-Real-IP": `192.0.2.${this.#visitors++ % 256}`, cookie },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(10_000),
    });
    if (!response.ok) throw new Error(`${path} got status ${response.status}`);
    return response;
  }

  async #load(page: Page, query: string): Promise<void> {
    await page.goto(`${this.#address}edits/index.html?bucket=receipts&${query}`);
    await page.waitForFunction(() => "edits" in window);
    await page.evaluate(() => window.edits.store.ready());
  }

  async #drain(): Promise<void> {
    for (const page of this.#pages)
      await page.waitForFunction(() => window.edits.store.unspread.current + window.edits.user.pending === 0);
  }
}
