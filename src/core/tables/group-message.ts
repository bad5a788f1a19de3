/**
 * The messages between the nodes of a group, and the validators for all JSON that comes from peers or from disk.
 *
 * The wire names cannot change. README.md maps them to Raft's terms.
 */

import type { Millis, NodeId, RequestId } from "../dynamo/protocol/identifiers.ts";
import { MEMBERS_MAX } from "../dynamo/protocol/identifiers.ts";
import type { TableTopic } from "../dynamo/protocol/message.ts";
import { type Shape, fitting, integer, list, node, object, oneOf, only, or, text } from "../dynamo/protocol/shapes.ts";
import { type Entry, INVALID, type LogPosition, type Outcome, type Page, type Row } from "./rows/entry.ts";
import { ERA } from "./raft/era.ts";
import type { History, TermStart } from "./raft/term-history.ts";
import { PARTITIONS_MAX, type PartitionStep, SPLIT_DEFAULTS } from "./partitions/partition-request.ts";
import type { Configuration } from "./raft/quorum.ts";
import {
  ATTRIBUTES_MAX,
  BATCH_ITEMS_MAX,
  CAPACITY_SECONDS_MAX,
  CAPACITY_UNITS_MAX,
  DYNAMODB_BYTES_MAX,
  HISTORY_KEEP_MS,
  INDEXES_MAX,
  ITEM_DEPTH_MAX,
  type IndexSettings,
  type Item,
  type Json,
  type KeyPart,
  type LeftItem,
  MARK_LENGTH_MAX,
  PAGE_ITEMS_MAX,
  ROW_LENGTH_MAX,
  TABLE_NAME,
  TRANSACTION_ITEMS_MAX,
  type TableRequest,
  type TableDenial,
  type TableFailure,
  type TableResult,
  type TableSettings,
  type TableVotes,
} from "./table-request.ts";

/** A configuration, with the index of the log entry that introduced it. */
export interface IndexedConfiguration extends Configuration {
  readonly index: number;
}

/** The follower's side of two logs that diverged after the index `agreed`; see `divergence.ts`. */
export interface Branch {
  readonly agreed: number;
  /** How many items the follower's branch has changed since then. */
  readonly items: number;
  /** The wall-clock time at which the branch began. */
  readonly wall: Millis;
  readonly isDoubtful: boolean;
}

/** What a leader adds to its `append` for a log replica; see `raft/log-replica-feed.ts`. */
export interface LogOrders {
  /** Every full voter has flushed the entries up to this index, so the log replica may drop them. */
  readonly floor: number;
  /** The entries must be taken even beyond the bound, because a change of voters or of the leader waits for them. */
  readonly isUrgent?: boolean | undefined;
  /** Tells a node whose log lacks the committed position `before` to begin a log there, with this configuration. */
  readonly seats?: IndexedConfiguration | undefined;
}

/** A log replica has the entries after the index `base`. `isFull` means that it has reached its bound. */
export interface LogReport {
  readonly base: number;
  readonly isFull: boolean;
}

