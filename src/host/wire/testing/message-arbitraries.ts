/** Random messages, records and views for the tests: everything that their types and comments allow, mostly small. */

import * as fc from "fast-check";
import { isRoutable } from "../../../core/dynamo/protocol/message.ts";
import { utf8Length } from "../../../base/bytes.ts";
import { crc32 } from "../../../base/crc32.ts";
import { BUCKETS_MAX, type HistogramData } from "../../../base/histogram.ts";
import type { BucketEntry, BucketPolicy } from "../../../core/dynamo/membership/buckets.ts";
import type { ClusterParameters } from "../../../core/dynamo/protocol/config.ts";
import type { Clock, Dot, DvvSet, Sibling } from "../../../core/dynamo/replica/dvvset.ts";
import type { NodeMeta, StoredRecord } from "../../../core/dynamo/protocol/effect.ts";
import {
  type Actor,
  type Durability,
  type Key,
  KEY_BYTES_MAX,
  type NodeId,
  type OperationId,
} from "../../../core/dynamo/protocol/identifiers.ts";
import { LOAD_LEVEL_MAX, SLOW_NAMED_MAX } from "../../../core/dynamo/load/load.ts";
import { TABLE_TOPICS } from "../../../core/dynamo/protocol/message.ts";
import { LEAVES_MAX } from "../../../core/dynamo/repair/merkle-forest.ts";
import {
  ACQUAINTANCES,
  type Claim,
  type Member,
  type View,
  unclaimed,
} from "../../../core/dynamo/membership/membership.ts";
import type { ClusterState } from "../../../core/dynamo/membership/cluster-state.ts";
import { TOKEN_PLACES } from "../../../core/dynamo/ring/placement.ts";
import type {
  ClientResult,
  ClientWrite,
  Message,
  RequestFailure,
  RequestReport,
} from "../../../core/dynamo/protocol/message.ts";
import {
  COUNTED,
  FAILURE_CODES,
  type OperationStatistics,
  type StatisticsSnapshot,
  VERSIONS_SEEN,
} from "../../../core/dynamo/statistics/statistics.ts";

function hex(bytes: number): fc.Arbitrary<string> {
  return fc
    .array(fc.constantFrom(..."0123456789abcdef"), { minLength: 2 * bytes, maxLength: 2 * bytes })
    .map((d) => d.join(""));
}
function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Generates objects with the ordinary prototype, so that they are strictly equal to decoded objects. */
function record<T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record(model, { noNullPrototype: true });
}

function maybe<T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> {
  return fc.option(value, { nil: undefined });
}

/** An array of these values, sorted by a unique name. */
function sortedBy<T>(nameOf: (item: T) => string, item: fc.Arbitrary<T>, maxLength?: number): fc.Arbitrary<T[]> {
  return fc
    .uniqueArray(item, { selector: nameOf, ...(maxLength === undefined ? {} : { maxLength }) })
    .map((list) => list.sort((a, b) => compare(nameOf(a), nameOf(b))));
}
function ascending(number: fc.Arbitrary<number>): fc.Arbitrary<number[]> {
  return fc.uniqueArray(number, { maxLength: 8 }).map((some) => some.sort((a, b) => a - b));
}

export const nodeId = hex(16) as fc.Arbitrary<NodeId>;
export const actor = hex(24) as fc.Arbitrary<Actor>;
const operationId = hex(16) as fc.Arbitrary<OperationId>;
export const key = fc
  .string({ unit: "grapheme", minLength: 1, maxLength: 40 })
  .filter((text) => utf8Length(text) <= KEY_BYTES_MAX) as fc.Arbitrary<Key>;
const uint = fc.oneof(fc.nat(300), fc.maxSafeNat(), fc.constant(Number.MAX_SAFE_INTEGER));
const fromOne = uint.map((value) => Math.max(1, value));
const uint32 = fc.integer({ min: 0, max: 0xffff_ffff });
const nodeIds = fc.array(nodeId, { maxLength: 5 });
const bytes = fc.oneof(fc.uint8Array({ maxLength: 64 }), fc.uint8Array({ minLength: 500, maxLength: 600 }));

