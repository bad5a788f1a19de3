/**
 * Checks placement once a second, using the contents of the disks and the views of the nodes:
 * - Every partition always has a holder.
 * - Nodes with the same ring digest see the same owners, holders and buckets.
 * - Failures move no data.
 *
 * The last check begins when all nodes and their disks agree, and the tokens are distributed evenly. From then on no
 * token may move until a node is added, or restarts from an older disk and joins again.
 */

import { bytesEqual } from "../../base/bytes.ts";
import { bucketsDigest } from "../../core/dynamo/membership/buckets.ts";
import {
  type Member,
  NOBODY,
  type View,
  hasDeparted,
  memberOf,
  stays,
} from "../../core/dynamo/membership/membership.ts";
import { claimsAfterDepartures, claimsAfterGiving } from "../../core/dynamo/ring/token-claims.ts";
import { digestOf } from "../../core/dynamo/ring/ring.ts";
import type { Budget } from "../faults/durability-budget.ts";
import { InvariantViolation } from "./invariant.ts";
import type { Simulator } from "../world/simulator.ts";

export class PlacementChecker {
  readonly #simulator: Simulator;
  readonly #budget: Budget;
  #peace: { readonly nodes: number; readonly view: View } | undefined;

  constructor(simulator: Simulator, budget: Budget) {
    this.#simulator = simulator;
    this.#budget = budget;
  }

  /** Allows tokens to move again. Call this when a node may rejoin with an old state. */
  forgetPeace(): void {
    this.#peace = undefined;
  }

  check(): void {
    if (!this.#budget.everythingHeld())
      throw new InvariantViolation("placement", "a partition has no holder on any disk");
    this.#checkSameRings();
    const views = this.#views();
    if (this.#peace?.nodes !== this.#simulator.nodes.length) this.#peace = undefined;
    if (this.#peace === undefined) this.#lookForPeace(views);
    else for (const view of views) this.#checkUnmoved(view, this.#peace.view);
  }

  #views(): View[] {
    return this.#simulator.running.flatMap((node) => this.#simulator.viewOf(node) ?? []);
  }

  /** Nodes compare only digests, so equal digests must mean equal owners, holders and buckets. */
  #checkSameRings(): void {
    const byDigest = new Map<number, View>();
    for (const node of this.#simulator.running) {
      const view = this.#simulator.viewOf(node);
      if (view === undefined) continue;
      const digest = digestOf(view);
      const known = byDigest.get(digest);
      byDigest.set(digest, view);
      if (known === undefined || known === view) continue;
      const same =
        sameClaims(known, view) &&
        bucketsDigest(known.buckets) === bucketsDigest(view.buckets) &&
        known.members.every((member, i) => {
          const other = view.members[i];
          return (
            other?.node === member.node &&
            bytesEqual(other.holders, member.holders) &&
            sameTokens(other.tokens, member.tokens)
          );
        });
      if (!same) throw new InvariantViolation("placement", "two nodes with the same ring digest see different rings");
    }
  }

  #lookForPeace(views: readonly View[]): void {
    const [first] = views;
    const { nodes } = this.#simulator;
    const living = nodes.filter((node) => this.#simulator.stateOf(node) !== "wiped");
    if (first === undefined || views.length < living.length) return;
    if (first.members.length < this.#simulator.nodes.length) return;
    // A node may still have older tokens in its view if it is leaving, is unaware of its own removal, or has not yet
    // learned of a departure.
    const standings = (view: View): string =>
      view.members.map(({ node, departure }) => `${node} ${departure?.standing ?? "stays"}`).join();
    const isUnrest = (member: Member): boolean =>
      !stays(member) && (!hasDeparted(member) || this.#simulator.stateOf(member.node) !== "wiped");
    // The placeholder entry for forgotten members is permanently dormant.
    if (first.members.some((member) => member.node !== NOBODY && isUnrest(member))) return;
    if (views.some((view) => standings(view) !== standings(first))) return;
    if (views.some((view) => view.members.length !== first.members.length || !sameClaims(view, first))) return;
    // A node that crashed now would restart from its stored view, and might give away tokens again.
    const stored = living.map((node) => this.#simulator.diskOf(node).meta?.view);
    if (stored.some((view) => view === undefined || !sameClaims(view, first))) return;
    const uneven =
      first.parameters.placement === 3 &&
      (claimsAfterDepartures(first) !== first.claims ||
        first.members.some((member) => claimsAfterGiving(first, member.node) !== first.claims));
    if (!uneven) this.#peace = { nodes: this.#simulator.nodes.length, view: first };
  }

  #checkUnmoved(view: View, peace: View): void {
    for (const member of view.members) {
      const agreed = memberOf(peace, member.node);
      // A node can crash before it has stored a departure. The ring ignores the tokens in the leaver's older entry.
      if (agreed !== undefined && hasDeparted(agreed) && !stays(member)) continue;
      if (!sameTokens(member.tokens, agreed?.tokens ?? []))
        throw new InvariantViolation("placement", `the tokens of ${this.#simulator.nameOf(member.node)} changed`);
    }
    view.claims.forEach((claim, p) => {
      if (claim.version > peace.claims[p]!.version)
        throw new InvariantViolation("placement", `the token of partition ${p} moved, though nobody joined or left`);
    });
  }
}

function sameTokens(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((token, i) => token === b[i]);
}

function sameClaims(a: View, b: View): boolean {
  return a.claims.every((claim, p) => claim.owner === b.claims[p]!.owner && claim.version === b.claims[p]!.version);
}
