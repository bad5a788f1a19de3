/**
 * Checks what members know of their users' scopes and sessions. The other checkers then hold each member to what it
 * knows, as they do with its access list.
 * - A member admits no user whose record it is still reading.
 * - Once the cluster has settled, a member knows every change that any disk has, by the model in this file.
 */

import type { GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import type { UserRecord } from "../../core/extensions/access/user-record.ts";
import { utf8Decode } from "../../base/bytes.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Simulator } from "../world/simulator.ts";
import { passUnder, scopesIn } from "./rights-model.ts";

export class UserChecker {
  readonly #world: Simulator;
  readonly #persons = new Set<string>();
  /** What each member knew of each person before its current step. */
  readonly #before = new Map<string, UserRecord | undefined>();

  constructor(world: Simulator) {
    this.#world = world;
  }

  /** The pass before and after the member's current step, with its stored scopes; undefined where it has ended. */
  passesAt(member: NodeId, pass: GuestPass): (GuestPass | undefined)[] {
    if (pass.issuedAt === undefined) return [pass];
    this.#persons.add(pass.person);
    const known = [this.#before.get(`${member} ${pass.person}`), this.#world.userAt(member, pass.person)?.record];
    const records = [...new Set(known)].filter((record) => record !== undefined);
    return records.length === 0 ? [pass] : records.map((record) => passUnder(record, pass));
  }

  onAdmitted(member: NodeId, { person, issuedAt }: GuestPass): void {
    if (issuedAt !== undefined && (this.#world.userAt(member, person)?.state ?? "reading") === "reading")
      throw new InvariantViolation(
        "revocation",
        `${this.#world.nameOf(member)} admitted a user before reading its record`,
      );
  }

  /** Call this after the last event of each step of a member. */
  endStep(member: NodeId): void {
    for (const person of this.#persons)
      this.#before.set(`${member} ${person}`, this.#world.userAt(member, person)?.record);
  }

  /** Names a member that lacks a change in `stored`. It may know more, because disks can be lost or restored. */
  unsettled(person: string, stored: DvvSet): string | undefined {
    const versions = stored.siblings.map(({ value }) => JSON.parse(utf8Decode(value!)!) as UserRecord);
    const behind = this.#world.running.find((member) => {
      const known = this.#world.userAt(member, person)?.record;
      if (known === undefined) return false;
      const scopes = known.added.map(({ scope }) => scope);
      return (
        scopesIn([known, ...versions]).join() !== scopes.join() || versions.some((each) => each.endedAt > known.endedAt)
      );
    });
    return behind && `${this.#world.nameOf(behind)} has missed a change of the user ${person}`;
  }
}
