/**
 * The fields that messages, stored records and contexts are built from: ids, clocks, records, members and claims. In
 * the layouts below, `x*` is a count followed by that many x, and `x?` is a presence byte followed by x if present.
 *
 * The encoding is canonical: equal values have equal bytes, and a reader rejects any other encoding, including unsorted
 * or duplicate entries. So records can be compared by their bytes, and a decoded record has the order that dvvset.ts
 * relies on.
 */

import { assert } from "../../base/assert.ts";
import { crc32 } from "../../base/crc32.ts";
import { HASH52_END } from "../../base/hash52.ts";
import {
  BUCKETS_MAX,
  BUCKET_NAME_CHARACTERS_MAX,
  BUCKET_VERSION_MAX,
  type BucketEntry,
  type BucketPolicy,
  type BucketProperties,
  validateBucket,
  mergeNameOf,
} from "../../core/dynamo/membership/buckets.ts";
import {
  type ClusterParameters,
  LABEL_CHARACTERS_MAX,
  type PlacementStrategy,
  type Profile,
  parametersFault,
  profileFault,
} from "../../core/dynamo/protocol/config.ts";
import { type Clock, clocksEqual, type Dot, type DvvSet, type Sibling } from "../../core/dynamo/replica/dvvset.ts";
import {
  type Actor,
  CLOCK_ENTRIES_MAX,
  type Key,
  KEY_BYTES_MAX,
  MEMBERS_MAX,
  type NodeId,
  type OperationId,
  type Partition,
  PARTITIONS_MAX,
  SIBLINGS_DECODED_MAX,
  TOKENS_MAX,
  MERGED_VALUE_BYTES_MAX,
} from "../../core/dynamo/protocol/identifiers.ts";
import {
  type Claim,
  type Departure,
  type Member,
  type View,
  unclaimed,
} from "../../core/dynamo/membership/membership.ts";
import { validateTokens } from "../../core/dynamo/ring/placement.ts";
import {
  ascends,
  boolean,
  byte,
  checked,
  type Field,
  fromForm,
  hex,
  list,
  millis,
  optional,
  type PlainField,
  struct,
  text,
  uint,
  uint32,
} from "./fields.ts";
import {
  damaged,
  type Decoder,
  type Encoder,
  malformed,
  readBoolean,
  readByte,
  readBytes,
  readChoice,
  readCount,
  readMillis,
  readRaw,
  readRecurringHex,
  readText,
  readUint,
  readUint32,
  writeBoolean,
  writeByte,
  writeBytes,
  writeChoice,
  writeCount,
  writeHex,
  writeMillis,
  writeRaw,
  writeText,
  writeUint,
  writeUint32,
} from "./primitives.ts";

export const NODE_BYTES = 16;
const ACTOR_BYTES = 24;
export const OPERATION_BYTES = 16;
/** The minimum encoded size of each item. Readers use these to bound the counts that they accept. */
const DOT_BYTES_MIN = ACTOR_BYTES + 1;
const SIBLING_BYTES_MIN = 1 + DOT_BYTES_MIN + OPERATION_BYTES + 2;
const MEMBER_BYTES_MIN = NODE_BYTES + 9;
const CLAIM_BYTES_MIN = 2;
const BUCKET_BYTES_MIN = 2 + 1 + NODE_BYTES + 6;
/** The maximum number of dots in one sibling. A retried write gets one from each coordinator that it reached. */
const DOTS_MAX = MEMBERS_MAX;
const CAPACITY_MAX = 1_000;
const ZONE_CHARACTERS_MAX = 64;
/** The placement is in the upper bits of n's byte; n is at most 16. */
const PLACEMENT_SHIFT = 5;

/** Like `hex`, for names that occur often. */
function recurringHex(what: string, length: number): PlainField<string> {
  return {
    write: (encoder, name) => writeHex(encoder, name, length),
    read: (decoder) => readRecurringHex(decoder, what, length),
  };
}

export const nodeId = recurringHex("a node id", NODE_BYTES) as PlainField<NodeId>;
export const actor = recurringHex("an actor", ACTOR_BYTES) as PlainField<Actor>;
export const operationId = hex("an operation id", OPERATION_BYTES) as PlainField<OperationId>;
export const key = text("a key", 1, KEY_BYTES_MAX) as PlainField<Key>;
export const digest = uint("a digest", 0, HASH52_END - 1);

