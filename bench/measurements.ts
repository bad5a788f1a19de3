/** The benchmark's results as data, which is saved, printed as JSON and turned into tables. */

import { type RatioRow, rounded } from "./figures.ts";
import type { BusiestRow } from "./parts/busiest.ts";
import type { ClosedRow, KeysRow, UncachedRow } from "./parts/closed.ts";
import type { ConvergedRow } from "./parts/converged.ts";
import type { EverydayRow } from "./parts/everyday.ts";
import type { FormingRow } from "./parts/forming.ts";
import type { JoinRow } from "./parts/join.ts";
import type { ListsRow } from "./parts/lists.ts";
import type { ClosedMembersRow, CrowdRow, RoutedRow } from "./parts/crowds.ts";
import type { DynamoDbRow } from "./parts/dynamodb.ts";
import type { LiveRow } from "./parts/live.ts";
import type { OpenRow } from "./parts/open.ts";
import type { PeerRow } from "./parts/peers.ts";
import type { ReopenRow } from "./parts/reopen.ts";
import type { RingRow } from "./parts/rings.ts";
import type { ScaleRow } from "./parts/scale.ts";
import type { SimulatedRow } from "./parts/simulated.ts";
import type { TablesRow } from "./parts/tables.ts";
import { PARTS, type PartName, UsageError } from "./plan.ts";
import type { Subject } from "./systems.ts";

export type Row =
  | RatioRow
  | EverydayRow
  | ClosedRow
  | KeysRow
  | UncachedRow
  | ConvergedRow
  | ListsRow
  | ClosedMembersRow
  | CrowdRow
  | RoutedRow
  | LiveRow
  | OpenRow
  | PeerRow
  | ReopenRow
  | RingRow
  | ScaleRow
  | JoinRow
  | FormingRow
  | TablesRow
  | DynamoDbRow
  | SimulatedRow
  | BusiestRow;

/** The results of one benchmark part for one system. */
export interface Measurement {
  readonly part: PartName;
  readonly subject: Subject;
  /** The version of a third-party library. */
  readonly version?: string | undefined;
  readonly browser?: string | undefined;
  readonly machine: string;
  readonly processors: number;
  /** The load average before the run. */
  readonly load: number;
  /** The share of CPU time that the host of a virtual machine stole during the measurement. */
  readonly stolen?: number | undefined;
  readonly date: string;
  readonly rounds: number;
  readonly roundMs: number;
  readonly seconds: number;
  /** Why the measurement ended early. `rows` then holds the rows completed so far. */
  readonly failure?: string | undefined;
  readonly rows: readonly Row[];
}

export function rowsOf<Kind extends Row["kind"]>(
  all: readonly Measurement[],
  kind: Kind,
): Extract<Row, { kind: Kind }>[] {
  return all.flatMap(({ rows }) => rows).filter((row): row is Extract<Row, { kind: Kind }> => row.kind === kind);
}

/** Newer measurements replace older ones, except that a failed measurement never replaces a successful one. */
export function merged(older: readonly Measurement[], newer: readonly Measurement[]): Measurement[] {
  const kept = new Map<string, Measurement>();
  for (const each of [...older, ...newer]) {
    const name = `${each.part} ${each.subject}`;
    if (each.failure === undefined || !kept.has(name) || kept.get(name)!.failure !== undefined) kept.set(name, each);
  }
  return [...kept.values()].sort((a, b) => PARTS.indexOf(a.part) - PARTS.indexOf(b.part));
}

/** Rounds fractions. Integers, such as counts and settings, stay exact. */
export function toJson(value: unknown): string {
  return JSON.stringify(value, (_, each: unknown) =>
    typeof each === "number" && !Number.isInteger(each) ? rounded(each) : each,
  );
}

/** Formats the measurements as JSON with one line per row. */
export function toFile(measurements: readonly Measurement[]): string {
  return `${toJson({ measurements }).replace(/\{"(part|kind)":/g, "\n$&")}\n`;
}

export function fromFile(text: string): Measurement[] {
  const saved = JSON.parse(text, (_, each: unknown) => each ?? Number.NaN) as { measurements?: Measurement[] };
  if (!Array.isArray(saved.measurements) || !saved.measurements.every(({ rows }) => Array.isArray(rows)))
    throw new UsageError("The file contains no benchmark results.");
  return saved.measurements;
}
