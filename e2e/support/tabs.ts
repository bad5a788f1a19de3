/**
 * Operates the stores in real tabs, for both fixtures: `devices.ts` and `disk-cluster.ts`. Every wait in this file is
 * for a condition, never for a fixed time.
 */

import { type BrowserContext, expect, type Page } from "@playwright/test";
import { obstaclesToOnline } from "../../playwright/agreement.ts";
import { crashPages } from "../../playwright/renderer.ts";
import { Waits } from "../../playwright/waits.ts";
import type { GetOptions, NodeInfo, PreferenceEntry, PutOptions, Store, StoreStatus } from "../../src/client/api.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { RequestReport } from "../../src/core/dynamo/protocol/message.ts";
import type { DrivenPage } from "./driven-page.ts";

const READY_MS = 30_000;
/** This is long because data transfer to a new member yields to the shop's reads, which is slow on a busy machine. */
export const SETTLED_MS = 150_000;

declare global {
  interface Window {
    /** Set by the shop while a store is open. */
    tabring?: { readonly store: Store } | undefined;
    /** Set by the examples, and by tests that open a store themselves. */
    store: Store;
    /** The `refused` events that the store has emitted since {@link Tab.listenForRefusals}. */
    refusals?: Refusal[];
  }
}

/** Polls until `condition` returns true. Instead of false, it may return a description for the timeout's error. */
export function waitUntil(
  condition: () => boolean | string | Promise<boolean | string>,
  { what, timeoutMs = READY_MS }: { readonly what: string; readonly timeoutMs?: number },
): Promise<void> {
  // `expect.poll` is avoided here, because it builds an error with a source-mapped stack for every attempt.
  return new Waits().until(what, timeoutMs, async () => {
    const state = await condition();
    return state === true ? [] : [state === false ? "The condition is false." : state];
  });
}

/** A store's error, copied out of the page as plain data. */
export interface Refusal {
  readonly name: string;
  readonly code: string;
  readonly message: string;
  readonly peer?: string | undefined;
}

/** Thrown in the test process when the store in the page throws. */
export class StoreRefusal extends Error {
  readonly refusal: Refusal;
  constructor(refusal: Refusal) {
    super(`${refusal.name} (${refusal.code}): ${refusal.message}`);
    this.refusal = refusal;
  }
}

/** Bytes as a plain array, which can be passed into and out of the page. */
export type Bytes = readonly number[];

export interface TabGet {
  /** The values that are not deleted, as sorted strings. */
  readonly values: readonly string[];
  /** The sorted operation ids of all siblings, including deletes. */
  readonly operations: readonly string[];
  readonly context: Bytes;
  readonly report: RequestReport;
}

export interface TabPut {
  readonly context: Bytes;
  readonly siblings: number;
  readonly report: RequestReport;
}

type Answer<Result> = { readonly result: Result } | { readonly refusal: Refusal };

function unwrap<Result>(answer: Answer<Result>): Result {
  if ("refusal" in answer) throw new StoreRefusal(answer.refusal);
  return answer.result;
}

/** Returns the error with which the store rejects the request. Throws if the request succeeds. */
export async function refusalOf(attempt: Promise<unknown>): Promise<Refusal> {
  try {
    await attempt;
  } catch (error) {
    if (error instanceof StoreRefusal) return error.refusal;
    throw error;
  }
  throw new Error("The store accepted a request that it should have refused.");
}

/** One page and the store that it has opened. The methods that declare `this` need a page of Playwright. */
export class Tab<Driven extends DrivenPage = Page> {
  readonly page: Driven;
  /** Uncaught errors in the page. */
  readonly uncaught: string[] = [];

  constructor(page: Driven) {
    this.page = page;
    page.on("pageerror", (error) => this.uncaught.push(error.stack ?? String(error)));
  }

  /** Undefined until the page has opened a store. */
  status(): Promise<StoreStatus | undefined> {
    return this.page.evaluate(() => window.tabring?.store.status);
  }

  /** Waits until the store is open and returns its node id, which does not change while it is open. */
  async node(this: Tab): Promise<NodeId> {
    await this.opened();
    return this.page.evaluate(() => window.tabring!.store.status.node);
  }

  /** Waits until the page has opened its store. The store may still be waiting for its cluster. */
  async opened(this: Tab): Promise<void> {
    await this.page.waitForFunction(() => window.tabring !== undefined, undefined, { timeout: READY_MS });
  }

  /** Waits until the shop has read its catalogue from the store. It shows its built-in books before that. */
  async stocked(this: Tab): Promise<void> {
    await expect(this.page.getByTestId("catalogue")).toHaveAttribute("data-phase", "ready", { timeout: SETTLED_MS });
  }

