/** Groups the members into devices, and keeps the facts from which `departure.ts` derives the device's contact. */

import type { Store } from "../api.ts";
import { mayBeMember } from "../../host/browser/light-ids.ts";
import {
  type Member,
  type View,
  isDormant,
  isKeeper,
  memberOf,
  remainingMembers,
} from "../../core/dynamo/membership/membership.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type Contact, type ContactFacts, contactOf } from "./departure.ts";
import type { NodeHost } from "./node-host.ts";

/** A device that has been dormant for this long is no longer awaited, although it may still return. */
export const LEFT_MS: Millis = 7 * 86_400_000;
/** Without another device, a count is reused only this long, because a new link must not be overlooked. */
const RECOUNT_MS: Millis = 10;
const REVIEW_MS: Millis = 1_000;

export class DeviceLinks {
  /** The reachable nodes that store data, including this one. Like all fields, this is as old as the last `count`. */
  reachable: ReadonlySet<NodeId> = new Set();
  /** How many of them are on this device. */
  reachableHere = 0;
  /** How many members with data this device has, including closed tabs. */
  membersHere = 0;
  /** When the node opened, or when the number of reachable nodes last changed. */
  changedAt: Millis = 0;
  facts: ContactFacts | undefined;
  readonly #store: Pick<Store, "preferenceList">;
  readonly #host: NodeHost;
  #contact: Contact = "unlinked";
  #view: View | undefined;
  #countedAt = -Infinity;
  #desertedAt: Millis | undefined;
  #linkedAt: Millis | undefined;
  #cancelReview: (() => void) | undefined;

  constructor(store: Pick<Store, "preferenceList">, host: NodeHost) {
    this.#store = store;
    this.#host = host;
  }

  get contact(): Contact {
    const isSteady = this.#contact === "server" || this.#contact === "peers" || this.#contact === "only-device";
    const isOld = !isSteady && this.#host.parts().clock.now() - this.#countedAt >= RECOUNT_MS;
    const isStale = isOld || this.#contact === "unlinked" || this.#view !== this.#host.driver().view;
    return isStale ? this.count() : this.#contact;
  }

