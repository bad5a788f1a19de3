/**
 * Runs recorded older builds together with current nodes. They exchange bytes: each side uses its own codec, and any
 * message that does not parse fails the test. `version-1.js` is the node from before protocol version 2
 * (core/protocol/protocol-versions.ts), and reads and writes only version 1. `version-2.js` is the last build before
 * version 3, and versions 3 to 6 are the releases 0.2.0 to 0.5.0. Their tables are covered by
 * `src/client/store/recorded-store.test.ts`, `recorded-release.test.ts` and `mixed-builds.test.ts`.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { toHex, utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { Prng } from "../../base/prng.ts";
import { sampleOf } from "../../base/testing/sample.ts";
import { type Config, defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Answer } from "../../core/protocol/answer.ts";
import type { NodeMeta } from "../../core/dynamo/protocol/effect.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import { ProtocolVersionError } from "../../base/errors.ts";
import type { Followed } from "../../core/extensions/follow/followed.ts";
import type { Gathered } from "../../core/extensions/backup/partition-read.ts";
import type { Key, Millis, NodeId, OperationId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import { LightClient } from "../../core/light-client.ts";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import type { ClientResult, Message } from "../../core/dynamo/protocol/message.ts";
import { DynamoNode } from "../../core/dynamo-node.ts";
import { PROTOCOL, PROTOCOL_VERSION, reads } from "../../core/dynamo/protocol/protocol-versions.ts";
import { decodeMessage, encodeMessage } from "../../host/wire/codec.ts";
import { Handshake, type HandshakeOptions } from "../../host/wire/handshake.ts";
import { decodeMeta, decodeRecord, encodeMeta, encodeRecord } from "../../host/wire/record.ts";
import { messageOfKind, storedRecord } from "../../host/wire/testing/message-arbitraries.ts";
import * as recorded from "./version-1.js";
import * as second from "./version-2.js";
import * as third from "./version-3.js";
import * as fourth from "./version-4.js";
import * as fifth from "./version-5.js";
import * as sixth from "./version-6.js";
import type { SimulatedNode } from "../world/simulator-options.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

const quick: Partial<Config> = { antiEntropyMs: 2_000, scrubMs: 500, rebalanceAfterMs: 500 };
const older: Partial<Config> = { ...quick, protocolMax: 1 };
const released: Partial<Config> = { ...quick, protocolMax: 2 };
const withTables: Partial<Config> = { ...quick, protocolMax: 3 };
const withGuests: Partial<Config> = { ...quick, protocolMax: 4 };

/** The recorded build that runs a node with this configuration; undefined for the current build. */
function recordedFor({ protocolMax }: Partial<Config>): typeof second | undefined {
  return [recorded, second, third, fourth, fifth, sixth][(protocolMax ?? Infinity) - 1];
}

/**
 * Versions 1 and 2 have a separate effect for each kind of reply to a client. Later versions use the effect `answer`.
 */
const ANSWERS = new Set(["reply", "report-sizes", "report-change", "gathered", "bucket-set", "report-statistics"]);

function withCurrentAnswers(node: SimulatedNode): SimulatedNode {
  const step = node.step.bind(node);
  node.step = (event) =>
    step(event).map((effect) => {
      if (!ANSWERS.has(effect.kind)) return effect;
      const { request } = effect as unknown as { readonly request: RequestId };
      return { kind: "answer", request, what: effect as unknown as Answer };
    });
  return node;
}

class World {
  readonly simulator: Simulator;
  readonly notes: { readonly node: NodeId; readonly note: Note }[] = [];
  /** The replies that replicas have sent. */
  readonly replies: Message[] = [];
  readonly #prng = Prng.fromNumber(11);
  #hosts = 0;