/** Layout: 0 for a delete, or 1 followed by at most 8 MiB of bytes. */
export const value: PlainField<Uint8Array | null> = {
  write(encoder, bytes) {
    writeBoolean(encoder, bytes !== null);
    if (bytes !== null) writeBytes(encoder, bytes);
  },
  read: (decoder) =>
    readBoolean(decoder, "whether there is a value") ? readBytes(decoder, "a value", MERGED_VALUE_BYTES_MAX) : null,
};

/** Layout of a dot: `actor counter`. */
function writeDot(encoder: Encoder, dot: Dot): void {
  actor.write(encoder, dot.actor);
  writeUint(encoder, dot.counter);
}
function readDot(decoder: Decoder): Dot {
  return { actor: actor.read(decoder), counter: readUint(decoder, "a counter", 1) };
}

export const singleDot: PlainField<Dot> = { write: writeDot, read: readDot };

/** Layout: `dot*`, sorted by actor. */
export const clock: PlainField<Clock> = {
  write(encoder, dots) {
    writeCount(encoder, dots.length);
    for (const dot of dots) writeDot(encoder, dot);
  },
  read(decoder) {
    const count = readCount(decoder, "clock entries", CLOCK_ENTRIES_MAX, DOT_BYTES_MIN);
    const dots: Dot[] = [];
    for (let i = 0; i < count; i++) {
      const dot = readDot(decoder);
      if (i > 0 && dot.actor <= dots[i - 1]!.actor) throw malformed("a clock is unsorted or repeats an actor");
      dots.push(dot);
    }
    // Copy to trim the array: one grown by `push` has spare capacity for 16 items, which a cached record would keep.
    return dots.slice();
  },
};

/**
 * Layout of a sibling: `dot* operation at value`, then a checksum unless it is a delete. The dots are sorted, and there
 * is at least one.
 */
function writeSibling(encoder: Encoder, sibling: Sibling): void {
  writeCount(encoder, sibling.dots.length);
  for (const dot of sibling.dots) writeDot(encoder, dot);
  operationId.write(encoder, sibling.operation);
  writeMillis(encoder, sibling.at);
  value.write(encoder, sibling.value);
  if (sibling.value !== null) writeUint32(encoder, sibling.checksum);
  else assert(sibling.checksum === 0, "a tombstone's checksum is 0");
}
function readSibling(decoder: Decoder, covering: Clock): Sibling {
  const count = readCount(decoder, "dots", DOTS_MAX, DOT_BYTES_MIN);
  if (count === 0) throw malformed("a sibling has no dot");
  const dots: Dot[] = [];
  for (let i = 0; i < count; i++) {
    const dot = readDot(decoder);
    const before = dots[i - 1];
    if (
      before !== undefined &&
      !(before.actor < dot.actor || (before.actor === dot.actor && before.counter < dot.counter))
    )
      throw malformed("the dots of a sibling are unsorted or repeat");
    dots.push(dot);
  }
  // If the key has a single writer, the dots equal the clock, so share one array.
  const kept = clocksEqual(dots, covering) ? covering : dots.slice();
  const operation = operationId.read(decoder);
  const at = readMillis(decoder, "the time of a write");
  const content = value.read(decoder);
  if (content === null) return { dots: kept, operation, at, value: null, checksum: 0 };
  const checksum = readUint32(decoder, "a checksum");
  if (crc32(content) !== checksum) throw damaged("a value does not match its checksum");
  return { dots: kept, operation, at, value: content, checksum };
}

/**
 * Caches the encoding of the last set, because a put writes the same set for the disk and then for each peer. Larger
 * sets are not cached, because they consist mostly of values.
 */
const lastSetRoom = new Uint8Array(16_384);
let lastSet: { readonly set: DvvSet; readonly bytes: Uint8Array } | undefined;

