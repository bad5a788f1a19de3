/**
 * The gate: every message from a guest and to a guest passes through here. The decision for incoming messages is
 * exhaustive, so a new kind of message does not compile until someone has decided whether guests may send it. Outgoing
 * messages are withheld unless they are listed.
 */

import { unreachable } from "../../../base/assert.ts";
import { utf8Length } from "../../../base/bytes.ts";
import { RANGE_KEYS_MAX } from "../follow/known-ranges.ts";
import { refusalOf } from "../../dynamo/load/refusals.ts";
import type { FailureDetector } from "../../dynamo/membership/failure-detector.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Epoch, Key, Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type {
  ChannelMessage,
  FollowNews,
  FollowRequest,
  FollowVersion,
  Message,
  Ping,
  Pong,
  Probe,
  ViewRequest,
} from "../../dynamo/protocol/message.ts";
import { recordBytes } from "../../dynamo/replica/record-size.ts";
import type { Tables } from "../../tables/tables.ts";
import type { GuestFollows } from "./guest-follows.ts";
import { type GuestPass, STANDING_REQUEST } from "./guest-protocol.ts";
import { type Budget, GuestRates, type Price } from "./guest-rates.ts";
import type { GuestRequests } from "./guest-requests.ts";
import type { Guest, GuestSessions } from "./guest-sessions.ts";

/** How long a request for a page of a list may wait for its person's debt to be paid. */
const HELD_MS: Millis = 2_000;
/** What a record takes in a message besides its key and values. */
const RECORD_OVERHEAD_BYTES = 64;
/** Sending a change to this many followers costs a member about as much as the put itself. */
const FOLLOWERS_PER_PUT = 10;

export interface GateParts {
  readonly detector: Pick<FailureDetector, "passes">;
  readonly sessions: Pick<GuestSessions, "admitted" | "sendStanding" | "onStandingRequest">;
  readonly requests: Pick<GuestRequests, "onRequest">;
  readonly follows: Pick<GuestFollows, "onRequest" | "onPage" | "onRenew" | "onEnd" | "onWithheld" | "followersOf">;
  tables(): Tables | undefined;
  /** Handles the message like one from a light client. */
  pass(from: NodeId, message: ViewRequest | Probe | FollowVersion | ChannelMessage): void;
}

export class Gate {
  readonly #env: Environment;
  readonly #parts: GateParts;
  readonly #rates: GuestRates;
  /** The channel stream of each link. */
  readonly #streams = new WeakMap<GuestPass, number>();
  /** The rate of requests bounds their number. */
  #held: { readonly node: NodeId; readonly asked: FollowRequest; readonly until: Millis }[] = [];

  constructor(env: Environment, parts: GateParts) {
    this.#env = env;
    this.#parts = parts;
    this.#rates = new GuestRates(env.config.lightPeersMax);
  }

