/**
 * Admits the lists and live values of guests to the member's relay (`follow/follow-relay.ts`), and ends their leases
 * when the guest stops following, leaves or loses the right.
 *
 * Limits: the role's `follows` per link; half of `followedMax` for all guests, which leaves room for the members.
 */

import { emptyPage } from "../follow/empty-page.ts";
import type { FollowRelay } from "../follow/follow-relay.ts";
import { LEASE_MS, nameOf } from "../follow/followed.ts";
import { windowOf } from "../follow/leases.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { FollowRenew, FollowRequest, FollowedWindow } from "../protocol/message.ts";
import type { Guest } from "./guest-sessions.ts";
import type { Rights } from "./rights.ts";

interface Lease {
  readonly asked: FollowedWindow;
  endsAt: Millis;
}

type Relay = Pick<FollowRelay, "onMessage" | "release">;

export class GuestFollows {
  readonly #env: Environment;
  readonly #relay: Relay;
  readonly #denied: (node: NodeId, asked: FollowRequest) => void;
  /** By guest, and then by the id of the window. */
  readonly #leases = new Map<NodeId, Map<number, Lease>>();
  #count = 0;

  constructor(env: Environment, relay: Relay, denied: (node: NodeId, asked: FollowRequest) => void) {
    this.#env = env;
    this.#relay = relay;
    this.#denied = denied;
  }

  get memory(): unknown {
    return this.#leases;
  }

  onRequest({ node, rights }: Guest, asked: FollowRequest): void {
    if (asked.window === undefined || !mayFollow(rights, asked)) {
      this.#denied(node, asked);
      this.#env.send(node, emptyPage(asked, "refused"), "foreground");
      return;
    }
    const { id } = asked.window;
    if (!this.#renew(node, id, asked)) {
      // The guest may have reused the id for other keys, and must not get two leases for the price of one.
      this.onEnd(node, id);
      const leases = this.#leases.get(node) ?? new Map<number, Lease>();
      if (leases.size >= rights.limits.follows || this.#count >= this.#env.config.followedMax / 2) {
        this.#env.send(node, { ...emptyPage(asked, "refused"), isFull: true }, "foreground");
        return;
      }
      this.#leases.set(node, leases.set(id, { asked, endsAt: this.#env.now + LEASE_MS }));
      this.#count++;
    }
    this.#relay.onMessage(node, asked);
  }

  /**
   * Only leases that `onRequest` has admitted are renewed. The others are passed on with an unknown log, so that the
   * relay reports them as stale, and an honest guest requests them again.
   */
  onRenew({ node }: Guest, renewal: FollowRenew): void {
    const distinct = [...new Map(renewal.leases.map((lease) => [lease.window.id, lease])).values()];
    const leases = distinct.map((lease) => (this.#renew(node, lease.window.id, lease) ? lease : { ...lease, log: "" }));
    this.#relay.onMessage(node, { ...renewal, leases });
  }

  onEnd(node: NodeId, id: number): void {
    const leases = this.#leases.get(node);
    const lease = leases?.get(id);
    if (leases === undefined || lease === undefined) return;
    leases.delete(id);
    if (leases.size === 0) this.#leases.delete(node);
    this.#count--;
    this.#relay.release(node, lease.asked);
  }

  /** `rights` is undefined if the guest has left or is no longer admitted. */
  onRights(node: NodeId, rights: Rights | undefined): void {
    for (const [id, { asked }] of this.#leases.get(node) ?? [])
      if (rights === undefined || !mayFollow(rights, asked)) this.onEnd(node, id);
  }

  onTick(): void {
    for (const [node, leases] of this.#leases)
      for (const [id, { endsAt }] of leases) if (endsAt <= this.#env.now) this.onEnd(node, id);
  }

  /** Returns false unless the guest has a lease with this id on exactly these keys. */
  #renew(node: NodeId, id: number, asked: FollowedWindow): boolean {
    const lease = this.#leases.get(node)?.get(id);
    if (lease === undefined || nameOf(windowOf(lease.asked)) !== nameOf(windowOf(asked))) return false;
    lease.endsAt = this.#env.now + LEASE_MS;
    return true;
  }
}

function mayFollow(rights: Rights, { prefix, isOneKey }: FollowedWindow): boolean {
  return rights.can(isOneKey ? "read" : "list", prefix);
}
