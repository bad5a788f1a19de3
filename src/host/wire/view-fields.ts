/** The binary encoding of the view, in gossip and on disk. `values.ts` explains the notation of the layouts. */

import { assert } from "../../base/assert.ts";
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
import { MEMBERS_MAX, type NodeId, PARTITIONS_MAX, TOKENS_MAX } from "../../core/dynamo/protocol/identifiers.ts";
import {
  ACQUAINTANCES,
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
  choice,
  type Field,
  list,
  optional,
  type PlainField,
  struct,
  text,
  uint,
} from "./fields.ts";
import {
  type Decoder,
  type Encoder,
  malformed,
  readBoolean,
  readByte,
  readChoice,
  readCount,
  readRaw,
  readText,
  readUint,
  readUint32,
  writeBoolean,
  writeByte,
  writeChoice,
  writeCount,
  writeRaw,
  writeText,
  writeUint,
  writeUint32,
} from "./primitives.ts";

import { NODE_BYTES, inNodeOrder, nodeId } from "./values.ts";
import {
  HEARD_MAX,
  type Heard,
  type ClusterState,
  type Forgetting,
  type Horizon,
  type PurgeRequest,
  type Restart,
  type SoleServer,
  type Versioned,
} from "../../core/dynamo/membership/cluster-state.ts";

const MEMBER_BYTES_MIN = NODE_BYTES + 9;
const CLAIM_BYTES_MIN = 2;
const BUCKET_BYTES_MIN = 2 + 1 + NODE_BYTES + 6;
const CAPACITY_MAX = 1_000;
const ZONE_CHARACTERS_MAX = 64;
/** The placement is in the upper bits of n's byte; n is at most 16. */
const PLACEMENT_SHIFT = 5;

/**
 * Layout: `n r w` (one byte each) and `partitions`, then `tokensPerNode` in placements 1 and 2. The upper three bits of
 * n's byte hold the placement, with 0 for placement 3. Archives store this layout too.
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

/** The first fields of a member: `node incarnation version capacity zone holders`. */
export function readMemberHead(decoder: Decoder, { partitions }: ClusterParameters) {
  const node = nodeId.read(decoder);
  const incarnation = readUint(decoder, "an incarnation", 1);
  const version = readUint(decoder, "the version of a member", 1);
  const capacity = readUint(decoder, "a capacity", 0, CAPACITY_MAX);
  const zone = readText(decoder, "a zone", 1, 3 * ZONE_CHARACTERS_MAX);
  if (zone.length > ZONE_CHARACTERS_MAX) throw malformed(`a zone has more than ${ZONE_CHARACTERS_MAX} characters`);
  const holders = readRaw(decoder, "the holders", holderBytes(partitions));
  if (partitions < 8 && holders[0]! >> partitions !== 0)
    throw malformed("a holder bit is set for a partition that does not exist");
  return { node, incarnation, version, capacity, zone, holders };
}

/**
 * Layout of a member: its head, `isServer acquaintance hidden departure?`, then `tokens` in placements 1 and 2, and
 * `profile`. The length of `holders` follows from the number of partitions.
 */
const memberIn = (parameters: ClusterParameters): PlainField<Member> => ({
  write(encoder, member) {
    assert(member.holders.length === holderBytes(parameters.partitions), "holders have a bit for each partition");
    nodeId.write(encoder, member.node);
    writeUint(encoder, member.incarnation);
    writeUint(encoder, member.version);
    writeUint(encoder, member.capacity);
    writeText(encoder, member.zone);
    writeRaw(encoder, member.holders);
    writeBoolean(encoder, member.isServer);
    writeChoice(encoder, ACQUAINTANCES, member.acquaintance);
    writeBoolean(encoder, member.hidden);
    memberDeparture.write(encoder, member.departure, undefined);
    writeTokens(encoder, member.tokens, parameters);
    writeProfile(encoder, member.profile ?? {});
  },
  read(decoder) {
    const head = readMemberHead(decoder, parameters);
    const isServer = readBoolean(decoder, "whether a member is a server");
    const acquaintance = readChoice(decoder, "the acquaintance of a member", ACQUAINTANCES);
    const hidden = readBoolean(decoder, "whether a member is hidden");
    const departure = memberDeparture.read(decoder, undefined);
    const tokens = readTokens(decoder, parameters);
    const profile = readProfile(decoder);
    const member = { ...head, isServer, acquaintance, hidden, tokens };
    return { ...member, ...(departure && { departure }), ...(profile && { profile }) };
  },
});

/** Layout of a profile: `label` (empty for none), then `dormantAfterMs` (0 for none, 1 for Infinity). */
function writeProfile(encoder: Encoder, { label = "", dormantAfterMs = 0 }: Profile): void {
  writeText(encoder, label);
  writeUint(encoder, dormantAfterMs === Infinity ? 1 : dormantAfterMs);
}
export function readProfile(decoder: Decoder): Profile | undefined {
  const label = readText(decoder, "a label", 0, 3 * LABEL_CHARACTERS_MAX);
  const ms = readUint(decoder, "the time after which a member is dormant");
  const profile = { ...(label !== "" && { label }), ...(ms > 0 && { dormantAfterMs: ms === 1 ? Infinity : ms }) };
  const fault = profileFault(profile);
  if (fault !== undefined) throw malformed(fault);
  return label === "" && ms === 0 ? undefined : profile;
}

