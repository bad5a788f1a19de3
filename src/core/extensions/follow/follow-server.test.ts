/** Paging and limits of the follow server. The `followed-*.txt` scenarios cover whole clusters. */

import { expect, test } from "vitest";
import { HintIndex } from "../../dynamo/handoff/hint-index.ts";
import type { Key } from "../../dynamo/protocol/identifiers.ts";
import type { FollowPage, FollowRenewed, FollowRequest, WindowBounds } from "../../dynamo/protocol/message.ts";
import { WriteLog } from "../../dynamo/repair/write-log.ts";
import { EMPTY } from "../../dynamo/replica/dvvset.ts";
import { keysIn } from "../../dynamo/ring/key-range.ts";
import { StubEnvironment, freshWrite, nodeNamed, viewOf } from "../../dynamo/testing/stub-environment.ts";
import { FollowServer } from "./follow-server.ts";
import { LEASE_MS, RENEWED_MAX } from "./followed.ts";
import { Leases } from "./leases.ts";
import { PageReader } from "./page-reader.ts";

const LOG = "1".repeat(16);
const KEYS = [1, 2, 3, 4, 5].map((i) => `carts/${i}` as Key);
const WHOLE: WindowBounds = { id: 1, after: undefined, reverse: false, limit: undefined, until: undefined };

/** A member with five records, which are all in its log. */
function member({ fails = false, isDamaged = false, logged = 1_000, bytes = 40_000 } = {}) {
  const env = new StubEnvironment(nodeNamed(1), viewOf({ nodes: 3, n: 3, r: 2, w: 2 }));
  const log = new WriteLog(LOG, logged, 100_000);
  for (const [i, key] of KEYS.entries()) log.append(env.ring!.partitionOf(key), 8, key, i + 1);
  const set = freshWrite(EMPTY, 0, new Uint8Array(bytes));
  const hints = new HintIndex();
  const pages: FollowPage[] = [];
  const renewals: FollowRenewed[] = [];
  const reads: Key[] = [];
  const server = new FollowServer(
    env,
    log,
    (ended) =>
      new PageReader(
        env,
        {
          read(key, origin) {
            reads.push(key);
            env.complete({ kind: "read", origin, key, outcome: fails ? "failed" : "found", set });
          },
          isDamaged: () => isDamaged,
        },
        hints,
        ended,
      ),
    hints,
    {
      isSending: () => false,
      answersFor: () => true,
      reply: (_, reply) => (reply.kind === "follow-page" ? pages.push(reply) : renewals.push(reply)),
      tell: () => undefined,
      announce: () => undefined,
    },
  );
  const ask = (asked: Partial<FollowRequest>) => {
    const usual = { request: 1, prefix: "carts/", isOneKey: false, after: "", since: undefined, window: WHOLE };
    server.onMessage(nodeNamed(2), { kind: "follow-request", ...usual, ...asked });
    for (const effect of env.effects.splice(0))
      if (effect.kind === "list-keys")
        server.reader.onListed(effect.ticket, keysIn(effect.range, ["cars/1", ...KEYS, "carts0"] as Key[]));
    while (env.completions.length > 0) server.reader.onCompletion(env.completions.shift()!);
  };
  const sent = () => pages.map(({ records }) => records.map(({ key }) => key.slice("carts/".length)).join(""));
  return { server, log, hints, pages, renewals, reads, ask, sent };
}

test("expired leases free their slots, even if nothing was written under their prefixes", () => {
  const leases = new Leases(2);
  const ids = ["0/", "1/", "new/"];
  const renew = (prefix: string, now: number) =>
    leases.renew(nodeNamed(2), { prefix, isOneKey: false, window: { ...WHOLE, id: ids.indexOf(prefix) } }, now, 0) !==
    undefined;
  expect([renew("0/", 0), renew("1/", 0), renew("new/", 1), renew("0/", 1)]).toEqual([true, true, false, true]);
  expect(renew("new/", LEASE_MS)).toBe(true);
  expect(["0/a", "1/a"].map((key) => leases.on(key as Key, LEASE_MS).length)).toEqual([1, 0]);
});

test("large changes are split across pages, and each is sent once", () => {
  const { pages, ask, sent } = member();
  do ask({ since: { log: LOG, position: pages.at(-1)?.upTo ?? 0 } });
  while (pages.at(-1)?.next !== undefined && pages.length < 9);
  expect(sent()).toEqual(["12", "34", "5"]);
});

