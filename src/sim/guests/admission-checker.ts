/**
 * Tracks which guests are linked to each member and under which terms, and checks the member's decisions: it admits
 * exactly the guests that its own list and clock allow, and it closes the link of a guest that it has refused.
 *
 * A list can change in the middle of a step, so a step may act on any list that the member had during it.
 */

import { type AccessList, mergeLists } from "../../core/extensions/access/access-list.ts";
import type { ListMessage } from "../../core/extensions/access/access-message.ts";
import type { GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Simulator } from "../world/simulator.ts";
import { type Terms, isClosedTo, termsUnder } from "./rights-model.ts";
import type { UserChecker } from "./user-checker.ts";

/** A member waits one second before it closes a link. The rest allows for late timers and slow clocks. */
const CLOSED_WITHIN_MS: Millis = 4_000;

interface Link {
  readonly pass: GuestPass;
  wasAdmitted: boolean;
  refusedAt: Millis | undefined;
}

export class AdmissionChecker {
  readonly #world: Simulator;
  readonly #users: UserChecker;
  readonly #count: (what: string) => void;
  /** The latest link of each guest, by member. */
  readonly #links = new Map<NodeId, Map<NodeId, Link>>();
  /** Each member's list before its current step, followed by the result of each merge during that step. */
  readonly #lists = new Map<NodeId, AccessList[]>();

  constructor(world: Simulator, users: UserChecker, count: (what: string) => void) {
    this.#users = users;
    this.#world = world;
    this.#count = count;
  }

  /** The guest's terms under each list of the member's current step; undefined where the guest must be refused. */
  termsAt(member: NodeId, guest: NodeId): (Terms | undefined)[] {
    const link = this.#links.get(member)?.get(guest);
    if (link?.wasAdmitted !== true) return [undefined];
    const [passes, wall] = [this.#users.passesAt(member, link.pass), this.#world.wallAt(member)];
    return this.#listsOf(member).flatMap((list) => passes.map((pass) => pass && termsUnder(list, pass, wall)));
  }

  /** Call this for each step of a member. */
  onStep(member: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (event.kind === "started") this.#links.set(member, new Map());
    else if (event.kind === "peer-connected" && event.guest !== undefined)
      this.#links.get(member)!.set(event.peer, { pass: event.guest, wasAdmitted: false, refusedAt: undefined });
    else if (event.kind === "message-received" && event.message.kind === "access-message" && !isGuestId(event.from)) {
      const message = JSON.parse(event.message.text) as ListMessage;
      const lists = this.#lists.get(member);
      if (message.type === "list") lists?.push(mergeLists(lists.at(-1)!, message.list));
    }
    for (const effect of effects)
      if (effect.kind === "note" && effect.note.what === "guest") this.#onVerdict(member, effect.note);
  }

  /** Call this after the last event of each step of a member. */
  endStep(member: NodeId): void {
    const list = this.#world.accessListOf(member);
    if (list !== undefined) this.#lists.set(member, [list]);
  }

  /** `calmSince` is the end of the last fault. A frozen or throttled member closes links late. */
  checkLinksClosed(calmSince: Millis): void {
    const world = this.#world;
    for (const [member, links] of this.#links)
      for (const [guest, { refusedAt = Infinity }] of links)
        if (world.now - Math.max(refusedAt, calmSince) > CLOSED_WITHIN_MS && world.network.isLinked(member, guest))
          throw new InvariantViolation(
            "revocation",
            `${world.nameOf(member)} keeps its link to ${world.nameOf(guest)}, which it has refused`,
          );
  }

  #listsOf(member: NodeId): AccessList[] {
    return [...new Set([...(this.#lists.get(member) ?? []), this.#world.accessListOf(member)!])];
  }

  #onVerdict(member: NodeId, { peer, verdict }: Note & { what: "guest" }): void {
    const world = this.#world;
    const link = this.#links.get(member)!.get(peer)!;
    const { pass, wasAdmitted } = link;
    const lists = this.#listsOf(member);
    const admits = (list: AccessList): boolean =>
      termsUnder(list, pass, world.wallAt(member)) !== undefined && (wasAdmitted || !isClosedTo(list, pass));
    const passes = this.#users.passesAt(member, pass);
    const decision = `${world.nameOf(member)} decided "${verdict}" for ${world.nameOf(peer)}`;
    this.#count(`guest ${verdict}${wasAdmitted ? " while linked" : ""}`);
    if (lists[0]!.closedGrants.includes(pass.grant)) this.#count(`guest ${verdict} with a closed grant`);
    if (verdict === "admitted") {
      if (passes.every((each) => each === undefined))
        throw new InvariantViolation("revocation", `${decision}, although it knows that the session has ended`);
      if (!wasAdmitted) this.#users.onAdmitted(member, pass);
      if (!lists.some(admits)) throw new InvariantViolation("revocation", `${decision}, against its list or its clock`);
      link.wasAdmitted = true;
      return;
    }
    link.refusedAt = world.now;
    const hasOtherTabs = [...this.#links.get(member)!.values()].some(
      (other) => other !== link && other.wasAdmitted && other.pass.person === pass.person,
    );
    if (verdict === "too-many-links" ? !hasOtherTabs : lists.every(admits) && !passes.includes(undefined))
      throw new InvariantViolation("guest-served", `${decision} without a reason`);
  }
}