  nodes(): Promise<readonly NodeInfo[]> {
    return this.page.evaluate(() => window.tabring!.store.nodes());
  }

  /** The kind of link between this tab and `node`. */
  async linkTo(node: NodeId): Promise<NodeInfo["link"]> {
    return (await this.nodes()).find((info) => info.node === node)?.link;
  }

  preferenceList(key: string): Promise<readonly PreferenceEntry[]> {
    return this.page.evaluate((name) => window.tabring!.store.preferenceList(name), key);
  }

  async get(key: string, options: Pick<GetOptions, "r" | "timeoutMs"> = {}): Promise<TabGet> {
    const answer = await this.page.evaluate(
      async ({ key, options }): Promise<Answer<TabGet>> => {
        try {
          const { values, siblings, context, report } = await window.tabring!.store.get(key, options);
          const texts = values.map((value) => new TextDecoder().decode(value)).sort();
          const operations = siblings.map((sibling) => sibling.operation).sort();
          return { result: { values: texts, operations, context: Array.from(context), report } };
        } catch (error) {
          const { name, code, message } = error as Refusal;
          return { refusal: { name, code, message } };
        }
      },
      { key, options },
    );
    return unwrap(answer);
  }

  /** `context` comes from an earlier get or put. */
  async put(
    key: string,
    text: string,
    options: Pick<PutOptions, "w" | "timeoutMs" | "operation"> & { readonly context?: Bytes } = {},
  ): Promise<TabPut> {
    const answer = await this.page.evaluate(
      async ({ key, text, options: { context, ...rest } }): Promise<Answer<TabPut>> => {
        try {
          const seen = context === undefined ? undefined : Uint8Array.from(context);
          const value = new TextEncoder().encode(text);
          const result = await window.tabring!.store.put(key, value, { ...rest, context: seen });
          return {
            result: { context: Array.from(result.context), siblings: result.siblings, report: result.report },
          };
        } catch (error) {
          const { name, code, message } = error as Refusal;
          return { refusal: { name, code, message } };
        }
      },
      { key, text, options },
    );
    return unwrap(answer);
  }

  cutOff(): Promise<void> {
    return this.page.evaluate(() => window.tabring!.store.faults.cutOff());
  }

  cut(nodes: readonly NodeId[]): Promise<void> {
    return this.page.evaluate((others) => window.tabring!.store.faults.cut(others), nodes);
  }

  heal(): Promise<void> {
    return this.page.evaluate(() => window.tabring!.store.faults.heal());
  }

  /** The number of hints that this tab stores for other nodes. */
  async hints(): Promise<number> {
    return (await this.status())?.hintsOwed ?? 0;
  }

  /** Starts recording the store's `refused` events for {@link refusals}. */
  async listenForRefusals(): Promise<void> {
    await this.page.evaluate(() => {
      const refusals: Refusal[] = [];
      window.refusals = refusals;
      window.tabring!.store.on("refused", ({ error, peer }) => {
        const { name, code, message } = error as Error & { code?: string };
        refusals.push({ name, code: code ?? "", message, peer });
      });
    });
  }

  refusals(): Promise<readonly Refusal[]> {
    return this.page.evaluate(() => window.refusals ?? []);
  }

  /** Closes the tab as a user would. */
  close(this: Tab): Promise<void> {
    return this.page.close({ runBeforeUnload: false });
  }

  /** Crashes the renderer, so that the store cannot shut down cleanly, and then closes the page. */
  kill(this: Tab): Promise<void> {
    return crashPages([this.page]);
  }

  async reload(): Promise<void> {
    await this.page.reload();
  }
}

/** The tabs of one browser context. */
export class Tabs {
  readonly tabs: Tab[] = [];
  readonly context: BrowserContext;
  /** The address that tabs open by default. It is empty if each tab needs its own. */
  readonly invite: string;

  constructor(context: BrowserContext, invite = "") {
    this.context = context;
    this.invite = invite;
  }

  /** Opens a tab, without waiting for its store. */
  async openTab(address = this.invite): Promise<Tab> {
    const tab = this.adopt(await this.context.newPage());
    await tab.page.goto(address);
    return tab;
  }

  /** Opens tabs until `count` of them form a settled cluster. With `shop`, each also shows the whole catalogue. */
  async growTo(count: number, { shop = false } = {}): Promise<void> {
    // Open the tabs one at a time, because tabs that join together claim the same tokens and need time to correct that.
    // The first tab writes the catalogue while it is alone and otherwise idle.
    for (let i = 0; i < count; i++) {
      const tab = this.tabs[i] ?? (await this.openTab());
      if (shop) await tab.stocked();
      await this.settled();
    }
  }