test.for([
  [{}, ["12", "34", "5"]],
  [{ reverse: true }, ["54", "32", "1"]],
  [{ after: KEYS[0], until: KEYS[3] }, ["23", "4"]],
  [{ after: KEYS[4], until: KEYS[1], reverse: true }, ["43", "2"]],
  [{ after: "cars/" as Key, limit: 1 }, ["1", "23", "45"]],
] as const)("the window %o is sent in key order", ([bounds, wanted]) => {
  const { pages, ask, sent } = member();
  do ask({ window: { ...WHOLE, ...bounds }, after: pages.at(-1)?.next ?? "" });
  while (pages.at(-1)?.next !== undefined && pages.length < 9);
  expect(sent()).toEqual(wanted);
});

test("a key that has only a hint is listed in order among the records", () => {
  const { hints, ask, sent } = member({ bytes: 1 });
  for (const key of ["carts/2+", "other/1"]) hints.add(key as Key, nodeNamed(3));
  ask({ window: { ...WHOLE, limit: 3 } });
  expect(sent()).toEqual(["122+"]);
});

test("an unreadable record fails the page, but a corrupt record is skipped", () => {
  const [failing, damaged] = [member({ fails: true }), member({ fails: true, isDamaged: true })];
  for (const { ask } of [failing, damaged]) for (const since of [undefined, { log: LOG, position: 0 }]) ask({ since });
  expect(failing.pages.map(({ outcome }) => outcome)).toEqual(["refused", "refused"]);
  expect(damaged.pages).toMatchObject([0, 1].map(() => ({ outcome: "page", records: [] })));
});

test("a member without a log forces a full reread only if something has changed", () => {
  const { pages, ask } = member({ logged: 0 });
  for (const position of [5, 4, 0]) ask({ since: { log: LOG, position } });
  expect(pages.map(({ outcome }) => outcome)).toEqual(["page", "restart", "restart"]);
});

test("following a single key reads only that key", () => {
  const { ask, reads } = member();
  ask({ prefix: KEYS[1]!, isOneKey: true });
  expect(reads).toEqual([KEYS[1]]);
});

test("a renewal lists changes without reading them, and marks windows from another log as stale", () => {
  const { server, renewals, reads } = member();
  const leases = [
    { prefix: KEYS[4]!, isOneKey: true, window: WHOLE, log: LOG, position: 2 },
    { prefix: "carts/", isOneKey: false, window: { ...WHOLE, id: 2, until: KEYS[2] }, log: LOG, position: 2 },
    { prefix: "carts/", isOneKey: false, window: { ...WHOLE, id: 3 }, log: "2".repeat(16), position: 2 },
  ];
  server.onMessage(nodeNamed(2), { kind: "follow-renew", request: 7, leases, values: [] });
  expect(renewals).toMatchObject([
    {
      changes: [
        { key: KEYS[4], digest: 5 },
        { key: KEYS[2], digest: 3 },
      ],
      stale: [3],
      upTo: 5,
    },
  ]);
  expect(reads).toEqual([]);
});

test("a renewal with more changes than fit lists them in parts, and reads no record", () => {
  const { server, log, renewals, reads } = member();
  const renew = (position: number) => {
    const leases = [{ prefix: "carts/", isOneKey: false, window: WHOLE, log: LOG, position }];
    server.onMessage(nodeNamed(2), { kind: "follow-renew", request: 7, leases, values: [] });
    return renewals.at(-1)!;
  };
  const start = renew(log.head).upTo;
  const keys = Array.from({ length: RENEWED_MAX + 10 }, (_, n) => `carts/new/${n}` as Key);
  for (const key of keys) {
    log.append(0, 8, key, 1);
    server.onStored(key, freshWrite(EMPTY, 0, new Uint8Array(1)), true);
  }
  const first = renew(start);
  const second = renew(first.upTo);
  expect([first.changes.length, second.upTo, first.stale, second.stale]).toEqual([RENEWED_MAX, log.head, [], []]);
  expect([...first.changes, ...second.changes].map(({ key }) => key)).toEqual(keys);
  expect(reads).toEqual([]);
});
