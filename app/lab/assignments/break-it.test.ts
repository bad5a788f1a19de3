/** Marks solutions and cheats of the "Break it" tasks, as runs that have travelled through a link. */

import { describe, expect, test } from "vitest";
import { type RunLink, decodeRun, encodeRun } from "../model/time/run-link.ts";
import type { LabAction } from "../model/worlds/actions.ts";
import { BOTH_HAVE, LAPTOP_HAS, PHONE_HAS } from "../carts/cart-story.ts";
import { type Move, get, put, wait } from "../lessons/lesson.ts";
import { callBoth } from "../tables/moves.ts";
import { type Posed, timelineOf } from "./assignment.ts";
import { assignmentNamed, breakItTasks } from "./index.ts";
import { judgeRun, markRun } from "./mark-run.ts";
import { walkOf } from "./seeded.ts";

const SEEDS = [1, 2 ** 32 - 1, 2, 10_000, 123_456_789];

function linkOf({ options, before }: Posed, moves: readonly Move[]): RunLink {
  const { run, now } = timelineOf(options, [...before, ...moves]);
  return decodeRun(encodeRun({ run, position: now }));
}

/** A posed task, with a way to judge moves and with builders for them. */
function attack(id: string, seed: number) {
  const posed = assignmentNamed(id)!.pose(seed);
  const { key, options } = posed;
  const names = options.nodes.map(({ name }) => name);
  return {
    ...walkOf(options, key),
    posed,
    key,
    /** Lets a second pass after each move. */
    judge: (...moves: readonly Move[]) => {
      const { run, now, world } = timelineOf(options, [
        ...posed.before,
        ...moves.flatMap((move) => [move, wait(1_000)]),
      ]);
      return judgeRun(posed, { run, position: now }, () => world);
    },
    cut: (...side: string[]): Move => ({ do: "cut", side, other: names.filter((name) => !side.includes(name)) }),
  };
}

const wipe = (node: string): Move => ({ do: "wipe", node, successor: `new${node}` });
const fails = (words: string) => ({ done: false, summary: expect.stringContaining(words) as string });

