/** Checks that read other keys, as guests meet them. */

import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import type { Store } from "../../api.ts";
import { Prng } from "../../../base/prng.ts";
import { sample } from "../../../base/testing/sample.ts";
import { ClientRequests } from "../../../core/dynamo/requests/client-requests.ts";
import { record } from "../../../crdt.ts";
import { testCluster } from "../../../testing.ts";
import { type Check, check } from "./check.ts";

const Issue = z.object({ isOpen: z.boolean() });
const ISSUES = { ...record<z.infer<typeof Issue>>(), schema: Issue };
const CLOSED = "The issue is not open.";
const NEEDS_ISSUE = check({
  schema: z.string(),
  reads: { issues: ISSUES },
  allow: ({ value, read }) => value === undefined || read("issues", value)?.isOpen || CLOSED,
});

const issues = (store: Store) => store.bucket("issues", ISSUES);
const comments = (store: Store) => store.bucket<string>("comments");
const commentsAt = async (store: Store) => (await comments(store).list()).map(({ key }) => key);
const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i).padStart(3, "0"));

async function room(size = 1, rule: Check = NEEDS_ISSUE, servers = 0) {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  const cluster = await testCluster(size, { servers, checks: { comments: rule } });
  onTestFinished(() => cluster.close().then(() => warn.mockRestore()));
  const server = cluster.stores[0]!;
  await server.setRole("user", { write: ["issues/", "comments/", "notes/"] });
  const signIn = async (user: string) =>
    cluster.add({ grant: await server.grant({ role: "user", user, expiresMs: 3_600_000 }) });
  const ada = await signIn("ada");
  /** Returns Ada's store, once it has been online again for a while. */
  const offline = async (work: () => Promise<unknown>, reloads = false) => {
    cluster.cut([size]);
    await cluster.pass(30_000);
    await work();
    const store = reloads ? await cluster.restart(size) : ada;
    cluster.heal();
    await cluster.pass(30_000);
    return store;
  };
  return { cluster, server, ada, warn, signIn, offline };
}

test.each([
  [1, false],
  [3, true],
])("20 issues and their comments from offline are accepted (%i members, reload: %s)", async (size, reloads) => {
  const { ada, cluster, server, warn, offline } = await room(size);
  const after = await offline(async () => {
    for (const key of numbers(20)) {
      // An update of an unknown key needs a read before it is sent, so its comment could overtake it.
      await issues(ada).update(key, () => ({ isOpen: true }));
      await comments(ada).put(key, key);
    }
    cluster.throttle(size, { latencyMs: 20 });
  }, reloads);
  expect(await commentsAt(server)).toEqual(numbers(20));
  expect([after.refusedWrites.current, after.unspread.current, warn.mock.calls]).toEqual([[], 0, []]);
});

test.for(numbers(sample(20)))("each comment is judged by its issue as of its own call (seed %s)", async (seed) => {
  const { ada, cluster, server, offline } = await room();
  const random = Prng.fromNumber(Number(seed));
  const [open, accepted] = [new Map<string, boolean>(), [] as string[]];
  const step = (key: string): Promise<unknown> => {
    const [issue, isOpen, kind] = [`${random.below(2)}`, random.below(3) > 0, random.below(6)];
    if (kind < 3) open.set(issue, isOpen && kind > 0);
    if (kind === 0) return issues(ada).delete(issue);
    if (kind === 1) return issues(ada).update(issue, () => ({ isOpen }));
    if (kind === 2) return issues(ada).put(issue, { isOpen });
    if (open.get(issue)) accepted.push(key);
    return comments(ada).put(key, issue);
  };
  const keys = numbers(60);
  await offline(async () => {
    for (const key of keys.slice(0, 30)) await step(key);
  });
  cluster.throttle(1, { latencyMs: 20 });
  await Promise.allSettled(keys.slice(30).map(step));
  await cluster.pass(10_000);
  expect([await commentsAt(server), ada.unspread.current]).toEqual([accepted, 0]);
});

test("calls that are made together get the check's answer", async () => {
  const { ada } = await room();
  const calls = [
    issues(ada).put("é", { isOpen: true }),
    comments(ada).put("1", "e\u0301"),
    comments(ada).put("2", "x"),
  ];
  expect(await Promise.allSettled(calls)).toMatchObject([
    { status: "fulfilled" },
    { value: expect.not.objectContaining({ local: true }) as object },
    { reason: { userMessage: CLOSED } },
  ]);
});