  get memory(): unknown {
    return [this.#rates.memory, this.#held];
  }

  onTick(): void {
    for (const { node, asked, until } of this.#held.splice(0)) {
      const guest = this.#parts.sessions.admitted(node);
      if (guest !== undefined) this.#onFollow(guest, asked, until);
    }
  }

  onMessage(from: NodeId, epoch: Epoch, message: Message): void {
    const { detector, sessions } = this.#parts;
    const guest = sessions.admitted(from);
    if (guest === undefined) {
      // A refused guest must still exchange epochs, or the refusal could not be sent to it.
      if (message.kind === "ping" || message.kind === "pong") detector.passes(from, epoch, message);
      return;
    }
    const price = priceOf(message, guest.rights.keyRequestCost);
    const isWithinRates = this.#rates.admits(guest.pass, guest.rights.limits, price, this.#env.now);
    if (!isWithinRates && price[0] === "upkeep") return;
    if (!detector.passes(from, epoch, message)) return;
    if (isWithinRates) this.#decide(guest, message);
    else this.#throttle(from, message);
  }

  /**
   * Checks a message on its way out. Its request has been checked already, but the guest's rights may have changed
   * since, and a fault elsewhere in the node must not become a leak.
   */
  mayReceive(to: NodeId, message: Message): boolean {
    // Access lists go only to members of the view, so this is the guest's own standing.
    if (message.kind === "access-message") return true;
    const guest = this.#parts.sessions.admitted(to);
    const rights = guest?.rights;
    if (rights === undefined) return false;
    switch (message.kind) {
      case "view-reply":
      case "liveness":
      case "probe-reply":
      case "still-working":
        return true;
      case "coordinate-reply":
        // A reply does not name its key, so `guest-requests.ts` has made this check.
        return true;
      case "follow-news":
        return rights.can("read", message.key) && this.#mayPush(guest!, message);
      case "follow-page": {
        const isLeased = this.#parts.follows.onPage(to, message);
        // Comparing a range does not read its values, so its records cost only their overhead.
        const compared = (message.same?.length ?? 0) * RANGE_KEYS_MAX * RECORD_OVERHEAD_BYTES;
        const read = message.records.reduce((sum, each) => sum + bytesOf(each), compared);
        this.#budgetOf(guest!).charge({ read, written: 0 });
        // A matching range confirms records without naming them. A lease lasts only while its keys may be read.
        if (compared > 0 && !isLeased) return false;
        return message.records.every(({ key }) => rights.can("read", key));
      }
      case "follow-renewed":
        return message.changes.every(({ key }) => rights.can("read", key));
      case "channel-message":
        return rights.can("listen", message.channel);
      case "table-message":
        return this.#parts.tables()?.mayTellGuest(to, message, rights) === true;
      default:
        return false;
    }
  }

  /** Records a denial, and sends the guest its role, which it may not know yet. */
  onDenied(node: NodeId, { kind }: Message): void {
    this.#env.note({ what: "guest-denied", peer: node, message: kind });
    this.#parts.sessions.sendStanding(node);
  }

  #decide(guest: Guest, message: Exclude<Message, Ping | Pong>): void {
    const parts = this.#parts;
    const { node } = guest;
    switch (message.kind) {
      case "light-hello":
        // A guest is treated as a light client whether it says so or not.
        return;
      case "probe":
        return parts.pass(node, message);
      case "follow-version":
        // This only changes what the guest itself is sent.
        return parts.pass(node, message);
      case "view-request":
        // Guests ask regularly, so this also replaces a standing that was lost.
        parts.sessions.sendStanding(node);
        return parts.pass(node, message);
      case "coordinate-get":
      case "coordinate-put":
        if (message.kind === "coordinate-put") this.#chargeFollowers(guest, message.key);
        return parts.requests.onRequest(guest, message, this.#budgetOf(guest));
      case "follow-request":
        return this.#onFollow(guest, message, this.#env.now + HELD_MS);
      case "follow-renew":
        return parts.follows.onRenew(guest, message);
      case "follow-end":
        this.#held = this.#held.filter((each) => each.node !== node || each.asked.window?.id !== message.id);
        return parts.follows.onEnd(node, message.id);
      case "channel-message":
        return this.#onChannel(guest, message);
      case "table-message":
        return parts.tables()?.onGuestMessage(node, message, {
          budget: this.#budgetOf(guest),
          currentRights: () => parts.sessions.admitted(node)?.rights,
        });
      case "access-message":
        if (message.text === STANDING_REQUEST) return parts.sessions.onStandingRequest(node);
        return this.#env.note({ what: "guest-denied", peer: node, message: message.kind });
      case "probe-reply":
      case "gossip-digest":
      case "gossip-versions":
      case "load-news":
      case "gossip-news":
      case "gossip-entry":
      case "replica-put":
      case "replica-put-reply":
      case "hint-offer":
      case "sync-request":
      case "sync-reply":
      case "replica-get":
      case "replica-get-reply":
      case "coordinate-reply":
      case "transfer-request":
      case "transfer-page":
      case "release-request":
      case "release-reply":
      case "known-request":
      case "known-reply":
      case "tree-request":
      case "tree-reply":
      case "leaf-request":
      case "leaf-reply":
      case "fetch-request":
      case "fetch-reply":
      case "sizes-request":
      case "sizes-reply":
      case "statistics-request":
      case "statistics-reply":
      case "recent-request":
      case "recent-reply":
      case "reap-watch-request":
      case "reap-watch-reply":
      case "reap-proof-request":
      case "reap-proof-reply":
      case "reap-drop":
      case "purge":
      case "archive-request":
      case "archive-page":
      case "copy-compare":
      case "copy-roots":
      case "copy-news":
      case "farewell":
      case "follow-page":
      case "follow-news":
      case "follow-renewed":
      case "view-reply":
      case "liveness":
      case "routed":
      case "unlink":
      case "still-working":
        return this.#env.note({ what: "guest-denied", peer: node, message: message.kind });
      default:
        return unreachable(message);
    }
  }

  #mayPush(guest: Guest, news: FollowNews): boolean {
    const isPaid = this.#budgetOf(guest).tryPush(bytesOf(news));
    if (!isPaid) this.#parts.follows.onWithheld(guest.node, news.key);
    return isPaid;
  }

