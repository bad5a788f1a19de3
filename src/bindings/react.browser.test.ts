/**
 * Tests the hooks in StrictMode on an in-memory cluster, and the provider on a real store. `vitest.config.ts` runs this
 * file with React 18 and with React 19.
 */

import { Component, type ReactNode, StrictMode, Suspense, createElement, useState } from "react";
import { flushSync } from "react-dom";
import { createRoot } from "react-dom/client";
import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../api.ts";
import { NotReadyError, WrongSecretError } from "../base/errors.ts";
import { add, counter } from "../crdt.ts";
import { InvalidArgumentError } from "../driver/arguments.ts";
import { newCluster, openStore } from "../open/open-store.ts";
import {
  TabringProvider,
  type TabringProviderProps,
  useBucket,
  useList,
  useLive,
  useLiveQuery,
  useStatus,
  useStore,
  useValue,
} from "../react.ts";
import { testCluster } from "../testing.ts";

const eventually = <Value>(read: () => Value) => expect.poll(read, { timeout: 60_000, interval: 10 });

class Boundary extends Component<{ errors: unknown[]; children?: ReactNode }> {
  override state = { hasFailed: false };
  static getDerivedStateFromError = () => ({ hasFailed: true });
  override componentDidCatch = (error: unknown) => void this.props.errors.push(error);
  override render = () => (this.state.hasFailed ? null : this.props.children);
}

/** Renders a component that uses the hook, and records the hook's result for each render. */
function mount<Result>(props: TabringProviderProps, hook: () => Result) {
  const element = document.createElement("div");
  const errors: unknown[] = [];
  const root = createRoot(element);
  onTestFinished(() => root.unmount());
  const rendered: Result[] = [];
  const User = (): ReactNode => (rendered.push(hook()), "rendered");
  const rerender = (now: TabringProviderProps & { key?: number } = props) => {
    const provider = createElement(TabringProvider, now, createElement(User));
    flushSync(() => root.render(createElement(StrictMode, {}, createElement(Boundary, { errors }, provider))));
  };
  rerender();
  return { element, errors, root, rendered, rerender, last: () => rendered.at(-1)! };
}

async function open() {
  const cluster = await testCluster(2);
  onTestFinished(() => cluster.close());
  return { cluster, store: cluster.stores[0]!, other: cluster.stores[1]! };
}

test("useValue loads, follows another device, and never shows the value of an earlier key", async () => {
  const { store, other } = await open();
  let key = "today";
  const { last, rerender, rendered } = mount({ store }, () => useValue<string>("notes", key));
  expect(last()[2]).toBe("loading");
  await eventually(() => last()[2]).toBe("live");
  await other.bucket("notes").put("today", "tea");
  await eventually(() => last()[0]).toBe("tea");
  expect(last()[1]).toBe(rendered[0]![1]);
  [key, rendered.length] = ["tomorrow", 0];
  rerender();
  expect(rendered.map(([value]) => value)).not.toContain("tea");
});

test("typing on a slow link renders immediately in all hooks, never regresses, and needs few writes", async () => {
  const { cluster, store, other } = await open();
  const { last, rendered } = mount({ store }, () => ({
    set: useValue<string>("notes", "today")[1],
    text: useValue<string>("notes", "today")[0] ?? "",
  }));
  store.faults.addLatency(200);
  const saves: Promise<unknown>[] = [];
  for (let length = 1; length <= 30; length++) {
    flushSync(() => saves.push(last().set(`${last().text}x`)));
    expect(last().text).toHaveLength(length);
    await cluster.pass(20);
  }
  expect(new Set(await Promise.all(saves)).size).toBeLessThan(10);
  await cluster.pass(2_000);
  const texts = rendered.map(({ text }) => text);
  expect(texts).toEqual(texts.toSorted());
  expect((await other.bucket("notes").get("today")).values).toEqual(["x".repeat(30)]);
});

test("an updater function changes the stored value, even before it has loaded, and undefined deletes it", async () => {
  const { store, other } = await open();
  await other.bucket("lists").put("today", ["tea"]);
  const { last } = mount({ store }, () => useValue<string[]>("lists", "today"));
  await Promise.all(["milk", "bread"].map((item) => last()[1]((list = []) => [...list, item])));
  await eventually(() => last()[0]).toEqual(["tea", "milk", "bread"]);
  await last()[1](undefined);
  expect((await other.bucket("lists").get("today")).values).toEqual([]);
});

test("an edit is copied, an invalid edit fails on its own, and a failed edit is rolled back", async () => {
  const { cluster, store } = await open();
  const { last } = mount({ store }, () => useValue<unknown[]>("lists", "today"));
  const list = ["tea"];
  const saved = last()[1](list);
  list.push("changed");
  await expect(last()[1]([new Date()])).rejects.toThrow(InvalidArgumentError);
  await saved;
  await cluster.pass(1_000);
  await store.close();
  await expect(last()[1](["milk"])).rejects.toThrow(NotReadyError);
  await eventually(() => last()[0]).toEqual(["tea"]);
});

test("lists, counters and the status follow the cluster, even if the options are new on each render", async () => {
  const { cluster, store, other } = await open();
  const { last, rerender } = mount({ store }, () => ({
    list: useList<string>("notes", { prefix: "a" }),
    votes: useLive(useBucket("votes", counter()).live("tea"))?.total,
    state: useStatus().state,
  }));
  for (const key of ["a", "b"]) await other.bucket("notes").put(key, key);
  await other.bucket("votes", counter()).update("tea", add(2));
  await eventually(last).toMatchObject({ list: [{ key: "a" }], votes: 2, state: "online" });
  const { list } = last();
  rerender();
  expect(last().list).toBe(list);
  await other.close();
  await cluster.pass(10_000);
  await eventually(() => last().state).toBe("alone");
});

