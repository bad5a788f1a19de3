/**
 * Remembers when each slow link last moved data, so that timeouts can count silence instead of duration. Progress is
 * what a link reports (`link-progress.ts`), or a peer's `still-working` message about a slow link further on.
 *
 * Limits: one entry per peer with progress in the last FORGOTTEN_MS. A backlog counts for BACKLOG_MS_MAX if the peer is
 * a guest, which could otherwise keep timeouts from expiring by trickling bytes.
 *
 * Members that only route a message report no progress, so in a large ring a large value may be sent twice or time out.
 */

import { isGuestId } from "../protocol/person.ts";
import type { FailureDetector } from "../membership/failure-detector.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import { type LinkProgress, PROGRESS_EVERY_MS, type Traffic } from "../protocol/link-progress.ts";
import { BACKLOG_MS_MAX } from "./silence.ts";

/** Longer than any timeout that asks for progress. */
const FORGOTTEN_MS: Millis = 120_000;
const LANES: readonly Traffic[] = ["foreground", "bulk", "background"];

type Times = Record<Traffic, Millis>;

interface Peer extends Times {
  readonly since: Millis;
}

type Detector = Pick<FailureDetector, "heard" | "isLight" | "isLinked">;

export class PeerProgress {
  readonly #env: Environment;
  readonly #detector: Detector;
  readonly #requestsMoved: (isOwnLink: boolean) => void;
  /** Ordered by their last progress, oldest first. */
  readonly #peers = new Map<NodeId, Peer>();
  /** The latest progress with any member. */
  readonly #members: Times = never();
  /** When each requester was last sent `still-working`, oldest first. */
  readonly #told = new Map<NodeId, Millis>();

  /** `requestsMoved` is called after progress in the lanes that carry requests and their replies. */
  constructor(env: Environment, detector: Detector, requestsMoved: (isOwnLink: boolean) => void) {
    this.#env = env;
    this.#detector = detector;
    this.#requestsMoved = requestsMoved;
  }

  get memory(): unknown {
    return [this.#peers, this.#members, this.#told];
  }

  /** When requests to any member last made progress; -Infinity if they never did. */
  get requestsMovedAt(): Millis {
    return Math.max(this.#members.foreground, this.#members.bulk);
  }

  /** See `Environment.progressAt`. The route to a member without a link may begin or end with any link. */
  at(node: NodeId, lanes: readonly Traffic[]): Millis {
    if (this.#peers.size === 0) return -Infinity;
    const isRouted = this.#env.isRouting === true && !this.#detector.isLinked(node);
    const times = isRouted && node !== this.#env.self ? this.#members : this.#peers.get(node);
    return times === undefined ? -Infinity : Math.max(...(lanes.length > 0 ? lanes : LANES).map((lane) => times[lane]));
  }

  onLinkProgress(node: NodeId, { sending, receiving }: LinkProgress): void {
    if (!this.#detector.isLinked(node)) return;
    this.#detector.heard(node);
    this.#record(node, [...sending, ...receiving], true);
  }

  onStillWorking(node: NodeId): void {
    this.#record(node, ["bulk"], false);
  }

  /** See `Environment.keepWaiting`. */
  keepWaiting(requester: NodeId): void {
    const { now, self } = this.#env;
    for (const [node, at] of this.#told) {
      if (now - at < PROGRESS_EVERY_MS) break;
      this.#told.delete(node);
    }
    if (requester === self || this.#told.has(requester)) return;
    this.#told.set(requester, now);
    this.#env.send(requester, { kind: "still-working" }, "foreground");
  }

  #record(node: NodeId, lanes: readonly Traffic[], isOwnLink: boolean): void {
    const { now } = this.#env;
    for (const [other, { foreground, bulk, background }] of this.#peers) {
      if (now - Math.max(foreground, bulk, background) <= FORGOTTEN_MS) break;
      this.#peers.delete(other);
    }
    const peer = this.#peers.get(node) ?? { ...never(), since: now };
    if (lanes.length === 0 || (isGuestId(node) && now - peer.since > BACKLOG_MS_MAX)) return;
    this.#peers.delete(node);
    this.#peers.set(node, peer);
    // This node never waits for a client's reply, so a client's slow line must not delay its other timeouts.
    const isMember = !isGuestId(node) && !this.#detector.isLight(node);
    for (const lane of lanes) {
      peer[lane] = now;
      if (isMember) this.#members[lane] = now;
    }
    if (isMember && lanes.some((lane) => lane !== "background")) this.#requestsMoved(isOwnLink);
  }
}

function never(): Times {
  return { foreground: -Infinity, bulk: -Infinity, background: -Infinity };
}