  #budgetOf({ pass, rights }: Guest): Budget {
    return this.#rates.budgetOf(pass, rights.limits, this.#env);
  }

  /** A put that counts as part of a request counts again for each group of followers, up to a whole request. */
  #chargeFollowers({ pass, rights: { limits, keyRequestCost } }: Guest, key: Key): void {
    if (keyRequestCost === 1) return;
    const groups = Math.floor(this.#parts.follows.followersOf(key) / FOLLOWERS_PER_PUT);
    this.#rates.surcharge(pass, limits, Math.min(groups * keyRequestCost, 1 - keyRequestCost), this.#env.now);
  }

  /** A long list is slowed down rather than refused, so that it still completes. */
  #onFollow(guest: Guest, asked: FollowRequest, until: Millis): void {
    const budget = this.#budgetOf(guest);
    const readyAt = budget.readyAt(false);
    if (readyAt <= this.#env.now) this.#parts.follows.onRequest(guest, asked, budget);
    else if (readyAt <= until) this.#held.push({ node: guest.node, asked, until });
    else this.#throttle(guest.node, asked);
  }

  #onChannel({ node, pass, rights }: Guest, message: ChannelMessage): void {
    if (!rights.can("send", message.channel)) return this.onDenied(node, message);
    if (message.author !== node) return this.onDenied(node, message);
    if (utf8Length(message.text) > rights.limits.valueBytes) return this.onDenied(node, message);
    // Routers track a limited number of streams, so a guest with many streams could evict those of other authors.
    const stream = this.#streams.get(pass) ?? message.stream;
    this.#streams.set(pass, stream);
    // `covered` tells members whom to skip, so a guest could use it to hide a broadcast from some listeners.
    this.#parts.pass(node, { ...message, stream, covered: [] });
  }

  #throttle(node: NodeId, message: Message): void {
    this.#env.note({ what: "peer-limited", peer: node, message: message.kind });
    if (message.kind === "table-message") return this.#parts.tables()?.onGuestOverLimit(node, message);
    const refusal = refusalOf(message, this.#env.ring?.digest ?? 0);
    if (refusal !== undefined) this.#env.send(node, refusal.message, refusal.lane);
  }
}

function bytesOf({ key, set }: Pick<FollowNews, "key" | "set">): number {
  return RECORD_OVERHEAD_BYTES + key.length + recordBytes(set);
}

function priceOf(message: Message, keyRequestCost: number): Price {
  switch (message.kind) {
    case "coordinate-put":
      return ["requests", keyRequestCost, message.write.value?.length ?? 0];
    case "table-message":
      return ["requests", 1, utf8Length(message.text)];
    case "coordinate-get":
      return ["requests", keyRequestCost, 0];
    case "follow-request":
      return ["requests", 1, 0];
    case "access-message":
      return [message.text === STANDING_REQUEST ? "requests" : "upkeep", 1, 0];
    case "channel-message":
      return ["messages", 1, utf8Length(message.text)];
    default:
      return ["upkeep", 1, 0];
  }
}
