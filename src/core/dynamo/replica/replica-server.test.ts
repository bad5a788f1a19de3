/** Tests how node 1 of four replies to peers. N is 3, and nodes 1, 2 and 3 own the key. The replica is a stub. */

import { describe, expect, test } from "vitest";
import { partitionOf, positionOf } from "../ring/address.ts";
import { EMPTY } from "./dvvset.ts";
import type { Key, NodeId } from "../protocol/identifiers.ts";
import type { Message, ReplicaGet, ReplicaPut } from "../protocol/message.ts";
import { ReplicaServer } from "./replica-server.ts";
import { WriteAges } from "./write-ages.ts";
import { Ring } from "../ring/ring.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";
import type { Origin } from "../protocol/environment.ts";

const PARTITIONS = 8;
const key = Array.from({ length: 100 }, (_, i) => `carts/${i}` as Key).find(
  (one) => partitionOf(positionOf(one), PARTITIONS) === 0,
)!;
const [self, second, third, fourth] = [1, 2, 3, 4].map(nodeNamed) as [NodeId, NodeId, NodeId, NodeId];
const SHAPE = { nodes: 4, n: 3, r: 2, w: 2, partitions: PARTITIONS, holds: (node: number) => node <= 3 };

function setUp(reapAfterMs = Number.POSITIVE_INFINITY) {
  const around = new StubEnvironment(self, viewOf(SHAPE), { reapAfterMs });
  const told = {
    merged: [] as Origin[],
    hints: [] as { readonly target: NodeId; readonly origin: Origin }[],
    read: [] as Origin[],
    replies: [] as Message[],
    hasHints: false,
    unopened: false,
    forgotten: new Set<NodeId>(),
  };
  const replica: ConstructorParameters<typeof ReplicaServer>[1] = {
    merge: (_key, _set, _purpose, origin) => told.merged.push(origin),
    keepHint: (_key, target, _set, origin) => told.hints.push({ target, origin }),
    read: (_key, origin) => told.read.push(origin),
    readRecord: () => undefined,
    isIdle: () => !told.hasHints,
    ages: new WriteAges(8),
  };
  const membership = {
    get unopened() {
      return new Map(told.unopened ? [[0, 0]] : []);
    },
    remembers: (node: NodeId) => !told.forgotten.has(node),
  };
  const answer = (_to: NodeId, message: Message) => told.replies.push(message);
  const answers = new ReplicaServer(around, replica, membership, { answer });
  return { around, answers, told };
}

function put(around: StubEnvironment, changes: Partial<ReplicaPut> = {}): ReplicaPut {
  const ring = around.ring?.digest ?? 0;
  const base = { kind: "replica-put", request: 5, ring, ttlMs: 100, purpose: "write", key, set: EMPTY } as const;
  return { ...base, hintFor: undefined, durability: "relaxed", ...changes };
}

const get = (counts: boolean): ReplicaGet => ({ kind: "replica-get", request: 6, ring: 0, ttlMs: 100, key, counts });

