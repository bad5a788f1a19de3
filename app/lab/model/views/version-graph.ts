/**
 * Builds the version history of one key (paper, section 4.4 and figure 3) from the trace and the current records. A
 * version is one write. It usually has one dot, or several if several coordinators handled it. An edge leads from a
 * version to a version that supersedes it: the client's context covered it, or, in a last-write-wins bucket, the
 * coordinator replaced it. Transitive edges are omitted.
 *
 * A version that the trace no longer covers is known only from the records, and its ancestors may be missing. Limit:
 * the latest VERSIONS_MAX versions.
 */

import {
  type Clock,
  type Dot,
  type DvvSet,
  EMPTY,
  type Sibling,
  covers,
  joinClocks,
  sync,
} from "../../../../src/core/dynamo/replica/dvvset.ts";
import type { Key, Millis, NodeId, OperationId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { TraceRecord, LabWorld } from "../worlds/world.ts";
import { textOf } from "../trace/tracer.ts";

export const VERSIONS_MAX = 200;

export interface Version {
  readonly operation: OperationId;
  readonly dots: readonly Dot[];
  /** The node that generated the version's first dot. */
  readonly writer: NodeId;
  /** The written value, or undefined for a tombstone. */
  readonly value: string | undefined;
  /** When the client sent the write; undefined if the trace no longer contains it. */
  readonly askedAt: Millis | undefined;
  /**
   * The writer's context merged with this version's dots. This is the clock that the paper's figure shows beside a
   * version. Undefined if the trace no longer contains the write.
   */
  readonly clock: Clock | undefined;
  /** Whether this version is still current, meaning that no other version has replaced it. */
  readonly isSibling: boolean;
  /** True if this version replaced at least two concurrent versions. */
  readonly isJoin: boolean;
}

export interface VersionGraph {
  /** The versions in the order they were written, as far as that order is known. */
  readonly versions: readonly Version[];
  readonly edges: readonly { readonly from: OperationId; readonly to: OperationId }[];
}

interface Draft {
  sibling: Sibling;
  askedAt: Millis | undefined;
  context: Clock | undefined;
  readonly replaces: Set<OperationId>;
}

export function versionsIn(world: LabWorld, key: Key): VersionGraph {
  const sets = world.nodes.flatMap(({ id }) => {
    const { record, hints } = world.recordsOf(id, key);
    return [...(record === undefined ? [] : [record]), ...hints.map(({ set }) => set)];
  });
  return versionGraph(world.trace, key, sets);
}

/** Builds the version graph of a key. `sets` holds the key's current records and hints from all nodes. */
export function versionGraph(trace: readonly TraceRecord[], key: Key, sets: readonly DvvSet[]): VersionGraph {
  const asked = new Map<OperationId, { readonly at: Millis; readonly context: Clock }>();
  const drafts = new Map<OperationId, Draft>();
  const meet = (set: DvvSet): void => {
    for (const sibling of set.siblings) {
      const known = drafts.get(sibling.operation);
      if (known !== undefined) {
        if (sibling.dots.length > known.sibling.dots.length) known.sibling = sibling;
        continue;
      }
      const { at, context } = asked.get(sibling.operation) ?? {};
      drafts.set(sibling.operation, { sibling, askedAt: at, context, replaces: new Set() });
    }
  };
  /** The last stored value of each record and hint, keyed by node and hint target. */
  const before = new Map<string, DvvSet>();
  for (const { key: of, event, at, node } of trace) {
    if (of !== key) continue;
    if (event.what === "asked" && event.write !== undefined)
      asked.set(event.write.operation, { at, context: event.write.context });
    if (event.what !== "stored" || event.set === undefined) continue;
    const place = `${node ?? ""} ${event.target ?? ""}`;
    const old = before.get(place) ?? EMPTY;
    before.set(place, event.set);
    const fresh = event.set.siblings.filter(({ operation }) => !drafts.has(operation));
    meet(event.set);
    // If exactly one version is new in the record, it replaced every version that has disappeared from the record.
    if (fresh.length !== 1) continue;
    const kept = new Set(event.set.siblings.map(({ operation }) => operation));
    for (const { operation } of old.siblings)
      if (!kept.has(operation)) drafts.get(fresh[0]!.operation)!.replaces.add(operation);
  }
  sets.forEach(meet);
  const now = new Set(sets.reduce(sync, EMPTY).siblings.map(({ operation }) => operation));
  const latest = [...drafts].slice(-VERSIONS_MAX);
  const known = new Map(latest);

  for (const [operation, draft] of latest)
    for (const [other, { sibling }] of latest)
      if (other !== operation && sibling.dots.every((dot) => covers(draft.context ?? [], dot)))
        draft.replaces.add(other);
  const pasts = new Map<OperationId, Set<OperationId>>();
  const pastOf = (operation: OperationId): Set<OperationId> => {
    let past = pasts.get(operation);
    if (past !== undefined) return past;
    pasts.set(operation, (past = new Set()));
    for (const one of known.get(operation)?.replaces ?? []) {
      past.add(one);
      for (const further of pastOf(one)) past.add(further);
    }
    return past;
  };
  const edges = latest.flatMap(([operation, { replaces }]) => {
    const direct = [...replaces].filter(
      (one) => known.has(one) && ![...replaces].some((other) => other !== one && pastOf(other).has(one)),
    );
    return direct.map((from) => ({ from, to: operation }));
  });
  const versions = latest.map(([operation, { sibling, askedAt, context }]): Version => {
    const { dots, value } = sibling;
    return {
      operation,
      dots,
      writer: dots[0]!.actor.slice(0, 32) as NodeId,
      value: textOf(value),
      askedAt,
      clock: context === undefined ? undefined : dots.reduce<Clock>((clock, dot) => joinClocks(clock, [dot]), context),
      isSibling: now.has(operation),
      isJoin: edges.filter(({ to }) => to === operation).length > 1,
    };
  });
  return { versions, edges };
}
