/** The binary encoding of replica reads and writes, and of client requests that one node forwards to another. */

import { assert } from "../../base/assert.ts";
import { HASH52_END } from "../../base/hash52.ts";
import {
  type AskedDurability,
  type Durability,
  MEMBERS_MAX,
  SIBLINGS_DECODED_MAX,
  type NodeId,
} from "../../core/dynamo/protocol/identifiers.ts";
import type {
  ClientResult,
  ClientWrite,
  CoordinateGet,
  CoordinatePut,
  CoordinateReply,
  HintOffer,
  PutPurpose,
  Purge,
  ReplicaGet,
  ReplicaGetReply,
  ReplicaPut,
  ReplicaPutReply,
  RequestFailure,
  RequestReport,
  NoRoom,
  WriteAge,
} from "../../core/dynamo/protocol/message.ts";
import { DENIALS, ISSUES_BYTES_MAX, NO_ROOM } from "../../core/dynamo/protocol/message.ts";
import { withAges } from "../../core/dynamo/replica/write-ages.ts";
import {
  boolean,
  byte,
  choice,
  type Field,
  flag,
  hex,
  list,
  message,
  millis,
  optional,
  struct,
  text,
  uint,
  uint32,
  variant,
  when,
} from "./fields.ts";
import { readChoice, readUint, writeByte, writeChoice } from "./primitives.ts";
import {
  OPERATION_BYTES,
  actor,
  clock,
  dvvSet,
  key,
  nodeId,
  nodeIds,
  operationId,
  request,
  ring,
  singleDot,
  ttlMs,
  value,
} from "./values.ts";

// Single replicas

type PurposeOnWire = PutPurpose | "write-strict" | "write-buffered" | "write-soon";
const PURPOSES: readonly PurposeOnWire[] = [
  "write",
  "repair",
  "hint",
  "transfer",
  "write-strict",
  "write-buffered",
  "write-soon",
];
/** Repairs, hints and transfers are always stored strictly. */
const DURABILITY_OF: Record<PurposeOnWire, readonly [PutPurpose, AskedDurability]> = {
  write: ["write", "relaxed"],
  repair: ["repair", "strict"],
  hint: ["hint", "strict"],
  transfer: ["transfer", "strict"],
  "write-strict": ["write", "strict"],
  "write-buffered": ["write", "buffered"],
  "write-soon": ["write", "soon"],
};

const STORED: readonly ReplicaPutReply["outcome"][] = ["stored", "early", "hinted", "refused"];
const DURABILITIES: readonly Durability[] = ["relaxed", "strict", "buffered"];
const hintFor = optional("whether it is a hint", nodeId);
const owner = boolean("whether it is an owner");
const counted = nodeIds("nodes that count");
const counts = boolean("whether it counts");
const has = uint("the digest that the asker has", 0, HASH52_END - 1);
const found = choice<ReplicaGetReply["outcome"]>("the outcome of a get", [
  "found",
  "missing",
  "failed",
  "moved",
  "same",
  "large",
]);
const age = struct<WriteAge>({
  operation: operationId,
  ageMs: uint("the age of a write"),
});
const recentAges = list("ages of writes", SIBLINGS_DECODED_MAX, OPERATION_BYTES + 1, age);

// Every get and put sends these four messages, so they are hand-written, which is faster than `message`.

/** Layout: `request ring ttlMs purpose key set hintFor?`. The purpose "write" also encodes the durability. */
export const replicaPut: Field<ReplicaPut> = {
  write(encoder, put, whole) {
    request.write(encoder, put.request);
    ring.write(encoder, put.ring);
    ttlMs.write(encoder, put.ttlMs);
    const isPlain = put.purpose !== "write" || put.durability === "relaxed";
    writeChoice(encoder, PURPOSES, isPlain ? put.purpose : `write-${put.durability}`);
    key.write(encoder, put.key);
    dvvSet.write(encoder, put.set);
    hintFor.write(encoder, put.hintFor, whole);
  },
  read(decoder, whole) {
    const head = { request: request.read(decoder), ring: ring.read(decoder), ttlMs: ttlMs.read(decoder) };
    const code = readChoice(decoder, "the purpose of a put", PURPOSES);
    const [purpose, durability] = DURABILITY_OF[code];
    return {
      kind: "replica-put",
      request: head.request,
      ring: head.ring,
      ttlMs: head.ttlMs,
      purpose,
      key: key.read(decoder),
      set: dvvSet.read(decoder),
      hintFor: hintFor.read(decoder, whole),
      durability,
    };
  },
};

