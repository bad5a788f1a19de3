/**
 * Turns the trace of a Playwright test into a recording of real tabs. The file's lines are replayed as the reports that
 * the tabs would have sent to a lab, so both kinds of recording match and label messages in the same way. The test's
 * partitions and freezes become faults of the nodes that they affected.
 *
 * Limits: those of `TabRecording`, which keeps the latest events. `omissions` says which of them were reached.
 */

import type { StoredRecord } from "../../../../src/core/dynamo/protocol/effect.ts";
import type { NodeEvent } from "../../../../src/core/protocol/event.ts";
import type { Key, Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { ObservedEffect } from "../../../../src/core/protocol/observed-effect.ts";
import type { NodeView } from "../../../../src/core/node.ts";
import type { StatisticsSnapshot } from "../../../../src/core/dynamo/statistics/statistics.ts";
import type { Moment } from "../time/value-history.ts";
import type { LabAction } from "../worlds/actions.ts";
import { refusal } from "../worlds/world.ts";
import { FLIGHTS_MAX, STATES_MAX, TabRecording } from "./tab-recording.ts";
import {
  HappeningWriter,
  NO_FAULTS,
  SpeechReader,
  type TabFaults,
  type TabPhase,
  sealReport,
  snapshotForm,
  viewBytes,
} from "./tab-reports.ts";
import {
  type ActionLine,
  type NodeLine,
  type Outbox,
  type TraceLine,
  damagedTrace,
  parseTestTrace,
} from "./test-trace-format.ts";
import { keysIn, outboxChanges } from "./test-trace-keys.ts";

/** All nodes report at this interval, or after this many lines, which always fit into one report. */
const BEAT_MS: Millis = 100;
const BEAT_LINES_MAX = 200;
/** The recording stays this far behind the reports, so that it finds a send whose clock is ahead of the receipt's. */
const LAG_MS: Millis = 200;

export interface TestTrace {
  readonly title: string;
  /** The message of the test's first error, if it failed. */
  readonly error: string | undefined;
  readonly recording: TabRecording;
  /** What the test did to its devices, in order. The times are those of the recording. */
  readonly actions: readonly { readonly at: Millis; readonly label: string }[];
  /** The keys that the test used. The first is the most likely to explain a failure. */
  readonly keys: readonly Key[];
  /** The history of each device's outbox. A write that waits there has reached no node, not even the device's own. */
  readonly outboxes: ReadonlyMap<string, readonly Moment<Outbox>[]>;
  /** One sentence for each thing that happened in the test, but that the recording does not show. */
  readonly omissions: readonly string[];
}

/** Throws a `LabError` with the code "bad-trace" if the text is not a complete trace. */
export function openTestTrace(text: string): TestTrace {
  const { header, lines } = parseTestTrace(text);
  const nodeLines = lines.filter((line) => "node" in line);
  if (nodeLines.length === 0) throw damagedTrace("it has no events");
  const startedAt = nodeLines.reduce((first, { at }) => Math.min(first, at), Infinity);
  const replay = new Replay(startedAt, nodeLines, lastLines(lines));
  // The file has the lines in the order in which their batches arrived.
  const ordered = [...lines].sort((a, b) => a.at - b.at);
  for (const line of ordered)
    try {
      replay.take(line);
    } catch {
      throw damagedTrace(`line ${lines.indexOf(line) + 2} is not valid`);
    }
  replay.finish(ordered.at(-1)!.at);

  const { recording, actions, outboxes } = replay;
  const stored = ordered.filter((line) => line.what === "stored").filter(({ store }) => store === "records");
  const copies = new Set(stored.map(({ node, address }) => `${node} ${address}`)).size;
  const unreadable = recording.missing.untold + recording.missing.strange;
  const omissions = [
    (header.isTruncated || recording.trace[0]?.number !== 1 || recording.beginsAt > 0) &&
      "The test was long, so its oldest events are missing.",
    recording.flights.length >= FLIGHTS_MAX && `Only the last ${FLIGHTS_MAX} messages are drawn and listed.`,
    copies > STATES_MAX && `Only the ${STATES_MAX} newest copies of keys are known. Older ones are shown as absent.`,
    unreadable > 0 && `This lab could not read ${unreadable} of the events. Another version may have recorded them.`,
  ].filter((each) => each !== false);
  const keys = keysIn(ordered, header.error);
  return { title: header.title, error: header.error, recording, actions, keys, outboxes, omissions };
}

/**
 * The lines after which a node stopped running. A page that crashes or reloads cannot report that, so it is deduced:
 * the node's next line comes from a new store, or the node did not answer at the end of the test.
 */
function lastLines(lines: readonly TraceLine[]): ReadonlySet<NodeLine> {
  const last = new Set<NodeLine>();
  const latest = new Map<NodeId, NodeLine>();
  let hasEnded = false;
  for (const line of lines) {
    hasEnded ||= line.what === "end";
    if (!("node" in line)) continue;
    const before = latest.get(line.node);
    if (before !== undefined && line.what === "state" && line.isFirst) last.add(before);
    if (hasEnded) latest.delete(line.node);
    else latest.set(line.node, line);
  }
  return new Set([...last, ...latest.values()]);
}

/** The first node of a device has the device's name, and later ones are numbered: "ada", "ada-2". */
function namesOf(lines: readonly NodeLine[]): ReadonlyMap<NodeId, string> {
  const names = new Map<NodeId, string>();
  const counts = new Map<string, number>();
  for (const { node, party } of lines) {
    if (names.has(node)) continue;
    const count = (counts.get(party) ?? 0) + 1;
    counts.set(party, count);
    names.set(node, count === 1 ? party : `${party}-${count}`);
  }
  return names;
}

class FinishedRecording extends TabRecording {
  override readonly abilities: ReadonlySet<LabAction["do"]> = new Set();

  override act(): void {
    throw refusal("not-able", "This is the trace of a test that has ended, so it cannot be changed");
  }
}

interface ReplayedNode {
  readonly party: string;
  readonly writer: HappeningWriter;
  phase: TabPhase;
  isLight: boolean;
  /** The faults that the test has set through `store.faults`. */
  faults: TabFaults;
  /** The state that the next report carries. */
  snapshot: unknown;
}

class Replay {
  readonly recording: TabRecording;
  readonly actions: { readonly at: Millis; readonly label: string }[] = [];
  readonly outboxes = new Map<string, Moment<Outbox>[]>();
  readonly #latestOutboxes = new Map<string, Outbox>();
  readonly #last: ReadonlySet<NodeLine>;
  readonly #nameOf: (node: NodeId) => string;
  readonly #reader = new SpeechReader();
  readonly #nodes = new Map<NodeId, ReplayedNode>();
  /** The actions, stops and starts of nodes, and changes of outboxes that the recording has not reached yet. */
  readonly #coming: { readonly at: Millis; readonly record: () => void }[] = [];
  #network: Pick<ActionLine, "sides" | "frozen"> = { sides: {}, frozen: [] };
  #at: Millis = 0;
  #beatAt = -Infinity;
  #linesSinceBeat = 0;

  constructor(startedAt: Millis, lines: readonly NodeLine[], last: ReadonlySet<NodeLine>) {
    const names = namesOf(lines);
    const ignore = (): void => undefined;
    const nameOf = (node: NodeId): string => names.get(node) ?? node.slice(0, 6);
    this.#nameOf = nameOf;
    this.recording = new FinishedRecording(startedAt, { nameOf, ask: ignore, look: ignore, refused: ignore });
    this.#last = last;
  }

  take(line: TraceLine): void {
    this.#at = line.at;
    if (line.what === "end") return;
    if (line.what === "action") {
      this.#network = line;
      this.#announce(line.label, true);
    } else this.#takeOfNode(line);
    const isChange = line.what === "action" || line.what === "state" || this.#last.has(line);
    if (isChange || line.at - this.#beatAt >= BEAT_MS || ++this.#linesSinceBeat >= BEAT_LINES_MAX) this.#beat();
  }

  finish(at: Millis): void {
    this.#beat();
    this.#recordUpTo(at);
  }

  #takeOfNode(line: NodeLine): void {
    const node = this.#nodes.get(line.node) ?? this.#add(line);
    const wasOpen = node.phase === "open";
    if (node.phase === "away") node.phase = "open";
    // The wire codecs throw if these casts are wrong.
    if (line.what === "step") node.writer.stepped(line.event as NodeEvent, line.effects as ObservedEffect[]);
    else if (line.what === "stored") node.writer.stored(line.store, line.address, line.record as StoredRecord | null);
    else {
      const view = line.view as NodeView | undefined;
      const statistics = line.statistics as StatisticsSnapshot | undefined;
      node.snapshot = view && snapshotForm(view, view.view && viewBytes(view.view), statistics);
      node.phase = line.state === "closed" ? "closed" : "open";
      node.isLight = line.role === "light";
      node.faults = { ...NO_FAULTS, ...line.faults };
      if (line.outbox !== undefined) this.#takeOutbox(line.party, line.outbox);
    }
    if (this.#last.has(line)) node.phase = "away";
    if (wasOpen !== (node.phase === "open"))
      this.#announce(`${this.#nameOf(line.node)} ${wasOpen ? "stops" : "starts again"}`, false);
  }

  #takeOutbox(party: string, outbox: Outbox): void {
    const changes = outboxChanges(party, this.#latestOutboxes.get(party) ?? [], outbox);
    if (changes.length === 0) return;
    this.#latestOutboxes.set(party, outbox);
    const record = (): void => {
      for (const { key, label } of changes) this.recording.recordWorldEvent(label, undefined, key);
      const moments = this.outboxes.get(party) ?? [];
      moments.push({ at: this.recording.now, what: outbox });
      this.outboxes.set(party, moments);
    };
    this.#coming.push({ at: this.#at, record });
  }

  #announce(label: string, isAction: boolean): void {
    const { sides, frozen } = this.#network;
    const nodes = [...this.#nodes];
    // As in a simulated run, all sides but the largest count as cut off.
    const sizeOf = (side: string): number => Object.values(sides).filter((each) => each === side).length;
    const [largest] = Object.values(sides).sort((a, b) => sizeOf(b) - sizeOf(a));
    const cut = nodes.flatMap(([id, { party }]) => ((sides[party] ?? largest) === largest ? [] : [id]));
    const stop = nodes.flatMap(([id, { party, phase }]) => (phase !== "open" || frozen.includes(party) ? [id] : []));
    const record = (): void => {
      this.recording.recordWorldEvent(label, { cut, stop });
      if (isAction) this.actions.push({ at: this.recording.now, label });
    };
    this.#coming.push({ at: this.#at, record });
  }

  #add({ node, party }: NodeLine): ReplayedNode {
    const writer = new HappeningWriter(() => this.#at);
    const added = { party, writer, phase: "open", isLight: false, faults: NO_FAULTS, snapshot: undefined } as const;
    this.#nodes.set(node, added);
    return added;
  }

  #beat(): void {
    const at = this.#at;
    for (const [id, node] of this.#nodes) {
      const { phase, isLight, snapshot, writer } = node;
      const faults = this.#faultsOf(node);
      const speech = this.#reader.read(
        sealReport({ node: id, at, phase, isLight, faults, snapshot, ...writer.take() }),
      );
      this.recording.take(speech ?? { kind: "strange" }, at);
      node.snapshot = undefined;
    }
    this.#recordUpTo(at - LAG_MS);
    this.#beatAt = at;
    this.#linesSinceBeat = 0;
  }

  #recordUpTo(at: Millis): void {
    while (this.#coming[0] !== undefined && this.#coming[0].at <= at) {
      const { at: dueAt, record } = this.#coming.shift()!;
      this.recording.pump(dueAt);
      record();
    }
    this.recording.pump(at);
  }

  #faultsOf({ party, faults }: ReplayedNode): TabFaults {
    const { sides, frozen } = this.#network;
    // A device is listed once its first page has loaded, which may be after its store has opened.
    const isApart = (other: string): boolean => party in sides && other in sides && sides[other] !== sides[party];
    const apart = [...this.#nodes].flatMap(([id, other]) => (isApart(other.party) ? [id] : []));
    const cut = faults.cut === "all" ? "all" : [...(faults.cut === "none" ? [] : faults.cut), ...apart];
    return { ...faults, cut, frozen: faults.frozen || frozen.includes(party) };
  }
}
