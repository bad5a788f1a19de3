/** Tests a `Live` as a Svelte store in server-side rendering. `e2e/package` runs the same component in a page. */

import { render } from "svelte/server";
import { fromStore, get } from "svelte/store";
import { expect, onTestFinished, test, vi } from "vitest";
import Here from "../../../examples/presence/Here.svelte";
import Seats from "./testing/Seats.svelte";
import { presence } from "../../presence.ts";
import { testCluster } from "../../testing.ts";

async function open() {
  const cluster = await testCluster(2);
  onTestFinished(() => cluster.close());
  return { cluster, store: cluster.stores[0]!, other: cluster.stores[1]! };
}

test("a server renders the component of the manual, and nobody stays present afterwards", async () => {
  const { cluster, store, other } = await open();
  const { others } = presence(other, { name: "Ada" });
  onTestFinished(others.subscribe(() => undefined));
  expect(render(Here, { props: { store } }).body).toContain("Nobody else is here.");
  await cluster.pass(2_000);
  expect(others.current).toEqual([]);
});

test("a server renders reactive values in their loading state, and subscribes to nothing", async () => {
  const { store } = await open();
  const query = vi.spyOn(store.table("seats"), "query");
  const { body } = render(Seats, { props: { store, show: "hamlet" } });
  expect(body).toContain("online loading");
  expect(body).toContain("Loading …");
  expect(query).not.toHaveBeenCalled();
});

test("a live value that lost all its subscribers catches up when a component subscribes again", async () => {
  const { cluster, store, other } = await open();
  const live = store.bucket<string>("notes").live("today");
  expect([get(live), fromStore(live).current]).toEqual([undefined, undefined]);
  for (const text of ["tea", "milk"]) {
    await other.bucket("notes").put("today", text);
    await cluster.pass(60_000);
    const stop = live.subscribe(() => undefined);
    await cluster.pass(1_000);
    expect(get(live)).toBe(text);
    stop();
  }
});
