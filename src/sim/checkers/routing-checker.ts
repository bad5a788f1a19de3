/**
 * Checks where requests are sent, and that light clients never act as members:
 * - A put goes to the node that replied first to the preceding read, if the context names that node and it is a
 *   reachable quorum member (paper, section 5).
 * - A node that receives a peer's request for a key that it does not hold forwards the request to a reachable quorum
 *   member, unless the request has already been forwarded HOPS_MAX times.
 * - A light client uses no disk, sends only client messages, and rate-limits its view requests. It notices replies that
 *   are based on a different view, and never forgets members unless LOST_ANSWERS consecutive replies had the same older
 *   view.
 * - No member has a light client in its view, sends it records, or gossips with it after it has identified itself.
 *
 * Guests may send and receive other messages, which `guests/delivery-checker.ts` checks.
 */

import { isGuestId } from "../../core/access/person.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import { HOPS_MAX } from "../../core/requests/forwarded-request.ts";
import type { Key, Millis, NodeId, RequestId, RingDigest } from "../../core/protocol/identifiers.ts";
import { type Member, type View, isDormant, mergeView } from "../../core/membership/membership.ts";
import type { Message } from "../../core/protocol/message.ts";
import type { NodeView } from "../../core/node.ts";
import { type PreferenceList, digestOf, ringOf } from "../../core/ring/ring.ts";
import { PROTOCOL_MIN } from "../../core/protocol/protocol-versions.ts";
import { EXTRA_BURST, EXTRA_PER_SECOND } from "../../core/membership/view-refresh.ts";
import { InvariantViolation } from "./invariant.ts";
import { isOlder } from "../faults/mixed-versions.ts";
import { noted } from "./noted.ts";
import type { Simulator } from "../world/simulator.ts";

/**
 * The periodic view requests of a light client are at least this fraction of their interval apart. One request may take
 * two messages.
 */
const TURN_SHARE = 0.75;
const MESSAGES_PER_QUESTION = 2;
/**
 * After this many consecutive replies with the same view, a light client may adopt that view even if its own is newer.
 */
const LOST_ANSWERS = 3;

const LIGHT_SAYS: ReadonlySet<Message["kind"]> = new Set([
  "ping",
  "pong",
  "probe",
  "probe-reply",
  "light-hello",
  "purge",
  "view-request",
  "coordinate-get",
  "coordinate-put",
  "statistics-request",
  "follow-request",
  "follow-renew",
  "follow-version",
  "table-message",
]);
const LIGHT_HEARS: ReadonlySet<Message["kind"]> = new Set([
  "ping",
  "pong",
  "probe-reply",
  "view-reply",
  "liveness",
  "coordinate-reply",
  "still-working",
  "statistics-reply",
  "follow-page",
  "follow-renewed",
  "follow-news",
  "channel-message",
  "table-message",
]);
/** The messages that a light client may receive before it has identified itself as one. */
const STRANGER_HEARS: ReadonlySet<Message["kind"]> = new Set([
  ...LIGHT_HEARS,
  "light-hello",
  "probe",
  "gossip-digest",
  "gossip-versions",
  "gossip-news",
  "unlink",
]);

const DISK: ReadonlySet<Effect["kind"]> = new Set(["load", "store", "scan", "list-keys", "load-leaves"]);

interface LightBook {
  /** The ring digests that members sent in reply to this light client's requests. */
  readonly digests: Set<RingDigest>;
  /** The digests of the latest replies that contained, or appeared to contain, updates. */
  answers: RingDigest[];
  /** The latest view request. The light client ignores late replies to earlier ones. */
  request?: RequestId;
  /** The member that has replied to the latest view request, if it replied "busy". */
  refusedBy?: NodeId | undefined;
  view: View | undefined;
  questions: number;
  at: Millis;
}

export class RoutingChecker {
  readonly #simulator: Simulator;
  readonly #books = new Map<NodeId, LightBook>();
  /** For each member: the peers that identified themselves as light clients on the current link. */
  readonly #introduced = new Map<NodeId, Set<NodeId>>();