describe.each(SEEDS)("at seed %i", (seed) => {
  test.each(breakItTasks)("the teacher's solution of $id is done, and the setup alone is not", (assignment) => {
    const posed = assignment.pose(seed);
    expect(markRun(posed, linkOf(posed, posed.task.moves)).done).toBe(true);
    expect(markRun(posed, linkOf(posed, []))).toMatchObject({ done: false, hint: expect.any(String) as string });
  });

  test("a read is stale only if it misses an earlier acknowledged write at the usual quorums", () => {
    const { judge, cut, key, owners, fallbacks } = attack("stale-read", seed);
    const [a, b] = owners as [string, string];
    const split = [cut(a, fallbacks[0]!), wait(6_000)];
    const alone = [cut(a), wait(6_000)];
    const write = put(b, key, "new", "none");
    expect(judge(...split, put(a, key, "new", "none"), get(b, key)).done).toBe(true);
    expect(judge(write, get(a, key))).toMatchObject(fails("up to date"));
    expect(judge(...split, get(a, key), write)).toMatchObject(fails("No read has begun"));
    expect(judge(...alone, write, { do: "get", node: a, key, r: 1 })).toMatchObject(fails("R below 2"));
    expect(judge(...alone, put(a, key, "new", "none", { w: 1 }), get(b, key))).toMatchObject(fails("W below 2"));
    expect(judge(...alone, put(a, key, "new", "none"), wait(6_000), get(b, key))).toMatchObject(fails("No new write"));
    expect(judge(...alone, write, get(a, key), wait(6_000))).toMatchObject(fails("failed"));
    expect(judge(write, put(b, key, "newer", "own"), get(a, key)).done).toBe(false);
    expect(judge(write, { do: "delete", node: b, key, context: "own" }, get(a, key)).done).toBe(false);
    expect(judge(write, wipe(a))).toMatchObject(fails("without destroying data"));
  });

  test("a read that overlaps the write is not stale, even if it returns after the acknowledgement", () => {
    const { posed, cut, key, owners, fallbacks } = attack("stale-read", seed);
    const [a, b] = owners as [string, string];
    const slow: Move = { do: "latency", nodes: [a], byMs: 150 };
    const moves = [cut(a, fallbacks[0]!), slow, wait(6_000), put(b, key, "new", "none"), get(a, key), wait(3_000)];
    expect(markRun(posed, linkOf(posed, moves))).toMatchObject(fails("No read has begun"));
  });

  test("a write is lost only if it is on no disk and not replaced, and every fault counts", () => {
    const { posed, judge, cut, key, owners } = attack("lose-write", seed);
    const { side, other } = posed.before[0] as Extract<LabAction, { do: "cut" }>;
    const owner = side.find((name) => owners.includes(name))!;
    const fallback = side.find((name) => name !== owner)!;
    const write = put(owner, key, "order", "none");
    const lose = [write, wipe(owner), wipe(fallback), wait(3_000)];
    expect(judge(...lose, { do: "heal" }, wait(40_000))).toMatchObject({ done: true, faults: 2 });
    expect(judge(write, wipe(owner), wait(5_000))).toMatchObject({ ...fails("is on 1 disk"), faults: 1 });
    const crashes = side.map((node): Move => ({ do: "crash", node }));
    expect(judge(write, ...crashes, wait(5_000))).toMatchObject({ ...fails("is on 2 disks"), faults: 2 });
    expect(judge(write, put(owner, key, "new", "own"), wait(5_000))).toMatchObject(fails("“new” is on 2 disks"));
    expect(judge(write, { do: "delete", node: owner, key, context: "own" }, wait(5_000))).toMatchObject(
      fails("deleting"),
    );
    expect(judge(put(owner, key, "order", "none", { w: 1 }), ...lose.slice(1))).toMatchObject(fails("W below 2"));
    expect(judge({ do: "crash", node: fallback }, write, wait(6_000), wipe(owner), wait(5_000))).toMatchObject(
      fails("No write"),
    );
    expect(judge({ do: "crash", node: other[0]! }, ...lose)).toMatchObject({ ...fails("is lost"), faults: 3 });
    expect(judge(cut(other[0]!)).faults).toBe(1);
  });

  test("a key is offline only if exactly its owners have crashed, and a read has found that out", () => {
    const { judge, cut, key, owners, fallbacks } = attack("key-offline", seed);
    const crash = (node: string): Move => ({ do: "crash", node });
    const [reader, other] = fallbacks as [string, string];
    const read = [get(reader, key), wait(10_000)];
    expect(judge(...owners.slice(1).map(crash), ...read)).toMatchObject(fails("2 of 3"));
    expect(judge(...[other, ...owners.slice(1)].map(crash), ...read)).toMatchObject(fails("still has a copy"));
    expect(judge(...[other, ...owners].map(crash), ...read)).toMatchObject(fails("3 are enough"));
    expect(judge(...read, ...owners.map(crash))).toMatchObject(fails("are down"));
    expect(judge(cut(reader), ...read)).toMatchObject(fails("only crash nodes"));
  });

  test("a book comes back only if one sibling has removed it and another still has it", () => {
    const { judge, key, owners } = attack("returning-book", seed);
    const [a, b] = owners as [string, string];
    const both = (one: string, other: string) =>
      judge(get(a, key), get(b, key), put(a, key, one, "seen"), put(b, key, other, "seen"), get(a, key));
    expect(both(PHONE_HAS, LAPTOP_HAS)).toMatchObject({
      done: true,
      summary: expect.stringContaining("Emma") as string,
    });
    expect(both(BOTH_HAVE, LAPTOP_HAS)).toMatchObject(fails("2 versions"));
    expect(judge(get(a, key), put(a, key, PHONE_HAS, "seen"), get(a, key))).toMatchObject(fails("1 version"));
  });

  test("a table's refusal counts only on the larger side, and the leader replaces voters that go one by one", () => {
    const { posed, judge, cut, key } = attack("table-offline", seed);
    const { side, other } = posed.task.moves[0] as Extract<LabAction, { do: "cut" }>;
    const write = (node: string) => [...callBoth(node, "write", key, "x"), wait(10_000)];
    expect(judge(cut(side[0]!), wait(6_000), ...write(side[0]!))).toMatchObject(fails("reach each other"));
    expect(judge(cut(side[0]!), wait(60_000), cut(side[1]!), wait(20_000), ...write(other[0]!))).toMatchObject(
      fails("The table answered"),
    );
    expect(judge(cut(...side), ...write(other[0]!), { do: "heal" })).toMatchObject({ done: false });
    expect(judge(cut(...side), cut(other[0]!), ...write(other[1]!))).toMatchObject(fails("At most"));
  });

  test("siblings count only if clients take turns and one read returns all three", () => {
    const { judge, cut, key, owners } = attack("three-siblings", seed);
    const read = (node: string) => get(node, key);
    const write = (node: string) => put(node, key, "one book", "seen");
    const turns = owners.flatMap((node) => [read(node), write(node)]);
    const [a, b] = owners as [string, string];
    const healed = [{ do: "heal" } as const, wait(20_000), read(a)];
    expect(judge(cut(a), cut(b), wait(5_000), ...turns, ...healed).done).toBe(true);
    expect(judge(cut(a), cut(b), wait(5_000), ...turns, read(a))).toMatchObject(fails("holds 3 versions"));
    expect(judge(cut(a, b), wait(5_000), ...turns, ...healed)).toMatchObject(fails("returned 2 versions"));
    expect(judge(...turns, read(a))).toMatchObject(fails("returned 1 version"));
    expect(judge(...owners.map(read), ...owners.map(write), read(a))).toMatchObject(fails("without completing a read"));
    expect(judge(...owners.map(write), read(a))).toMatchObject(fails("without completing a read"));
    expect(judge(put(a, key, "x", "none"), put(b, key, "y", "none"), read(a))).toMatchObject(
      fails("must follow a read"),
    );
  });
});

