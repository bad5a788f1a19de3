/**
 * What the cache and outbox need to know about the node: which peers it reaches, and how far to trust their replies.
 */

import type { Store } from "../api.ts";
import { Prng } from "../base/prng.ts";
import { floorOf, horizonOf } from "../core/forgetting/horizon.ts";
import { bucketOf } from "../core/membership/buckets.ts";
import { isDormant, isGone, isKeeper, presentMembers, remainingMembers } from "../core/membership/membership.ts";
import type { Key, Millis, NodeId } from "../core/protocol/identifiers.ts";
import type { ClientWrite, RequestReport } from "../core/protocol/message.ts";
import { OperationDots } from "../core/replica/operation-dots.ts";
import { ringOf } from "../core/ring/ring.ts";
import type { NodeHost } from "./node-host.ts";

/** Links go and return one by one, so for a moment an isolated member seems to lack only the server. */
export const SETTLING_MS: Millis = 5_000;

export class ClusterContact {
  /** When the node opened, or when the number of reachable nodes last changed. */
  changedAt: Millis = 0;
  readonly #store: Pick<Store, "preferenceList">;
  readonly #host: NodeHost;
  #reachable = 0;
  #reachesOthers = false;
  #reachesServer = false;
  #dots: { readonly node: NodeId; readonly chooser: OperationDots } | undefined;

  constructor(store: Pick<Store, "preferenceList">, host: NodeHost) {
    this.#store = store;
    this.#host = host;
  }

  get view() {
    return this.#host.driver().view;
  }

  get isLight(): boolean {
    return this.#host.parts().light === true;
  }

  get reapAfterMs(): Millis {
    return this.#host.parts().reapAfterMs ?? Infinity;
  }

  /**
   * True while `store.faults` partitions this tab. The tab must then act as a separate device, or the other tabs of its
   * browser would bridge the partition through the shared cache and outbox.
   */
  get playsDevice(): boolean {
    return this.#host.isCut();
  }

  get isRefused(): boolean {
    return this.#host.isRefused();
  }

  /** True if no node, not even this one, would receive a request. */
  get isCutOff(): boolean {
    return this.view === undefined || (this.isLight && !this.reaches(1));
  }

  /**
   * Whether a key that is unknown to a quorum really does not exist. A ring that has continued without some members may
   * lack data that only they hold, and the cached record is then the better answer. But if tombstones are reaped, a
   * deleted key looks the same, and so does one that was forgotten, in which case a keeping server has the data. A
   * light client cannot tell whether tombstones are reaped, so it trusts the members.
   */
  get trustsAbsence(): boolean {
    if (this.isLight || this.view?.members.some(isGone) !== true) return true;
    return (this.reapAfterMs < Infinity || (floorOf(this.view) > 0 && !this.missesServer)) && this.reaches(2);
  }

  /**
   * Whether even one holder's reply includes all that the keeping servers had at the floor. A member that is alone
   * takes over partitions whose data it has never had.
   */
  knowsPast(key: Key): boolean {
    return !this.missesServer && (this.isLinked || this.replicates(key));
  }

  /** Whether a write that is sent now may leave this node. For a member, this is as old as the last `count`. */
  get isLinked(): boolean {
    return this.isLight ? !this.isCutOff : this.#reachesOthers;
  }

