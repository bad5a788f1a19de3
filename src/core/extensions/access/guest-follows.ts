/**
 * Admits the lists and live values of guests to the member's relay (`follow/follow-relay.ts`), and ends their leases
 * when the guest stops following, leaves or loses the right.
 *
 * Limits: the role's `follows` per link; half of `followedMax` for all guests, which leaves room for the members.
 * The windows of all guests may hold `listBytesMax`, or else MEMORY_FACTOR × `cachedBytesMax`.
 */

import { emptyPage } from "../../dynamo/protocol/empty-page.ts";
import type { FollowRelay } from "../follow/follow-relay.ts";
import { type KeyWindow, LEASE_MS, RENEWED_MAX, contains, nameOf } from "../follow/followed.ts";
import { hasEnded, windowOf } from "../follow/leases.ts";
import { WindowIndex } from "../follow/window-index.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, NodeId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { FollowPage, FollowRenew, FollowRequest, FollowedWindow } from "../../dynamo/protocol/message.ts";
import { heldBytes } from "../../dynamo/replica/record-size.ts";
import type { Budget } from "./guest-rates.ts";
import type { Guest } from "./guest-sessions.ts";
import { type Person, personIn } from "../../dynamo/protocol/person.ts";
import type { Rights } from "./rights.ts";

const MEMORY_FACTOR = 4;
/** The relay goes on gathering a window after its lease has ended, so the window's size is taken this much later. */
const ABANDONED_MS: Millis = 2_000;

/** How long a guest that is over its budget for updates waits, before it is told to fetch the changed keys. */
const WITHHELD_MS: Millis = 5_000;

type Usage = ReturnType<FollowRelay["usageOf"]>;

interface Lease {
  readonly asked: FollowedWindow;
  readonly keys: KeyWindow;
  endsAt: Millis;
  usage?: Usage;
  /** The latest request for a page. */
  request: RequestId;
  /** Set if the window was gathered for this lease. The guest then also pays for what it leaves unread. */
  readonly payer: Budget | undefined;
  /** The size of the window at its first page, less the pages that were sent. */
  unread?: number;
}

type Relay = Pick<FollowRelay, "onMessage" | "release" | "usageOf" | "endOf" | "bytes">;

export class GuestFollows {
  readonly #env: Environment;
  readonly #relay: Relay;
  readonly #denied: (node: NodeId, asked: FollowRequest) => void;
  /** By guest, and then by the id of the window. */
  readonly #leases = new Map<NodeId, Map<number, Lease>>();
  readonly #index = new WindowIndex<KeyWindow>();
  /** Persons whose windows used too much memory, with the time until which they get no new lease. */
  readonly #barred = new Map<Person, Millis>();
  /** Unpaid leases that have ended, oldest first. The rate of requests bounds their number. */
  readonly #abandoned: Lease[] = [];
  /** All leases with their guests, ordered by expiry time. */
  readonly #expiring = new Map<Lease, NodeId>();
  /** The leases that have missed an update, with the time at which their guests are told, earliest first. */
  readonly #withheld = new Map<Lease, Millis>();
  /** How often each limit for all guests together has refused or ended a lease. */
  readonly limitsReached = { leases: 0, memory: 0 };

  constructor(env: Environment, relay: Relay, denied: (node: NodeId, asked: FollowRequest) => void) {
    this.#env = env;
    this.#relay = relay;
    this.#denied = denied;
  }

