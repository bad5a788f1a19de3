/**
 * Checks the whole cluster once it has settled ("at rest"): every node is a member, reaches all others and has no work
 * left. In that state, all nodes must have the same ring, all owners of a key must have the same record, no removable
 * tombstone or long clock may remain, and every acknowledged put must be at every owner unless another put replaced it.
 */

import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import { keepMsOf } from "../../core/dynamo/replica/history-ledger.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { Key, Millis, NodeId, RingDigest } from "../../core/dynamo/protocol/identifiers.ts";
import { isDormant, isGone, memberOf, presentMembers } from "../../core/dynamo/membership/membership.ts";
import { type Clock, type DvvSet, covers, equal, isDeleted, spareEntries } from "../../core/dynamo/replica/dvvset.ts";
import { partitionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import type { Ring } from "../../core/dynamo/ring/ring.ts";
import { ringOf } from "../../core/dynamo/ring/ring.ts";
import { type History, type KeyHistory, type Operation, describePut } from "../clients/client-history.ts";
import { guestContents } from "../guests/fork-ledger.ts";
import { InvariantViolation } from "./invariant.ts";
import { PutCopies, positionFor } from "./put-copies.ts";
import type { Watched } from "./watched.ts";

export class ConvergenceChecker {
  readonly #world: Watched;
  readonly #history: History;
  readonly #copies: PutCopies;
  #restSince: Millis | undefined;
  #restDigest: RingDigest | undefined;

  constructor(world: Watched, history: History) {
    this.#world = world;
    this.#history = history;
    this.#copies = new PutCopies(world, history);
  }

  /** Returns the reason, as printed in transcripts, why the cluster has not converged; undefined if it has. */
  unsettled(): string | undefined {
    const world = this.#world;
    let ring: Ring | undefined;
    for (const node of world.running) {
      const name = world.nameOf(node);
      const view = world.inspect(node);
      if (view?.view === undefined || view.phase !== "member") return `${name} is ${view?.phase ?? "down"}`;
      ring ??= ringOf(view.view);
      if (view.ringDigest !== ring.digest) return `${name} sees another ring`;
      const up = new Set(view.peers.flatMap((peer) => (peer.reachability === "up" ? [peer.node] : [])));
      const unseen = world.running.find((other) => other !== node && !up.has(other));
      if (unseen !== undefined) return `${name} does not reach ${world.nameOf(unseen)}`;
      if (view.transfers.length > 0) return `${name} copies ${view.transfers.length} partitions`;
      if (view.requests > 0) return `${name} has ${view.requests} requests under way`;
      const { puts = 0, gets = 0, handOvers = 0 } = view.sizes;
      if (puts + gets + handOvers > 0)
        return `${name} still works on ${puts} puts, ${gets} gets and ${handOvers} hand-overs`;
      for (const { target, count } of view.hints) {
        const entry = memberOf(view.view, target);
        const isOver = entry !== undefined && isGone(entry);
        if (isOver || world.stateOf(target) !== "wiped")
          return `${name} owes ${count} hints to ${world.nameOf(target)}`;
      }
      if (world.diskOf(node).commitsWaiting > 0) return `${name} still writes`;
      // A put that has timed out while its record was being read is still written afterwards.
      if ((view.sizes.loads ?? 0) > 0) return `${name} still reads`;
    }
    if (ring === undefined) return undefined;
    for (const light of world.lights ?? []) {
      const view = world.inspect(light);
      // A refused guest learns nothing about the ring.
      if (isGuestId(light)) continue;
      if (view?.ringDigest !== ring.digest) return `${world.nameOf(light)}, a light client, sees another ring`;
      if (view.requests > 0) return `${world.nameOf(light)} has ${view.requests} requests under way`;
    }
    const whole = world.running.filter((node) => world.inspect(node)?.copies?.isWhole === true);
    for (const key of this.#history.keys.keys()) {
      const different = this.#different(ring, key, whole) ?? this.#unreaped(ring, key);
      if (different !== undefined) return different;
    }
    return undefined;
  }

  /**
   * Returns how long the cluster has been settled without interruption, sampled at each call, and the reason if it is
   * not settled.
   */
  rest(): { readonly sinceMs: number; readonly missing: string | undefined } {
    const world = this.#world;
    const missing = this.unsettled();
    const first = world.running[0];
    const digest = first === undefined ? undefined : world.inspect(first)?.ringDigest;
    if (missing !== undefined || digest !== this.#restDigest) this.#restSince = undefined;
    this.#restDigest = digest;
    if (missing === undefined) this.#restSince ??= world.now;
    return { sinceMs: world.now - (this.#restSince ?? world.now), missing };
  }

  /** `whole` are the members that keep copies, which must equal the owners' records. */
  #different(ring: Ring, key: Key, whole: readonly NodeId[]): string | undefined {
    const world = this.#world;
    const address = recordAddress(key, positionFor(key));
    let first: DvvSet | undefined;
    let firstOwner: NodeId | undefined;
    for (const owner of new Set([...this.#livingOwners(ring, key), ...whole])) {
      const set = world.diskOf(owner).get("records", address)?.set ?? { clock: [], siblings: [] };
      if (firstOwner === undefined) {
        first = set;
        firstOwner = owner;
      } else if (!equal(first!, set) || guestContents(first!) !== guestContents(set))
        return `${world.nameOf(firstOwner)} and ${world.nameOf(owner)} hold different records of ${key}`;
    }
    return undefined;
  }

  /**
   * When reaping is enabled and every member is reachable, all tombstones must be reaped and all long clocks shortened.
   * Returns a description of anything that remains.
   */
  #unreaped(ring: Ring, key: Key): string | undefined {
    const world = this.#world;
    // A dormant member blocks reaping, because its disk may still hold values that the tombstones cover.
    if (ring.view.members.some(isDormant)) return undefined;
    const members = presentMembers(ring.view);
    const isOn = members.every(({ node }) => world.configOf(node).reapAfterMs < Infinity);
    if (!isOn || members.some(({ node }) => world.stateOf(node) !== "running")) return undefined;
    const address = recordAddress(key, positionFor(key));
    for (const { node } of members) {
      const set = world.diskOf(node).get("records", address)?.set;
      if (set === undefined) continue;
      const toGo = isDeleted(set) ? set.clock : longClockOf(key, set, world.configOf(node));
      // A light client is not a member, so no node can ask whether it will repeat its put.
      const isProvable = toGo.every(({ actor }) => memberOf(ring.view, actor.slice(0, 32) as NodeId) !== undefined);
      if (toGo.length > 0 && isProvable)
        return `${world.nameOf(node)} has ${isDeleted(set) ? "a tombstone" : "a needlessly long clock"} of ${key}`;
    }
    return undefined;
  }

  /** Checks that no acknowledged write is lost. Call this once the cluster has settled. */
  checkNothingLost(): void {
    const world = this.#world;
    const first = world.running[0];
    const view = first === undefined ? undefined : world.inspect(first)?.view;
    if (view === undefined) return;
    const ring = ringOf(view);
    for (const history of this.#history.keys.values()) {
      if (history.lastWriteWins) continue;
      const owners = this.#livingOwners(ring, history.key);
      for (const operation of history.operations) {
        if (operation.acknowledged === undefined || operation.forgiven || operation.reaped) continue;
        this.#checkNothingBack(history, owners, operation);
        const without = owners.filter((owner) => !this.#copies.isOnDisk(owner, operation));
        if (owners.length > 0 ? without.length === 0 : this.#copies.count(operation) > 0) continue;
        throw new InvariantViolation(
          "no-lost-write",
          `${describePut(operation)}, acknowledged at ${operation.acknowledged.at} by ` +
            `${world.nameOf(operation.acknowledged.coordinator)}, is missing at ` +
            `${without.map((node) => world.nameOf(node)).join(" ")} ` +
            `(${this.#copies.count(operation)} copies are left)`,
        );
      }
    }
  }

  /**
   * A put whose dot is covered by the context of an acknowledged put or delete must not reappear, however often nodes
   * retried it. The exception is a put that got several dots for another reason: it may reappear under an uncovered
   * dot.
   */
  #checkNothingBack(history: KeyHistory, owners: readonly NodeId[], operation: Operation): void {
    const replaced = history.coveredBy(operation.context);
    for (const owner of owners) {
      const set = this.#world.diskOf(owner).get("records", recordAddress(history.key, positionFor(history.key)))?.set;
      const back = set?.siblings.find((sibling) => {
        const own = history.byId.get(sibling.operation)!;
        if (!replaced.has(own.index) || own === operation) return false;
        return !own.manyDots || sibling.dots.some((dot) => covers(operation.context, dot));
      });
      if (back === undefined) continue;
      throw new InvariantViolation(
        "no-resurrection",
        `${describePut(history.byId.get(back.operation)!)} reappeared at ${this.#world.nameOf(owner)}, ` +
          `though ${describePut(operation)}${operation.value === null ? ", a delete," : ""} had replaced it`,
      );
    }
  }

  #livingOwners(ring: Ring, key: Key): NodeId[] {
    const world = this.#world;
    const partition = partitionOf(positionFor(key), ring.view.claims.length);
    return ring.preferenceList(partition).owners.filter((owner) => world.stateOf(owner) !== "wiped");
  }
}

/** The clock entries that nodes should remove from this record; none if its clock may stay as it is. */
function longClockOf(key: Key, set: DvvSet, config: Config): Clock {
  if (keepMsOf(config, key) !== undefined) return [];
  if (set.siblings.some(({ dots }) => dots.some(({ actor }) => isGuestId(actor)))) return [];
  const spare = spareEntries(set);
  return spare.length > config.spareClockEntriesMax ? spare : [];
}
