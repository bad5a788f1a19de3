/**
 * The checker: compares the versions that the store returns for a key with what the callers have written.
 *
 * A version may be absent only if a later write had it in its context, and that write is either returned or was
 * replaced in the same way. Every acknowledged write must therefore be reachable from the returned versions by
 * following each write to the writes in its context.
 */

import type { History, Write } from "./history.ts";

/** One node's response for a key, including tombstones. */
export interface Read {
  readonly key: string;
  readonly node: string;
  readonly siblings: readonly { readonly operation: string; readonly value: string | null }[];
}

/**
 * A broken guarantee:
 * - lost: an acknowledged write is not reachable from the returned versions.
 * - resurrected: a version is returned although a write that took effect had replaced it.
 * - fabricated: no caller wrote this version, or not with this value.
 */
export interface Violation {
  readonly kind: "lost" | "resurrected" | "fabricated";
  readonly key: string;
  readonly operation: string;
  /** The node whose response shows the violation. */
  readonly node: string;
  /** For a resurrected version, a write that had seen it. */
  readonly replacedBy?: string;
}

/** Checks strict quorum reads that were made while no write was in flight. */
export function checkReads(history: History, reads: readonly Read[]): Violation[] {
  const acknowledged = new Map<string, string[]>();
  for (const { key, operation } of history.writes.values())
    if (history.outcomes.get(operation) === "acknowledged")
      acknowledged.set(key, [...(acknowledged.get(key) ?? []), operation]);
  return reads.flatMap((read) => checkRead(history, acknowledged.get(read.key) ?? [], read));
}

/**
 * Checks a read made at any time. It may lack the latest writes, but must not contain a version together with a write
 * that replaced it.
 */
export function contradictions(history: History, read: Read): Violation[] {
  return checkRead(history, [], read);
}

function checkRead({ writes }: History, acknowledged: readonly string[], { key, node, siblings }: Read): Violation[] {
  const isWritten = ({ operation, value }: Read["siblings"][number]): boolean => {
    const write = writes.get(operation);
    return write?.key === key && write.value === value;
  };
  const shown = siblings.map(({ operation }) => operation);
  const reached = new Set([...shown, ...seenBy(writes, shown).keys()]);
  const replaced = seenBy(writes, [...acknowledged, ...reached]);
  return [
    ...siblings
      .filter((sibling) => !isWritten(sibling))
      .map(({ operation }): Violation => ({ kind: "fabricated", key, operation, node })),
    ...acknowledged
      .filter((operation) => !reached.has(operation))
      .map((operation): Violation => ({ kind: "lost", key, operation, node })),
    ...shown.flatMap((operation): Violation[] => {
      const by = replaced.get(operation);
      return by === undefined ? [] : [{ kind: "resurrected", key, operation, node, replacedBy: by }];
    }),
  ];
}

/**
 * Returns all operations that these operations had seen, directly or transitively. Each is mapped to an operation that
 * had seen it directly.
 */
function seenBy(writes: ReadonlyMap<string, Write>, operations: readonly string[]): Map<string, string> {
  const seen = new Map<string, string>();
  const open = [...operations];
  for (let by = open.pop(); by !== undefined; by = open.pop())
    for (const operation of writes.get(by)?.seen ?? []) {
      if (seen.has(operation)) continue;
      seen.set(operation, by);
      open.push(operation);
    }
  return seen;
}