/** Layout: `clock sibling*`, sorted by operation. The clock covers every dot, and no two siblings share a dot. */
export const dvvSet: PlainField<DvvSet> = {
  write(encoder, set) {
    if (set === lastSet?.set) return writeRaw(encoder, lastSet.bytes);
    const start = encoder.at;
    clock.write(encoder, set.clock);
    writeCount(encoder, set.siblings.length);
    for (const sibling of set.siblings) writeSibling(encoder, sibling);
    if (encoder.at - start > lastSetRoom.length) return;
    lastSetRoom.set(encoder.bytes.subarray(start, encoder.at));
    lastSet = { set, bytes: lastSetRoom.subarray(0, encoder.at - start) };
  },
  read(decoder) {
    const covering = clock.read(decoder);
    const count = readCount(decoder, "siblings", SIBLINGS_DECODED_MAX, SIBLING_BYTES_MIN);
    const siblings: Sibling[] = [];
    for (let i = 0; i < count; i++) {
      const sibling = readSibling(decoder, covering);
      if (i > 0 && sibling.operation <= siblings[i - 1]!.operation)
        throw malformed("siblings are unsorted or repeat an operation");
      for (const dot of sibling.dots)
        if (!clockCovers(covering, dot)) throw malformed("the clock does not cover a dot");
      siblings.push(sibling);
    }
    if (count > 1) {
      const dots = siblings.flatMap((sibling) => sibling.dots.map((dot) => `${dot.actor} ${dot.counter}`));
      if (new Set(dots).size < dots.length) throw malformed("two siblings carry the same dot");
    }
    return { clock: covering, siblings: siblings.slice() };
  },
};

/**
 * Like `covers` of dvvset.ts, but by binary search, so that a hostile message with a long clock and many dots is
 * still cheap.
 */
function clockCovers(dots: Clock, dot: Dot): boolean {
  let low = 0;
  let high = dots.length - 1;
  while (low <= high) {
    const middle = (low + high) >> 1;
    const entry = dots[middle]!;
    if (entry.actor === dot.actor) return entry.counter >= dot.counter;
    if (entry.actor < dot.actor) low = middle + 1;
    else high = middle - 1;
  }
  return false;
}

/**
 * Layout: `n r w` (one byte each) and `partitions`, then `tokensPerNode` in placements 1 and 2. The upper three bits of
 * n's byte hold the placement, with 0 for placement 3. So a build that knows only placement 3 reads that as before, and
 * rejects the others because their n appears too large.
 */
export const clusterParameters: PlainField<ClusterParameters> = {
  write(encoder, { n, r, w, partitions, placement, tokensPerNode }) {
    writeByte(encoder, n | ((placement === 3 ? 0 : placement) << PLACEMENT_SHIFT));
    writeByte(encoder, r);
    writeByte(encoder, w);
    writeUint(encoder, partitions);
    if (placement !== 3) writeUint(encoder, tokensPerNode);
  },
  read(decoder) {
    const first = readByte(decoder, "n and the placement");
    const n = first & ((1 << PLACEMENT_SHIFT) - 1);
    const written = first >> PLACEMENT_SHIFT;
    if (written > 2) throw malformed(`placement is written as ${written}`);
    const placement = (written === 0 ? 3 : written) as PlacementStrategy;
    const r = readByte(decoder, "r");
    const w = readByte(decoder, "w");
    const partitions = readUint(decoder, "the number of partitions", 1, PARTITIONS_MAX);
    const tokensPerNode = placement === 3 ? 0 : readUint(decoder, "the tokens of a node", 1, TOKENS_MAX);
    const parameters = { n, r, w, partitions, placement, tokensPerNode };
    const fault = parametersFault(parameters);
    if (fault !== undefined) throw malformed(fault);
    return parameters;
  },
};

/** Layout: `node*`. The order is preserved, because it may be significant. */
export function nodeIds(what: string): Field<readonly NodeId[]> {
  return list(what, MEMBERS_MAX, NODE_BYTES, nodeId);
}

/** A list sorted by node id, without duplicates. The writer sorts it if necessary; a view's lists are sorted. */
export function inNodeOrder<T>(items: Field<readonly T[]>, nodeOf: (item: T) => NodeId): Field<readonly T[]> {
  return {
    write: (encoder, given, form, whole) => items.write(encoder, sortedByNode(given, nodeOf), form, whole),
    read(decoder, form, whole) {
      const given = items.read(decoder, form, whole);
      assertNodeOrder(given, nodeOf);
      return given;
    },
  };
}
function sortedByNode<T>(items: readonly T[], nodeOf: (item: T) => NodeId): readonly T[] {
  return ascends(items, nodeOf) ? items : items.slice().sort((a, b) => (nodeOf(a) < nodeOf(b) ? -1 : 1));
}
function assertNodeOrder<T>(items: readonly T[], nodeOf: (item: T) => NodeId): void {
  if (!ascends(items, nodeOf)) throw malformed("a list of nodes is unsorted or repeats one");
}