  constructor() {
    this.simulator = new Simulator(3, {
      makeNode: (options, light) => {
        const build = recordedFor(options.config);
        const whole = [third, fourth, fifth, sixth].find((each) => each === build);
        if (whole !== undefined) {
          const Node = light ? whole.DynamoClient : whole.DynamoNode;
          return new Node({ ...options, config: { ...whole.defaultConfig, ...quick, zone: options.config.zone } });
        }
        if (light) return new LightClient(options);
        if (build === undefined) return new DynamoNode(options);
        return withCurrentAnswers(new build.DynamoNode({ ...options, config: { ...build.defaultConfig, ...quick } }));
      },
      network: { ...calmNetwork, latencyMs: { min: 1, max: 5 } },
      storage: calmStorage,
      codec: {
        encode: (message, epoch, protocol, from) =>
          (recordedFor(this.simulator.configOf(from))?.encodeMessage ?? encodeMessage)(message, epoch, protocol),
        decode: (bytes, to) => (recordedFor(this.simulator.configOf(to))?.decodeMessage ?? decodeMessage)(bytes),
      },
      observer: {
        stepped: (node, _, effects) => this.#watch(node, effects),
        unread: (node, from, kind) => {
          throw new Error(`${from} sent ${node} a ${kind}`);
        },
      },
    });
  }

  add(config: Partial<Config>, options: { readonly light?: boolean } = {}): NodeId {
    const first = this.simulator.nodes[0];
    const node = this.simulator.add({
      name: `n${this.#hosts++}`,
      config: { ...defaultConfig, ...config, zone: `zone-${this.#hosts}` },
      seeds: first === undefined ? [] : [first],
      ...(first === undefined ? { found: parametersFrom({ n: 3, r: 2, w: 2, partitions: 16 }) } : {}),
      ...options,
    });
    this.run(12_000);
    return node;
  }

  run(ms: Millis): void {
    this.simulator.runUntil(this.simulator.now + ms);
  }

  put(node: NodeId, key: string, value: string | null): ClientResult["outcome"] | undefined {
    let result: ClientResult | undefined;
    const write = {
      value: value === null ? null : utf8Encode(value),
      context: this.#contexts.get(key) ?? [],
      operation: this.#prng.hex(16) as OperationId,
      at: this.simulator.wallAt(node),
      w: undefined,
    };
    this.simulator.put(node, key as Key, write, {}, (answer) => (result = answer));
    this.run(1_000);
    if (result?.outcome === "put") this.#contexts.set(key, result.clock);
    return result?.outcome;
  }
  readonly #contexts = new Map<string, Extract<ClientResult, { outcome: "put" }>["clock"]>();

  get(node: NodeId, key: string): (string | null)[] | undefined {
    let result: ClientResult | undefined;
    this.simulator.get(node, key as Key, {}, (answer) => (result = answer));
    this.run(1_000);
    if (result?.outcome !== "got") return undefined;
    return result.set.siblings.map(({ value }) => (value === null ? null : (utf8Decode(value) ?? "?")));
  }

  upgrade(node: NodeId, config: Partial<Config>): void {
    this.simulator.close(node);
    this.simulator.reconfigure(node, { ...defaultConfig, ...config, zone: this.simulator.configOf(node).zone });
    this.simulator.restart(node);
    this.run(12_000);
  }

  noted(what: Note["what"], node?: NodeId): number {
    return this.notes.filter((each) => each.note.what === what && (node === undefined || each.node === node)).length;
  }

  records(node: NodeId): number {
    return this.simulator.diskOf(node).count("records");
  }

  phase(node: NodeId): string | undefined {
    return this.simulator.inspect(node)?.phase;
  }

  #watch(node: NodeId, effects: readonly Effect[]): void {
    for (const effect of effects)
      if (effect.kind === "note") this.notes.push({ node, note: effect.note });
      else if (effect.kind === "send" && /^replica-.*-reply$/.test(effect.message.kind))
        this.replies.push(effect.message);
  }
}

const keys = Array.from({ length: 40 }, (_, i) => `carts/${i}`);

/** Three current nodes and the recorded one. */
function mixedRing(build = older): { world: World; today: NodeId[]; old: NodeId } {
  const world = new World();
  const today = [world.add(quick), world.add(quick), world.add(quick)];
  for (const [i, key] of keys.entries()) expect(world.put(today[i % 3]!, key, `${i}`)).toBe("put");
  const old = world.add(build);
  return { world, today, old };
}

