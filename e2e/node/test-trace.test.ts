/** Records stores as `tabring/playwright` does, and opens the file as the lab does. */

import { beforeAll, expect, test } from "vitest";
import { recordStore } from "../../playwright/store-recorder.ts";
import { TraceFile } from "../../playwright/trace-file.ts";
import type { Key } from "../../src/core/dynamo/protocol/identifiers.ts";
import { openTestTrace } from "../../app/lab/model/tabs/test-trace.ts";
import { MemoryCluster, nodeId } from "../../src/testing/memory-cluster.ts";

const OUTCOME = { title: "a test", error: "\u001B[31mIt failed\u001B[39m" };
const BYTES = Uint8Array.from({ length: 256 }, (_, i) => i);
let text: string;

beforeAll(async () => {
  const cluster = await MemoryCluster.of(3);
  const [ada, , bob] = cluster.stores;
  const file = new TraceFile();
  const flushes = cluster.stores.map((store) => recordStore(store, store === bob ? "bob" : "ada", (x) => file.add(x)));
  await cluster.clock.during(ada!.put("notes/bytes", BYTES));
  await cluster.clock.during(ada!.put("notes/large", new Uint8Array(100_000)));
  await cluster.clock.during(ada!.setTable("seats", { partition: "id" }));
  await cluster.clock.during(ada!.table("seats").put({ id: "1a" }));
  await cluster.clock.during(ada!.bucket("cards").list());
  await cluster.clock.pass(3_000);
  file.addAction("Take bob offline", { sides: { ada: "rest", bob: "only bob" }, frozen: [] });
  bob!.faults.fillDisk(true);
  flushes[1]!();
  file.addEnd();
  for (const flush of [flushes[0]!, flushes[2]!]) flush();
  text = file.text(OUTCOME);
  await cluster.clock.during(Promise.all(cluster.stores.map((store) => store.close())));
}, 120_000);

test("a trace has the nodes, their messages and disks, and the test's faults", () => {
  const { recording, error, keys, actions, omissions } = openTestTrace(text);
  const world = recording.worldAt(recording.now);
  expect([error, keys, omissions]).toEqual(["It failed", ["notes/large", "notes/bytes"], []]);
  expect(world.nodes.map(({ name, state, diskFull }) => [name, state, diskFull]).sort()).toEqual([
    ["ada", "running", false],
    ["ada-2", "down", false],
    ["bob", "running", true],
  ]);
  expect(world.recordsOf(nodeId(3), "notes/bytes" as Key).record?.siblings[0]?.value).toEqual(BYTES);
  for (const kind of ["replica-put", "table-message"]) {
    const flights = world.flights.filter((flight) => flight.kind === kind);
    expect(flights).not.toEqual([]);
    // A flight without a record of its sending is a receipt that was not matched.
    expect(flights.filter(({ sentRecord }) => sentRecord === 0)).toEqual([]);
  }
  expect(actions.map(({ label }) => label)).toEqual(["Take bob offline"]);
  expect(recording.worldAt(actions[0]!.at - 1).cuts).toEqual([]);
  expect([recording.isCut(nodeId(1), nodeId(3), world.now), world.cuts.length]).toEqual([true, 4]);
  const standings = world.trace.flatMap(({ label, event }) =>
    event.what === "world" ? [[label, event.standing]] : [],
  );
  expect(standings.at(-1)).toEqual(["ada-2 stops", { cut: [nodeId(3)], stop: [nodeId(2)] }]);
  expect(() => world.act({ do: "heal" })).toThrow("cannot be changed");
});

test("the keys begin with the one in the error and those in an outbox, whose history is kept", () => {
  const [header, ...lines] = text.trimEnd().split("\n");
  const states = lines.flatMap((line, i) => (line.includes('"what":"state"') && line.includes('"bob"') ? [i] : []));
  const hold = (i: number, outbox: object[]) => (lines[i] = JSON.stringify({ ...JSON.parse(lines[i]!), outbox }));
  hold(states[0]!, [{ key: "$own/1" }, { key: "notes/sent" }]);
  hold(states.at(-1)!, [{ key: "notes/refused", refusal: "No." }]);
  const named = JSON.stringify({ ...JSON.parse(header!), error: 'bob is behind on the key "notes/bytes".' });
  const { keys, outboxes, recording } = openTestTrace([named, ...lines].join("\n"));
  expect(keys).toEqual(["notes/bytes", "notes/refused", "notes/large", "notes/sent", "$own/1"]);
  expect(outboxes.get("bob")!.at(-1)!.what).toEqual([{ key: "notes/refused", refusal: "No." }]);
  expect(recording.trace.filter(({ key }) => key === "notes/sent").map(({ label }) => label)).toEqual([
    "bob has a pending write of notes/sent in its outbox",
    "bob no longer has notes/sent in its outbox",
  ]);
});

test("a store that the page has closed is down from then on", async () => {
  const cluster = await MemoryCluster.of(1);
  const file = new TraceFile();
  file.addEnd();
  recordStore(cluster.stores[0]!, "ada", (lines) => file.add(lines));
  await cluster.clock.during(cluster.stores[0]!.close());
  const { recording } = openTestTrace(file.text(OUTCOME));
  expect(recording.worldAt(recording.now).nodes.map(({ state }) => state)).toEqual(["down"]);
});

test("a trace that has dropped its oldest lines says so, and keeps the faults that began before", () => {
  const file = new TraceFile();
  file.addAction("Freeze bob", { sides: {}, frozen: ["bob"] });
  file.add(" ".repeat(32 * 1_048_576));
  file.add(text.split("\n").slice(2).join("\n"));
  const { recording, omissions } = openTestTrace(file.text(OUTCOME));
  expect(omissions).toEqual(["The test was long, so its oldest events are missing."]);
  expect(recording.worldAt(recording.now).nodes.find(({ name }) => name === "bob")?.state).toBe("frozen");
});

test.each<[string, () => string, RegExp]>([
  ["an empty file", () => "", /is not a Tabring trace/],
  ["other JSON", () => '{"traceEvents":[]}', /is not a Tabring trace/],
  ["a newer format", () => text.replace('"format":3', '"format":4'), /has format 4, but this lab reads format 3/],
  [
    "a file that ends after a line",
    () => text.slice(0, text.lastIndexOf("\n{") + 1),
    /damaged: it has \d+ lines instead of/,
  ],
  ["a file that ends within a line", () => text.slice(0, -10), /damaged: line \d+ is not valid/],
  ["a line without its node", () => text.replace('"node":', '"nod":'), /damaged: line 3 is not valid/],
  ["a message of no known kind", () => text.replace('"replica-put"', '"replica-pot"'), /damaged: line \d+ is not/],
  ["a trace without nodes", () => new TraceFile().text(OUTCOME), /damaged: it has no events/],
])("%s is rejected with a named error", (_, file, message) => {
  expect(() => openTestTrace(file())).toThrow(message);
  expect(() => openTestTrace(file())).toThrow(expect.objectContaining({ name: "LabError", code: "bad-trace" }));
});
