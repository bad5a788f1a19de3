/** The binary encoding of replica reads and writes, and of client requests that one node forwards to another. */

import { assert } from "../../base/assert.ts";
import { HASH52_END } from "../../base/hash52.ts";
import {
  type AskedDurability,
  type Durability,
  MEMBERS_MAX,
  SIBLINGS_DECODED_MAX,
  type NodeId,
  type OperationId,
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
  fromForm,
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
/** Form 1 cannot express the durability of a write. Form 2 lacks "soon" and requests "strict" instead. */
const PURPOSES_BY_FORM = [[], PURPOSES.slice(0, 4), PURPOSES.slice(0, 6), PURPOSES];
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
const FOUND: readonly ReplicaGetReply["outcome"][] = ["found", "missing", "failed", "moved", "same", "large"];
const foundOf = (count: number) => choice("the outcome of a get", FOUND.slice(0, count));
const [foundIn1, foundIn3, foundIn5] = [foundOf(4), foundOf(5), foundOf(6)];
const foundIn = (form: number) => (form < 3 ? foundIn1 : form < 5 ? foundIn3 : foundIn5);
const age = struct<WriteAge>({
  operation: operationId,
  ageMs: uint("the age of a write"),
  arrivedAt: uint("the arrival of a write"),
});
const recentAges = fromForm(6, list("ages of writes", SIBLINGS_DECODED_MAX, OPERATION_BYTES + 1, age), []);

// Every get and put sends these four messages, so they are hand-written, which is faster than `message`.

/**
 * Layout: `request ring ttlMs purpose key set hintFor?`. From form 2 on, the purpose "write" also encodes the
 * durability.
 */
export const replicaPut: Field<ReplicaPut> = {
  write(encoder, put, form, whole) {
    request.write(encoder, put.request);
    ring.write(encoder, put.ring);
    ttlMs.write(encoder, put.ttlMs);
    const isPlain = form < 2 || put.purpose !== "write" || put.durability === "relaxed";
    const flushed = put.durability === "soon" && form >= 3 ? "write-soon" : "write-strict";
    writeChoice(encoder, PURPOSES, isPlain ? put.purpose : put.durability === "buffered" ? "write-buffered" : flushed);
    key.write(encoder, put.key);
    dvvSet.write(encoder, put.set);
    hintFor.write(encoder, put.hintFor, form, whole);
  },
  read(decoder, form, whole) {
    const head = { request: request.read(decoder), ring: ring.read(decoder), ttlMs: ttlMs.read(decoder) };
    const code = readChoice(decoder, "the purpose of a put", PURPOSES_BY_FORM[form]!);
    const [purpose, durability] = DURABILITY_OF[code];
    return {
      kind: "replica-put",
      request: head.request,
      ring: head.ring,
      ttlMs: head.ttlMs,
      purpose,
      key: key.read(decoder),
      set: dvvSet.read(decoder),
      hintFor: hintFor.read(decoder, form, whole),
      durability,
    };
  },
};

const lackOfRoom = choice("why a server lacks room", NO_ROOM);
const causeOfRefusal = fromForm(5, optional("whether a server lacks room", lackOfRoom), undefined);

/**
 * Layout: `request ring outcome owner counted*`, where `counted` lists the quorum members. From form 2 on, 4 is added
 * to the outcome if the record is stored strictly, and 8 if it is only in memory. From form 5 on, a refusal ends with
 * `noRoom?`.
 */
export const replicaPutReply: Field<ReplicaPutReply> = {
  write(encoder, reply, form, whole) {
    request.write(encoder, reply.request);
    ring.write(encoder, reply.ring);
    const kept = form < 2 ? 0 : DURABILITIES.indexOf(reply.durability);
    writeByte(encoder, STORED.indexOf(reply.outcome) + STORED.length * kept);
    owner.write(encoder, reply.owner);
    counted.write(encoder, reply.counted, form, whole);
    if (reply.outcome === "refused") causeOfRefusal.write(encoder, reply.noRoom, form, whole);
  },
  read(decoder, form, whole) {
    const [id, digest] = [request.read(decoder), ring.read(decoder)];
    const code = readUint(decoder, "the outcome of a put", 0, STORED.length * (form < 2 ? 1 : DURABILITIES.length) - 1);
    const reply: ReplicaPutReply = {
      kind: "replica-put-reply",
      request: id,
      ring: digest,
      outcome: STORED[code % STORED.length]!,
      owner: owner.read(decoder),
      durability: DURABILITIES[Math.floor(code / STORED.length)]!,
      counted: counted.read(decoder, form, whole),
    };
    const noRoom = reply.outcome === "refused" ? causeOfRefusal.read(decoder, form, whole) : undefined;
    return noRoom === undefined ? reply : { ...reply, noRoom };
  },
};

/** Layout: `request ring ttlMs key counts`. From form 3 on, `has` follows, or 0 if it is absent. */
export const replicaGet: Field<ReplicaGet> = {
  write(encoder, get, form) {
    request.write(encoder, get.request);
    ring.write(encoder, get.ring);
    ttlMs.write(encoder, get.ttlMs);
    key.write(encoder, get.key);
    counts.write(encoder, get.counts);
    if (form >= 3) has.write(encoder, get.has ?? 0);
  },
  read: (decoder, form) => ({
    kind: "replica-get",
    request: request.read(decoder),
    ring: ring.read(decoder),
    ttlMs: ttlMs.read(decoder),
    key: key.read(decoder),
    counts: counts.read(decoder),
    has: (form >= 3 && has.read(decoder)) || undefined,
  }),
};

/** Layout: `request ring outcome owner counted*`, then the set if it was "found", and `ages*` from form 6 on. */
export const replicaGetReply: Field<ReplicaGetReply> = {
  write(encoder, reply, form, whole) {
    assert((reply.outcome === "found") === (reply.set !== undefined), "a set goes with what was found");
    request.write(encoder, reply.request);
    ring.write(encoder, reply.ring);
    foundIn(form).write(encoder, reply.outcome);
    owner.write(encoder, reply.owner);
    counted.write(encoder, reply.counted, form, whole);
    if (reply.set !== undefined) dvvSet.write(encoder, reply.set);
    recentAges.write(encoder, reply.ages ?? [], form, whole);
  },
  read(decoder, form, whole) {
    const [id, digest] = [request.read(decoder), ring.read(decoder)];
    const outcome = foundIn(form).read(decoder);
    const reply: ReplicaGetReply = {
      kind: "replica-get-reply",
      request: id,
      ring: digest,
      outcome,
      owner: owner.read(decoder),
      counted: counted.read(decoder, form, whole),
      set: outcome === "found" ? dvvSet.read(decoder) : undefined,
    };
    return withAges(reply, recentAges.read(decoder, form, whole));
  },
};

// Forwarded requests

/** Form 1 has no hop count. It is read as the maximum, so that the receiver coordinates the request itself. */
const HOPS_UNKNOWN = 255;
const hops = fromForm(2, byte("how often it was handed on"), HOPS_UNKNOWN);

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
const siblingLimit = optional("whether siblings are limited", uint("a limit of siblings", 0, 1));

/** Before form 6, a coordinator would count the spared siblings and reject every attempt, so it gets no condition. */
const siblingsMax: Field<number | undefined, ClientWrite> = {
  ...siblingLimit,
  write(encoder, limit, form, write) {
    const isDropped = form < 6 && limit === 1 && (write.spared?.length ?? 0) > 0;
    siblingLimit.write(encoder, isDropped ? undefined : limit, form, write);
  },
};

const writeFields = struct<Omit<ClientWrite, "isPinned" | "needsOtherDevice" | "spansDevices">>({
  value,
  context: clock,
  operation: operationId,
  at: millis("the time of a write"),
  w: optional("whether there is a w", quorum),
  pw: optional("whether there is a pw", ownersQuorum),
  dw: fromForm(2, optional("whether there is a dw", strictQuorum), undefined),
  policy: optional("whether there is a policy", choice("a conflict policy", ["siblings", "last-write-wins"])),
  actor: fromForm(3, optional("whether there is an actor", actor), undefined),
  siblingsMax: fromForm(3, siblingsMax, undefined),
  omittedChecksum: fromForm(5, optional("whether the value is omitted", uint32("a checksum")), undefined),
  since: fromForm(5, optional("whether there is a stamp", uint("a generation")), undefined),
  after: fromForm(5, optional("whether the actor is lent", uint("a counter")), undefined),
  lendAbove: fromForm(5, optional("whether a dot may be lent", uint("a number of entries")), undefined),
  spared: fromForm(6, optional("whether siblings are spared", spared), undefined),
});

/** These flags travel as last spared ids that no version has, so a node of 0.5.0 can read the put. */
const FLAGS = [
  ["needsOtherDevice", "0de71ce00de71ce00de71ce00de71ce0" as OperationId],
  ["spansDevices", "0de71ce00de71ce00de71ce00de71ce1" as OperationId],
] as const;

const clientWrite: Field<ClientWrite> = {
  write(encoder, write, form, whole) {
    const ids = form < 6 ? [] : FLAGS.flatMap(([flag, id]) => (write[flag] === true ? id : []));
    writeFields.write(
      encoder,
      ids.length > 0 ? { ...write, spared: [...(write.spared ?? []), ...ids] } : write,
      form,
      whole,
    );
  },
  read: (decoder, form, whole) =>
    FLAGS.reduceRight<ClientWrite>(
      (write, [flag, id]) => {
        if (write.spared?.at(-1) !== id) return write;
        const rest = write.spared.slice(0, -1);
        return { ...write, spared: rest.length > 0 || write.siblingsMax === 1 ? rest : undefined, [flag]: true };
      },
      writeFields.read(decoder, form, whole),
    ),
};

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
  strictNeeded: fromForm(2, nodeCount("the strict commits needed"), 0),
  strictAnswered: fromForm(2, nodeCount("the strict commits"), 0),
  inMemory: fromForm(2, nodeCount("the answers from memory"), 0),
  answered: nodeIds("nodes that answered"),
  silent: nodeIds("silent nodes"),
  refused: fromForm(3, nodeIds("nodes that refused"), []),
  noRoom: fromForm(
    5,
    when(({ refused }) => refused.length > 0, optional("whether servers lack room", servers), undefined),
    undefined,
  ),
  hintedFor: nodeIds("nodes hinted for"),
  elapsedMs: millis("the time elapsed"),
});

