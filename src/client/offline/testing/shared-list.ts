/** For tests: one keeping server, and three devices that share a list. */

import { onTestFinished } from "vitest";
import type { Store } from "../../api.ts";
import { type TestClusterChecks, testCluster } from "../../../testing.ts";

export const lists = (store: Store) => store.bucket<string[]>("lists");
export const append = (store: Store, item: string) => lists(store).update("a", (items = []) => [...items, item]);

interface Setup extends TestClusterChecks {
  readonly role?: "guest" | "guest without a cache" | "member";
  readonly follows?: boolean;
}

/** The list starts as ["bread"]. Ada, Bob and Eve have the indexes 1 to 3. */
export async function sharedList({ role = "guest", follows = true, checks }: Setup = {}) {
  const cluster = await testCluster(role === "member" ? 3 : 1, { servers: 1, checks });
  onTestFinished(() => cluster.close());
  const server = cluster.stores[0]!;
  await server.setRole("user", {
    write: ["lists/", "votes/", "cards/"],
    ...(checks && { checked: Object.keys(checks) }),
  });
  const grants = [];
  while (cluster.stores.length < 4) {
    grants.push(await server.grant({ role: "user", user: `user ${grants.length}`, expiresMs: 86_400_000 }));
    await cluster.add({ grant: grants.at(-1)!, cache: role !== "guest without a cache" });
  }
  await lists(server).put("a", ["bread"]);
  const [ada, bob, eve] = cluster.stores.slice(1) as [Store, Store, Store];
  for (const store of [ada, bob, eve])
    if (follows)
      lists(store)
        .live()
        .subscribe(() => undefined);
    else await lists(store).get("a");
  await cluster.pass(1_000);
  return {
    ...{ cluster, server, ada, bob, eve, grants },
    stored: () => lists(cluster.stores[0]!).get("a"),
    /** Ada's link is down, and her store knows it. */
    enterTunnel: () => (cluster.cut([1]), cluster.pass(20_000)),
    heal: () => (cluster.heal(), cluster.pass(30_000)),
  };
}
