/**
 * Test helpers that open the lab next to the real tabs of a cluster, perform actions through it, and query what it has
 * recorded.
 */

import { type Page, expect } from "@playwright/test";
import type { TestServer } from "../../playwright/index.ts";
import type { Key } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { LabAction } from "../../app/lab/model/worlds/actions.ts";
import type { Tab, Tabs } from "../support/tabs.ts";
import { look } from "../support/lab-page.ts";

let labs = 0;

export class TabsLab {
  readonly cluster: Tabs;
  readonly lab: Page;
  /** A key that only this lab uses. */
  readonly cart = `notes/lab-${++labs}`;
  readonly #troubles: string[] = [];

  private constructor(cluster: Tabs, lab: Page) {
    this.cluster = cluster;
    this.lab = lab;
    lab.on("pageerror", (error) => this.#troubles.push(String(error)));
  }

  /** Opens the lab in the same browser as the cluster's tabs. Resolves when all of them are reporting to it. */
  static async open(server: TestServer, cluster: Tabs): Promise<TabsLab> {
    const opened = new TabsLab(cluster, await cluster.context.newPage());
    const { lab } = opened;
    await lab.goto(`${server.address.href}#/lab/tabs/${server.invite.cluster}`);
    await expect(lab.getByTestId("lab-tabs-status")).toHaveAttribute("data-reporting", String(cluster.tabs.length));
    return opened;
  }

  /** Closes the lab's page. Fails if the page had an uncaught error. */
  async close(): Promise<void> {
    await this.lab.close();
    expect(this.#troubles).toEqual([]);
  }

  async look(panel: string): Promise<void> {
    await look(this.lab, panel);
  }

  /** The names of the tabs in the lab, in the order of `cluster.tabs`. */
  async names(): Promise<string[]> {
    const ids = await Promise.all(this.cluster.tabs.map((tab) => tab.node()));
    return this.lab.evaluate(
      (ids) => ids.map((id) => window.tabringLab!.scene.nodes.find((node) => node.id === id)?.name ?? ""),
      ids,
    );
  }

  async nameOf(tab: Tab): Promise<string> {
    return (await this.names())[this.cluster.tabs.indexOf(tab)] ?? "";
  }
}

/** The part of `window.tabringLab` that is used here. `lab.e2e.ts` declares its world and its nodes. */
interface Acting {
  act(act: LabAction): boolean;
}

export function act(page: Page, what: LabAction): Promise<boolean> {
  return page.evaluate((what) => (window.tabringLab as unknown as Acting).act(what), what);
}

/**
 * For each named node, the sorted values of the key on its disk according to the lab, or undefined if the node has no
 * record.
 */
export function held(page: Page, names: readonly string[], key: string): Promise<(readonly string[] | undefined)[]> {
  return page.evaluate(
    ({ names, key }) => {
      const { world, nodes } = window.tabringLab!.scene;
      return names.map((name) => {
        const id = nodes.find((node) => node.name === name)?.id;
        const record = id === undefined ? undefined : world.recordsOf(id, key as Key).record;
        return record?.siblings
          .map(({ value }) => (value === null ? "deleted" : new TextDecoder().decode(value)))
          .sort();
      });
    },
    { names, key },
  );
}
