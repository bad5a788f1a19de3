/** Server-side rendering with React 18 and 19 (see `vitest.config.ts`). `react.browser.test.ts` tests in a page. */

/// <reference types="vite/client" />

import { createElement, version } from "react";
import { renderToString } from "react-dom/server";
import { expect, onTestFinished, test, vi } from "vitest";
import { App } from "../../../examples/form/App.tsx";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { TabringProvider, useBucket, useList, useLive, useStatus, useStore, useValue } from "../../react.ts";
import { testCluster } from "../../testing.ts";

const using = (hook: () => unknown) => createElement(() => JSON.stringify(hook()));

test("server-side rendering shows the fallback", () => {
  const app = createElement(TabringProvider, { options: { cluster: "app" }, fallback: "Opening" }, using(useStore));
  expect(renderToString(app)).toBe("Opening");
});

test("this run has the version of React that its project names", ({ task }) => {
  expect(Number.parseInt(version)).toBe(task.file.projectName?.startsWith("react-18") === true ? 18 : 19);
});

test("a server renders the example of the manual, which has no fallback", () => {
  expect(renderToString(createElement(App))).toBe("");
});

test("a server renders every hook with a store of its own, without warnings", async () => {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  const store = cluster.stores[0]!;
  const warn = vi.spyOn(console, "error");
  let seen: unknown;
  const Hooks = () => {
    const [value, , state] = useValue("notes", "today");
    const [list, live] = [useList("notes"), useLive(useBucket("notes").live("today"))];
    seen = { value, state, list, live, node: useStatus().node, isOwn: useStore() === store };
    return "rendered";
  };
  expect(renderToString(createElement(TabringProvider, { store }, createElement(Hooks)))).toBe("rendered");
  expect(seen).toEqual({ state: "loading", list: [], node: store.status.node, isOwn: true });
  expect(warn).not.toHaveBeenCalled();
});

test("unknown properties, options and arguments are reported by name", async () => {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  const store = cluster.stores[0]!;
  const provide = (props: object, hook: () => unknown = () => 1) =>
    renderToString(createElement(TabringProvider, { store, ...props }, using(hook)));
  expect(() => provide({ fallBack: "…" })).toThrow("Did you mean `fallback`?");
  expect(() => provide({}, () => useList("notes", { colour: "red" } as never))).toThrow("has no option `colour`");

  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  provide({ "data-source-file": "App.tsx" });
  provide({ cluster: "app" });
  provide({ options: { cluster: "app" } });
  provide({}, () => useBucket("notes", { shade: "red" } as never));
  provide({}, () => (useValue as (...given: unknown[]) => unknown)("notes", "today", "tea"));
  const ignored = warn.mock.calls.map(([text]) => /ignores the option `(.*?)`/.exec(String(text))?.[1]);
  expect(ignored).toEqual(["cluster", "options", "shade", "initial value"]);
});

test("a missing provider and wrong arguments throw descriptive errors", async () => {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  const store = cluster.stores[0]!;
  const render = (hook: () => unknown) => renderToString(createElement(TabringProvider, { store }, using(hook)));
  expect(render(() => useList("notes"))).toBe("[]");
  expect(() => renderToString(using(useStore))).toThrow("Put a <TabringProvider> around");
  for (const props of [{}, { store: Promise.resolve(store) }])
    expect(() => renderToString(createElement(TabringProvider, props as never))).toThrow(InvalidArgumentError);
  for (const hook of [
    () => useValue("notes", undefined as never),
    () => useList("notes", "today" as never),
    () => useLive(store.bucket("notes") as never),
  ])
    expect(() => render(hook)).toThrow(InvalidArgumentError);
});
