/**
 * Tests the hooks in StrictMode on an in-memory cluster, and the provider on a real store. `vitest.config.ts` runs this
 * file with React 18 and with React 19.
 */

import { Component, type ReactNode, StrictMode, Suspense, createElement, useState } from "react";
import { flushSync } from "react-dom";
import { createRoot } from "react-dom/client";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { NotReadyError, WrongSecretError } from "../../base/errors.ts";
import { add, counter } from "../../crdt.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { couriers } from "../open/couriers.ts";
import { forgetCluster } from "../open/forget-cluster.ts";
import { DeviceDatabase } from "../../host/browser/device-database.ts";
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
} from "../../react.ts";
import { testCluster } from "../../testing.ts";
import { issueGrant, personOfUser } from "../../host/wire/grant.ts";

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
  const saves: Promise<{ report: unknown }>[] = [];
  for (let length = 1; length <= 30; length++) {
    flushSync(() => saves.push(last().set(`${last().text}x`)));
    expect(last().text).toHaveLength(length);
    await cluster.pass(20);
  }
  // The edits that shared a request have the same report.
  expect(new Set((await Promise.all(saves)).map(({ report }) => report)).size).toBeLessThan(10);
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
  await cluster.pass(2_000);
  await eventually(() => last().state).toBe("alone");
});