export const clock: fc.Arbitrary<Clock> = sortedBy((dot) => dot.actor, record({ actor, counter: fromOne }), 6);

const sibling = record({ operation: operationId, at: uint, value: fc.option(bytes) });

/** A clock and siblings. Each sibling has one or two dots of its own, which the clock covers. */
export const dvvSet: fc.Arbitrary<DvvSet> = fc
  .tuple(clock, fc.uniqueArray(sibling, { maxLength: 3, selector: (version) => version.operation }), fc.nat())
  .map(([past, versions, salt]) => {
    const dots = past.flatMap(({ actor, counter }): Dot[] =>
      counter > 1
        ? [
            { actor, counter: counter - 1 },
            { actor, counter },
          ]
        : [{ actor, counter }],
    );
    const siblings = versions.flatMap((version, i): Sibling[] => {
      const own = dots.slice(2 * i, 2 * i + 1 + ((salt + i) % 2));
      const checksum = version.value === null ? 0 : crc32(version.value);
      return own.length === 0 ? [] : [{ ...version, dots: own, checksum }];
    });
    return { clock: past, siblings: siblings.sort((a, b) => compare(a.operation, b.operation)) };
  });

const parameters: fc.Arbitrary<ClusterParameters> = fc
  .tuple(fc.integer({ min: 1, max: 16 }), fc.nat(15), fc.nat(15), fc.nat(6))
  .chain(([n, r, w, log]) => {
    const common = { n, r: 1 + (r % n), w: 1 + (w % n), partitions: 2 ** log };
    return fc.oneof(
      fc.constant({ ...common, placement: 3, tokensPerNode: 0 } as const),
      fc
        .integer({ min: 1, max: 2 ** log })
        .map((tokensPerNode) => ({ ...common, placement: 1, tokensPerNode }) as const),
      fc.integer({ min: 1, max: 256 }).map((tokensPerNode) => ({ ...common, placement: 2, tokensPerNode }) as const),
    );
  });

function tokens({ placement, partitions }: ClusterParameters): fc.Arbitrary<number[]> {
  const token = fc.nat(placement === 1 ? partitions - 1 : TOKEN_PLACES - 1);
  return fc.uniqueArray(token, { maxLength: placement === 3 ? 0 : 6 }).map((places) => places.sort((a, b) => a - b));
}

function members(fixed: ClusterParameters): fc.Arbitrary<Member[]> {
  const { partitions } = fixed;
  const holderBytes = Math.max(1, partitions / 8);
  const member = record({
    node: nodeId,
    incarnation: fromOne,
    version: fromOne,
    capacity: fc.nat(1_000),
    zone: fc.string({ unit: "grapheme", minLength: 1, maxLength: 16 }).filter((zone) => zone.length <= 64),
    holders: fc
      .uint8Array({ minLength: holderBytes, maxLength: holderBytes })
      .map((bits) => (partitions < 8 ? bits.map((byte) => byte & (2 ** partitions - 1)) : bits)),
    tokens: tokens(fixed),
    isServer: fc.boolean(),
    acquaintance: fc.constantFrom(...ACQUAINTANCES),
    hidden: fc.boolean(),
  }).chain((fixed) =>
    maybe(record({ standing: fc.constantFrom("leaving", "dormant", "left", "removed"), by: nodeId, at: uint })).map(
      (departure): Member => (departure === undefined ? fixed : { ...fixed, departure }),
    ),
  );
  return sortedBy(({ node }) => node, member, 4);
}

function claims({ partitions, placement }: ClusterParameters): fc.Arbitrary<Claim[]> {
  if (placement !== 3) return fc.constant(unclaimed(partitions));
  return fc.array(nodeId, { minLength: 1, maxLength: 4 }).chain((owners) =>
    fc.array(record({ owner: fc.constantFrom(...owners), version: uint }), {
      minLength: partitions,
      maxLength: partitions,
    }),
  );
}