export type Body =
  /**
   * RequestVote. `isTrial` marks a pre-vote: "would you vote for me in the next term?" `insists` means that the current
   * leader answers pings but not requests.
   */
  | { readonly type: "vote"; readonly last: LogPosition; readonly isTrial: boolean; readonly insists: boolean }
  | {
      readonly type: "vote-reply";
      readonly isTrial: boolean;
      readonly isGranted: boolean;
      readonly hasLeader: boolean;
      /** The time since the voter last acknowledged a leader, capped at LONG_AGO_MS. */
      readonly quietMs: Millis;
    }
  /**
   * AppendEntries. Without entries it is a heartbeat. `before` is the previous log position, `committed` the leader's
   * commit index, and `clock` the time by which the leader expires items.
   */
  | {
      readonly type: "append";
      readonly round: number;
      readonly before: LogPosition;
      readonly entries: readonly Entry[];
      readonly committed: number;
      readonly clock: Millis;
      /** The leader's term history. It is sent until the follower has accepted it on this link. */
      readonly history?: History | undefined;
      readonly orders?: LogOrders | undefined;
      /** The digest of the leader's rows at `committed`; see `raft/row-comparison.ts`. */
      readonly digest?: number | undefined;
      /** A majority agrees on other rows than the receiver's. */
      readonly isOutvoted?: boolean | undefined;
    }
  /**
   * InstallSnapshot: one page of the state after the entry `at`. Together, the pages also carry the log entries after
   * `base`, up to `at`.
   */
  | {
      readonly type: "copy";
      readonly round: number;
      readonly at: LogPosition;
      readonly base: LogPosition;
      readonly seats: IndexedConfiguration;
      readonly page: Page;
      readonly number: number;
      readonly count: number;
      readonly history?: History | undefined;
      /** The receiver is a log replica, which gets entries meanwhile. The reply is "copying". */
      readonly isBackfill?: boolean | undefined;
    }
  | {
      readonly type: "append-reply";
      readonly round: number;
      /**
       * - `has`: the follower's log matches up to the index `upTo` and is flushed.
       * - `differs`: the consistency check failed; resend from the entry after `upTo`.
       * - `empty`: the follower needs a snapshot, starting at page `upTo`.
       * - `doubtful`: the follower does not trust its disk, so it cannot vote or acknowledge.
       * - `diverged`: the follower has items from another `branch`.
       * - `copying`: a log replica has `upTo` pages of its snapshot.
       */
      readonly state: "has" | "differs" | "empty" | "doubtful" | "diverged" | "copying";
      /** Present if the follower is a log replica. */
      readonly logOnly?: LogReport | undefined;
      /** The follower's digest minus the leader's, if both were at the same index. */
      readonly difference?: number | undefined;
      readonly branch?: Branch | undefined;
      readonly upTo: number;
      readonly mayLead: boolean;
      readonly wall: Millis;
    }
  /** TimeoutNow (Raft thesis, 3.10). The leader has given up its lease; the receiver campaigns immediately. */
  | { readonly type: "stand" }
  /** The receiver is neither a voter nor a learner as of the committed entry `at`, and may drop its rows. */
  | {
      readonly type: "dismiss";
      readonly at: LogPosition;
      readonly lastIndex: number;
      readonly seats: IndexedConfiguration;
      readonly history?: History | undefined;
    }
  /** The sender's status. `isHolding` means that the sender has rows or does not trust its disk. */
  | {
      readonly type: "news";
      readonly leads: boolean;
      readonly isHolding: boolean;
      readonly seats: IndexedConfiguration;
      /** The last terms of the sender's log, and its commit index. */
      readonly history?: History | undefined;
      readonly committed?: number | undefined;
      /** The history of the previous era that this era continues. */
      readonly origin?: History | undefined;
      /** The sender has given up its own branch in favour of the receiver's. */
      readonly concedes?: boolean | undefined;
      /** Sent only by a leader: the index of its latest configuration, committed or not, and its `tableVotes`. */
      readonly seatsIndex?: number | undefined;
      readonly rule?: TableVotes | undefined;
      /** Sent only by the leader of group 0: the version of the catalog of partitions. */
      readonly catalog?: number | undefined;
      /** Sent only by a leader: the voters that are log replicas, if there are any. */
      readonly logReplicas?: readonly NodeId[] | undefined;
      /** Sent only by a leader: the voting servers that are reachable but take no entries, if any. */
      readonly stalled?: readonly NodeId[] | undefined;
      /** The sender's `tableBytesMax`, or 0 if it never keeps the rows. */
      readonly bytesMax?: number | undefined;
    }
  | {
      readonly type: "request";
      readonly request: RequestId;
      readonly ask: TableRequest;
      readonly ttlMs: Millis;
      readonly hops: number;
    }
  | { readonly type: "reply"; readonly request: RequestId; readonly result: TableResult }
  /** Asks for a promise that only the sender may bootstrap the group; see `bootstrap.ts`. */
  | { readonly type: "found" }
  /** Also sent without a request, to pass a promise on to other members. */
  | { readonly type: "found-reply"; readonly promised: NodeId }
  /** Asks for the state of the receiver's log, to plan a recovery; see `recovery.ts`. */
  | { readonly type: "survey"; readonly request: RequestId }
  | {
      readonly type: "survey-reply";
      readonly request: RequestId;
      readonly leads: boolean;
      readonly isDoubtful: boolean;
      /** Whether the sender has served as the leader in its current term. */
      readonly hasServed: boolean;
      /** The sender's last log position; absent if it has no rows. `wall` is from the last committed entry. */
      readonly last?: (LogPosition & { readonly wall: Millis }) | undefined;
      /** The position after which a log replica has entries. */
      readonly logBase?: LogPosition | undefined;
      /** The sender has no replica any more, and votes only for a log that has reached this position. */
      readonly dismissedAt?: LogPosition | undefined;
      /** `seats` lists the sender, but it cannot win under the older configuration in its own log. */
      readonly isOutsider?: boolean | undefined;
      readonly seats: IndexedConfiguration;
      readonly promised?: NodeId | undefined;
    };