describe("a recorded build of version 1 in a ring of current nodes", () => {
  // Paper: E18.
  test("joins, holds its share, and serves old and new records", () => {
    const { world, today, old } = mixedRing();
    expect(world.phase(old)).toBe("member");
    // Confirm that this is the recorded build, which does not report a protocol version.
    expect(world.simulator.inspect(old)).not.toHaveProperty("protocol");
    expect(world.records(old)).toBeGreaterThan(10);
    for (const [i, key] of keys.entries()) expect(world.get(old, key)).toEqual([`${i}`]);
    for (const [i, key] of keys.entries()) {
      expect(world.put(i % 2 === 0 ? old : today[i % 3]!, key, `again ${i}`)).toBe("put");
      expect(world.get(i % 2 === 0 ? today[i % 3]! : old, key)).toEqual([`again ${i}`]);
    }
    expect(world.noted("not-read")).toBe(0);
    for (const node of today) expect(world.simulator.inspect(node)?.protocol).toBe(1);
  });

  // Paper: E18.
  test("exchanges hints with current nodes in both directions, and anti-entropy repairs the rest", () => {
    const { world, today, old } = mixedRing();
    for (const [away, asked] of [
      [old, today[0]!],
      [today[2]!, old],
    ] as const) {
      world.simulator.crash(away);
      world.run(8_000);
      for (const key of keys) expect(world.put(asked, key, `without ${away}`)).toBe("put");
      world.simulator.restart(away);
      const before = world.noted("hint-delivered");
      world.run(20_000);
      expect(world.noted("hint-delivered")).toBeGreaterThan(before);
      for (const key of keys) expect(world.get(away, key)).toEqual([`without ${away}`]);
    }
    expect(world.noted("older-peer", today[0])).toBeGreaterThan(0);
    expect(world.noted("caught-up", old)).toBe(0);
  });

  // Paper: E18.
  test("leaves, and the others have all of its data", () => {
    const { world, today, old } = mixedRing();
    for (const key of keys) expect(world.put(old, key, "last words")).toBe("put");
    world.simulator.changeMembership(old, { kind: "leave", planned: undefined }, (refusal) =>
      expect(refusal).toBeUndefined(),
    );
    world.run(60_000);
    expect(world.simulator.stateOf(old)).toBe("wiped");
    for (const key of keys) expect(world.get(today[0]!, key)).toEqual(["last words"]);
    // No older node remains.
    for (const node of today) expect(world.simulator.inspect(node)?.protocol).toBe(PROTOCOL_VERSION);
  });

  test("an export reads the others and names the node whose build cannot export", () => {
    const { world, today, old } = mixedRing();
    let tookMs = 0;
    const gather = (w: number): Gathered | undefined => {
      let last: Gathered | undefined;
      const wanted = {
        partition: 3,
        stores: ["hints", "records"],
        prefix: "",
        moment: 0,
        w,
        timeoutMs: 20_000,
      } as const;
      const request = world.simulator.gather(today[1]!, wanted, (what) => {
        last = what;
        if (what?.outcome === "page") world.simulator.gatherMore(today[1]!, request);
      });
      const { now } = world.simulator;
      while (last?.outcome !== "done" && world.simulator.now < now + 30_000) world.run(100);
      tookMs = world.simulator.now - now;
      return last;
    };
    expect(gather(2)).toMatchObject({ outcome: "done", part: { unread: [old], coversW: 2, attempts: 1 } });
    expect(gather(1)).toMatchObject({ outcome: "done", part: { unread: [old], coversW: 2, attempts: 1 } });
    // The export also does not keep retrying until the timeout.
    expect(tookMs).toBeLessThan(2_000);
  });

  test("a light client is served by the current nodes only", () => {
    const { world, old } = mixedRing();
    const light = world.add(quick, { light: true });
    for (const [i, key] of keys.entries()) {
      expect(world.put(light, key, `light ${i}`)).toBe("put");
      expect(world.get(light, key)).toEqual([`light ${i}`]);
    }
    const linked = world.simulator.inspect(light)?.peers.filter((peer) => peer.linked) ?? [];
    expect(linked.length).toBe(3);
    expect(linked.map((peer) => peer.node)).not.toContain(old);
  });

  test("tombstones are kept while it is a member, and reaped after its upgrade", () => {
    const world = new World();
    const reaping = { ...quick, reapAfterMs: 1_000 };
    const today = [world.add(reaping), world.add(reaping)];
    const old = world.add(older);
    expect(world.put(today[0]!, "carts/gone", "milk")).toBe("put");
    expect(world.put(today[1]!, "carts/gone", null)).toBe("put");
    world.run(60_000);
    expect(world.get(old, "carts/gone")).toEqual([null]);
    expect(world.noted("tombstone-reaped")).toBe(0);
    const blocked = world.notes.filter(({ note }) => note.what === "reap-blocked");
    expect(blocked.length).toBeGreaterThan(0);
    for (const { note } of blocked) expect(note).toMatchObject({ by: old, why: "older" });
    world.upgrade(old, reaping);
    world.run(60_000);
    expect(world.noted("protocol-shared", today[0])).toBeGreaterThan(0);
    expect(world.get(old, "carts/gone")).toEqual([]);
    expect(world.noted("tombstone-reaped")).toBeGreaterThan(0);
  });
});