  get memory(): unknown {
    return [this.#leases, this.#barred, this.#abandoned];
  }

  onRequest({ node, rights }: Guest, asked: FollowRequest, budget: Budget): void {
    if (!mayFollow(rights, asked)) {
      this.#denied(node, asked);
      this.#env.send(node, emptyPage(asked, "refused"), "foreground");
      return;
    }
    const { id } = asked.window;
    if (!this.#renew(node, id, asked)) {
      // The guest may have reused the id for other keys, and must not get two leases for the price of one.
      this.onEnd(node, id);
      const leases = this.#leases.get(node) ?? new Map<number, Lease>();
      const isCrowded = this.#expiring.size >= this.#env.config.followedMax / 2;
      if (isCrowded) this.limitsReached.leases++;
      const isFull = isCrowded || this.#barred.has(rights.terms.person);
      if (leases.size >= rights.limits.follows || isFull) {
        this.#env.send(node, { ...emptyPage(asked, "refused"), isFull: true }, "foreground");
        return;
      }
      const payer = this.#relay.usageOf(asked) === undefined ? budget : undefined;
      const keys = windowOf(asked);
      this.#leases.set(node, leases.set(id, { asked, keys, endsAt: this.#env.now + LEASE_MS, request: 0, payer }));
      this.#index.add(keys);
      this.#expiring.set(leases.get(id)!, node);
    }
    const lease = this.#leases.get(node)!.get(id)!;
    lease.request = asked.request;
    this.#relay.onMessage(node, asked, budget);
    lease.usage = this.#relay.usageOf(asked);
  }

  /** The number of guests' leases that cover the key. */
  followersOf(key: Key): number {
    return this.#index.containing(key).length;
  }

  /** A change of the key was not sent, because the guest has used up its budget. */
  onWithheld(node: NodeId, key: Key): void {
    for (const lease of this.#leases.get(node)?.values() ?? [])
      if (contains(lease.keys, key) && !this.#withheld.has(lease))
        this.#withheld.set(lease, this.#env.now + WITHHELD_MS);
  }

  /** The page is being sent to the guest. Returns whether the guest still has the lease that it belongs to. */
  onPage(node: NodeId, { request, outcome, records }: FollowPage): boolean {
    const lease = [...(this.#leases.get(node)?.values() ?? [])].find((each) => each.request === request);
    if (lease === undefined || outcome !== "page") return lease !== undefined;
    const unread = lease.unread ?? this.#relay.usageOf(lease.asked)?.content.gathered ?? 0;
    lease.unread = records.reduce((left, { set }) => Math.max(0, left - heldBytes(set)), unread);
    return true;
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
    this.#index.delete(lease.keys);
    this.#expiring.delete(lease);
    this.#relay.release(node, lease.asked);
    if (lease.payer !== undefined && lease.unread !== 0)
      this.#abandoned.push({ ...lease, endsAt: this.#env.now + ABANDONED_MS });
  }

  /** `rights` is undefined if the guest has left or is no longer admitted. */
  onRights(node: NodeId, rights: Rights | undefined): void {
    for (const [id, { asked }] of this.#leases.get(node) ?? [])
      if (rights === undefined || !mayFollow(rights, asked)) this.onEnd(node, id);
  }

  /**
   * Tells a user which leases `onRights` is about to end. If a scope is removed and added again, the guest may get both
   * standings at once, see no change, and go on trusting such a lease.
   */
  onScopes(node: NodeId, rights: Rights): void {
    const stale = [...(this.#leases.get(node) ?? [])].flatMap(([id, { asked }]) =>
      mayFollow(rights, asked) ? [] : [id],
    );
    if (stale.length > 0) this.#tellStale(node, stale);
  }

  onTick(): void {
    for (const [{ asked, endsAt }, node] of this.#expiring) {
      if (endsAt > this.#env.now) break;
      if (hasEnded(this.#env, node, this.#relay.endOf(node, asked))) this.onEnd(node, asked.window.id);
    }
    for (const [lease, dueAt] of this.#withheld) {
      if (dueAt > this.#env.now) break;
      this.#withheld.delete(lease);
      const node = this.#expiring.get(lease);
      if (node !== undefined) this.#tellStale(node, [lease.asked.window.id]);
    }
    for (const [person, until] of this.#barred) if (until <= this.#env.now) this.#barred.delete(person);
    while ((this.#abandoned[0]?.endsAt ?? Infinity) <= this.#env.now) {
      const { payer, usage, unread } = this.#abandoned.shift()!;
      payer!.charge({ read: unread ?? usage?.content.gathered ?? 0, written: 0 });
    }
    this.#limitMemory();
  }

  /**
   * Windows that differ only in their bounds each hold a copy of the same records, and a window's size is unknown until
   * it has been read. So the size is checked afterwards, and the persons who use the most lose their leases.
   */
  #limitMemory(): void {
    const { config, now } = this.#env;
    const bytesMax = config.listBytesMax ?? MEMORY_FACTOR * config.cachedBytesMax;
    if (this.#relay.bytes <= bytesMax) return;
    const users = new Map<Person, { readonly nodes: Set<NodeId>; readonly windows: Set<Usage> }>();
    const sharers = new Map<Usage, number>();
    for (const [{ usage }, node] of this.#expiring) {
      const user = users.get(personIn(node)!) ?? { nodes: new Set(), windows: new Set() };
      users.set(personIn(node)!, user);
      if (!user.windows.has(usage)) sharers.set(usage, (sharers.get(usage) ?? 0) + 1);
      user.nodes.add(node);
      user.windows.add(usage);
    }
    let total = bytesOf(sharers.keys());
    const sized = [...users].map(([person, user]) => ({ person, ...user, bytes: bytesOf(user.windows) }));
    for (const { person, nodes, windows } of sized.sort((a, b) => b.bytes - a.bytes)) {
      if (total <= bytesMax) return;
      this.limitsReached.memory++;
      this.#barred.set(person, now + LEASE_MS);
      for (const node of nodes) {
        // Otherwise the guest would take its lists for live until their next renewal.
        this.#tellStale(node, [...this.#leases.get(node)!.keys()]);
        this.onRights(node, undefined);
      }
      for (const usage of windows) sharers.set(usage, sharers.get(usage)! - 1);
      total -= bytesOf([...windows].filter((usage) => sharers.get(usage) === 0));
    }
  }

  #tellStale(node: NodeId, ids: readonly number[]): void {
    const stale = ids.slice(0, RENEWED_MAX);
    this.#env.send(node, { kind: "follow-renewed", request: 0, changes: [], stale, serves: [], upTo: 0 }, "foreground");
  }

  /** Returns false unless the guest has a lease with this id on exactly these keys. */
  #renew(node: NodeId, id: number, asked: FollowedWindow): boolean {
    const lease = this.#leases.get(node)?.get(id);
    if (lease === undefined || nameOf(lease.keys) !== nameOf(windowOf(asked))) return false;
    lease.endsAt = this.#env.now + LEASE_MS;
    this.#expiring.delete(lease);
    this.#expiring.set(lease, node);
    return true;
  }
}

function bytesOf(windows: Iterable<Usage>): number {
  return [...windows].reduce((sum, usage) => sum + (usage?.content.bytes ?? 0), 0);
}

function mayFollow(rights: Rights, { prefix, isOneKey }: FollowedWindow): boolean {
  return rights.can(isOneKey ? "read" : "list", prefix);
}
