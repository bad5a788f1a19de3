/** If a peer's build cannot read a mechanism's messages, the mechanism falls back immediately and does not retry. */

import { describe, expect, test } from "vitest";
import { positionOf, recordAddress } from "./dynamo/ring/address.ts";
import { AntiEntropy } from "./dynamo/repair/anti-entropy.ts";
import { PartitionReader } from "./extensions/backup/partition-reader.ts";
import { type BucketEntry, bucketsDigest, mergeBuckets, sameProperties } from "./dynamo/membership/buckets.ts";
import { defaultConfig } from "./dynamo/protocol/config.ts";
import type { DvvSet } from "./dynamo/replica/dvvset.ts";
import { guestId } from "./dynamo/protocol/person.ts";
import { Bench } from "./testing/peer-bench.ts";
import { ExchangePair, PairDisk } from "./dynamo/testing/exchange-pair.ts";
import { Forwarding } from "./dynamo/requests/forwarding.ts";
import type { Gathered } from "./extensions/backup/partition-read.ts";
import { Gossip } from "./dynamo/membership/gossip.ts";
import { Hedging } from "./dynamo/requests/hedging.ts";
import type { Actor, Key, NodeId, OperationId, Partition } from "./dynamo/protocol/identifiers.ts";
import { LightClient } from "./light-client.ts";
import type { LocalMembership } from "./dynamo/membership/local-membership.ts";
import type { ArchiveRequest } from "./dynamo/protocol/message.ts";
import { DynamoNode } from "./dynamo-node.ts";
import { Reaping } from "./extensions/tombstones/reaping.ts";
import { StubEnvironment, nodeNamed, viewOf } from "./dynamo/testing/stub-environment.ts";
import { PROTOCOL } from "./dynamo/protocol/protocol-versions.ts";

const SHAPE = { nodes: 4, n: 3, r: 2, w: 2 };
const [A, B, C, D] = [1, 2, 3, 4].map(nodeNamed) as [NodeId, NodeId, NodeId, NodeId];
const OLD = { min: 1, max: 1 };

function envWith(older: readonly NodeId[], config = {}): StubEnvironment {
  const env = new StubEnvironment(A, viewOf(SHAPE), config);
  for (const node of older) env.olderPeers.set(node, 1);
  if (older.length > 0) env.protocol = 1;
  return env;
}

describe("the log of recent writes", () => {
  const everything: readonly Partition[] = [0, 1, 2, 3];

  test("is not requested from an older peer, and the attempt leaves no state", () => {
    const pair = new ExchangePair({ partitions: 4, here: new PairDisk(), there: new PairDisk() });
    const { here, there } = pair;
    here.env.olderPeers.set(there.id, 1);
    here.env.takeSent();
    expect(here.recent.start(there.id, everything, true)).toBe(false);
    expect(here.env.takeSent()).toEqual([]);
    expect(here.env.timers.has("catch-up")).toBe(false);
    expect(here.env.notes).toContainEqual({ what: "older-peer", peer: there.id, message: "recent-request" });
    here.env.olderPeers.clear();
    expect(here.recent.start(there.id, everything, true)).toBe(true);
  });

  test("is replaced by a Merkle tree comparison in the same round", () => {
    const env = envWith([B], { antiEntropyMs: 10_000 });
    const compared: NodeId[] = [];
    const antiEntropy = new AntiEntropy(
      env,
      { start: (peer) => env.reads(peer, "recent-request") },
      { start: (peer) => compared.push(peer) > 0 },
    );
    antiEntropy.onPeerUp(B);
    env.pass(2_000);
    antiEntropy.onTimer();
    expect(compared).toEqual([B]);
  });
});

