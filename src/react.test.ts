/** React on a server. `react.browser.test.ts` has the hooks in a page. */

import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { expect, onTestFinished, test } from "vitest";
import { InvalidArgumentError } from "./driver/arguments.ts";
import { TabringProvider, useList, useLive, useStore, useValue } from "./react.ts";
import { testCluster } from "./testing.ts";

const using = (hook: () => unknown) => createElement(() => JSON.stringify(hook()));

test("a server draws the fallback", () => {
  const app = createElement(TabringProvider, { options: { cluster: "app" }, fallback: "Opening" }, using(useStore));
  expect(renderToString(app)).toBe("Opening");
});

test("a missing provider and wrong arguments get named errors", async () => {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  const store = cluster.stores[0]!;
  const draw = (hook: () => unknown) => renderToString(createElement(TabringProvider, { store }, using(hook)));
  expect(draw(() => useList("notes"))).toBe("[]");
  expect(() => renderToString(using(useStore))).toThrow("Put a <TabringProvider> around");
  for (const props of [{}, { store: Promise.resolve(store) }])
    expect(() => renderToString(createElement(TabringProvider, props as never))).toThrow(InvalidArgumentError);
  for (const hook of [
    () => useValue("notes", undefined as never),
    () => useList("notes", "today" as never),
    () => useLive(store.bucket("notes") as never),
  ])
    expect(() => draw(hook)).toThrow(InvalidArgumentError);
});
