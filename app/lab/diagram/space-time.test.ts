/** Tests the history of a key and its layout, on runs of real nodes. */

import { expect, test } from "vitest";
import { Timeline } from "../model/time/timeline.ts";
import type { LabAction } from "../model/worlds/actions.ts";
import { defaultLabOptions } from "../model/worlds/options.ts";
import { nodeLabel } from "../node-label.ts";
import { historyOf, stepWords } from "./key-history.ts";
import { STEPS_MAX, lanesOf, layOut } from "./space-time-layout.ts";

const KEY = "carts/ada";
const put = (node: string, value: string, key = KEY): LabAction => ({ do: "put", node, key, value, context: "seen" });
const get = (node: string, r?: number): LabAction => ({ do: "get", node, key: KEY, r });
const CUT: LabAction = { do: "cut", side: ["a", "b"], other: ["c"] };

/** Plays the actions on three nodes with R = W = 1. A number waits for that many milliseconds. */
function played(...moves: readonly (LabAction | number)[]) {
  const { nodes, parameters } = defaultLabOptions;
  const options = { ...defaultLabOptions, nodes: nodes.slice(0, 3), parameters: { ...parameters, r: 1, w: 1 } };
  const timeline = new Timeline({ options, acts: [] });
  for (const move of moves)
    if (typeof move === "number") timeline.playTo(timeline.now + move);
    else timeline.act(move);
  const { world } = timeline;
  const history = historyOf(world, KEY);
  const ids = world.nodes.map(({ id }) => id);
  const labelOf = (id: string) => nodeLabel(world.nodes.find((node) => node.id === id)!.name);
  return {
    history,
    sentences: history.flatMap((step) => stepWords(step, labelOf) ?? []),
    diagram: layOut(history, lanesOf(history, ids), 20, ({ value }) => value ?? ""),
  };
}

const JSON_VALUE = JSON.stringify({ items: Array<string>(40).fill("Ulysses") });
const conflict = played(
  ...[put("a", 'V1 ["Dune"]'), 300, put("a", "other", "carts/ben"), 300, CUT, 300],
  ...[get("a"), 300, put("a", JSON_VALUE), 300, get("c"), 300, put("c", "V3"), 300],
  ...([{ do: "heal" }, 60_000, get("b"), 300] as const),
);

test("a conflict is told with the requests of its key only, and names versions in order", () => {
  expect(conflict.diagram.notes.map(({ title }) => title)).toEqual([
    "A writes V1",
    "The network is cut, separating A and B from C.",
    "A reads V1",
    "A writes V2",
    "C reads V1",
    "C writes V3",
    "The network is healed.",
    "B reads V2 and V3",
  ]);
  expect(conflict.sentences).toContain("C stores V2 and V3.");
  expect(conflict.diagram.notes.flatMap(({ value }) => value ?? [])).toEqual([
    { text: '["Dune"]', lines: 1 },
    { text: JSON_VALUE, lines: 3 },
  ]);
});

test("arrows point down, notes and boxes do not overlap, and a minute of idle time takes little room", () => {
  const { arrows, notes, chips, height, pauses } = conflict.diagram;
  expect(arrows.length).toBeGreaterThan(10);
  for (const { sentY, receivedY = Infinity } of arrows) expect(receivedY).toBeGreaterThan(sentY);
  for (const [i, next] of notes.slice(1).entries()) expect(next.y).toBeGreaterThan(notes[i]!.y + notes[i]!.height);
  for (const [i, chip] of chips.entries()) {
    const next = chips.slice(i + 1).find(({ lane }) => lane === chip.lane);
    expect(next?.y ?? height).toBeGreaterThan(chip.y + 16 * chip.lines.length);
  }
  expect(pauses.at(-1)?.words).toMatch(/^\d\d\.\d s later$/);
  expect(height).toBeLessThan(1_200);
});

test("the smaller side is shaded from the cut to the heal", () => {
  const { spans, notes } = conflict.diagram;
  const cuts = spans.filter(({ is }) => is === "cut");
  expect(cuts).toEqual([{ is: "cut", lane: 2, fromY: notes[1]!.y, toY: notes[6]!.y }]);
});

test("a stale read names the old version, although the new one has the same value", () => {
  const { sentences } = played(put("a", "same"), 300, CUT, get("a"), 300, put("a", "same"), 300, get("c"), 300);
  expect(sentences).toContain("A writes V2 (acknowledged by A).");
  expect(sentences).toContain("C reads V1 (from C).");
});

test("a crash stops a line, loses the message to it, and fails a read that needs it", () => {
  const { sentences, diagram } = played(get("a", 3), 5, { do: "crash", node: "b" }, 20_000);
  expect(sentences).toContain("A message from A to B is lost.");
  expect(sentences).toContain("A reads (failed: too few nodes replied).");
  expect(diagram.spans.filter(({ is }) => is === "stop")).toEqual([
    { is: "stop", lane: 1, fromY: diagram.notes[1]!.y },
  ]);
});

test("a request in progress is waiting, and its messages have not arrived", () => {
  const { notes, arrows } = played(get("a", 3), 10).diagram;
  expect(notes).toMatchObject([{ title: "A reads", tone: "waiting" }]);
  expect(arrows.map(({ receivedY }) => receivedY)).toEqual([undefined, undefined]);
});

test("a long history is drawn from its end, with a cut that began before it", () => {
  const { history, diagram } = played(CUT, ...Array.from({ length: 100 }, () => [get("a"), 200]).flat());
  expect(history.length).toBeGreaterThan(STEPS_MAX);
  expect(diagram.notes.length).toBeLessThan(100);
  expect(diagram.spans[0]).toEqual({ is: "cut", lane: 2, fromY: 0 });
});
