import { equalBytes } from "@noble/ciphers/utils.js";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { sample } from "../../base/testing/sample.ts";
import { stamped } from "../../core/extensions/forgetting/stamp.ts";
import { type ClusterParameters, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import { toHex } from "../../base/bytes.ts";
import { crc32 } from "../../base/crc32.ts";
import { BUCKETS_MAX, type BucketEntry, type BucketProperties } from "../../core/dynamo/membership/buckets.ts";
import type { Dot, DvvSet, Sibling } from "../../core/dynamo/replica/dvvset.ts";
import { MalformedMessageError, OversizedError, TabringError, UnknownMessageError } from "../../base/errors.ts";
import type { Actor, Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { type Claim, type Member, unclaimed } from "../../core/dynamo/membership/membership.ts";
import { allHolders } from "../../core/dynamo/membership/member-entries.ts";
import type {
  ClientWrite,
  GossipNews,
  Message,
  ReplicaPut,
  RoutableMessage,
} from "../../core/dynamo/protocol/message.ts";
import { decodeMessage, encodeMessage } from "./codec.ts";
import { LARGE_MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import { message, messageOfKind, mutated } from "./testing/message-arbitraries.ts";
import { finishEncoding, startEncoding, writeByte, writeRaw, writeUint } from "./primitives.ts";
import { nodeId } from "./values.ts";
import { clusterParameters, view } from "./view-fields.ts";

const alice = "a".repeat(32) as NodeId;
const bob = "b".repeat(32) as NodeId;
const actor = (digit: string) => digit.repeat(48) as Actor;
const operation = (digit: string) => digit.repeat(32) as OperationId;
const dot = (digit: string, counter: number): Dot => ({ actor: actor(digit), counter });
const milk = Uint8Array.of(1, 2, 3);

function sibling(changes: Partial<Sibling> = {}): Sibling {
  return { dots: [dot("1", 2)], operation: operation("5"), at: 1_000, value: milk, checksum: crc32(milk), ...changes };
}
function put(changes: Partial<ReplicaPut> = {}): ReplicaPut {
  const set: DvvSet = { clock: [dot("1", 2), dot("2", 7)], siblings: [sibling()] };
  const key = "carts/ada" as Key;
  return {
    kind: "replica-put",
    request: 7,
    ring: 0xdeadbeef,
    ttlMs: 5_000,
    purpose: "write",
    key,
    set,
    hintFor: bob,
    durability: "relaxed",
    ...changes,
  };
}
function putOf(clock: readonly Dot[], ...siblings: readonly Sibling[]): ReplicaPut {
  return put({ set: { clock, siblings } });
}
const parameters = parametersFrom({ n: 3, r: 2, w: 2, partitions: 4 });
const first = parametersFrom({ ...parameters, placement: 1, tokensPerNode: 2 });
const second = parametersFrom({ ...parameters, placement: 2, tokensPerNode: 2 });
function member(changes: Partial<Member> = {}): Member {
  return {
    node: alice,
    incarnation: 1,
    version: 1,
    capacity: 1,
    zone: "z",
    holders: allHolders(4),
    tokens: [],
    isServer: false,
    acquaintance: "acquainted",
    hidden: false,
    ...changes,
  };
}
function news(changes: Partial<GossipNews> = {}): GossipNews {
  return {
    kind: "gossip-news",
    parameters,
    members: [member()],
    claims: undefined,
    buckets: undefined,
    wanted: [],
    wantsClaims: false,
    wantsBuckets: false,
    ...changes,
  };
}

/** The error with which decoding fails. The test fails if decoding succeeds or throws any other kind of error. */
function refusal(bytes: Uint8Array): TabringError {
  try {
    decodeMessage(bytes);
  } catch (error) {
    if (error instanceof TabringError) return error;
    throw error;
  }
  throw new Error("it was taken");
}

/** Checks that the bytes either decode canonically or are refused with a typed error. */
function expectTotal(bytes: Uint8Array): void {
  let decoded;
  try {
    decoded = decodeMessage(bytes);
  } catch (error) {
    expect(error instanceof MalformedMessageError, String(error)).toBe(true);
    return;
  }
  expect(encodeMessage(decoded.message, decoded.epoch)).toEqual(bytes);
}

describe("round trip", () => {
  for (const [kind, arbitrary] of Object.entries<fc.Arbitrary<Message>>(messageOfKind)) {
    test(kind, async () => {
      await fc.assert(
        fc.property(arbitrary, fc.maxSafeNat(), (original, epoch) => {
          const bytes = encodeMessage(original, epoch);
          const decoded = decodeMessage(bytes);
          expect(decoded).toStrictEqual({ epoch, message: original });
          expect(encodeMessage(decoded.message, decoded.epoch)).toEqual(bytes);
          expect(bytes.buffer.byteLength).toBe(bytes.length);
        }),
      );
    });
  }

  test("each kind has its own byte", async () => {
    const arbitraries = Object.values<fc.Arbitrary<Message>>(messageOfKind);
    const samples = (await Promise.all(arbitraries.map((arbitrary) => fc.sample(arbitrary, { numRuns: 1 })))).flat();
    const kinds = samples.map((message) => encodeMessage(message, 1)[0]);
    expect(new Set(kinds).size).toBe(samples.length);
  });

  test("the bytes of a ping and of a put are as documented", () => {
    expect(toHex(encodeMessage({ kind: "ping", sequence: 300, epoch: 5 }, 1))).toBe("0101ac0205");
    expect(toHex(encodeMessage(put(), 9))).toBe(
      "0809" +
        "07efbeadde8827" +
        "00" +
        "0963617274732f616461" +
        "02" +
        "1".repeat(48) +
        "02" +
        "2".repeat(48) +
        "07" +
        "01" +
        "01" +
        "1".repeat(48) +
        "02" +
        "5".repeat(32) +
        "e807" +
        "0103010203" +
        "1d80bc55" +
        "01" +
        "b".repeat(32),
    );
  });

  test("fractions of a millisecond are truncated, and negative times become 0", () => {
    const ttlOf = (ttlMs: number) => (decodeMessage(encodeMessage(put({ ttlMs }), 1)).message as ReplicaPut).ttlMs;
    expect([ttlOf(12.9), ttlOf(0.5), ttlOf(-3)]).toEqual([12, 0, 0]);
  });

  test("members and wanted nodes are sorted by node id", () => {
    const given = news({ members: [member({ node: bob }), member()], wanted: [bob, alice] });
    const decoded = decodeMessage(encodeMessage(given, 1)).message as GossipNews;
    expect(decoded.members.map(({ node }) => node)).toEqual([alice, bob]);
    expect(decoded.wanted).toEqual([alice, bob]);
  });

  test("a decoded message shares no memory with its frame, even if slices of it are views", () => {
    /** Like the buffers of Node. */
    class Frame extends Uint8Array {
      override slice = (start?: number, end?: number) => this.subarray(start, end);
    }
    const large = new Uint8Array(2_000).fill(7);
    for (const value of [milk, large]) {
      const message = putOf([dot("1", 2)], sibling({ value, checksum: crc32(value) }));
      const bytes = encodeMessage(message, 1);
      const frame = new Frame(bytes.length + 20).subarray(10, 10 + bytes.length);
      frame.set(bytes);
      const decoded = decodeMessage(frame).message as ReplicaPut;
      frame.fill(0);
      const copy = decoded.set.siblings[0]!.value!;
      expect(copy).toStrictEqual(value);
      expect(copy.buffer.byteLength).toBe(value.length);
    }
  });

  // Paper: D2.
  test("the largest value and the longest key pass", () => {
    const value = new Uint8Array(1_048_576).fill(3);
    const message = put({
      key: "é".repeat(512) as Key,
      set: { clock: [dot("1", 2)], siblings: [sibling({ value, checksum: crc32(value) })] },
    });
    const decoded = decodeMessage(encodeMessage(message, 1)).message as ReplicaPut;
    expect(decoded.key).toBe(message.key);
    expect(equalBytes(decoded.set.siblings[0]!.value!, value)).toBe(true);
  });

  test("a record may exceed the size of a page, but a message over the limit is refused with a typed error", () => {
    const value = new Uint8Array(1_048_576);
    const withSiblings = (length: number) => putOf([dot("1", 2)], ...Array.from({ length }, () => sibling({ value })));
    expect(encodeMessage(withSiblings(16), 1).length).toBeGreaterThan(MESSAGE_BYTES_MAX);
    expect(() => encodeMessage(withSiblings(256), 1)).toThrow(OversizedError);
  });
});

describe("fuzz", () => {
  test("a changed message is refused with a typed error, or is exactly the bytes of another message", async () => {
    const changed = message.chain((original) => mutated(encodeMessage(original, 3)));
    await fc.assert(fc.property(changed, expectTotal), { numRuns: sample(3_000) });
  });

  test("random bytes after a known kind decode canonically or are refused", async () => {
    const random = fc.tuple(fc.integer({ min: 0, max: 18 }), fc.uint8Array({ maxLength: 80 }));
    await fc.assert(
      fc.property(random, ([kind, rest]) => expectTotal(Uint8Array.of(kind, 0, ...rest))),
      { numRuns: sample(3_000) },
    );
  });

  test("random small numbers, which get further into the decoder, decode canonically or are refused", async () => {
    const random = fc.tuple(fc.integer({ min: 1, max: 16 }), fc.array(fc.nat(4), { maxLength: 120 }));
    await fc.assert(
      fc.property(random, ([kind, rest]) => expectTotal(Uint8Array.of(kind, 0, ...rest))),
      { numRuns: sample(3_000) },
    );
  });

  test("a message that is truncated or extended is malformed", async () => {
    await fc.assert(
      fc.property(message, (original) => {
        const bytes = encodeMessage(original, 300);
        for (let end = 0; end < bytes.length; end++) {
          expect(refusal(bytes.subarray(0, end))).toBeInstanceOf(MalformedMessageError);
        }
        expect(refusal(Uint8Array.of(...bytes, 0)).message).toContain("left over");
      }),
      { numRuns: sample(60) },
    );
  });

  // Paper: E11.
  test("a put with any one bit flipped decodes canonically or is refused", () => {
    const bytes = encodeMessage(put(), 3);
    for (let bit = 0; bit < 8 * bytes.length; bit++) {
      const flipped = bytes.slice();
      flipped[bit >> 3]! ^= 1 << (bit & 7);
      expectTotal(flipped);
    }
  });
});

describe("refused", () => {
  const long = "x".repeat(1_025) as Key;
  const big = new Uint8Array(8_388_609);
  const get = { kind: "replica-get", request: 1, ring: 1, ttlMs: 1, counts: true } as const;
  const cases: Record<string, [Message, RegExp]> = {
    "an empty key": [{ ...get, key: "" as Key }, /key is empty/],
    "a key over 1,024 bytes": [{ ...get, key: long }, /1025, over/],
    "a value over 8 MiB": [putOf([dot("1", 2)], sibling({ value: big, checksum: 0 })), /8388609, over/],
    "an unsorted clock": [putOf([dot("2", 1), dot("1", 1)]), /clock is unsorted/],
    "a repeated actor": [putOf([dot("1", 1), dot("1", 2)]), /repeats an actor/],
    "counter 0": [putOf([dot("1", 0)]), /counter is 0/],
    "a sibling without a dot": [putOf([dot("1", 2)], sibling({ dots: [] })), /no dot/],
    "unsorted dots": [putOf([dot("1", 2)], sibling({ dots: [dot("1", 2), dot("1", 1)] })), /dots of a sibling/],
    "a repeated dot": [putOf([dot("1", 2)], sibling({ dots: [dot("1", 2), dot("1", 2)] })), /dots of a sibling/],
    "a dot ahead of the clock": [putOf([dot("1", 1)], sibling()), /does not cover/],
    "a dot of an actor that the clock lacks": [putOf([dot("2", 9)], sibling()), /does not cover/],
    "a dot on two siblings": [putOf([dot("1", 2)], sibling(), sibling({ operation: operation("6") })), /same dot/],
    "unsorted siblings": [
      putOf([dot("1", 2)], sibling(), sibling({ operation: operation("4"), dots: [dot("1", 1)] })),
      /siblings are unsorted/,
    ],
    "a repeated operation": [putOf([dot("1", 2)], sibling(), sibling({ dots: [dot("1", 1)] })), /repeat an operation/],
    "a capacity of 1,001": [news({ members: [member({ capacity: 1_001 })] }), /capacity is 1001/],
    "incarnation 0": [news({ members: [member({ incarnation: 0 })] }), /incarnation is 0/],
    "version 0": [news({ members: [member({ version: 0 })] }), /version of a member is 0/],
    "an empty zone": [news({ members: [member({ zone: "" })] }), /zone is empty/],
    "a zone of 65 characters": [news({ members: [member({ zone: "z".repeat(65) })] }), /zone has more/],
    "a holder's bit beyond the partitions": [
      news({ members: [member({ holders: Uint8Array.of(16) })] }),
      /does not exist/,
    ],
    "a repeated member": [news({ members: [member(), member()] }), /repeats one/],
    "a repeated wanted node": [news({ wanted: [alice, alice] }), /repeats one/],
    "more tokens of a node than slots": [
      news({ parameters: { ...first, tokensPerNode: 5 }, members: [] }),
      /tokensPerNode is 5/,
    ],
    "r over n": [news({ parameters: { ...parameters, r: 4 } }), /r is 4/],
    "n of 17": [news({ parameters: { ...parameters, n: 17 } }), /n is 17/],
    "a token off the ring": [
      news({ parameters: first, members: [member({ tokens: [4] })] }),
      /token 4 is outside the ring/,
    ],
    "a token twice": [news({ parameters: second, members: [member({ tokens: [7, 7] })] }), /unsorted or dup/],
    "a number of partitions that is no power of two": [
      news({ parameters: { ...parameters, partitions: 6 }, members: [] }),
      /partitions is 6/,
    ],
    "a request with r of 0": [{ ...get, kind: "coordinate-get", hops: 0, key: "k" as Key, r: 0 }, /quorum is 0/],
    "a request with r of 17": [{ ...get, kind: "coordinate-get", hops: 0, key: "k" as Key, r: 17 }, /quorum is 17/],
    "partition 4,096": [
      { kind: "transfer-request", request: 1, partition: 4_096, after: "", bytesMax: 1 },
      /partition is 4096/,
    ],
    "a page size of 0": [{ kind: "transfer-request", request: 1, partition: 1, after: "", bytesMax: 0 }, /page is 0/],
  };
  for (const [name, [bad, words]] of Object.entries(cases)) {
    test(name, () => {
      const error = refusal(encodeMessage(bad, 1));
      expect(error).toBeInstanceOf(MalformedMessageError);
      expect(error.message).toMatch(words);
    });
  }

  test("a length over its limit has its own error", () => {
    expect(refusal(encodeMessage({ ...get, key: long }, 1))).toBeInstanceOf(OversizedError);
    expect(refusal(encodeMessage({ ...get, key: "" as Key }, 1))).not.toBeInstanceOf(OversizedError);
    expect(refusal(new Uint8Array(LARGE_MESSAGE_BYTES_MAX + 1))).toBeInstanceOf(OversizedError);
  });

  // Paper: E11.
  test("a value that does not match its checksum is reported as corrupt", () => {
    const error = refusal(encodeMessage(putOf([dot("1", 2)], sibling({ checksum: 5 })), 1));
    expect(error.code).toBe("damaged");
  });

  const raw: Record<string, [readonly number[], RegExp]> = {
    "nothing at all": [[], /kind of the message/],
    "a number in a longer form": [[1, 0x80, 0, 5, 5], /shortest form/],
    "a number of 2^53": [[1, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x10, 5], /must be from 0/],
    "a number without end": [[1, ...Array<number>(200).fill(0x80), 0], /shortest form|too large/],
    "a number of only 1 bits": [[1, ...Array<number>(200).fill(0xff), 1], /too large/],
    "a boolean of 2": [[5, 0, 2], /must be 0 or 1/],
    "an unknown choice": [[8, 0, 7, 1, 2, 3, 4, 1, 7], /must be below 7/],
    "an unknown durability": [[9, 0, 7, 1, 2, 3, 4, 12], /must be from 0 to 11/],
    "a key that is not valid UTF-8": [[10, 0, 7, 1, 2, 3, 4, 9, 2, 0xc3, 0x28], /UTF-8/],
    "a list longer than the bytes": [[6, 0, 0xff, 7, 1, 2, 3], /ends in the middle of the list of members/],
    "a list over its limit": [[6, 0, 0x81, 8, 1, 2, 3], /1025, over/],
    "a value longer than the bytes": [
      [13, 0, 7, 1, 2, 3, 4, 9, 1, 1, 65, 1, 0xff, 0xff, 3, 1],
      /ends in the middle of a value/,
    ],
  };
  for (const [name, [bytes, words]] of Object.entries(raw)) {
    test(name, () => {
      const error = refusal(Uint8Array.from(bytes));
      expect(error).toBeInstanceOf(MalformedMessageError);
      expect(error.message).toMatch(words);
    });
  }

  test("unknown kinds", () => {
    for (const kind of [0, 99, 255]) expect(refusal(Uint8Array.of(kind, 0))).toBeInstanceOf(UnknownMessageError);
  });
});

describe.each(["link", "route"])("over a %s", (way) => {
  const sender = { node: alice, version: 1, epoch: 1 };
  const wrap = (message: RoutableMessage): Message =>
    way === "link" ? message : { kind: "routed", to: bob, epoch: 1, sender, relays: [], lane: "foreground", message };
  const received = (message: RoutableMessage) => decodeMessage(encodeMessage(wrap(message), 7)).message;

  test("a message keeps its stamp", () => {
    const message = stamped(put(), { synced: 1_800_000_000, floor: 7, position: 2 ** 50 });
    expect(received(message)).toEqual(wrap(message));
  });

  test("a put keeps the siblings that it spares, up to a limit, but is not pinned", () => {
    const putWith = (terms: Partial<ClientWrite>): RoutableMessage => {
      const write = { value: null, context: [], operation: operation("1"), at: 1, w: 1, ...terms };
      return { kind: "coordinate-put", request: 1, ring: 1, ttlMs: 1, hops: 1, key: put().key, write };
    };
    const terms = { siblingsMax: 1, spared: [operation("2")] };
    expect(received(putWith({ ...terms, isPinned: true }))).toEqual(wrap(putWith(terms)));
    const many = Array.from({ length: 4_097 }, () => operation("1"));
    expect(() => received(putWith({ spared: many }))).toThrow(/spared siblings/);
  });
});

describe("placements", () => {
  const bytesOf = (cluster: ClusterParameters, tokens: readonly number[]) => {
    const encoder = startEncoding();
    clusterParameters.write(encoder, cluster);
    const written = finishEncoding(encoder).length;
    const whole = startEncoding();
    const all = { parameters: cluster, members: [member({ tokens })], claims: unclaimed(4), buckets: [] };
    view.write(whole, all, undefined);
    const bytes = finishEncoding(whole);
    return { cluster: [...bytes.subarray(0, written)], rest: bytes.subarray(written) };
  };

  test("placement 3 adds no byte to the parameters, which archives store", () => {
    const encoder = startEncoding();
    clusterParameters.write(encoder, parameters);
    expect([...finishEncoding(encoder)]).toEqual([3, 2, 2, 4]);
  });

  test("placements 1 and 2 are written in n's byte, and tokens follow a member's other fields", () => {
    expect(bytesOf(first, [])).toMatchObject({ cluster: [32 + 3, 2, 2, 4, 2] });
    expect(bytesOf(second, [])).toMatchObject({ cluster: [64 + 3, 2, 2, 4, 2] });
    expect(toHex(bytesOf(first, [0, 1, 3]).rest)).toContain("03000001");
    expect(toHex(bytesOf(second, [1, 0x0102_0304]).rest)).toContain("020100000004030201");
  });

  test("an unknown placement is refused", () => {
    const bytes = encodeMessage(news({ members: [] }), 0);
    bytes[2]! |= 96;
    expect(refusal(bytes).message).toContain("placement is written as 3");
  });
});

describe("claims", () => {
  const carol = "c".repeat(32) as NodeId;

  /** A gossip-news for four partitions whose claims have these owners and these (owner, version) pairs. */
  function claimsOf(owners: readonly NodeId[], pairs: readonly (readonly [number, number])[]): Uint8Array {
    const encoder = startEncoding();
    writeRaw(encoder, Uint8Array.of(7, 0));
    clusterParameters.write(encoder, parameters);
    writeRaw(encoder, Uint8Array.of(0, 1));
    writeUint(encoder, owners.length);
    for (const owner of owners) nodeId.write(encoder, owner);
    for (const [place, version] of pairs) {
      writeUint(encoder, place);
      writeUint(encoder, version);
    }
    for (const byte of [0, 0, 0, 1, 0]) writeByte(encoder, byte);
    return finishEncoding(encoder);
  }
  const one = (...places: number[]) => places.map((place) => [place, 1] as const);

  test("contain each owner once", () => {
    const claims: Claim[] = [carol, alice, carol, bob].map((owner, version) => ({ owner, version }));
    const bytes = encodeMessage(news({ members: [], claims, wantsClaims: true }), 0);
    expect(bytes).toEqual(
      claimsOf(
        [carol, alice, bob],
        [
          [0, 0],
          [1, 1],
          [0, 2],
          [2, 3],
        ],
      ),
    );
    expect((decodeMessage(bytes).message as GossipNews).claims).toStrictEqual(claims);
  });

  test("are refused in any other encoding", () => {
    expect(refusal(claimsOf([alice, bob], one(1, 0, 1, 0))).message).toContain("out of order");
    expect(refusal(claimsOf([alice], one(0, 1, 0, 0))).message).toContain("out of order");
    expect(refusal(claimsOf([alice, bob], one(0, 0, 0, 0))).message).toContain("no claim");
    expect(refusal(claimsOf([alice, alice], one(0, 1, 0, 1))).message).toContain("twice");
    expect(refusal(claimsOf([], one(0, 0, 0, 0)))).toBeInstanceOf(MalformedMessageError);
    expect(refusal(claimsOf([alice], one(0, 0, 0)))).toBeInstanceOf(MalformedMessageError);
  });
});

describe("buckets", () => {
  const entry = (name: string, changes: Partial<BucketProperties> = {}): BucketEntry => ({
    name,
    version: 1,
    setBy: alice,
    properties: { r: 1, w: 3, pr: undefined, pw: 0, dw: undefined, buffered: false, policy: "siblings", ...changes },
  });
  const sent = (...buckets: BucketEntry[]) => encodeMessage(news({ members: [], buckets }), 0);

  test("have exactly one encoding", () => {
    const bytes = sent(entry("carts", { policy: "merge:union" }));
    const spelled =
      "0563617274730" + "1" + "a".repeat(32) + "0101" + "0103" + "00" + "0100" + "00" + "00" + "0205756e696f6e";
    expect(toHex(bytes)).toContain(spelled);
    expect((decodeMessage(bytes).message as GossipNews).buckets).toStrictEqual([
      entry("carts", { policy: "merge:union" }),
    ]);
  });

  test("are refused if they are unsorted, repeated, too many or invalid", () => {
    expect(refusal(sent(entry("b"), entry("a"))).message).toContain("unsorted");
    expect(refusal(sent(entry("a"), entry("a"))).message).toContain("repeated");
    expect(refusal(sent(entry("a/b"))).message).toContain('"/"');
    expect(refusal(sent(entry("a", { r: 4 }))).message).toContain("r is 4");
    expect(refusal(sent(entry("a", { policy: "merge:NO" }))).message).toContain("policy");
    expect(refusal(sent({ ...entry("a"), version: 0 }))).toBeInstanceOf(MalformedMessageError);
    const many = Array.from({ length: BUCKETS_MAX + 1 }, (_, i) => entry(`b${String(i).padStart(3, "0")}`));
    expect(refusal(sent(...many))).toBeInstanceOf(OversizedError);
    expect(decodeMessage(sent(...many.slice(1))).message).toMatchObject({ buckets: { length: BUCKETS_MAX } });
  });

  test("fit into a message many times, even at the maximum number with the longest names", () => {
    const many = Array.from({ length: BUCKETS_MAX }, (_, i) =>
      entry(`${"\u20ac".repeat(60)}${String(i).padStart(4, "0")}`, { policy: `merge:${"x".repeat(32)}` }),
    );
    expect(8 * sent(...many).length).toBeLessThan(MESSAGE_BYTES_MAX);
  });
});