const lackOfRoom = choice("why a server lacks room", NO_ROOM);
const causeOfRefusal = optional("whether a server lacks room", lackOfRoom);

/**
 * Layout: `request ring outcome owner counted*`, where `counted` lists the quorum members. 4 is added to the outcome if
 * the record is stored strictly, and 8 if it is only in memory. A refusal ends with `noRoom?`.
 */
export const replicaPutReply: Field<ReplicaPutReply> = {
  write(encoder, reply, whole) {
    request.write(encoder, reply.request);
    ring.write(encoder, reply.ring);
    const kept = DURABILITIES.indexOf(reply.durability);
    writeByte(encoder, STORED.indexOf(reply.outcome) + STORED.length * kept);
    owner.write(encoder, reply.owner);
    counted.write(encoder, reply.counted, whole);
    if (reply.outcome === "refused") causeOfRefusal.write(encoder, reply.noRoom, whole);
  },
  read(decoder, whole) {
    const [id, digest] = [request.read(decoder), ring.read(decoder)];
    const code = readUint(decoder, "the outcome of a put", 0, STORED.length * DURABILITIES.length - 1);
    const reply: ReplicaPutReply = {
      kind: "replica-put-reply",
      request: id,
      ring: digest,
      outcome: STORED[code % STORED.length]!,
      owner: owner.read(decoder),
      durability: DURABILITIES[Math.floor(code / STORED.length)]!,
      counted: counted.read(decoder, whole),
    };
    const noRoom = reply.outcome === "refused" ? causeOfRefusal.read(decoder, whole) : undefined;
    return noRoom === undefined ? reply : { ...reply, noRoom };
  },
};

/** Layout: `request ring ttlMs key counts has`, where `has` is 0 if it is absent. */
export const replicaGet: Field<ReplicaGet> = {
  write(encoder, get) {
    request.write(encoder, get.request);
    ring.write(encoder, get.ring);
    ttlMs.write(encoder, get.ttlMs);
    key.write(encoder, get.key);
    counts.write(encoder, get.counts);
    has.write(encoder, get.has ?? 0);
  },
  read: (decoder) => ({
    kind: "replica-get",
    request: request.read(decoder),
    ring: ring.read(decoder),
    ttlMs: ttlMs.read(decoder),
    key: key.read(decoder),
    counts: counts.read(decoder),
    has: has.read(decoder) || undefined,
  }),
};

/** Layout: `request ring outcome owner counted*`, then the set if it was "found", and `ages*`. */
export const replicaGetReply: Field<ReplicaGetReply> = {
  write(encoder, reply, whole) {
    assert((reply.outcome === "found") === (reply.set !== undefined), "a set goes with what was found");
    request.write(encoder, reply.request);
    ring.write(encoder, reply.ring);
    found.write(encoder, reply.outcome);
    owner.write(encoder, reply.owner);
    counted.write(encoder, reply.counted, whole);
    if (reply.set !== undefined) dvvSet.write(encoder, reply.set);
    recentAges.write(encoder, reply.ages ?? [], whole);
  },
  read(decoder, whole) {
    const [id, digest] = [request.read(decoder), ring.read(decoder)];
    const outcome = found.read(decoder);
    const reply: ReplicaGetReply = {
      kind: "replica-get-reply",
      request: id,
      ring: digest,
      outcome,
      owner: owner.read(decoder),
      counted: counted.read(decoder, whole),
      set: outcome === "found" ? dvvSet.read(decoder) : undefined,
    };
    return withAges(reply, recentAges.read(decoder, whole));
  },
};

// Forwarded requests

const hops = byte("how often it was handed on");

/** Upper limit of r, w, pr, pw and dw in a request: no cluster has a larger n. */
const QUORUM_MAX = 16;
const quorum = uint("a quorum", 1, QUORUM_MAX);
const ownersQuorum = uint("a quorum of owners", 0, QUORUM_MAX);
const strictQuorum = uint("a quorum of strict commits", 0, QUORUM_MAX);

export const coordinateGet = message<CoordinateGet>("coordinate-get", {
  request,
  ring,
  ttlMs,
  hops,
  key,
  r: optional("whether there is an r", quorum),
  pr: optional("whether there is a pr", ownersQuorum),
});

