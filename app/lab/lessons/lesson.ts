/**
 * A lesson has one idea and one or more rounds. In each round the student predicts, the moves are played with
 * real nodes, and the outcome is compared with the prediction.
 *
 * No outcome is written down beforehand: `observe` reads it from the world and its trace, and names the
 * choice that was right.
 */

import type { Key, Millis } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabAction, PutContext } from "../model/worlds/actions.ts";
import { defaultLabOptions, type LabOptions } from "../model/worlds/options.ts";
import type { Flight, LabNode, LabWorld, TraceRecord } from "../model/worlds/world.ts";
import { listed } from "../../shared/words.ts";
import type { Drawing } from "../bench/node-tags.ts";
import { nodeLabel } from "../node-label.ts";
import type { Phase, Subject, SubjectOf } from "../subjects/subject.ts";

export type Move = LabAction | Wait;

export interface Wait {
  readonly do: "wait";
  readonly forMs: Millis;
  /** In the order in which they happen. */
  readonly stops?: readonly Stop[];
  /** How long a message takes to cross the ring in real time, overriding the default. 0 disables slow motion. */
  readonly hopMs?: number;
  /** The messages to show in slow motion, instead of those about the key. */
  readonly follows?: (flight: Flight) => boolean;
  /** How many times faster than real time the wait plays outside of slow motion, overriding the default. */
  readonly speed?: number;
}

/** An event at which time pauses until the student continues. */
export interface Stop {
  readonly says: string;
  /** When to pause; by default, at the end of the wait. If the condition is never true, there is no pause. */
  readonly when?: (world: LabWorld) => boolean;
}

/** Where a student is within a round. Only the first round has an introduction. */
export type Step = "intro" | "predict" | "do" | "compare";

export interface Observation<Choice extends string = string> {
  /** The choice that was right. */
  readonly answer: Choice;
  /** What happened, including the measured numbers. */
  readonly seen: string;
}

export interface Round<Choice extends string = string> {
  /** Replaces the lesson's key and its notes in this round. */
  readonly key?: string;
  readonly note?: Drawing["note"];
  /** Hides the key's owners until the student has predicted, because they would give the answer away. */
  readonly hidesOwners?: boolean;
  /** Moves made unseen before the question. */
  readonly setup?: readonly Move[];
  /** Replaces the lesson's subject in this round. */
  readonly subject?: SubjectOf;
  readonly question: string;
  readonly choices: Readonly<Record<Choice, string>>;
  /** Describes the moves of the round. */
  readonly action: string;
  readonly moves: readonly Move[];
  /** Called after all moves. */
  observe(world: LabWorld): Observation<Choice>;
  readonly why: string;
}

export interface Lesson extends Pick<Drawing, "marks" | "note" | "valueWords" | "without"> {
  readonly id: string;
  /** The title and the idea are shown before the questions, so they set the scene and must not state an outcome. */
  readonly title: string;
  readonly idea: string;
  /** What the lesson has shown. It appears after the last round. */
  readonly takeaway: string;
  readonly options: LabOptions;
  /** Moves made before the student starts. */
  readonly before: readonly Move[];
  readonly key: string;
  /** What the stage shows; by default, the cluster. */
  readonly subject?: SubjectOf;
  /** The panel that "Explore" opens first. */
  readonly panel: string;
  readonly rounds: readonly Round[];
  /** An open question for a class, to be asked after the last round. */
  readonly discuss?: string;
  readonly simplified: string;
  /** The relevant section of the Dynamo paper (2007), unless the text names another source. */
  readonly section: string;
  /** The file that implements the idea. */
  readonly file: string;
}

/** Makes the compiler check that `observe` names one of the choices. */
export function round<Choice extends string>(one: Round<Choice>): Round {
  return one;
}

/** The unseen moves between the previous outcome, or the start, and the question of a round. */
export function setupOf({ before, rounds }: Pick<Lesson, "before" | "rounds">, index: number): readonly Move[] {
  return [...(index === 0 ? before : []), ...(rounds[index]?.setup ?? [])];
}

/** The key that the ring pins in a round, and how the ring is drawn. After the last round, `index` is their count. */
export function pictureOf(lesson: Lesson, index: number, isAsking: boolean): { key: string; drawing: Drawing } {
  const { key = lesson.key, note = lesson.note, hidesOwners } = lesson.rounds[index] ?? lesson.rounds.at(-1)!;
  const { marks, valueWords } = lesson;
  const without = isAsking && hidesOwners === true ? "owners" : lesson.without;
  return { key, drawing: { without, note, valueWords, marks } };
}

