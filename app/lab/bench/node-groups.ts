/**
 * Groups nodes by network partition, and computes the actions that move a node between groups. Groups that are cut off
 * from the main group are drawn on a shelf below the ring.
 *
 * A one-way partition does not split a group: two nodes belong together if at least one can reach the other.
 */

import type { LabAction } from "../../../src/lab/worlds/actions.ts";
import type { LabNode } from "../../../src/lab/worlds/world.ts";
import { type Point, SIZE } from "./ring-geometry.ts";

export const SHELF_TOP = 628;
export const SHELF_HEIGHT = 112;
const EDGE = 12;

type Node = Pick<LabNode, "id" | "name">;
type Cut = { readonly from: string; readonly to: string };

/** The groups, largest first, with ties broken by their first node. Each group is in the order of `nodes`. */
export function groupsOf<Each extends Node>(
  nodes: readonly Each[],
  cuts: readonly Cut[],
): readonly (readonly Each[])[] {
  const ways = new Set(cuts.map(({ from, to }) => `${from} ${to}`));
  const isApart = (a: Each, b: Each): boolean => ways.has(`${a.id} ${b.id}`) && ways.has(`${b.id} ${a.id}`);
  const left = new Set(nodes);
  const groups: Each[][] = [];
  for (const node of nodes) {
    if (!left.delete(node)) continue;
    const group = [node];
    for (const member of group)
      for (const other of [...left])
        if (!isApart(member, other)) {
          left.delete(other);
          group.push(other);
        }
    groups.push(group.sort((a, b) => nodes.indexOf(a) - nodes.indexOf(b)));
  }
  return groups.sort((a, b) => b.length - a.length || nodes.indexOf(a[0]!) - nodes.indexOf(b[0]!));
}

/**
 * The actions that move a node to the ring's group, or to the cut-off group with this index. An index past
 * the last one starts a new group. One-way cuts stay as they are. The list is empty if the node is already
 * there, or if the ring would lose its last node.
 */
export function actsOfMove<Each extends Node>(
  nodes: readonly Each[],
  cuts: readonly Cut[],
  name: string,
  to: "ring" | number,
): readonly LabAction[] {
  const groups = groupsOf(nodes, cuts).map((group) => group.map((node) => node.name));
  const now = groups.findIndex((group) => group.includes(name));
  const [ring = [], ...shelved] = groups;
  const target = to === "ring" ? 0 : Math.min(to, shelved.length) + 1;
  if (now < 0 || now === target || (now === 0 && ring.length === 1)) return [];
  const next = [ring, ...shelved].map((group) => group.filter((each) => each !== name));
  (next[target] ??= []).push(name);
  const sides = next.filter((group) => group.length > 0);

  const acts: LabAction[] = cuts.length === 0 ? [] : [{ do: "heal" }];
  sides.forEach((side, i) => {
    if (i > 0) acts.push({ do: "cut", side, other: sides.slice(0, i).flat() });
  });
  const nameOf = new Map<string, string>(nodes.map(({ id, name: each }) => [id, each]));
  const sideOf = new Map(sides.flatMap((side, i) => side.map((each) => [each, i] as const)));
  const ways = new Set(cuts.map(({ from, to: heard }) => `${from} ${heard}`));
  for (const cut of cuts) {
    const [from, heard] = [nameOf.get(cut.from), nameOf.get(cut.to)];
    if (from === undefined || heard === undefined || ways.has(`${cut.to} ${cut.from}`)) continue;
    if (sideOf.get(from) === sideOf.get(heard)) acts.push({ do: "cut-one-way", from: [from], to: [heard] });
  }
  return acts;
}

export interface Island<Each> {
  readonly nodes: readonly Each[];
  readonly x: number;
  readonly width: number;
}

/**
 * Divides the shelf into one island for each cut-off group, as wide as its share of nodes. Without such a
 * group, there is one empty island.
 */
export function islandsOf<Each>(groups: readonly (readonly Each[])[]): readonly Island<Each>[] {
  const room = SIZE - 2 * EDGE;
  if (groups.length === 0) return [{ nodes: [], x: EDGE, width: room }];
  const all = groups.reduce((sum, group) => sum + group.length, 0);
  const free = room - EDGE * (groups.length - 1);
  let x = EDGE;
  return groups.map((nodes) => {
    const width = (free * nodes.length) / all;
    const island = { nodes, x, width };
    x += width + EDGE;
    return island;
  });
}

/** The places of the nodes in an island, in as many rows as they need. */
export function placesOn<Each>({ nodes, x, width }: Island<Each>, radius: number): readonly Point[] {
  const top = SHELF_TOP + 26;
  const height = SHELF_HEIGHT - 34;
  const perRow = Math.max(1, Math.ceil(nodes.length / Math.max(1, Math.floor(height / (2 * radius + 4)))));
  const columns = Math.max(perRow, Math.min(nodes.length, Math.floor(width / (2 * radius + 12))));
  const rows = Math.max(1, Math.ceil(nodes.length / columns));
  return nodes.map((_, i) => ({
    x: x + (((i % columns) + 0.5) * width) / Math.min(columns, nodes.length),
    y: top + ((Math.floor(i / columns) + 0.5) * height) / rows,
  }));
}

/** The island at this point. Points above the shelf are on the ring. */
export function dropAt<Each>(islands: readonly Island<Each>[], { x, y }: Point): "ring" | number {
  if (y < SHELF_TOP) return "ring";
  const at = islands.findIndex((island) => x < island.x + island.width + EDGE / 2);
  return at < 0 ? islands.length - 1 : at;
}
