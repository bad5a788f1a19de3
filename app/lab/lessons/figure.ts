/** The figures in a lesson's card, which show what the ring cannot, and the functions that read them from a world. */

import type { Millis } from "../../../src/core/protocol/identifiers.ts";
import { type TableHeat, tableHeat } from "../../../src/lab/views/table-heat.ts";
import type { LabWorld } from "../../../src/lab/worlds/world.ts";
import { nodeLabel } from "../node-label.ts";
import { leaseWords } from "../../../src/lab/views/lease.ts";

export type Figure =
  /** `terms` has the term of each of the latest log entries, starting at the same index in every row. */
  | { readonly of: "logs"; readonly rows: { label: string; role: string; term: number; terms: number[] }[] }
  /** `leaders` names the leader of each partition. */
  | ({ readonly of: "heat"; readonly leaders: readonly string[] } & TableHeat)
  | { readonly of: "waits"; readonly ms: readonly Millis[] };

const CHART_SECONDS = 30;

export function heatFigure(world: LabWorld): Figure {
  const [heat, { nodes }] = [tableHeat(world, CHART_SECONDS), world];
  const labelOf = (leader: string): string => nodeLabel(nodes.find(({ id }) => id === leader)!.name);
  return { of: "heat", ...heat, leaders: heat.partitions.map(({ leaders }) => leaders.map(labelOf).join("/") || "?") };
}

const ENTRIES_MAX = 10;
const ROLES = {
  following: "follower",
  asking: "candidate",
  standing: "candidate",
  waiting: "elected, waiting",
  leading: "leader",
};

/** The role, term and log of these replicas of the table, as each of them sees it. */
export function logsFigure(world: LabWorld, names: readonly string[]): Figure {
  const replicas = world.nodes
    .filter(({ name }) => names.includes(name))
    .flatMap((node) => {
      const view = world.viewOf(node.id)?.tables;
      return view === undefined || view.role === "away" ? [] : [{ node, view, role: ROLES[view.role] }];
    });
  const skipped = Math.max(0, ...replicas.map(({ view }) => view.lastIndex - ENTRIES_MAX));
  const rows = replicas.map(({ node, view: { term, terms, lastIndex }, role }) => {
    const lease = leaseWords(node, world);
    return {
      label: nodeLabel(node.name),
      role: lease === undefined ? role : `${role}, ${lease}`,
      term,
      terms: terms.slice(Math.max(0, terms.length - lastIndex + skipped)),
    };
  });
  return { of: "logs", rows };
}
