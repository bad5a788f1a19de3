/**
 * What the cache and outbox need to know about the node: which peers it reaches, and how far to trust their replies.
 */

import type { Store } from "../api.ts";
import { Prng } from "../../base/prng.ts";
import { isGuestId, personIn } from "../../core/dynamo/protocol/person.ts";
import { floorOf, horizonOf } from "../../core/dynamo/horizon/horizon.ts";
import { bucketOf } from "../../core/dynamo/membership/buckets.ts";
import {
  isDormant,
  isGone,
  isKeeper,
  presentMembers,
  remainingMembers,
} from "../../core/dynamo/membership/membership.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite, RequestReport } from "../../core/dynamo/protocol/message.ts";
import { type LastDots, OperationDots } from "../../core/dynamo/replica/operation-dots.ts";
import { getQuorum, writersOf } from "../../core/dynamo/requests/request-quorum.ts";
import { ringOf } from "../../core/dynamo/ring/ring.ts";
import type { Contact } from "./departure.ts";
import { DeviceLinks } from "./device-links.ts";
import { Doubt } from "./doubt.ts";
import type { NodeHost } from "./node-host.ts";

interface LeftActors {
  readonly writer: string;
  readonly dots: LastDots;
}

export class ClusterContact {
  readonly links: DeviceLinks;
  readonly doubt: Doubt;
  readonly #store: Pick<Store, "preferenceList">;
  readonly #host: NodeHost;
  #dots: { readonly node: NodeId; readonly chooser: OperationDots } | undefined;

  constructor(store: Pick<Store, "preferenceList">, host: NodeHost) {
    this.#store = store;
    this.#host = host;
    this.links = new DeviceLinks(store, host);
    this.doubt = new Doubt(host, this.links);
  }

  get state(): Contact {
    return this.links.contact;
  }

  get changedAt(): Millis {
    return this.links.changedAt;
  }

  /** Whether the cluster has other devices, and only this one's nodes are reachable. */
  get isIsolated(): boolean {
    return this.state === "offline" || this.state === "alone";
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
    return this.state === "unlinked";
  }

  /**
   * Whether a key that is unknown to a quorum really does not exist. A ring that has continued without some members may
   * lack data that only they hold, and the cached record is then the better answer. But if tombstones are reaped, a
   * deleted key looks the same, and so does one that was forgotten, in which case a keeping server has the data. A
   * light client cannot tell whether tombstones are reaped, so it trusts the members.
   */
  get trustsAbsence(): boolean {
    if (this.isLight || this.view?.members.some(isGone) !== true) return true;
    return (this.reapAfterMs < Infinity || (floorOf(this.view) > 0 && !this.missesServer)) && this.isLinked;
  }

  /**
   * Whether even one holder's reply includes all that the keeping servers had at the floor. A member that is alone
   * takes over partitions whose data it has never had.
   */
  knowsPast(key: Key): boolean {
    return !this.missesServer && (this.isLinked || this.replicates(key));
  }

