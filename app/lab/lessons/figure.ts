/** The figures in a lesson's card, which show what the ring cannot, and the functions that read them from a world. */

import type { Clock } from "../../../src/core/replica/dvvset.ts";
import type { Key, Millis } from "../../../src/core/protocol/identifiers.ts";
import { type TableHeat, tableHeat } from "../../../src/lab/views/table-heat.ts";
import { type Version, versionsIn } from "../../../src/lab/views/version-graph.ts";
import type { LabWorld } from "../../../src/lab/worlds/world.ts";
import type { Quantities } from "../../../src/reconcile/quantities.ts";
import { observedOf, plainCart, titleOf, unionOf } from "../carts/cart-text.ts";
import { nodeLabel } from "../node-label.ts";
import { leaseWords } from "../../../src/lab/views/lease.ts";

type BookState = "in cart" | "added" | "removed" | "never seen" | "lost" | "came back";

export type Figure =
  | { readonly of: "carts"; readonly books: string[]; readonly rows: { label: string; states: BookState[] }[] }
  /** Each generation holds the versions that replace those of the generation before it. */
  | { readonly of: "versions"; readonly generations: { value: string; clock: string; isCurrent: boolean }[][] }
  /** `terms` has the term of each of the latest log entries, starting at the same index in every row. */
  | { readonly of: "logs"; readonly rows: { label: string; role: string; term: number; terms: number[] }[] }
  | { readonly of: "moves"; readonly rows: readonly { label: string; moved: readonly boolean[] }[] }
  | { readonly of: "rings"; readonly rings: readonly { label: string; marks: number[]; busiest: number }[] }
  /** `leaders` names the leader of each partition. */
  | ({ readonly of: "heat"; readonly leaders: readonly string[] } & TableHeat)
  | { readonly of: "waits"; readonly ms: readonly Millis[] };

/** Compares conflicting carts book by book, and a merge of them with what the shopper wanted. */
export function cartsFigure(texts: readonly string[], merged?: Quantities): Figure {
  const carts = texts.flatMap((text) => plainCart(text) ?? []);
  const ids = [...unionOf(texts).keys()];
  // The observed-remove merge knows whether a cart lacks a book because it removed it or because it never saw it.
  const wanted = observedOf(texts);
  const isNew = (id: string): boolean => wanted.has(id) && carts.some(({ items }) => !items.has(id));
  const rows = carts.map(({ by, items }) => ({
    label: by.charAt(0).toUpperCase() + by.slice(1),
    states: ids.map((id): BookState => {
      if (items.has(id)) return isNew(id) ? "added" : "in cart";
      return isNew(id) ? "never seen" : "removed";
    }),
  }));
  if (merged !== undefined) {
    const states = ids.map((id): BookState => {
      if (merged.has(id)) return wanted.has(id) ? "in cart" : "came back";
      return wanted.has(id) ? "lost" : "removed";
    });
    rows.push({ label: "Merged", states });
  }
  return { of: "carts", books: ids.map(titleOf), rows };
}

function clockWords(clock: Clock, world: LabWorld): string {
  const nameOf = (actor: string): string => world.nodes.find(({ id }) => actor.startsWith(id))?.name ?? "?";
  return clock
    .map(({ actor, counter }) => `${nodeLabel(nameOf(actor))}:${counter}`)
    .sort()
    .join(", ");
}

function versionsFigure(world: LabWorld, key: string, clockOf: (version: Version) => string): Figure {
  const { versions, edges } = versionsIn(world, key as Key);
  const depthOf = (operation: Version["operation"]): number =>
    Math.max(0, ...edges.filter(({ to }) => to === operation).map(({ from }) => depthOf(from) + 1));
  const generations: Extract<Figure, { of: "versions" }>["generations"] = [];
  for (const version of versions) {
    const { operation, value = "deleted", isSibling } = version;
    (generations[depthOf(operation)] ??= []).push({ value, clock: clockOf(version), isCurrent: isSibling });
  }
  return { of: "versions", generations };
}

/** The history of a key, with the vector clocks of the paper's figure 3. */
export function clocksFigure(world: LabWorld, key: string): Figure {
  return versionsFigure(world, key, ({ clock = [] }) => `[${clockWords(clock, world)}]`);
}

/** The history of a key, with each version's dot shown apart from its writer's context. */
export function dotsFigure(world: LabWorld, key: string): Figure {
  const writes = world.trace.flatMap(({ event }) => (event.what === "asked" && event.write ? [event.write] : []));
  return versionsFigure(world, key, ({ operation, dots }) => {
    const context = writes.find((write) => write.operation === operation)?.context ?? [];
    return `dot ${clockWords(dots, world)}, had seen ${clockWords(context, world) || "nothing"}`;
  });
}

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
