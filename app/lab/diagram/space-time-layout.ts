/**
 * Lays out the history of a key as a space-time diagram (Lamport, 1978): one vertical line per node, time running down,
 * and a column of notes beside the lines. Lengths are pixels at a font size of FONT_SIZE.
 *
 * Time is not to scale. A later step is never above an earlier one, and each step takes only the room that it needs.
 *
 * Limits: the latest STEPS_MAX steps are drawn.
 */

import type { Millis, NodeId } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { Message, Request, Step, Version } from "./key-history.ts";

export const FONT_SIZE = 13;
export const LINE_HEIGHT = 16;
export const STEPS_MAX = 400;
/** A pause of at least this length is labelled. */
const IDLE_MS: Millis = 1_000;
/** With more nodes, only those that take part get a line. */
const ALL_NODES_MAX = 5;
const CHIP_LINES_MAX = 3;
const VALUE_LINES_MAX = 3;
/** How far an arrow drops at least, and the room between two steps at one node. */
const [SLOPE, STEP_GAP] = [14, 5];
const NOTE_GAP = 8;

export interface Note {
  readonly y: number;
  readonly height: number;
  readonly tone: Request["state"] | "fault" | "mended";
  readonly title: string;
  readonly result?: string;
  readonly value?: { readonly text: string; readonly lines: number } | undefined;
  /** The line that the note points to; all lines if undefined. */
  readonly lane?: number;
}

export interface Arrow {
  readonly message: Message;
  readonly from: number;
  readonly to: number;
  readonly sentY: number;
  /** Undefined if the message was lost or is still in flight. */
  receivedY?: number;
}

/** A stretch of a node's line: a request in progress, or a time when the node is cut off or not running. */
export interface Span {
  readonly is: "request" | "cut" | "stop";
  readonly lane: number;
  readonly fromY: number;
  /** Undefined if the span lasts until now. */
  toY?: number;
}

/** What a node has on its disk from here on. */
export interface Chip {
  readonly lane: number;
  readonly y: number;
  readonly lines: readonly string[];
  readonly is: "record" | "siblings" | "hint";
}

export interface Diagram {
  readonly lanes: readonly NodeId[];
  readonly height: number;
  readonly notes: readonly Note[];
  readonly arrows: readonly Arrow[];
  readonly spans: readonly Span[];
  readonly chips: readonly Chip[];
  readonly pauses: readonly { readonly y: number; readonly words: string }[];
}

/** The nodes that get a line. */
export function lanesOf(history: readonly Step[], nodes: readonly NodeId[]): readonly NodeId[] {
  if (nodes.length <= ALL_NODES_MAX) return nodes;
  const involved = new Set(history.slice(-STEPS_MAX).flatMap(nodesIn));
  return nodes.filter((node) => involved.has(node));
}

/** `columns` is the number of characters that fit on one line of a note. */
export function layOut(
  history: readonly Step[],
  lanes: readonly NodeId[],
  columns: number,
  valueWords: (version: Version) => string,
): Diagram {
  const layout = new Layout(lanes, columns, valueWords);
  // A fault that began before the first step drawn may still be in effect.
  for (const step of history.slice(0, -STEPS_MAX)) if (step.is === "fault") layout.apply(step, 0);
  for (const step of history.slice(-STEPS_MAX)) layout.add(step);
  return layout;
}

function nodesIn(step: Step): readonly NodeId[] {
  if ("message" in step) return [step.message.from, step.message.to];
  if ("request" in step) return [step.request.node];
  return step.is === "stored" ? [step.node] : [];
}

/** Estimates the lines of a text that wraps between words, and within words that are too long. */
function linesOf(text: string, columns: number): number {
  let [lines, used] = [1, -1];
  for (const { length } of text.split(" ")) {
    if (used > 0 && used + 1 + length > columns) [lines, used] = [lines + 1, -1];
    used += 1 + length;
    for (; used > columns; used -= columns) lines++;
  }
  return lines;
}

class Layout implements Diagram {
  readonly lanes: readonly NodeId[];
  readonly notes: Note[] = [];
  readonly arrows: Arrow[] = [];
  readonly spans: Span[] = [];
  readonly chips: Chip[] = [];
  readonly pauses: Diagram["pauses"][number][] = [];
  readonly #columns: number;
  readonly #valueWords: (version: Version) => string;
  readonly #arrowOf = new Map<Message, Arrow>();
  readonly #spanOf = new Map<Request, Span>();
  /** The first free position on each line and in the column of notes. */
  readonly #free: number[];
  #notesFree = 0;
  /** The position and time of the previous step. */
  #y = LINE_HEIGHT;
  #at: Millis | undefined;