  /** Whether a write that is sent now may leave this device or, if it is the only one, this node. */
  get isLinked(): boolean {
    if (this.isCutOff || this.isIsolated) return false;
    const { reachable } = this.links;
    return reachable.size > (reachable.has(this.#host.parts().node) ? 1 : 0);
  }

  /** Counts the reachable nodes that store data, including this node. */
  count(): number {
    this.links.count();
    return this.links.reachable.size;
  }

  /** How many copies a write can get now. A light client's member may reach more nodes. As old as the last `count`. */
  get copiesPossible(): number {
    const reachable = this.links.reachable.size;
    return this.isLight && reachable > 0 ? Math.max(reachable, this.presentHolders) : reachable;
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

  /**
   * Whether this whole member misses no holder but closed tabs of its browser, whose records it has or is about to
   * merge. If it misses none at all, the result is `ifNone`.
   */
  lacksOnlyOwnTabs(ifNone: boolean): boolean {
    const { view, links, doubt } = this;
    if (!this.isWhole || doubt.awaited.length > 0 || this.#host.mailbox().mayHaveNews) return false;
    if (doubt.exists && !doubt.awaitsClosedTabs) return false;
    links.count();
    const missing = presentMembers(view!).filter(({ node, capacity }) => capacity > 0 && !links.reachable.has(node));
    const isCovered = (node: NodeId) => doubt.awaitsClosedTabs || this.#host.handIn()?.hasWritesOf(node) === true;
    return missing.length === 0 ? ifNone : missing.every(({ node }) => links.isHere(node) && isCovered(node));
  }

  /** Whether this node's replica gets every record of the cluster; see `core/extensions/copies/copy-budget.ts`. */
  get isWhole(): boolean {
    return this.#host.driver().keepsCopies;
  }

  /** The replicas on this device that the page can read itself. */
  get replicas(): Pick<ReturnType<NodeHost["parts"]>, "storage" | "neighbour"> {
    return this.#host.parts();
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

  /** Whether a write may spread among devices that cannot reach a keeping server. */
  get spreadsWithoutServer(): boolean {
    return this.missesServer || (!this.isLight && this.isLinked && this.state !== "server");
  }

  /** Whether only this device's replicas would get a write, in a cluster that may forget meanwhile. */
  get isLeftBehind(): boolean {
    const { view } = this;
    if (this.isCutOff || this.isLinked || horizonOf(view) === undefined) return false;
    // Even if no server is left, one may join the other members.
    const members = remainingMembers(view!);
    return members.length > 1 && !members.some((one) => isKeeper(one) && one.node === this.#host.parts().node);
  }

  /** Whether a keeping server may forget before it hears of a write that these nodes have acknowledged. */
  mayForgetWithout(answered: readonly NodeId[]): boolean {
    if (this.isLight || this.state === "server" || horizonOf(this.view) === undefined) return false;
    return this.servers.length > 0 && !this.servers.some((server) => answered.includes(server));
  }

  /**
   * Whether the tabs of this offline device would pass a write to each other's replicas. Each of them would then take
   * it for a version that the cluster may have deleted, and set it aside (`core/extensions/forgetting/verdict.ts`).
   */
  get sharesUnsentWrites(): boolean {
    const hasTabs = this.isLight || this.links.membersHere > 1;
    if (this.state !== "offline" || !hasTabs || this.playsDevice || !this.isLeftBehind) return false;
    // The guests of this member cannot see its outbox.
    const peers = this.#host.driver().inspect(true)?.peers ?? [];
    return !peers.some(({ node, reachability }) => isGuestId(node) && reachability === "up");
  }

  /** The keeping servers, including those that are dormant. */
  get servers(): NodeId[] {
    return this.view === undefined ? [] : remainingMembers(this.view).flatMap((one) => (isKeeper(one) ? one.node : []));
  }

  /**
   * The node that orders the key's conditional writes: its first reachable owner, or the cluster's only server. No
   * other node may stand in for that server, or a tab on a silent link would accept its own update.
   */
  ordererOf(key: Key): { readonly node: NodeId; readonly isPinned: boolean } {
    const owners = this.#store.preferenceList(key).filter(({ role, reachable }) => role === "owner" && reachable);
    const { servers } = this;
    const server = owners.find(({ node }) => servers.includes(node));
    return { node: (server ?? owners[0] ?? this.#host.parts()).node, isPinned: !!server && servers.length === 1 };
  }

  /**
   * The same for an update that another device has to check. Links can break after the sender has chosen the update,
   * so the request itself must enforce that: it is pinned to the server, or goes by `update-route.ts`.
   */
  ordererElsewhere(key: Key): { readonly node: NodeId } & Pick<ClientWrite, "isPinned" | "needsOtherDevice"> {
    const { links } = this;
    const orderer = this.ordererOf(key);
    if (orderer.isPinned || (this.isLight && links.membersHere === 0)) return orderer;
    // The link to the server has broken since the decision. The request fails, and the sender decides again.
    if (links.facts!.servers === 1 && links.count() === "settling") return { node: this.servers[0]!, isPinned: true };
    return { node: orderer.node, needsOtherDevice: true };
  }

  reachableHoldersOf(key: Key): NodeId[] {
    const holders = this.view === undefined ? [] : ringOf(this.view).listOf(key).counted;
    return holders.filter((node) => this.links.reachable.has(node));
  }

  /** Whether reads show what the ring has: they leave this device, or the ring has no node elsewhere. */
  get canReview(): boolean {
    return this.isLinked || (!this.isCutOff && this.presentHolders <= this.links.reachable.size && !this.missesServer);
  }

  /** Whether one of these nodes is on another device, or the cluster has no other. */
  hasOtherDevice(nodes: readonly NodeId[]): boolean {
    return this.state === "only-device" || nodes.some((node) => !this.links.isHere(node));
  }

  /**
   * Whether these acknowledgements complete a write. A `w` of the call counts nodes, as in the paper, and so does a
   * default of 1, which asks for no second copy.
   */
  isReached(key: Key, w: number | undefined, answered: readonly NodeId[]): boolean {
    return answered.length >= this.writersOf(key, w) && (this.countsNodes(key, w) || this.hasOtherDevice(answered));
  }

  countsNodes(key: Key, w: number | undefined): boolean {
    return w !== undefined || (this.view !== undefined && writersOf(this.view, key, w) === 1);
  }

  /** Whether this device's tabs could complete the write's quorum before another device has replied. */
  mayOutrunOthers(key: Key, w: number | undefined): boolean {
    return this.links.reachableHere > 1 && this.isLinked && this.state !== "only-device" && !this.countsNodes(key, w);
  }

  /** A quorum that includes another device, even if its coordinator ignores `ClientWrite.spansDevices`. */
  writersAsked(key: Key, w: number | undefined): number {
    return Math.max(this.writersOf(key, w), this.countsNodes(key, w) ? 0 : this.repliesBeyondDevice(key));
  }

  /** The quorum of a read that a write depends on, if the default is too small for that. */
  readersAsked(key: Key, readsAll: boolean): { readonly r: number } | undefined {
    if (this.view === undefined) return undefined;
    const { n, replicas } = getQuorum(this.view, key, undefined, undefined);
    const r = readsAll ? Math.min(n, this.links.reachable.size) : this.repliesBeyondDevice(key);
    return r > replicas ? { r } : undefined;
  }

  /** The tabs of a device know nothing of what others have written since their links died, unless those have closed. */
  speaksForCluster({ answered }: RequestReport): boolean {
    return this.state === "alone" || this.hasOtherDevice(answered);
  }

  /**
   * The smallest quorum that this device's tabs cannot form among themselves. They reply first, so a smaller one would
   * never wait for another device. Returns 0 if no quorum would include one.
   */
  repliesBeyondDevice(key: Key): number {
    const { links, view } = this;
    if (!this.isLinked || this.state === "only-device" || links.reachableHere < 2) return 0;
    const { counted, fallbacks } = ringOf(view!).listOf(key);
    const asked = [...counted, ...fallbacks].filter((node) => links.reachable.has(node)).slice(0, counted.length);
    const here = asked.filter((node) => links.isHere(node)).length;
    return here < asked.length ? Math.min(here + 1, view!.parameters.n) : 0;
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
    const isLone = this.presentHolders === 1 && !this.missesServer;
    return this.isLight && answered.length > 0 && isLone && this.hasOtherDevice(answered);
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

  /** Continues the actors of the tab's previous page, so that a reload adds no entry to the clocks. Never rejects. */
  async inheritActors(): Promise<void> {
    const left = (await this.#host.parts().device?.handover?.take()) as LeftActors | undefined;
    if (left?.writer === this.#writer) this.dots().inherit(left.dots);
  }

  /** Leaves this page's actors to the tab's next page. Any later write of this one gets a new actor. */
  leaveActors(): void {
    const dots = this.#dots?.chooser.handover ?? [];
    this.#dots = undefined;
    if (dots.length > 0)
      this.#host.parts().device?.handover?.leave({ writer: this.#writer, dots } satisfies LeftActors);
  }

  /** An actor's name tells whether its writer is a member, a light client or a certain guest, and must stay true. */
  get #writer(): string {
    const { node, light } = this.#host.parts();
    return personIn(node) ?? (light === true ? "light" : node);
  }
}