const policy: fc.Arbitrary<BucketPolicy> = fc.oneof(
  fc.constantFrom<BucketPolicy[]>("siblings", "last-write-wins"),
  fc.stringMatching(/^[a-z0-9-]{1,32}$/).map((name) => `merge:${name}` as const),
);

export function buckets(n: number): fc.Arbitrary<BucketEntry[]> {
  const quorum = (least: number) => maybe(fc.integer({ min: least, max: n }));
  const entry: fc.Arbitrary<BucketEntry> = record({
    name: fc
      .string({ unit: "grapheme", minLength: 1, maxLength: 16 })
      .filter((name) => name.length <= 64 && !name.includes("/")),
    version: fc.oneof(fc.integer({ min: 1, max: 9 }), fc.constant(2 ** 32)),
    setBy: nodeId,
    properties: record({
      r: quorum(1),
      w: quorum(1),
      pr: quorum(0),
      pw: quorum(0),
      dw: quorum(0),
      buffered: fc.boolean(),
      policy,
    }),
  });
  return sortedBy(({ name }) => name, entry, 4);
}

const versioned = { version: fromOne, setBy: nodeId };
const unbounded = fc.oneof(fc.nat(), fc.constant(Infinity));
export const clusterState: fc.Arbitrary<ClusterState | undefined> = maybe(
  record({
    merge: maybe(record(versioned)),
    restart: maybe(record({ ...versioned, restored: uint, rolledBack: uint })),
    soleServer: maybe(record({ ...versioned, isAlone: fc.boolean(), historyFrom: unbounded })),
    forgetting: maybe(record({ ...versioned, afterMs: unbounded })),
    horizon: maybe(record({ begun: fromOne, generation: uint, floor: uint })),
    purge: maybe(record({ asked: uint, unpurged: maybe(record({ server: nodeId, count: uint })) })),
    heard: maybe(fc.tuple(record({ node: nodeId, until: uint, isFinal: fc.boolean() }))),
  }),
);

export const view: fc.Arbitrary<View> = parameters.chain((fixed) =>
  record({
    parameters: fc.constant(fixed),
    members: members(fixed),
    claims: claims(fixed),
    buckets: buckets(fixed.n),
    state: clusterState,
  }),
);

const partitions = ascending(fc.nat(4_095));

const logId = hex(8);
/** Positions in a log, each with its own partitions. */
const since = fc
  .uniqueArray(uint, { maxLength: 3 })
  .map((positions) =>
    positions
      .sort((a, b) => a - b)
      .map((position, i) => ({ position, partitions: [i, 100 + 7 * i, 4_000 + i].slice(0, 1 + (position % 3)) })),
  );
const caughtUp: fc.Arbitrary<NonNullable<NodeMeta["caughtUp"]>> = sortedBy(
  ({ peer }) => peer,
  record({ peer: nodeId, log: logId, since }),
  3,
).filter((some) => some.length > 0);

const metaBefore = record({
  incarnation: fc.integer({ min: 1, max: 2 ** 40 }),
  view: maybe(view),
  unopened: partitions,
  buffering: fc.constantFrom(true, undefined),
});
export const meta: fc.Arbitrary<NodeMeta> = fc.oneof(
  metaBefore,
  fc.tuple(metaBefore, caughtUp).map(([before, some]) => ({ ...before, caughtUp: some })),
);

export const storedRecord: fc.Arbitrary<StoredRecord> = record({
  set: dvvSet,
  minted: maybe(record({ actor, start: fc.string({ maxLength: 64 }) })),
});

const quorum = maybe(fc.integer({ min: 1, max: 16 }));
const ownersQuorum = maybe(fc.nat(16));

const durability = fc.constantFrom<Durability[]>("relaxed", "strict", "buffered");

