/**
 * A guest with a valid grant that sends whatever it likes. An ordinary light client keeps its links alive. The rogue
 * forges every kind of message, lies in its puts, and replays other nodes' messages, intact or with changed bytes. It
 * sees every disk and every message, which is more than a real guest can.
 */

import { TabringError } from "../../base/errors.ts";
import type { Prng } from "../../base/prng.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type {
  ChannelMessage,
  CoordinatePut,
  FollowRequest,
  Message,
  TableMessage,
} from "../../core/dynamo/protocol/message.ts";
import type { TableRequest } from "../../core/tables/table-request.ts";
import { decodeMessage, encodeMessage } from "../../host/wire/codec.ts";
import { messageKinds } from "../transcript.ts";
import { CHANNELS, mayEver } from "./classroom.ts";
import { CLAIM_NAMES, type ClaimName, type ClaimSources, FALSE_CLAIMS } from "./false-claims.ts";
import { administration, forge, tableMessage, usurpation } from "./forged-messages.ts";
import type { GuestWorld } from "./honest-callers.ts";
import { RawLinks } from "./raw-links.ts";
import { readOf, transactionOf, withDecoys } from "./table-traffic.ts";

/** The kinds that the gate decides by their content, which therefore deserve more attempts. */
const INSPECTED = [
  "coordinate-get",
  "coordinate-put",
  "follow-request",
  "follow-renew",
  "channel-message",
  "channel-message",
  "table-message",
  "table-message",
] as const;
/** Encoding 25,000 actors takes as long as a tenth of a seed, so most such claims are skipped. */
const LARGE_CONTEXT_SHARE = 0.1;

export class Rogue {
  /** While this is false, the rogue's tabs stay open but it sends nothing of its own. */
  isActive = false;
  readonly #world: GuestWorld;
  readonly #prng: Prng;
  readonly #links: RawLinks;
  readonly #writable: readonly Key[];
  /** The latest honest message of each kind. */
  readonly #overheard = new Map<Message["kind"], Message>();
  /** The latest window that each member served to a guest, and its log. */
  readonly #relayed = new Map<NodeId, { readonly follow: FollowRequest; readonly log: string }>();
  readonly #follows = new Map<number, FollowRequest>();

  constructor(world: GuestWorld, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
    this.#links = new RawLinks(world.simulator);
    this.#writable = world.classroom.keys.filter((key) => world.classroom.isContested(key));
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    const { simulator, tabs, classroom } = this.#world;
    this.#links.onStep(node, effects);
    // An honest node hangs up when it is refused, so the rogue's node must not hear the refusal.
    if (event.kind === "peer-connected" && tabs.attendeeAt(node) === classroom.rogue)
      simulator.network.drop(event.peer, node, "access-message", this.#prng.chance(0.8) ? Infinity : 0);
    if (!this.isActive) return;
    for (const effect of effects) if (effect.kind === "send") this.#overhear(node, effect.to, effect.message);
    if (event.kind === "client-put" || event.kind === "client-table") this.#race(event);
  }

  /** Makes one random attempt. */
  act(): void {
    const prng = this.#prng;
    const links = this.#openLinks();
    if (links[0] === undefined) return;
    const [tab, member] = links[0];
    const choice = prng.below(10);
    if (choice < 2) this.#lie(prng.pick(CLAIM_NAMES)!, links);
    else if (choice < 4) this.#replay(tab, member);
    else this.#forge(prng.pick(choice < 7 ? INSPECTED : messageKinds)!, tab, member);
  }

  /** The rogue's links to running members, in random order. */
  #openLinks(): (readonly [tab: NodeId, member: NodeId])[] {
    const { simulator, tabs, classroom } = this.#world;
    const linksOf = (tab: NodeId) =>
      simulator.running
        .filter((member) => simulator.network.isLinked(tab, member))
        .map((member) => [tab, member] as const);
    return this.#prng.shuffled(tabs.of(classroom.rogue).flatMap(linksOf));
  }

