/**
 * Checks that acknowledged puts keep their copies:
 * - A put is acknowledged only when the promised number of disks have it, and a strict copy survives a power failure.
 * - No node drops a copy that is still needed, and no record on a disk loses causal history that still matters.
 * - A node that loses a write that it acknowledged from memory reports the loss.
 *
 * Injected faults destroy copies. `onWipe`, `onPowerLost` and similar methods count those losses so that no node is
 * blamed for them. A put is marked `forgiven` if its durability level allowed the loss of its last copy. Limit:
 * ASKED_MAX unanswered replica puts for each node.
 */

import { ringOf } from "../../core/dynamo/ring/ring.ts";
import { COVERED_ADDRESS } from "../../core/dynamo/replica/history-ledger.ts";
import type { RecordStore, StoredRecord, Write } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ReplicaPut, ReplicaPutReply } from "../../core/dynamo/protocol/message.ts";
import { type DvvSet, EMPTY, descends, equal, isDeleted, joinClocks, sync } from "../../core/dynamo/replica/dvvset.ts";
import { keyOfRecord, parseHintAddress, recordAddress } from "../../core/dynamo/ring/address.ts";
import { type History, type KeyHistory, type Operation, describePut } from "../clients/client-history.ts";
import { InvariantViolation } from "./invariant.ts";
import { noted } from "./noted.ts";
import { PutCopies, positionFor, setsOnDisk } from "./put-copies.ts";
import type { Watched } from "./watched.ts";

const ASKED_MAX = 10_000;

export class DurabilityChecker {
  readonly #world: Watched;
  readonly #history: History;
  readonly #copies: PutCopies;
  /** The removals that each node has requested from its disk, by store and address. */
  readonly #removals = new Map<NodeId, Set<string>>();
  /** Nodes that stopped with acknowledged writes only in memory. They must report the loss when they restart. */
  readonly #mustReport = new Set<NodeId>();
  /** The acknowledged writes that each node held only in memory after its last step. */
  readonly #inMemory = new Map<NodeId, readonly (readonly [Key, DvvSet])[]>();
  /** Every record that a node ever handed to its disk. */
  readonly #givenToDisk = new WeakSet<DvvSet>();
  /** The unanswered replica puts of each node, indexed by sender and request id, newest last. */
  readonly #pendingPuts = new Map<NodeId, Map<string, ReplicaPut>>();
  /** For puts that a non-owner left to fewer than N owners: the number of owners. */
  readonly #copiesMax = new WeakMap<Operation, number>();
  /** For puts whose record a former owner released before their reply arrived: the number of remaining owners. */
  readonly #recordsMax = new WeakMap<Operation, number>();
  #leftInBatch = 0;

  constructor(world: Watched, history: History) {
    this.#world = world;
    this.#history = history;
    this.#copies = new PutCopies(world, history);
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (event.kind === "started") {
      this.#removals.set(node, new Set());
      this.#pendingPuts.set(node, new Map());
      this.#inMemory.delete(node);
      this.#checkReport(node, effects);
    } else if (event.kind === "message-received" && event.message.kind === "replica-put")
      this.#onReplicaPut(node, event.from, event.message);
    for (const effect of effects) {
      if (effect.kind === "store") this.#onStore(node, effect.writes);
      else if (effect.kind === "send" && effect.message.kind === "replica-put-reply")
        this.#checkStored(node, effect.to, effect.message);
      else if (effect.kind === "scan" && effect.store === "records") this.#checkScan(node, effect);
      else if (effect.kind === "departed") this.#checkLeftBehind(node);
    }
    if (this.#leftInBatch > 0) this.#leftInBatch--;
    else this.#inMemory.set(node, this.#world.buffered?.(node) ?? []);
  }

  /**
   * Announces that the next events share one step. The node's memory already shows the state after the last event, so
   * it must not be used to check the earlier ones.
   */
  onBatch(events: number): void {
    this.#leftInBatch = events - 1;
  }

  #onStore(node: NodeId, writes: readonly Write[]): void {
    for (const write of writes) {
      if (!("record" in write) || write.address === COVERED_ADDRESS) continue;
      if (write.record === null) this.#removals.get(node)?.add(`${write.store} ${write.address}`);
      else this.#givenToDisk.add(write.record.set);
    }
  }