/** What the stage shows in a round. After the last round, `index` is their count. */
export function subjectOf(lesson: Lesson, index: number, world: LabWorld, phase: Phase): Subject | undefined {
  const { key = lesson.key, subject = lesson.subject } = lesson.rounds[index] ?? lesson.rounds.at(-1)!;
  return subject?.(world, { phase, key });
}

export function optionsWith(
  changes: Partial<Omit<LabOptions, "parameters">> & { readonly parameters?: Partial<LabOptions["parameters"]> },
): LabOptions {
  return { ...defaultLabOptions, ...changes, parameters: { ...defaultLabOptions.parameters, ...changes.parameters } };
}

/** Creates nodes a, b, c, …; `zoneOf` returns each node's zone from its index. */
export function nodesNamed(
  count: number,
  zoneOf: (place: number) => string = (place) => `z${place}`,
): LabOptions["nodes"] {
  return Array.from({ length: count }, (_, i) => ({ name: String.fromCharCode(97 + i), capacity: 1, zone: zoneOf(i) }));
}

export const wait = (forMs: Millis): Move => ({ do: "wait", forMs });
/** Waits, then pauses. */
export const pauseAfter = (forMs: Millis, says: string): Wait => ({ do: "wait", forMs, stops: [{ says }] });
/** Waits, pausing at each of the given stops. */
export const watch = (forMs: Millis, ...stops: Stop[]): Wait => ({ do: "wait", forMs, stops });
/** A condition that is true once a matching message is halfway to its receiver. */
export const halfway =
  (is: (flight: Flight) => boolean) =>
  ({ flightsUnderWay, now }: LabWorld): boolean =>
    flightsUnderWay.some((flight) => is(flight) && 2 * now >= flight.sentAt + (flight.arrivesAt ?? Infinity));
export const get = (node: string, key: string): Move => ({ do: "get", node, key });

export function put(node: string, key: string, value: string, context: PutContext, quorum?: { w: number }): Move {
  return { do: "put", node, key, value, context, ...quorum };
}

type Answered = TraceRecord & { readonly event: Extract<TraceRecord["event"], { what: "answered" }> };

/** All answers that callers got, in order. */
export function answers(world: LabWorld, key?: string): readonly Answered[] {
  return world.trace.filter(
    (record): record is Answered => record.event.what === "answered" && (key === undefined || record.key === key),
  );
}

/**
 * The values that the latest get of this key found, with "a delete" for a tombstone. Empty if it found
 * nothing, failed, or has no answer yet.
 */
export function lastFound(world: LabWorld, key: string): readonly string[] {
  const asked = world.trace.findLast(
    ({ key: of, event }) => of === key && event.what === "asked" && event.operation === "get",
  );
  const answer = answers(world, key).find(({ request }) => request === asked?.request);
  return (answer?.event.values ?? []).map((value) => value ?? "a delete").sort();
}

/** Determines a round's outcome from the result of the latest get of this key. */
export function byRead<const Choice extends string>(key: string, answerOf: (found: readonly string[]) => Choice) {
  return (world: LabWorld): Observation<Choice> => {
    const found = lastFound(world, key);
    return { answer: answerOf(found), seen: `The read returned ${quoted(found)}.` };
  };
}

/** For example: “old” and “new”. */
export function quoted(values: readonly string[]): string {
  return listed(values.map((value) => `“${value}”`)) || "nothing";
}

/** Keeps a formula such as "R + W > N" on one line. */
export function unbroken(text: string): string {
  return text.replaceAll(/ ([=+>]) /g, "\u00a0$1\u00a0");
}

/** For example: A, C and D. */
export function labelsOf(nodes: readonly LabNode[]): string {
  return listed(nodes.map(({ name }) => nodeLabel(name)));
}

/** The nodes whose replies counted for a request. */
export function repliersTo(answer: Answered | undefined, world: LabWorld): readonly LabNode[] {
  return world.nodes.filter(({ id }) => answer?.event.report?.answered.includes(id));
}

export function node(world: LabWorld, name: string): LabNode {
  return world.nodes.find((each) => each.name === name)!;
}

/** The nodes whose disks have a record of this key now. */
export function holdersOf(world: LabWorld, key: string): readonly LabNode[] {
  return world.nodes.filter(({ id }) => world.recordsOf(id, key as Key).record !== undefined);
}

/** The number of hints on all nodes. */
export function hintsKept(world: LabWorld): number {
  return world.nodes.reduce((sum, { id }) => sum + (world.viewOf(id)?.hintsOwed ?? 0), 0);
}
