/** The operator of a seed with guests. It defines the tables, changes roles and revokes access, at random members. */

import type { Prng } from "../../base/prng.ts";
import type { AccessChange } from "../../core/extensions/access/guest-protocol.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { PartitionSettings } from "../../core/tables/partitions/partition-request.ts";
import { ROLES, ROLE_NAMES, TABLES, narrowed } from "./classroom.ts";
import type { GuestWorld } from "./honest-callers.ts";

export class AccessOperator {
  readonly #world: GuestWorld;
  readonly #prng: Prng;
  /** The roles whose widest definition is requested, but not acknowledged yet. */
  readonly #widening = new Set<string>();
  readonly #defining = new Set<string>();

  constructor(world: GuestWorld, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
  }

  /** Describes a change that is not acknowledged yet; undefined if there is none. */
  get outstanding(): string | undefined {
    if (this.#widening.size > 0) return "a role could not be changed";
    return this.#defining.size > 0 ? "a table could not be defined" : undefined;
  }

  /** Sets the widest definition of each role. It wins only if this member knows all earlier definitions. */
  widenRoles(member: NodeId): void {
    for (const name of ROLE_NAMES) {
      this.#widening.add(name);
      this.#world.simulator.changeAccess(member, { kind: "set-role", name, role: ROLES[name] }, ({ outcome }) => {
        if (outcome === "changed") this.#widening.delete(name);
      });
    }
  }

  /** Retries until the tables exist. */
  defineTables(
    member: NodeId,
    partitions: Readonly<Record<string, PartitionSettings | undefined>>,
    tables = TABLES,
  ): void {
    const { simulator } = this.#world;
    for (const table of tables) {
      const settings = { partition: "id", partitions: partitions[table] };
      this.#defining.add(table);
      simulator.table(
        member,
        { kind: "define", table, settings, operation: this.#prng.hex(16) },
        undefined,
        (result) => {
          if (result?.outcome === "written") this.#defining.delete(table);
          else simulator.after(1_000, () => this.defineTables(member, partitions, [table]));
        },
      );
    }
  }

  /** Makes one random change. */
  act(): void {
    const { simulator, count } = this.#world;
    const member = this.#prng.pick(simulator.running.filter((node) => simulator.accessListOf(node) !== undefined));
    if (member === undefined) return;
    const change = this.#sampleChange();
    simulator.changeAccess(member, change, (result) =>
      count(result.outcome === "changed" ? `operator did ${change.kind}` : `access change failed: ${result.code}`),
    );
  }

  #sampleChange(): AccessChange {
    const { classroom, tabs } = this.#world;
    const prng = this.#prng;
    const who = prng.pick([...classroom.honest, classroom.rogue])!;
    const { person, grant } = tabs.passOf(who);
    if (prng.chance(0.08)) return { kind: "revoke-person", person };
    if (prng.chance(0.15)) return { kind: "revoke-grant", grant, keepGuests: prng.chance(0.6) };
    const widest = ROLES[who.role];
    return { kind: "set-role", name: who.role, role: prng.chance(0.5) ? widest : narrowed(widest, prng) };
  }
}