/** Layout: `report`. From form 6 on, `ages*` follows. */
const reportOfGet: Field<RequestReport> = {
  write(encoder, value, form, whole) {
    report.write(encoder, value, form, whole);
    recentAges.write(encoder, value.ages ?? [], form, whole);
  },
  read: (decoder, form, whole) => withAges(report.read(decoder, form, whole), recentAges.read(decoder, form, whole)),
};

const finality = optional("whether a rejection is final", choice("a final rejection", [true] as const));
const isFinal = fromForm(5, finality, undefined);
const FAILURES = {
  quorum: {},
  "too-many-siblings": { siblings, isFinal },
  "not-ready": { isFinal },
  overloaded: {},
  storage: { isFinal },
};
type OlderFailure = Exclude<RequestFailure, { readonly code: "operation-reused" | "denied" | "too-old" | "lent" }>;
const olderFailure = variant<OlderFailure, "code">("code", "the code of a failure", FAILURES);
const loan = fromForm(5, optional("whether a dot is lent", singleDot), undefined);
const issues = fromForm(5, optional("whether there are issues", text("issues", 0, ISSUES_BYTES_MAX)), undefined);
const FAILURES_4 = {
  ...FAILURES,
  "operation-reused": {},
  denied: { why: choice("the reason for a denial", DENIALS), dot: loan, issues },
};
type FailureIn4 = Exclude<RequestFailure, { readonly code: "too-old" | "lent" }>;
const failureIn4 = variant<FailureIn4, "code">("code", "the code of a failure", FAILURES_4);
const newerFailure = variant<RequestFailure, "code">("code", "the code of a failure", {
  ...FAILURES_4,
  "too-old": { generation: optional("whether there is a generation", uint("a generation")) },
  lent: { dot: singleDot },
});