  /** Adds a page that is already open. */
  adopt(page: Page): Tab {
    const tab = new Tab(page);
    this.tabs.push(tab);
    return tab;
  }

  async killTab(tab: Tab): Promise<void> {
    await tab.kill();
    this.#forget(tab);
  }

  async closeTab(tab: Tab): Promise<void> {
    await tab.close();
    this.#forget(tab);
  }

  #forget(tab: Tab): void {
    this.tabs.splice(this.tabs.indexOf(tab), 1);
  }

  /** Finds the tab that runs `node`. */
  async tabOf(node: NodeId): Promise<Tab> {
    for (const tab of this.tabs) if ((await tab.node()) === node) return tab;
    throw new Error(`No tab runs node ${node}.`);
  }

  /** See {@link untilSettled}. */
  settled(options?: Parameters<typeof untilSettled>[1]): Promise<void> {
    return untilSettled(this.tabs, options);
  }

  /** The total number of hints in all open tabs. */
  async hints(): Promise<number> {
    return (await Promise.all(this.tabs.map((tab) => tab.hints()))).reduce((sum, hints) => sum + hints, 0);
  }

  close(): Promise<void> {
    return this.context.close();
  }
}

/**
 * Waits until the tabs are online, as the published fixture defines it, and all see the same, even distribution of
 * tokens. Tabs that join simultaneously claim the same tokens, and correct this only after their views have settled.
 *
 * `members` is the number of members that store data. It defaults to the number of open tabs. Links begin on the
 * server's relay, so this also waits until those between the tabs are direct, unless `relayed` is set.
 */
export function untilSettled(
  tabs: readonly Tab<DrivenPage>[],
  { members = tabs.length, relayed = false, timeoutMs = SETTLED_MS } = {},
): Promise<void> {
  return new Waits().until(`${tabs.length} tabs form one cluster of ${members}`, timeoutMs, async () => {
    const views = await Promise.all(
      tabs.map(({ page }, i) =>
        page.evaluate(
          (name) => {
            const store = window.tabring?.store;
            return store && { name, status: store.status, nodes: store.nodes() };
          },
          `tab ${i + 1}`,
        ),
      ),
    );
    if (!views.every((view) => view !== undefined)) return [`tab ${views.indexOf(undefined) + 1} has no store.`];
    const shares = views.map(({ nodes }) => nodes.filter(({ capacity }) => capacity > 0).map(({ tokens }) => tokens));
    const [agreed = []] = shares;
    const isEven = agreed.length === members && Math.max(...agreed) - Math.min(...agreed) <= 1;
    const unsettled = views.flatMap(({ name, status }, i) =>
      isEven && shares[i]!.join() === agreed.join() && status.partitionsJoining === 0 && status.state !== "alone"
        ? []
        : [`${name} sees the tokens ${shares[i]!.join(" ")}. ${status.reason}`],
    );
    const own = new Set(views.map(({ status }) => status.node));
    const indirect = views
      .filter(({ nodes }) => !relayed && nodes.some(({ node, link }) => link === "relayed" && own.has(node)))
      .map(({ name }) => `${name} still has a relayed link.`);
    return [...obstaclesToOnline(views), ...unsettled, ...indirect];
  });
}

/** Finds `count` keys that `node` owns, according to the preference lists in `tab`. */
export async function keysOwnedBy(tab: Tab, node: NodeId, count: number, prefix = "keys/"): Promise<string[]> {
  return tab.page.evaluate(
    ({ node, count, prefix }) => {
      const keys: string[] = [];
      for (let i = 0; keys.length < count && i < 100_000; i++) {
        const key = `${prefix}${i}`;
        const owners = window.tabring!.store.preferenceList(key).filter((entry) => entry.role === "owner");
        if (owners.some((entry) => entry.node === node)) keys.push(key);
      }
      if (keys.length < count) {
        const { store } = window.tabring!;
        const seen = { status: store.status, nodes: store.nodes(), list: store.preferenceList(`${prefix}0`) };
        throw new Error(`${node} owns only ${keys.length} of 100,000 keys: ${JSON.stringify(seen)}`);
      }
      return keys;
    },
    { node, count, prefix },
  );
}

/** The ids of these tabs, sorted. */
export async function idsOf(tabs: readonly Tab[]): Promise<NodeId[]> {
  return (await Promise.all(tabs.map((tab) => tab.node()))).sort();
}
