/**
 * Carries the messages of channels, which no node stores. A node sends a message to every peer that answers, and names
 * these peers in it. A member passes it on, once, to its own peers that are not named. So it reaches every node to
 * which members lead, and costs one copy for each node where all have links to each other.
 *
 * The author numbers its messages. A node drops one unless it is the newest so far: that ends copies and circles, and
 * keeps the author's order. Nothing is sent again.
 *
 * Limits: STREAMS_MAX authors are remembered; each may send PER_SECOND messages, on all of its channels together.
 */

import { TokenBucket } from "../../base/token-bucket.ts";
import type { FailureDetector } from "../membership/failure-detector.ts";
import type { Environment } from "../protocol/environment.ts";
import { MEMBERS_MAX, type NodeId } from "../protocol/identifiers.ts";
import type { ChannelMessage, ChannelPost } from "../protocol/message.ts";

const STREAMS_MAX = 4_096;
const PER_SECOND = 1_000;
const BURST = 2_000;

type Peers = Pick<FailureDetector, "peers" | "isLight">;

export class ChannelRouter {
  readonly #env: Environment;
  readonly #peers: Peers;
  readonly #passesOn: boolean;
  /** By author and stream; the one that has been silent longest comes first. */
  readonly #streams = new Map<string, { readonly sequence: number; readonly allowed: TokenBucket }>();
  #stream: number | undefined;
  #sequence = 0;

  constructor(env: Environment, peers: Peers, role: "member" | "light") {
    this.#env = env;
    this.#peers = peers;
    this.#passesOn = role === "member";
  }

  get memory(): unknown {
    const streams = [...this.#streams].map(([name, { sequence, allowed }]) => [name, sequence, allowed.memory]);
    return [streams, this.#stream, this.#sequence];
  }

  send(post: ChannelPost): void {
    const { self: author, random, now } = this.#env;
    // The time tells two starts apart even if a test gives both the same random numbers.
    const stream = (this.#stream ??= random.below(2 ** 32) + Math.floor(now));
    this.#spread({ kind: "channel-message", ...post, author, stream, sequence: ++this.#sequence, covered: [] });
  }

  onMessage(message: ChannelMessage): void {
    const { self } = this.#env;
    const { author, channel, text, to } = message;
    if (author === self || !this.#admits(message)) return;
    if (to?.includes(self) !== false) this.#env.emit({ kind: "channel-heard", channel, author, text });
    if (this.#passesOn) this.#spread(message);
  }

  #admits({ author, stream, sequence }: ChannelMessage): boolean {
    const { now } = this.#env;
    const name = `${author} ${stream}`;
    const known = this.#streams.get(name);
    if (known !== undefined && sequence <= known.sequence) return false;
    const allowed = known?.allowed ?? new TokenBucket(PER_SECOND, BURST, now);
    this.#streams.delete(name);
    this.#streams.set(name, { sequence, allowed });
    if (this.#streams.size > STREAMS_MAX) this.#streams.delete(this.#streams.keys().next().value!);
    return allowed.tryTake(1, now);
  }

  #spread(message: ChannelMessage): void {
    const env = this.#env;
    const { author, to } = message;
    const before = new Set([author, env.self, ...message.covered]);
    const next = this.#peers
      .peers()
      .flatMap(({ node, reachability }) => (reachability === "up" ? [node] : []))
      .filter((node) => !before.has(node) && env.reads(node, message.kind));
    const covered = [...before, ...next].slice(1, MEMBERS_MAX);
    const needsMembers = to?.some((node) => node !== author && !covered.includes(node)) === true;
    const isFor = (node: NodeId): boolean => to?.includes(node) !== false;
    for (const node of next) {
      const passesOn = !this.#peers.isLight(node);
      // In the background, so that no request waits behind a cursor.
      if (isFor(node) || (needsMembers && passesOn))
        env.send(node, { ...message, covered: passesOn ? covered : [] }, "background");
    }
  }
}