describe("reaping", () => {
  const key = "carts/ada" as Key;
  const actor = (A + "a".repeat(16)) as Actor;
  const operation = "0".repeat(32) as OperationId;
  const sibling = { dots: [{ actor, counter: 1 }], operation, at: 0, value: null, checksum: 0 };
  const deleted: DvvSet = { clock: [{ actor, counter: 1 }], siblings: [sibling] };

  function seen(env: StubEnvironment): { reaping: Reaping; asked: NodeId[] } {
    const asked: NodeId[] = [];
    const reaping = new Reaping(env, { ask: (to) => asked.push(to) });
    const list = env.listOf(key)!;
    // The first member proposes.
    Object.assign(env, { self: list.counted[0] });
    reaping.onSeen([{ address: recordAddress(key, positionOf(key)), record: { set: deleted, minted: undefined } }]);
    for (const _ of env.pass(0)) reaping.onTimer();
    return { reaping, asked };
  }

  test("does not begin while one member's build does not support it", () => {
    const env = envWith([D], { reapAfterMs: 0 });
    const { reaping, asked } = seen(env);
    expect(asked).toEqual([]);
    expect(reaping.view.blockedBy).toEqual([{ node: D, why: "older" }]);
    expect(env.notes).toEqual([{ what: "reap-blocked", by: D, why: "older" }]);
  });

  test("does not begin while this node may not write the required protocol version", () => {
    const env = envWith([], { reapAfterMs: 0 });
    env.protocol = 1;
    const { reaping, asked } = seen(env);
    expect(asked).toEqual([]);
    expect(reaping.view.blockedBy).toEqual([{ node: env.self, why: "older" }]);
  });

  test("begins when all members support it", () => {
    const { asked } = seen(envWith([], { reapAfterMs: 0 }));
    expect(asked).toEqual([A, B, C, D]);
  });
});

describe("reading a partition for an archive", () => {
  function gathered(older: readonly NodeId[], w: number): { given: Gathered[]; asked: NodeId[]; notes: unknown[] } {
    const env = envWith(older);
    const given: Gathered[] = [];
    const asked: NodeId[] = [];
    const server = {
      onRequest: (from: NodeId, { request, ring }: ArchiveRequest) => answers.push({ from, request, ring }),
    };
    const gather = new PartitionReader(env, server, { gathered: (_, what) => given.push(what) });
    const answers: { from: NodeId; request: number; ring: number }[] = [];
    const wanted = { partition: 0, stores: ["hints", "records"], prefix: "", moment: 0, w, timeoutMs: 10_000 } as const;
    gather.start(7, wanted);
    for (let rounds = 0; rounds < 20; rounds++) {
      for (const { to, message } of env.takeSent()) {
        if (message.kind !== "archive-request") throw new Error(message.kind);
        asked.push(to);
        answers.push({ from: to, request: message.request, ring: message.ring });
      }
      for (const { from, request, ring } of answers.splice(0))
        gather.onPage(from, {
          kind: "archive-page",
          request,
          ring,
          outcome: "page",
          counted: [],
          records: [],
          damaged: 0,
          next: undefined,
          coveredFrom: 0,
        });
    }
    return { given, asked, notes: env.notes };
  }

  test("asks the other members, and reports the member whose build does not support archives", () => {
    const { given, asked, notes } = gathered([C], 2);
    expect(asked).not.toContain(C);
    expect(given).toEqual([
      { outcome: "done", part: expect.objectContaining({ unread: [C], coversW: 2, attempts: 1 }) as unknown },
    ]);
    expect(notes).toContainEqual({ what: "older-peer", peer: C, message: "archive-request" });
  });

  test("reports immediately if too many members run such a build", () => {
    const { given } = gathered([B, C], 2);
    expect(given).toEqual([
      { outcome: "done", part: expect.objectContaining({ unread: [B, C], coversW: 3, attempts: 1 }) as unknown },
    ]);
  });
});