const clientWrite: fc.Arbitrary<ClientWrite> = record({
  value: fc.option(bytes),
  context: clock,
  operation: operationId,
  at: uint,
  w: quorum,
  pw: ownersQuorum,
  dw: ownersQuorum,
  policy: fc.constantFrom("siblings", "last-write-wins", undefined),
  actor: maybe(actor),
  siblingsMax: maybe(fc.nat(1)),
  spared: maybe(fc.array(operationId, { maxLength: 3 })),
  omittedChecksum: maybe(fc.nat()),
  since: maybe(fc.nat()),
  after: maybe(fc.nat()),
  lendAbove: maybe(fc.nat()),
  needsOtherDevice: maybe(fc.constant(true as const)),
  checks: maybe(fc.nat(2)),
  losses: maybe(fc.nat()),
  spansDevices: maybe(fc.constant(true as const)),
});

const lackOfRoom = fc.constantFrom("disk-full", "data-limit");
const report: fc.Arbitrary<RequestReport> = record({
  coordinator: nodeId,
  needed: fc.nat(16),
  counted: fc.nat(16),
  ownersNeeded: fc.nat(16),
  ownersAnswered: fc.nat(16),
  strictNeeded: fc.nat(16),
  strictAnswered: fc.nat(16),
  inMemory: fc.nat(16),
  answered: nodeIds,
  silent: nodeIds,
  refused: nodeIds,
  hintedFor: nodeIds,
  elapsedMs: uint,
}).chain((plain) =>
  maybe(lackOfRoom).map((why) => ({
    ...plain,
    noRoom: why && plain.refused.length > 0 ? plain.refused.map((node) => ({ node, why })) : undefined,
  })),
);

const failure: fc.Arbitrary<RequestFailure> = fc.oneof(
  record({ code: fc.constantFrom("quorum", "overloaded", "operation-reused") }),
  record({ code: fc.constantFrom("not-ready", "storage"), isFinal: maybe(fc.constant(true as const)) }),
  record({ code: fc.constant("too-old"), generation: maybe(fc.nat()) }),
  record({
    code: fc.constant("too-many-siblings"),
    siblings: fc.nat(4_096),
    isFinal: maybe(fc.constant(true as const)),
    isInDoubt: maybe(fc.constant(true as const)),
  }),
  record({ code: fc.constant("lent"), dot: record({ actor, counter: fc.integer({ min: 1 }) }) }),
  record({
    code: fc.constant("denied"),
    why: fc.constantFrom("rights", "value-bytes", "clock-entries", "claim"),
    dot: maybe(record({ actor, counter: fc.integer({ min: 1 }) })),
    issues: maybe(fc.string()),
  }),
);

const ages = fc.array(record({ operation: operationId, ageMs: fc.nat() }), {
  minLength: 1,
  maxLength: 3,
});
const reportWithAges = fc.tuple(report, ages).map(([plain, ages]) => ({ ...plain, ages }));

const clientResult: fc.Arbitrary<ClientResult> = fc.oneof(
  record({ outcome: fc.constant("got"), set: dvvSet, first: nodeId, report: fc.oneof(report, reportWithAges) }),
  record({ outcome: fc.constant("put"), clock, siblings: fc.nat(4_096), report }),
  record({ outcome: fc.constant("failed"), failure, report: maybe(report) }),
);

const header = { request: uint, ring: uint32 };
const timed = { ...header, ttlMs: uint, key };
const hops = fc.nat(255);
const address = fc.string({ maxLength: 40 });

const digest = fc.integer({ min: 0, max: 2 ** 52 - 1 });
const places = ascending(fc.nat(63));
const treeIndex = fc.nat(4_096 * 64 - 1);
const byIndex = <T extends { readonly index: number }>(one: fc.Arbitrary<T>): fc.Arbitrary<T[]> =>
  fc
    .uniqueArray(one, { maxLength: 8, selector: ({ index }) => index })
    .map((some) => some.sort((a, b) => a.index - b.index));
