/**
 * The fault budget: decides which data losses the protocol claims to survive. The fault injector consults it before
 * removing anything from a disk. Allowed losses are recorded in the history, so that the checkers do not blame the
 * nodes for them.
 *
 * A loss is within the budget if, afterwards, every acknowledged put has lost fewer than W copies and is still on
 * another disk, and every partition has a holder according to some node's disk. A put acknowledged with only one copy
 * is only as durable as that disk: if the disk is wiped, the put may be lost and is marked `forgiven`.
 *
 * The silent loss of a record must also spare one of the key's owners, because no other node keeps its copy for long.
 * A restore or a lost disk must not leave only corrupt copies of a record, because its key could then not be read.
 */

import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import { ringOf } from "../../core/dynamo/ring/ring.ts";
import type { DurabilityChecker } from "../checkers/durability-checker.ts";
import { PutCopies, setsOnDisk } from "../checkers/put-copies.ts";
import type { History, KeyHistory, Operation } from "../clients/client-history.ts";
import type { Simulator } from "../world/simulator.ts";
import type { DiskPicture, VirtualStorage } from "../world/virtual-storage.ts";

export class Budget {
  readonly #simulator: Simulator;
  readonly #history: History;
  readonly #durability: DurabilityChecker;
  readonly #copies: PutCopies;
  /** Whether any disk has ever stored a view of the cluster. */
  #bootstrapped = false;
  /** The records that were lost or corrupted, each as node and address. Some may have been repaired since. */
  readonly #lostRecords = new Set<string>();

  constructor(simulator: Simulator, history: History, durability: DurabilityChecker) {
    this.#simulator = simulator;
    this.#history = history;
    this.#durability = durability;
    this.#copies = new PutCopies(simulator, history);
  }

