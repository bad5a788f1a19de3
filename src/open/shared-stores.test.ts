import { setImmediate as turn } from "node:timers/promises";
import { expect, test } from "vitest";
import type { StoreStatus } from "../api.ts";
import { SharedStores } from "./shared-stores.ts";

function page() {
  const story: string[] = [];
  class Opened {
    #closed: Promise<void> | undefined;
    get status() {
      return { state: this.#closed === undefined ? "online" : "closed" } as StoreStatus;
    }
    close(): Promise<void> {
      return (this.#closed ??= turn().then(() => void story.push("closed")));
    }
    leave(): void {
      void this.close();
    }
  }
  const stores = new SharedStores<Opened>();
  const make = (): Promise<Opened> => {
    story.push("opens");
    return turn(new Opened());
  };
  return { story, stores, open: (signal?: AbortSignal, shared = true) => stores.open("a", make, shared, signal) };
}

test("two callers get one store, which closes with the last of them however often the first closes", async () => {
  const { story, open } = page();
  const [first, second] = await Promise.all([open(), open()]);
  await first.close();
  await first[Symbol.asyncDispose as unknown as "close"]();
  expect(story).toEqual(["opens"]);
  await second.close();
  expect(story).toEqual(["opens", "closed"]);
});

test("a store stays open if its last user closes right after the next has asked", async () => {
  const { open } = page();
  const first = await open();
  const [second] = await Promise.all([open(), first.close()]);
  expect(second.status.state).toBe("online");
});

test.each(["close", "leave"] as const)("after %s, an opening waits until the store is closed", async (end) => {
  const { story, open } = page();
  void (await open())[end]();
  await open();
  expect(story).toEqual(["opens", "closed", "opens"]);
});

test.each([true, false])("open, abort, open never has two stores at once (shared: %s)", async (shared) => {
  const { story, open } = page();
  const stop = new AbortController();
  const first = open(stop.signal, shared);
  stop.abort(new Error("unmounted"));
  await Promise.all([expect(first).rejects.toThrow("unmounted"), open(undefined, shared)]);
  expect(story).toEqual(["opens", "closed", "opens"]);
});

test("an abort opens nothing if it comes first, spares other callers, and does nothing afterwards", async () => {
  const { story, open } = page();
  await expect(open(AbortSignal.abort())).rejects.toMatchObject({ name: "AbortError" });
  expect(story).toEqual([]);
  const [early, late] = [new AbortController(), new AbortController()];
  const [first, second] = [open(early.signal), open(late.signal)];
  early.abort();
  await expect(first).rejects.toMatchObject({ name: "AbortError" });
  const store = await second;
  late.abort();
  expect(store.status.state).toBe("online");
});

test("an opening that fails rejects all who wait, and the next one starts anew", async () => {
  const { stores, open } = page();
  const all = await Promise.allSettled([stores.open("a", () => Promise.reject(new Error("full")), true), open()]);
  expect(all.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  expect((await open()).status.state).toBe("online");
});
