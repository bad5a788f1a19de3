/** Tests a collection with TanStack DB's binding for React, in a real page. */

import { sum, useLiveQuery } from "@tanstack/react-db";
import { StrictMode, createElement } from "react";
import { createRoot } from "react-dom/client";
import { expect, onTestFinished, test } from "vitest";
import { record } from "../../../crdt.ts";
import { testCluster } from "../../../testing.ts";
import { ROLE, expense, expensesOf, loaded, ofScopes, saved } from "./testing/expense-collections.ts";

test("a component renders a total through its own and other writes, until the user signs out", async () => {
  const cluster = await testCluster(1, { w: 1 });
  onTestFinished(() => cluster.close());
  const member = cluster.stores[0]!;
  await member.setRole("user", ROLE);
  const grant = await member.grant({ role: "user", user: "ada", scope: ["a"], expiresMs: 3_600_000 });
  const opening = cluster.add({ grant });
  const expenses = expensesOf(opening, { prefix: ofScopes, options: record() });
  const rendered: string[] = [];
  const Total = () => {
    const { data, isReady } = useLiveQuery((q) =>
      q.from({ e: expenses }).select(({ e }) => ({ total: sum(e.amount) })),
    );
    const text = isReady ? `total ${data[0]?.total ?? 0}` : "loading";
    if (rendered.at(-1) !== text) rendered.push(text);
    return createElement("button", { onClick: () => expenses.insert(expense("a/own", 5)) }, text);
  };
  const element = document.createElement("div");
  const root = createRoot(element);
  onTestFinished(() => root.unmount());
  root.render(createElement(StrictMode, {}, createElement(Total)));
  const shows = (text: string) => expect.poll(() => element.textContent, { timeout: 60_000, interval: 10 }).toBe(text);

  const store = await opening;
  await shows("total 0");
  element.querySelector("button")!.click();
  await shows("total 5");
  const theirs = await loaded(member, { options: record() });
  await saved(theirs.insert([expense("a/other", 2), expense("b/hidden", 100)]));
  await shows("total 7");
  await store.signOut();
  await shows("total 0");
  expect(rendered.filter((text) => text !== "loading")).toEqual(["total 0", "total 5", "total 7", "total 0"]);
});