/** Layout: `node*`, sorted. */
export function sortedNodeIds(what: string): Field<readonly NodeId[]> {
  return inNodeOrder(nodeIds(what), (node) => node);
}

/**
 * Layout of a member: `node incarnation version capacity zone holders protocolMin protocolMax hidden departure`, then
 * `tokens` in placements 1 and 2, and `profile` from form 4 on. The length of `holders` follows from the number of
 * partitions.
 */
function writeMember(encoder: Encoder, member: Member, parameters: ClusterParameters, form: number): void {
  assert(member.holders.length === holderBytes(parameters.partitions), "holders have a bit for each partition");
  nodeId.write(encoder, member.node);
  writeUint(encoder, member.incarnation);
  writeUint(encoder, member.version);
  writeUint(encoder, member.capacity);
  writeText(encoder, member.zone);
  writeRaw(encoder, member.holders);
  writeByte(encoder, member.protocolMin);
  writeByte(encoder, member.protocolMax);
  writeBoolean(encoder, member.hidden);
  writeDeparture(encoder, member.departure);
  writeTokens(encoder, member.tokens, parameters);
  if (form >= PROFILES_SINCE) writeProfile(encoder, member.profile ?? {});
}
function readMember(decoder: Decoder, parameters: ClusterParameters, form: number): Member {
  const { partitions } = parameters;
  const node = nodeId.read(decoder);
  const incarnation = readUint(decoder, "an incarnation", 1);
  const version = readUint(decoder, "the version of a member", 1);
  const capacity = readUint(decoder, "a capacity", 0, CAPACITY_MAX);
  const zone = readText(decoder, "a zone", 1, 3 * ZONE_CHARACTERS_MAX);
  if (zone.length > ZONE_CHARACTERS_MAX) throw malformed(`a zone has more than ${ZONE_CHARACTERS_MAX} characters`);
  const holders = readRaw(decoder, "the holders", holderBytes(partitions));
  if (partitions < 8 && holders[0]! >> partitions !== 0)
    throw malformed("a holder bit is set for a partition that does not exist");
  const protocolMin = readByte(decoder, "a protocol version");
  const protocolMax = readByte(decoder, "a protocol version");
  if (protocolMin < 1 || protocolMin > protocolMax)
    throw malformed("the protocol versions of a member are not a valid range");
  const hidden = readBoolean(decoder, "whether a member is hidden");
  const departure = readDeparture(decoder, node);
  const tokens = readTokens(decoder, parameters);
  const member = { node, incarnation, version, capacity, zone, holders, tokens, protocolMin, protocolMax, hidden };
  const profile = form >= PROFILES_SINCE ? readProfile(decoder) : undefined;
  return { ...member, ...(departure && { departure }), ...(profile && { profile }) };
}

/** Layout of a profile: `label` (empty for none), then `dormantAfterMs` (0 for none, 1 for Infinity). */
export const PROFILES_SINCE = 4;
function writeProfile(encoder: Encoder, { label = "", dormantAfterMs = 0 }: Profile): void {
  writeText(encoder, label);
  writeUint(encoder, dormantAfterMs === Infinity ? 1 : dormantAfterMs);
}
function readProfile(decoder: Decoder): Profile | undefined {
  const label = readText(decoder, "a label", 0, 3 * LABEL_CHARACTERS_MAX);
  const ms = readUint(decoder, "the time after which a member is dormant");
  const profile = { ...(label !== "" && { label }), ...(ms > 0 && { dormantAfterMs: ms === 1 ? Infinity : ms }) };
  const fault = profileFault(profile);
  if (fault !== undefined) throw malformed(fault);
  return label === "" && ms === 0 ? undefined : profile;
}

/**
 * Layout of a departure: 0 for none; or 1 (leaving), 2 (left) or 3 (removed), followed by the node that declared it and
 * the time. Only a member itself can decide to leave, so 1 with another node means dormant. Older builds read that as
 * leaving.
 */