const histogram: fc.Arbitrary<HistogramData> = record({
  sum: uint,
  max: uint32,
  buckets: fc
    .uniqueArray(record({ bucket: fc.nat(BUCKETS_MAX - 1), count: fromOne }), {
      maxLength: 6,
      selector: ({ bucket }) => bucket,
    })
    .map((buckets) => buckets.sort((a, b) => a.bucket - b.bucket)),
});
function counts<Name extends string>(names: readonly Name[]): fc.Arbitrary<Record<Name, number>> {
  return fc
    .array(uint, { minLength: names.length, maxLength: names.length })
    .map((list) => Object.fromEntries(names.map((name, i) => [name, list[i]!])) as Record<Name, number>);
}
const operations: fc.Arbitrary<OperationStatistics> = record({
  answered: uint,
  failed: counts(FAILURE_CODES),
  timedOut: uint,
  latencyMicros: histogram,
  recentMicros: histogram,
});
const statistics: fc.Arbitrary<StatisticsSnapshot> = record({
  upMs: uint,
  gets: operations,
  puts: operations,
  versionsSeen: fc.array(uint, { minLength: VERSIONS_SEEN, maxLength: VERSIONS_SEEN }),
  counts: counts(COUNTED),
  minutes: fc.array(record({ requests: uint, answered: uint, served: uint }), { maxLength: 4 }),
  minutesMs: uint,
});

type OfKind<Kind extends Message["kind"]> = Extract<Message, { kind: Kind }>;
type Body<Kind extends Message["kind"]> = Omit<OfKind<Kind>, "kind">;

const versions: fc.Arbitrary<Body<"gossip-versions">> = record({
  members: sortedBy(({ node }) => node, record({ node: nodeId, incarnation: fromOne, version: fromOne })),
  claims: maybe(uint32),
  buckets: maybe(uint32),
});
const newsOf = (fixed: ClusterParameters) => ({
  parameters: fc.constant(fixed),
  members: members(fixed),
  claims: maybe(claims(fixed)),
  buckets: maybe(buckets(fixed.n)),
  state: clusterState,
});
const refused = { outcome: fc.constant("refused" as const), records: fc.constant([]), next: fc.constant(undefined) };

const livenessEntry = record({ node: nodeId, version: uint, epoch: uint });

const windowBounds = record({
  id: uint,
  after: maybe(key),
  reverse: fc.boolean(),
  limit: maybe(fc.integer({ min: 1 })),
  until: maybe(key),
});

