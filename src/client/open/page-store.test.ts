/** Tests a page's store on in-memory links and disks: failures while it opens, and a page that is left and restored. */

import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import type { PageWatcher } from "../../host/browser/page-lifecycle.ts";
import { defaultParameters } from "../../core/dynamo/protocol/config.ts";
import { NotReadyError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { ABSENCE_MS_MAX, GuardedClock } from "../../host/driver/guarded-clock.ts";
import { LeapingClock } from "../../host/driver/leaping-clock.ts";
import { MemoryDisk, MemoryStorage } from "../../host/driver/memory-storage.ts";
import { MemoryHub, MemoryTransport } from "../../host/driver/memory-transport.ts";
import type { StoreStatus } from "../api.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { type CloseBecause, type MakeOpening, PageStore } from "./page-store.ts";
import { json } from "../store/json.ts";
import { presence } from "../../presence.ts";

const utf8 = new TextEncoder();

/** A browser with numbered nodes, and one page in it. A page gets the lowest free node. */
class Browser {
  readonly clock = new LeapingClock();
  readonly hub = new MemoryHub();
  readonly disks = new Map<NodeId, MemoryDisk>();
  readonly held = new Set<NodeId>();
  /** What was opened and closed, in order. */
  readonly log: string[] = [];
  /** The step that fails. */
  broken: string | undefined;
  watcher: PageWatcher | undefined;

  closeBecause: CloseBecause | undefined;

  readonly make: MakeOpening = async (closeBecause) => {
    this.closeBecause = closeBecause;
    this.step("identity");
    const node = [1, 2, 3].map(nodeId).find((free) => !this.held.has(free))!;
    this.held.add(node);
    const prng = Prng.fromNumber(this.log.length + 1);
    const random = (count: number) => Uint8Array.from({ length: count }, () => prng.below(256));
    const disk = this.disks.get(node) ?? new MemoryDisk();
    this.disks.set(node, disk);
    const storage = new MemoryStorage({ disk });
    const memory = new MemoryTransport(this.hub, {
      self: node,
      cluster: "test",
      secret: new Uint8Array(32),
      clock: this.clock,
      random,
    });
    const transport = Object.assign(memory, {
      setCut: () => undefined,
      setServerCut: () => undefined,
      seedState: "none" as const,
    });
    this.spy("storage", storage);
    this.spy("transport", transport);
    await Promise.resolve();
    return {
      found: node === nodeId(1) ? { ...defaultParameters, partitions: 16 } : undefined,
      parts: {
        node,
        cluster: "test",
        storage,
        transport,
        clock: new GuardedClock(this.clock, { toleranceMs: ABSENCE_MS_MAX }),
        random,
        zone: "here",
        abandon: () => void this.log.push("abandoned"),
        onClosed: () => {
          this.held.delete(node);
          this.log.push("identity closed");
        },
      },
    };
  };

  readonly watch = (watcher: PageWatcher): (() => void) => {
    this.step("page");
    this.watcher = watcher;
    return () => {
      this.watcher = undefined;
      this.log.push("page closed");
    };
  };

  step(name: string): void {
    if (this.broken === name) throw new Error(`${name} is broken`);
    this.log.push(name);
  }

  spy(name: string, port: { open(...given: never[]): Promise<void>; close(): Promise<void> }): void {
    const [open, close] = [port.open.bind(port), port.close.bind(port)];
    port.open = async (...given) => {
      this.step(name);
      await open(...given);
    };
    port.close = () => {
      this.log.push(`${name} closed`);
      return close();
    };
  }

  /** Advances time until all pending work has finished. */
  async settle(): Promise<void> {
    await this.clock.pass(5_000);
  }
}

let browser: Browser;
let store: PageStore | undefined;
beforeEach(() => {
  browser = new Browser();
  store = undefined;
});
afterEach(() => store?.close());

async function opened(): Promise<PageStore> {
  store = await PageStore.open(browser.make, undefined, browser.watch);
  await browser.settle();
  expect(store.status.state).toBe("online");
  return store;
}

describe("when a step fails, everything opened before it is closed again, in order:", () => {
  const closed = ["transport closed", "storage closed", "identity closed"];
  test.each([
    ["identity", []],
    ["storage", ["identity", ...closed]],
    ["transport", ["identity", "storage", ...closed]],
    ["page", ["identity", "storage", "transport", ...closed]],
  ])("%s", async (broken, log) => {
    browser.broken = broken;
    await expect(PageStore.open(browser.make, 5_000, browser.watch)).rejects.toThrow(`${broken} is broken`);
    expect(browser.log).toEqual(log);
    expect(browser.held.size).toBe(0);
    expect(browser.watcher).toBeUndefined();
    await browser.settle();
    expect(browser.clock.pending).toBe(0);
  });

  test("the canary", async () => {
    await expect(PageStore.open(browser.make, 1, browser.watch)).rejects.toThrow(/canary's interval/);
    expect(browser.log).toEqual(["identity", "storage", "transport", ...closed]);
  });
});

describe("a page that is left and shown again", () => {
  test("keeps its store object, node, data, listeners and buckets", async () => {
    const page = await opened();
    const notes = page.bucket<string>("notes", { codec: json<string>() });
    await notes.put("a", "before");
    const states: StoreStatus["state"][] = [];
    page.on("status", ({ state }) => states.push(state));

    browser.watcher!.onLeaving();
    await browser.settle();
    expect(browser.held.size).toBe(0);
    expect(page.status).toMatchObject({ state: "closed" });
    browser.watcher!.onResumed("restored");
    expect(page.status).toMatchObject({ state: "starting", node: nodeId(1) });
    await expect(notes.get("a")).rejects.toThrow(/The page was restored.* Nothing was sent\. Wait for `ready/);
    await expect(notes.get("a")).rejects.toBeInstanceOf(NotReadyError);
    const ready = page.ready();
    await browser.settle();
    await ready;
    expect(page.status).toMatchObject({ state: "online", node: nodeId(1) });
    expect((await notes.get("a")).values).toEqual(["before"]);
    await notes.put("b", "after");
    await browser.settle();
    expect(states.at(-1)).toBe("online");
  });

  test("becomes another node if another tab has taken its own", async () => {
    const page = await opened();
    browser.watcher!.onLeaving();
    await browser.settle();
    const other = new Browser();
    Object.assign(other, { clock: browser.clock, hub: browser.hub, disks: browser.disks, held: browser.held });
    const tab = await PageStore.open(other.make, undefined, other.watch);
    browser.watcher!.onResumed("restored");
    await browser.settle();
    expect([tab.status.node, page.status.node]).toEqual([nodeId(1), nodeId(2)]);
    await tab.close();
  });

  test.each(["open", "closing"])("releases its disk before it freezes, if its store is %s", async (state) => {
    const page = await opened();
    browser.log.length = 0;
    if (state === "closing") void page.close();
    browser.watcher!.onLeaving();
    expect(browser.log).toEqual(["transport closed", "abandoned"]);
  });

  test("keeps the disk of a node that has departed until it is deleted", async () => {
    const other = await PageStore.open(browser.make, undefined, () => () => undefined);
    store = await PageStore.open(browser.make, undefined, browser.watch);
    browser.hub.transports.get(nodeId(2))!.connect(nodeId(1));
    await browser.settle();
    store.on("departed", () => browser.watcher!.onLeaving());
    await browser.clock.during(store.leave());
    expect(browser.log).not.toContain("abandoned");
    await other.close();
  });

  test("stays closed if the store was closed before or after it returned", async () => {
    for (const closes of ["before", "after"]) {
      const page = await opened();
      const watcher = browser.watcher!;
      watcher.onLeaving();
      if (closes === "before") await page.close();
      watcher.onResumed("restored");
      if (closes === "after") await page.close();
      await browser.settle();
      expect(page.status.state, closes).toBe("closed");
      expect(browser.held.size).toBe(0);
      expect(browser.watcher).toBeUndefined();
    }
  });

  test("holds at most one node and works in the end, however often and quickly it is left and shown", async () => {
    const page = await opened();
    await page.put("notes/a", utf8.encode("kept"));
    const prng = Prng.fromNumber(7);
    for (let i = 0; i < 200; i++) {
      browser.watcher!.onLeaving();
      for (let turns = prng.below(40); turns > 0; turns--) await Promise.resolve();
      browser.watcher!.onResumed("restored");
      for (let turns = prng.below(60); turns > 0; turns--) await Promise.resolve();
      expect(browser.held.size).toBeLessThanOrEqual(1);
    }
    await browser.settle();
    expect(page.status).toMatchObject({ state: "online", node: nodeId(1) });
    expect((await page.get("notes/a")).values).toEqual([utf8.encode("kept")]);
  });

  test.each(["identity", "storage", "transport"])("reports why it could not open again: %s", async (broken) => {
    const page = await opened();
    browser.watcher!.onLeaving();
    await browser.settle();
    browser.broken = broken;
    browser.watcher!.onResumed("restored");
    await browser.settle();
    expect(page.status).toMatchObject({
      state: "closed",
      reason: expect.stringContaining(`the store could not reopen (Error: ${broken} is broken)`) as string,
    });
    await expect(page.get("notes/a")).rejects.toThrow(/could not reopen.*Nothing was sent/);
    expect(browser.held.size).toBe(0);
    expect(browser.watcher).toBeUndefined();
  });

  test("is observed until the observer stops", async () => {
    const page = await opened();
    let steps = 0;
    const stop = page.inspector.observe({ stepped: () => void steps++, stored: () => undefined });
    browser.watcher!.onLeaving();
    await browser.settle();
    browser.watcher!.onResumed("restored");
    steps = 0;
    await browser.settle();
    expect(steps).toBeGreaterThan(0);
    stop();
    steps = 0;
    await page.put("notes/a", utf8.encode("unseen"));
    expect(steps).toBe(0);
  });

  test("keeps its canary running under the caller's handle", async () => {
    const page = await opened();
    const canary = page.startCanary({ intervalMs: 1_000 });
    browser.watcher!.onLeaving();
    browser.watcher!.onResumed("restored");
    await browser.settle();
    const { rounds } = canary.report;
    await browser.settle();
    expect(canary.report.rounds).toBeGreaterThan(rounds);
    canary.stop();
    const stopped = canary.report.rounds;
    await browser.settle();
    expect(canary.report.rounds).toBe(stopped);
  });
});

test("channels and presence continue when the page comes back", async () => {
  const other = await PageStore.open(browser.make, undefined, () => () => undefined);
  store = await PageStore.open(browser.make, undefined, browser.watch);
  browser.hub.transports.get(nodeId(2))!.connect(nodeId(1));
  const received: string[] = [];
  const [near, far] = [store.channel<string>("chat"), other.channel<string>("chat")];
  far.on((text) => far.send(`echo ${text}`));
  near.on((text) => received.push(text));
  presence(store, { name: "Ada" });
  const { others } = presence(other, { name: "Bob" });
  await browser.settle();
  near.send("before");
  await browser.settle();
  browser.watcher!.onLeaving();
  near.send("away");
  await browser.settle();
  expect(others.current).toEqual([]);
  browser.watcher!.onResumed("restored");
  await browser.settle();
  near.send("after");
  await browser.settle();
  expect(received).toEqual(["echo before", "echo after"]);
  expect(others.current).toEqual([{ node: nodeId(2), device: "here", state: { name: "Ada" } }]);
  await other.close();
});

test("a tab that leads the tables believes a week of sleep, but not a jump of a year", async () => {
  const [day, { clock }] = [86_400_000, browser];
  const trueWall = clock.wall;
  const page = await opened();
  await clock.during(page.setTable("holds", { partition: "id", expires: "until" }));
  const holds = page.table("holds");
  for (const id of [1, 30]) await clock.during(holds.put({ id, until: clock.wall() + id * day }));
  const idsAfter = async (shiftMs: number) => {
    clock.wall = () => trueWall() + shiftMs;
    return (await clock.during(holds.scan())).items.map(({ id }) => id);
  };
  expect(await idsAfter(7 * day)).toEqual([30]);
  expect(await idsAfter(372 * day)).toEqual([30]);
  expect(page.status.reason).toContain("365 days ahead");
  expect(await idsAfter(7 * day)).toEqual([30]);
  expect(page.status).not.toHaveProperty("clockJumpMs");
});

test("a page whose database a newer tab upgrades is closed and outdated", async () => {
  const own = new Browser();
  const store = await own.clock.during(PageStore.open(own.make, undefined, () => () => undefined));
  const causes: string[] = [];
  store.on("outdated", ({ cause }) => causes.push(cause));
  own.closeBecause!("another tab upgraded its database", "upgraded");
  await own.clock.pass(1_000);
  expect(causes).toEqual(["database"]);
  expect(store.status).toMatchObject({ state: "closed", outdated: true });
});
