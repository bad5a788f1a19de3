/** React's `<Activity>`, which ends the effects of a hidden tree but keeps its state. React 19.2 introduced it. */

import { Activity, type ReactNode, StrictMode, createElement, useEffect, useState } from "react";
import { flushSync } from "react-dom";
import { createRoot } from "react-dom/client";
import { expect, onTestFinished, test } from "vitest";
import type { OpenStoreOptions, Store } from "../api.ts";
import { newCluster } from "../open/open-store.ts";
import { TabringProvider, useList, useStatus, useStore, useValue } from "../../react.ts";

type Mode = "visible" | "hidden";
const eventually = <Value>(read: () => Value) => expect.poll(read, { timeout: 30_000, interval: 10 });
const ownCluster = (): OpenStoreOptions => ({ ...newCluster(), seeds: [], found: true });

function page(hidden: "provider" | "children" = "provider") {
  const element = document.createElement("div");
  const errors: unknown[] = [];
  const root = createRoot(element, { onUncaughtError: (error) => errors.push(error) });
  onTestFinished(() => root.unmount());
  const seen = { isActive: false } as { store: Store; type: (draft: string) => void; isActive: boolean };
  const Form = (): ReactNode => {
    const [draft, type] = useState("empty");
    Object.assign(seen, { store: useStore(), type });
    useEffect(() => {
      seen.isActive = true;
      return () => void (seen.isActive = false);
    }, []);
    const isOpen = useStatus().state !== "closed";
    return [draft, useValue<string>("notes", "today")[0], useList("notes").length, isOpen].join();
  };
  const render = (mode: Mode, options: OpenStoreOptions): void => {
    const hide = (children: ReactNode) => createElement(Activity, { mode, children });
    const provide = (children: ReactNode) => createElement(TabringProvider, { options }, children);
    const form = createElement(Form);
    const app = hidden === "provider" ? hide(provide(form)) : provide(hide(form));
    flushSync(() => root.render(createElement(StrictMode, {}, app)));
  };
  return { root, errors, seen, render, text: () => element.textContent };
}

/** Unmounts a new provider and waits for its store to close. Any earlier provider's delay has then expired too. */
async function outlastLingering(): Promise<void> {
  const { root, seen, render, text } = page();
  render("visible", ownCluster());
  await eventually(text).toBe("empty,,0,true");
  root.unmount();
  await eventually(() => seen.store.status.state).toBe("closed");
}

test.each(["provider", "children"] as const)(
  "after hiding the %s for long, the children keep their state and show what changed meanwhile",
  async (hidden) => {
    const { errors, seen, render, text } = page(hidden);
    const options = ownCluster();
    render("visible", options);
    await eventually(text).toBe("empty,,0,true");
    flushSync(() => seen.type("draft"));
    render("hidden", options);
    await eventually(() => seen.isActive).toBe(false);
    await outlastLingering();
    await seen.store.bucket("notes").put("today", "tea");
    render("visible", options);
    await eventually(text).toBe("draft,tea,1,true");
    await seen.store.bucket("notes").put("today", "milk");
    await eventually(text).toBe("draft,milk,1,true");
    expect(errors).toEqual([]);
  },
);

test("a hidden provider closes its store when it gets another cluster, and when it is unmounted", async () => {
  const { root, errors, seen, render, text } = page();
  const [first, second] = [ownCluster(), ownCluster()];
  render("hidden", first);
  render("visible", first);
  await eventually(text).toBe("empty,,0,true");
  const { store } = seen;
  render("hidden", first);
  render("hidden", second);
  await eventually(() => store.status.state).toBe("closed");
  render("visible", second);
  await eventually(() => [text(), seen.store.status.cluster]).toEqual(["empty,,0,true", second.cluster]);
  render("hidden", second);
  await eventually(() => seen.isActive).toBe(false);
  root.unmount();
  await eventually(() => seen.store.status.state).toBe("closed");
  expect(errors).toEqual([]);
});
