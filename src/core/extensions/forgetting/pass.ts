/**
 * Compares this node's partitions with keepers, for two purposes. Every comparison confirms that keepers have this
 * node's versions (`arrivals.ts`). A **pass** also fetches what the keepers have, and raises `synced`. States:
 *
 *   settling   earlier stores are not durable yet, so the Merkle trees do not show them
 *   comparing  one tree exchange with each keeper
 *   draining   only a pass: requests from before the comparison ended may still hold an overwritten version
 *   hinting    only a pass: so may the hints that exist after those requests
 *
 * A pass runs once per start and once per generation. An exchange in both directions settles only if the keeper has
 * accepted each version that it lacked, and a keeper accepts none from below its floor. Limits: one at a time.
 */

import { holds, isKeeper, memberOf, remainingMembers } from "../../dynamo/membership/membership.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, NodeId, Partition } from "../../dynamo/protocol/identifiers.ts";
import type { MerkleForest } from "../../dynamo/repair/merkle-forest.ts";
import type { TreeExchange } from "../../dynamo/repair/tree-exchange.ts";
import type { Ring } from "../../dynamo/ring/ring.ts";
import type { Arrivals, Checkpoint } from "./arrivals.ts";
import { type Generation, horizonOf } from "../../dynamo/horizon/horizon.ts";

const POLL_MS = 100;
/** The delay between two comparisons. It doubles after each failure, up to AGAIN_MS_MAX. */
const AGAIN_MS = 1_000;
const AGAIN_MS_MAX = 30_000;
/** A link has a backlog for this long after it has reported progress. */
const BACKLOG_MS = 2_000;

/** What a member has last said about itself on the current link. */
export interface Standing {
  readonly synced: Generation;
  /** The `begun` that is on its disk. */
  readonly begun: Generation;
  readonly position: number;
}

/** The work of this node that holds records in memory or in hints. */
export interface WorkInFlight {
  /** Returns a function that tells whether all work that is in flight now has ended. */
  watch(): () => boolean;
  hintedKeys(): Iterable<Key>;
  /** Whether the key has a hint, or one is on its way to the disk or to a peer. */
  isHinted(key: Key): boolean;
}

export interface PassActions {
  synced(): Generation;
  isPurging(): boolean;
  standingOf(node: NodeId): Standing | undefined;
  raise(synced: Generation): void;
  confirmed(): void;
  wake(inMs: Millis): void;
}

interface Comparison {
  readonly serial: number;
  /** The generation that a pass establishes; undefined if the comparison only confirms. */
  target: Generation | undefined;
  readonly partitions: ReadonlySet<Partition>;
  /** Whether it covers all records. */
  readonly isFull: boolean;
  readonly checkpoint: Checkpoint;
  readonly keepers: Map<NodeId, Partition[]>;
  /** The store that must be durable before the exchanges begin; undefined once they have begun. */
  store: number | undefined;
  hasDrained: (() => boolean) | undefined;
  hints: Key[] | undefined;
}

export class Pass {
  readonly #env: Environment;
  readonly #forest: MerkleForest;
  readonly #exchange: Pick<TreeExchange, "start">;
  readonly #arrivals: Arrivals;
  readonly #work: WorkInFlight;
  readonly #node: PassActions;
  #current: Comparison | undefined;
  /** The partitions that have been held ever since the last pass of this run; undefined before the first. */
  #passed: Set<Partition> | undefined;
  /** A keeper has connected, which may have been restored since it last confirmed anything. */
  #wantsFull = false;
  #serials = 0;
  #nextAt: Millis = 0;
  #againMs = AGAIN_MS;

  constructor(
    env: Environment,
    parts: { readonly forest: MerkleForest; readonly exchange: Pick<TreeExchange, "start"> },
    arrivals: Arrivals,
    work: WorkInFlight,
    actions: PassActions,
  ) {
    this.#env = env;
    this.#forest = parts.forest;
    this.#exchange = parts.exchange;
    this.#arrivals = arrivals;
    this.#work = work;
    this.#node = actions;
  }