describe.each([
  { version: 2, config: released, codec: second },
  { version: 3, config: withTables, codec: third },
  { version: 4, config: withGuests, codec: fourth },
  { version: 5, config: { ...quick, protocolMax: 5 }, codec: fifth },
  { version: 6, config: { ...quick, protocolMax: 6 }, codec: sixth },
])("the recorded build of version $version among current nodes", ({ version, config, codec }) => {
  test("joins, serves requests, and leaves with all of its data handed over", () => {
    const world = new World();
    const today = [world.add(quick), world.add(quick), world.add(quick)];
    for (const [i, key] of keys.entries()) expect(world.put(today[i % 3]!, key, `${i}`)).toBe("put");
    const old = world.add(config);
    expect(world.phase(old)).toBe("member");
    for (const node of [...today, old]) expect(world.simulator.inspect(node)?.protocol).toBe(version);
    for (const [i, key] of keys.entries()) {
      expect(world.get(old, key)).toEqual([`${i}`]);
      expect(world.put(i % 2 === 0 ? old : today[i % 3]!, key, `again ${i}`)).toBe("put");
      expect(world.get(i % 2 === 0 ? today[i % 3]! : old, key)).toEqual([`again ${i}`]);
    }
    expect(world.noted("not-read")).toBe(0);
    world.simulator.changeMembership(old, { kind: "leave", planned: undefined }, (refusal) =>
      expect(refusal).toBeUndefined(),
    );
    world.run(60_000);
    expect(world.simulator.stateOf(old)).toBe("wiped");
    for (const [i, key] of keys.entries()) expect(world.get(today[0]!, key)).toEqual([`again ${i}`]);
    for (const node of today) expect(world.simulator.inspect(node)?.protocol).toBe(PROTOCOL_VERSION);
  });

  test("is upgraded and downgraded on the same disk, node by node, without losing data", () => {
    const world = new World();
    const some = sampleOf(keys);
    const nodes = [world.add(config), world.add(config), world.add(config)];
    for (const [i, key] of some.entries()) expect(world.put(nodes[i % 3]!, key, `${i}`)).toBe("put");
    world.run(30_000);
    for (const [round, build] of [quick, config, quick].entries())
      for (const node of nodes) {
        world.upgrade(node, build);
        for (const [i, key] of some.entries()) expect(world.put(nodes[i % 3]!, key, `${round} ${i}`)).toBe("put");
        for (const other of nodes)
          for (const [i, key] of some.entries()) expect(world.get(other, key)).toEqual([`${round} ${i}`]);
      }
    for (const node of nodes) expect(world.simulator.inspect(node)?.protocol).toBe(PROTOCOL_VERSION);
    const disk = world.simulator.diskOf(nodes[0]!);
    const meta = metaOf(world, nodes[0]!);
    expect(codec.decodeMeta(encodeMeta(meta))).toEqual(meta);
    expect(decodeMeta(codec.encodeMeta(meta))).toEqual(meta);
    for (const [, record] of disk.all("records")) {
      expect(decodeRecord(codec.encodeRecord(record))).toEqual(record);
      expect(codec.decodeRecord(encodeRecord(record))).toEqual(record);
    }
  });
});

