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
 * Any node can coordinate correctly, so the choice of a coordinator is a cost model (`coordinator-choice`). So are the
 * rate of view requests and the age of a view (`view-refresh`).
 *
 * Guests may send and receive other messages, which `guests/delivery-checker.ts` checks.
 */

import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import { HOPS_MAX } from "../../core/dynamo/requests/forwarded-request.ts";
import type { Key, Millis, NodeId, RequestId, RingDigest } from "../../core/dynamo/protocol/identifiers.ts";
import { type Member, type View, isDormant, mergeView } from "../../core/dynamo/membership/membership.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import type { NodeView } from "../../core/node.ts";
import { type PreferenceList, digestOf, ringOf } from "../../core/dynamo/ring/ring.ts";
import { EXTRA_BURST, EXTRA_PER_SECOND } from "../../core/dynamo/membership/view-refresh.ts";
import { CostModels } from "./cost-models.ts";
import { InvariantViolation } from "./invariant.ts";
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
  view: View | undefined;
  questions: number;
  at: Millis;
}

export class RoutingChecker {
  readonly #simulator: Simulator;
  readonly #costs: CostModels;
  readonly #books = new Map<NodeId, LightBook>();
  /** For each member: the peers that identified themselves as light clients on the current link. */
  readonly #introduced = new Map<NodeId, Set<NodeId>>();

  constructor(simulator: Simulator, costs = new CostModels("strict")) {
    this.#simulator = simulator;
    this.#costs = costs;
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
    for (const light of this.#simulator.trustedLights) {
      const { viewRefreshMs } = this.#simulator.configOf(light);
      const ageMs = this.#simulator.inspect(light)?.light?.viewAgeMs ?? Infinity;
      const describe = () => `${this.#name(light)} has a view that was confirmed ${ageMs} ms ago`;
      // Allow for a clock drift of 10%, late timers and one retry.
      this.#costs.expectAtMost("view-refresh", ageMs, 2 * viewRefreshMs + 10_000, describe);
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
    this.#costs.expectAtMost("view-refresh", book.questions, most, () => `${this.#name(light)} polls too often`);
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
    if (other !== undefined && !noted(effects, "handed-on")) this.#reportBypass(node, message.key, other);
  }

  #checkCoordinator(node: NodeId, request: RequestId, key: Key, prefer: NodeId, effects: readonly Effect[]): void {
    const view = this.#simulator.inspect(node);
    const counts = listOf(view, key)?.counted.includes(prefer) === true;
    const refused = effects.some((effect) => effect.kind === "answer" && effect.what.kind === "reply");
    if (!counts || refused || !reaches(view, prefer)) return;
    const asked = effects.some(
      (effect) => effect.kind === "send" && effect.to === prefer && effect.message.kind === "coordinate-put",
    );
    // A put that waits in the node's queue is routed in a later step.
    if (!asked && !this.#simulator.isQueued(node, request)) this.#reportBypass(node, key, prefer);
  }

  #reportBypass(node: NodeId, key: Key, expected: NodeId): void {
    const message = `${this.#name(node)} did not forward a put of ${key} to the quorum member ${this.#name(expected)}`;
    this.#costs.report("coordinator-choice", message);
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
  return view?.peers.some((peer) => peer.node === node && peer.reachability === "up" && peer.linked) === true;
}
