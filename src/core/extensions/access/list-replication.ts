/**
 * Keeps a member's access list on its disk and equal to the lists of the other members. A change is pushed to all
 * reachable members. Linked members also compare digests until they agree, and exchange whole lists if they differ.
 *
 * A member sends nothing until it has a list, or a caller, a guest or another member needs one. A cluster without
 * guests therefore pays nothing.
 *
 * Limits: CHANGES_MAX callers wait at once; one digest per reachable member.
 */

import { hash52 } from "../../../base/hash52.ts";
import { type Member, hasDeparted, isGone, memberOf } from "../../dynamo/membership/membership.ts";
import type { DiskOwner } from "../../dynamo/protocol/disk-owner.ts";
import type { NodeEnvironment } from "../../protocol/environment.ts";
import type { Millis, NodeId, RequestId, Ticket } from "../../dynamo/protocol/identifiers.ts";
import { BULK_ABOVE_BYTES } from "../../dynamo/protocol/link-progress.ts";
import type { AccessMessage } from "../../dynamo/protocol/message.ts";
import { type AccessList, EMPTY_LIST, hasRole, mergeLists, withChange } from "./access-list.ts";
import { type ListMessage, accessMessage, listMessageShape, parseJson } from "./access-message.ts";
import type { AccessChangeResult, ListChange } from "./guest-protocol.ts";
import { parseStoredList } from "./stored-list.ts";

/** How long a member waits for the others: to compare lists after its start, and to confirm a change. */
const WAIT_MS: Millis = 2_000;
const CHANGES_MAX = 1_024;

export interface ListActions {
  wall(): Millis;
  /** Whether the node has started and knows its cluster. */
  isReady(): boolean;
  /** The peers with a direct link, without light clients. */
  linked(): readonly NodeId[];
  /** The list or `isCompared` has changed. */
  changed(): void;
}

interface Copy {
  readonly list: AccessList;
  readonly digest: number;
}

interface Peer {
  /** The digest that the peer last reported. */
  digest?: number;
  /** True once this node's list includes a list of the peer. */
  isCompared?: boolean;
  /** The list that was last sent to the peer, and when. */
  sent?: { readonly digest: number; readonly at: Millis };
}

interface Confirmation {
  readonly request: RequestId;
  readonly until: Millis;
  /** The digests of this node's list since the change. A member that has stored one of them has stored the change. */
  readonly digests: Set<number>;
  readonly unconfirmed: Set<NodeId>;
}

export class ListReplication implements DiskOwner {
  readonly #env: NodeEnvironment;
  readonly #node: ListActions;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #waiting: { readonly request: RequestId; readonly change: ListChange }[] = [];
  readonly #confirmations = new Set<Confirmation>();
  #current: Copy;
  #durable: Copy;
  #storing: { readonly ticket: Ticket; readonly copy: Copy } | undefined;
  #isActive: boolean;
  #comparingSince: Millis | undefined;
  #isCompared = false;

  /** An unreadable `saved` row counts as an empty list, which has no roles and so admits nobody. */
  constructor(env: NodeEnvironment, saved: string | undefined, actions: ListActions) {
    this.#env = env;
    this.#node = actions;
    this.#isActive = saved !== undefined;
    this.#current = this.#durable = copyOf((saved && parseStoredList(saved)) || EMPTY_LIST);
  }

  get list(): AccessList {
    return this.#current.list;
  }

  get durableList(): AccessList {
    return this.#durable.list;
  }

  /** False until this node has had the chance to learn of the changes that it missed while it was closed. */
  get isCompared(): boolean {
    return this.#isCompared;
  }

  get isActive(): boolean {
    return this.#isActive;
  }

