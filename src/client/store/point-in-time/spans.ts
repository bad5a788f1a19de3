/** Sets of moments, as sorted lists of spans. */

import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";

/** Includes `from` and excludes `to`. */
export type Span = readonly [from: Millis, to: Millis];

export const includes = ([from, to]: Span, at: Millis): boolean => from <= at && at < to;

export function union(spans: readonly Span[]): Span[] {
  const merged: [Millis, Millis][] = [];
  for (const [from, to] of spans.filter((span) => span[0] < span[1]).sort((a, b) => a[0] - b[0])) {
    const last = merged.at(-1);
    if (last !== undefined && from <= last[1]) last[1] = Math.max(last[1], to);
    else merged.push([from, to]);
  }
  return merged;
}

/** The moments that are in exactly one of `spans`, and in none of `gaps`. */
export function coveredOnce(spans: readonly Span[], gaps: readonly Span[]): Span[] {
  const edgesOf = (all: readonly Span[], weight: number) =>
    all.flatMap(([from, to]) =>
      from < to
        ? [
            { at: from, weight },
            { at: to, weight: -weight },
          ]
        : [],
    );
  const edges = [...edgesOf(spans, 1), ...edgesOf(gaps, 2)].sort((a, b) => a.at - b.at);
  let depth = 0;
  return union(edges.flatMap(({ at, weight }, i): Span[] => ((depth += weight) === 1 ? [[at, edges[i + 1]!.at]] : [])));
}