describe("the recorded build of version 2 in a ring of current nodes", () => {
  test('flushes the copy that a current node would flush "soon", and answers reads with the value', () => {
    const world = new World();
    const [today, old] = [world.add(quick), world.add(released)];
    world.put(today, "carts/ada", "milk");
    expect(world.get(today, "carts/ada")).toEqual(["milk"]);
    expect(world.replies).toMatchObject([{ outcome: "stored", durability: "strict" }, { outcome: "found" }]);
    world.upgrade(old, quick);
    world.put(today, "carts/ada", "eggs");
    expect(world.get(today, "carts/ada")).toEqual(["eggs"]);
    expect(world.replies.slice(2)).toMatchObject([{ outcome: "stored", durability: "relaxed" }, { outcome: "same" }]);
  });

  test("receives its hints, serves a light client, and is sent no channel or follower messages", () => {
    const { world, today, old } = mixedRing(released);
    const { simulator } = world;
    const light = world.add(quick, { light: true });
    let followed: Followed | undefined;
    const request = simulator.follow(today[0]!, { prefix: "carts/", isOneKey: false }, (what) => {
      followed = what;
      simulator.followMore(today[0]!, request);
    });
    simulator.crash(old);
    for (const key of keys.slice(0, 8)) expect(world.put(today[0]!, key, "hinted")).toBe("put");
    simulator.restart(old);
    world.run(20_000);
    expect(world.noted("hint-delivered")).toBeGreaterThan(0);
    simulator.post(light, { channel: "chat", text: "1", to: undefined });
    for (const key of keys.slice(0, 8)) expect(world.get(light, key)).toEqual(["hinted"]);
    expect(simulator.inspect(light)?.peers).toContainEqual(expect.objectContaining({ node: old, linked: true }));
    expect(followed).toMatchObject({ complete: true, older: false });
    simulator.crash(today[1]!);
    world.run(10_000);
    expect(followed).toMatchObject({ complete: false, older: true });
    expect(world.noted("not-read")).toBe(0);
  });
});

describe("the recorded build of version 3 in a ring of current nodes", () => {
  test("gets its hints and delivers those of others, and light clients of both builds are served", () => {
    const { world, today, old } = mixedRing(withTables);
    const lights = [world.add(quick, { light: true }), world.add(withTables, { light: true })];
    for (const [i, away] of [old, today[2]!].entries()) {
      world.simulator.crash(away);
      world.run(8_000);
      for (const key of keys) expect(world.put(lights[i]!, key, `without ${away}`)).toBe("put");
      world.simulator.restart(away);
      world.run(20_000);
      for (const key of keys) expect(world.get(lights[1 - i]!, key)).toEqual([`without ${away}`]);
    }
    expect(world.noted("hint-delivered", old)).toBeGreaterThan(0);
    expect(world.noted("hint-delivered")).toBeGreaterThan(world.noted("hint-delivered", old));
    expect(world.noted("not-read")).toBe(0);
  });
});

