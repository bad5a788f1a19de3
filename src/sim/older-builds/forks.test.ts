/** Forks of a guest's version (`core/dynamo/replica/forks.ts`) in a cluster with nodes of release 0.3.0. */

import { expect, test } from "vitest";
import { crc32 } from "../../base/crc32.ts";
import { guestId } from "../../core/dynamo/protocol/person.ts";
import type { DynamoNode } from "../../core/dynamo-node.ts";
import type { Actor, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { update } from "../../core/dynamo/replica/dvvset.ts";
import { cluster, text, values } from "../../core/testing/node-bench.ts";
import * as released from "./version-4.js";

const ACTOR = guestId("a".repeat(20), "0001").padEnd(48, "0") as Actor;

test("one current node makes the replicas of older nodes converge, without a read and without losing a write", () => {
  const { bench, ids } = cluster(3);
  bench.put(ids[0]!, "answers/one", "honest");
  for (const node of ids) bench.stop(node);
  for (const [i, id] of ids.entries()) {
    const { records, meta } = bench.disks.get(id)!;
    // Both values have the same checksum, so an older node cannot choose between them.
    const value = text(i === 2 ? "plumless" : "buckeroo");
    const version = { operation: "a".repeat(32) as OperationId, at: 0, value, checksum: crc32(value) };
    for (const [address, { set }] of records)
      records.set(address, { set: update(set, [], ACTOR, version).set, minted: undefined });
    if (i === 0) {
      bench.start(id);
      continue;
    }
    const node = new released.DynamoNode({ id, config: released.defaultConfig, meta, seed: [i, 7, 7, 7], seeds: [] });
    bench.nodes.set(id, node as DynamoNode);
    bench.deliver(id, { kind: "started" });
    for (const other of ids.slice(0, i)) bench.link(id, other);
  }
  bench.run(60_000);
  const [first, ...others] = [...bench.disks.values()].map(({ records }) => [...records.values()][0]!.set);
  expect(others).toEqual([first, first]);
  expect(values(bench.get(ids[2]!, "answers/one", 3))).toEqual(["buckeroo", "honest", "plumless"]);
});
