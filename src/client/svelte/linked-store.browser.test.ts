/** `linkedStore` in a real page, whose fragment the tests change. */

import { flushSync } from "svelte";
import { expect, onTestFinished, test } from "vitest";
import { forgetCluster, inviteLink, newCluster, openStore } from "../../index.ts";
import { linkedStore } from "../../svelte.ts";
import { effectOf } from "../bindings/testing/svelte-state.svelte.ts";

const eventually = <Value>(read: () => Value) => expect.poll(read, { timeout: 30_000, interval: 10 });

function watched() {
  const invites = [1, 2].map(() => ({ ...newCluster(), seeds: ["same-browser"], found: true }));
  const [linked, states] = [linkedStore(), [] as string[]];
  const stop = effectOf(() => void (states.at(-1) === linked.state || states.push(linked.state)));
  flushSync();
  onTestFinished(async () => {
    stop();
    history.replaceState(null, "", location.pathname + location.search);
    for (const { cluster } of invites) await forgetCluster(cluster, { discardUnsent: true });
  });
  return { linked, states, stop, first: invites[0]!, second: invites[1]! };
}

test("the store follows the address, and closes when the address or its last reader leaves", async () => {
  const { linked, states, stop, first, second } = watched();
  linked.open(first);
  await eventually(() => linked.current?.status.state).toBe("online");
  const store = linked.current!;
  expect([store.status.cluster, location.hash.includes("found")]).toEqual([first.cluster, false]);

  const navigated = new Promise((resolve) => addEventListener("hashchange", resolve, { once: true }));
  location.assign(inviteLink(store.invite, new URL("#/card/7", location.href)));
  await navigated;
  expect(linked.current).toBe(store);

  linked.open(second);
  await eventually(() => [store.status.state, linked.current?.status.cluster]).toEqual(["closed", second.cluster]);
  expect(states).toEqual(["none", "opening", "open", "opening", "open"]);
  const last = linked.current!;
  stop();
  await eventually(() => last.status.state).toBe("closed");
});

test("a store that opens after the user has moved on is never shown, and a damaged link is an error", async () => {
  const { linked, states, first } = watched();
  addEventListener("hashchange", () => (location.hash = "cluster=cut-off"), { once: true });
  linked.open(first);
  await eventually(() => linked.error?.name).toBe("DamagedInviteError");
  // This waits for the abandoned store to open and close.
  await (await openStore(first)).close();
  location.hash = "/";
  await eventually(() => states).toEqual(["none", "opening", "failed", "none"]);
});