const STANDINGS = ["leaving", "left", "removed"] as const;
function writeDeparture(encoder: Encoder, departure: Departure | undefined): void {
  if (departure === undefined) return writeByte(encoder, 0);
  writeByte(encoder, 1 + STANDINGS.indexOf(departure.standing === "dormant" ? "leaving" : departure.standing));
  nodeId.write(encoder, departure.by);
  writeUint(encoder, departure.at);
}
function readDeparture(decoder: Decoder, node: NodeId): Departure | undefined {
  const code = readByte(decoder, "a departure");
  if (code === 0) return undefined;
  const standing = STANDINGS[code - 1];
  if (standing === undefined) throw malformed(`a departure of kind ${code}`);
  const by = nodeId.read(decoder);
  const at = readUint(decoder, "the time of a departure", 0);
  return { standing: standing === "leaving" && by !== node ? "dormant" : standing, by, at };
}
function holderBytes(partitions: number): number {
  return Math.max(1, partitions >> 3);
}

/**
 * Layout of tokens: in placement 1, each is the gap from the previous token; in placement 2, each takes four bytes.
 * Placement 3 has none.
 */
function writeTokens(encoder: Encoder, tokens: readonly number[], parameters: ClusterParameters): void {
  assert(parameters.placement !== 3 || tokens.length === 0, "in placement 3 members have no tokens");
  if (parameters.placement === 3) return;
  writeCount(encoder, tokens.length);
  tokens.forEach((token, i) => {
    if (parameters.placement === 1) writeUint(encoder, i === 0 ? token : token - tokens[i - 1]! - 1);
    else writeUint32(encoder, token);
  });
}
function readTokens(decoder: Decoder, parameters: ClusterParameters): number[] {
  if (parameters.placement === 3) return [];
  const count = readCount(decoder, "tokens", TOKENS_MAX, parameters.placement === 1 ? 1 : 4);
  const tokens: number[] = [];
  for (let i = 0; i < count; i++) {
    if (parameters.placement === 2) tokens.push(readUint32(decoder, "a token"));
    else tokens.push(readUint(decoder, "a token", 0, PARTITIONS_MAX) + (i === 0 ? 0 : tokens[i - 1]! + 1));
  }
  const fault = validateTokens(tokens, parameters);
  if (fault !== undefined) throw malformed(fault);
  return tokens;
}

/** Layout: `member*`, sorted by node id. */
export function writeMembers(
  encoder: Encoder,
  members: readonly Member[],
  parameters: ClusterParameters,
  form = 1,
): void {
  writeCount(encoder, members.length);
  for (const member of sortedByNode(members, ({ node }) => node)) writeMember(encoder, member, parameters, form);
}
function readMembers(decoder: Decoder, parameters: ClusterParameters, form: number): Member[] {
  const count = readCount(decoder, "members", MEMBERS_MAX, MEMBER_BYTES_MIN + holderBytes(parameters.partitions) - 1);
  const members: Member[] = [];
  for (let i = 0; i < count; i++) members.push(readMember(decoder, parameters, form));
  assertNodeOrder(members, ({ node }) => node);
  return members;
}

/**
 * Layout of claims: `node*` (each owner once, in order of first claim), then for each partition the index of its owner
 * and the claim's version. Placements 1 and 2 have none.
 */
export function writeClaims(
  encoder: Encoder,
  claims: readonly Claim[],
  { partitions, placement }: ClusterParameters,
): void {
  assert(claims.length === partitions, "there is a claim for each partition");
  if (placement !== 3) return;
  const places = new Map<NodeId, number>();
  for (const claim of claims) if (!places.has(claim.owner)) places.set(claim.owner, places.size);
  writeCount(encoder, places.size);
  for (const owner of places.keys()) nodeId.write(encoder, owner);
  for (const claim of claims) {
    writeUint(encoder, places.get(claim.owner)!);
    writeUint(encoder, claim.version);
  }
}
function readClaims(decoder: Decoder, { partitions, placement }: ClusterParameters): Claim[] {
  if (placement !== 3) return unclaimed(partitions);
  const ownersCount = readCount(decoder, "owners", Math.min(partitions, MEMBERS_MAX), NODE_BYTES + CLAIM_BYTES_MIN);
  const owners = Array.from({ length: ownersCount }, () => nodeId.read(decoder));
  if (new Set(owners).size < owners.length) throw malformed("an owner is listed twice");
  const claims: Claim[] = [];
  let named = 0;
  for (let partition = 0; partition < partitions; partition++) {
    const place = readUint(decoder, "the owner of a claim");
    const owner = owners[place];
    if (owner === undefined || place > named) throw malformed("a claim names an owner out of order");
    if (place === named) named++;
    claims.push({ owner, version: readUint(decoder, "the version of a claim") });
  }
  if (named < owners.length) throw malformed("an owner has no claim");
  return claims;
}