  /** A departed node must have no records or hints left, because its host may now discard the disk. */
  #checkLeftBehind(node: NodeId): void {
    const disk = this.#world.diskOf(node);
    const records = disk.count("records");
    const hints = disk.count("hints");
    if (records + hints > 0)
      throw new InvariantViolation(
        "departure",
        `${this.#world.nameOf(node)} has departed with ${records} records and ${hints} hints on its disk`,
      );
  }

  /**
   * A scan sees only the writes that were submitted to the disk before it. These must include every write that the node
   * acknowledged from memory before this step.
   */
  #checkScan(node: NodeId, { after, before }: Effect & { kind: "scan" }): void {
    for (const [key, set] of this.#inMemory.get(node) ?? []) {
      const address = recordAddress(key, positionFor(key));
      if (address <= after || address >= before || this.#givenToDisk.has(set)) continue;
      throw new InvariantViolation(
        "durable-before-ack",
        `${this.#world.nameOf(node)} scans its records and will miss ${key}, which it has acknowledged from memory`,
      );
    }
  }

  #onReplicaPut(node: NodeId, from: NodeId, put: ReplicaPut): void {
    // A node that is asked as an owner, but is none in its own view, keeps a hint for each owner that it knows.
    const history = this.#history.keys.get(put.key);
    if (history !== undefined && put.purpose === "write" && put.hintFor === undefined)
      this.#onLeftToOwners(node, history, put.set);
    const asked = this.#pendingPuts.get(node);
    if (asked === undefined) return;
    asked.delete(`${from} ${put.request}`);
    asked.set(`${from} ${put.request}`, put);
    const [oldest] = asked.keys();
    if (asked.size > ASKED_MAX && oldest !== undefined) asked.delete(oldest);
  }

  /**
   * A node that reports a copy as strict must have flushed it. Hints and transfers must always be strict, because their
   * sender may then drop its own copy. The node is not responsible for records that the disk lost silently, so only
   * records still on the disk are compared.
   */
  #checkStored(node: NodeId, to: NodeId, { request, outcome, durability }: ReplicaPutReply): void {
    const put = this.#pendingPuts.get(node)?.get(`${to} ${request}`);
    if (put === undefined || outcome === "refused") return;
    this.#pendingPuts.get(node)?.delete(`${to} ${request}`);
    const { key, set, purpose } = put;
    const kept = `${this.#world.nameOf(node)} stored a ${purpose} of ${key} for ${this.#world.nameOf(to)}`;
    if (purpose !== "write" && durability !== "strict")
      throw new InvariantViolation(
        "durable-before-ack",
        `${kept} with durability "${durability}", so a power failure may destroy it`,
      );
    if (durability !== "strict") return;
    const disk = this.#world.diskOf(node);
    const [there, flushed] = [setsOnDisk(disk, key), setsOnDisk(disk, key, true)];
    const same = there.length === flushed.length && there.every((each, i) => each === flushed[i]);
    if (same || !holdTogether(there, set) || holdTogether(flushed, set)) return;
    throw new InvariantViolation(
      "durable-before-ack",
      `${kept} and reported it as flushed, but a power failure would destroy it`,
    );
  }

  #checkReport(node: NodeId, effects: readonly Effect[]): void {
    if (!this.#mustReport.delete(node)) return;
    if (noted(effects, "buffer-lost")) return;
    throw new InvariantViolation(
      "no-lost-write",
      `${this.#world.nameOf(node)} lost writes that it had acknowledged from memory, and did not report the loss`,
    );
  }

  /** Checks a change of a record on a disk. */
  onApplied(
    node: NodeId,
    store: RecordStore,
    address: string,
    before: StoredRecord | null,
    after: StoredRecord | null,
  ): void {
    // Replaced records may be forgotten; `backup-checker.ts` checks what a point-in-time read shows.
    if (store === "history") return;
    const removals = this.#removals.get(node);
    const isRemoved = removals !== undefined && removals.size > 0 && removals.delete(`${store} ${address}`);
    if (before === null || (after !== null && descends(after.set.clock, before.set.clock))) return;
    if (after !== null && store === "records" && this.#isShortened(node, address, before.set, after.set)) return;
    // After a failed removal, the next write at this address starts from an empty record, so its clock may cover less.
    if (after !== null && !isRemoved)
      throw new InvariantViolation(
        "disk-monotonic",
        `${this.#world.nameOf(node)} overwrote ${store} ${address} with a record that has less causal history`,
      );
    const key = store === "records" ? keyOfRecord(address) : parseHintAddress(address).key;
    const history = this.#history.keys.get(key);
    if (history !== undefined && store === "records" && after === null) this.#checkReaped(history, node, before.set);
    if (history === undefined || history.lastWriteWins) return;
    const most = this.#ownersOf(node, key);
    if (store === "records" && after === null) this.#onLeftToOwners(node, history, before.set, true);
    // A disk that holds a version also counts as a copy of every put that the version replaced.
    const isKept = before.set.siblings.every(({ operation }) => {
      const own = history.byId.get(operation);
      return own !== undefined && this.#copies.count(own) >= most;
    });
    if (isKept) return;
    for (const operation of history.operations) {
      if (
        operation.reaped ||
        operation.acknowledged === undefined ||
        operation.forgiven ||
        !history.shows(before.set, operation)
      )
        continue;
      // The disk has already dropped its copy, so this counts only the remaining ones.
      const left = this.#copies.count(operation);
      // An owner that was added after the hints were stored gets its copy from the other owners.
      const hinted = store === "hints" ? (this.#copiesMax.get(operation) ?? Infinity) : Infinity;
      if (left + operation.copiesLost >= Math.min(operation.acknowledged.needed, most, hinted)) continue;
      throw new InvariantViolation(
        "copies-kept",
        `${this.#world.nameOf(node)} dropped its ` +
          `${store === "hints" ? `hint for ${this.#world.nameOf(parseHintAddress(address).target)}` : "record"} and ` +
          `left ${left} copies of ${describePut(operation)}; ${operation.acknowledged.needed} were promised`,
      );
    }
  }

  /** Records the puts that a node has released to the owners, or keeps as hints for them before their reply. */
  #onLeftToOwners(node: NodeId, history: KeyHistory, set: DvvSet, isRelease = false): void {
    const view = this.#world.viewOf(node);
    if (view === undefined) return;
    const { owners } = ringOf(view).listOf(history.key);
    const areFew = owners.length < view.parameters.n;
    if (owners.length === 0 || owners.includes(node) || !(areFew || isRelease)) return;
    for (const operation of history.operations) {
      // A cluster that shrinks also reduces the copies of puts that were acknowledged earlier.
      if ((operation.acknowledged !== undefined && !isRelease) || !history.shows(set, operation)) continue;
      if (areFew) this.#copiesMax.set(operation, owners.length);
      if (isRelease && operation.acknowledged === undefined) this.#recordsMax.set(operation, owners.length);
    }
  }

  /** When a tombstone is removed, no disk may hold anything that it covers. */
  #checkReaped(history: KeyHistory, node: NodeId, set: DvvSet): void {
    if (!isDeleted(set) || !descends(history.reapedClock, set.clock)) return;
    this.#checkNowhere(history, `${this.#world.nameOf(node)} reaped a tombstone of ${history.key}`);
  }

  /** Whether the record's clock has dropped only entries for versions that are no longer on any disk. */
  #isShortened(node: NodeId, address: string, before: DvvSet, after: DvvSet): boolean {
    const history = this.#history.keys.get(keyOfRecord(address));
    // A tombstone is removed as a whole, never shortened.
    if (history === undefined || isDeleted(before)) return false;
    if (!descends(joinClocks(after.clock, history.reapedClock), before.clock)) return false;
    this.#checkNowhere(history, `${this.#world.nameOf(node)} shortened the clock of ${history.key}`);
    return true;
  }

  #checkNowhere(history: KeyHistory, deed: string): void {
    const world = this.#world;
    for (const other of world.nodes) {
      if (world.stateOf(other) === "wiped") continue;
      for (const left of setsOnDisk(world.diskOf(other), history.key)) {
        const back = history.backFromTheDead(left);
        if (back === undefined) continue;
        throw new InvariantViolation(
          "no-resurrection",
          `${deed}, while ${describePut(back)}, which it covered, is still on the disk of ${world.nameOf(other)}`,
        );
      }
    }
  }

  /**
   * The number of owners of a key in this node's view. It can be below N: a bootstrap node with capacity 0 drops its
   * copy as soon as the only other node has all the data.
   */
  #ownersOf(node: NodeId, key: Key): number {
    const view = this.#world.viewOf(node);
    if (view === undefined) return Infinity;
    return ringOf(view).listOf(key).owners.length;
  }

  /**
   * Called when a client learns that its put succeeded. `needed` is the number of promised copies, `owners` the number
   * of acknowledgements from owners that hold the partition, and `strict` the number of strict commits.
   */
  onAcknowledged(operation: Operation, needed: number, owners = 0, strict = 0): void {
    // The put may have been reaped while its reply was in flight.
    if (operation.reaped || this.#history.of(operation.key).lastWriteWins) return;
    const copies = this.#copies.count(operation);
    // A node that is not an owner may have released its copy while the reply was in flight, as it may afterwards.
    const most = this.#copiesMax.get(operation) ?? Infinity;
    if (copies + operation.copiesLost < Math.min(needed, most))
      throw new InvariantViolation(
        "durable-before-ack",
        `${describePut(operation)} was acknowledged with ${needed} promised copies, but is on ${copies} disks`,
      );
    const records = owners === 0 ? 0 : this.#copies.countRecords(operation);
    // While ownership changes, a quorum includes former owners, which may finish their hand-over before the reply.
    const recordsDue = Math.min(owners, this.#recordsMax.get(operation) ?? Infinity);
    if (records + operation.copiesLost + operation.recordsLost < recordsDue)
      throw new InvariantViolation(
        "durable-before-ack",
        `${describePut(operation)} was acknowledged by ${owners} owners, but is in only ${records} records, ` +
          "not counting hints",
      );
    const flushed = strict === 0 ? 0 : this.#copies.countFlushed(operation);
    if (flushed + operation.copiesLost < Math.min(strict, most))
      throw new InvariantViolation(
        "durable-before-ack",
        `${describePut(operation)} was acknowledged with ${strict} strict commits, ` +
          `but a power failure would leave ${flushed}`,
      );
    // The promised copies were lost while the reply was in flight.
    if (operation.copiesLost >= needed) operation.forgiven = true;
  }

  // Losses caused by injected faults

  /**
   * Call this before a disk is wiped. Counts the copies that are lost, and forgives the loss of puts that were promised
   * only one copy. Returns the number of acknowledged puts forgiven.
   */
  onWipe(node: NodeId): number {
    let forgiven = 0;
    for (const history of this.#history.keys.values()) {
      if (history.lastWriteWins) continue;
      for (const operation of history.operations) {
        if (!this.#copies.isOnDisk(node, operation)) continue;
        operation.copiesLost++;
        if (operation.acknowledged === undefined || operation.acknowledged.needed > 1) continue;
        operation.forgiven = true;
        forgiven++;
      }
    }
    return forgiven;
  }

  /**
   * Called when a node stops and loses the writes that it held only in memory. That loss is allowed, but the node must
   * report it when it restarts.
   */
  onEnded(node: NodeId, buffered: readonly (readonly [Key, DvvSet])[]): void {
    const how = `${this.#world.nameOf(node)} had it only in memory and stopped`;
    for (const [key, set] of buffered) if (this.#lostFromMemory(node, key, set, how)) this.#mustReport.add(node);
  }

  /**
   * Called when a node restarts from an older disk. That disk may have no trace of the later writes that were
   * acknowledged from memory, so the node need not report their loss.
   */
  onOldDisk(node: NodeId): void {
    this.#mustReport.delete(node);
  }

  /**
   * Called when a disk rejects a write that the node had acknowledged from memory. Call this before the step in which
   * the node reports the loss.
   */
  onBufferLost(node: NodeId, key: Key): void {
    const how = `${this.#world.nameOf(node)} had it only in memory, and the disk write failed`;
    for (const [held, set] of this.#inMemory.get(node) ?? [])
      if (held === key) this.#lostFromMemory(node, key, set, how);
  }

  /** Counts as lost at this node the puts that only this in-memory record contained. Returns whether there were any. */
  #lostFromMemory(node: NodeId, key: Key, set: DvvSet, how: string): boolean {
    const history = this.#history.keys.get(key);
    if (history === undefined || history.lastWriteWins) return false;
    let lost = false;
    for (const operation of history.operations) {
      if (!history.shows(set, operation) || this.#copies.countRecords(operation, [node]) > 0) continue;
      lost = true;
      // A hint for another node may still contain the put. The hint counts as a copy, but not as an owner's copy.
      if (this.#copies.isAt(node, operation)) operation.recordsLost++;
      else this.#lostCopy(operation, how);
    }
    return lost;
  }

  /**
   * Records that a power failure destroyed one copy of each of these puts. Returns the number of acknowledged puts
   * forgiven.
   */
  onPowerLost(node: NodeId, operations: readonly Operation[]): number {
    return operations.filter((operation) =>
      this.#lostCopy(operation, `the power failed before ${this.#world.nameOf(node)} had flushed it`),
    ).length;
  }

  /** Returns true if this was the last copy of an acknowledged put whose durability level allowed the loss. */
  #lostCopy(operation: Operation, how: string): boolean {
    operation.copiesLost++;
    const { acknowledged, forgiven } = operation;
    if (acknowledged === undefined || forgiven || this.#copies.count(operation) > 0) return false;
    if ((acknowledged.flushed ?? 0) > 0)
      throw new InvariantViolation(
        "no-lost-write",
        `${describePut(operation)} was acknowledged with ${acknowledged.flushed} strict commits, but is lost: ${how}`,
      );
    operation.forgiven = true;
    return true;
  }
}

/** Whether merging `other` into these records would add nothing. */
function holdTogether(sets: readonly DvvSet[], other: DvvSet): boolean {
  const all = sets.reduce(sync, EMPTY);
  return equal(sync(all, other), all);
}
