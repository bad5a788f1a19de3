/** Tests a follower's routing against replies that the test writes itself. */

import { expect, test } from "vitest";
import { cluster } from "../../testing/node-bench.ts";
import type { TableFailure, TableResult } from "../table-request.ts";

/** A write that a follower has sent to a leader of protocol 3 and then, for lack of a reply, to the third voter. */
function writeSentTwice() {
  const { bench, ids } = cluster(3);
  const define = { kind: "define", table: "books", settings: { partition: "id" }, operation: "1".repeat(32) } as const;
  bench.deliver(ids[0]!, { kind: "client-table", request: 1e6, ask: define, timeoutMs: 9_000 });
  bench.run(10_000);
  const follower = ids.find((node) => bench.nodes.get(node)!.tables!.group!.view!.role === "following")!;
  const group = bench.nodes.get(follower)!.tables!.group!;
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
