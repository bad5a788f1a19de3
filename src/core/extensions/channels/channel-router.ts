/**
 * Routes channel messages, which are never stored. A node sends a message to every reachable peer and lists those peers
 * in the message. A member forwards it once to each of its own peers that is not listed. The message thus reaches every
 * node that is connected through members, and in a fully connected cluster it costs one copy per node.
 *
 * The author numbers its messages, and a node drops any message that is not the newest so far. This suppresses
 * duplicates and loops, and preserves the author's order. Lost messages are not retransmitted.
 *
 * Limits: STREAMS_MAX authors are tracked, and one more for each possible light client. Each may send PER_SECOND
 * messages per second across all its channels.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import { TokenBucket } from "../../../base/token-bucket.ts";
import type { FailureDetector } from "../../dynamo/membership/failure-detector.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import { MEMBERS_MAX, type NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { ChannelMessage, ChannelPost } from "../../dynamo/protocol/message.ts";

const STREAMS_MAX = 4_096;
const PER_SECOND = 1_000;
const BURST = 2_000;

type Peers = Pick<FailureDetector, "peers" | "isLight">;
/** The linked guests that may be allowed to listen to a channel. */
type Audience = (channel: string) => readonly NodeId[];

export class ChannelRouter {
  readonly #env: Environment;
  readonly #peers: Peers;
  readonly #passesOn: boolean;
  readonly #audienceOf: Audience;
  /** Keyed by author and stream, least recently active first. */
  readonly #streams: LatestMap<string, { readonly sequence: number; readonly allowed: TokenBucket }>;
  #stream: number | undefined;
  #sequence = 0;

  constructor(env: Environment, peers: Peers, role: "member" | "light", audienceOf: Audience = () => []) {
    this.#audienceOf = audienceOf;
    this.#env = env;
    this.#peers = peers;
    this.#streams = new LatestMap(STREAMS_MAX + env.config.lightPeersMax);
    this.#passesOn = role === "member";
  }

  get memory(): unknown {
    const streams = [...this.#streams].map(([name, { sequence, allowed }]) => [name, sequence, allowed.memory]);
    return [streams, this.#stream, this.#sequence];
  }

  send(post: ChannelPost): void {
    const { self: author, random, now } = this.#env;
    // Adding the time distinguishes two runs of the node even if a test gives both the same random numbers.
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
    this.#streams.set(name, { sequence, allowed });
    return allowed.tryTake(1, now);
  }

  #spread(message: ChannelMessage): void {
    const env = this.#env;
    const { author, to } = message;
    const before = new Set([author, env.self, ...message.covered]);
    const next = this.#peers
      .peers(to ?? this.#audienceOf(message.channel))
      .flatMap(({ node, reachability }) => (reachability === "up" ? [node] : []))
      .filter((node) => !before.has(node));
    // A crowd does not fit into the list. Members come first, or they would all forward the message to each other.
    const isCrowd = before.size + next.length > MEMBERS_MAX;
    const listed = isCrowd ? [...next.filter((node) => !this.#peers.isLight(node)), ...before] : [...before, ...next];
    const covered = listed.filter((node) => node !== author).slice(0, MEMBERS_MAX - 1);
    const needsMembers = to?.some((node) => node !== author && !covered.includes(node)) === true;
    const isFor = (node: NodeId): boolean => to?.includes(node) !== false;
    for (const node of next) {
      const passesOn = !this.#peers.isLight(node);
      // Use the background lane, so that requests never queue behind traffic such as cursor updates.
      if (isFor(node) || (needsMembers && passesOn))
        env.send(node, { ...message, covered: passesOn ? covered : [] }, "background");
    }
  }
}
