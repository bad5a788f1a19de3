/**
 * Chooses which replicas a get asks. There are two kinds of read:
 *
 *   full     All N replicas are asked, as in the paper (section 4.5). The fastest R answer the get, and read repair
 *            reaches all of them. A node that holds no copy forwards the get.
 *   partial  Only R replicas are asked, and the others stand by until one of the R fails or is late. A node that holds
 *            no copy asks them itself (section 6.4).
 *
 * Both wait for R replicas, so both overlap with every write quorum. With N = 3 and R = 2, a partial read takes two or
 * four messages in place of four or six. That matters only at a high rate of requests, so a node makes full reads up to
 * `fullReadsPerSecond`, and partial reads beyond that. The full reads also tell it how fast each peer is.
 *
 * Limits: one number for each peer that has replied and is not down.
 */

import { TokenBucket } from "../../../base/token-bucket.ts";
import { SLOW_FOR_MS } from "../load/silence.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { PreferenceList } from "../ring/ring.ts";
import type { Quorum } from "./request-quorum.ts";

/** Unused full reads are saved for this long, so that the gets with which a page opens are all full reads. */
const SAVED_SECONDS = 16;
/** The weight of a new reply time in a peer's moving average. */
const WEIGHT = 1 / 4;
/**
 * A peer is passed over if it is this many times slower than the fastest, plus NOISE_MS. Smaller differences leave the
 * order of the preference list alone, which spreads the reads evenly.
 */
const LAGS_TIMES = 2;
const NOISE_MS: Millis = 2;

type Surroundings = Pick<Environment, "self" | "now" | "config" | "isRouting" | "reachable" | "slow" | "progressAt">;

export class ReadTargets {
  readonly #env: Surroundings;
  /** Undefined if all reads are full. */
  readonly #fullReads: TokenBucket | undefined;
  /** The moving average of each peer's reply times; Infinity from the moment that it is late until it replies. */
  readonly #replyMs = new Map<NodeId, Millis>();

  constructor(env: Surroundings) {
    this.#env = env;
    const { fullReadsPerSecond: rate } = env.config;
    this.#fullReads = rate < Infinity ? new TokenBucket(rate, rate * SAVED_SECONDS, env.now) : undefined;
  }

  get memory(): unknown {
    return this.#fullReads && [this.#fullReads.memory, this.#replyMs];
  }

  /** Whether this node, which holds no copy, coordinates a partial read instead of forwarding the get. */
  readsDirectly(list: PreferenceList, quorum: Quorum): boolean {
    const { self, now, isRouting } = this.#env;
    // A backlog of small requests says nothing about the line, because a busy processor causes one too.
    const isSlowLink = (node: NodeId): boolean => now - this.#env.progressAt(node, "bulk", "background") < SLOW_FOR_MS;
    // A forwarded get crosses a route or a slow link once, and its value comes back once.
    if (isRouting === true || list.counted.some((node) => node === self || isSlowLink(node))) return false;
    return this.standbyOf(list, quorum).length > 0;
  }

  /** The quorum members that a get does not ask at first. Empty for a full read. */
  standbyOf({ counted, owners, joining }: PreferenceList, quorum: Quorum): readonly NodeId[] {
    const { self, now } = this.#env;
    if (this.#fullReads === undefined || this.#fullReads.tryTake(1, now)) return [];
    // While a partition moves, some of its holders serve no reads.
    if (joining.length > 0 || counted.length > quorum.n || !counted.every((node) => owners.includes(node))) return [];
    const needed = Math.max(quorum.replicas, quorum.owners);
    const peers = counted.filter((node) => node !== self && this.#env.reachable(node) && !this.#env.slow(node));
    const lagsAboveMs = LAGS_TIMES * Math.min(...peers.map((node) => this.#replyMsOf(node))) + NOISE_MS;
    const asked = [
      ...(counted.includes(self) ? [self] : []),
      ...peers.filter((node) => this.#replyMsOf(node) <= lagsAboveMs),
      ...peers.filter((node) => this.#replyMsOf(node) > lagsAboveMs).sort((a, b) => this.#compare(a, b)),
    ].slice(0, needed);
    return asked.length < needed ? [] : counted.filter((node) => !asked.includes(node));
  }

  onReply(peer: NodeId, tookMs: Millis): void {
    if (this.#fullReads === undefined) return;
    const before = this.#replyMs.get(peer) ?? Infinity;
    this.#replyMs.set(peer, before === Infinity ? tookMs : before + WEIGHT * (tookMs - before));
  }

  /** A partial read has waited too long for the peer. Later reads avoid it until it has replied. */
  onLate(peer: NodeId): void {
    if (peer !== this.#env.self) this.#replyMs.set(peer, Infinity);
  }

  onPeerDown(peer: NodeId): void {
    this.#replyMs.delete(peer);
  }

  /** A peer that has not been measured counts as fast, so that it is asked and measured. */
  #replyMsOf(peer: NodeId): Millis {
    return this.#replyMs.get(peer) ?? 0;
  }

  #compare(a: NodeId, b: NodeId): number {
    return Number(this.#replyMsOf(a) > this.#replyMsOf(b)) - Number(this.#replyMsOf(a) < this.#replyMsOf(b));
  }
}
