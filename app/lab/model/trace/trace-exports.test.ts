import { describe, expect, test } from "vitest";
import type { NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { compareCausally } from "./causal-clock.ts";
import { clocksOf, toChromeTrace, toShiViz } from "./trace-exports.ts";
import { defaultLabOptions } from "../worlds/options.ts";
import { SimulatedWorld } from "../worlds/simulated-world.ts";

/** A world with a request, a crash and a duplicated message. */
function lived(): { readonly of: SimulatedWorld; readonly nameOf: (node: NodeId) => string } {
  const of = new SimulatedWorld(defaultLabOptions);
  of.act({ do: "put", node: "a", key: "carts/ada", value: "milk\nand eggs", context: "none" });
  of.runUntil(3);
  of.act({
    do: "duplicate",
    flight: of.flights.find(({ kind, fate }) => kind === "replica-put" && fate === "under-way")!.id,
  });
  of.runUntil(1_000);
  of.act({ do: "crash", node: "b" });
  of.act({ do: "get", node: "e", key: "carts/ada" });
  of.runUntil(5_000);
  return { of, nameOf: (node) => of.nodes.find(({ id }) => id === node)!.name };
}

test("clocks that are computed again equal those of the complete trace", () => {
  const { of } = lived();
  const clocks = clocksOf(of.trace);
  const there = of.trace.filter(({ node }) => node !== undefined);
  const order = (a: number, b: number) =>
    compareCausally(clocks.get(there[a]!.number)!.clock, clocks.get(there[b]!.number)!.clock);
  for (let a = 0; a < there.length; a += 7)
    for (let b = 0; b < there.length; b += 11)
      expect(order(a, b)).toBe(compareCausally(there[a]!.clock, there[b]!.clock));
});

describe("ShiViz", () => {
  /** Reads a file as ShiViz does: applies the expression in the first line to everything after the second. */
  function read(
    file: string,
  ): { readonly event: string; readonly host: string; readonly clock: Record<string, number> }[] {
    const [expression = "", delimiter = "", ...rest] = file.split("\n");
    expect(delimiter).toBe("");
    return [...rest.join("\n").matchAll(new RegExp(expression, "g"))].map(({ groups }) => ({
      event: groups!["event"]!,
      host: groups!["host"]!,
      clock: JSON.parse(groups!["clock"]!) as Record<string, number>,
    }));
  }

  test.each([0, 40])("reads every record from number %i on, counted from 1 at each host", (from) => {
    const { of, nameOf } = lived();
    const records = of.trace.slice(from);
    const events = read(toShiViz(records, nameOf));
    const there = records.filter(({ node }) => node !== undefined);
    expect(events).toHaveLength(there.length);
    const counts = new Map<string, number>();
    events.forEach(({ event, host, clock }, i) => {
      expect(host).toBe(nameOf(there[i]!.node!));
      expect(event).toContain(there[i]!.label.replace(/\s+/g, " "));
      counts.set(host, (counts.get(host) ?? 0) + 1);
      // A host's own count is the event's number, and its counts of others never exceed what exists.
      expect(clock[host]).toBe(counts.get(host));
      for (const [other, count] of Object.entries(clock)) expect(count).toBeLessThanOrEqual(counts.get(other) ?? 0);
    });
    // The sender's event of each received message is known.
    const sentAs = new Map(there.map(({ number }, i) => [number, events[i]!]));
    const received = there.flatMap(({ event }, i) =>
      event.what === "received" ? [{ i, from: event.sentRecord }] : [],
    );
    expect(received.length).toBeGreaterThan(50);
    for (const { i, from: number } of received) {
      const sending = sentAs.get(number);
      if (sending !== undefined)
        expect(events[i]!.clock[sending.host]).toBeGreaterThanOrEqual(sending.clock[sending.host]!);
    }
  });
});

describe("Chrome's trace", () => {
  interface Event {
    readonly ph: string;
    readonly pid: number;
    readonly tid: number;
    readonly ts: number;
    readonly dur?: number;
    readonly id: string;
    readonly cat: string;
    readonly name: string;
    readonly args?: Record<string, unknown>;
  }

  test("has a process for each node, a span for each request, and a flow for each received message", () => {
    const { of, nameOf } = lived();
    const { traceEvents: events } = JSON.parse(toChromeTrace(of.trace, nameOf)) as { traceEvents: Event[] };
    const names = events
      .filter(({ ph, name }) => ph === "M" && name === "process_name")
      .map(({ args }) => args!["name"]);
    expect([...names].sort()).toEqual(["a", "b", "c", "d", "e", "world"]);
    const asked = of.trace.filter(({ event }) => event.what === "asked");
    expect(events.filter(({ ph }) => ph === "b").map(({ id, ts }) => [id, ts])).toEqual(
      asked.map(({ request, at }) => [String(request), at * 1_000]),
    );
    expect(
      events
        .filter(({ ph }) => ph === "e")
        .map(({ id }) => id)
        .sort(),
    ).toEqual(asked.map(({ request }) => String(request)));
    const starts = new Map(events.filter(({ ph }) => ph === "s").map((event) => [event.id, event]));
    const ends = events.filter(({ ph }) => ph === "f");
    const sent = new Set(of.trace.flatMap(({ number, event }) => (event.what === "sent" ? [number] : [])));
    const came = new Set(
      of.trace.flatMap(({ event }) =>
        event.what === "received" && sent.has(event.sentRecord) ? [event.sentRecord] : [],
      ),
    );
    expect(ends).toHaveLength(came.size);
    expect(starts.size).toBe(came.size);
    const slices = events.filter(({ ph, dur }) => ph === "X" && dur! > 0);
    for (const end of ends) {
      const start = starts.get(end.id)!;
      expect(start.ts).toBeLessThan(end.ts);
      // Each end is attached to a slice of its thread.
      for (const { pid, tid, ts } of [start, end])
        expect(slices.some((slice) => slice.pid === pid && slice.tid === tid && slice.ts === ts)).toBe(true);
    }
    expect(events.some(({ ph, name }) => ph === "i" && name.includes("crash b"))).toBe(true);
  });

  test("of a part of a run has no end of a span without its beginning", () => {
    const { of, nameOf } = lived();
    const { traceEvents: events } = JSON.parse(toChromeTrace(of.trace.slice(10), nameOf)) as { traceEvents: Event[] };
    const begun = new Set(events.filter(({ ph }) => ph === "b" || ph === "s").map(({ cat, id }) => `${cat} ${id}`));
    for (const { ph, cat, id } of events) if (ph === "e" || ph === "f") expect(begun.has(`${cat} ${id}`)).toBe(true);
  });
});
