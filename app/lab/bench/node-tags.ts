/** The labels shown at a node: its copy of the selected key, its hints, its voter role and its faults. */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { textOf } from "../model/trace/tracer.ts";
import { keepsExtraCopy } from "../model/views/key-copies.ts";
import type { LabNode, LabWorld } from "../model/worlds/world.ts";
import type { Tag } from "../../cluster/cluster-picture.ts";
import { nodeLabel } from "../node-label.ts";

/** What a lesson or the tour changes in the drawing. */
export interface Drawing {
  /** Without "ring", no ring and no votes are drawn; without "owners", nothing names the owners of the key. */
  readonly without?: "ring" | "owners" | undefined;
  /** Labels a new element. `at` is the name of a node; without it, the label is for the key. */
  readonly pointer?: { readonly words: string; readonly at?: string } | undefined;
  readonly note?: ((node: LabNode, world: LabWorld) => string | undefined) | undefined;
  /** The partitions to highlight on the ring. */
  readonly marks?: ((world: LabWorld) => readonly number[]) | undefined;
  readonly valueWords?: ((value: string) => string) | undefined;
}

const VALUE_LENGTH_MAX = 12;

export function shortValue(value: string): string {
  // The exercises store the name of a version, followed by its JSON.
  const [, version] = /^(V\d+) [[{"\d-]/.exec(value) ?? [];
  if (version !== undefined) return version;
  if (/^[[{]/.test(value) || value === "") return "a value";
  return value.length > VALUE_LENGTH_MAX ? `${value.slice(0, VALUE_LENGTH_MAX - 1)}…` : value;
}

/** Two nodes can both believe that they are the leader. */
function seatWords({ id }: LabNode, world: LabWorld): string | undefined {
  const tables = world.viewOf(id)?.tables;
  if (tables === undefined || tables.role === "away") return undefined;
  if (tables.role === "leading") return "leader";
  const votesIn = (view = tables) => [...view.reached, ...view.missing].find(({ node }) => node === id)?.votes ?? 0;
  if (votesIn() === 0) return undefined;
  // A partitioned node does not learn that it has been replaced as a voter.
  const views = world.nodes.map((each) => world.viewOf(each.id)?.tables);
  const votes = votesIn(views.find((view) => view?.role === "leading" && view.term >= tables.term));
  if (votes > 0 && tables.logReplicas.includes(id)) return "log replica";
  return votes === 0 ? "lost vote" : `${votes} vote${votes > 1 ? "s" : ""}`;
}

export function tagsOf(node: LabNode, world: LabWorld, key: string, drawing: Drawing): readonly Tag[] {
  const { record, damaged, hints } = world.recordsOf(node.id, key as Key);
  const { note, valueWords = shortValue } = drawing;
  const values = (record?.siblings ?? []).map(({ value }) => (value === null ? "deleted" : valueWords(textOf(value)!)));
  const targets = hints.map(({ target }) => nodeLabel(world.nodes.find(({ id }) => id === target)?.name ?? "?"));
  const isExtra = values.length > 0 && keepsExtraCopy(world, node.id, key as Key);
  const faults = [
    node.state === "frozen" && "frozen",
    damaged && "damaged",
    node.grayMs > 0 && "pings only",
    node.diskFull && "disk full",
    node.diskSlowness > 1 && "slow disk",
    (node.networkSlowness > 1 || node.addedLatencyMs > 0) && "slow link",
    node.clockSkewMs !== 0 && "wrong clock",
    node.hidden && "background",
  ].filter((fault) => fault !== false);
  const tag = (kind: Tag["kind"], words: string | false | undefined): Tag[] => (words ? [{ kind, words }] : []);
  return [
    ...tag("note", node.isServer && "server"),
    ...(values.length > 2 || new Set(values).size < values.length ? [`${values.length} versions`] : values).flatMap(
      (words) => (isExtra ? tag("extra", `extra: ${words}`) : tag(values.length > 1 ? "sibling" : "copy", words)),
    ),
    ...tag("hint", targets.length > 0 && `hint for ${targets.join(", ")}`),
    ...tag("seat", drawing.without !== "ring" && seatWords(node, world)),
    ...tag("fault", faults.length > 1 ? `${faults.length} faults` : faults[0]),
    ...tag("note", note?.(node, world)),
  ];
}
