/** Which updates a follower believes. The `followed-*.txt` scenarios cover whole clusters. */

import { expect, test } from "vitest";
import type { Key, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { FollowRenew, FollowRequest } from "../../dynamo/protocol/message.ts";
import { recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import { EMPTY } from "../../dynamo/replica/dvvset.ts";
import { StubEnvironment, freshWrite, nodeNamed, viewOf } from "../../dynamo/testing/stub-environment.ts";
import { RENEWED_MAX } from "./followed.ts";
import { Follower } from "./follower.ts";

test("a light client takes updates only from the relay that it currently uses", () => {
  const env = new StubEnvironment(nodeNamed(9), viewOf({ nodes: 3, n: 3, r: 2, w: 2 }));
  const [former, current] = [nodeNamed(1), nodeNamed(2)];
  let linked = former;
  env.reachable = (node) => node === linked;
  const shown: Key[] = [];
  const follower = new Follower(env, {
    followed: (_, { records }) => shown.push(...records.map(({ key }) => key)),
    askSelf: undefined,
  });
  const tell = (from: NodeId, key: string) => {
    const set = freshWrite(EMPTY, 0, new Uint8Array(1));
    follower.onMessage(from, { kind: "follow-news", key: key as Key, set });
    follower.more(1);
  };
  follower.start(1, { prefix: "carts/", isOneKey: false });
  tell(former, "carts/before");
  linked = current;
  follower.onPeerUp(current);
  tell(former, "carts/forgotten");
  tell(current, "carts/after");
  expect(shown).toEqual(["carts/before", "carts/after"]);
});

/** A member that has listed an empty range at `holder`, which has then pushed `count` new keys to it. */
function afterImport(count: number) {
  const env = new StubEnvironment(nodeNamed(1), viewOf({ nodes: 2, n: 2, r: 1, w: 1 }));
  const holder = nodeNamed(2);
  const serves = [0, 1, 2, 3, 4, 5, 6, 7];
  const follower = new Follower(env, { followed: () => undefined, askSelf: () => undefined });
  const asked = () => env.takeSent().map(({ message }) => message as FollowRequest | FollowRenew);
  const askedAfter = (spanMs: number) => {
    for (const _ of env.pass(spanMs)) follower.onTimer();
    return asked();
  };
  follower.start(1, { prefix: "carts/", isOneKey: false });
  const page = { outcome: "page", records: [], next: undefined, until: undefined, unreached: [] } as const;
  const { request } = askedAfter(500)[0]!;
  follower.onMessage(holder, { kind: "follow-page", request, ...page, serves, log: "log", upTo: 0, isFull: false });
  const changes = Array.from({ length: count }, (_, n) => {
    const [key, set] = [`carts/${n}` as Key, freshWrite()];
    follower.onMessage(holder, { kind: "follow-news", key, set });
    return { key, digest: recordDigest(key, set) };
  });
  const announce = () =>
    follower.onMessage(holder, { kind: "follow-version", key: "carts/late" as Key, clock: freshWrite().clock });
  const answer = (renewal: { request: number }, from: number, upTo: number) => {
    const listed = { changes: changes.slice(from, upTo), stale: [], serves, upTo };
    follower.onMessage(holder, { kind: "follow-renewed", request: renewal.request, ...listed });
    return asked();
  };
  return { askedAfter, announce, answer };
}

test("a follower asks for the rest of a renewal that comes in parts, and for no record that it has", () => {
  const { askedAfter, answer } = afterImport(RENEWED_MAX + 10);
  const [first] = askedAfter(10_000);
  const rest = answer(first!, 0, RENEWED_MAX);
  expect(rest).toMatchObject([{ kind: "follow-renew", leases: [{ position: RENEWED_MAX }] }]);
  expect(answer(rest[0]!, RENEWED_MAX, RENEWED_MAX + 10)).toEqual([]);
});

test("after an import, a missing version is fetched without the records that have arrived", () => {
  const { askedAfter, announce, answer } = afterImport(300);
  announce();
  const renewals = askedAfter(200);
  expect(renewals).toMatchObject([{ kind: "follow-renew" }]);
  answer(renewals[0]!, 0, 300);
  expect(askedAfter(200)).toMatchObject([{ kind: "follow-request", since: { position: 300 } }]);
});