test("an empty list of useList is complete only while it is live", async () => {
  const { cluster, store } = await open();
  const { last, rendered } = mount({ store }, () => useList("notes"));
  expect(rendered[0]!.complete).toBe(false);
  await eventually(() => last().complete).toBe(true);
  cluster.cut([0]);
  await cluster.pass(15_000);
  await eventually(() => [last(), last().complete]).toEqual([[], false]);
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

/** A session, and a provider with a diary. No member is online, so each user's edits stay in that user's outbox. */
async function diaryApp(props: (user: string | null, login: () => Promise<string | null>) => object) {
  const { cluster } = newCluster();
  const session = { user: "ada" as string | null, isDown: false };
  const login = vi.fn<() => Promise<string | null>>(async () => {
    const { user, isDown } = session;
    if (isDown) throw new Error("offline");
    const contents = { id: "f".repeat(20), role: "user", scopes: [], person: personOfUser(cluster, user ?? "") };
    return user && issueGrant({ cluster, secret: new Uint8Array(32) }, contents);
  });
  for (const user of ["ada", "bob"]) {
    const disk = new DeviceDatabase(cluster, personOfUser(cluster, user));
    await disk.write([["met", []]], false).finally(() => disk.close());
  }
  const propsNow = () => {
    const { grant = login, ...others } = props(session.user, login) as { grant?: typeof login };
    return { options: { cluster, seeds: [], grant }, fallback: "Opening", signedOut: "Sign in", ...others };
  };
  const app = mount(propsNow(), () => {
    const [store, [text, set], [draft, type]] = [useStore(), useValue<string>("diary", "today"), useState("")];
    const user = ["ada", "bob"].find((name) => personOfUser(cluster, name) === store.status.person);
    return { store, user, text, set, draft, type };
  });
  onTestFinished(async () => {
    app.root.unmount();
    for (const { store } of app.rendered) await store.close();
    // Without couriers, no time is spent on delivering the outboxes.
    couriers.delete(cluster);
    await forgetCluster(cluster, { discardUnsent: true });
  });
  await eventually(() => app.element.textContent).toBe("rendered");
  const signIn = (user: string | null) => {
    session.user = user;
    app.rerender(propsNow());
  };
  /** The call itself would first wait some seconds for a member. */
  const write = async (text: string) => {
    const { set, store } = app.last();
    set(text).catch(() => undefined);
    await eventually(() => store.unspread.current).toBe(1);
  };
  return { ...app, cluster, session, login, signIn, write };
}

const LOGINS: Record<string, Parameters<typeof diaryApp>[0]> = {
  "the property `user`": (user) => ({ user }),
  "a login that stays the same function": () => ({}),
  "a login that is a new function at every render": (_, login) => ({ grant: () => login() }),
};

test.each(Object.keys(LOGINS))("with %s, nothing of one user is shown to or saved as the next", async (name) => {
  const { last, rendered, signIn, write } = await diaryApp(LOGINS[name]!);
  flushSync(() => last().type("Ada's draft"));
  signIn("ada");
  await write("Ada's diary");
  expect(last().draft).toBe("Ada's draft");

  const before = rendered.length;
  signIn("bob");
  // Without `user`, the children stay mounted until the login has answered, but cannot save.
  const early = rendered.length > before ? await Promise.allSettled([last().set("Bob's text")]) : [];
  expect(early).toMatchObject(name.includes("`user`") ? [] : [{ status: "rejected" }]);
  await eventually(() => last().user).toBe("bob");
  await write("Bob's diary");
  expect(
    JSON.stringify(rendered.flatMap(({ user, text, draft }) => (user === "bob" ? [text, draft] : []))),
  ).not.toContain("Ada");
  signIn("ada");
  await eventually(last).toMatchObject({ user: "ada", text: "Ada's diary" });
});

test.each(Object.keys(LOGINS))("with %s, `signedOut` is rendered from signOut until the next sign-in", async (name) => {
  const { last, element, signIn, login, write } = await diaryApp(LOGINS[name]!);
  await write("Ada's diary");
  const { store } = last();
  await store.signOut({ discardUnsent: true });
  await eventually(() => element.textContent).toBe("Sign in");
  // The application has not ended its session yet.
  signIn("ada");
  const calls = login.mock.calls.length;
  signIn(null);
  await eventually(
    () => name.includes("`user`") || login.mock.settledResults.slice(calls).some(({ value }) => value === null),
  ).toBe(true);
  expect([element.textContent, last().store]).toEqual(["Sign in", store]);
  signIn("ada");
  await eventually(() => element.textContent).toBe("rendered");
  expect([last().store.status.signedOut, last().text]).toEqual([undefined, undefined]);
});

test("without `user`, direct writes wait for a slow login, and are saved only if the user is the same", async () => {
  const { last, signIn, login } = await diaryApp(() => ({}));
  const { store } = last();
  const diary = store.bucket<string>("diary");
  const answer = login.getMockImplementation()!;
  /** The login answers only after the write has been called. */
  const writeAs = async (user: string, text: string) => {
    const calls = login.mock.calls.length;
    let release = (): void => undefined;
    const released = new Promise<void>((resolve) => (release = resolve));
    login.mockImplementation(() => released.then(() => answer()));
    signIn(user);
    const outcome = diary.put("today", text).then(() => "saved", String);
    await eventually(() => login.mock.calls.length > calls).toBe(true);
    release();
    return outcome;
  };
  void writeAs("ada", "Ada's diary");
  await eventually(() => last().text).toBe("Ada's diary");
  expect(await writeAs("bob", "Bob's text")).toContain("another user has signed in");
  await eventually(() => last().user).toBe("bob");
  signIn("ada");
  await eventually(last).toMatchObject({ user: "ada", text: "Ada's diary" });
});

test("a new user whose login fails does not get the previous user's store", async () => {
  const { session, signIn, errors, rendered, login } = await diaryApp((user) => ({ user }));
  const calls = login.mock.calls.length;
  signIn("ada");
  const before = rendered.length;
  session.isDown = true;
  expect(login).toHaveBeenCalledTimes(calls);
  signIn("bob");
  await eventually(() => errors[0]).toBeInstanceOf(NotReadyError);
  expect(rendered).toHaveLength(before);
});

test("a provider follows a sign-in in another tab without being rendered again", async () => {
  const { cluster, session, login, last } = await diaryApp(() => ({}));
  session.user = "bob";
  const other = await openStore({ cluster, seeds: [], grant: login });
  onTestFinished(() => other.close());
  await eventually(() => last().user).toBe("bob");
});

test("another person's store resets the children's state, and signOut empties an unsaved edit", async () => {
  const { cluster, store: member } = await open();
  await member.setRole("user", { write: ["notes/"] });
  const signIn = async (user: string) =>
    cluster.add({ grant: await member.grant({ role: "user", user, expiresMs: 86_400_000 }) });
  const [ada, bob] = [await signIn("ada"), await signIn("bob")];
  const { last, rerender } = mount({ store: ada }, () => ({ draft: useState(""), note: useValue("notes", "today") }));
  flushSync(() => last().draft[1]("Ada's draft"));
  rerender({ store: bob });
  expect(last().draft[0]).toBe("");
  await last().note[1]("saved");
  const saving = last()
    .note[1]("unsaved")
    .catch(() => undefined);
  await bob.signOut({ discardUnsent: true });
  await eventually(() => last().note[0]).toBeUndefined();
  await saving;
});

test("a component that changes its list or its value in place does not change another component's", async () => {
  const { store, other } = await open();
  await other.bucket("notes").putMany(["a", "b"].map((key) => [key, [key]] as const));
  const useBoth = () => [useLive(store.bucket<string[]>("notes").live()), useValue<string[]>("notes", "a")[0]] as const;
  const { last, rerender } = mount({ store }, () => [useBoth(), useBoth()] as const);
  await eventually(() => last().map(([list, value]) => [list.length, value])).toEqual([
    [2, ["a"]],
    [2, ["a"]],
  ]);
  const [[list, value]] = last();
  (list as unknown[]).reverse();
  value!.push("mine");
  rerender();
  expect(last()[1]).toMatchObject([[{ key: "a" }, { key: "b" }], ["a"]]);
});
