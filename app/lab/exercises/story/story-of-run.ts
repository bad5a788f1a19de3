/**
 * Tells a counterexample that was played on Tabring's own nodes. The student's code sends no messages there, so the
 * protocol's are left out: an arrow only shows from which node a version came.
 */

import { fromBase64UrlEncoded } from "lib0/buffer";
import * as v from "valibot";
import type { NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { decodeRun, encodeRun } from "../../model/time/run-link.ts";
import { RUN_MS_MAX, TICKS_PER_MS, Timeline } from "../../model/time/timeline.ts";
import { historyOf } from "../../diagram/key-history.ts";
import { nodeLabel } from "../../node-label.ts";
import type { Counterexample } from "../exercise.ts";
import { type Mark, type Story, type StoryStep, compact, storySchema } from "./story.ts";

/** The families of messages that can carry a version to a disk. */
const CARRIERS: ReadonlySet<string> = new Set(["write", "hint", "repair", "tree", "copy"]);

export function storyOfRun(exercise: string, { run, key, steps, failure }: Counterexample): Story {
  const timeline = new Timeline(run);
  const { world } = timeline;
  const cutNodes = steps.map(({ endsAt }) => {
    // The next step acts at the very time at which this one ends.
    timeline.playTo(endsAt - 1 / TICKS_PER_MS);
    return [...world.cuts];
  });
  // The nodes of each side stand together, so that a message within one side does not cross the line of a cut.
  const sideOf = (node: NodeId, cuts: typeof world.cuts): number =>
    world.nodes.findIndex(({ id }) => !cuts.some(({ from, to }) => from === node && to === id));
  const lanes = [...world.nodes].sort(
    (a, b) => cutNodes.map((cuts) => sideOf(a.id, cuts) - sideOf(b.id, cuts)).find(Boolean) ?? 0,
  );
  const lane = (node: NodeId): number => lanes.findIndex(({ id }) => id === node);
  const cutsAfter = cutNodes.map((cuts) => cuts.map(({ from, to }): [number, number] => [lane(from), lane(to)]).sort());
  timeline.playTo(steps.at(-1)!.endsAt);
  const history = historyOf(world, key);
  const written = history.flatMap((event) => (event.is === "asked" ? (event.request.written ?? []) : []));
  const valueOf = (name: string): string => written.find((version) => version.name === name)?.value ?? "";
  const known = new Set<string>();

  const told = steps.map(({ says, endsAt }, i): StoryStep => {
    const isLast = i === steps.length - 1;
    const events = history.filter(({ at }) => at >= (steps[i - 1]?.endsAt ?? 0) && (at < endsAt || isLast));
    const [cuts, label] = [cutsAfter[i]!, `${i + 1}. ${says}`];
    const asker = events.find((event) => "request" in event)?.request.node;
    const marks: Mark[] = [];
    if (String(cuts) !== String(cutsAfter[i - 1] ?? [])) marks.push({ is: "network", cuts, label });
    else marks.push(asker === undefined ? { is: "caption", label } : { is: "say", node: lane(asker), label });
    const senders = new Map<NodeId, number>();
    const disks = new Map<number, [string, string][]>();
    for (const event of events) {
      if (event.is === "received" && CARRIERS.has(event.message.family))
        senders.set(event.message.to, lane(event.message.from));
      if (event.is === "fault" && event.effect === "stop")
        marks.push(...event.nodes.map((id): Mark => ({ is: "crash", node: lane(id), label: "crashes" })));
      if (event.is !== "stored" || event.hintFor !== undefined) continue;
      const { versions } = event;
      const [node, from, message] = [lane(event.node), senders.get(event.node), history.indexOf(event)];
      const fresh = versions.find((name) => !known.has(name));
      if (fresh !== undefined) known.add(fresh);
      else if (from !== undefined) {
        // The copies of a version leave together, as soon as their sender has it.
        const stored = marks.findLastIndex((mark) => (mark.is === "store" || mark.is === "send") && mark.node === from);
        marks.splice(Math.max(0, stored) + 1, 0, { is: "send", node: from, to: node, message, label: "" });
        marks.push({ is: "arrive", message });
      }
      const names = versions.map((name) => (name === fresh ? `${name} ${compact(valueOf(name))}`.trim() : name));
      marks.push({ is: "store", node, label: names.join(" + ") });
      disks.set(
        node,
        versions.map((name) => [name, valueOf(name)]),
      );
    }
    return { words: says, isBlamed: isLast, marks, states: [...disks].map(([node, disk]) => ({ node, disk })) };
  });
  const nodes = lanes.map(({ name }) => nodeLabel(name));
  return { exercise, failure, nodes, steps: told, run: encodeRun({ run, position: steps.at(-1)!.endsAt }) };
}

const stepSchema = v.object({ says: v.string(), endsAt: v.pipe(v.number(), v.minValue(0), v.maxValue(RUN_MS_MAX)) });
const notesSchema = v.object({
  id: v.string(),
  key: v.pipe(v.string(), v.nonEmpty(), v.maxLength(100)),
  steps: v.pipe(v.array(stepSchema), v.nonEmpty(), v.maxLength(50)),
  failure: v.string(),
});

/** Reads a link of Tabring 0.3: a run, a tilde, and the steps as base64url JSON. Undefined if it is damaged. */
export function storyOfOldLink(text: string): Story | undefined {
  const [run = "", json = ""] = text.split("~");
  try {
    const notes = v.parse(notesSchema, JSON.parse(new TextDecoder().decode(fromBase64UrlEncoded(json))));
    return v.parse(storySchema, storyOfRun(notes.id, { ...notes, run: decodeRun(run).run }));
  } catch {
    return undefined;
  }
}
