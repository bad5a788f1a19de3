/** Extracts the reads and writes of one key from a world's trace. Positions are trace record numbers. */

import type { Dot } from "../../../src/core/dynamo/replica/dvvset.ts";
import { hasSeen } from "../model/views/key-copies.ts";
import type { LabWorld, TraceEvent } from "../model/worlds/world.ts";
import { nodeLabel } from "../node-label.ts";

export interface Request {
  /** The label of the node at which the client made the request. */
  readonly node: string;
  readonly began: number;
  /** Infinity while the request is pending. */
  ended: number;
  succeeded: boolean;
  /** The number of replies that the request waited for: its r or w. */
  quorum: number;
}

export interface Read extends Request {
  /** A tombstone is `undefined`. */
  values: readonly (string | undefined)[];
}

export type Write = Request & NonNullable<Extract<TraceEvent, { what: "asked" }>["write"]> & { readonly dots: Dot[] };

/** Both lists are in the order in which the requests began. */
export function historyOf(world: LabWorld, key: string): { reads: readonly Read[]; writes: readonly Write[] } {
  const names = new Map(world.nodes.map(({ id, name }) => [id, nodeLabel(name)]));
  const reads = new Map<number | undefined, Read>();
  const writes = new Map<number | undefined, Write>();
  for (const { key: of, event, request, number, node } of world.trace) {
    if (of !== key) continue;
    if (event.what === "asked") {
      const begun = { node: names.get(node!)!, began: number, ended: Infinity, succeeded: false, quorum: 0 };
      if (event.write === undefined) reads.set(request, { ...begun, values: [] });
      else writes.set(request, { ...begun, ...event.write, dots: [] });
    } else if (event.what === "answered") {
      const end = { ended: number, succeeded: event.outcome === "ok", quorum: event.report?.needed ?? 0 };
      Object.assign(writes.get(request) ?? {}, end);
      Object.assign(reads.get(request) ?? {}, end, { values: event.values });
    } else if (event.what === "stored") {
      for (const write of writes.values())
        write.dots.push(...(event.set?.siblings.find(({ operation }) => operation === write.operation)?.dots ?? []));
    }
  }
  return { reads: [...reads.values()], writes: [...writes.values()] };
}

/** Whether the writer of `later` had seen `earlier`, so that it overwrites or deletes that version on purpose. */
export function replaces(later: Write, earlier: Write): boolean {
  return later.began > earlier.began && hasSeen(later.context, earlier.dots);
}

/** A value for a sentence. It is shortened, because the student chose it. */
export function quoted(value: string | undefined): string {
  if (value === undefined) return "a deletion";
  const characters = Array.from(value);
  return `“${characters.length > 20 ? `${characters.slice(0, 19).join("")}…` : value}”`;
}
