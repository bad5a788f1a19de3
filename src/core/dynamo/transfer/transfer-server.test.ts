/** The source of a transfer: node 1 sends pages of partition 0, which node 2 owns now. */

import { expect, test } from "vitest";
import { positionOf, recordAddress } from "../ring/address.ts";
import { EMPTY } from "../replica/dvvset.ts";
import type { DynamoEffect } from "../protocol/effect.ts";
import type { Key } from "../protocol/identifiers.ts";
import type { TransferRequest } from "../protocol/message.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";
import { TransferServer } from "./transfer-server.ts";

const PAGES_MAX = 64;
const ADA = "carts/ada" as Key;
const [self, other] = [nodeNamed(1), nodeNamed(2)];

function setUp() {
  const env = new StubEnvironment(self, viewOf({ nodes: 2, n: 2, r: 1, w: 1 }));
  const source = new TransferServer(env);
  const scans = () =>
    env.effects.filter((effect): effect is Extract<DynamoEffect, { kind: "scan" }> => effect.kind === "scan");
  const replies = () =>
    env.takeSent().map(({ to, message }) => (message.kind === "transfer-page" ? { to, ...message } : message));
  return { env, source, scans, replies };
}

const asked = (request: number, partition = 0): TransferRequest => ({
  kind: "transfer-request",
  request,
  partition,
  after: "",
  bytesMax: 1_000,
});

test("a page is read and sent, and the next one begins where it ended", () => {
  const { source, scans, replies } = setUp();
  source.onRequest(other, asked(7));
  expect(source.concerns(0)).toBe(true);
  const address = recordAddress(ADA, positionOf(ADA));
  const entry = { address, record: { set: EMPTY, minted: undefined } };
  source.onScanned(scans()[0]!.ticket, [entry], false);
  const records = [{ key: "carts/ada", set: EMPTY }];
  expect(replies()).toMatchObject([{ to: other, request: 7, outcome: "page", records, next: address }]);
  expect(source.size).toBe(0);
  source.onScanned(scans()[0]!.ticket, [entry], true);
  expect(replies()).toEqual([]);
});

test("a page waits for a slice, and is read when there is one", () => {
  const { env, source, scans, replies } = setUp();
  env.slices = 0;
  source.onRequest(other, asked(1));
  source.onRequest(other, asked(2));
  expect(scans()).toEqual([]);
  env.slices = 1;
  source.onSlice();
  expect(scans()).toHaveLength(1);
  env.slices = 1;
  source.onSlice();
  expect(scans()).toHaveLength(2);
  expect(replies()).toEqual([]);
});

test("a request is dropped when it is too old or its sender has restarted", () => {
  const { env, source, scans } = setUp();
  env.slices = 0;
  source.onRequest(other, asked(1));
  env.now += env.config.transferTimeoutMs;
  env.slices = 1;
  source.onSlice();
  expect(scans()).toEqual([]);
  env.slices = 0;
  source.onRequest(other, asked(2));
  env.down.add(other);
  env.slices = 1;
  source.onSlice();
  expect(scans()).toEqual([]);
  expect(source.size).toBe(0);
});

test("a page is refused if the partition is not held, not owned or unreadable, or over the page limit", () => {
  const { source, scans, replies } = setUp();
  source.onRequest(nodeNamed(3), asked(1));
  source.onRequest(other, asked(2, 8));
  source.onRequest(other, asked(3));
  source.onFailed(scans()[0]!.ticket);
  source.onRequest(other, asked(4));
  const unread = { address: recordAddress(ADA, positionOf(ADA)), record: "failed" as const };
  source.onScanned(scans()[1]!.ticket, [unread], true);
  for (let i = 0; i <= PAGES_MAX; i++) source.onRequest(other, asked(10 + i));
  expect(replies()).toMatchObject(
    [1, 2, 3, 4, 10 + PAGES_MAX].map((request) => ({ request, outcome: "refused", records: [] })),
  );
});