/**
 * Form 4 adds "operation-reused". An older peer gets "too-many-siblings" instead, which is the only other failure that
 * means nothing was written and is not retried on another coordinator. Form 4 also adds "denied", for guests only.
 * Form 5 adds "too-old". Older builds get "too-many-siblings" for it too, and keep such a write in their outbox.
 * Form 5 adds the denial "stored-bytes"; an older guest gets that of another limit, which it also takes as final.
 * Form 5 adds the denials "invalid" and "unchecked". An older guest is told that it lacks the right, or that this
 * member is not ready, which makes it ask another member and keep its write.
 * Form 5 adds "lent", which answers only a put of form 5.
 */
const failure: Field<RequestFailure> = {
  write(encoder, value, form, whole) {
    if (form >= 5) newerFailure.write(encoder, value, form, whole);
    else if (value.code === "lent" || (value.code === "denied" && value.why === "unchecked"))
      olderFailure.write(encoder, { code: "not-ready" }, form, whole);
    else if (form === 4 && value.code === "denied" && value.why === "invalid")
      failureIn4.write(encoder, { code: "denied", why: "rights" }, form, whole);
    else if (form === 4 && value.code === "denied" && value.why === "stored-bytes")
      failureIn4.write(encoder, { code: "denied", why: "value-bytes" }, form, whole);
    else if (form === 4 && value.code !== "too-old") failureIn4.write(encoder, value, form, whole);
    else if (value.code !== "operation-reused" && value.code !== "denied" && value.code !== "too-old")
      olderFailure.write(encoder, value, form, whole);
    else olderFailure.write(encoder, { code: "too-many-siblings", siblings: 1 }, form, whole);
  },
  read: (decoder, form, whole) =>
    (form >= 5 ? newerFailure : form === 4 ? failureIn4 : olderFailure).read(decoder, form, whole),
};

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