/** The fields of each kind of message, other than `kind`. The compiler reports a missing kind. */
const bodies: { readonly [Kind in Message["kind"]]: fc.Arbitrary<Body<Kind>> } = {
  ping: record({ sequence: uint, epoch: uint }),
  pong: record({ sequence: uint, epoch: uint }),
  probe: record({ sequence: uint, target: nodeId }),
  "probe-reply": record({ sequence: uint, target: nodeId, alive: fc.boolean() }),
  "gossip-digest": record({ ring: maybe(uint32) }),
  "gossip-versions": versions,
  "gossip-entry": parameters.chain((fixed) =>
    record({ parameters: fc.constant(fixed), members: members(fixed), known: versions }),
  ),
  "load-news": record({
    entries: sortedBy(
      ({ node }) => node,
      record({
        node: nodeId,
        stamp: fromOne,
        level: fc.nat(LOAD_LEVEL_MAX),
        slow: sortedBy((node) => node, nodeId, SLOW_NAMED_MAX),
      }),
      4,
    ),
  }),
  "gossip-news": parameters.chain((fixed) =>
    record({
      ...newsOf(fixed),
      wanted: sortedBy((node) => node, nodeId, 5),
      wantsClaims: fc.boolean(),
      wantsBuckets: fc.boolean(),
    }),
  ),
  "light-hello": record({}),
  liveness: record({ entries: fc.array(livenessEntry, { maxLength: 4 }), digest: maybe(uint32) }),
  routed: record({
    to: nodeId,
    epoch: uint,
    sender: livenessEntry,
    relays: fc.array(nodeId, { maxLength: 4 }),
    lane: fc.constantFrom("foreground", "background"),
    message: fc
      .constant(undefined)
      .chain((): fc.Arbitrary<Message> => message)
      .filter((inner) => isRoutable(inner)),
  }),
  unlink: record({}),
  "still-working": record({}),
  purge: record({ since: fc.nat() }),
  "follow-end": record({ id: uint }),
  "access-message": record({ text: fc.string() }),
  "view-request": record({ request: uint, digest: maybe(uint32), known: maybe(versions) }),
  "view-reply": fc.oneof(
    record({
      request: uint,
      digest: uint32,
      outcome: fc.constantFrom("same", "differs", "busy", "unknown"),
      news: fc.constant(undefined),
    }),
    parameters.chain((fixed) =>
      record({ request: uint, digest: uint32, outcome: fc.constant("news"), news: record(newsOf(fixed)) }),
    ),
  ),
  "replica-put": record({
    ...timed,
    purpose: fc.constantFrom("write", "repair", "hint", "transfer"),
    set: dvvSet,
    hintFor: maybe(nodeId),
    durability: fc.oneof(durability, fc.constant("soon")),
  }).map((message) => (message.purpose === "write" ? message : { ...message, durability: "strict" as const })),
  "replica-put-reply": record({
    ...header,
    outcome: fc.constantFrom("stored", "early", "hinted", "refused"),
    owner: fc.boolean(),
    durability,
    counted: nodeIds,
  }).chain((plain) =>
    maybe(lackOfRoom).map((noRoom) => (noRoom && plain.outcome === "refused" ? { ...plain, noRoom } : plain)),
  ),
  "replica-get": record({ ...timed, counts: fc.boolean(), has: maybe(fc.integer({ min: 1, max: 2 ** 52 - 1 })) }),
  "replica-get-reply": fc.oneof(
    record({ ...header, outcome: fc.constant("found"), owner: fc.boolean(), counted: nodeIds, set: dvvSet, ages }),
    record({ ...header, outcome: fc.constant("found"), owner: fc.boolean(), counted: nodeIds, set: dvvSet }),
    record({
      ...header,
      outcome: fc.constantFrom("missing", "failed", "moved", "same"),
      owner: fc.boolean(),
      counted: nodeIds,
      set: fc.constant(undefined),
    }),
  ),
  "coordinate-get": record({ ...timed, hops, r: quorum, pr: ownersQuorum }),
  "coordinate-put": record({ ...timed, hops, write: clientWrite }),
  "coordinate-reply": record({ ...header, result: clientResult }),
  "transfer-request": record({
    request: uint,
    partition: fc.nat(4_095),
    after: address,
    bytesMax: fc.integer({ min: 1, max: 16 * 1_048_576 }),
  }),
  "transfer-page": fc.oneof(
    record({
      request: uint,
      partition: fc.nat(4_095),
      outcome: fc.constant("page"),
      records: fc.array(record({ key, set: dvvSet }), { maxLength: 4 }),
      next: maybe(address),
    }),
    record({ request: uint, partition: fc.nat(4_095), ...refused }),
  ),
  "release-request": record({ request: uint, claims: fc.nat(0xffff_ffff), partitions }),
  "release-reply": record({ request: uint, partitions }),
  "known-request": record({
    request: uint,
    incarnation: fc.integer({ min: 1, max: 2 ** 40 }),
    version: fc.integer({ min: 1, max: 2 ** 40 }),
  }),
  "known-reply": record({ request: uint, known: fc.boolean(), unopened: partitions }),
  "reap-watch-request": record({
    request: uint,
    members: digest,
    records: fc.array(record({ key, digest }), { maxLength: 5 }),
  }),
  "reap-watch-reply": record({
    request: uint,
    watch: fc.constantFrom("", "0123456789abcdef"),
    isNotReaping: maybe(fc.constant(true as const)),
    quiet: places,
  }),
  "reap-proof-request": record({ request: uint, watch: fc.constantFrom("", "0123456789abcdef") }),
  "reap-proof-reply": record({ request: uint, quiet: places }),
  "reap-drop": record({
    watch: fc.constantFrom("", "0123456789abcdef"),
    records: fc.array(record({ key, digest }), { maxLength: 5 }),
  }),
  "tree-request": record({
    request: uint,
    level: fc.constant(2),
    nodes: byIndex(record({ index: treeIndex, digest })),
  }),
  "tree-reply": record({
    request: uint,
    level: fc.constant(2),
    refused: partitions,
    differing: byIndex(record({ index: treeIndex, children: fc.array(digest, { minLength: 8, maxLength: 8 }) })),
  }),
  "leaf-request": record({ request: uint, leaf: fc.nat(LEAVES_MAX - 1), after: address }),
  "leaf-reply": fc.oneof(
    record({
      request: uint,
      outcome: fc.constant("listed"),
      records: fc.array(record({ key, digest }), { maxLength: 4 }),
      next: maybe(address),
    }),
    record({ request: uint, ...refused }),
  ),
  "fetch-request": record({
    request: uint,
    keys: fc.array(key, { maxLength: 4 }),
    known: maybe(record({ salt: hex(16), hashes: fc.array(hex(16), { maxLength: 4 }) })),
  }),
  "fetch-reply": record({
    request: uint,
    records: fc.array(record({ key, set: dvvSet }), { maxLength: 4 }),
    answered: fc.nat(64),
  }),
  "sync-request": record({
    request: uint,
    begun: uint,
    witnessed: fc.option(record({ from: uint, to: uint }), { nil: undefined }),
    keys: fc.array(key, { maxLength: 3 }),
  }),
  "sync-reply": record({
    request: uint,
    begun: uint,
    remembers: fc.boolean(),
    sets: fc.array(dvvSet, { maxLength: 3 }),
  }),
  "hint-offer": record({ request: uint, ring: fc.nat(), ttlMs: fc.nat(), key, salt: nodeId, hash: nodeId }),
  "copy-compare": record({ request: uint, total: fc.nat(), isNews: fc.boolean() }),
  "copy-roots": record({
    request: uint,
    roots: maybe(fc.array(fc.nat())),
    budget: fc.constantFrom("whole", "share", "exceeded"),
    members: fc.nat(),
  }),
  "copy-news": record({ key, set: maybe(dvvSet) }),
  farewell: record({ total: fc.nat(), at: maybe(uint) }),
  "sizes-request": record({ request: uint, partitions }),
  "sizes-reply": record({
    request: uint,
    sizes: partitions.chain((told) =>
      fc.tuple(
        ...told.map((partition) =>
          record({ partition: fc.constant(partition), keys: uint, bytes: uint, servedPerMinute: uint }),
        ),
      ),
    ),
  }),
  "recent-request": fc.oneof(
    record({ request: uint, log: fc.constant(undefined), since: fc.constant([]) }),
    record({ request: uint, log: logId, since }),
  ),
  "recent-reply": record({
    request: uint,
    log: logId,
    uncovered: partitions,
    changes: fc.array(record({ key, digest: digest.map((some) => some || 1) }), { maxLength: 4 }),
    upTo: uint,
    more: fc.boolean(),
  }),
  "archive-request": record({
    ...header,
    partition: fc.nat(4_095),
    store: fc.constantFrom("hints", "records", "history"),
    prefix: fc.constantFrom("", "carts/", "ä/"),
    moment: uint,
    after: address,
    through: maybe(address),
    bytesMax: fc.integer({ min: 1, max: 16 * 1_048_576 }),
    known: fc.array(record({ key, digest }), { maxLength: 4 }),
  }),
  "archive-page": record({
    ...header,
    outcome: fc.constantFrom("page", "refused"),
    counted: nodeIds,
    records: fc.array(record({ key, set: dvvSet }), { maxLength: 4 }),
    damaged: fc.nat(256),
    next: maybe(address),
    coveredFrom: uint,
  }),
  "follow-request": record({
    isOneKey: fc.boolean(),
    request: uint,
    prefix: fc.constantFrom("", "carts/", "ä/"),
    after: address,
    since: maybe(record({ log: logId, position: uint })),
    window: windowBounds,
    omitsDeleted: maybe(fc.boolean()),
    keys: maybe(fc.array(key, { maxLength: 3 })),
    known: maybe(
      record({ ranges: fc.array(record({ key, digest: fc.nat() }), { maxLength: 3 }), isAll: fc.boolean() }),
    ),
  }),
  "follow-page": record({
    request: uint,
    outcome: fc.constantFrom("page", "restart", "refused"),
    records: fc.array(record({ key, set: dvvSet }), { maxLength: 4 }),
    next: maybe(address),
    serves: partitions,
    log: logId,
    upTo: uint,
    until: maybe(key),
    unreached: nodeIds,
    isFull: fc.boolean(),
    same: maybe(fc.array(uint, { maxLength: 3 })),
    omittedUntil: maybe(uint),
  }),
  "follow-renew": record({
    request: uint,
    leases: fc.array(
      record({ prefix: key, isOneKey: fc.boolean(), window: windowBounds, log: logId, position: uint }),
      { maxLength: 3 },
    ),
    values: partitions,
  }),
  "follow-renewed": record({
    request: uint,
    changes: fc.array(record({ key, digest: fc.nat() }), { maxLength: 3 }),
    stale: fc.array(uint, { maxLength: 3 }),
    serves: partitions,
    upTo: uint,
  }),
  "follow-version": record({ key, clock }),
  "follow-news": record({
    key,
    set: dvvSet,
    omitted: maybe(record({ at: uint, checksum: fc.nat() })),
  }),
  "channel-message": record({
    author: nodeId,
    stream: uint,
    sequence: uint,
    to: maybe(nodeIds),
    covered: nodeIds,
    channel: key,
    text: fc.json({ maxDepth: 1 }),
  }),
  "table-message": record({ topic: fc.constantFrom(...TABLE_TOPICS), text: fc.json({ maxDepth: 1 }) }),
  "statistics-request": record({ request: uint }),
  "statistics-reply": record({ request: uint, statistics }),
};

