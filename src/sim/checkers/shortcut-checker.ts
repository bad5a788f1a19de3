/**
 * Checks the two optimizations by which a replica saves work:
 * - The reply "same" means that the replica's record and hints exactly match the coordinator's version. This is not
 *   checked while the key is being written. An owner that does not serve reads yet never replies "same" to a
 *   coordinator that counts its reply towards the quorum.
 * - A write with durability "soon" is followed by a strict commit within SOON_MS, or in the node's first step after
 *   that.
 *
 * Limit: ASKED_MAX unanswered requests for each node.
 */

import type { View } from "../../core/dynamo/membership/membership.ts";
import type { Write } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, Millis, NodeId, Ticket } from "../../core/dynamo/protocol/identifiers.ts";
import type { ReplicaGet, ReplicaPut } from "../../core/dynamo/protocol/message.ts";
import { recordDigest } from "../../core/dynamo/repair/merkle-forest.ts";
import { EMPTY, sync } from "../../core/dynamo/replica/dvvset.ts";
import { keyOfRecord, parseHintAddress } from "../../core/dynamo/ring/address.ts";
import { ringOf } from "../../core/dynamo/ring/ring.ts";
import { InvariantViolation } from "./invariant.ts";
import { setsOnDisk } from "./put-copies.ts";
import type { Watched } from "./watched.ts";

const SOON_MS: Millis = 100;
const ASKED_MAX = 10_000;

/** What a node has done since its start. */
class Account {
  /** Unanswered requests by sender and request id, each with the number of strict commits completed when it arrived. */
  readonly asked = new Map<string, { readonly message: ReplicaGet | ReplicaPut; readonly flushes: number }>();
  readonly stores = new Map<Ticket, Effect & { readonly kind: "store" }>();
  flushesBegun = 0;
  flushesEnded = 0;
  owed: { readonly key: Key; readonly dueAt: Millis } | undefined;
  steppedAt: Millis = 0;
  view: View | undefined;
  viewSince: Millis = 0;
}

export class ShortcutChecker {
  readonly #world: Watched;
  readonly #accounts = new Map<NodeId, Account>();

  constructor(world: Watched) {
    this.#world = world;
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (event.kind === "started") this.#accounts.set(node, new Account());
    const account = this.#accounts.get(node)!;
    const { owed, steppedAt } = account;
    if (owed !== undefined && steppedAt >= owed.dueAt && event.at > steppedAt)
      throw new InvariantViolation(
        "flushed-soon",
        `${this.#world.nameOf(node)} has not begun to flush ${owed.key} within ${SOON_MS} ms`,
      );
    account.steppedAt = event.at;
    this.#checkServing(node, account, event, effects);
    this.#onEvent(account, event);
    for (const effect of effects) {
      if (effect.kind === "send") this.#onSent(node, account, effect);
      if (effect.kind !== "store") continue;
      account.stores.set(effect.ticket, effect);
      if (effect.durability !== "strict") continue;
      account.flushesBegun++;
      account.owed = undefined;
    }
  }

  #onEvent(account: Account, event: NodeEvent): void {
    const { asked, stores } = account;
    if (event.kind === "stored" || event.kind === "storage-failed") {
      if (stores.get(event.ticket)?.durability === "strict") account.flushesEnded++;
      stores.delete(event.ticket);
    } else if (event.kind === "message-received") {
      const { from, message } = event;
      if (message.kind !== "replica-get" && message.kind !== "replica-put") return;
      if (asked.size >= ASKED_MAX) asked.clear();
      const name = `${from} ${message.request}`;
      // The network may duplicate a request. The reply belongs to the first copy.
      if (!asked.has(name)) asked.set(name, { message, flushes: account.flushesEnded });
    }
  }

  #onSent(node: NodeId, account: Account, { to, message: reply }: Effect & { readonly kind: "send" }): void {
    if (reply.kind !== "replica-get-reply" && reply.kind !== "replica-put-reply") return;
    const name = `${to} ${reply.request}`;
    const { message, flushes } = account.asked.get(name) ?? {};
    account.asked.delete(name);
    if (message?.kind === "replica-get" && reply.outcome === "same") this.#checkSame(node, account, message);
    if (message?.kind !== "replica-put" || reply.kind !== "replica-put-reply" || message.durability !== "soon") return;
    if (reply.outcome !== "refused" && reply.durability !== "strict" && flushes === account.flushesBegun)
      account.owed ??= { key: message.key, dueAt: account.steppedAt + SOON_MS };
  }

  /** Checks only immediate replies, because the ring may change while a record is being loaded. */
  #checkServing(node: NodeId, account: Account, event: NodeEvent, effects: readonly Effect[]): void {
    const view = this.#world.viewOf(node);
    if (view !== account.view) account.viewSince = event.at;
    account.view = view;
    if (view === undefined || account.viewSince === event.at || event.kind !== "message-received") return;
    const { message } = event;
    if (message.kind !== "replica-get" || !message.counts) return;
    for (const effect of effects) {
      const reply = effect.kind === "send" ? effect.message : undefined;
      if (reply?.kind !== "replica-get-reply" || reply.outcome !== "same" || reply.owner) continue;
      const { owners, counted } = ringOf(view).listOf(message.key);
      if (!owners.includes(node) && counted.includes(node)) continue;
      throw new InvariantViolation(
        "same",
        `${this.#world.nameOf(node)} answers "same", but does not serve reads of ${message.key}`,
      );
    }
  }

  #checkSame(node: NodeId, { stores }: Account, { key, has }: ReplicaGet): void {
    const world = this.#world;
    for (const { writes } of stores.values()) if (writes.some((write) => keyOf(write) === key)) return;
    if (world.buffered?.(node).some(([held]) => held === key) === true) return;
    if (recordDigest(key, setsOnDisk(world.diskOf(node), key).reduce(sync, EMPTY)) === has) return;
    throw new InvariantViolation("same", `${world.nameOf(node)} answers "same", but has another version of ${key}`);
  }
}

function keyOf(write: Write): Key | undefined {
  if (write.store === "records") return keyOfRecord(write.address);
  return write.store === "hints" ? parseHintAddress(write.address).key : undefined;
}