test("a key that cannot be read delays the write, and no other user's", async () => {
  const { ada, cluster, server, signIn } = await room(3, NEEDS_ISSUE, 3);
  const bob = await signIn("bob");
  cluster.cut([0, 3, 4], [1, 2]);
  await cluster.pass(30_000);
  await issues(cluster.stores[1]!).put("1", { isOpen: true });
  const writing = comments(ada).put("1", "1");
  expect(await bob.bucket("notes").put("1", "")).not.toHaveProperty("local");
  expect(await writing).toMatchObject({ local: true });
  await cluster.pass(30_000);
  cluster.heal();
  await cluster.pass(60_000);
  expect([await commentsAt(server), ada.refusedWrites.current]).toEqual([["1"], []]);
});

test.for([2, 3])("issues and comments keep arriving while one of %i servers is down", async (size) => {
  const { ada, cluster, server } = await room(size, NEEDS_ISSUE, size);
  await cluster.pass(30_000);
  await cluster.stores[1]!.close();
  await cluster.pass(30_000);
  for (const key of numbers(3)) {
    await issues(ada).put(key, { isOpen: true });
    await comments(ada).put(key, key);
  }
  expect(await commentsAt(server)).toEqual(numbers(3));
});

test("a comment is not refused while a full disk keeps its issue out", async () => {
  const { ada, cluster, server, offline } = await room();
  await offline(async () => {
    await issues(ada).put("1", { isOpen: true });
    await comments(ada).put("1", "1");
    server.faults.fillDisk(true);
  });
  expect([ada.unspread.current, ada.refusedWrites.current]).toEqual([2, []]);
  server.faults.fillDisk(false);
  await cluster.pass(90_000);
  expect(await commentsAt(server)).toEqual(["1"]);
});

test("many users whose checks wait for a slow key do not hold up another user", async () => {
  const { ada, cluster, server, signIn } = await room();
  await issues(server).putMany(["slow", "fast"].map((key) => [key, { isOpen: true }]));
  const others = [];
  for (const name of numbers(8)) others.push(await signIn(name));
  let held = 0;
  const onCoordinate = Reflect.get(ClientRequests.prototype, "onCoordinate");
  const slow = vi.spyOn(ClientRequests.prototype, "onCoordinate");
  onTestFinished(() => slow.mockRestore());
  slow.mockImplementation(function (this: ClientRequests, from, asked) {
    if (asked.key === "issues/slow") held++;
    else onCoordinate.call(this, from, asked);
  });
  for (const [at, other] of others.entries()) void comments(other).putMany(numbers(8).map((key) => [at + key, "slow"]));
  await cluster.pass(500);
  expect(held).toBe(64);
  expect(await comments(ada).put("1", "fast")).not.toHaveProperty("local");
  await cluster.pass(10_000);
  expect(others.map((other) => other.unspread.current)).toEqual(others.map(() => 8));
});

test("an import into a bucket whose check reads that bucket arrives in order", async () => {
  const rule = check({
    reads: { comments: {} },
    allow: ({ key, read }) => key === "000" || !!read("comments", numbers(300)[Number(key) - 1]!),
  });
  const { ada, cluster, server } = await room(1, rule);
  cluster.throttle(1, { latencyMs: 20 });
  await comments(ada).putMany(numbers(300).map((key) => [key, key]));
  await cluster.pass(60_000);
  expect(await commentsAt(server)).toEqual(numbers(300));
});

test("a rule that catches errors cannot pass without its read", async () => {
  const rule = check({
    reads: { bans: {} },
    allow({ read }) {
      try {
        return read("bans", "all") === undefined;
      } catch {
        return true;
      }
    },
  });
  const { ada, cluster, server } = await room(1, rule);
  await server.bucket("bans").put("all", true, { expiresMs: 5_000 });
  await expect(comments(ada).put("1", "")).rejects.toMatchObject({ reason: "invalid" });
  await cluster.pass(6_000);
  await comments(ada).put("1", "");
});

test.each([
  ["notes", 1, "Add that to its `reads`"],
  ["prices", 33, "more than 32 keys"],
  ["issues", 1, '"issues/000" cannot be read'],
])("a faulty read of %s refuses the write, and only the operator learns why", async (name, count, text) => {
  const reads: Record<string, object> = { prices: {}, issues: ISSUES };
  const rule = check({ reads, allow: ({ read }) => numbers(count).every((key) => !read(name, key)) });
  const { ada, server, warn } = await room(1, rule);
  await server.bucket("issues").put("000", { isOpen: "secret" });
  await expect(comments(ada).put("1", "")).rejects.toThrow("which the server has logged");
  expect(warn.mock.calls).toEqual([[expect.stringContaining(text)]]);
});
