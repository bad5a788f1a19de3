import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../../../../src/base/testing/sample.ts";
import type { Key } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { acts, aimed } from "../testing/action-arbitraries.ts";
import { hintsOwed } from "./hints-owed.ts";
import { defaultLabOptions } from "../worlds/options.ts";
import { SimulatedWorld } from "../worlds/simulated-world.ts";
import { LabError } from "../worlds/world.ts";

const KEYS = ["carts/ada", "carts/bo", "x"] as Key[];

test("after any actions the list matches the hints on the disks", async () => {
  let most = 0;
  await fc.assert(
    fc.property(
      fc.nat(100),
      fc.array(fc.tuple(acts, fc.integer({ min: 0, max: 3_000 })), { minLength: 5, maxLength: 25 }),
      (seed, script) => {
        const of = new SimulatedWorld({ ...defaultLabOptions, seed });
        of.act({ do: "cut", side: ["a"], other: ["b", "c"] });
        for (const [act, forMs] of script) {
          try {
            of.act(aimed(act, of));
          } catch (error) {
            if (!(error instanceof LabError)) throw error;
          }
          of.runUntil(of.now + forMs);
          const onDisks = of.nodes
            .filter(({ state }) => state !== "wiped" && state !== "gone")
            .flatMap(({ id }) =>
              KEYS.flatMap((key) => of.recordsOf(id, key).hints.map(({ target }) => `${id} ${target} ${key}`)),
            );
          const owed = hintsOwed(of.trace, of.nodes).filter(({ key }) => KEYS.includes(key));
          most = Math.max(most, owed.length);
          expect(owed.map(({ keeper, target, key }) => `${keeper} ${target} ${key}`).sort()).toEqual(onDisks.sort());
        }
      },
    ),
    { numRuns: sample(30) },
  );
  expect(most).toBeGreaterThan(0);
});

test("a hint shows its age and its tries: none while the target is away, and an acknowledged one ends it", () => {
  const of = new SimulatedWorld(defaultLabOptions);
  const [key] = KEYS as [Key];
  const owner = of.preferenceListAt(of.idOf("a"), key)!.owners[1]!;
  const { name } = of.nodes.find(({ id }) => id === owner)!;
  const others = of.nodes.flatMap((node) => (node.id === owner ? [] : [node.name]));
  of.act({ do: "cut", side: [name], other: others });
  of.runUntil(of.now + 20_000);
  const putAt = of.now;
  of.act({ do: "put", node: others[0]!, key, value: "a book", context: "none" });
  of.runUntil(of.now + 2_000);
  const [hint, ...more] = hintsOwed(of.trace, of.nodes);
  expect(more).toEqual([]);
  expect(hint).toMatchObject({ target: owner, key, tries: 0, triedAt: undefined });
  expect(hint!.keptAt).toBeGreaterThan(putAt);
  expect(hint!.keptAt).toBeLessThan(putAt + 1_000);
  // Another write for the same target and key belongs to the same hint, which keeps its age.
  of.act({ do: "put", node: others[0]!, key, value: "another book", context: "none" });
  of.runUntil(of.now + 2_000);
  expect(hintsOwed(of.trace, of.nodes)).toEqual([hint]);
  // The hint remains while its delivery is in flight. A lost delivery is retried.
  for (const tries of [1, 2]) {
    of.act({ do: "heal" });
    let tried = hint;
    const healedAt = of.now;
    while (tried?.tries !== tries) {
      expect(of.now).toBeLessThan(healedAt + 10_000);
      of.runUntil(of.now + 1);
      [tried] = hintsOwed(of.trace, of.nodes);
    }
    expect(tried).toEqual({ ...hint, tries, triedAt: tried.triedAt });
    expect(tried.triedAt).toBeGreaterThan(of.now - 1);
    if (tries === 2) break;
    of.act({ do: "cut", side: [name], other: others });
    of.runUntil(of.now + 20_000);
  }
  of.runUntil(of.now + 5_000);
  expect(hintsOwed(of.trace, of.nodes)).toEqual([]);
});

test("a lost disk loses its hints", () => {
  const of = new SimulatedWorld(defaultLabOptions);
  const [key] = KEYS as [Key];
  const owner = of.preferenceListAt(of.idOf("a"), key)!.owners[1]!;
  const { name } = of.nodes.find(({ id }) => id === owner)!;
  of.act({ do: "cut", side: [name], other: of.nodes.flatMap((node) => (node.id === owner ? [] : [node.name])) });
  of.runUntil(of.now + 20_000);
  const asked = of.nodes.find(({ id }) => id !== owner)!;
  of.act({ do: "put", node: asked.name, key, value: "a book", context: "none" });
  of.runUntil(of.now + 2_000);
  const [hint] = hintsOwed(of.trace, of.nodes);
  of.act({ do: "wipe", node: of.nodes.find(({ id }) => id === hint!.keeper)!.name, successor: "f" });
  expect(hintsOwed(of.trace, of.nodes)).toEqual([]);
});
