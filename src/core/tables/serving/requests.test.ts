/** Tests a follower's routing against replies that the test writes itself. */

import { expect, test } from "vitest";
import { cluster } from "../../testing/node-bench.ts";
import type { TableFailure, TableResult } from "../table-request.ts";

function followerOfThree() {
  const { bench, ids } = cluster(3);
  const define = { kind: "define", table: "books", settings: { partition: "id" }, operation: "1".repeat(32) } as const;
  bench.deliver(ids[0]!, { kind: "client-table", request: 1e6, ask: define, timeoutMs: 9_000 });
  bench.run(10_000);
  const follower = ids.find((node) => bench.nodes.get(node)!.tables!.group!.view!.role === "following")!;
  return { bench, ids, follower, group: bench.nodes.get(follower)!.tables!.group! };
}

/** A write that a follower has sent to a leader of protocol 3 and then, for lack of a reply, to the third voter. */
function writeSentTwice() {
  const { bench, follower, group } = followerOfThree();
  const { host, leader } = group.replica;
  const attempts: { to: typeof follower; request: number }[] = [];
  const results: TableResult[] = [];
  host.isOlder = (node) => node === leader;
  host.send = (to, message) => void (message.type === "request" && attempts.push({ to, request: message.request }));
  host.answer = (_, result) => void results.push(result);
  const writes = [{ table: "missing", kind: "put", item: { id: 1 } }] as const;
  const ask = { kind: "write", writes, operation: "2".repeat(32) } as const;
  bench.deliver(follower, { kind: "client-table", request: 2e6, ask, timeoutMs: 9_000 });
  bench.run(2_000);
  expect(attempts.map(({ to }) => to === leader)).toEqual([true, false]);
  const fail = (attempt: number, failure: TableFailure): void => {
    const { to, request } = attempts[attempt]!;
    const body = { type: "reply", request, result: { outcome: "failed", failure } } as const;
    group.onMessage(to, { ...body, group: 0, era: "", term: 0, incarnation: 0 });
    bench.deliver(follower, { kind: "wake" });
    bench.run(500);
  };
  return { fail, results, host };
}

test.each([
  ["is not ready", { code: "not-ready" }, true],
  ["is overloaded", { code: "overloaded" }, true],
  ["is not ready, and the quorum is lost", { code: "not-ready" }, false],
] as const)("an older leader's report of a missing table is the answer once the other node %s", (_, failure, isUp) => {
  const { fail, results, host } = writeSentTwice();
  const noTable = { code: "no-table", table: "missing" } as const;
  fail(0, noTable);
  expect(results).toEqual([]);
  if (!isUp) host.reachable = (node) => node === host.self;
  fail(1, failure);
  expect(results).toEqual([{ outcome: "failed", failure: noTable }]);
});

const throughOlder = {
  code: "invalid",
  fault: "The table is partitioned, and the request came from or through an older version of Tabring",
} as const;

/** A write of an older member that a follower has forwarded to the leader, which has not replied. */
function forwardedForOlder() {
  const { bench, ids, follower, group } = followerOfThree();
  const { host, leader, era, term } = group.replica;
  const older = ids.find((node) => node !== follower && node !== leader)!;
  const attempts: number[] = [];
  const replies: TableResult[] = [];
  host.isOlder = (node) => node === older;
  host.send = (_, message) => {
    if (message.type === "request") attempts.push(message.request);
    if (message.type === "reply") replies.push(message.result);
  };
  const hear = (from: typeof follower, body: object): void => {
    const text = JSON.stringify({ ...body, group: 0, era: "", term: 0, incarnation: 0 });
    bench.nodes.get(follower)!.tables!.onMessage(from, { kind: "table-message", topic: "request", text });
  };
  const run = (ms: number): void => {
    bench.deliver(follower, { kind: "wake" });
    bench.run(ms);
  };
  const writes = [{ table: "books", kind: "put", item: { id: 1 } }] as const;
  const ask = { kind: "write", writes, operation: "2".repeat(32) } as const;
  hear(older, { type: "request", request: 7, ask, ttlMs: 9_000, hops: 1 });
  const answer = (attempt: number, result: TableResult): void => {
    hear(leader!, { type: "reply", request: attempts[attempt]!, result });
    run(100);
  };
  const learnOfPartitions = (): void => void (host.partitions!.claims = () => true);
  const report = { by: leader!, era, term, index: 9, proof: "log", votes: [] } as const;
  return { run, answer, learnOfPartitions, attempts, replies, report };
}

test("a member that learns of a table's partitions waits for the write that it forwarded for an older member", () => {
  const { run, answer, learnOfPartitions, replies, report } = forwardedForOlder();
  learnOfPartitions();
  run(2_000);
  expect(replies).toEqual([]);
  answer(0, { outcome: "written", items: [], report });
  expect(replies).toMatchObject([{ outcome: "written" }]);
});

test("that write is reported as in doubt if the leader never replies", () => {
  const { run, learnOfPartitions, replies } = forwardedForOlder();
  learnOfPartitions();
  run(10_000);
  expect(replies).toMatchObject([{ failure: { code: "no-majority", mayTakeEffect: true } }]);
});

test("a write through an older member is rejected as invalid only once none of its attempts can take effect", () => {
  const { run, answer, attempts, replies } = forwardedForOlder();
  run(2_000);
  expect(attempts).toHaveLength(2);
  answer(1, { outcome: "failed", failure: throughOlder });
  expect(replies).toEqual([]);
  answer(0, { outcome: "failed", failure: throughOlder });
  expect(replies).toEqual([{ outcome: "failed", failure: throughOlder }]);
});
