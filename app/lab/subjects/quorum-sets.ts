/** The subject of quorums: the nodes that confirmed the latest write, and those that replied to the read after it. */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { listed } from "../../shared/words.ts";
import { groupsOf } from "../bench/node-groups.ts";
import { type Holder, type Quorum, holderOf, holderWords, lastAsked, quorumOf } from "./copies.ts";
import type { Subject, SubjectOf } from "./subject.ts";

interface QuorumSet extends Quorum {
  readonly words: string;
}

export interface QuorumSets extends Subject {
  readonly rule: string;
  /** `side` numbers the sides of a network partition. `role` is empty if all nodes are owners. */
  readonly nodes: readonly (Holder & { readonly side: number; readonly role: string })[];
  readonly write: QuorumSet | undefined;
  readonly read: QuorumSet | undefined;
  /** The letters of the nodes in both sets, once both requests have succeeded. */
  readonly common: readonly string[] | undefined;
  readonly verdict: string;
}

function described(quorum: Quorum, verb: string, needed: number, done: string): QuorumSet {
  const replies = `${quorum.members.length} of ${needed}`;
  const outcome = { waiting: `has ${replies}…`, failed: `failed with ${replies}`, ok: done }[quorum.state];
  return { ...quorum, words: `${verb} ${outcome}` };
}

/** `order` names the nodes from left to right. The write of `first` only sets the scene, and is not drawn. */
export function quorumSets(order: readonly string[], first: string, { n, r, w }: Record<"n" | "r" | "w", number>) {
  return ((world, { key, phase }): QuorumSets => {
    const all = order.map((name) => world.nodes.find((node) => node.name === name)!);
    const groups = groupsOf(all, world.cuts);
    const owners = world.preferenceListAt(all.find(({ state }) => state === "running")!.id, key as Key)?.owners ?? [];
    const nodes = all.map((node) => ({
      ...holderOf(node, world, key),
      side: groups.findIndex((group) => group.includes(node)),
      role: all.length === n ? "" : owners.includes(node.id) ? "owner" : "fallback",
    }));
    const [put, get] = [lastAsked(world, key, "put"), lastAsked(world, key, "get")];
    const written = put && quorumOf(world, put);
    const write =
      written && written.values[0] !== first
        ? described(written, `Write of “${written.values[0]}”`, w, "confirmed")
        : undefined;
    // With a question, the previous round's read would be mistaken for the one that is asked about.
    const found = write && get && get.number > put!.number && phase !== "asking" ? quorumOf(world, get) : undefined;
    const read = found && described(found, "Read", r, `returned “${found.values.join("”, “")}”`);
    const common =
      write?.state === "ok" && read?.state === "ok"
        ? write.members.filter((letter) => read.members.includes(letter))
        : undefined;
    const verdict = common ? (common.length === 0 ? "No node is in both quorums" : `${listed(common)} is in both`) : "";
    const says = [
      nodes.map(holderWords).join(", "),
      groups.length > 1 && `Cut off: ${listed(nodes.filter(({ side }) => side > 0).map(({ letter }) => letter))}`,
      ...[write, read].map((set) => set && `${set.words}: ${listed(set.members)}`),
      verdict,
    ];
    const rule = `N = ${n}, W = ${w}, R = ${r}`;
    return { of: "QuorumSets", says: `${says.filter(Boolean).join(". ")}.`, rule, nodes, write, read, common, verdict };
  }) satisfies SubjectOf;
}
