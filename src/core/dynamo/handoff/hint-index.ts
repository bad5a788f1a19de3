/**
 * An index of the hints on this node's disk, by key and by target. Each target's hints are in order of arrival.
 *
 * States of a hint, in order:
 *
 *   added    waiting to be delivered
 *   leaving  delivered, and its removal is being stored. The hint still counts, but is not delivered again
 *   removed  the removal is durable. If the removal fails, the hint is added again
 *
 * Limits: none here; the caller limits the number of hints.
 */

import type { Key, NodeId } from "../protocol/identifiers.ts";

export class HintIndex {
  readonly #byTarget = new Map<NodeId, Set<Key>>();
  readonly #byKey = new Map<Key, Set<NodeId>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get memory(): unknown {
    return { byTarget: this.#byTarget, byKey: this.#byKey };
  }

  has(key: Key, target: NodeId): boolean {
    return this.#byKey.get(key)?.has(target) ?? false;
  }

  add(key: Key, target: NodeId): void {
    (this.#byTarget.get(target) ?? this.#byTarget.set(target, new Set()).get(target)!).add(key);
    if (this.has(key, target)) return;
    this.#size++;
    (this.#byKey.get(key) ?? this.#byKey.set(key, new Set()).get(key)!).add(target);
  }

  /** Marks a hint as delivered while its removal is being stored. */
  leave(key: Key, target: NodeId): void {
    const keys = this.#byTarget.get(target);
    if (keys?.delete(key) === true && keys.size === 0) this.#byTarget.delete(target);
  }

  remove(key: Key, target: NodeId): void {
    if (!this.has(key, target)) return;
    this.leave(key, target);
    this.#size--;
    const targets = this.#byKey.get(key)!;
    targets.delete(target);
    if (targets.size === 0) this.#byKey.delete(key);
  }

  /** The nodes for which there are hints to deliver. */
  targets(): NodeId[] {
    return [...this.#byTarget.keys()];
  }

  keys(): Iterable<Key> {
    return this.#byKey.keys();
  }

  /** The nodes for which a hint of this key is kept. */
  targetsOf(key: Key): ReadonlySet<NodeId> {
    return this.#byKey.get(key) ?? NONE;
  }

  /** The keys of the hints to deliver to this node. */
  keysFor(target: NodeId): Iterable<Key> {
    return this.#byTarget.get(target) ?? [];
  }

  count(target: NodeId): number {
    return this.#byTarget.get(target)?.size ?? 0;
  }
}

const NONE: ReadonlySet<NodeId> = new Set();
