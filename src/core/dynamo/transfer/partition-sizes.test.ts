/** Partition sizes: one holder of each partition is queried, and partitions without a reply are omitted. */

import { expect, test } from "vitest";
import type { ReadRecord } from "../protocol/effect.ts";
import { recordAddress } from "../ring/address.ts";
import type { Key, Partition, Position, RequestId } from "../protocol/identifiers.ts";
import { PartitionSizes } from "./partition-sizes.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";

const [self, b, c] = [nodeNamed(1), nodeNamed(2), nodeNamed(3)];

/** Node 1 holds partition 0, node 2 partitions 1 and 2, node 3 partition 3. */
function world() {
  const holder = [1, 2, 2, 3];
  const view = viewOf({ nodes: 3, n: 1, r: 1, w: 1, partitions: 4, holds: (node, p) => holder[p] === node });
  const env = new StubEnvironment(self, view);
  const sizes = new PartitionSizes(env, { servedPerMinute: () => 9 });
  const asked = () =>
    new Map(
      env.takeSent().flatMap(({ to, message }) => {
        return message.kind === "sizes-request" ? [[to, message] as const] : [];
      }),
    );
  const scan = () => env.effects.flatMap((effect) => (effect.kind === "scan" ? [effect] : [])).at(-1)!;
  const told = () => env.answered;
  return { env, sizes, asked, scan, told };
}

function record(key: string, ...bytes: (number | null)[]): { address: string; record: ReadRecord } {
  const siblings = bytes.map((length) => ({ value: length === null ? null : new Uint8Array(length) }));
  const stored = { set: { clock: [], siblings }, minted: undefined } as unknown as ReadRecord;
  return { address: recordAddress(key as Key, "00000000" as Position), record: stored };
}

function reply(request: RequestId, ...sizes: [Partition, number, number][]) {
  return {
    kind: "sizes-reply",
    request,
    sizes: sizes.map(([partition, keys, bytes]) => ({ partition, keys, bytes, servedPerMinute: 9 })),
  } as const;
}

test("holders are asked, this node counts its own disk page by page, and the caller gets one answer", () => {
  const { sizes, asked, scan, told } = world();
  sizes.start(7, [0, 1, 2, 3], 1_000);
  const requests = asked();
  expect(requests.get(b)?.partitions).toEqual([1, 2]);
  expect(requests.get(c)?.partitions).toEqual([3]);
  sizes.onScanned(scan().ticket, [record("ab", 10), record("cd", 1, 2)], false);
  expect(scan().after).toBe(record("cd").address);
  sizes.onScanned(scan().ticket, [record("ef", null), { address: "00000000gh", record: "damaged" }], true);
  sizes.onReply(b, reply(requests.get(b)!.request, [1, 5, 50], [2, 6, 60]));
  // A node's second reply is ignored, even if it reports another node's partition.
  sizes.onReply(b, reply(requests.get(b)!.request, [3, 9, 90]));
  expect(told()).toEqual([]);
  sizes.onReply(c, reply(requests.get(c)!.request, [3, 1, 2]));
  expect(told()).toMatchObject([
    {
      request: 7,
      sizes: [
        { partition: 0, keys: 3, bytes: 6 + 13 },
        { partition: 1, keys: 5, bytes: 50 },
        { partition: 2, keys: 6, bytes: 60 },
        { partition: 3, keys: 1, bytes: 2 },
      ],
    },
  ]);
  expect(sizes.size).toBe(0);
});

test("a holder that is silent, goes down or cannot read is left out", () => {
  const { env, sizes, scan, told } = world();
  env.down.add(c);
  sizes.start(7, [0, 1, 3], 1_000);
  sizes.onFailed(scan().ticket);
  expect(told()).toEqual([]);
  env.down.add(b);
  sizes.onPeerDown(b);
  expect(told()).toMatchObject([{ request: 7, sizes: [] }]);

  env.down.delete(b);
  sizes.start(8, [1], 1_000);
  const [name] = env.pass(1_000);
  sizes.onTimeout(Number(name!.split(":")[1]));
  expect(told().at(-1)).toMatchObject({ request: 8, sizes: [] });
});

test("peers' requests are processed one at a time, and each gets its reply", () => {
  const { env, sizes, scan } = world();
  sizes.onRequest(b, { kind: "sizes-request", request: 1, partitions: [0, 9] });
  sizes.onRequest(c, { kind: "sizes-request", request: 2, partitions: [0] });
  sizes.onScanned(scan().ticket, [record("ab", 1)], true);
  sizes.onScanned(scan().ticket, [], true);
  const answers = env.takeSent().map(({ to, message }) => ({ to, message }));
  expect(answers).toEqual([
    { to: b, message: reply(1, [0, 1, 3]) },
    { to: c, message: reply(2, [0, 0, 0]) },
  ]);
});

test("a holder whose link closes is asked again if it still has a route", () => {
  const { sizes, asked, told } = world();
  sizes.start(7, [1], 1_000);
  const requests = asked();
  sizes.onPeerDown(b);
  expect(asked()).toEqual(requests);
  sizes.onReply(b, reply(requests.get(b)!.request, [1, 5, 50]));
  expect(told()).toMatchObject([{ request: 7, sizes: [{ partition: 1, keys: 5 }] }]);
});