  constructor(simulator: Simulator) {
    this.#simulator = simulator;
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (isGuestId(node)) return;
    if (event.kind === "client-put" && event.prefer !== undefined)
      this.#checkCoordinator(node, event.request, event.key, event.prefer, effects);
    if (this.#simulator.isLight(node)) this.#onLight(node, event, effects);
    else this.#onMember(node, event, effects);
  }

  /** Call this once a second. */
  check(): void {
    const { running } = this.#simulator;
    if (this.#simulator.lightsEver > 0)
      for (const node of running)
        for (const member of this.#simulator.viewOf(node)?.members ?? [])
          if (this.#simulator.isLight(member.node))
            this.#complain(node, `treats the light client ${this.#name(member.node)} as a member`);
  }

  /** Checks that each light client has refreshed its view recently. Call this once the cluster has settled. */
  checkFreshness(): void {
    const lights = [...this.#simulator.trustedLights];
    const pollsPerSecond = lights.reduce((sum, each) => sum + 1_000 / this.#simulator.configOf(each).viewRefreshMs, 0);
    for (const light of lights) {
      // A member whose limit is below the clients' regular polls must refuse some, and does not take turns among them.
      const refusedBy = this.#books.get(light)?.refusedBy;
      if (refusedBy !== undefined && this.#simulator.configOf(refusedBy).viewsPerSecond < pollsPerSecond) continue;
      const { viewRefreshMs } = this.#simulator.configOf(light);
      const ageMs = this.#simulator.inspect(light)?.light?.viewAgeMs;
      // Allow for a clock drift of 10%, late timers and one retry.
      if (ageMs === undefined || ageMs > 2 * viewRefreshMs + 10_000)
        this.#complain(light, `has a view that was confirmed ${String(ageMs)} ms ago`);
    }
  }

  #onLight(light: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (event.kind === "started")
      this.#books.set(light, { digests: new Set(), answers: [], view: undefined, questions: 0, at: event.at });
    const book = this.#books.get(light)!;
    const awaited = book.request;
    for (const effect of effects) {
      if (effect.kind === "send") {
        const { message } = effect;
        if (!LIGHT_SAYS.has(message.kind)) this.#complain(light, `is a light client and sent a ${message.kind}`);
        if (message.kind === "table-message" && message.topic !== "request")
          this.#complain(light, `is a light client and sent the table message ${message.topic}`);
        if ("hops" in message && message.hops !== 0)
          this.#complain(light, `is a light client and counted itself among the ${message.hops} forwarding nodes`);
        if (message.kind === "view-request") {
          book.request = message.request;
          this.#onViewRequest(light, book, event.at);
        }
      } else if (DISK.has(effect.kind))
        this.#complain(light, `is a light client and requested the disk operation ${effect.kind}`);
    }
    if (event.kind !== "message-received") return;
    const { message } = event;
    if (message.kind === "view-reply") book.digests.add(message.digest);
    if (message.kind === "view-reply" && message.request === awaited) {
      book.refusedBy = message.outcome === "busy" ? event.from : undefined;
      if (message.outcome === "news") book.answers = [...book.answers, message.digest].slice(-LOST_ANSWERS);
      else if (message.outcome === "same") book.answers = [];
    }
    this.#checkMemory(light, book, (message.kind === "view-reply" && message.news?.members) || []);
    if (message.kind !== "coordinate-reply" || noted(effects, "late-dropped")) return;
    const view = this.#simulator.viewOf(light);
    if (view === undefined || digestOf(view) === message.ring || book.digests.has(message.ring)) return;
    if (!noted(effects, "view-stale"))
      this.#complain(light, `did not notice that ${this.#name(event.from)} replied with a different ring digest`);
  }

  /** A light client must not lose any part of its view, unless all of its latest replies agree on another view. */
  #checkMemory(light: NodeId, book: LightBook, news: readonly Member[]): void {
    const view = this.#simulator.viewOf(light);
    const { view: before, answers } = book;
    book.view = view;
    if (view === undefined || before === undefined || view === before) return;
    // A dormant entry can replace a member's entry, and be so old that the view forgets it in the same merge.
    const kept = before.members.filter(({ node }) => !news.some((entry) => entry.node === node && isDormant(entry)));
    if (mergeView(view, kept, before.claims, before.buckets) === view) return;
    const digest = digestOf(view);
    if (answers.length < LOST_ANSWERS || answers.some((answer) => answer !== digest))
      this.#complain(light, "has lost membership information");
  }

  /** Checks the rate of a light client's view requests with a token bucket. */
  #onViewRequest(light: NodeId, book: LightBook, at: Millis): void {
    const { viewRefreshMs } = this.#simulator.configOf(light);
    const perSecond = MESSAGES_PER_QUESTION * (EXTRA_PER_SECOND + 1_000 / (TURN_SHARE * viewRefreshMs));
    const most = MESSAGES_PER_QUESTION * (EXTRA_BURST + 2);
    book.questions = Math.max(0, book.questions - ((at - book.at) * perSecond) / 1_000) + 1;
    book.at = at;
    if (book.questions > most) this.#complain(light, "requests the view too often");
  }

  #onMember(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (event.kind === "started") this.#introduced.set(node, new Set());
    const introduced = this.#introduced.get(node)!;
    if (event.kind === "peer-connected" || event.kind === "peer-lost") introduced.delete(event.peer);
    for (const effect of effects) {
      if (effect.kind === "disconnect") introduced.delete(effect.peer);
      if (effect.kind !== "send" || !this.#simulator.isLight(effect.to) || isGuestId(effect.to)) continue;
      const { kind } = effect.message;
      if (!(introduced.has(effect.to) ? LIGHT_HEARS : STRANGER_HEARS).has(kind))
        this.#complain(node, `sent a ${kind} to ${this.#name(effect.to)}, a light client`);
    }
    if (event.kind !== "message-received") return;
    const { from, message } = event;
    if (message.kind === "light-hello" && noted(effects, "light-client")) introduced.add(from);
    // A member ignores the hop count that a guest claims.
    if ((message.kind !== "coordinate-put" && message.kind !== "coordinate-get") || isGuestId(from)) return;
    if (noted(effects, "handed-on")) {
      // In the same step, other requests for this key may be forwarded because their timeout has passed.
      const asked = effects.flatMap((effect) =>
        effect.kind === "send" && "hops" in effect.message && effect.message.key === message.key
          ? [effect.message.hops]
          : [],
      );
      if (message.hops >= HOPS_MAX || (asked.length > 0 && !asked.includes(message.hops + 1)))
        this.#complain(
          node,
          `forwarded a request with hop counts ${asked.join(", ")} after receiving it with hop count ${message.hops}`,
        );
    }
    if (message.hops >= HOPS_MAX || !noted(effects, "stand-in")) return;
    const view = this.#simulator.inspect(node);
    const { counted = [] } = listOf(view, message.key) ?? {};
    const other = counted.find((each) => each !== node && each !== from && reaches(view, each));
    // The node may have forwarded the request to that member and lost the link in the same step.
    if (other !== undefined && !noted(effects, "handed-on") && !noted(effects, "peer-down"))
      this.#complain(
        node,
        `acted as a fallback for a put of ${message.key}, although it reaches quorum member ${this.#name(other)}`,
      );
  }

  #checkCoordinator(node: NodeId, request: RequestId, key: Key, prefer: NodeId, effects: readonly Effect[]): void {
    // A put that needs strict commits is not forwarded to a build that does not support them.
    if ([node, prefer].some((each) => this.#simulator.nodes.includes(each) && isOlder(this.#simulator.configOf(each))))
      return;
    const view = this.#simulator.inspect(node);
    // The node may still have the old protocol version on record for a peer that was just upgraded.
    if (view?.peers.some((peer) => peer.node === prefer && peer.protocol === PROTOCOL_MIN) === true) return;
    const counts = listOf(view, key)?.counted.includes(prefer) === true;
    const refused = effects.some((effect) => effect.kind === "answer" && effect.what.kind === "reply");
    if (!counts || refused || (prefer !== node && !reaches(view, prefer))) return;
    // A light client reports members as up that it reaches only through others.
    if (this.#simulator.isLight(node) && view?.peers.some((peer) => peer.node === prefer && !peer.linked)) return;
    // A node that is about to drop the key is a quorum member but does not coordinate.
    if (prefer === node) return;
    const asked = effects.some(
      (effect) => effect.kind === "send" && effect.to === prefer && effect.message.kind === "coordinate-put",
    );
    // A put that waits in the node's queue is routed in a later step.
    if (!asked && !this.#simulator.isQueued(node, request))
      this.#complain(
        node,
        `did not forward a put of ${key} to ${this.#name(prefer)}, which had answered the read first`,
      );
  }

  #name(node: NodeId): string {
    return this.#simulator.nameOf(node);
  }

  #complain(node: NodeId, what: string): never {
    throw new InvariantViolation("routing", `${this.#name(node)} ${what}`);
  }
}

function listOf(node: NodeView | undefined, key: Key): PreferenceList | undefined {
  return node?.view === undefined ? undefined : ringOf(node.view).listOf(key);
}

function reaches(view: NodeView | undefined, node: NodeId): boolean {
  const up = view?.peers.filter(({ reachability }) => reachability === "up") ?? [];
  // A node that has just started can hear of live members before any link is ready to carry its own messages.
  return up.some((peer) => peer.node === node) && up.some(({ linked }) => linked);
}
