/** Per-peer rate limits, on a test clock. */

import { expect, test } from "vitest";
import * as fc from "fast-check";
import type { Config } from "../protocol/config.ts";
import { EMPTY } from "../replica/dvvset.ts";
import { type Key, MEMBERS_MAX, type OperationId } from "../protocol/identifiers.ts";
import type { Message, PutPurpose } from "../protocol/message.ts";
import { PeerLimits, limitedWork } from "./peer-limits.ts";
import { NO_STATISTICS } from "../statistics/statistics.ts";
import { StubEnvironment, nodeNamed as id } from "../testing/stub-environment.ts";

const header = { request: 1, ring: 0, ttlMs: 1_000, key: "a" as Key };
const get: Message = { kind: "coordinate-get", ...header, hops: 1, r: undefined };
const put: Message = {
  kind: "coordinate-put",
  ...header,
  hops: 1,
  write: { value: null, context: [], operation: "0" as OperationId, at: 0, w: undefined, policy: "siblings" },
};
const record = (purpose: PutPurpose): Message => ({
  kind: "replica-put",
  ...header,
  purpose,
  set: EMPTY,
  hintFor: undefined,
  durability: "strict",
});
const page: Message = { kind: "transfer-request", request: 1, partition: 0, after: "", bytesMax: 1 };

function limits(change: Partial<Config>) {
  const env = new StubEnvironment(id(1), undefined, change);
  return { env, notes: env.notes, limits: new PeerLimits(env) };
}
const small = {
  peerRequestsPerSecond: 2,
  peerRequestsBurst: 3,
  peerBackgroundPerSecond: 10,
  peerBackgroundBurst: 5,
};

// Paper: E4, E6.
test("a burst is admitted, then a fixed rate, and each refusal emits a trace event", () => {
  const { env, notes, limits: own } = limits(small);
  expect([get, put, get, put].map((message) => own.admits(id(2), message))).toEqual([true, true, true, false]);
  expect(notes).toEqual([{ what: "peer-limited", peer: id(2), message: "coordinate-put" }]);
  env.now = 500;
  expect([get, get].map((message) => own.admits(id(2), message))).toEqual([true, false]);
  // Unused tokens accumulate up to the burst size.
  env.now = 60_000;
  expect([get, get, get, get].map((message) => own.admits(id(2), message))).toEqual([true, true, true, false]);
});

// Paper: E4.
test("each peer has its own limits, and requests and background work do not share one", () => {
  const { limits: own } = limits(small);
  for (let i = 0; i < 5; i++) expect(own.admits(id(2), record("hint"))).toBe(true);
  for (const message of [record("hint"), record("repair"), record("transfer"), page])
    expect(own.admits(id(2), message)).toBe(false);
  for (let i = 0; i < 3; i++) expect(own.admits(id(2), get)).toBe(true);
  expect(own.admits(id(2), get)).toBe(false);
  expect(own.admits(id(3), get)).toBe(true);
  expect(own.admits(id(3), page)).toBe(true);
});

test("a peer that has used up its background work still gets statistics and sizes, within a limit", () => {
  const { limits: own } = limits(small);
  while (own.admits(id(2), page));
  expect(own.admits(id(2), { kind: "sizes-request", request: 1, partitions: [0] })).toBe(true);
  const answers = [1, 2, 3, 4, 5].map((request) => own.admits(id(2), { kind: "statistics-request", request }));
  expect(answers).toEqual([true, true, true, true, false]);
});

// Paper: E6.
test("messages between coordinator and replica, and those for membership and liveness, are never limited", () => {
  const { limits: own, notes } = limits({ ...small, peerRequestsBurst: 0, peerBackgroundBurst: 0 });
  const never: Message[] = [
    record("write"),
    { kind: "replica-get", ...header, counts: true },
    { kind: "ping", sequence: 1, epoch: 1 },
    { kind: "gossip-digest", ring: 1 },
    { kind: "release-request", request: 1, claims: 0, partitions: [] },
    { kind: "statistics-reply", request: 1, statistics: NO_STATISTICS },
  ];
  for (const message of never) expect(own.admits(id(2), message), message.kind).toBe(true);
  expect(own.size).toBe(0);
  expect(limitedWork({ kind: "statistics-request", request: 1 })).toBe("figures");
  expect(own.admits(id(2), get)).toBe(false);
  expect(notes).toHaveLength(1);
});

test("the defaults refuse nothing that a busy tab does, and with Infinity nothing is counted", () => {
  const { limits: own } = limits({});
  for (let i = 0; i < 50_000; i++) expect(own.admits(id(2), get)).toBe(true);
  const { limits: free } = limits({ peerRequestsPerSecond: Infinity, peerBackgroundPerSecond: Infinity });
  for (let i = 0; i < 10; i++) expect(free.admits(id(2), i % 2 === 0 ? get : page)).toBe(true);
  expect(free.memory).toEqual({ peers: [], views: undefined });
});

// Paper: E6.
test("the number of peers with buckets is bounded, and the least recently active is evicted", () => {
  const { limits: own } = limits({ ...small, peerRequestsBurst: 1 });
  for (let n = 1; n <= MEMBERS_MAX; n++) own.admits(id(n), get);
  own.admits(id(1), get);
  own.admits(id(MEMBERS_MAX + 1), get);
  expect(own.size).toBe(MEMBERS_MAX);
  // The second peer's bucket is gone and starts full again; the first one's is still empty.
  expect(own.admits(id(1), get)).toBe(false);
  expect(own.admits(id(2), get)).toBe(true);
});

// Paper: E20.
test("view requests of light clients are limited for each client and for all together", async () => {
  const ask: Message = { kind: "view-request", request: 1, digest: 1, known: undefined };
  await fc.assert(
    fc.property(
      fc.array(fc.record({ peer: fc.integer({ min: 2, max: 6 }), ms: fc.nat(400) }), { maxLength: 200 }),
      (questions) => {
        const rates = { peerViewsPerSecond: 2, peerViewsBurst: 3, viewsPerSecond: 4, viewsBurst: 5 };
        const { env, limits: own } = limits(rates);
        const served: { peer: number; at: number }[] = [];
        for (const { peer, ms } of questions) {
          env.now += ms;
          if (own.admits(id(peer), ask)) served.push({ peer, at: env.now });
        }
        // No interval admits more than the burst plus the refill during that interval.
        for (const first of served) {
          const later = served.filter((each) => each.at >= first.at);
          for (const last of later) {
            const within = later.filter((each) => each.at <= last.at);
            const seconds = (last.at - first.at) / 1_000;
            expect(within.length).toBeLessThanOrEqual(rates.viewsBurst + rates.viewsPerSecond * seconds + 1e-6);
            const ofPeer = within.filter((each) => each.peer === first.peer).length;
            expect(ofPeer).toBeLessThanOrEqual(rates.peerViewsBurst + rates.peerViewsPerSecond * seconds + 1e-6);
          }
        }
      },
    ),
    { numRuns: 30 },
  );
});