export interface Envelope {
  /** 0, or the number of a partition's group. */
  readonly group: number;
  readonly era: string;
  readonly term: number;
  /**
   * The receiver's incarnation as far as the sender knows. If it is later than the receiver's own, the receiver's disk
   * was rolled back.
   */
  readonly incarnation: number;
  /** The sender asks not to be made a voter. */
  readonly isSpare?: boolean | undefined;
  /** The sender is a spare that has no rows and wants none, but offers to vote as a log replica. */
  readonly isLogOnly?: boolean | undefined;
  /** The sender does not trust its disk, so its vote does not count at present. */
  readonly isSuspended?: boolean | undefined;
}

export type GroupMessage = Body & Envelope;
export type MessageOf<Type extends Body["type"]> = Extract<GroupMessage, { type: Type }>;

const TEXT_MAX = ROW_LENGTH_MAX;
const LIST_MAX = 2 ** 16;

const maybe = <T>(shape: Shape<T>): Shape<T | undefined> => or(undefined, shape);
export const count = integer(0);
export const flag = oneOf(true, false);
export const anyText = text(0, TEXT_MAX);
const finite = only<number>(Number.isFinite);
const tableName = text(1, 64, TABLE_NAME);
const operation = text(32, 32);
const keyPart = only<KeyPart>((given) => typeof given === "string" || Number.isFinite(given));

function isJson(given: unknown, depth: number): boolean {
  if (typeof given !== "object" || given === null)
    return given === null || typeof given === "string" || typeof given === "boolean" || Number.isFinite(given);
  return depth > 0 && Object.values(given).every((each) => isJson(each, depth - 1));
}
const isItem = (given: unknown, depth = ITEM_DEPTH_MAX): given is Item =>
  typeof given === "object" && given !== null && !Array.isArray(given) && isJson(given, depth);
const json = only<Json>((given) => isJson(given, ITEM_DEPTH_MAX));
const record = only<object>((given) => typeof given === "object" && given !== null && !Array.isArray(given));
export const item = only<Item>(isItem);
/** Also accepts typed items. DynamoDB's JSON takes two levels for each of an item's, and one more for a set. */
export const deepItem = only<Item>((given) => isItem(given, 2 * ITEM_DEPTH_MAX + 2));

function tuple<T>(...parts: readonly Shape<unknown>[]): Shape<T> {
  const whole = only<unknown[]>((given) => Array.isArray(given) && given.length === parts.length);
  return (given, path) => whole(given, path).map((each, i) => parts[i]!(each, path)) as T;
}

/** Validates a tagged union, whose variant is chosen by the field `tag`. */
function union<T>(tag: string, kinds: Readonly<Record<string, Parameters<typeof object>[0]>>): Shape<T> {
  const name = oneOf(...Object.keys(kinds));
  const head = object({ [tag]: name });
  const shapes = new Map(Object.entries(kinds).map(([kind, fields]) => [kind, object({ [tag]: name, ...fields })]));
  return (given, path) => shapes.get(head(given, path)[tag]!)!(given, path) as T;
}

