/** Presence tells a browser's tabs from other people. `e2e/stores/kanban.e2e.ts` has light clients in real tabs. */

import { expect, onTestFinished, test } from "vitest";
import { type Presence, presence } from "../../../presence.ts";
import { testCluster } from "../../../testing.ts";

const namesIn = (list: Presence<{ name: string }>["people"]) => list.current.map(({ state }) => state.name).sort();

async function twoPeopleWithTwoTabs(kind: string) {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  const member = cluster.stores[0]!;
  await member.setRole("visitor", { presence: [""] });
  const { grant } = await member.grant({ role: "visitor", expiresMs: 3_600_000 });
  const options = kind === "guests" ? { grant } : { light: kind === "light clients" };
  const tabs: Presence<{ name: string }>[] = [];
  for (const [at, name] of ["ada 1", "ada 2", "bob 1", "bob 2"].entries()) {
    tabs.push(presence(await cluster.add({ ...options, ...(at % 2 === 1 && { sameBrowserAs: at }) }), { name }));
    await cluster.pass(2_000);
  }
  return { cluster, member, tabs };
}

test.each(["members", "light clients", "guests"])("%s list a person once, and never their own tabs", async (kind) => {
  const { cluster, tabs } = await twoPeopleWithTwoTabs(kind);
  const [ada, , bob] = tabs;
  expect(namesIn(ada!.others)).toEqual(["ada 2", "bob 1", "bob 2"]);
  expect(ada!.others.current.filter(({ device }) => device === ada!.device)).toMatchObject([{ state: tabs[1]!.state }]);
  expect(namesIn(ada!.people)).toEqual(["bob 2"]);

  bob!.set({ name: "bob types" });
  await cluster.pass(10_000);
  expect(namesIn(ada!.people)).toEqual(["bob types"]);

  bob!.leave();
  await cluster.pass(1_000);
  expect([namesIn(ada!.people), namesIn(bob!.people)]).toEqual([["bob 2"], []]);
});

test("a guest that names another person's device is still listed as itself", async () => {
  const { cluster, tabs } = await twoPeopleWithTwoTabs("guests");
  const [ada, bob] = [tabs[0]!, cluster.stores[3]!];
  bob.channel("$presence/").send({ id: "forged", device: ada.device, state: { name: "forged" }, asks: [] });
  await cluster.pass(500);
  expect(ada.people.current).toMatchObject([{ device: bob.status.person, state: { name: "forged" } }]);
});