  /** Counts the reachable nodes that store data, including this node. */
  count(): number {
    // Any key's preference list names all nodes that store data.
    const nodes = this.#store.preferenceList("any").filter((node) => node.reachable);
    const reachable = nodes.length;
    this.#reachesOthers = nodes.some(({ node }) => node !== this.#host.parts().node);
    const servers = this.view?.members.filter(isKeeper) ?? [];
    this.#reachesServer = servers.some((server) => nodes.some(({ node }) => node === server.node));
    if (reachable !== this.#reachable) this.changedAt = this.#host.parts().clock.now();
    return (this.#reachable = reachable);
  }

  /** Counting is too slow to do for every request, so the last count is reused as long as it is high enough. */
  reaches(nodes: number): boolean {
    return this.#reachable >= nodes || this.count() >= nodes;
  }

  /** How many copies a write can get now. A light client's member may reach more nodes. As old as the last `count`. */
  get copiesPossible(): number {
    return this.isLight && this.#reachable > 0 ? Math.max(this.#reachable, this.presentHolders) : this.#reachable;
  }

  /** The number of members that store data and are part of the ring, whether or not this node has a link to them. */
  get presentHolders(): number {
    return this.view === undefined ? 0 : presentMembers(this.view).filter(({ capacity }) => capacity > 0).length;
  }

  /** Whether this node's replica has the key, in a ring so small that those of the browser's other tabs have it too. */
  replicates(key: Key): boolean {
    const { view } = this;
    return view !== undefined && !this.isLight && this.presentHolders <= view.parameters.n && this.holds(key);
  }

  holds(key: Key): boolean {
    const { view } = this;
    return view !== undefined && !this.isLight && ringOf(view).listOf(key).counted.includes(this.#host.parts().node);
  }

  /** Whether a quorum of writers is all holders, so that a put's coordinator knows as much as a read would find. */
  isEveryCopyComplete(key: Key, w: number | undefined): boolean {
    return !this.isCutOff && !this.missesServer && this.presentHolders <= this.writersOf(key, w);
  }

  /** Whether the ring has continued without a keeping server, which will return with data that the ring lacks. */
  get missesServer(): boolean {
    return this.view?.members.some((member) => isDormant(member) && isKeeper(member)) === true;
  }

  /** Whether a write may spread among tabs that cannot reach a keeping server. This is as old as the last `count`. */
  get isWithoutServer(): boolean {
    return this.missesServer || (!this.isLight && this.#reachesOthers && !this.#reachesServer);
  }

  /** Whether this is a member without a link, in a cluster that may forget meanwhile. As old as the last `count`. */
  get isLeftBehind(): boolean {
    const { view } = this;
    if (this.isLight || this.#reachesOthers || horizonOf(view) === undefined) return false;
    // Even if no server is left, one may join the other members.
    const members = remainingMembers(view!);
    return members.length > 1 && !members.some((one) => isKeeper(one) && one.node === this.#host.parts().node);
  }

  /** The keeping servers, including those that are dormant. */
  get servers(): NodeId[] {
    return this.view === undefined ? [] : remainingMembers(this.view).flatMap((one) => (isKeeper(one) ? one.node : []));
  }

  /**
   * The node that orders the key's conditional writes: its first reachable owner, or the cluster's only server. No
   * other node may stand in for that server, or a tab on a silent link would accept its own update.
   */
  arbiterOf(key: Key): { readonly node: NodeId; readonly isPinned: boolean } {
    const owners = this.#store.preferenceList(key).filter(({ role, reachable }) => role === "owner" && reachable);
    const { servers } = this;
    const server = servers.length === 1 ? owners.find(({ node }) => node === servers[0]) : undefined;
    return { node: (server ?? owners[0] ?? this.#host.parts()).node, isPinned: server !== undefined };
  }

  /**
   * The same for an update that can wait in the outbox. Links can break after the sender has chosen the update, so it
   * stays pinned to a server that has just become unreachable. Its request then fails, and the sender decides again.
   */
  arbiterOfUpdate(key: Key): ReturnType<ClusterContact["arbiterOf"]> {
    const arbiter = this.arbiterOf(key);
    if (arbiter.isPinned || this.isLight || this.servers.length !== 1) return arbiter;
    const hasPeers = this.count() > 1;
    const isSettled = this.missesServer || this.#host.parts().clock.now() >= this.changedAt + SETTLING_MS;
    return this.#reachesServer || (hasPeers && isSettled) ? arbiter : { node: this.servers[0]!, isPinned: true };
  }

  /** Whether a light client would send the key's updates to a tab, for lack of a link to the cluster's only server. */
  bypassesServer(key: Key): boolean {
    return this.isLight && this.servers.length === 1 && !this.arbiterOf(key).isPinned;
  }

  /** Whether a request can reach a node beyond this one, or no such node is expected. */
  get reachesRing(): boolean {
    if (this.isLight) return this.reaches(1);
    return this.reaches(2) || (this.presentHolders === 1 && !this.missesServer);
  }

  /**
   * The number of copies that a write requires. A keeping server is a copy off every device, so with one in the ring
   * the cluster's default asks for no more copies than the ring can make. A `w` of the call or the bucket stays as it
   * is.
   */
  writersOf(key: Key, w: number | undefined): number {
    const { view } = this;
    if (view === undefined) return w ?? 1;
    const asked = w ?? bucketOf(view.buckets, key)?.properties.w;
    if (asked !== undefined) return asked;
    const hasServer = view.members.some((member) => !isGone(member) && isKeeper(member));
    return hasServer ? Math.min(view.parameters.w, this.presentHolders) : view.parameters.w;
  }

  /**
   * Whether a keeping server is among the nodes that have a write, and the write asks for no quorum of its own. In a
   * cluster without a server, a lone member takes that role for its guests and light clients: the write has left their
   * store, and there is no other node to send it to.
   */
  isOnServer(key: Key, { w, pw, dw }: Pick<ClientWrite, "w" | "pw" | "dw">, answered: readonly NodeId[]): boolean {
    const { members = [], buckets = [] } = this.view ?? {};
    const own = bucketOf(buckets, key)?.properties;
    if ([w, pw, dw, own?.w, own?.pw, own?.dw].some(Boolean)) return false;
    if (members.some((member) => isKeeper(member) && answered.includes(member.node))) return true;
    return this.isLight && answered.length > 0 && this.presentHolders === 1 && !this.missesServer;
  }

  /** Whether a read includes the replica of a keeping server that owns the key. */
  hasServersCopy({ answered, hintedFor }: RequestReport): boolean {
    const isServer = this.view?.members.some((member) => isKeeper(member) && answered.includes(member.node));
    return isServer === true && hintedFor.length === 0 && !this.missesServer;
  }

  /** The write's policy if that is last-write-wins, whether the write or its bucket sets it. */
  lastWinsPolicy(key: Key, write: Pick<ClientWrite, "policy">): "last-write-wins" | undefined {
    const policy = write.policy ?? bucketOf(this.view?.buckets ?? [], key)?.properties.policy;
    return policy === "last-write-wins" ? policy : undefined;
  }

  /** Chooses the dots of this node's writes. */
  dots(): OperationDots {
    const { node, random } = this.#host.parts();
    if (this.#dots?.node !== node) {
      const words = new DataView(Uint8Array.from(random(16)).buffer);
      const prng = new Prng([words.getUint32(0), words.getUint32(4), words.getUint32(8), words.getUint32(12)]);
      this.#dots = { node, chooser: new OperationDots(node, prng) };
    }
    return this.#dots.chooser;
  }
}