  /**
   * Accounts for the loss of a whole disk. Returns the number of acknowledged puts forgiven, or undefined if the loss
   * would exceed the budget.
   */
  loseDisk(node: NodeId): number | undefined {
    for (const { history, operation } of this.#promisedAt(node))
      if (operation.acknowledged!.needed > 1 && !this.#mayLose(history, operation)) return undefined;
    return this.everythingHeld(node) && this.#canRepairAll(node) ? this.#durability.onWipe(node) : undefined;
  }

  /** Accounts for the loss or corruption of one record. Returns false if that would exceed the budget. */
  loseRecord(node: NodeId, address: string): boolean {
    const history = this.#history.keys.get(keyOfRecord(address));
    if (history === undefined) return true;
    if (history.lastWriteWins) return false;
    const set = this.#simulator.diskOf(node).get("records", address)?.set;
    const gone = history.operations.filter((operation) => set !== undefined && history.shows(set, operation));
    if (gone.some((operation) => !this.#mayLose(history, operation))) return false;
    if (gone.length > 0 && !this.#sparesAnOwner(node, address)) return false;
    for (const operation of gone) operation.copiesLost++;
    this.#lostRecords.add(`${node} ${address}`);
    return true;
  }

  /**
   * Whether an owner other than `node` has the record or can still be sent it. A lost or corrupt record stays in its
   * disk's Merkle tree until a read or the scrub finds it, so a former owner sees no difference and drops its own copy.
   * A write has one lasting copy per owner, however many nodes have stored it (docs/guarantees.md, "Quorums").
   */
  #sparesAnOwner(node: NodeId, address: string): boolean {
    const view = this.#simulator.diskOf(node).meta?.view;
    if (view === undefined) return true;
    const isIntact = (owner: NodeId): boolean =>
      this.#simulator.stateOf(owner) !== "wiped" &&
      (!this.#lostRecords.has(`${owner} ${address}`) ||
        this.#simulator.diskOf(owner).get("records", address) !== undefined);
    const { owners } = ringOf(view).listOf(keyOfRecord(address));
    return owners.some((owner) => owner !== node && isIntact(owner));
  }

  /** Whether every corrupt record is intact on another disk, leaving out the disk of `but`. */
  #canRepairAll(but?: NodeId): boolean {
    const disks = this.#simulator.nodes
      .filter((node) => node !== but && this.#simulator.stateOf(node) !== "wiped")
      .map((node) => this.#simulator.diskOf(node));
    const isIntact = (address: string): boolean => disks.some((disk) => disk.get("records", address) !== undefined);
    return disks.every((disk) => [...disk.damaged("records")].every(isIntact));
  }

  /** Restores an earlier snapshot of a stopped node's disk. False, with the disk unchanged, if that is not allowed. */
  turnBack(node: NodeId, picture: DiskPicture): boolean {
    const disk = this.#simulator.diskOf(node);
    const now = disk.picture();
    const before = this.#shownAt(disk);
    disk.goBackTo(picture);
    const after = new Set(this.#shownAt(disk).map(({ operation }) => operation));
    const gone = before.filter(({ operation }) => !after.has(operation));
    const lost = gone.some(({ history, operation }) => isPromised(operation) && !this.#mayLose(history, operation, 1));
    // Reaping assumes that no disk is rolled back to before it.
    const undoesReaping = [...this.#history.keys].some(([key, history]) =>
      setsOnDisk(disk, key).some((set) => history.backFromTheDead(set) !== undefined),
    );
    if (lost || undoesReaping || !this.everythingHeld() || !this.#canRepairAll()) {
      disk.goBackTo(now);
      return false;
    }
    for (const { operation } of gone) operation.copiesLost++;
    this.#durability.onOldDisk(node);
    return true;
  }

  /**
   * Cuts the power of all these nodes simultaneously; at most `share` of their unflushed commits survives. This may
   * exceed any budget, so a put that was acknowledged without a strict commit is forgiven if its last copy is lost this
   * way. The checkers verify that nothing else is lost.
   */
  losePower(nodes: readonly NodeId[], share: number, count: (what: string) => void): void {
    const gone = nodes.map((node) => {
      const disk = this.#simulator.diskOf(node);
      if (this.#simulator.stateOf(node) !== "down") return { node, operations: [] };
      const before = this.#shownAt(disk);
      if (disk.losePower(share) > 0) count("commits lost with the power");
      const after = new Set(this.#shownAt(disk).map(({ operation }) => operation));
      return {
        node,
        operations: before.map(({ operation }) => operation).filter((operation) => !after.has(operation)),
      };
    });
    for (const { node, operations } of gone)
      for (let lost = this.#durability.onPowerLost(node, operations); lost > 0; lost--)
        count("put lost with the power");
  }

  /**
   * Whether every partition is held by some node other than `but`, according to that node's disk. Also true as long as
   * no disk has stored a view.
   */
  everythingHeld(but?: NodeId): boolean {
    let held: Uint8Array | undefined;
    for (const node of this.#simulator.nodes) {
      if (node === but || this.#simulator.stateOf(node) === "wiped") continue;
      const view = this.#simulator.diskOf(node).meta?.view;
      const own = view === undefined ? undefined : memberOf(view, node);
      if (view === undefined || own === undefined) continue;
      held ??= new Uint8Array(own.holders.length);
      for (let i = 0; i < held.length; i++) held[i]! |= own.holders[i]!;
    }
    if (held === undefined) return !this.#bootstrapped;
    this.#bootstrapped = true;
    const partitions = this.#partitions();
    for (let p = 0; p < partitions; p++) if ((held[p >> 3]! & (1 << (p & 7))) === 0) return false;
    return true;
  }

  #partitions(): number {
    for (const node of this.#simulator.nodes) {
      const view = this.#simulator.diskOf(node).meta?.view;
      if (view !== undefined) return view.claims.length;
    }
    return 0;
  }

  /**
   * Fewer than W of the promised copies may be lost, and another copy must remain. The second rule applies even to
   * unacknowledged puts: if every copy were corrupt, the state of the key could never be determined again.
   */
  #mayLose(history: KeyHistory, operation: Operation, copiesMin = 2): boolean {
    const { acknowledged, copiesLost } = operation;
    if (isPromised(operation) && copiesLost + 1 >= (acknowledged?.needed ?? 0)) return false;
    return this.#copiesOf(history, operation) >= copiesMin;
  }

  #copiesOf(history: KeyHistory, operation: Operation): number {
    return history.lastWriteWins ? Infinity : this.#copies.count(operation);
  }

  #shownAt(disk: VirtualStorage): { readonly history: KeyHistory; readonly operation: Operation }[] {
    return [...this.#history.keys.values()].flatMap((history) => {
      if (history.lastWriteWins) return [];
      const sets = setsOnDisk(disk, history.key);
      if (sets.length === 0) return [];
      return history.operations.flatMap((operation) =>
        sets.some((set) => history.shows(set, operation)) ? [{ history, operation }] : [],
      );
    });
  }

  #promisedAt(node: NodeId): { readonly history: KeyHistory; readonly operation: Operation }[] {
    return this.#shownAt(this.#simulator.diskOf(node)).filter(({ operation }) => isPromised(operation));
  }
}

function isPromised(operation: Operation): boolean {
  return operation.acknowledged !== undefined && !operation.forgiven && !operation.reaped;
}