test("useLiveQuery reports an error, follows the table, and never shows the items of earlier arguments", async () => {
  const { store, other } = await open();
  await other.setTable("other", { partition: "id" });
  let [show, limit] = ["hamlet", 1];
  const { last, rerender, rendered } = mount({ store }, () => useLiveQuery("seats", show, { limit }));
  expect(last()).toEqual({ items: [], state: "loading", hasMore: false, unreadable: [] });
  await eventually(() => last().error?.name).toBe("NoTableError");
  await other.setTable("seats", { partition: "show", sort: "seat" });
  for (const seat of [1, 2]) await other.table("seats").put({ show, seat });
  await eventually(last).toEqual({ items: [{ show, seat: 1 }], state: "live", hasMore: true, unreadable: [] });
  limit = 2;
  rerender();
  expect(last().items).toHaveLength(1);
  await eventually(() => [last().items.length, last().hasMore]).toEqual([2, false]);
  [show, rendered.length] = ["lear", 0];
  rerender();
  await eventually(() => last().state).toBe("live");
  expect(rendered.flatMap(({ items }) => items)).toEqual([]);
});

test("the provider keeps its node when mounted again, and saves edits before it changes the cluster", async () => {
  const [first, second] = [newCluster(), newCluster()].map((invite) => ({ ...invite, seeds: [], found: true }));
  const { last, rerender, element, root } = mount({ options: first!, fallback: "Opening" }, () => ({
    store: useStore(),
    set: useValue<string>("notes", "today")[1],
  }));
  expect(element.textContent).toBe("Opening");
  await eventually(() => element.textContent).toBe("rendered");
  const { node } = last().store.status;
  rerender({ options: { ...first! } });
  expect(element.textContent).toBe("rendered");
  rerender({ options: first!, key: 2 });
  await eventually(() => element.textContent).toBe("rendered");
  const { store, set } = last();
  expect(store.status).toMatchObject({ node, members: 1 });

  // The write takes longer than the store stays open after an unmount.
  store.faults.freeze(1_500);
  void set("tea");
  rerender({ options: second!, key: 2 });
  expect(element.textContent).toBe("");
  await eventually(() => [store.status.state, last().store.status.cluster]).toEqual(["closed", second!.cluster]);
  root.unmount();
  const again = await openStore({ ...first!, shared: true });
  onTestFinished(() => again.close());
  expect((await again.bucket("notes").get("today")).value).toBe("tea");
});

test("a sibling that suspends neither closes the store nor resets the children, and unmounting closes it", async () => {
  const options = { ...newCluster(), seeds: [], found: true };
  let waiting: Promise<void> | undefined;
  let store: Store | undefined;
  let mounts = 0;
  const Sibling = (): ReactNode => {
    // oxlint-disable-next-line typescript/only-throw-error -- React 18 has no other way to suspend.
    if (waiting !== undefined) throw waiting;
    return null;
  };
  const Child = (): ReactNode => {
    store = useStore();
    const [mount] = useState(() => ++mounts);
    return createElement("p", {}, `${mount} ${useValue<string>("notes", "today")[0]}`);
  };
  const element = document.createElement("div");
  const root = createRoot(element);
  const rerender = () => {
    const provider = createElement(TabringProvider, { options }, createElement(Child));
    flushSync(() => root.render(createElement(Suspense, { fallback: "…" }, provider, createElement(Sibling))));
  };
  const suspend = () => {
    let resolve = (): void => undefined;
    waiting = new Promise<void>((done) => (resolve = done));
    rerender();
    expect(element.textContent).toContain("…");
    return () => ((waiting = undefined), resolve());
  };

  suspend()();
  await eventually(() => element.textContent).toBe("1 undefined");
  const resume = suspend();
  await store!.bucket("notes").put("today", "tea");
  resume();
  await eventually(() => element.textContent).toBe("1 tea");
  suspend();
  root.unmount();
  await eventually(() => store!.status.state).toBe("closed");
});

test("a store that cannot open throws to the error boundary", async () => {
  const { errors } = mount({ options: { cluster: "app", secret: "short", seeds: [] } }, useStore);
  await eventually(() => errors[0]).toBeInstanceOf(WrongSecretError);
});

test("an unknown option of the store throws to the error boundary", async () => {
  const { errors } = mount({ options: { cluster: "app", colour: "red" } as never }, useStore);
  await eventually(() => String(errors[0])).toContain("has no option `colour`");
});

test("a guest's hooks render its author, a lost right and the return of that right", async () => {
  const { cluster, store: member } = await open();
  await member.setRole("pupil", { write: ["notes/"] });
  const store = await cluster.add({ grant: await member.grant({ role: "pupil", expiresMs: 86_400_000 }) });
  const { last } = mount({ store }, () => {
    const live = useBucket("notes").live("today");
    return { value: useLive(live), author: live.author, error: live.error?.name };
  });
  const form = mount({ store }, () => useValue<string>("notes", "today"));
  await form.last()[1]("tea");
  await eventually(last).toEqual({ value: "tea", author: store.status.person });
  await member.bucket("notes").put("today", "tea");
  await eventually(last).toEqual({ value: "tea" });
  await member.setRole("pupil", {});
  await eventually(last).toEqual({ error: "AccessError" });
  await expect(form.last()[1]("milk")).rejects.toMatchObject({ code: "access" });
  await member.setRole("pupil", { read: ["notes/"] });
  await eventually(() => [last(), form.last()[0]]).toEqual([{ value: "tea" }, "tea"]);
});
