/** The read server in isolation: node 1 sends node 2 pages of partition 0, and the test plays the disk. */

import { beforeEach, expect, test } from "vitest";
import {
  hintAddress,
  historyAddress,
  partitionOf,
  partitionRange,
  positionOf,
  recordAddress,
} from "../../dynamo/ring/address.ts";
import { PartitionReadServer } from "./partition-read-server.ts";
import { type DvvSet, EMPTY } from "../../dynamo/replica/dvvset.ts";
import type { ReadRecord } from "../../dynamo/protocol/effect.ts";
import type { Effect } from "../../protocol/effect.ts";
import type { Epoch, Key, Millis, NodeId, Partition } from "../../dynamo/protocol/identifiers.ts";
import { recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import type { ArchivePage, ArchiveRequest } from "../../dynamo/protocol/message.ts";
import { StubEnvironment, freshWrite, nodeNamed, viewOf } from "../../dynamo/testing/stub-environment.ts";

const PAGES_MAX = 64;
const PARTITIONS = 8;
const [SELF, OTHER, STRANGER] = [1, 2, 9].map(nodeNamed) as [NodeId, NodeId, NodeId];
const view = viewOf({ nodes: 3, n: 2, r: 1, w: 1, partitions: PARTITIONS });
const [ADA, BEN, CAT] = Array.from({ length: 200 }, (_, i) => `carts/${i}` as Key)
  .filter((key) => partitionOf(positionOf(key), PARTITIONS) === 0)
  .sort((a, b) => (positionOf(a) < positionOf(b) ? -1 : 1)) as [Key, Key, Key];
const at = (key: Key): string => recordAddress(key, positionOf(key));
const RANGE = partitionRange(0, PARTITIONS);

const entry = (address: string, record: DvvSet | "failed" | "damaged"): { address: string; record: ReadRecord } => ({
  address,
  record: typeof record === "string" ? record : { set: record, minted: undefined },
});

let env: StubEnvironment;
let source: PartitionReadServer;
let answers: Set<Partition>;
let outside: Set<Partition>;
let mayHaveHints: boolean;
let given: { readonly to: NodeId; readonly page: ArchivePage; readonly epoch: Epoch }[];

beforeEach(() => {
  env = new StubEnvironment(SELF, view);
  answers = new Set([0]);
  outside = new Set();
  mayHaveHints = true;
  given = [];
  const actions = {
    answersFor: (partition: Partition) => answers.has(partition),
    hasRecordsOutsideQuorum: (partition: Partition) => outside.has(partition),
    mayHaveHints: () => mayHaveHints,
    isLight: () => false,
    reply: (to: NodeId, page: ArchivePage, epoch: Epoch) => given.push({ to, page, epoch }),
  };
  source = new PartitionReadServer(env, { coveredFrom: () => 77 }, actions);
});

function ask(what: Partial<ArchiveRequest> = {}, from = OTHER): void {
  source.onRequest(from, {
    kind: "archive-request",
    request: 5,
    ring: env.ring?.digest ?? 0,
    partition: 0,
    store: "records",
    prefix: "",
    moment: 0,
    after: "",
    through: undefined,
    bytesMax: 1_000_000,
    known: [],
    ...what,
  });
}

const scans = () =>
  env.effects.splice(0).filter((effect): effect is Extract<Effect, { kind: "scan" }> => effect.kind === "scan");

/** Completes the single pending scan and returns the resulting page. */
function read(entries: readonly { address: string; record: ReadRecord }[], done = true): ArchivePage {
  const [scan, ...others] = scans();
  expect(others).toEqual([]);
  source.onScanned(scan!.ticket, entries, done);
  return given.at(-1)!.page;
}

test("a page has the partition's records, goes to the requester's epoch, and says where the next begins", () => {
  ask();
  expect(source.size).toBe(1);
  const [ada, ben] = [freshWrite(), freshWrite()];
  const page = read([entry(at(ADA), ada), entry(at(BEN), ben)], false);
  expect(page).toEqual({
    kind: "archive-page",
    request: 5,
    ring: env.ring!.digest,
    outcome: "page",
    counted: [],
    records: [
      { key: ADA, set: ada },
      { key: BEN, set: ben },
    ],
    damaged: 0,
    next: at(BEN),
    coveredFrom: 0,
  });
  expect([given[0]!.to, given[0]!.epoch, source.size]).toEqual([OTHER, env.epochOf(OTHER), 0]);
  ask({ after: at(BEN) });
  expect(read([entry(at(CAT), freshWrite())]).next).toBeUndefined();
});

test("a node without hints says so without a scan, unless the quorum may lack its records", () => {
  mayHaveHints = false;
  ask({ store: "hints" });
  outside.add(0);
  ask({ store: "hints" });
  expect(scans()).toEqual([]);
  expect(given.map(({ page }) => page)).toMatchObject([
    { outcome: "page", records: [], damaged: 0, next: undefined },
    { outcome: "refused" },
  ]);
});

test("a node with acknowledged records that the quorum may lack refuses to send its hints", () => {
  outside.add(0);
  ask({ store: "hints" });
  expect([given.map(({ page }) => page.outcome), scans()]).toEqual([["refused"], []]);
  outside.clear();
  ask({ store: "hints" });
  expect(read([]).outcome).toBe("page");
});

test("a scan covers the requested range and never leaves the partition", () => {
  const bounds = (what: Partial<ArchiveRequest>) => {
    ask(what);
    const [{ after, before }] = scans() as [Extract<Effect, { kind: "scan" }>];
    return { after, before };
  };
  expect(bounds({})).toEqual(RANGE);
  expect(bounds({ after: at(ADA) })).toEqual({ after: at(ADA), before: RANGE.before });
  const { after, before } = bounds({ after: at(ADA), through: at(BEN) });
  expect([after < at(BEN), at(BEN) < before, before <= at(CAT)]).toEqual([true, true, true]);
  expect(bounds({ partition: 0, after: "", through: "zzz" })).toEqual(RANGE);
  answers.add(1);
  expect(bounds({ partition: 1, after: at(ADA) })).toEqual(partitionRange(1, PARTITIONS));
});

test("a page is no larger than either the requester or this node allows", () => {
  const bytes = (bytesMax: number) => {
    ask({ bytesMax });
    return scans().map((scan) => scan.bytesMax);
  };
  const { transferPageBytesMax } = env.config;
  expect(bytes(10)).toEqual([10]);
  expect(bytes(transferPageBytesMax + 1)).toEqual([transferPageBytesMax]);
});

test("records come only from a node that serves reads throughout; hints and history from any member", () => {
  answers.clear();
  ask();
  expect(given.map(({ page }) => page.outcome)).toEqual(["refused"]);
  for (const store of ["hints", "history"] as const) {
    ask({ store });
    expect(read([]).outcome).toBe("page");
  }
  answers.add(0);
  ask();
  const [scan] = scans();
  answers.clear();
  source.onScanned(scan!.ticket, [entry(at(ADA), freshWrite())], true);
  expect(given.at(-1)!.page).toMatchObject({ outcome: "refused", records: [] });
});

test("a request is refused from a non-member, for an unknown partition, or by a node with no cluster", () => {
  ask({}, STRANGER);
  ask({ partition: PARTITIONS, store: "hints" });
  env.ring = undefined;
  ask();
  expect(given.map(({ to, page }) => [to, page.outcome])).toEqual([
    [STRANGER, "refused"],
    [OTHER, "refused"],
    [OTHER, "refused"],
  ]);
  expect(scans()).toEqual([]);
});

test("a request beyond the maximum number of pages is refused", () => {
  for (let i = 0; i <= PAGES_MAX; i++) ask();
  expect([scans().length, source.size, given.length]).toEqual([PAGES_MAX, PAGES_MAX, 1]);
  expect(given[0]!.page.outcome).toBe("refused");
});

test("a page is refused if a read fails, and corrupt records are counted", () => {
  ask();
  expect(read([entry(at(ADA), freshWrite()), entry(at(BEN), "failed")])).toMatchObject({
    outcome: "refused",
    records: [],
  });
  ask({ prefix: ADA });
  expect(read([entry(at(ADA), "damaged"), entry(at(CAT), "damaged")])).toMatchObject({ outcome: "page", damaged: 1 });
  ask();
  const [scan] = scans();
  const before = given.length;
  source.onFailed(scan!.ticket + 1);
  source.onFailed(scan!.ticket);
  source.onScanned(scan!.ticket, [], true);
  expect(given.slice(before).map(({ page }) => page.outcome)).toEqual(["refused"]);
});

test("records with another prefix or a known digest are not sent, and the next page begins after them", () => {
  const [ada, ben, cat] = [freshWrite(), freshWrite(), freshWrite()];
  ask({
    known: [
      { key: ADA, digest: recordDigest(ADA, ada) },
      { key: BEN, digest: recordDigest(BEN, cat) },
    ],
  });
  const page = read([entry(at(ADA), ada), entry(at(BEN), ben)], false);
  expect([page.records.map(({ key }) => key), page.next]).toEqual([[BEN], at(BEN)]);
  ask({ prefix: "sessions/" });
  expect(read([entry(at(ADA), ada), entry(at(BEN), ben)], false)).toMatchObject({ records: [], next: at(BEN) });
});

test("hints and history use their own addresses, and only what may have been current at the time is sent", () => {
  const set = freshWrite();
  ask({ store: "hints", prefix: ADA });
  expect(read([entry(hintAddress(ADA, positionOf(ADA), OTHER), set)]).records).toEqual([{ key: ADA, set }]);

  ask({ store: "history", moment: 100 });
  const replaced = (writtenAt: Millis, until: Millis) => {
    const of = freshWrite(EMPTY, writtenAt);
    return entry(historyAddress(ADA, positionOf(ADA), until, 1), of);
  };
  const rows = [replaced(50, 99), replaced(50, 100), replaced(50, 101), replaced(100, 101), replaced(101, 200)];
  const page = read(rows);
  expect(page.records.map((record) => record.set)).toEqual(
    [rows[2]!, rows[3]!].map(({ record }) => (record as { set: DvvSet }).set),
  );
  expect(page.coveredFrom).toBe(77);
});

test("a requester with another ring learns this node's ring and the quorum members", () => {
  ask({ ring: env.ring!.digest + 1 });
  const page = read([]);
  expect(page.ring).toBe(env.ring!.digest);
  expect(page.counted).toEqual(env.ring!.preferenceList(0).counted);
});