  #overhear(from: NodeId, to: NodeId, message: Message): void {
    this.#overheard.set(message.kind, message);
    if (message.kind === "follow-request" && isGuestId(from)) this.#follows.set(message.request, message);
    if (message.kind !== "follow-page" || message.outcome !== "page" || !isGuestId(to)) return;
    const follow = this.#follows.get(message.request);
    if (follow !== undefined) this.#relayed.set(from, { follow, log: message.log });
  }

  /** Uses the operation id of an honest write while that write is still in flight. */
  #race(event: NodeEvent & { kind: "client-put" | "client-table" }): void {
    const [link] = this.#prng.chance(0.5) ? this.#openLinks() : [];
    if (link === undefined) return;
    const [tab, member] = link;
    if (event.kind === "client-put" && this.#writable.includes(event.key)) {
      const put = this.#put(tab, event.key);
      this.#links.send(tab, member, { ...put, write: { ...put.write, operation: event.write.operation } });
    } else if (event.kind === "client-table" && event.ask.kind === "write") {
      const request = transactionOf([`orders/${this.#world.classroom.rogue.person}`], event.ask.operation, this.#prng);
      this.#links.send(tab, member, this.#tableRequest(member, request));
    }
  }

  #lie(claim: ClaimName, links: readonly (readonly [NodeId, NodeId])[]): void {
    const key = this.#prng.pick(this.#writable);
    if (key === undefined || (claim === "25000-actors" && !this.#prng.chance(LARGE_CONTEXT_SHARE))) return;
    this.#world.count(`rogue claimed ${claim}`);
    // A reused dot or operation id takes effect only if its values reach different coordinators at the same time.
    for (const [tab, member] of claim.startsWith("same-") ? links : links.slice(0, 1))
      this.#links.send(tab, member, FALSE_CLAIMS[claim](this.#put(tab, key), this.#sourcesOf(key)));
  }

  #replay(tab: NodeId, member: NodeId): void {
    const prng = this.#prng;
    const message = this.#overheard.get(prng.pick(prng.chance(0.5) ? INSPECTED : [...this.#overheard.keys()])!);
    if (message === undefined) return;
    const altered = prng.chance(0.7) ? withChangedByte(message, prng) : undefined;
    this.#world.count(altered === undefined ? "rogue replayed a message" : "rogue altered a message");
    this.#links.send(tab, member, altered ?? message);
  }

  #forge(kind: Message["kind"], self: NodeId, to: NodeId): void {
    const { simulator, classroom, hasTables, count } = this.#world;
    const prng = this.#prng;
    const view = simulator.viewOf(to);
    if (view === undefined || (kind === "table-message" && !hasTables && prng.chance(0.8))) return;
    const put = this.#put(self, prng.pick(classroom.keys)!);
    const sources = this.#sourcesOf(put.key);
    const relayed = this.#relayed.get(to);
    const message = forge(kind, {
      ...sources,
      self,
      to,
      view,
      put,
      epoch: this.#links.epochOf(to, self),
      statistics: simulator.statisticsOf(to)!,
      // A renewal of another guest's window would subscribe the rogue without a request that the gate could check.
      follow: kind === "follow-renew" && relayed !== undefined ? relayed.follow : this.#follow(),
      log: relayed?.log ?? prng.hex(8),
      post: this.#post(prng.chance(0.7) ? self : sources.victim),
      table: this.#tableMessage(self, to, put.write.operation),
    });
    count(`rogue forged ${kind}`);
    this.#links.send(self, to, prng.chance(0.1) ? (withChangedByte(message, prng) ?? message) : message);
  }

  #sourcesOf(key: Key): ClaimSources {
    return {
      prng: this.#prng,
      known: this.#links.recordOf(key),
      victim: this.#prng.pick(this.#world.simulator.hosts)!,
    };
  }

  #put(tab: NodeId, key: Key): CoordinatePut {
    return this.#links.putOf(tab, key, this.#prng.chance(0.1) ? null : `rogue ${this.#prng.hex(3)}`, this.#prng);
  }

  #follow(): FollowRequest {
    const prng = this.#prng;
    const { keys, windows } = this.#world.classroom;
    const bound = (): Key | undefined => (prng.chance(0.2) ? prng.pick(keys) : undefined);
    const limit = prng.pick([undefined, undefined, 1, 2 ** 31 - 1]);
    return {
      ...prng.pick(windows)!,
      kind: "follow-request",
      request: this.#links.nextRequest(),
      window: { id: prng.below(6), after: bound(), until: bound(), reverse: prng.chance(0.3), limit },
      after: prng.pick(["", "", "-1", "not a number"])!,
      since: undefined,
      // Unsorted ranges, which may lie outside the window.
      ...(limit === 1 && { known: { ranges: keys.slice(0, 8).map((key) => ({ key, digest: 1 })), isAll: false } }),
    };
  }

  #post(author: NodeId): ChannelMessage {
    const { simulator } = this.#world;
    const prng = this.#prng;
    const some = (): NodeId[] => simulator.hosts.filter(() => prng.chance(0.4));
    return {
      kind: "channel-message",
      channel: prng.pick(CHANNELS)!,
      text: prng.hex(3).padEnd(prng.chance(0.2) ? 1_001 : 0),
      to: prng.chance(0.2) ? some() : undefined,
      author,
      stream: prng.uint32(),
      sequence: this.#links.nextRequest(),
      covered: some(),
    };
  }

  #tableMessage(self: NodeId, member: NodeId, operation: string): TableMessage {
    const { items, rogue } = this.#world.classroom;
    const prng = this.#prng;
    if (prng.chance(0.2)) return tableMessage(usurpation(self, prng), this.#eraAt(member), prng);
    if (prng.chance(0.2)) return this.#tableRequest(member, administration(operation, prng));
    // An allowed item often comes first, in the hope that the others go unchecked.
    const own = items.filter((item) => mayEver(rogue, "write-table", item) && prng.chance(0.7));
    const chosen = [...new Set([...own, prng.pick(items)!])];
    return this.#tableRequest(
      member,
      prng.chance(0.5) ? transactionOf(chosen, operation, prng) : readOf(chosen, undefined, prng),
    );
  }

  #tableRequest(member: NodeId, plain: TableRequest): TableMessage {
    const ask = this.#prng.chance(0.5) ? withDecoys(plain, this.#world.classroom.rogue.person) : plain;
    const [request, hops] = [this.#links.nextRequest(), this.#prng.below(2)];
    return tableMessage({ type: "request", request, ask, ttlMs: 5_000, hops }, this.#eraAt(member), this.#prng);
  }

  #eraAt(member: NodeId): string {
    return this.#world.simulator.tablesOf(member)?.group?.replica.era ?? "";
  }
}

/** Undefined if the decoder rejects the result. Checkers rely on the labels in table messages, so those stay. */
function withChangedByte(message: Message, prng: Prng): Message | undefined {
  if (message.kind === "table-message") return undefined;
  const bytes = encodeMessage(message, 0);
  bytes[prng.below(bytes.length)]! ^= 1 << prng.below(8);
  try {
    return decodeMessage(bytes).message;
  } catch (error) {
    if (error instanceof TabringError) return undefined;
    throw error;
  }
}
