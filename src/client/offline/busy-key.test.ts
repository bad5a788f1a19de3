/** Tests that the writers of a busy key take turns, however far each is from the key's orderer. */

import { expect, onTestFinished, test } from "vitest";
import { testCluster } from "../../testing.ts";
import { check } from "../bindings/checks/check.ts";
import type { Store } from "../api.ts";

const WRITERS = 8;
const CALLS = 16 * WRITERS;

async function writersOf(setup: string) {
  const checks =
    setup === "checked guests"
      ? { counts: check<number>({ allow: ({ value, previous = 0 }) => value! > previous }) }
      : undefined;
  const hasGuests = setup.includes("guests");
  const size = setup === "tabs" ? WRITERS : setup === "light clients of tabs" ? 3 : 1;
  const cluster = await testCluster(size, { servers: size > 1 ? 0 : 1, checks });
  onTestFinished(() => cluster.close());
  const first = cluster.stores[0]!;
  if (hasGuests) await first.setRole("user", { write: ["counts/"], ...(checks && { checked: ["counts"] }) });
  while (setup !== "tabs" && cluster.stores.length < size + WRITERS) {
    const terms = { role: "user", user: `user ${cluster.stores.length}`, expiresMs: 86_400_000 };
    const cache = setup.endsWith("guests");
    await cluster.add(hasGuests ? { grant: await first.grant(terms), cache } : { light: true, cache });
  }
  await first.bucket("counts").put("a", 0);
  return { cluster, writers: cluster.stores.slice(-WRITERS) };
}

test.each([
  ["tabs", true],
  ["guests", false],
  ["checked guests", true],
  ["guests without a cache", false],
  ["light clients of a server", true],
  ["light clients of tabs", false],
])(
  "eight %s that each update a key twice a second take turns (following it: %s)",
  async (setup, follows) => {
    const { cluster, writers } = await writersOf(setup);
    const counts = (store: Store) => store.bucket<number>("counts");
    for (const [at, store] of writers.entries()) {
      store.faults.addLatency(5 + 10 * at);
      if (follows)
        counts(store)
          .live("a")
          .subscribe(() => undefined);
    }
    await cluster.pass(2_000);
    const calls: Promise<unknown>[] = [];
    let [ended, passedMax] = [0, 0];
    for (let call = 0; call < CALLS; call++) {
      const updating = counts(writers[call % WRITERS]!).update("a", (count = 0) => count + 1);
      calls.push(updating.then(() => (passedMax = Math.max(passedMax, ended++ - call))));
      await cluster.pass(500 / WRITERS);
    }
    await Promise.all([...calls, cluster.pass(10_000)]);
    // No call is overtaken by more than a few rounds of the others' calls.
    expect(passedMax).toBeLessThanOrEqual(4 * WRITERS);
    expect((await counts(writers[0]!).get("a")).values).toEqual([CALLS]);
  },
  60_000,
);