describe("buckets", () => {
  const entry = (name: string, setBy: NodeId): BucketEntry => ({
    name,
    version: 1,
    setBy,
    properties: {
      r: 1,
      w: undefined,
      pr: undefined,
      pw: undefined,
      dw: undefined,
      buffered: false,
      policy: "siblings",
    },
  });

  test("set by a linked newer build are learned from newer builds, which know all settings", () => {
    const learned: (readonly BucketEntry[])[] = [];
    const env = envWith([B]);
    const membership: Pick<LocalMembership, "learn"> = {
      learn: (_view, _members, _claims, buckets) => learned.push(buckets),
    };
    const unused = {
      learnInMemory: () => undefined,
      storeNow: () => undefined,
      awaitedElectors: [],
      onConfirmed: () => undefined,
    };
    const gossip = new Gossip(env, { ...membership, ...unused }, { up: () => [B, C, D] }, { seeds: () => [] });
    const { parameters } = viewOf(SHAPE);
    const empty = { members: [], claims: undefined, wanted: [], wantsClaims: false, wantsBuckets: false } as const;
    const buckets = [entry("carts", C), entry("sessions", B)];
    gossip.onNews(B, { kind: "gossip-news", parameters, buckets, ...empty });
    gossip.onNews(D, { kind: "gossip-news", parameters, buckets, ...empty });
    expect(learned).toEqual([[entry("sessions", B)], buckets]);
  });

  test("with buffering have the same digest in all versions, and the buffered setting wins a merge", () => {
    const plain = [entry("carts", C)];
    const buffered = [{ ...plain[0]!, properties: { ...plain[0]!.properties, buffered: true } }];
    expect(bucketsDigest(buffered)).toBe(bucketsDigest(plain));
    expect(sameProperties(buffered[0]!.properties, plain[0]!.properties)).toBe(false);
    expect(mergeBuckets(plain, buffered)).toEqual(buffered);
    expect(mergeBuckets(buffered, plain)).toEqual(buffered);
  });

  test("with buffering are refused until all members support it", () => {
    const bench = new Bench(new DynamoNode({ ...options, id: nodeNamed(9) }));
    const { members, claims, parameters } = viewOf(SHAPE);
    const told = {
      kind: "gossip-news",
      parameters,
      buckets: [],
      wanted: [],
      wantsClaims: false,
      wantsBuckets: false,
    } as const;
    const older = members.map((member) => (member.node === C ? { ...member, protocolMax: 1 } : member));
    bench.greet(B, PROTOCOL);
    bench.hear(B, { ...told, members: older, claims });
    const properties = { ...entry("carts", A).properties, buffered: true };
    bench.step({ kind: "set-bucket", request: 1, name: "carts", properties });
    const upgraded = older.map((member) => ({ ...member, version: 2, protocolMax: 2 }));
    bench.hear(B, { ...told, members: upgraded, claims: undefined });
    bench.step({ kind: "set-bucket", request: 2, name: "carts", properties });
    const fault = expect.stringMatching(/not all members/) as unknown;
    expect(bench.effects.filter(({ kind }) => kind === "answer")).toEqual([
      { kind: "answer", request: 1, what: { kind: "bucket-set", refusal: { code: "invalid", fault } } },
      { kind: "answer", request: 2, what: { kind: "bucket-set", refusal: undefined } },
    ]);
  });
});

test("a put that needs strict commits is not forwarded to a build that does not support them", () => {
  const env = envWith([]);
  const key = "carts/ada" as Key;
  const [first, second] = env.listOf(key)!.counted.filter((node) => node !== A);
  for (const [dw, asked] of [
    [0, first],
    [1, second],
  ] as const) {
    env.olderPeers.set(first!, 1);
    const clients = { onAnswer: () => undefined, onProgress: () => undefined };
    const forwarding = new Forwarding(env, new Hedging(false), clients, { exhausted: () => undefined });
    const write = { value: null, context: [], operation: "0".repeat(32) as OperationId, at: 0, w: undefined, dw };
    forwarding.start(1, { kind: "put", key, write }, { hops: 1 }, 5_000);
    expect(env.takeSent().map(({ to }) => to)).toEqual([asked]);
  }
});

test("a guest's put is not forwarded to a build that would drop its author", () => {
  const env = envWith([]);
  const key = "carts/ada" as Key;
  const [first, second] = env.listOf(key)!.counted.filter((node) => node !== A);
  const actor = `${guestId("1".repeat(20), "0000")}${"0".repeat(16)}` as Actor;
  for (const [protocol, asked] of [
    [3, first],
    [2, second],
  ] as const) {
    env.olderPeers.set(first!, protocol);
    const clients = { onAnswer: () => undefined, onProgress: () => undefined };
    const forwarding = new Forwarding(env, new Hedging(false), clients, { exhausted: () => undefined });
    const write = { value: null, context: [], operation: "0".repeat(32) as OperationId, at: 0, w: undefined, actor };
    forwarding.start(1, { kind: "put", key, write }, { hops: 1 }, 5_000);
    expect(env.takeSent().map(({ to }) => to)).toEqual([asked]);
  }
});