/** The part of the enclosing view or gossip message that a field depends on. */
interface OfCluster {
  readonly parameters: ClusterParameters;
}
export const members: Field<readonly Member[], OfCluster> = {
  write: (encoder, some, form, { parameters }) => writeMembers(encoder, some, parameters, form),
  read: (decoder, form, { parameters }) => readMembers(decoder, parameters, form),
};
export const claims: Field<readonly Claim[], OfCluster> = {
  write: (encoder, all, _form, { parameters }) => writeClaims(encoder, all, parameters),
  read: (decoder, _form, { parameters }) => readClaims(decoder, parameters),
};

const POLICIES = ["siblings", "last-write-wins", "merge"] as const;
const MERGE_NAME_BYTES_MAX = 32;

/** Layout: 0 for siblings, 1 for last-write-wins, or 2 followed by the name of a merge. */
const bucketPolicy: PlainField<BucketPolicy> = {
  write(encoder, policy) {
    const merge = mergeNameOf(policy);
    writeChoice(encoder, POLICIES, merge === undefined ? (policy as "siblings" | "last-write-wins") : "merge");
    if (merge !== undefined) writeText(encoder, merge);
  },
  read(decoder) {
    const policy = readChoice(decoder, "a conflict policy", POLICIES);
    return policy === "merge" ? `merge:${readText(decoder, "the name of a merge", 1, MERGE_NAME_BYTES_MAX)}` : policy;
  },
};

const bucketQuorum = (name: string) => optional(`whether there is a ${name}`, byte(name));
const bucket = struct<BucketEntry>({
  name: text("the name of a bucket", 1, 3 * BUCKET_NAME_CHARACTERS_MAX),
  version: uint("the version of a bucket", 1, BUCKET_VERSION_MAX),
  setBy: nodeId,
  properties: struct<BucketProperties>({
    r: bucketQuorum("r"),
    w: bucketQuorum("w"),
    pr: bucketQuorum("pr"),
    pw: bucketQuorum("pw"),
    dw: bucketQuorum("dw"),
    buffered: fromForm(2, boolean("whether it has a buffer"), false),
    policy: bucketPolicy,
  }),
});

/** Layout: `bucket*`, sorted by name. No quorum may be larger than n. */
export const buckets: Field<readonly BucketEntry[], OfCluster> = checked(
  list("buckets", BUCKETS_MAX, BUCKET_BYTES_MIN, bucket),
  (entries, { parameters }: OfCluster) => {
    for (const { name, properties } of entries) {
      const fault = validateBucket(name, properties, parameters.n);
      if (fault !== undefined) return `a bucket is invalid: ${fault}`;
    }
    return ascends(entries, ({ name }) => name) ? undefined : "buckets are unsorted or one is repeated";
  },
);

/** `form` is the protocol version, or 0 for a view that was stored before buckets existed. */
export const view = struct<View>({
  parameters: clusterParameters,
  members,
  claims,
  buckets: fromForm(1, buckets, []),
});

export const partition: PlainField<Partition> = uint("a partition", 0, PARTITIONS_MAX - 1);
/** Layout: `partition*`, sorted. */
export const partitions: Field<readonly Partition[]> = checked(
  list("partitions", PARTITIONS_MAX, 1, partition),
  (some) => (ascends(some, (each) => each) ? undefined : "the partitions are not in order"),
);

/** Layout: `(key set)*`. */
export function records(countMax: number): Field<readonly { readonly key: Key; readonly set: DvvSet }[]> {
  return list("records", countMax, 4, struct({ key, set: dvvSet }));
}
/** Layout: `(key digest)*`. */
export function recordDigests(
  what: string,
  countMax: number,
): Field<readonly { readonly key: Key; readonly digest: number }[]> {
  return list(what, countMax, 3, struct({ key, digest }));
}

/** A storage address: eight digits of the position on the ring, then the key. */
export const address = text("a storage address", 0, 8 + KEY_BYTES_MAX);

/** Fields that many messages have in common. */
export const request = uint("a request id");
export const ring = uint32("the digest of a ring");
export const ttlMs = millis("a time to live");

/** The name of a node's log of recent writes, and a place in that log. */
export const LOG_ID_BYTES = 8;
export const logId = hex("a log's id", LOG_ID_BYTES);
export const position = uint("a position");
