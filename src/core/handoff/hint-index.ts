/**
 * Which hints this node's disk has: by key, and by target in the order in which they came.
 *
 * States of a hint, in order:
 *
 *   added    to be delivered
 *   leaving  delivered, and its removal is on its way to the disk: the hint still counts, but is not delivered again
 *   removed  or added again, if the removal failed
 *
 * Limits: none here; whoever adds hints limits them.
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

  /** The hint was delivered, and its removal is on its way to the disk. */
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
