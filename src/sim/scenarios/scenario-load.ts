/** Implements the command `load`: puts new keys at a fixed rate, without waiting for earlier puts to complete. */

import type { Key, Millis, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ScenarioCluster } from "./scenario-cluster.ts";
import { ScenarioError, duration } from "./scenario-words.ts";

/** `slowest` is the highest latency, in milliseconds, of an acknowledged put in the last third of the load. */
export type LoadFigures = Record<"ok" | "overloaded" | "failed" | "hints" | "forwarded" | "slowest", number>;

/** Parses the arguments of `load`, and returns when all puts have completed or failed. */
export function runLoad(cluster: ScenarioCluster, [number, span, ...names]: readonly string[]): LoadFigures {
  const { simulator: world, transcript, history, notes } = cluster;
  const [count, spanMs, writers] = [Number(number), duration(span), cluster.several(names)];
  if (!Number.isInteger(count) || writers.length === 0)
    throw new ScenarioError("load needs a number of puts and at least one node: load COUNT DURATION NODE...");
  const figures: LoadFigures = { ok: 0, overloaded: 0, failed: 0, hints: 0, forwarded: 0, slowest: 0 };
  const put = (i: number, startedAt: Millis): void => {
    const key = `load/${history.keys.size}` as Key;
    const operation = history.keys.size.toString(16).padStart(32, "0") as OperationId;
    const write = { operation, value: new Uint8Array(1), context: [], at: 1, w: undefined };
    const made = history.put(key, { ...write, seen: undefined });
    world.put(writers[i % writers.length]!, key, write, {}, (result) => {
      if (result?.outcome !== "put") {
        figures[result?.outcome === "failed" && result.failure.code === "overloaded" ? "overloaded" : "failed"]++;
        return;
      }
      const { needed, coordinator } = result.report;
      cluster.durability.onAcknowledged(made, needed);
      made.acknowledged = { needed, at: world.now, coordinator, flushed: 0 };
      figures.ok++;
      if (3 * i >= 2 * count) figures.slowest = Math.max(figures.slowest, Math.round(world.now - startedAt));
    });
  };
  for (let i = 0; i < count; i++) world.after((i * spanMs) / count, () => put(i, world.now));
  notes.clear();
  transcript.quiet = true;
  world.runUntil(world.now + spanMs + world.configOf(writers[0]!).requestTimeoutMs + 1);
  transcript.quiet = false;
  figures.hints = notes.get("hint-kept") ?? 0;
  figures.forwarded = notes.get("forwarded") ?? 0;
  const told = Object.entries(figures).map((figure) => figure.join("="));
  transcript.add(told.join(" "));
  return figures;
}
