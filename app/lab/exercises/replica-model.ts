/**
 * Runs a history in a plain model of replicas with R = W = 1, fast enough for thousands of histories. Connected nodes
 * hold the same versions. A write replaces the versions that its writer read, and the others stay as siblings.
 *
 * A value is judged by its meaning, such as a cart's books, and never by how the student represents it.
 */

import type { Prng } from "../../../src/base/prng.ts";
import { nodeLabel } from "../node-label.ts";
import type { History, Step } from "./histories.ts";
import type { PureFunctions } from "./pure-functions.ts";

/**
 * A right solution may keep its whole past in a value, which can double with each merge. Its history ends before the
 * sandbox would refuse the value, but not before it has `versions` versions.
 */
const LARGE = { characters: 12_000, depth: 14, versions: 6 };

export interface Change<What> {
  readonly what: What;
  /** As the student sees it, with a capital. */
  readonly node: string;
  /** The earlier changes that its writer had seen. */
  readonly seen: ReadonlySet<Change<What>>;
}

/** A replicated data type that the student implements. `What` describes a change. */
export interface DataType<What, Meaning> {
  readonly key: string;
  readonly functions: readonly string[];
  /** The textbook case, which is tried first. The arguments are three nodes in a random order. */
  classic(x: string, y: string, z: string): Step<What>[];
  /** The changes that one random history of this length chooses from. */
  changesFor(this: void, random: Prng, length: number): readonly What[];
  /** Such as "adds Dune". */
  words(change: Change<What>): string;
  empty(code: PureFunctions): unknown;
  /** `id` is the name of the new version. */
  apply(code: PureFunctions, value: unknown, change: Change<What>, id: string): unknown;
  merge(code: PureFunctions, values: readonly unknown[]): unknown;
  meaning(code: PureFunctions, value: unknown): Meaning;
  /** Says what is wrong with the meaning of a value that includes these changes. */
  fault(meaning: Meaning, changes: readonly Change<What>[]): string | undefined;
}

export interface Version<What> {
  /** "V1", "V2" and so on. */
  readonly name: string;
  readonly writer: string;
  readonly value: unknown;
  /** The versions that its writer read, in the order in which `merge` got them. */
  readonly parents: readonly Version<What>[];
  /** The number of versions by each node that this one is or replaces. */
  readonly clock: Readonly<Record<string, number>>;
  readonly change: Change<What> | undefined;
  /** All changes that the value must reflect. */
  readonly changes: ReadonlySet<Change<What>>;
}

export interface Turn<What> {
  readonly step: Step<What>;
  readonly found: readonly Version<What>[];
  readonly wrote?: Version<What>;
}

/** The turns end with the one that wrote the wrong value. */
export interface ModelFailure<What> {
  readonly turns: readonly Turn<What>[];
  readonly wrong: Version<What>;
  readonly fault: string;
}

function depthOf(value: unknown): number {
  if (typeof value !== "object" || value === null) return 0;
  return 1 + Object.values(value).reduce((deepest: number, part) => Math.max(deepest, depthOf(part)), 0);
}

/** Histories share their values, so each is measured once. */
const sizes = new WeakMap<object, number>();

/** The characters of a value, or infinity if it is nested too deeply. */
function sizeOf(value: unknown): number {
  if (typeof value !== "object" || value === null) return JSON.stringify(value).length;
  if (!sizes.has(value)) sizes.set(value, depthOf(value) > LARGE.depth ? Infinity : JSON.stringify(value).length);
  return sizes.get(value)!;
}

/** The versions that no other one replaces. */
function latest<What>(versions: readonly Version<What>[]): Version<What>[] {
  const distinct = [...new Set(versions)];
  return distinct.filter(({ writer, clock }, i) =>
    distinct.every((other, j) => i === j || other.clock[writer]! < clock[writer]!),
  );
}

export function runModel<What, Meaning>(
  type: DataType<What, Meaning>,
  { nodes, steps }: History<What>,
  code: PureFunctions,
): ModelFailure<What> | undefined {
  let sides = [{ nodes, versions: [] as readonly Version<What>[] }];
  const sideOf = (node: string) => sides.find((side) => side.nodes.includes(node))!;
  const turns: Turn<What>[] = [];
  let written = 0;

  for (const step of steps) {
    if (step.do === "network") {
      const held = (group: string) => latest(group.split("").flatMap((node) => sideOf(node).versions));
      sides = step.groups.map((group) => ({ nodes: group, versions: held(group) }));
      turns.push({ step, found: [] });
      continue;
    }
    const { node, what, order = nodes } = step;
    const found = [...sideOf(node).versions].sort((a, b) => order.indexOf(a.writer) - order.indexOf(b.writer));
    if (step.do === "read" && found.length < 2) {
      turns.push({ step, found });
      continue;
    }
    const values = found.map(({ value }) => value);
    if (written >= LARGE.versions && values.reduce((sum: number, each) => sum + sizeOf(each), 0) > LARGE.characters)
      return undefined;

    const name = `V${++written}`;
    const seen = found.length === 1 ? found[0]!.changes : new Set(found.flatMap(({ changes }) => [...changes]));
    let value = found.length === 0 ? type.empty(code) : found.length === 1 ? values[0] : type.merge(code, values);
    let fault = found.length === 1 ? undefined : type.fault(type.meaning(code, value), [...seen]);
    const change = what === undefined || fault !== undefined ? undefined : { what, node: nodeLabel(node), seen };
    const changes = change === undefined ? seen : new Set(seen).add(change);
    if (change !== undefined) {
      value = type.apply(code, value, change, name);
      fault = type.fault(type.meaning(code, value), [...changes]);
    }
    const clock: Record<string, number> = {};
    for (const writer of nodes) clock[writer] = found.reduce((most, each) => Math.max(most, each.clock[writer]!), 0);
    clock[node]!++;
    const wrote = { name, writer: node, value, parents: found, clock, change, changes };
    sideOf(node).versions = [wrote];
    turns.push({ step, found, wrote });
    if (fault !== undefined) return { turns, wrong: wrote, fault };
  }
  return undefined;
}
