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

test("a shared store closes only with its last caller, even if the first caller closes twice", async () => {
  const { story, open } = page();
  const [first, second] = await Promise.all([open(), open()]);
  await first.close();
  await first[Symbol.asyncDispose as unknown as "close"]();
  expect(story).toEqual(["opens"]);
  await second.close();
  expect(story).toEqual(["opens", "closed"]);
});

test("a store stays open if its last user closes right after another caller starts to open it", async () => {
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

test("an abort prevents opening, does not affect other callers, and has no effect once the store is open", async () => {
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

test("a failed open rejects all waiting callers, and the next open starts afresh", async () => {
  const { stores, open } = page();
  const all = await Promise.allSettled([stores.open("a", () => Promise.reject(new Error("full")), true), open()]);
  expect(all.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  expect((await open()).status.state).toBe("online");
});