  /**
   * Announces a new status once the contact has changed without an event of the node: through the passing of time, or
   * through the signaling server's list. Called after each status.
   */
  watch(): void {
    this.stop();
    const before = this.count();
    const { servers, lacksLinks } = this.facts!;
    const mayBeAlone = before === "offline" && servers === 0 && (lacksLinks || this.#desertedAt !== undefined);
    if (!mayBeAlone && before !== "settling" && before !== "returning") return;
    const review = () => (this.contact === before ? this.watch() : this.#host.statusChanged());
    this.#cancelReview = this.#host.parts().clock.after(REVIEW_MS, review);
  }

  /**
   * Whether no other device is reachable, although some may be running. This does not wait for the contact "alone" if
   * the signaling server lists nobody at all, because a tab that opens alone would take seconds to show its lists.
   */
  get missesDevices(): boolean {
    if (this.contact !== "offline") return false;
    return this.facts!.servers > 0 || this.#desertedAt === undefined || this.listsOthers !== false;
  }

  /** Whether the signaling server lists another device, or is being dialed on a line that may only be slow. */
  get expectsOthers(): boolean {
    return this.listsOthers ?? this.#host.parts().transport.isDialing === true;
  }

  stop(): void {
    this.#cancelReview?.();
  }

  /** A keeping server counts as another device even for its own calls, because its disk is what the others rely on. */
  isHere(node: NodeId): boolean {
    const { view } = this.#host.driver();
    const { zone, browserZone } = this.#host.parts();
    const member = view && memberOf(view, node);
    return (
      member !== undefined && !isKeeper(member) && member.zone === (browserZone?.(this.#host.statusChanged) ?? zone)
    );
  }

  /** Gathers the facts again. */
  count(): Contact {
    const { view } = this.#host.driver();
    const { clock, light } = this.#host.parts();
    const now = clock.now();
    // Any key's preference list names all nodes that store data.
    const nodes = this.#store.preferenceList("any").flatMap(({ node, reachable }) => (reachable ? node : []));
    if (nodes.length !== this.reachable.size) this.changedAt = now;
    this.reachable = new Set(nodes);
    this.reachableHere = nodes.filter((node) => this.isHere(node)).length;
    const members = view === undefined ? [] : remainingMembers(view).filter(({ capacity }) => capacity > 0);
    const partners = members.filter(({ node }) => !this.isHere(node));
    this.membersHere = members.length - partners.length;
    const servers = partners.filter(isKeeper);
    const isLinked = nodes.length > this.reachableHere;
    const reachesServer = servers.some(({ node }) => this.reachable.has(node));
    const running = view === undefined || reachesServer ? undefined : this.#runningElsewhere(view);
    this.#linkedAt = isLinked ? (this.#linkedAt ?? now) : undefined;
    const mailbox = this.#host.mailbox();
    // An update must not be accepted on a value that the mailbox is about to replace.
    const isDeserted = !isLinked && running?.length === 0 && !mailbox.mayHaveNews;
    this.#desertedAt = isDeserted ? (this.#desertedAt ?? now - (mailbox.isRead ? this.#unvisitedMs : 0)) : undefined;
    // Only the signaling server can tell a partner that has left from a device that has itself been away that long.
    const hasLeft = (member: Member) =>
      this.#desertedAt !== undefined &&
      isDormant(member) &&
      !isKeeper(member) &&
      this.#host.wall() - member.departure!.at >= LEFT_MS;
    const reachesNothing = view === undefined || (light === true && nodes.length === 0);
    this.facts = {
      isLight: light === true,
      reaches: reachesNothing ? "nothing" : reachesServer ? "server" : isLinked ? "other-device" : "own-device",
      servers: servers.length,
      hasPartners: !partners.every(hasLeft) || mailbox.mayHaveNews,
      lacksLinks: running?.some((node) => !this.reachable.has(node)) === true,
      desertedMs: now - (this.#desertedAt ?? now),
      linkedMs: now - (this.#linkedAt ?? now),
      steadyMs: now - this.changedAt,
    };
    const contact = contactOf(this.facts);
    // The signaling server lists a newcomer, who may never get a link, and so cause no event.
    if (this.#contact === "alone" && contact === "offline") this.#host.statusChanged();
    [this.#view, this.#countedAt] = [view, now];
    return (this.#contact = contact);
  }

  /**
   * Whether the signaling server lists a node that may be a member of another device, dormant or not. Undefined if the
   * server does not answer.
   */
  get listsOthers(): boolean | undefined {
    const { node: self, transport } = this.#host.parts();
    const { view } = this.#host.driver();
    const isOther = (node: NodeId): boolean =>
      node !== self && mayBeMember(node) && !this.isHere(node) && (view && memberOf(view, node))?.capacity !== 0;
    return transport.seedState === "connecting"
      ? undefined
      : (transport.running ?? transport.present ?? []).some(isOther);
  }

  /** How long the signaling server has seen no other device. A short visit cannot wait that long again. */
  get #unvisitedMs(): Millis {
    const { visits } = this.#host.parts().transport;
    if (typeof visits !== "object") return 0;
    const others = visits.visitors.filter(({ node }) => !this.isHere(node));
    return visits.time - Math.max(visits.since, ...others.map(({ leftAt }) => leftAt ?? 0));
  }

  /** The members of other devices that the signaling server lists. Undefined if it does not answer. */
  #runningElsewhere(view: View): NodeId[] | undefined {
    const { node: self, transport } = this.#host.parts();
    const { seedState, seedNode } = transport;
    if (seedState === "connecting") return undefined;
    // A dead socket looks open for half a minute, but the link to the server's own node is probed within seconds.
    const seed =
      seedNode &&
      this.#host
        .driver()
        .status()
        ?.peers.find(({ node }) => node === seedNode);
    if (seed !== undefined && seed.reachability !== "up") return undefined;
    return (transport.running ?? transport.present ?? []).filter((node) => {
      const member = memberOf(view, node);
      if (node === self || member?.capacity === 0 || this.isHere(node)) return false;
      // A frozen tab and a stranger keep their sockets too. The server's node would have told of a running member.
      return (member !== undefined && !isDormant(member)) || (seed === undefined && mayBeMember(node));
    });
  }
}
