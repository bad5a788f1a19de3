/** A linked peer outside the view may be a newcomer, or a light client whose `light-hello` was lost. */

import { describe, expect, test } from "vitest";
import { DynamoNode } from "./dynamo-node.ts";
import { defaultConfig, parametersFrom } from "./dynamo/protocol/config.ts";
import type { Message } from "./dynamo/protocol/message.ts";
import { Bench } from "./testing/peer-bench.ts";
import { nodeNamed } from "./dynamo/testing/stub-environment.ts";

const PEER = nodeNamed(77);
const options = { id: nodeNamed(1), config: defaultConfig, meta: undefined, seed: [1, 2, 3, 4] as const, seeds: [] };
const window = { id: 9, after: undefined, reverse: false, limit: 10, until: undefined };
const wanted = { prefix: "carts/ada", isOneKey: true, window };
const follow: Message = { kind: "follow-request", request: 3, ...wanted, after: "", since: undefined };

function member(): Bench {
  const bench = new Bench(new DynamoNode(options));
  bench.step({ kind: "found-cluster", parameters: parametersFrom({ n: 3, r: 2, w: 2, partitions: 8 }) });
  bench.greet(PEER);
  return bench;
}

function repliesTo(bench: Bench, message: Message): Message[] {
  const before = bench.said.length;
  bench.hear(PEER, message);
  return bench.said.slice(before).map((effect) => effect.message);
}

describe("a member", () => {
  test("refuses a follow request of an unidentified peer, and asks the peer what it is", () => {
    const replies = repliesTo(member(), follow);
    expect(replies).toMatchObject([{ kind: "gossip-digest" }, { kind: "follow-page", outcome: "refused" }]);
  });

  test("renews no lease of an unidentified peer, and asks the peer what it is", () => {
    const leases = [{ ...wanted, log: "log", position: 0 }];
    const replies = repliesTo(member(), { kind: "follow-renew", request: 3, leases, values: [] });
    expect(replies).toMatchObject([{ kind: "gossip-digest" }, { kind: "follow-renewed", stale: [9], serves: [] }]);
  });

  test("refuses an archive request of an unidentified peer, and asks the peer what it is", () => {
    const bench = member();
    const ring = bench.node.inspect().ringDigest!;
    const page = { partition: 0, store: "records", after: "", through: undefined, bytesMax: 1_000 } as const;
    const replies = repliesTo(bench, {
      kind: "archive-request",
      request: 3,
      ring,
      ...page,
      prefix: "",
      moment: 0,
      known: [],
    });
    expect(replies).toMatchObject([{ kind: "gossip-digest" }, { kind: "archive-page", outcome: "refused" }]);
  });

  test("serves a newcomer that has sent gossip, before its entry arrives", () => {
    const bench = member();
    bench.hear(PEER, { kind: "gossip-digest", ring: undefined });
    expect(repliesTo(bench, follow)).toMatchObject([{ kind: "follow-page", outcome: "page" }]);
  });
});