const options = { id: A, config: defaultConfig, meta: undefined, seed: [1, 2, 3, 4] as const, seeds: [] };

describe("a message", () => {
  const view = viewOf(SHAPE);
  const { members, claims, parameters, buckets } = view;
  const whole = {
    kind: "gossip-news",
    parameters,
    members,
    claims,
    buckets,
    wanted: [],
    wantsClaims: false,
    wantsBuckets: false,
  } as const;

  test("carries the peer's version if that is an older one", () => {
    for (const [protocol, said] of [
      [OLD, 1],
      [PROTOCOL, undefined],
      [{ min: 1, max: 9 }, undefined],
    ] as const) {
      const bench = new Bench(new DynamoNode({ ...options, id: nodeNamed(9) }));
      bench.greet(B, protocol);
      bench.hear(B, whole);
      const others = bench.said.filter(({ message }) => message.kind !== "ping" && message.kind !== "pong");
      expect(others.length).toBeGreaterThan(0);
      for (const effect of others) expect(effect.protocol).toBe(said);
    }
  });

  test("that the peer does not read is never sent", () => {
    const bench = new Bench(new DynamoNode({ ...options, id: nodeNamed(9) }));
    bench.greet(B, OLD);
    bench.hear(B, whole);
    // A real peer of that build could not have sent this request.
    bench.hear(B, { kind: "view-request", request: 3, digest: undefined, known: undefined });
    expect(bench.said.some(({ message }) => message.kind === "view-reply")).toBe(false);
    expect(bench.notes()).toContainEqual({ what: "not-read", by: B, message: "view-reply" });
  });

  test("a member that is downgraded lowers the shared version, and its upgrade raises it again", () => {
    const bench = new Bench(new DynamoNode({ ...options, id: nodeNamed(9) }));
    bench.greet(B, PROTOCOL);
    bench.hear(B, whole);
    const told = (version: number, protocolMax: number): void =>
      bench.hear(B, { ...whole, members: [{ ...members[2]!, version, protocolMax }], claims: undefined });
    const shared = (): unknown[] =>
      bench.notes().filter((note) => (note as { what: string }).what === "protocol-shared");
    expect(shared()).toEqual([]);
    told(2, 1);
    told(3, 2);
    told(4, 3);
    expect(shared()).toEqual([1, 2, 3].map((version) => ({ what: "protocol-shared", version })));
  });
});

describe("a light client", () => {
  const meet = (protocol: typeof PROTOCOL): Bench => {
    const bench = new Bench(new LightClient({ ...options, id: nodeNamed(77) }));
    bench.greet(B, protocol);
    return bench;
  };

  test("sends nothing to a member whose build does not support light clients, and closes the link", () => {
    const bench = meet(OLD);
    expect(bench.said.map(({ message }) => message.kind).filter((kind) => !/ping|pong/.test(kind))).toEqual([]);
    expect(bench.effects).toContainEqual({ kind: "disconnect", peer: B });
    expect(bench.notes()).toContainEqual({ what: "older-peer", peer: B, message: "light-hello" });
    const newer = meet(PROTOCOL);
    expect(newer.said.map(({ message }) => message.kind)).toContain("light-hello");
    expect(newer.effects).not.toContainEqual({ kind: "disconnect", peer: B });
  });

  test("links to such a member last, because it may have a newer build by now", () => {
    const bench = meet(PROTOCOL);
    const { members, claims, parameters, buckets } = viewOf(SHAPE);
    const mixed = members.map((member) => (member.node === C ? { ...member, protocolMax: 1 } : member));
    const asked = bench.said.flatMap(({ message }) => (message.kind === "view-request" ? [message.request] : []));
    const news = { parameters, members: mixed, claims, buckets };
    bench.hear(B, { kind: "view-reply", request: asked[0]!, digest: 1, outcome: "news", news });
    for (let i = 0; i < 3_000; i++) bench.step({ kind: "wake" });
    const wanted = bench.effects.flatMap((effect) => (effect.kind === "connect" ? [effect.peer] : []));
    expect(new Set(wanted.slice(0, 2))).toEqual(new Set([A, D]));
    expect(wanted[2]).toBe(C);
  });
});
