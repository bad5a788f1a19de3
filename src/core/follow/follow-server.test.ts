/** The limits of a member that is followed. The scenarios `followed-*.txt` show whole clusters. */

import { expect, test } from "vitest";
import type { Key } from "../protocol/identifiers.ts";
import type { FollowPage, FollowRequest } from "../protocol/message.ts";
import { WriteLog } from "../repair/write-log.ts";
import { EMPTY } from "../replica/dvvset.ts";
import { hintAddress, positionOf, recordAddress } from "../ring/address.ts";
import { StubEnvironment, freshWrite, nodeNamed, viewOf } from "../testing/stub-environment.ts";
import { FollowServer } from "./follow-server.ts";
import { LEASE_MS } from "./followed.ts";
import { LEASES_MAX, Leases } from "./leases.ts";

const LOG = "1".repeat(16);

/** A member whose log has five records of 40 kB. */
function member(outcome: "found" | "failed" = "found", logged = 1_000) {
  const env = new StubEnvironment(nodeNamed(1), viewOf({ nodes: 3, n: 3, r: 2, w: 2 }));
  const log = new WriteLog(LOG, logged, 100_000);
  for (let i = 1; i <= 5; i++) log.append(0, 8, `carts/${i}` as Key, i);
  const set = freshWrite(EMPTY, 0, new Uint8Array(40_000));
  const pages: FollowPage[] = [];
  const server = new FollowServer(
    env,
    log,
    { read: (key, origin) => env.complete({ kind: "read", origin, key, outcome, set }) },
    { answersFor: () => true, reply: (_, page) => pages.push(page), tell: () => undefined },
  );
  const ask = (asked: Partial<FollowRequest>) => {
    const usual = { request: 1, prefix: "carts/", isOneKey: false, after: "", since: undefined };
    server.onRequest(nodeNamed(2), { kind: "follow-request", ...usual, ...asked });
    while (env.completions.length > 0) server.onCompletion(env.completions.shift()!);
  };
  return { server, pages, ask, lastScan: () => env.effects.filter((effect) => effect.kind === "scan").at(-1)! };
}

test("leases that have ended make room, though nothing was written under their prefixes", () => {
  const leases = new Leases();
  for (let i = 0; i < LEASES_MAX; i++) leases.renew(nodeNamed(2), `${i}/`, 0);
  expect([leases.renew(nodeNamed(2), "new/", 1), leases.renew(nodeNamed(2), "0/", 1)]).toEqual([false, true]);
  expect(leases.renew(nodeNamed(2), "new/", LEASE_MS)).toBe(true);
  expect(["0/a", "1/a"].map((key) => leases.on(key as Key, LEASE_MS).length)).toEqual([1, 0]);
});

test("large changes come in several pages, each of them once", () => {
  const { pages, ask } = member();
  do ask({ since: { log: LOG, position: pages.at(-1)?.upTo ?? 0 } });
  while (pages.at(-1)?.next !== undefined && pages.length < 9);
  expect(pages.map(({ records }) => records.map(({ key }) => key.at(-1)).join(""))).toEqual(["12", "34", "5"]);
});

test("a change that cannot be read is not passed over", () => {
  const { pages, ask } = member("failed");
  ask({ since: { log: LOG, position: 0 } });
  expect(pages).toMatchObject([{ outcome: "restart" }]);
});

test("a member without a log has everything read again only if something has changed", () => {
  const { pages, ask } = member("found", 0);
  for (const position of [5, 4, 0]) ask({ since: { log: LOG, position } });
  expect(pages.map(({ outcome }) => outcome)).toEqual(["page", "restart", "restart"]);
});

test("a large disk with other keys is answered in pages, before the follower gives up", () => {
  const { server, pages, ask, lastScan } = member();
  ask({});
  for (let i = 10; i < 99 && pages.length === 0; i++)
    server.onScanned(lastScan().ticket, [{ address: `000000${i}other/key`, record: "damaged" }], false);
  expect(pages).toMatchObject([{ outcome: "page", next: "00000025other/key" }]);
});

test("for one key only its own place on the disk is read", () => {
  const { ask, lastScan } = member();
  const [ada, bob] = ["carts/ada" as Key, "carts/bob" as Key];
  ask({ prefix: ada, isOneKey: true });
  const { after, before } = lastScan();
  const addresses = [ada, bob].flatMap((key) => [
    recordAddress(key, positionOf(key)),
    hintAddress(key, positionOf(key), nodeNamed(3)),
  ]);
  expect(addresses.map((address) => after < address && address < before)).toEqual([true, true, false, false]);
});
