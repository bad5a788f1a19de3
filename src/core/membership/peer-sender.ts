/**
 * Sends messages to peers, each in the epoch that the peer expects and in a protocol version that it reads. Members and
 * light clients send alike.
 */

import type { Lane } from "../protocol/effect.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Epoch, NodeId } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import { PROTOCOL_VERSION, reads, versionBetween } from "../protocol/protocol-versions.ts";
import { ofOneStart } from "./epochs.ts";
import type { FailureDetector } from "./failure-detector.ts";

export interface PeerSenderEvents {
  /** Whether the peer may have the records in this message. */
  mayReceive(peer: NodeId, message: Message): boolean;
  sent(peer: NodeId, message: Message): void;
}

type Detector = Pick<FailureDetector, "epochOf" | "readsOf" | "reachable">;

export class PeerSender {
  readonly #env: Environment;
  readonly #detector: Detector;
  readonly #events: PeerSenderEvents;

  constructor(env: Environment, detector: Detector, events: PeerSenderEvents) {
    this.#env = env;
    this.#detector = detector;
    this.#events = events;
  }

  /** As `Environment.send` describes it. */
  send(to: NodeId, message: Message, lane: Lane, asked?: Epoch): boolean {
    const epoch = this.#detector.epochOf(to);
    if (epoch === undefined || !this.#detector.reachable(to) || (asked !== undefined && asked !== epoch)) return false;
    const version = this.versionWith(to);
    if (!reads(version, message.kind)) {
      this.#env.note({ what: "not-read", by: to, message: message.kind });
      return false;
    }
    if (!this.#events.mayReceive(to, message)) return false;
    const effect = { kind: "send", to, epoch, lane, message } as const;
    this.#env.emit(version < PROTOCOL_VERSION ? { ...effect, protocol: version } : effect);
    this.#events.sent(to, message);
    return true;
  }

  /**
   * Replies to a peer that waits. It gets the reply even if it has renewed its epoch since asking, but not if it has
   * restarted: then it may reuse the number of the request.
   */
  answer(to: NodeId, message: Message, asked: Epoch, lane: Lane = "foreground"): void {
    if (ofOneStart(this.epochOf(to), asked)) this.send(to, message, lane);
  }

  /** 0 without a link. */
  epochOf(peer: NodeId): Epoch {
    return this.#detector.epochOf(peer) ?? 0;
  }

  /** The protocol version in which this node talks to the peer. */
  versionWith(peer: NodeId): number {
    return versionBetween(this.#env.config.protocolMax, this.#detector.readsOf(peer), this.#env.ring?.view, peer);
  }
}