export const era = text(0, 128, ERA);
export const logPosition = object({ index: count, term: count });
export const history: Shape<History> = object({
  from: count,
  starts: list(LIST_MAX, tuple<TermStart>(count, count, finite)),
});
export const origin = object({ era, history });
const rule = oneOf("servers", "shared");
const seatList = list(MEMBERS_MAX, object({ node, votes: integer(1, 2) }));
const seatSets = { now: seatList, old: maybe(seatList), reserved: maybe(list(MEMBERS_MAX, node)) };
export const knownSeats = object({ ...seatSets, index: count });
/** A server that is down before it has got its vote is missing with 0 votes. */
const missing = list(MEMBERS_MAX, object({ node, votes: integer(0, 2) }));
const voteCount = { needed: count, reached: seatList, missing };

const budget = object({ table: text(1, 256), index: maybe(text(1, 255)), kind: oneOf("reads", "writes") });
const rate = only<number>((given) => Number.isFinite(given) && Number(given) > 0);
const capacityUnits = object({
  reads: integer(1, CAPACITY_UNITS_MAX),
  writes: integer(1, CAPACITY_UNITS_MAX),
  mode: maybe(oneOf("provisioned", "on-demand")),
  burstSeconds: maybe(integer(1, CAPACITY_SECONDS_MAX)),
  growthSeconds: maybe(integer(1, CAPACITY_SECONDS_MAX)),
  allocation: maybe(oneOf("global", "per-partition")),
});
export const capacity: Shape<TableSettings["capacity"]> = (given, path) =>
  given === "on-demand" || given === "unlimited" ? given : capacityUnits(given, path);

const denial = union<TableDenial>("why", {
  rights: { action: oneOf("read-table", "write-table"), target: anyText },
  "value-bytes": { bytes: count },
  "members-only": {},
  claim: {},
  invalid: { target: anyText, issues: anyText },
  unchecked: { target: anyText },
});
const failure = union<TableFailure>("code", {
  "no-majority": {
    mayTakeEffect: flag,
    hasTables: flag,
    countedBy: maybe(node),
    failedDisk: maybe(object({ node, isFull: flag })),
    ...voteCount,
  },
  invalid: { fault: anyText, isReused: maybe(flag) },
  forgotten: { mayTakeEffect: flag, index: count },
  elsewhere: { mayTakeEffect: flag },
  throttled: { mayTakeEffect: flag, budget, rate, retryAfterMs: finite },
  denied: { mayTakeEffect: flag, denial },
  "no-table": { table: tableName, isTyped: maybe(flag) },
  full: { bytesMax: maybe(count) },
  overloaded: {},
  "changes-gone": {},
  "not-ready": {},
});

const rows = list(LIST_MAX, tuple<Row>(anyText, or(null, anyText), count, finite));
const outcomes = list(LIST_MAX, tuple<Outcome>(operation, count, integer(INVALID)));
const stateFields = { rows, outcomes, digests: maybe(list(LIST_MAX, count)) };
export const entry: Shape<Entry> = object({
  term: count,
  wall: finite,
  rows,
  seats: maybe(object(seatSets)),
  checkpoint: maybe(object({ at: logPosition, seats: object({ ...seatSets, index: count }), ...stateFields })),
  operation: maybe(operation),
  digest: maybe(count),
  failed: maybe(count),
  failure: maybe(failure),
});
const entries = list(LIST_MAX, entry);
export const page: Shape<Page> = object({ ...stateFields, entries });

const attribute = text(1, 256);
const keyType = oneOf("string", "number", "mixed");
const keyTypeFields = { partitionType: maybe(keyType), sortType: maybe(keyType) };
export const keyTypes = object(keyTypeFields);
const namedIndexes = list(
  INDEXES_MAX,
  tuple<[string, IndexSettings]>(tableName, object({ partition: attribute, sort: maybe(attribute) })),
);
export const indexes: Shape<Record<string, IndexSettings>> = (given, path) =>
  Object.fromEntries(namedIndexes(Object.entries(record(given, path)), path));
