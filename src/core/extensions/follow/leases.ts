/** Tracks which nodes receive updates for which keys. A peer's lease expires unless it is renewed. */

import type { LinkTimes } from "../../dynamo/load/silence.ts";
import type { Key, Millis, NodeId, Partition } from "../../dynamo/protocol/identifiers.ts";
import type { FollowedWindow } from "../../dynamo/protocol/message.ts";
import type { LogPosition } from "../../dynamo/repair/write-log.ts";
import { type KeyWindow, LEASE_MS } from "./followed.ts";
import { RecentChanges } from "./recent-changes.ts";
import { WindowIndex } from "./window-index.ts";

export interface Lease extends KeyWindow {
  readonly node: NodeId;
  readonly begunAt: Millis;
  readonly endsAt: Millis;
  /** The partitions whose values the follower wants from this node. Undefined means all. */
  readonly values: ReadonlySet<Partition> | undefined;
  /** The changes that the follower has not confirmed yet. */
  changes: RecentChanges;
}

/** The keys that a request or renewal selects. */
export function windowOf({ prefix, isOneKey, window }: FollowedWindow): KeyWindow {
  return {
    prefix,
    isOneKey,
    after: window.after,
    reverse: window.reverse,
    limit: window.limit,
    until: window.until,
  };
}

export function leaseName(node: NodeId, { window }: FollowedWindow): string {
  return `${node} ${window.id}`;
}

/** A client cannot renew its lease at a relay while it waits for a page, which may take minutes on a slow line. */
export function hasEnded(env: LinkTimes, client: NodeId, endsAt: Millis): boolean {
  return endsAt <= env.now && env.progressAt(client, "foreground", "bulk") + LEASE_MS <= env.now;
}

export class Leases {
  readonly #sizeMax: number;
  readonly #lastsMs: Millis;
  /** Ordered by expiry time. */
  readonly #leases = new Map<string, Lease>();
  readonly #index = new WindowIndex<Lease>();

  constructor(sizeMax: number, lastsMs = LEASE_MS) {
    this.#lastsMs = lastsMs;
    this.#sizeMax = sizeMax;
  }

  get memory(): unknown {
    return this.#leases;
  }

  /** Creates or renews a lease, if there is room. If `values` is omitted, the previous set is kept. */
  renew(
    node: NodeId,
    asked: FollowedWindow,
    now: Millis,
    head: LogPosition,
    values?: ReadonlySet<Partition>,
  ): Lease | undefined {
    this.#expire(now);
    const name = leaseName(node, asked);
    const before = this.#leases.get(name);
    if (before !== undefined) this.#end(name, before);
    else if (this.#leases.size >= this.#sizeMax) return undefined;
    const lease = {
      ...windowOf(asked),
      node,
      begunAt: before?.begunAt ?? now,
      endsAt: now + this.#lastsMs,
      values: values ?? before?.values,
      changes: before?.changes ?? new RecentChanges(head),
    };
    this.#leases.set(name, lease);
    this.#index.add(lease);
    return lease;
  }

  begunAt(node: NodeId, asked: FollowedWindow): Millis {
    return this.#leases.get(leaseName(node, asked))?.begunAt ?? -Infinity;
  }

  release(node: NodeId, id: number): void {
    const name = `${node} ${id}`;
    const lease = this.#leases.get(name);
    if (lease !== undefined) this.#end(name, lease);
  }

  on(key: Key, now: Millis): Lease[] {
    if (this.#leases.size === 0) return [];
    this.#expire(now);
    return this.#index.containing(key);
  }

  #expire(now: Millis): void {
    for (const [name, lease] of this.#leases) {
      if (lease.endsAt > now) return;
      this.#end(name, lease);
    }
  }

  #end(name: string, lease: Lease): void {
    this.#leases.delete(name);
    this.#index.delete(lease);
  }
}
