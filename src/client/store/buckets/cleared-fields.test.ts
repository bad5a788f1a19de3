/** Tests updates of an unread key whose function reads a field that the page clears right after the call. */

import { describe, expect, onTestFinished, test } from "vitest";
import { UnrepeatableUpdateError } from "../../../base/errors.ts";
import { record } from "../../../crdt.ts";
import { testCluster } from "../../../testing.ts";

type Card = { title: string; n: number; items: string[] };
type Change = (card: Card, input: { value: string }) => Card;

const START: Card = { title: "old", n: 10, items: ["a"] };
const EMPTY: Card = { title: "", n: 0, items: [] };

const READ_THE_FIELD: Record<string, Change> = {
  title: (card, input) => ({ ...card, title: input.value }),
  sum: (card, input) => ({ ...card, n: (card ?? EMPTY).n + Number(input.value) }),
  "sum without a default": (card, input) => ({ ...card, n: card.n + Number(input.value) }),
  spread: (card, input) => ({ ...card, items: [...card.items, input.value] }),
  push: (card, input) => (card.items.push(`item ${input.value}`), card),
  assignment: (card, input) => ((card.title = input.value), card),
  guard: (card, input) => card && { ...card, title: input.value },
  condition: (card, input) => ({ ...card, items: [...card.items, ...(input.value ? [input.value] : [])] }),
};

async function setup(role: string, options: object) {
  const cluster = await testCluster(1, { servers: 1 });
  onTestFinished(() => cluster.close());
  const server = cluster.stores[0]!;
  await server.setRole("user", { write: ["cards/"] });
  const grant = await server.grant({ role: "user", user: "ada", expiresMs: 86_400_000 });
  const store = await cluster.add(role === "member" ? {} : { grant, cache: role === "guest" });
  return { cluster, store, cards: store.bucket<Card>("cards", options), stored: server.bucket<Card>("cards", options) };
}

describe.each(["member", "guest", "guest without an outbox"])("for a %s", (role) => {
  describe.each([
    ["plain", {}],
    ["record", record()],
    ["sealed", { seal: "A".repeat(43) }],
  ])("in a %s bucket", (_, options) => {
    test("an update that reads a cleared field rejects and writes nothing", async () => {
      const { cluster, store, cards, stored } = await setup(role, options);
      for (const [key, change] of Object.entries(READ_THE_FIELD)) {
        await stored.put(key, START);
        const input = { value: "5" };
        const updating = cards.update(key, (card) => change(card!, input));
        input.value = "";
        await expect(updating, key).rejects.toThrow(new UnrepeatableUpdateError(`cards/${key}`));
      }
      expect(store.unspread.current).toBe(0);
      await cluster.restart(1);
      await cluster.pass(10_000);
      for (const key in READ_THE_FIELD) expect((await stored.get(key)).values, key).toEqual([START]);
    });

    test("an update takes effect if its field stays, also with an id and a timestamp", async () => {
      const { cards, stored } = await setup(role, options);
      let [now, ids] = [1e12, 1_000];
      for (const [key, change] of Object.entries(READ_THE_FIELD)) {
        await stored.put(key, START);
        const input = { value: "5" };
        const updating = cards.update(key, (card) => ({ ...change(card!, input), now, id: `id${ids--}` }));
        now++;
        await updating;
        expect((await stored.get(key)).values, key).toMatchObject([change(structuredClone(START), input)]);
      }
    });
  });
});

test("the updates behind a rejected one take effect without it", async () => {
  const { cards, stored } = await setup("guest", {});
  await stored.put("a", START);
  let title = "new";
  const calls = [
    cards.update("a", (card = EMPTY) => ({ ...card, title })),
    cards.update("a", (card) => ({ ...card!, n: card!.n + 1 })),
  ];
  title = "";
  expect((await Promise.allSettled(calls)).map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
  expect((await stored.get("a")).values).toEqual([{ ...START, n: 11 }]);
});

test("an update of a key that does not exist rejects with its function's own error", async () => {
  const { cards } = await setup("guest", {});
  await expect(cards.update("a", (card) => ({ ...card!, n: card!.n + 1 }))).rejects.toThrow(TypeError);
});