describe("upgrades and downgrades", () => {
  // Paper: E18.
  test("a ring of the recorded build is upgraded on the same disks, node by node, without losing data", () => {
    const world = new World();
    const nodes = [world.add(older), world.add(older), world.add(older)];
    for (const [i, key] of keys.entries()) expect(world.put(nodes[i % 3]!, key, `${i}`)).toBe("put");
    for (const [round, node] of nodes.entries()) {
      world.upgrade(node, quick);
      for (const other of nodes)
        for (const [i, key] of keys.entries()) expect(world.get(other, key)).toEqual([round === 0 ? `${i}` : `r${i}`]);
      for (const [i, key] of keys.entries()) expect(world.put(nodes[i % 3]!, key, `r${i}`)).toBe("put");
    }
    for (const node of nodes) expect(world.simulator.inspect(node)?.protocol).toBe(PROTOCOL_VERSION);
  });

  // Paper: E18.
  test("the recorded build can read the state on a disk until all members read version 2", () => {
    const { world, today, old } = mixedRing();
    world.run(30_000);
    for (const node of today) {
      const meta = metaOf(world, node);
      expect(meta.caughtUp).toBeUndefined();
      expect(recorded.decodeMeta(encodeMeta(meta))).toEqual(meta);
    }
    world.upgrade(old, quick);
    world.run(60_000);
    const meta = metaOf(world, today[0]!);
    expect(meta.caughtUp).toBeDefined();
    expect(() => recorded.decodeMeta(encodeMeta(meta))).toThrow(/its format is 3, but this build reads 2/);
  });

  // Paper: E18.
  test("with version 2 held back by the operator, nodes can be downgraded", () => {
    const world = new World();
    const held = { ...quick, writesProtocol: 1 };
    const nodes = [world.add(held), world.add(held), world.add(held)];
    for (const [i, key] of keys.entries()) expect(world.put(nodes[i % 3]!, key, `${i}`)).toBe("put");
    world.run(60_000);
    const [first] = nodes;
    const meta = metaOf(world, first!);
    expect(recorded.decodeMeta(encodeMeta(meta))).toEqual(meta);
    world.upgrade(first!, older);
    for (const [i, key] of keys.entries()) expect(world.get(first!, key)).toEqual([`${i}`]);
    expect(memberOf(world.simulator.viewOf(nodes[1]!)!, first!)?.protocolMax).toBe(1);
  });

  test("the current build reads what the recorded build wrote to a disk", () => {
    const world = new World();
    const node = world.add(older);
    for (const [i, key] of keys.entries()) expect(world.put(node, key, `${i}`)).toBe("put");
    const meta = metaOf(world, node);
    expect(decodeMeta(recorded.encodeMeta(meta))).toEqual(meta);
    const disk = world.simulator.diskOf(node);
    for (const [, record] of disk.all("records")) {
      expect(decodeRecord(recorded.encodeRecord(record))).toEqual(record);
      expect(recorded.decodeRecord(encodeRecord(record))).toEqual(record);
    }
  });
});

test("a failure report names nodes whose disk rejected the write, and older builds read them as silent", () => {
  const [a, b, c] = ["a", "b", "c"].map((digit) => digit.repeat(32) as NodeId) as [NodeId, NodeId, NodeId];
  const counts = { needed: 2, counted: 3, ownersNeeded: 0, ownersAnswered: 0 };
  const sinceThen = { strictNeeded: 0, strictAnswered: 0, inMemory: 0 };
  const nodes = { coordinator: a, answered: [a], silent: [b, c], refused: [c], hintedFor: [] };
  const report = { ...counts, ...sinceThen, ...nodes, elapsedMs: 5 };
  const result = { outcome: "failed", failure: { code: "quorum" }, report } as const;
  const message: Message = { kind: "coordinate-reply", request: 7, ring: 9, result };
  expect(decodeMessage(encodeMessage(message, 1)).message).toEqual(message);
  for (const [version, build] of [recorded, second].entries())
    expect(build.decodeMessage(encodeMessage(message, 1, version + 1)).message).toMatchObject({
      result: { report: { silent: [b, c] } },
    });
});