describe("a put", () => {
  test("is merged by an owner, and the answer says how it was stored", () => {
    const { around, answers, told } = setUp();
    answers.onPut(second, put(around));
    const origin = told.merged[0] as Origin & { kind: "peer" };
    const done = { kind: "stored", origin, key, durability: "strict" } as const;
    answers.onCompletion(origin, done);
    told.unopened = true;
    answers.onCompletion(origin, done);
    answers.onCompletion({ ...origin, hints: { left: 1 } }, done);
    expect(told.replies).toMatchObject([
      { kind: "replica-put-reply", request: 5, outcome: "stored", owner: true, durability: "strict", counted: [] },
      { outcome: "early" },
      { outcome: "hinted" },
    ]);
    around.now += 101;
    answers.onCompletion(origin, done);
    expect(told.replies).toHaveLength(3);
  });

  test("for another node is kept as a hint, but a leaving node may give its hint only to a node without a copy", () => {
    const { around, answers, told } = setUp();
    answers.onPut(second, put(around, { hintFor: third }));
    expect(told.hints).toMatchObject([{ target: third }]);
    answers.onPut(second, put(around, { hintFor: third, purpose: "hint" }));
    expect(told.replies).toMatchObject([{ outcome: "refused" }]);
    around.mayStoreAnything = false;
    answers.onPut(second, put(around, { hintFor: third, purpose: "hint" }));
    expect(told.hints).toHaveLength(2);
    told.hasHints = true;
    answers.onPut(second, put(around, { hintFor: third, purpose: "hint" }));
    expect(told.replies).toHaveLength(2);
  });

  test("at a non-owner is kept as hints for all owners if it is a client's write, and is otherwise refused", () => {
    const { around, answers, told } = setUp();
    around.mayStoreAnything = false;
    answers.onPut(fourth, put(around));
    expect(told.hints.map(({ target }) => target)).toEqual([self, second, third]);
    answers.onPut(fourth, put(around, { purpose: "transfer" }));
    expect(told.replies).toMatchObject([{ outcome: "refused" }]);
  });

  test("at a non-owner is acknowledged once all hints are durable, and refused as soon as one hint is refused", () => {
    for (const refused of [[], [0], [1], [2], [0, 2]]) {
      const { around, answers, told } = setUp();
      around.mayStoreAnything = false;
      answers.onPut(fourth, put(around));
      told.hints.forEach(({ origin }, i) => {
        if (refused.length === 0) expect(told.replies).toEqual([]);
        const completion = refused.includes(i)
          ? ({ kind: "refused", origin, key, refusal: "hints-full", siblings: 0 } as const)
          : ({ kind: "stored", origin, key, durability: "strict" } as const);
        answers.onCompletion(origin as Origin & { kind: "peer" }, completion);
      });
      expect(told.replies).toMatchObject([{ outcome: refused.length === 0 ? "hinted" : "refused" }]);
    }
  });

  test("from a peer with a different ring is passed to joining nodes, and the reply lists the quorum members", () => {
    const { around, answers, told } = setUp();
    around.ring = new Ring(viewOf({ ...SHAPE, holds: (node) => node <= 2 }));
    answers.onPut(second, put(around));
    expect(around.takeSent()).toEqual([]);
    answers.onPut(second, put(around, { ring: 1 }));
    expect(around.takeSent()).toMatchObject([
      { to: third, message: { kind: "replica-put", purpose: "transfer", durability: "strict" } },
    ]);
    const origin = told.merged[1] as Origin & { kind: "peer" };
    answers.onCompletion(origin, { kind: "stored", origin, key, durability: "relaxed" });
    expect(told.replies).toMatchObject([{ counted: [self, second] }]);
  });
});

describe("a get", () => {
  test("is refused by a node that is not serving reads of the key yet, unless it is asked as a fallback", () => {
    const { around, answers, told } = setUp();
    around.mayAnswerAnything = false;
    answers.onGet(second, get(true));
    answers.readOwn(key, 77);
    expect(around.completions).toMatchObject([
      { kind: "read", origin: { kind: "peer", request: 6 }, outcome: "moved" },
      { kind: "read", origin: { kind: "get", request: 77 }, outcome: "moved" },
    ]);
    answers.onGet(second, get(false));
    expect(told.read).toHaveLength(1);
    const origin = told.read[0] as Origin & { kind: "peer" };
    answers.onCompletion(origin, { kind: "read", origin, key, outcome: "found", set: EMPTY });
    expect(told.replies).toMatchObject([{ kind: "replica-get-reply", outcome: "found", owner: false, set: EMPTY }]);
  });
});

describe("with reaping enabled", () => {
  test("a node that is not in the durable view gets no records", () => {
    const { around, answers, told } = setUp(0);
    told.forgotten.add(fourth);
    answers.onGet(fourth, get(false));
    expect(told.read).toEqual([]);
    expect(around.completions).toMatchObject([{ outcome: "moved" }]);
    expect([answers.isStranger(fourth), answers.isStranger(second)]).toEqual([true, false]);
    expect(setUp().answers.isStranger(fourth)).toBe(false);
  });

  test("records from a departed node are refused", () => {
    const { around, answers, told } = setUp(0);
    const view = viewOf(SHAPE);
    const departure = { standing: "removed", by: self, at: 1 } as const;
    const members = view.members.map((member) => (member.node === fourth ? { ...member, departure } : member));
    around.ring = new Ring({ ...view, members });
    answers.onPut(fourth, put(around));
    answers.onGet(fourth, get(false));
    expect(told.merged).toEqual([]);
    expect(told.replies).toMatchObject([{ outcome: "refused" }]);
    expect(told.read).toEqual([]);
  });
});