  get memory(): unknown {
    const lists = [this.#current, this.#durable, this.#storing];
    return [lists, this.#peers, this.#waiting, this.#confirmations, this.#comparingSince, this.#isCompared];
  }

  activate(): void {
    this.#isActive = true;
    if (this.#comparingSince === undefined) this.onTick();
  }

  onChange(request: RequestId, change: ListChange): void {
    this.activate();
    if (!this.#node.isReady()) return this.#answer(request, { outcome: "failed", code: "not-ready" });
    if (this.#waiting.length + this.#confirmations.size >= CHANGES_MAX)
      return this.#answer(request, { outcome: "failed", code: "overloaded" });
    // A role's new version must exceed the one that other members have. A revocation does not depend on their lists.
    if (change.kind === "set-role" || change.kind === "compare") this.#waiting.push({ request, change });
    else this.#apply(request, change);
    this.#evaluate();
  }

  onMessage(from: NodeId, { text }: AccessMessage): void {
    const message = parseJson(listMessageShape, text);
    if (message === undefined) return;
    this.activate();
    const peer = this.#peer(from);
    if (message.type === "list") {
      peer.digest = copyOf(message.list).digest;
      peer.isCompared = true;
      this.#adopt(mergeLists(this.list, message.list));
    } else {
      peer.digest = message.digest;
      peer.isCompared ||= this.#agrees(from);
      for (const { digests, unconfirmed } of this.#confirmations)
        if (digests.has(message.durable)) unconfirmed.delete(from);
    }
    if (!this.#agrees(from)) this.#sendList(from);
    else if (message.type === "list" || message.wantsReply) this.#sendDigest(from, false);
    this.#evaluate();
  }

  /** The peer may have restarted and lost a change that was not durable, so its digest is requested again. */
  onPeerUp(peer: NodeId): void {
    this.#peers.delete(peer);
    if (this.#isActive) this.#compareWith(peer);
  }

  onPeerDown(peer: NodeId): void {
    this.#peers.delete(peer);
  }

  /** Repeats whatever has not succeeded yet: the store, comparisons and confirmations. */
  onTick(): void {
    if (!this.#isActive || !this.#node.isReady()) return;
    this.#comparingSince ??= this.#env.now;
    this.#persist();
    const unconfirmed = new Set([...this.#confirmations].flatMap((each) => [...each.unconfirmed]));
    for (const node of unconfirmed) this.#sendDigest(node, true);
    for (const node of this.#node.linked()) if (!unconfirmed.has(node)) this.#compareWith(node);
    this.#evaluate();
  }

  onStored(ticket: Ticket): void {
    this.#onStoreEnded(ticket, true);
  }

  onFailed(ticket: Ticket): void {
    this.#onStoreEnded(ticket, false);
  }

  #onStoreEnded(ticket: Ticket, isDurable: boolean): void {
    if (this.#storing?.ticket !== ticket) return;
    const { copy } = this.#storing;
    this.#storing = undefined;
    if (isDurable) {
      this.#durable = copy;
      this.#persist();
      // This confirms the change to its origin, and passes it on to members that the origin does not reach.
      for (const node of this.#peers.keys()) this.#sendDigest(node, false);
    } else
      for (const each of this.#confirmations)
        if (!each.digests.has(this.#durable.digest) && this.#confirmations.delete(each))
          this.#answer(each.request, { outcome: "failed", code: "storage" });
    this.#evaluate();
  }

  #apply(request: RequestId, change: ListChange): void {
    if (change.kind === "compare") return this.#answer(request, { outcome: "changed", unconfirmed: [] });
    const changed = withChange(this.list, change, this.#node.wall());
    if (typeof changed === "string") return this.#answer(request, { outcome: "failed", code: changed });
    const unconfirmed = new Set(this.#others().map(({ node }) => node));
    // An unchanged role still needs a new version if some member may have a definition that this node has missed.
    const isUnchanged =
      change.kind === "set-role" && hasRole(this.list, change) && [...unconfirmed].every((node) => this.#agrees(node));
    const isNew = !isUnchanged && this.#adopt(changed);
    const digests = new Set([this.#current.digest]);
    this.#confirmations.add({ request, until: this.#env.now + WAIT_MS, digests, unconfirmed });
    // In a burst of changes only the first is pushed. The others follow together, when the digests turn out to differ.
    const isFirst = isNew && this.#storing?.copy === this.#current;
    for (const node of unconfirmed)
      if (isFirst) this.#sendList(node);
      else this.#sendDigest(node, true);
  }

  /** The list is in force immediately, because a revocation must not wait for a slow or full disk. */
  #adopt(list: AccessList): boolean {
    const copy = copyOf(list);
    if (copy.digest === this.#current.digest) return false;
    this.#current = copy;
    for (const { digests } of this.#confirmations) digests.add(copy.digest);
    this.#persist();
    this.#node.changed();
    return true;
  }

  #persist(): void {
    if (this.#storing !== undefined || this.#durable === this.#current) return;
    this.#storing = { ticket: this.#env.nextTicket(), copy: this.#current };
    this.#env.store(this, this.#storing.ticket, [{ store: "access", text: JSON.stringify(this.list) }], "strict");
  }

  #evaluate(): void {
    const { now } = this.#env;
    if (!this.#isCompared && this.#comparingSince !== undefined) {
      const isDone = (member: Member) => isGone(member) || this.#peers.get(member.node)?.isCompared === true;
      // A list with the missed revocations may be on its way over a slow link.
      const isArriving = (member: Member) => !isDone(member) && this.#isMoving(member.node);
      const isOverdue = now - this.#comparingSince >= WAIT_MS && !this.#others().some(isArriving);
      this.#isCompared = isOverdue || this.#others().every(isDone);
      if (this.#isCompared) this.#node.changed();
    }
    if (this.#isCompared) for (const { request, change } of this.#waiting.splice(0)) this.#apply(request, change);
    for (const each of this.#confirmations) {
      if (!each.digests.has(this.#durable.digest)) continue;
      const unconfirmed = [...each.unconfirmed];
      if (now < each.until && unconfirmed.some((node) => this.#env.reachable(node))) continue;
      if (unconfirmed.some((node) => this.#isMoving(node))) continue;
      this.#confirmations.delete(each);
      this.#answer(each.request, { outcome: "changed", unconfirmed });
    }
  }

  #isMoving(node: NodeId): boolean {
    return this.#env.now - this.#env.progressAt(node, "foreground", "bulk") < WAIT_MS;
  }

  /** The other members that could admit a guest. A dormant member may be serving guests beyond a network partition. */
  #others(): Member[] {
    const env = this.#env;
    return (env.ring?.view.members ?? []).filter((member) => member.node !== env.self && !hasDeparted(member));
  }

  #compareWith(node: NodeId): void {
    const { ring } = this.#env;
    // A peer that is not in the view may be a light client that has not introduced itself yet.
    if (ring === undefined || memberOf(ring.view, node) === undefined) return;
    if (!this.#agrees(node)) this.#sendDigest(node, true);
  }

  #agrees(node: NodeId): boolean {
    return this.#peers.get(node)?.digest === this.#current.digest;
  }

  #sendDigest(to: NodeId, wantsReply: boolean): void {
    this.#send(to, { type: "digest", digest: this.#current.digest, durable: this.#durable.digest, wantsReply });
  }

  /** A list can be large, so the same one is not sent again while it may still be in transit. */
  #sendList(to: NodeId): void {
    const { now, config } = this.#env;
    const { list, digest } = this.#current;
    const sent = this.#peers.get(to)?.sent;
    if (sent?.digest === digest && now - sent.at < config.slowReplyMs) return;
    // A newer list waits too. The digests that follow the queued one show whether it is still needed.
    if (sent !== undefined && this.#isMoving(to) && isLarge(list)) return;
    if (this.#send(to, { type: "list", list })) this.#peer(to).sent = { digest, at: now };
  }

  #send(to: NodeId, message: ListMessage): boolean {
    const env = this.#env;
    return env.reachable(to) && env.send(to, accessMessage(message), "foreground");
  }

  #peer(node: NodeId): Peer {
    return this.#peers.get(node) ?? this.#peers.set(node, {}).get(node)!;
  }

  #answer(request: RequestId, result: AccessChangeResult): void {
    this.#env.emit({ kind: "answer", request, what: { kind: "access-changed", result } });
  }
}

const isLarge = (list: AccessList): boolean => JSON.stringify(list).length > BULK_ABOVE_BYTES;

function copyOf(list: AccessList): Copy {
  return { list, digest: hash52(JSON.stringify(list)) };
}
