/**
 * Exports a trace in two formats for other tools.
 *
 * - ShiViz (bestchai.bitbucket.io/shiviz) draws a space-time diagram from vector clocks. The file starts with the
 *   regular expression that parses it, then an empty line (meaning a single execution), then two lines per event.
 *   Events are numbered from 1 at each host. Events without a node are omitted, because the format requires a host.
 * - Chrome's Trace Event Format, which Perfetto also reads, shows requests as spans and messages as flows between short
 *   slices. Times are in microseconds.
 *
 * The vector clocks are recomputed from the given records, so that an excerpt of a trace is self-contained.
 */

import type { NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { type CausalClock, tick } from "./causal-clock.ts";
import type { TraceRecord } from "../worlds/world.ts";

export const SHIVIZ_EXPRESSION = String.raw`(?<event>.*)\n(?<host>\S*) (?<clock>{.*})`;

/** Computes the vector clock of each record that has a node, as if the trace began with these records. */
export function clocksOf(records: readonly TraceRecord[]): Map<number, { place: number; clock: CausalClock }> {
  const places = new Map<NodeId, number>();
  const latest = new Map<NodeId, CausalClock>();
  const sentWith = new Map<number, CausalClock>();
  const clocks = new Map<number, { place: number; clock: CausalClock }>();
  for (const { number, node, event } of records) {
    if (node === undefined) continue;
    let place = places.get(node);
    if (place === undefined) places.set(node, (place = places.size));
    const heard = event.what === "received" ? sentWith.get(event.sentRecord) : undefined;
    const clock = tick(latest.get(node) ?? [], place, heard);
    latest.set(node, clock);
    if (event.what === "sent") sentWith.set(number, clock);
    clocks.set(number, { place, clock });
  }
  return clocks;
}

/** `nameOf` must give each node a unique name without spaces. */
export function toShiViz(records: readonly TraceRecord[], nameOf: (node: NodeId) => string): string {
  const clocks = clocksOf(records);
  const hosts: string[] = [];
  const lines = [SHIVIZ_EXPRESSION, ""];
  for (const { number, node, at, label } of records) {
    const found = clocks.get(number);
    if (node === undefined || found === undefined) continue;
    hosts[found.place] ??= nameOf(node);
    const counts = found.clock.flatMap((count, place) => (count > 0 ? [[hosts[place]!, count] as const] : []));
    lines.push(`${at.toFixed(3)} ms ${label.replace(/\s+/g, " ")}`);
    lines.push(`${nameOf(node)} ${JSON.stringify(Object.fromEntries(counts))}`);
  }
  return `${lines.join("\n")}\n`;
}

interface ChromeEvent {
  readonly name: string;
  readonly ph: "M" | "X" | "b" | "e" | "s" | "f" | "i";
  readonly pid: number;
  readonly tid: number;
  readonly ts?: number;
  readonly dur?: number;
  readonly cat?: string;
  readonly id?: string;
  readonly bp?: "e";
  readonly s?: "g";
  readonly args?: Readonly<Record<string, unknown>>;
}

/** The process id under which events without a node are shown. */
const WORLD = 0;
const MESSAGES = 1;
const EVENTS = 2;
/** A slice needs a duration so that a flow can attach to it. */
const SLICE_US = 100;

/** The trace as JSON. Each node is a process with one thread for messages and one for everything else. */
export function toChromeTrace(records: readonly TraceRecord[], nameOf: (node: NodeId) => string): string {
  const processes = new Map<NodeId, number>();
  const events: ChromeEvent[] = [{ name: "process_name", ph: "M", pid: WORLD, tid: 0, args: { name: "world" } }];
  const processOf = (node: NodeId): number => {
    let pid = processes.get(node);
    if (pid === undefined) {
      processes.set(node, (pid = processes.size + 1));
      events.push({ name: "process_name", ph: "M", pid, tid: 0, args: { name: nameOf(node) } });
      events.push({ name: "thread_name", ph: "M", pid, tid: MESSAGES, args: { name: "messages" } });
      events.push({ name: "thread_name", ph: "M", pid, tid: EVENTS, args: { name: "events" } });
    }
    return pid;
  };
  const sent = new Set(records.flatMap(({ number, event }) => (event.what === "sent" ? [number] : [])));
  const flows = new Set(
    records.flatMap(({ event }) => (event.what === "received" && sent.has(event.sentRecord) ? [event.sentRecord] : [])),
  );
  const begun = new Set<number>();
  for (const record of records) {
    const { number, node, at, label, event, request, key } = record;
    const ts = Math.round(at * 1_000);
    if (node === undefined) {
      events.push({ name: label, ph: "i", pid: WORLD, tid: 0, ts, s: "g", cat: event.what });
      continue;
    }
    const pid = processOf(node);
    const args = { record: number, key, request };
    const span = { pid, tid: EVENTS, ts, cat: "request", id: String(request) };
    if (event.what === "sent" || event.what === "received") {
      const flow = { name: event.kind, pid, tid: MESSAGES, ts, cat: "message" };
      events.push({ name: label, ph: "X", pid, tid: MESSAGES, ts, dur: SLICE_US, cat: event.kind, args });
      if (flows.has(number)) events.push({ ...flow, ph: "s", id: String(number) });
      // A message that arrived twice has one flow, to its first arrival.
      if (event.what === "received" && flows.delete(event.sentRecord))
        events.push({ ...flow, ph: "f", bp: "e", id: String(event.sentRecord) });
    } else if (event.what === "asked") {
      begun.add(request!);
      events.push({ ...span, name: label, ph: "b", args });
    } else if (event.what === "answered") {
      if (begun.delete(request!))
        events.push({ ...span, name: "answered", ph: "e", args: { ...args, outcome: event.outcome } });
    } else events.push({ name: label, ph: "X", pid, tid: EVENTS, ts, dur: SLICE_US, cat: event.what, args });
  }
  return JSON.stringify({ displayTimeUnit: "ms", traceEvents: events });
}
