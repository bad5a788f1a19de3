/**
 * Checks the members' access lists:
 * - A list contains only roles and revocations that an operator asked for.
 * - A running member never forgets a revocation or returns to an older role, and restarts with the list on its disk.
 * - A revocation is on the disk of every member that its answer does not report as unconfirmed.
 * - All lists converge.
 */

import { type AccessList, EMPTY_LIST } from "../../core/extensions/access/access-list.ts";
import type { AccessChange, ListChange } from "../../core/extensions/access/guest-protocol.ts";
import { parseStoredList } from "../../core/extensions/access/stored-list.ts";
import { roleShape } from "../../core/extensions/access/role.ts";
import { hasDeparted } from "../../core/dynamo/membership/membership.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { NodeId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Simulator } from "../world/simulator.ts";

export class ListChecker {
  readonly #world: Simulator;
  readonly #count: (what: string) => void;
  /** Every change that an operator has requested, as `nameOf` formats it. */
  readonly #requested = new Set<string>();
  readonly #lists = new Map<NodeId, AccessList>();
  readonly #revoking = new Map<RequestId, { readonly name: string; readonly members: readonly NodeId[] }>();
  /** Set this once a disk has been restored, which may have undone a confirmed revocation. */
  hasOldDisks = false;

  constructor(world: Simulator, count: (what: string) => void) {
    this.#world = world;
    this.#count = count;
  }

  /** Call this for each step of a member. */
  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    const list = this.#world.accessListOf(node);
    if (list === undefined) return;
    if (event.kind === "started") {
      this.#lists.set(node, this.#onDisk(node));
      if (revocationsIn(list).length > 0) this.#count("member restarted with a revocation");
    } else if (event.kind === "change-access") this.#onChange(node, event.request, event.change);
    for (const effect of effects)
      if (effect.kind === "answer" && effect.what.kind === "access-changed" && effect.what.result.outcome === "changed")
        this.#checkConfirmed(effect.request, effect.what.result.unconfirmed);
  }

  /** Call this after the last event of each step of a member. */
  checkList(node: NodeId): void {
    const [before, list] = [this.#lists.get(node), this.#world.accessListOf(node)];
    if (before === undefined || list === undefined || list === before) return;
    this.#lists.set(node, list);
    const member = this.#world.nameOf(node);
    const revocations = revocationsIn(list);
    for (const name of [...revocations, ...list.roles.map((entry) => nameOf({ kind: "set-role", ...entry }))])
      if (!this.#requested.has(name))
        throw new InvariantViolation("members-only", `${member} lists ${name}, which no operator requested`);
    for (const name of revocationsIn(before))
      if (!revocations.includes(name)) throw new InvariantViolation("revocation", `${member} has forgotten ${name}`);
    for (const { name, version } of before.roles)
      if (!list.roles.some((entry) => entry.name === name && entry.version >= version))
        throw new InvariantViolation("revocation", `${member} has lost version ${version} of the role ${name}`);
  }

  /** Returns why the lists in memory and on the disks have not converged; undefined if they have. */
  unsettled(): string | undefined {
    const members = this.#world.running.filter((node) => this.#world.accessListOf(node) !== undefined);
    const lists = members.flatMap((node) => [this.#world.accessListOf(node), this.#onDisk(node)]);
    const { size } = new Set(lists.map((list) => JSON.stringify(list)));
    return size > 1 ? `the members have ${size} different access lists` : undefined;
  }

  #onChange(node: NodeId, request: RequestId, change: AccessChange): void {
    if (change.kind === "compare" || change.kind === "merge" || change.kind === "usage" || change.kind === "reviewed")
      return;
    this.#requested.add(nameOf(change));
    if (change.kind === "set-role") return;
    const members = (this.#world.viewOf(node)?.members ?? []).filter((member) => !hasDeparted(member));
    this.#revoking.set(request, { name: nameOf(change), members: members.map((member) => member.node) });
  }

  #checkConfirmed(request: RequestId, unconfirmed: readonly NodeId[]): void {
    const revoking = this.#revoking.get(request);
    if (revoking === undefined || this.hasOldDisks) return;
    this.#count(unconfirmed.length > 0 ? "revocation unconfirmed" : "revocation confirmed");
    for (const node of revoking.members) {
      if (unconfirmed.includes(node)) continue;
      if (!revocationsIn(this.#onDisk(node)).includes(revoking.name))
        throw new InvariantViolation(
          "revocation",
          `${revoking.name} was reported as confirmed, but is not on the disk of ${this.#world.nameOf(node)}`,
        );
    }
  }

  #onDisk(node: NodeId): AccessList {
    const { access } = this.#world.diskOf(node);
    return access === undefined ? EMPTY_LIST : parseStoredList(access)!;
  }
}

function nameOf(change: Exclude<ListChange, { kind: "compare" | "merge" }>): string {
  if (change.kind === "set-role") return `the role ${change.name} as ${JSON.stringify(roleShape(change.role, []))}`;
  if (change.kind === "revoke-person") return `the revocation of person ${change.person}`;
  return `the ${change.keepGuests ? "closing" : "revocation"} of grant ${change.grant}`;
}

function revocationsIn({ persons, grants, closedGrants }: AccessList): string[] {
  return [
    ...persons.map((person) => nameOf({ kind: "revoke-person", person })),
    ...grants.map((grant) => nameOf({ kind: "revoke-grant", grant, keepGuests: false })),
    ...closedGrants.map((grant) => nameOf({ kind: "revoke-grant", grant, keepGuests: true })),
  ];
}
