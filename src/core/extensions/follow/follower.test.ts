/** Which updates a follower believes. The `followed-*.txt` scenarios cover whole clusters. */

import { expect, test } from "vitest";
import type { Key, NodeId } from "../../dynamo/protocol/identifiers.ts";
import { EMPTY } from "../../dynamo/replica/dvvset.ts";
import { StubEnvironment, freshWrite, nodeNamed, viewOf } from "../../dynamo/testing/stub-environment.ts";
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