export const hintOffer = message<HintOffer>("hint-offer", {
  request,
  ring,
  ttlMs,
  key,
  salt: hex("a salt", 16),
  hash: hex("a hash", 16),
});

const spared = list("spared siblings", SIBLINGS_DECODED_MAX, OPERATION_BYTES, operationId);
const clientWrite = struct<Omit<ClientWrite, "isPinned">>({
  value,
  context: clock,
  operation: operationId,
  at: millis("the time of a write"),
  w: optional("whether there is a w", quorum),
  pw: optional("whether there is a pw", ownersQuorum),
  dw: optional("whether there is a dw", strictQuorum),
  policy: optional("whether there is a policy", choice("a conflict policy", ["siblings", "last-write-wins"])),
  actor: optional("whether there is an actor", actor),
  siblingsMax: optional("whether siblings are limited", uint("a limit of siblings", 0, 1)),
  omittedChecksum: optional("whether the value is omitted", uint32("a checksum")),
  since: optional("whether there is a stamp", uint("a generation")),
  after: optional("whether the actor is lent", uint("a counter")),
  lendAbove: optional("whether a dot may be lent", uint("a number of entries")),
  spared: optional("whether siblings are spared", spared),
  needsOtherDevice: flag("whether another device is needed"),
  checks: optional("whether the update is being ordered", uint("a number of checks", 0, 2)),
  losses: optional("whether the writer has lost", uint("a number of losses")),
  spansDevices: flag("whether the write spans devices"),
});

export const coordinatePut = message<CoordinatePut>("coordinate-put", {
  request,
  ring,
  ttlMs,
  hops,
  key,
  write: clientWrite,
});

const siblings = uint("the number of siblings", 0, SIBLINGS_DECODED_MAX);
const nodeCount = (what: string) => uint(what, 0, MEMBERS_MAX);

const servers = list(
  "servers that lack room",
  MEMBERS_MAX,
  17,
  struct<{ node: NodeId; why: NoRoom }>({ node: nodeId, why: lackOfRoom }),
);

const report = struct<Omit<RequestReport, "ages">>({
  coordinator: nodeId,
  needed: nodeCount("the replies needed"),
  counted: nodeCount("the nodes that count"),
  ownersNeeded: nodeCount("the owners needed"),
  ownersAnswered: nodeCount("the owners that answered"),
  strictNeeded: nodeCount("the strict commits needed"),
  strictAnswered: nodeCount("the strict commits"),
  inMemory: nodeCount("the answers from memory"),
  answered: nodeIds("nodes that answered"),
  silent: nodeIds("silent nodes"),
  refused: nodeIds("nodes that refused"),
  noRoom: when(({ refused }) => refused.length > 0, optional("whether servers lack room", servers), undefined),
  hintedFor: nodeIds("nodes hinted for"),
  elapsedMs: millis("the time elapsed"),
});

/** Layout: `report ages*`. */
const reportOfGet: Field<RequestReport> = {
  write(encoder, value, whole) {
    report.write(encoder, value, whole);
    recentAges.write(encoder, value.ages ?? [], whole);
  },
  read: (decoder, whole) => withAges(report.read(decoder, whole), recentAges.read(decoder, whole)),
};

const isFinal = flag("whether a rejection is final");
const failure = variant<RequestFailure, "code">("code", "the code of a failure", {
  quorum: {},
  "too-many-siblings": { siblings, isFinal, isInDoubt: flag("whether another node may have the put") },
  "not-ready": { isFinal },
  overloaded: {},
  storage: { isFinal },
  "operation-reused": {},
  denied: {
    why: choice("the reason for a denial", DENIALS),
    dot: optional("whether a dot is lent", singleDot),
    issues: optional("whether there are issues", text("issues", 0, ISSUES_BYTES_MAX)),
  },
  "too-old": { generation: optional("whether there is a generation", uint("a generation")) },
  lent: { dot: singleDot },
});

export const coordinateReply = message<CoordinateReply>("coordinate-reply", {
  request,
  ring,
  result: variant<ClientResult, "outcome">("outcome", "the outcome of a request", {
    got: { set: dvvSet, first: nodeId, report: reportOfGet },
    put: { clock, siblings, report },
    failed: { failure, report: optional("whether there is a report", report) },
  }),
});

export const purge = message<Purge>("purge", { since: uint("a generation") });
