/** All checkers of access control, for seeds with guests and for scenarios. */

import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Simulator } from "../world/simulator.ts";
import { AdmissionChecker } from "./admission-checker.ts";
import { AuthorChecker } from "./author-checker.ts";
import { DeliveryChecker, type GuestLink } from "./delivery-checker.ts";
import { ListChecker } from "./list-checker.ts";
import { QuotaChecker } from "./quota-checker.ts";
import { UserChecker } from "./user-checker.ts";

export class AccessCheckers {
  readonly lists: ListChecker;
  readonly admissions: AdmissionChecker;
  readonly users: UserChecker;
  readonly quotas: QuotaChecker;
  readonly #deliveries: DeliveryChecker;
  readonly #authors: AuthorChecker;
  readonly #world: Simulator;
  #leftInBatch = 0;

  constructor(world: Simulator, count: (what: string) => void) {
    this.#world = world;
    this.lists = new ListChecker(world, count);
    this.users = new UserChecker(world);
    this.admissions = new AdmissionChecker(world, this.users, count);
    this.quotas = new QuotaChecker(world);
    this.#deliveries = new DeliveryChecker(world, count);
    this.#authors = new AuthorChecker(world, count);
  }

  /** Announces that the next events share one step. */
  onBatch(events: number): void {
    this.#leftInBatch = events - 1;
  }

  /** Routed messages must be unwrapped (`end-to-end.ts`). */
  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (!this.#world.isLight(node)) this.#onMember(node, event, effects);
    this.#authors.onStep(node, event, effects);
    if (this.#leftInBatch > 0) this.#leftInBatch--;
    else {
      this.lists.checkList(node);
      this.admissions.endStep(node);
      this.users.endStep(node);
    }
  }

  #onMember(member: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    this.lists.onStep(member, event, effects);
    this.admissions.onStep(member, event, effects);
    this.quotas.onStep(member, event, effects);
    if (event.kind === "message-received" && isGuestId(event.from)) {
      const link = this.#link(member, event.from);
      this.#deliveries.onReceived(link, event.message);
      this.#authors.onReceived(link, event.message, effects);
    }
    for (const effect of effects)
      if (effect.kind === "send" && isGuestId(effect.to))
        this.#deliveries.onSent(this.#link(member, effect.to), effect.message);
  }

  #link(member: NodeId, guest: NodeId): GuestLink {
    return { member, guest, terms: this.admissions.termsAt(member, guest) };
  }
}