const splitting = object({
  splitAtBytes: maybe(integer(1, SPLIT_DEFAULTS.splitAtBytes)),
  splitAtWrites: maybe(integer(1)),
  max: maybe(integer(1, PARTITIONS_MAX)),
});
export const retention = object({ keepMs: integer(HISTORY_KEEP_MS.min, HISTORY_KEEP_MS.max) });
export const settings: Shape<TableSettings> = object({
  partition: attribute,
  sort: maybe(attribute),
  expires: maybe(attribute),
  partitions: maybe((given, path) => (given === "auto" ? given : splitting(given, path))),
  ...keyTypeFields,
  indexes: maybe(indexes),
  capacity: maybe(capacity),
  history: maybe((given, path) => (given === "off" ? given : retention(given, path))),
});
const partitioned = object({ partitioned: maybe(settings) });
/** A table's settings row; see `define.ts`. */
export const storedSettings: Shape<TableSettings> = (given, path) =>
  partitioned(given, path).partitioned ?? settings(given, path);
export const leftItem: Shape<LeftItem> = object({
  era,
  // A log replica hands in a typed table's name with the prefix that it has in addresses.
  table: text(0, 256),
  typed: maybe(flag),
  key: list(2, keyPart),
  version: count,
  item: or(null, deepItem),
  halfApplied: maybe(flag),
});
export const leftItems = list(LIST_MAX, leftItem);

const tests = list(
  ATTRIBUTES_MAX,
  object({
    attribute: anyText,
    is: maybe(json),
    not: maybe(json),
    atLeast: maybe(keyPart),
    atMost: maybe(keyPart),
    exists: maybe(flag),
  }),
);
const amounts = only<Record<string, number>>((given) => isItem(given) && Object.values(given).every(Number.isFinite));
const mark = only<string>(
  (given) => typeof given === "string" && given.length <= MARK_LENGTH_MAX && /^[ \n\r\t]*$/.test(given),
);
const write = object({
  table: tableName,
  kind: oneOf("put", "update", "delete", "check"),
  item,
  change: maybe(object({ set: maybe(item), add: maybe(amounts), remove: maybe(list(ATTRIBUTES_MAX, anyText)) })),
  condition: maybe((given, path) => (given === "absent" || given === "present" ? given : tests(given, path))),
  version: maybe(count),
  readVersion: maybe(count),
  mark: maybe(mark),
});
const planFields = {
  ...voteCount,
  isNeeded: flag,
  logReplicas: maybe(list(MEMBERS_MAX, node)),
  era,
  source: node,
  lastIndex: count,
  lastWallMs: finite,
  isLastLeader: flag,
  isDoubtful: flag,
};
const plan = object({ ...planFields, groups: maybe(list(LIST_MAX, object({ ...planFields, group: count }))) });

// An item has no limit on its number of attributes other than the size of the request.
const writer = maybe(
  object({
    person: anyText,
    role: anyText,
    scopes: list(Infinity, anyText),
    checked: list(BATCH_ITEMS_MAX, tableName),
  }),
);
const guards = maybe(list(BATCH_ITEMS_MAX, or(null, list(TEXT_MAX, anyText))));

const dynamoDbBody = text(0, DYNAMODB_BYTES_MAX);
const dynamoDbCall = { action: text(1, 64), body: dynamoDbBody, isMetered: maybe(flag) };

export const positions = list(BATCH_ITEMS_MAX, count);
const paging = {
  table: tableName,
  index: maybe(tableName),
  limit: integer(1, PAGE_ITEMS_MAX),
  after: maybe(anyText),
  isEventual: flag,
};

const archivedTable = object({
  name: text(1, 255),
  typed: flag,
  settings: anyText,
  heldTypes: maybe(list(2, keyType)),
});

