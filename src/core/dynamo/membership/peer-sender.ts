/** Sends messages to peers, each with the epoch that the peer expects. Used by both members and light clients. */

import { hasBacklog } from "../load/silence.ts";
import type { Lane } from "../protocol/effect.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Epoch, NodeId } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import { ofOneStart } from "./epochs.ts";
import type { FailureDetector } from "./failure-detector.ts";

/**
 * A new holder counts towards quorums, but serves no reads until it has compared its copy (`read-activation.ts`). These
 * messages therefore overtake a backlog, or each of their round trips would wait for the pages of other partitions.
 */
const COMPARISON = /^(known|tree|leaf)-(request|reply)$/;
/** Those of them that are always small. */
const SMALL_COMPARISON = /^(known|tree)-/;

export interface PeerSenderEvents {
  /** Whether the peer is allowed to receive this message, which may contain records. */
  mayReceive(peer: NodeId, message: Message): boolean;
  /** The message as it may leave a member; see `Fence.outgoing` and `fitted`. A client sends no records. */
  outgoing?(peer: NodeId, message: Message): Message | undefined;
  sent(peer: NodeId, message: Message): void;
}

type Detector = Pick<FailureDetector, "epochOf" | "reachable" | "pace">;

/** In a ring that is too large for links between all members, messages may pass through other members. */
interface Routes {
  /** Whether messages to the peer take a route instead of a direct link. */
  routes(peer: NodeId): boolean;
  epochOf(peer: NodeId): Epoch;
  send(to: NodeId, message: Message, lane: Lane): boolean;
}

export class PeerSender {
  readonly #env: Environment;
  readonly #detector: Detector;
  readonly #events: PeerSenderEvents;
  readonly #routes: Routes | undefined;

  /** A light client has no `routes`. */
  constructor(env: Environment, detector: Detector, events: PeerSenderEvents, routes?: Routes) {
    this.#routes = routes;
    this.#env = env;
    this.#detector = detector;
    this.#events = events;
  }

  /** See `Environment.send`. */
  send(to: NodeId, whole: Message, given: Lane, asked?: Epoch): boolean {
    const routes = this.#routes?.routes(to) === true ? this.#routes : undefined;
    const epoch = routes?.epochOf(to) ?? this.#detector.epochOf(to);
    if (epoch === undefined || (routes === undefined && !this.#detector.reachable(to))) return false;
    if (asked !== undefined && asked !== epoch && !this.#wasRouted(to, asked, epoch)) return false;
    const message = this.#events.outgoing === undefined ? whole : this.#events.outgoing(to, whole);
    if (message === undefined || !this.#events.mayReceive(to, message)) return false;
    const overtakes = given === "background" && hasBacklog(this.#env, to) && COMPARISON.test(message.kind);
    // A backlog is reported only after a moment. An eager newcomer asks within that moment, and reads wait for it.
    const isUrgent = this.#env.config.isEager && SMALL_COMPARISON.test(message.kind);
    const lane = overtakes || isUrgent ? "foreground" : given;
    const effect = { kind: "send", to, epoch, lane, message } as const;
    if (routes === undefined) this.#env.emit(effect);
    else if (!routes.send(to, message, lane)) return false;
    this.#detector.pace.onMessage(to, message);
    this.#events.sent(to, message);
    return true;
  }

  /**
   * Replies to a peer's request. The reply is sent even if the peer has renewed its epoch since the request, but not if
   * it has restarted, because it may then have reused the request id.
   */
  answer(to: NodeId, message: Message, asked: Epoch, lane: Lane = "foreground"): void {
    if (ofOneStart(this.epochOf(to), asked)) this.send(to, message, lane);
  }

  /** The epoch for messages to the peer; 0 without a link or a route. */
  epochOf(peer: NodeId): Epoch {
    return this.#routes?.routes(peer) === true ? this.#routes.epochOf(peer) : (this.#detector.epochOf(peer) ?? 0);
  }

  /** Whether the request was routed through other members, and the peer has since connected without restarting. */
  #wasRouted(peer: NodeId, asked: Epoch, epoch: Epoch): boolean {
    return asked === this.#routes?.epochOf(peer) && ofOneStart(asked, epoch);
  }
}