describe.each([
  { version: 4, build: fourth },
  { version: 5, build: fifth },
  { version: 6, build: sixth },
])("version $version is frozen", ({ version, build }) => {
  const kinds = (Object.keys(messageOfKind) as Message["kind"][]).filter((kind) => reads(version, kind));

  test.each(kinds)("a %s for a peer of that version has the bytes that the release writes and reads", async (kind) => {
    await fc.assert(
      fc.property<[Message]>(messageOfKind[kind], (message) => {
        // A page that leaves out known ranges becomes a "restart" for a peer of version 4, on purpose.
        const inner = message.kind === "routed" ? message.message : message;
        fc.pre(version > 4 || inner.kind !== "follow-page" || inner.same === undefined);
        // The same goes for the refusals that protocol 5 has added, and no node routes a new kind to an older peer.
        const result = inner.kind === "coordinate-reply" ? inner.result : undefined;
        fc.pre(reads(version, inner.kind));
        fc.pre(version > 4 || !(result?.outcome === "failed" && /^(too-old|lent)$/.test(result.failure.code)));
        // Before version 6, a put that spares siblings loses its condition, which `host/wire/codec.test.ts` tests.
        const spares = inner.kind === "coordinate-put" && inner.write.siblingsMax === 1 && inner.write.spared?.length;
        fc.pre(version > 5 || !spares);
        const bytes = build.encodeMessage(message, 7, version);
        expect(toHex(encodeMessage(message, 7, version))).toBe(toHex(bytes));
        expect(toHex(encodeMessage(decodeMessage(bytes).message, 7, version))).toBe(toHex(bytes));
      }),
      { numRuns: 20 },
    );
  });

  test("a stored record has the bytes that the release writes", async () => {
    await fc.assert(
      fc.property(storedRecord, (record) => {
        expect(toHex(encodeRecord(record))).toBe(toHex(build.encodeRecord(record)));
      }),
      { numRuns: 20 },
    );
  });
});

describe("the handshake", () => {
  const secret = new Uint8Array(32).fill(5);
  const filled = (byte: number): Uint8Array => new Uint8Array(32).fill(byte);
  const options = (given: Partial<HandshakeOptions>): HandshakeOptions => ({
    self: "a".repeat(32) as NodeId,
    peer: undefined,
    cluster: "shop",
    secret,
    role: "initiator",
    nonce: filled(1),
    binding: undefined,
    frameBytesMax: 65_536,
    protocol: PROTOCOL,
    ...given,
  });
  const theirs = { self: "b".repeat(32) as NodeId, role: "responder", nonce: filled(2) } as const;

  test.each([1, 2, 3, 4, 5, 6])(
    "with the build of version %i succeeds and reports that build's protocol range",
    (max) => {
      const build = recordedFor({ protocolMax: max })!;
      const mine = new Handshake(options({}));
      const old = new build.Handshake(options({ ...theirs, protocol: { min: 1, max } }));
      const proofOfMine = mine.receive(old.hello);
      const proofOfOld = old.receive(mine.hello);
      if (proofOfMine.kind !== "proving" || proofOfOld.kind !== "proving") throw new Error("no proofs");
      expect(mine.receive(proofOfOld.proof!)).toMatchObject({ kind: "done", protocol: { min: 1, max } });
      expect(old.receive(proofOfMine.proof!)).toMatchObject({ kind: "done" });
    },
  );

  test("with a build that lacks version 1 fails on both sides, and both errors name both ranges", () => {
    const later = new Handshake(options({ protocol: { min: 2, max: 3 } }));
    const old = new recorded.Handshake(options({ ...theirs, protocol: recorded.LINK_PROTOCOL }));
    expect(() => later.receive(old.hello)).toThrow(ProtocolVersionError);
    expect(() => later.receive(old.hello)).toThrow(/speaks protocol 1, this build 2 to 3/);
    expect(() => old.receive(later.hello)).toThrow(/speaks protocol 2 to 3, this build 1/);
  });
});

function metaOf(world: World, node: NodeId): NodeMeta {
  const { meta } = world.simulator.diskOf(node);
  if (meta === undefined) throw new Error("the disk has no metadata");
  return meta;
}
