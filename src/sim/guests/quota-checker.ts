/**
 * Checks quotas:
 * - Eventually each member's ledger equals a recount of its disk.
 * - A put of a value never takes a person beyond its limit times the number of members that have admitted its puts.
 */

import { chargesOf, historyChargesOf } from "../../core/extensions/access/charges.ts";
import { type Person, personIn } from "../../core/dynamo/protocol/person.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, sync } from "../../core/dynamo/replica/dvvset.ts";
import { keyOfRecord, parseHintAddress, parseHistoryAddress } from "../../core/dynamo/ring/address.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Simulator } from "../world/simulator.ts";

export class QuotaChecker {
  readonly #world: Simulator;
  /** The puts of values under a quota that are in flight, with that quota. */
  readonly #puts = new Map<string, number>();
  readonly #admitters = new Map<Person, Set<NodeId>>();
  readonly #stored = new Map<Person, number>();

  constructor(world: Simulator) {
    this.#world = world;
  }

  /** Call this for each step of a member. */
  onStep(member: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (event.kind === "message-received" && event.message.kind === "coordinate-put" && personIn(event.from)) {
      const standing = this.#world.hosts.includes(event.from) ? this.#world.standingOf(event.from) : undefined;
      const role = standing?.type === "admitted" ? standing.role : undefined;
      const limit = this.#world.accessListOf(member)?.roles.find(({ name }) => name === role)?.role.limits?.storedBytes;
      if (limit !== undefined && event.message.write.value !== null)
        this.#puts.set(`${member} ${event.from} ${event.message.request}`, limit);
    }
    for (const effect of effects) {
      if (effect.kind !== "send" || effect.message.kind !== "coordinate-reply") continue;
      const limit = this.#puts.get(`${member} ${effect.to} ${effect.message.request}`);
      if (limit !== undefined && effect.message.result.outcome === "put") this.#checkBound(member, effect.to, limit);
    }
  }

  /** What the guest's person has in the records and hints of all disks, counting each key once. */
  storedBy(guest: NodeId): number {
    const records = new Map<Key, DvvSet>();
    const add = (key: Key, set: DvvSet) => records.set(key, sync(records.get(key) ?? EMPTY, set));
    for (const disk of this.#world.nodes.map((node) => this.#world.diskOf(node))) {
      for (const [address, { set }] of disk.all("records")) add(keyOfRecord(address), set);
      for (const [address, { set }] of disk.all("hints")) add(parseHintAddress(address).key, set);
    }
    return [...records].reduce((sum, [key, set]) => sum + (chargesOf(key, set).get(personIn(guest)!) ?? 0), 0);
  }

  /** Names a member whose ledger differs from its disk, or is not saved yet; undefined if there is none. */
  unsettled(): string | undefined {
    for (const node of this.#world.running) {
      const [ledger, disk] = [this.#world.ledgerOf(node), this.#world.diskOf(node)];
      if (ledger?.isActive !== true) continue;
      if (!ledger.isSaved) return `the ledger of ${this.#world.nameOf(node)} is not saved`;
      const surplus = new Map<Person, number>();
      const add = (person: Person, bytes: number) => surplus.set(person, (surplus.get(person) ?? 0) + bytes);
      for (const [person, , bytes] of ledger.sums(this.#world.viewOf(node)!.claims.keys())) add(person, bytes);
      for (const store of ["records", "history"] as const)
        for (const [address, { set }] of disk.all(store)) {
          if (disk.isDamaged(store, address) || address.length === 1) continue;
          const charges =
            store === "records"
              ? chargesOf(keyOfRecord(address), set)
              : historyChargesOf(parseHistoryAddress(address).key, set);
          for (const [person, bytes] of charges) add(person, -bytes);
        }
      for (const [person, bytes] of surplus)
        if (bytes !== 0) return `the ledger of ${this.#world.nameOf(node)} is off by ${bytes} bytes for ${person}`;
    }
    return undefined;
  }

  #checkBound(member: NodeId, guest: NodeId, limit: number): void {
    const person = personIn(guest)!;
    const admitters = (this.#admitters.get(person) ?? new Set()).add(member);
    const [before, stored] = [this.#stored.get(person) ?? 0, this.storedBy(guest)];
    this.#admitters.set(person, admitters);
    this.#stored.set(person, stored);
    if (stored > before && stored > limit * admitters.size)
      throw new InvariantViolation(
        "quota",
        `${this.#world.nameOf(guest)} stores ${stored} bytes under a limit of ${limit}`,
      );
  }
}
