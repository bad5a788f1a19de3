/**
 * Groups nodes by network partition, and computes the actions that move a node between groups.
 *
 * A one-way partition does not split a group: two nodes belong together if at least one can reach the other.
 */

import type { LabAction } from "../model/worlds/actions.ts";
import type { LabNode } from "../model/worlds/world.ts";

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

/** The actions that separate a node from all others. The list is empty if it is alone already. */
export function actsOfCutOff(nodes: readonly Node[], cuts: readonly Cut[], name: string): readonly LabAction[] {
  const group = groupsOf(nodes, cuts).find((each) => each.some((node) => node.name === name)) ?? [];
  const other = nodes.map((node) => node.name).filter((each) => each !== name);
  return group.length > 1 ? [{ do: "cut", side: [name], other }] : [];
}

/**
 * The actions that move a node to the group with this index. One-way cuts stay as they are. The list is empty if the
 * node is already there.
 */
export function actsOfMove(
  nodes: readonly Node[],
  cuts: readonly Cut[],
  name: string,
  to: number,
): readonly LabAction[] {
  const groups = groupsOf(nodes, cuts).map((group) => group.map((node) => node.name));
  if (!groups.flat().includes(name) || groups[to]?.includes(name) !== false) return [];
  const next = groups.map((group) => group.filter((each) => each !== name));
  next[to]!.push(name);
  const sides = next.filter((group) => group.length > 0);

  const acts: LabAction[] = [{ do: "heal" }];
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