  get memory(): unknown {
    const current = this.#current && { ...this.#current, hasDrained: this.#current.hasDrained !== undefined };
    return [current, this.#passed, this.#wantsFull, this.#serials, this.#nextAt, this.#againMs];
  }

  /**
   * This node accepts a record from a member that has only reached `synced`. `partition` is set if the record is merged
   * with this node's own. Returns true if that makes it harmless: after a pass, the node has the entries that cover it.
   */
  absorbs(partition: Partition | undefined, synced: Generation): boolean {
    const current = this.#current;
    if (current?.target !== undefined && (partition === undefined || !current.partitions.has(partition)))
      current.target = Math.min(current.target, synced);
    return partition !== undefined && this.#passed?.has(partition) === true;
  }

  onRing(): void {
    const held = new Set(this.#held());
    for (const partition of this.#passed ?? []) if (!held.has(partition)) this.#passed!.delete(partition);
    if (this.#current?.target !== undefined && [...this.#current.partitions].some((p) => !held.has(p)))
      this.#current = undefined;
  }

  onKeeperUp(): void {
    this.#wantsFull = true;
    this.#nextAt = 0;
  }

  /** The node is fenced, so nothing that it has compared counts any longer. */
  reset(): void {
    this.#current = this.#passed = undefined;
  }

  poll(): void {
    const { now } = this.#env;
    if (this.#current === undefined) {
      const plan = this.#planPass() ?? this.#planConfirmation();
      if (plan === undefined) return;
      if (now < this.#nextAt && plan.keepers.size > 0) return this.#node.wake(this.#nextAt - now);
      // A large write that is still crossing a slow link would show as a difference, and be sent a second time.
      if ([...plan.keepers.keys()].some((keeper) => now - this.#env.progressAt(keeper) < BACKLOG_MS))
        return this.#node.wake(AGAIN_MS);
      if (plan.isFull) this.#wantsFull = false;
      const checkpoint = this.#arrivals.checkpoint(plan.isFull);
      const rest = { store: this.#forest.begun, hasDrained: undefined, hints: undefined };
      this.#current = { ...plan, ...rest, serial: ++this.#serials, checkpoint };
    }
    this.#advance(this.#current);
  }

  onExchanged(keeper: NodeId, serial: number, settled: boolean): void {
    const current = this.#current;
    if (current?.serial !== serial) return;
    const standing = this.#node.standingOf(keeper);
    if (!settled || standing === undefined) return this.#end(false);
    this.#arrivals.witness(keeper, standing.position);
    current.keepers.delete(keeper);
    this.#node.wake(0);
  }

  #advance(current: Comparison): void {
    if (current.store !== undefined) {
      if (!this.#forest.settledUpTo(current.store)) return this.#node.wake(POLL_MS);
      current.store = undefined;
      const direction = current.target === undefined ? "push" : "both";
      for (const [keeper, partitions] of [...current.keepers]) {
        const isTrusted = !partitions.some((partition) => this.#forest.isDoubtful(partition));
        const purpose = { kind: "pass", serial: current.serial } as const;
        if (!isTrusted || !this.#exchange.start(keeper, partitions, direction, purpose)) return this.#end(false);
      }
    }
    if (current !== this.#current || current.keepers.size > 0) return;
    if (current.hasDrained === undefined) {
      if (current.isFull || current.target === undefined) this.#arrivals.onCompared(current.checkpoint, current.isFull);
      this.#node.confirmed();
      if (current.target === undefined) return this.#end(true);
      current.hasDrained = this.#work.watch();
    }
    if (current.hints === undefined && !current.hasDrained()) return this.#node.wake(POLL_MS);
    current.hints = (current.hints ?? [...this.#work.hintedKeys()]).filter((key) => this.#work.isHinted(key));
    if (current.hints.length > 0) return this.#node.wake(AGAIN_MS);
    this.#passed = new Set(current.partitions);
    this.#node.raise(current.target!);
    this.#end(true);
  }

  #end(isDone: boolean): void {
    if (!isDone && this.#current?.isFull === true) this.#wantsFull = true;
    this.#current = undefined;
    this.#againMs = isDone ? AGAIN_MS : Math.min(2 * this.#againMs, AGAIN_MS_MAX);
    this.#nextAt = this.#env.now + this.#againMs;
    this.#node.wake(this.#againMs);
  }

  #planPass(): Pick<Comparison, "target" | "partitions" | "isFull" | "keepers"> | undefined {
    const { ring, self, config } = this.#env;
    const horizon = horizonOf(ring?.view);
    if (ring === undefined || horizon === undefined) return undefined;
    // A faster server would otherwise raise the floor, and end the purge before this one has marked its records.
    if (this.#node.isPurging()) return undefined;
    const target = isKeeper(config) ? horizon.begun : horizon.generation;
    if (target === 0 || (this.#passed !== undefined && this.#node.synced() >= target)) return undefined;
    const partitions = new Set(this.#held());
    // Records of other partitions are being copied or handed over, and the ring changes or they are gone after that.
    if (this.#filled(ring).some((partition) => !partitions.has(partition))) {
      this.#node.wake(5 * AGAIN_MS);
      return undefined;
    }
    if (!isKeeper(config)) {
      const keepers = this.#assign(ring, partitions, target);
      return keepers && { target, partitions, isFull: true, keepers };
    }
    // A keeper that is out of reach may be running on the other side of a network partition, and marking entries.
    const others = remainingMembers(ring.view).filter((member) => isKeeper(member) && member.node !== self);
    const keepers = new Map<NodeId, Partition[]>();
    for (const member of others) {
      if ((this.#node.standingOf(member.node)?.begun ?? 0) < target) return undefined;
      const shared = [...partitions].filter((partition) => holds(member, partition));
      if (shared.length > 0) keepers.set(member.node, shared);
    }
    const isFull = others.length > 0 && new Set([...keepers.values()].flat()).size === partitions.size;
    return { target, partitions, isFull, keepers };
  }

  /** Keepers rely on their passes, because comparing two busy servers every second would cost too much. */
  #planConfirmation(): Pick<Comparison, "target" | "partitions" | "isFull" | "keepers"> | undefined {
    const { ring, config } = this.#env;
    if (ring === undefined || isKeeper(config)) return undefined;
    const keys = this.#wantsFull ? undefined : this.#arrivals.unconfirmed;
    if (keys?.length === 0) return undefined;
    // A partition whose first record is still being stored looks empty.
    const unsettled = [...ring.view.claims.keys()].filter((partition) => !this.#forest.isSettled(0, partition));
    const partitions = new Set(keys?.map((key) => ring.partitionOf(key)) ?? [...this.#filled(ring), ...unsettled]);
    const keepers = this.#assign(ring, partitions, horizonOf(ring.view)?.floor ?? 0);
    return keepers && { target: undefined, partitions, isFull: keys === undefined, keepers };
  }

  /** For each partition, a keeper that holds it and has reached `synced`; undefined if one has none. */
  #assign(ring: Ring, partitions: Iterable<Partition>, synced: Generation): Map<NodeId, Partition[]> | undefined {
    const ready = ring.view.members.filter(
      (member) => isKeeper(member) && (this.#node.standingOf(member.node)?.synced ?? -1) >= synced,
    );
    const keepers = new Map<NodeId, Partition[]>();
    for (const partition of partitions) {
      const keeper = ready.find((member) => holds(member, partition))?.node;
      if (keeper === undefined) return undefined;
      (keepers.get(keeper) ?? keepers.set(keeper, []).get(keeper)!).push(partition);
    }
    return keepers;
  }

  #held(): Partition[] {
    const { ring, self } = this.#env;
    const own = ring && memberOf(ring.view, self);
    return own === undefined ? [] : [...ring!.view.claims.keys()].filter((partition) => holds(own, partition));
  }

  #filled({ view }: Ring): Partition[] {
    return [...view.claims.keys()].filter((partition) => this.#forest.root(partition) !== 0);
  }
}