test("reconnecting one node, which heals all links and cuts the others again, is not a fault", () => {
  const { posed, cut } = attack("lose-write", 1);
  const { side, other } = posed.before[0] as Extract<LabAction, { do: "cut" }>;
  const again: Move = { do: "cut", side: [side[0]!], other };
  expect(markRun(posed, linkOf(posed, [{ do: "heal" }, again])).faults).toBe(0);
  expect(markRun(posed, linkOf(posed, [{ do: "heal" }, wait(1), cut(side[0]!)])).faults).toBe(1);
});

describe("a forged run", () => {
  const posed = assignmentNamed("stale-read")!.pose(77_777);
  const honest = linkOf(posed, posed.task.moves);
  const { options, acts } = honest.run;
  const withActs = (forged: typeof acts): RunLink => ({ ...honest, run: { options, acts: forged } });
  const followedBy = (...more: LabAction[]) =>
    withActs([...acts, ...more.map((act) => ({ at: honest.position, act }))]);
  const weaker = { ...options, parameters: { ...options.parameters, r: 1 } };
  const load = {
    do: "load",
    bucket: "b",
    perSecond: 500,
    readsPercent: 0,
    keys: 9,
    zipf: false,
    seed: 1,
    forMs: 9,
  } as const;

  test.each<[string, RunLink, string]>([
    ["has other parameters", { ...honest, run: { options: weaker, acts } }, "different cluster"],
    ["has another seed", { ...honest, run: { options: { ...options, seed: 5 }, acts } }, "different cluster"],
    ["omits the setup", withActs(acts.slice(1)), "setup"],
    ["acts during the setup", withActs([acts[0]!, { at: 1, act: { do: "heal" } }, ...acts.slice(1)]), "setup"],
    ["ends during the setup", { ...honest, position: 1 }, "setup"],
    ["ends before its read", { ...honest, position: acts.at(-1)!.at - 1 }, "No read has begun"],
    [
      "changes the bucket",
      followedBy({ do: "bucket", node: "a", bucket: "carts", policy: "siblings", r: 1 }),
      "bucket",
    ],
    ["starts the load generator", followedBy(load), "load generator"],
    ["names a node that does not exist", followedBy({ do: "crash", node: "z" }), "impossible"],
    ["lasts a day", { ...honest, position: 24 * 3_600_000 }, "at most"],
    ["has too many actions", followedBy(...Array.from({ length: 200 }, () => ({ do: "heal" }) as const)), "at most"],
  ])("is not done if it %s", (_, link, reason) => expect(markRun(posed, link)).toMatchObject(fails(reason)));

  test("is no answer to a multiple-choice question", () => {
    expect(markRun(assignmentNamed("owners")!.pose(1), honest)).toMatchObject(fails("by choosing"));
  });
});
