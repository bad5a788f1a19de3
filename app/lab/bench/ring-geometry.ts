/**
 * Positions on the drawing of the ring, a square of SIZE by SIZE with the ring in its centre. A share is a
 * part of a full turn, clockwise from the top.
 */

import type { Point } from "../../cluster/cluster-layout.ts";

export const SIZE = 620;

export interface Arc<Owner> {
  readonly owner: Owner;
  /** The first token, and the one after the last. */
  readonly from: number;
  readonly to: number;
}

export function pointAt(share: number, radius: number): Point {
  const angle = (share - 0.25) * 2 * Math.PI;
  return { x: SIZE / 2 + radius * Math.cos(angle), y: SIZE / 2 + radius * Math.sin(angle) };
}

/** Joins neighbouring tokens of one owner into one arc. */
export function arcsOf<Owner>(owners: readonly Owner[]): Arc<Owner>[] {
  const arcs: Arc<Owner>[] = [];
  owners.forEach((owner, token) => {
    const last = arcs.at(-1);
    if (last !== undefined && last.owner === owner) arcs[arcs.length - 1] = { ...last, to: token + 1 };
    else arcs.push({ owner, from: token, to: token + 1 });
  });
  return arcs;
}

/**
 * For each owner, how many partitions lie between the key's partition and the first one that the owner has, clockwise.
 * Undefined for an owner that has no partition, such as a server that keeps data.
 */
export function walkOf<Owner>(
  firsts: readonly Owner[],
  partition: number,
  owners: readonly Owner[],
): (number | undefined)[] {
  const ahead = [...firsts.slice(partition), ...firsts.slice(0, partition)];
  return owners.map((owner) => (ahead.includes(owner) ? ahead.indexOf(owner) : undefined));
}

/** The outline of a piece of the ring between two shares. */
export function sector(from: number, to: number, inner: number, outer: number): string {
  // An arc needs two different end points, so a full turn stops just before it closes.
  const end = to - from >= 1 ? from + 0.9999 : to;
  const large = end - from > 0.5 ? 1 : 0;
  const [a, b, c, d] = [pointAt(from, outer), pointAt(end, outer), pointAt(end, inner), pointAt(from, inner)];
  return `M${text(a)}A${outer} ${outer} 0 ${large} 1 ${text(b)}L${text(c)}A${inner} ${inner} 0 ${large} 0 ${text(d)}Z`;
}

export function text({ x, y }: Point): string {
  return `${x.toFixed(2)} ${y.toFixed(2)}`;
}

/** Deduplicates pairs of endpoints. `both` is true if the list contains both directions. */
export function pairsOf<End extends string>(
  ways: readonly { readonly from: End; readonly to: End }[],
): readonly { readonly from: End; readonly to: End; readonly both: boolean }[] {
  const all = new Set(ways.map(({ from, to }) => `${from} ${to}`));
  return ways.flatMap(({ from, to }) => {
    const both = all.has(`${to} ${from}`);
    return both && from > to ? [] : [{ from, to, both }];
  });
}