export const messageOfKind = Object.fromEntries(
  Object.entries(bodies).map(([kind, body]) => [kind, body.map((fields) => ({ kind, ...fields }))]),
) as unknown as { readonly [Kind in Message["kind"]]: fc.Arbitrary<OfKind<Kind>> };

export const message: fc.Arbitrary<Message> = fc.oneof(...Object.values(messageOfKind));

/** `original` after one to four changes: a bit flipped, a byte replaced or inserted, or the end cut off. */
export function mutated(original: Uint8Array): fc.Arbitrary<Uint8Array> {
  const change = record({ at: fc.nat(), how: fc.constantFrom("flip", "set", "cut", "insert"), byte: fc.nat(255) });
  return fc.array(change, { minLength: 1, maxLength: 4 }).map((changes) => {
    let bytes = Array.from(original);
    for (const { at, how, byte } of changes) {
      const place = bytes.length === 0 ? 0 : at % bytes.length;
      if (how === "flip" && bytes.length > 0) bytes[place]! ^= 1 << (byte & 7);
      else if (how === "set" && bytes.length > 0) bytes[place] = byte;
      else if (how === "cut") bytes = bytes.slice(0, place);
      else bytes.splice(place, 0, byte);
    }
    return Uint8Array.from(bytes);
  });
}