export const partition = object({ group: count, from: text(0, 8), parent: count, bornAt: count, slot: count });
const shares = list(BATCH_ITEMS_MAX, object({ group: count, positions }));
export const transaction = object({ id: operation, shares, isRead: flag });
const loggedSteps = list(BATCH_ITEMS_MAX, object({ group: count, operation, index: count, isPrepare: flag }));
export const receipt = object({ addresses: list(BATCH_ITEMS_MAX, anyText), steps: loggedSteps });
const vote = object({ failed: maybe(count), refused: maybe(positions), failure: maybe(failure) });
const routing = object({
  route: maybe(
    object({
      to: text(1, 8),
      version: count,
      transaction: maybe(transaction),
      vote: maybe(vote),
      receipt: maybe(receipt),
      admitted: maybe(list(BATCH_ITEMS_MAX, tableName)),
      isFree: maybe(flag),
    }),
  ),
});
const partitionStep = union<PartitionStep>("type", {
  finish: { id: operation, commits: flag, receipt: maybe(anyText) },
  resolve: { id: operation, isForRead: maybe(flag) },
  release: { id: operation },
  report: {
    table: tableName,
    parent: count,
    order: anyText,
    children: list(LIST_MAX, partition),
    wanted: maybe(object({ group: count, max: count })),
  },
  retire: { group: count, era: maybe(era) },
  tick: { isAudit: maybe(flag), sought: maybe(loggedSteps) },
});

export const tableRequest: Shape<TableRequest> = (given, path) =>
  Object.assign(unroutedRequest(given, path), routing(given, path));

const unroutedRequest = union<TableRequest>("kind", {
  define: { table: tableName, settings, operation, since: maybe(count) },
  write: { writes: list(TRANSACTION_ITEMS_MAX, write), operation, since: maybe(count), guards, writer },
  batch: { writes: list(BATCH_ITEMS_MAX, write), operation, since: maybe(count), guards, writer },
  drop: { table: tableName, index: maybe(tableName), operation, since: maybe(count) },
  tables: { isEventual: flag },
  get: { keys: list(TRANSACTION_ITEMS_MAX, object({ table: tableName, key: item })), isEventual: flag, guards },
  query: {
    ...paging,
    isConfined: maybe(flag),
    partition: keyPart,
    from: maybe(keyPart),
    to: maybe(keyPart),
    isReverse: flag,
  },
  scan: paging,
  changes: { table: tableName, since: maybe(anyText) },
  "dynamodb-read": { ...dynamoDbCall, isEventual: flag, atLeast: count },
  "dynamodb-write": { ...dynamoDbCall, operation, since: count },
  export: { id: operation, from: maybe(count), group: maybe(count), prefixes: maybe(list(128, text(1, 512))) },
  "restore-tables": { tables: list(LIST_MAX, archivedTable), operation, since: count },
  "restore-items": {
    target: archivedTable,
    items: list(LIST_MAX, anyText),
    adds: flag,
    replaces: flag,
    operation,
    since: count,
  },
  stage: {
    step: oneOf("begin", "items", "finish", "abort"),
    number: count,
    job: text(64, 64),
    target: archivedTable,
    items: list(LIST_MAX, anyText),
    operation,
  },
  archive: { server: maybe(node), id: operation, job: maybe(anyText) },
  "left-behind": { after: maybe(anyText) },
  "hand-in": { items: leftItems },
  catalog: { isEventual: flag },
  partition: { step: partitionStep, operation, stamp: maybe(count) },
  draw: { budget, wanted: integer(1), returned: finite, borrowed: finite },
  "set-votes": { rule },
  resign: {},
  "plan-recovery": {},
  recover: { plan },
});

