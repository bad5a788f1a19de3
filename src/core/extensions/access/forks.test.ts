/** Tests whole members whose replicas hold different copies of one version that a guest wrote. */

import { describe, expect, test } from "vitest";
import { crc32 } from "../../../base/crc32.ts";
import { guestId, operationPrefix, personIn } from "../../dynamo/protocol/person.ts";
import type { Actor, Key, NodeId, OperationId } from "../../dynamo/protocol/identifiers.ts";
import { recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import { type Bench, cluster, text, values } from "../../testing/node-bench.ts";
import { withDeadline } from "../../dynamo/replica/deadline.ts";
import { type DvvSet, EMPTY, sync, update } from "../../dynamo/replica/dvvset.ts";
import { mergeCopies } from "../../dynamo/replica/forks.ts";

const PERSON = "a".repeat(20);
const ACTOR = guestId(PERSON, "0001").padEnd(48, "0") as Actor;
const KEY = "answers/one" as Key;
const operationOf = (digit: string) => operationPrefix(PERSON).padEnd(32, digit) as OperationId;

function written(given: string | Uint8Array | null, { operation = operationOf("1"), at = 5, into = EMPTY } = {}) {
  const value = typeof given === "string" ? text(given) : given;
  return update(into, [], ACTOR, { operation, at, value, checksum: value === null ? 0 : crc32(value) }).set;
}

const DIFFERENT_VALUES: [string, DvvSet, DvvSet, string[]][] = [
  ["two values", written("yes"), written("no"), ["no", "yes"]],
  ["two operations", written("yes"), written("no", { operation: operationOf("2") }), ["no", "yes"]],
  ["two values with one checksum", written("plumless"), written("buckeroo"), ["buckeroo", "plumless"]],
  ["a delete and an empty value", written(null), written(""), ["", "deleted"]],
];
const RETRIES: [string, DvvSet, DvvSet][] = [
  ["two times", written("yes"), written("yes", { at: 6 })],
  ["two deadlines", written(withDeadline(text("yes"), 1e13)), written(withDeadline(text("yes"), 2e13))],
];

const recordsIn = (bench: Bench) => [...bench.disks.values()].map(({ records }) => [...records.values()][0]!.set);

/** Three members, of which the first has one copy and the others have the other. All have a member's write too. */
function forked(first: DvvSet, second: DvvSet) {
  const { bench, ids } = cluster(3);
  const [a] = ids as [NodeId];
  bench.put(a, KEY, "honest");
  for (const { records } of bench.disks.values())
    for (const [address, { set }] of records)
      records.set(address, {
        set: sync(set, records === bench.disks.get(a)!.records ? first : second),
        minted: undefined,
      });
  const restart = () => {
    for (const node of ids) bench.stop(node);
    for (const node of ids) bench.start(node, 1, config);
    bench.run(5_000);
  };
  const config = { scrubMs: 1e9, antiEntropyMs: 10_000 };
  return { bench, ids, a, config, restart };
}

describe.each([...DIFFERENT_VALUES, ...RETRIES])("%s as one version", (_, first, second, expected?: string[]) => {
  function expectConverged(bench: Bench, reader: NodeId) {
    const [own, ...others] = recordsIn(bench);
    expect(others).toEqual([own, own]);
    const read = values(bench.get(reader, KEY, 3));
    expect(read).toEqual(expected === undefined ? ["honest", expect.any(String)] : [...expected, "honest"].sort());
    const authors = own!.siblings.flatMap(({ dots }) => personIn(dots[0]!.actor) ?? []);
    expect(authors).toEqual(read.slice(1).map(() => PERSON));
  }

  test("converge by read repair, also if the replicas have the key in memory", () => {
    const { bench, ids, a, restart } = forked(first, second);
    restart();
    for (const node of ids.slice(1)) bench.cut.add(`${node} ${a}`).add(`${a} ${node}`);
    for (const node of ids) bench.get(node, KEY, 1);
    bench.cut.clear();
    bench.get(a, KEY, 3);
    expectConverged(bench, a);
  });

  test("converge without any read", () => {
    const { bench, a, config, restart } = forked(first, second);
    config.scrubMs = 10_000;
    restart();
    bench.run(40_000);
    expectConverged(bench, a);
  });

  test("are settled alike everywhere, by a record that the merge of every node adopts", () => {
    const settled = mergeCopies(first, second);
    expect(mergeCopies(second, first)).toEqual(settled);
    for (const copy of [first, second]) {
      expect(recordDigest(KEY, copy)).not.toBe(recordDigest(KEY, settled));
      for (const merge of [sync, mergeCopies])
        expect([merge(copy, settled), merge(settled, copy)]).toEqual([settled, settled]);
    }
  });
});

test("a guest that anticipates the new dot or operation id cannot make a record repeat either", () => {
  const [yes, no] = [written("yes"), written("no")];
  const [taken] = mergeCopies(yes, no).siblings;
  const other = ACTOR.replace(/0$/, "1") as Actor;
  for (const [actor, operation] of [
    [taken!.dots[0]!.actor, operationOf("3")],
    [other, taken!.operation],
  ] as const) {
    const { siblings } = mergeCopies(update(yes, [], actor, { ...yes.siblings[0]!, operation }).set, no);
    const names = siblings.flatMap((each) => [each.operation, ...each.dots.map((dot) => dot.actor)]);
    expect(new Set(names).size).toBe(names.length);
  }
});

test("replicas compare a guest's values once, and again only after a change", () => {
  const { bench, a, config, restart } = forked(written("yes"), written("yes"));
  config.scrubMs = 10_000;
  restart();
  bench.inboxes.set(a, []);
  const fetches = (ms: number) => {
    bench.run(ms);
    const events = bench.inboxes.get(a)!.splice(0);
    return events.filter((event) => event.kind === "message-received" && event.message.kind === "fetch-reply").length;
  };
  fetches(40_000);
  expect(fetches(40_000)).toBe(0);
  bench.put(a, KEY, "later");
  expect(fetches(40_000)).toBe(2);
});
