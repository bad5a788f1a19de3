/** Indexes and scans through the API. `core/tables/plain/pages.test.ts` covers their order and their cursors. */

import { expect, test } from "vitest";
import { z } from "zod";
import { InvalidTableRequestError } from "../../../base/errors.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { TableCluster } from "./testing/table-cluster.ts";

const KEYS = { partition: "quiz", sort: "pupil" };
const best = { partition: "quiz", sort: "points" };
const ADA = { quiz: "q", pupil: "ada", points: 12 };
const BOB = { quiz: "q", pupil: "bob", points: 9 };

test("setTable adds indexes to existing items and removes none; dropIndex does", async () => {
  const cluster = await TableCluster.bare(2);
  const [store, light] = [cluster.at(1), await cluster.open(3, true)];
  const answers = light.table("answers");
  await cluster.run(store.setTable("answers", { ...KEYS, sortType: "string" }));
  await cluster.run(light.batch([ADA, BOB, { quiz: "q", pupil: "cy" }].map((put) => ({ table: answers, put }))));
  const ofPupil = { ["__proto__"]: { partition: "pupil" } };
  for (const indexes of [{ best }, ofPupil, { best }, {}, undefined])
    await cluster.run(light.setTable("answers", { ...KEYS, indexes }));
  const settings = { ...KEYS, sortType: "string", indexes: { best, ...ofPupil } };
  expect(JSON.stringify(await cluster.run(light.tables()))).toBe(
    JSON.stringify([{ name: "answers", typed: false, settings }]),
  );
  expect((await cluster.run(answers.query("q", { index: "best" }))).items).toEqual([BOB, ADA]);
  expect((await cluster.run(answers.query("bob", { index: "__proto__" }))).items).toEqual([BOB]);
  expect((await cluster.failure(answers.query(7, { index: "best" }))).message).toContain("has the type string");

  await cluster.run(light.dropIndex("answers", "best"));
  for (const call of [() => answers.scan({ index: "best" }), () => light.dropIndex("answers", "best")])
    expect(await cluster.failure(call())).toBeInstanceOf(InvalidTableRequestError);
  expect((await cluster.run(answers.scan())).items).toHaveLength(3);
  const indexes = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`i${i}`, best]));
  expect((await cluster.failure(store.setTable("answers", { ...KEYS, indexes }))).message).toContain("21 indexes");
});

test("an eventual read uses a copy's own index, hides expired items, and reports invalid ones", async () => {
  const cluster = await TableCluster.bare(3);
  const store = cluster.at(1);
  await cluster.run(store.setTable("answers", { ...KEYS, expires: "until", indexes: { best } }));
  const until = cluster.clock.wall() + 20_000;
  for (const item of [ADA, { ...BOB, until }, { ...ADA, pupil: "cy", points: "many" }])
    await cluster.run(store.table("answers").put(item));
  await cluster.clock.pass(5_000);
  const schema = z.object({ quiz: z.string(), pupil: z.string(), points: z.number() });
  const answers = cluster.at(2).table("answers", { schema });
  const eventual = { index: "best", reads: "eventual" } as const;
  cluster.cutOff(2);
  expect((await cluster.run(answers.query("q", eventual))).items).toMatchObject([BOB, ADA]);
  await cluster.clock.pass(20_000);
  for (const page of [await cluster.run(answers.query("q", eventual)), await cluster.run(answers.scan(eventual))])
    expect(page).toMatchObject({ items: [ADA], unreadable: [{ value: { pupil: "cy" } }], report: { proof: "copy" } });
  expect(await cluster.run(cluster.at(2).tables({ reads: "eventual" }))).toMatchObject([{ name: "answers" }]);
  expect((await cluster.run(store.table("answers").query("q", { index: "best", to: 99 }))).items).toEqual([ADA]);
});

test("an eventual query goes to the leader if the node's copy does not have the new index yet", async () => {
  const cluster = await TableCluster.stocked(3);
  const { leader } = cluster.votes(1);
  const follower = (leader % 3) + 1;
  await cluster.run(cluster.stock(1).put({ isbn: "a", left: 1 }));
  const indexes = { left: { partition: "left" } };
  cluster.hub.cut(nodeId(leader), nodeId(follower));
  await cluster.run(cluster.at(leader).setTable("stock", { partition: "isbn", indexes }));
  const page = await cluster.run(
    cluster.stock(follower).query(1, { index: "left", reads: "eventual", timeoutMs: 30_000 }),
  );
  expect(page.items).toHaveLength(1);
});
