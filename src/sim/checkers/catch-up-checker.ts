/**
 * Checks the claims that nodes persist about their peers' write logs (core/repair/recent-writes.ts). A claim states
 * that, for some partitions, the node durably has everything that the peer had durably stored when the node read its
 * log. A wrong claim loses no data, because Merkle tree comparison finds the difference anyway. It only makes the log
 * useless, which no other checker would notice. This checker therefore compares each claim with the disks as soon as
 * the claim is durable.
 *
 * A peer's durable records are those that its disk reported as stored, plus those that reached the disk despite a
 * failed commit, up to the time when the peer first sent its log position. Records that either disk has lost since then
 * are ignored. Limit: the checker remembers every record ever stored, which is acceptable because runs are short.
 */

import { partitionOf } from "../../core/dynamo/ring/address.ts";
import { type DvvSet, equal, sync } from "../../core/dynamo/replica/dvvset.ts";
import type { CaughtUp, RecordStore, StoredRecord, Write } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { NodeId, Ticket } from "../../core/dynamo/protocol/identifiers.ts";
import { InvariantViolation } from "./invariant.ts";
import type { Watched, WatchedDisk } from "./watched.ts";

interface Told {
  readonly set: DvvSet;
  /** How many stored records had been reported to the node before this one. */
  readonly at: number;
}

class Watching {
  /** Commits in flight. */
  readonly stores = new Map<Ticket, readonly Write[]>();
  /** Records reported to the node as stored, by address, in order. */
  readonly told = new Map<string, Told[]>();
  toldCount = 0;
  /** `toldCount` at the time when the node first sent this position, by log and position. */
  readonly positions = new Map<string, number>();
  /** Everything that was ever on its disk, merged, by address. */
  readonly had = new Map<string, DvvSet>();
  /** Claims already checked, by peer: log and position of each partition. */
  readonly checked = new Map<NodeId, Map<number, string>>();
}

/** The part of a `Simulator` that this checker observes. */
export interface WatchedRecords extends Pick<Watched, "nameOf"> {
  diskOf(node: NodeId): Pick<WatchedDisk, "get">;
}

export class CatchUpChecker {
  readonly #world: WatchedRecords;
  readonly #nodes = new Map<NodeId, Watching>();

  constructor(world: WatchedRecords) {
    this.#world = world;
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    const watching = this.#of(node);
    if (event.kind === "started") this.#onStarted(node, watching);
    else if (event.kind === "stored") this.#onStored(node, watching, event.ticket);
    else if (event.kind === "storage-failed") this.#onFailed(node, watching, event.ticket);
    for (const effect of effects)
      if (effect.kind === "store") watching.stores.set(effect.ticket, effect.writes);
      else if (effect.kind === "send" && effect.message.kind === "recent-reply" && !effect.message.more) {
        const position = `${effect.message.log} ${effect.message.upTo}`;
        if (!watching.positions.has(position)) watching.positions.set(position, watching.toldCount);
      }
  }

  /** Call this after a record on a disk has changed. */
  onApplied(node: NodeId, store: RecordStore, address: string, after: StoredRecord | null): void {
    if (store !== "records" || after === null) return;
    const { had } = this.#of(node);
    const before = had.get(address);
    had.set(address, before === undefined ? after.set : sync(before, after.set));
  }

  #of(node: NodeId): Watching {
    let watching = this.#nodes.get(node);
    if (watching === undefined) this.#nodes.set(node, (watching = new Watching()));
    return watching;
  }

  /**
   * Forgets the records that the disk lost in a power failure or by being restored from a backup. They no longer count
   * as present, even if the node receives them again.
   */
  #onStarted(node: NodeId, { stores, told }: Watching): void {
    stores.clear();
    const disk = this.#world.diskOf(node);
    for (const [address, versions] of told) {
      const present = disk.get("records", address)?.set;
      const left = versions.filter(({ set }) => present !== undefined && has(present, set));
      if (left.length > 0) told.set(address, left);
      else told.delete(address);
    }
  }

  #onStored(node: NodeId, watching: Watching, ticket: Ticket): void {
    const { stores } = watching;
    for (const write of stores.get(ticket) ?? [])
      if (write.store === "meta") {
        const partitions = write.meta.view?.claims.length ?? 0;
        for (const claim of write.meta.caughtUp ?? []) this.#evaluate(node, watching, claim, partitions);
      } else if (write.store === "records" && write.record !== null)
        this.#recordReported(watching, write.address, write.record.set);
      // A record that was reaped or handed over is gone, even if a restored peer brings it back later.
      else if (write.store === "records") watching.told.delete(write.address);
    stores.delete(ticket);
  }

  /** A failed commit may still have reached the disk. The node must allow for that, so its log must list the write. */
  #onFailed(node: NodeId, watching: Watching, ticket: Ticket): void {
    const disk = this.#world.diskOf(node);
    for (const write of watching.stores.get(ticket) ?? []) {
      if (write.store !== "records" || write.record === null) continue;
      const present = disk.get("records", write.address)?.set;
      if (present !== undefined && has(present, write.record.set))
        this.#recordReported(watching, write.address, write.record.set);
    }
    watching.stores.delete(ticket);
  }

  #recordReported(watching: Watching, address: string, set: DvvSet): void {
    const versions = watching.told.get(address) ?? [];
    watching.told.set(address, versions);
    versions.push({ set, at: watching.toldCount++ });
  }

  #evaluate(node: NodeId, { had, checked }: Watching, { peer, log, since }: CaughtUp, count: number): void {
    const theirs = this.#nodes.get(peer);
    if (theirs === undefined || count === 0) return;
    const before = checked.get(peer);
    const now = new Map<number, string>();
    checked.set(peer, now);
    const claimed = new Map<number, number>();
    for (const { position, partitions } of since)
      for (const partition of partitions) {
        const name = `${log} ${position}`;
        now.set(partition, name);
        const upTo = theirs.positions.get(name);
        if (upTo !== undefined && before?.get(partition) !== name) claimed.set(partition, upTo);
      }
    if (claimed.size === 0) return;
    const disk = this.#world.diskOf(peer);
    for (const [address, versions] of theirs.told) {
      const upTo = claimed.get(partitionOf(address, count));
      const last = upTo === undefined ? undefined : versions.filter(({ at }) => at < upTo).at(-1);
      if (last === undefined) continue;
      const present = disk.get("records", address)?.set;
      if (present === undefined || !has(present, last.set)) continue;
      const mine = had.get(address);
      if (mine !== undefined && has(mine, last.set)) continue;
      throw new InvariantViolation(
        "catch-up",
        `${this.#world.nameOf(node)} claims to have caught up with the log of ${this.#world.nameOf(peer)}, ` +
          `but never had that peer's version of ${address.slice(8)}`,
      );
    }
  }
}

function has(all: DvvSet, some: DvvSet): boolean {
  return equal(sync(all, some), all);
}