  constructor(lanes: readonly NodeId[], columns: number, valueWords: (version: Version) => string) {
    this.lanes = lanes;
    this.#columns = columns;
    this.#valueWords = valueWords;
    this.#free = lanes.map(() => 0);
  }

  get height(): number {
    return Math.max(this.#y + SLOPE, this.#notesFree - LINE_HEIGHT / 2, ...this.#free) + NOTE_GAP;
  }

  add(step: Step): void {
    const idleMs = step.at - (this.#at ?? step.at);
    this.#at = step.at;
    if (idleMs >= IDLE_MS) {
      const y = this.height;
      this.pauses.push({ y, words: `${(idleMs / 1_000).toFixed(1)} s later` });
      this.#y = y + LINE_HEIGHT + NOTE_GAP;
    }
    if (step.is === "fault") this.#fault(step);
    else if (step.is === "stored") this.#store(step);
    else if ("message" in step) this.#travel(step.is, step.message);
    else if (step.is === "asked") this.#ask(step.request);
    else {
      const span = this.#spanOf.get(step.request);
      if (span !== undefined) span.toY = this.#place(span.lane, span.fromY + STEP_GAP);
    }
  }

  /** Begins or ends the spans of a fault. */
  apply({ effect, nodes, standing }: Extract<Step, { is: "fault" }>, y: number): void {
    this.lanes.forEach((node, lane) => {
      const set = (is: "cut" | "stop", isOn: boolean): void => {
        const open = this.spans.find((span) => span.is === is && span.lane === lane && span.toY === undefined);
        if (isOn && open === undefined) this.spans.push({ is, lane, fromY: y });
        else if (!isOn && open !== undefined) open.toY = y;
      };
      if (standing !== undefined) for (const is of ["cut", "stop"] as const) set(is, standing[is].includes(node));
      else if (effect === "heal") set("cut", false);
      else if (effect !== "other" && nodes.includes(node)) set(effect === "cut" ? "cut" : "stop", effect !== "start");
    });
  }

  #place(lane: number, atLeast = 0, room = STEP_GAP): number {
    this.#y = Math.max(this.#y, this.#free[lane]!, atLeast);
    this.#free[lane] = this.#y + room;
    return this.#y;
  }

  #note(note: Omit<Note, "height">): void {
    const lines = [note.title, note.result].map((text) => (text === undefined ? 0 : linesOf(text, this.#columns)));
    const height = LINE_HEIGHT * (lines[0]! + lines[1]! + (note.value?.lines ?? 0));
    this.notes.push({ ...note, height });
    this.#notesFree = note.y + height + NOTE_GAP;
  }

  #ask(request: Request): void {
    const { node, title, result, state: tone, written } = request;
    const lane = this.lanes.indexOf(node);
    const y = this.#place(lane, Math.max(this.#notesFree, this.#y + STEP_GAP));
    const text = written && this.#valueWords(written);
    const value = text ? { text, lines: Math.min(VALUE_LINES_MAX, Math.ceil(text.length / this.#columns)) } : undefined;
    this.#note({ y, lane, tone, title, result, value });
    const span: Span = { is: "request", lane, fromY: y };
    this.spans.push(span);
    this.#spanOf.set(request, span);
  }

  #travel(is: "sent" | "received", message: Message): void {
    const [from, to] = [this.lanes.indexOf(message.from), this.lanes.indexOf(message.to)];
    if (is === "sent") {
      const arrow = { message, from, to, sentY: this.#place(from) };
      this.arrows.push(arrow);
      this.#arrowOf.set(message, arrow);
      return;
    }
    const arrow = this.#arrowOf.get(message);
    if (arrow !== undefined) arrow.receivedY = this.#place(to, arrow.sentY + SLOPE);
  }

  #store({ node, versions, hintFor, isExtra }: Extract<Step, { is: "stored" }>): void {
    const lane = this.lanes.indexOf(node);
    const names = versions.length > CHIP_LINES_MAX ? [versions.at(-1)!, `+${versions.length - 1}`] : versions;
    const remark = hintFor !== undefined ? [`for ${hintFor}`] : isExtra ? ["extra"] : [];
    const lines = [...(names.length > 0 ? names : ["none"]), ...remark];
    const y = this.#place(lane, 0, lines.length * LINE_HEIGHT + STEP_GAP);
    this.chips.push({ lane, y, lines, is: hintFor ? "hint" : versions.length > 1 ? "siblings" : "record" });
  }

  #fault(step: Extract<Step, { is: "fault" }>): void {
    const y = (this.#y = Math.max(this.#y, this.#notesFree, ...this.#free.map((free) => free + STEP_GAP)));
    this.#note({ y, tone: step.effect === "heal" || step.effect === "start" ? "mended" : "fault", title: step.words });
    this.apply(step, y);
    this.#y += NOTE_GAP;
  }
}
