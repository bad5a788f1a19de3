/** A store without an outbox saves whole records from its live list, while another store edits a different field. */

import { expect, onTestFinished, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import { conflictsOf, record } from "../../../crdt.ts";
import { testCluster } from "../../../testing.ts";

test.for([1, 2, 3])("each field ends with its writer's last value (seed %i)", async (seed) => {
  const cluster = await testCluster(3);
  onTestFinished(() => cluster.close());
  const random = Prng.fromNumber(seed);
  const cards = (index: number) =>
    cluster.stores[index]!.bucket("cards", { ...record<{ own: number; other: number }>(), offline: "fail" });
  const last = { own: 0, other: 0 };
  await cards(0).put("a", last);
  const list = cards(0).live();
  onTestFinished(list.subscribe(() => {}));
  await cluster.pass(3_000);
  for (let round = 0; round < 8; round++) {
    const other = ++last.other;
    const calls: unknown[] = [cards(1).update("a", (card) => ({ ...card!, other }))];
    for (let put = 0; put < 5; put++) {
      const value = { ...list.current[0]!.value, own: (last.own = random.below(3)) };
      calls.push(random.below(3) === 0 ? cards(0).putMany([["a", value]]) : cards(0).put("a", value));
      if (random.below(2) === 0) await random.pick(calls);
    }
    await Promise.all(calls);
    await cluster.pass(1_000);
    const card = (await cards(2).get("a")).value!;
    expect([card, conflictsOf(card)]).toEqual([last, {}]);
  }
});