const memberDeparture = optional(
  "whether a member has a departure",
  struct<Departure>({
    standing: choice("the standing of a member", ["leaving", "dormant", "left", "removed"]),
    by: nodeId,
    at: uint("the time of a departure"),
  }),
);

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
export function readTokens(decoder: Decoder, parameters: ClusterParameters): number[] {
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
function memberList(member: PlainField<Member>): Field<readonly Member[]> {
  return inNodeOrder(list("members", MEMBERS_MAX, MEMBER_BYTES_MIN, member), ({ node }) => node);
}

/**
 * Layout of claims: `node*` (each owner once, in order of first claim), then for each partition the index of its owner
 * and the claim's version. Placements 1 and 2 have none.
 */
function writeClaims(encoder: Encoder, claims: readonly Claim[], { partitions, placement }: ClusterParameters): void {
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
  write: (encoder, some, { parameters }) => memberList(memberIn(parameters)).write(encoder, some, undefined),
  read: (decoder, { parameters }) => memberList(memberIn(parameters)).read(decoder, undefined),
};
export const claims: Field<readonly Claim[], OfCluster> = {
  write: (encoder, all, { parameters }) => writeClaims(encoder, all, parameters),
  read: (decoder, { parameters }) => readClaims(decoder, parameters),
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

/** Layout: `bucket*`, sorted by name. No quorum may be larger than n. */
export function bucketList(buffered: Field<boolean | undefined>): Field<readonly BucketEntry[], OfCluster> {
  const bucket = struct<BucketEntry>({
    name: text("the name of a bucket", 1, 3 * BUCKET_NAME_CHARACTERS_MAX),
    version: uint("the version of a bucket", 1, BUCKET_VERSION_MAX),
    setBy: nodeId,
    properties: propertiesWith(buffered),
  });
  return checked(list("buckets", BUCKETS_MAX, BUCKET_BYTES_MIN, bucket), (entries, { parameters }: OfCluster) => {
    for (const { name, properties } of entries) {
      const fault = validateBucket(name, properties, parameters.n);
      if (fault !== undefined) return `a bucket is invalid: ${fault}`;
    }
    return ascends(entries, ({ name }) => name) ? undefined : "buckets are unsorted or one is repeated";
  });
}

function propertiesWith(buffered: Field<boolean | undefined>): Field<BucketProperties> {
  const [r, w, pr, pw, dw] = [
    bucketQuorum("r"),
    bucketQuorum("w"),
    bucketQuorum("pr"),
    bucketQuorum("pw"),
    bucketQuorum("dw"),
  ];
  return struct<BucketProperties>({ r, w, pr, pw, dw, buffered, policy: bucketPolicy });
}

const isBuffered = boolean("whether it has a buffer");
export const buckets = bucketList(isBuffered);

/** Layout: 0 for Infinity, or else the number plus one. */
const unbounded = (what: string): PlainField<number> => ({
  write: (encoder, ms) => writeUint(encoder, ms >= Number.MAX_SAFE_INTEGER ? 0 : ms + 1),
  read: (decoder) => (readUint(decoder, what) || Infinity) - 1,
});

const versioned = { version: uint("the version of a part of the state", 1), setBy: nodeId };
const generation = uint("a generation");
const part = <Part>(name: string, field: Field<Part>) => optional(`whether the state has ${name}`, field);

export const clusterState = optional(
  "whether the cluster has a state",
  struct<ClusterState>({
    merge: part("a merge", struct<Versioned>(versioned)),
    restart: part(
      "a restart",
      struct<Restart>({ ...versioned, restored: uint("a restart"), rolledBack: uint("a restart") }),
    ),
    soleServer: part(
      "a sole server",
      struct<SoleServer>({
        ...versioned,
        isAlone: boolean("whether a server is alone"),
        historyFrom: unbounded("the start of a history"),
      }),
    ),
    forgetting: part("a period of forgetting", struct<Forgetting>({ ...versioned, afterMs: unbounded("a period") })),
    horizon: part("a horizon", struct<Horizon>({ begun: uint("a generation", 1), generation, floor: generation })),
    purge: part(
      "a purge",
      struct<PurgeRequest>({
        asked: generation,
        unpurged: part("a purge's report", struct({ server: nodeId, count: uint("a number of records") })),
      }),
    ),
    heard: part(
      "members that were heard",
      inNodeOrder(
        list(
          "heard members",
          HEARD_MAX,
          NODE_BYTES + 1,
          struct<Heard>({ node: nodeId, until: uint("a time"), isFinal: boolean("whether the visit has ended") }),
        ),
        ({ node }) => node,
      ),
    ),
  }),
);

export const view = struct<View>({ parameters: clusterParameters, members, claims, buckets, state: clusterState });
