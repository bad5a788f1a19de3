/**
 * Finds the copies of a put: records and hints on disks, and writes that nodes have acknowledged from memory. A record
 * that has replaced the put also counts as a copy.
 */

import { hintAddress, parseHintAddress, positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import type { RecordStore } from "../../core/dynamo/protocol/effect.ts";
import type { Key, NodeId, Position } from "../../core/dynamo/protocol/identifiers.ts";
import type { History, Operation } from "../clients/client-history.ts";
import type { Watched, WatchedDisk } from "./watched.ts";

const positions = new Map<Key, Position>();
const POSITIONS_MAX = 10_000;

/** Like `positionOf`, but caches the positions of up to POSITIONS_MAX keys. */
export function positionFor(key: Key): Position {
  let position = positions.get(key);
  if (position === undefined) {
    if (positions.size >= POSITIONS_MAX) positions.clear();
    positions.set(key, (position = positionOf(key)));
  }
  return position;
}

/**
 * The record and all hints of a key that are durable on this disk. With `flushed`, only what would survive a
 * power failure.
 */
export function setsOnDisk(disk: WatchedDisk, key: Key, flushed = false): DvvSet[] {
  const sets: DvvSet[] = [];
  const read = (store: RecordStore, address: string): void => {
    const record = flushed && disk.flushed !== undefined ? disk.flushed(store, address) : disk.get(store, address);
    if (record !== undefined) sets.push(record.set);
  };
  const position = positionFor(key);
  read("records", recordAddress(key, position));
  if (disk.count("hints") === 0) return sets;
  const lowest = hintAddress(key, position, "" as NodeId);
  for (const address of disk.addresses("hints", lowest, `${lowest}g`))
    if (parseHintAddress(address).key === key) read("hints", address);
  return sets;
}

export class PutCopies {
  readonly #world: Watched;
  readonly #history: History;

  constructor(world: Watched, history: History) {
    this.#world = world;
    this.#history = history;
  }

  /** The number of nodes that have the put. */
  count(operation: Operation): number {
    return this.#world.nodes.filter((node) => this.isAt(node, operation)).length;
  }

  /** Like `count`, but counts only records, not hints. */
  countRecords(operation: Operation, nodes = this.#world.nodes): number {
    const history = this.#history.of(operation.key);
    const address = recordAddress(operation.key, positionFor(operation.key));
    return nodes.filter((node) => {
      if (this.#world.stateOf(node) === "wiped") return false;
      const record = this.#world.diskOf(node).get("records", address);
      return (record !== undefined && history.shows(record.set, operation)) || this.#isBuffered(node, operation);
    }).length;
  }

  /** The number of disks that would still have the put if the power failed now. */
  countFlushed(operation: Operation): number {
    return this.#world.nodes.filter(
      (node) => this.#world.stateOf(node) !== "wiped" && this.isOnDisk(node, operation, true),
    ).length;
  }

  /** Whether the node has the put: on a disk that is not lost, or in memory. */
  isAt(node: NodeId, operation: Operation): boolean {
    if (this.#world.stateOf(node) === "wiped") return false;
    return this.isOnDisk(node, operation) || this.#isBuffered(node, operation);
  }

  /** Whether the put is on the node's disk. With `flushed`, only data that would survive a power failure counts. */
  isOnDisk(node: NodeId, operation: Operation, flushed = false): boolean {
    const history = this.#history.of(operation.key);
    const sets = setsOnDisk(this.#world.diskOf(node), operation.key, flushed);
    return sets.some((set) => history.shows(set, operation));
  }

  #isBuffered(node: NodeId, operation: Operation): boolean {
    const history = this.#history.of(operation.key);
    const buffered = this.#world.buffered?.(node) ?? [];
    return buffered.some(([key, set]) => key === operation.key && history.shows(set, operation));
  }
}