const found = { version: count, text: maybe(anyText) };
const items = list(LIST_MAX, object(found));
const report = object({
  by: node,
  group: maybe(count),
  era,
  term: count,
  index: count,
  proof: oneOf("log", "lease", "round", "copy"),
  votes: list(MEMBERS_MAX, node),
  heardAgoMs: maybe(finite),
  units: maybe(finite),
});
const result = union<TableResult>("outcome", {
  written: {
    failed: maybe(count),
    refused: maybe(positions),
    transaction: maybe(transaction),
    receipt: maybe(anyText),
    items,
    report,
  },
  read: {
    items,
    next: maybe(anyText),
    cursors: maybe(list(PAGE_ITEMS_MAX, anyText)),
    cursor: maybe(anyText),
    report,
  },
  tables: { tables: list(LIST_MAX, object({ name: anyText, typed: flag, settings: maybe(settings) })), report },
  changes: { changes: list(LIST_MAX, object({ ...found, key: item, cursor: anyText })), cursor: anyText },
  dynamodb: { isError: flag, body: maybe(dynamoDbBody), report },
  granted: { units: count, rate, retryAfterMs: finite },
  rows: {
    rows,
    next: maybe(count),
    snapshots: maybe(object({ id: operation, reports: list(LIST_MAX, report) })),
    report,
  },
  archive: { body: maybe(anyText) },
  plan: { plan },
  failed: { failure },
});

const BODIES: Readonly<Record<TableTopic, Parameters<typeof object>[0]>> = {
  vote: { last: logPosition, isTrial: flag, insists: flag },
  "vote-reply": { isTrial: flag, isGranted: flag, hasLeader: flag, quietMs: finite },
  append: {
    round: count,
    before: logPosition,
    entries,
    committed: count,
    clock: finite,
    history: maybe(history),
    orders: maybe(object({ floor: count, isUrgent: maybe(flag), seats: maybe(knownSeats) })),
    digest: maybe(count),
    isOutvoted: maybe(flag),
  },
  copy: {
    round: count,
    at: logPosition,
    base: logPosition,
    seats: knownSeats,
    page,
    number: count,
    count: integer(1, LIST_MAX),
    history: maybe(history),
    isBackfill: maybe(flag),
  },
  "append-reply": {
    round: count,
    state: oneOf("has", "differs", "empty", "doubtful", "diverged", "copying"),
    logOnly: maybe(object({ base: count, isFull: flag })),
    difference: maybe(count),
    branch: maybe(object({ agreed: count, items: count, wall: finite, isDoubtful: flag })),
    upTo: count,
    mayLead: flag,
    wall: finite,
  },
  stand: {},
  dismiss: { at: logPosition, lastIndex: count, seats: knownSeats, history: maybe(history) },
  news: {
    leads: flag,
    isHolding: flag,
    seats: knownSeats,
    history: maybe(history),
    committed: maybe(count),
    origin: maybe(history),
    concedes: maybe(flag),
    seatsIndex: maybe(count),
    rule: maybe(rule),
    catalog: maybe(count),
    logReplicas: maybe(list(MEMBERS_MAX, node)),
    bytesMax: maybe(count),
    stalled: maybe(list(MEMBERS_MAX, node)),
  },
  request: { request: count, ask: tableRequest, ttlMs: finite, hops: count },
  reply: { request: count, result },
  found: {},
  "found-reply": { promised: node },
  survey: { request: count },
  "survey-reply": {
    request: count,
    leads: flag,
    isDoubtful: flag,
    hasServed: flag,
    last: maybe(object({ index: count, term: count, wall: finite })),
    logBase: maybe(logPosition),
    dismissedAt: maybe(logPosition),
    isOutsider: maybe(flag),
    seats: knownSeats,
    promised: maybe(node),
  },
};
const envelope = {
  group: count,
  era,
  term: count,
  incarnation: count,
  isSpare: maybe(flag),
  isLogOnly: maybe(flag),
  isSuspended: maybe(flag),
};
const message = union<GroupMessage>(
  "type",
  Object.fromEntries(Object.entries(BODIES).map(([type, fields]) => [type, { ...envelope, ...fields }])),
);

/** Parses and validates JSON. Returns undefined if it is malformed or does not have this shape. */
export function parsed<T>(shape: Shape<T>, given: string | null | undefined): T | undefined {
  let value: unknown;
  try {
    value = JSON.parse(given ?? "");
  } catch {
    return undefined;
  }
  return fitting(shape, value);
}

export const parseMessage = (given: string): GroupMessage | undefined => parsed(message, given);
