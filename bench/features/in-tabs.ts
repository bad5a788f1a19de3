/** Trials in Chromium. Each tab has a new origin, so it is a new device with an empty database. */

import type { Page } from "@playwright/test";
import { sum } from "../figures.ts";
import { profile, profileTable } from "../profile.ts";
import { serve } from "../site.ts";
import type { Visit } from "./pages/job.ts";
import { type Admit, SERVERS, type ServerName } from "./servers.ts";
import type { PageName } from "./site.ts";
import type { Rig, Sample, Trial } from "./trial.ts";

/** The devices of one trial, which all open the same page. */
class Devices {
  readonly #rig: Rig;
  readonly #name: PageName;
  readonly #admit: Admit;
  readonly #task: Omit<Visit, "server">;
  readonly #visits = new Map<Page, Visit>();
  readonly #bytesBefore = new Map<Page, number>();

  constructor(rig: Rig, name: PageName, admit: Admit, task: Omit<Visit, "server">) {
    this.#rig = rig;
    this.#name = name;
    this.#admit = admit;
    this.#task = task;
    rig.scope.defer(() => rig.tabs.clear());
  }

  /** Opens a tab that has loaded its script, but has not connected. */
  async add(): Promise<Page> {
    const { scope, tabs } = this.#rig;
    const site = await serve(tabs.builtFolder);
    scope.defer(() => site.close());
    const page = await tabs.addAt(`${site.address}empty.html`);
    this.#visits.set(page, { ...this.#task, server: await this.#admit() });
    return this.load(page);
  }

  async load(page: Page): Promise<Page> {
    await page.evaluate(`import("/${this.#name}.js").then(() => undefined)`);
    return page;
  }

  /** Connects one more tab, and waits until all tabs are linked. */
  async addLinked(): Promise<Page> {
    const page = await this.add();
    await page.evaluate((visit) => featurePage.connect(visit), this.#visits.get(page)!);
    const { pages } = this.#rig.tabs;
    for (const each of pages)
      await each.waitForFunction((tabs) => featurePage.isLinked(tabs), pages.length, { polling: 20, timeout: 0 });
    return page;
  }

  /** Connects the tab and starts to read. Resolves with the time at which it began. */
  open(page: Page): Promise<number> {
    return page.evaluate((visit) => featurePage.open(visit), this.#visits.get(page)!);
  }

  /** The heap's growth counts from here. */
  async weigh(...pages: Page[]): Promise<void> {
    await Promise.all(pages.map(async (page) => this.#bytesBefore.set(page, await this.#rig.tabs.memoryBytes(page))));
  }

  /** Once the browser is idle, times from `begin` until `reader` shows the right result. */
  async time(begin: () => Promise<number>, reader: Page): Promise<Sample> {
    const { tabs, isProfiled } = this.#rig;
    await tabs.quiet();
    let ms = Number.NaN;
    let work = async (): Promise<void> => {
      const begunAt = await begin();
      ms = (await shownAt(reader)) - begunAt;
    };
    for (const page of isProfiled ? tabs.pages : []) {
      const inner = work;
      const title = `${this.#name}, ${this.#task.job}, ${this.#task.size}, ${page === reader ? "reader" : "writer"}`;
      work = async () => console.log(profileTable(title, await profile(page, tabs.builtFolder, inner)));
    }
    await work();
    const grown = [...this.#bytesBefore].map(async ([page, before]) => (await tabs.memoryBytes(page)) - before);
    const bytes = sum(await Promise.all(grown));
    await reader.evaluate(() => featurePage.check());
    return { ms, bytes };
  }
}

const prepare = (page: Page) => page.evaluate(() => featurePage.prepare());
const write = (page: Page) => page.evaluate(() => featurePage.write());
const read = (page: Page) => page.evaluate(() => featurePage.read());
const saved = (page: Page) => page.evaluate(() => featurePage.saved());
const shownAt = (page: Page) => page.evaluate(() => featurePage.shownAt());

const SCENARIOS = {
  /** From the first write in one tab until another tab shows the last. */
  async live(devices) {
    const [writer, reader] = [await devices.addLinked(), await devices.addLinked()];
    await devices.weigh(writer, reader);
    await prepare(writer);
    await read(reader);
    return devices.time(() => write(writer), reader);
  },

  /** From the opening of the store, after a reload, until the tab shows again what another tab has written. */
  async reload(devices) {
    const [writer, reader] = [await devices.addLinked(), await devices.addLinked()];
    await prepare(writer);
    await read(reader);
    await write(writer);
    await shownAt(reader);
    await Promise.all([saved(writer), saved(reader)]);
    await reader.reload();
    await devices.weigh(await devices.load(reader));
    return devices.time(() => devices.open(reader), reader);
  },

  /** From the opening of the store on a new device until it shows what a closed device has written. */
  async later(devices, { tabs }) {
    const writer = await devices.addLinked();
    await write(writer);
    await saved(writer);
    await tabs.closeLast();
    const reader = await devices.add();
    await devices.weigh(reader);
    return devices.time(() => devices.open(reader), reader);
  },

  /** The job's `read` in a single tab. */
  async alone(devices) {
    const page = await devices.addLinked();
    await devices.weigh(page);
    await prepare(page);
    return devices.time(() => read(page), page);
  },
} satisfies Record<string, (devices: Devices, rig: Rig) => Promise<Sample>>;

export type Scenario = keyof typeof SCENARIOS;

export function inTabs(scenario: Scenario, page: PageName, job: string, server: ServerName): Trial {
  return async (rig, size) =>
    SCENARIOS[scenario](new Devices(rig, page, await SERVERS[server](rig), { job, size }), rig);
}
