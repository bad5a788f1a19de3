/**
 * Decides whether this node bootstraps ("founds") its cluster. All tabs run the same code and may all pass `found:
 * true`. One of them bootstraps the cluster, and the others join it.
 *
 * States: searching (the server lists the nodes in the room, and any node that knows the cluster reports it as soon as
 * it is connected), claiming (no node knows the cluster, and `claimFounding` lets one tab of this browser bootstrap
 * it), done (this node has bootstrapped or joined its cluster, or a member has rejected it).
 *
 * Limits: waits SERVER_MS for an unresponsive server, and CONNECT_MS for links to the nodes in the room. If two
 * clusters are bootstrapped anyway, they merge when they meet (`core/dynamo/membership/cluster-merge.ts`).
 */

import type { View } from "../../core/dynamo/membership/membership.ts";
import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock, LinkInfo, Transport } from "./ports.ts";

const SERVER_MS: Millis = 5_000;
/** Longer than a connection attempt takes. */
const CONNECT_MS: Millis = 15_000;
/** Short, because a node that knows the cluster reports it as soon as the link is up. */
const REPORT_MS: Millis = 1_000;
/** The longest wait for that report if the links were slow to connect. */
const SLOW_LINK_MS_MAX: Millis = 4_000;
const POLL_MS: Millis = 100;
/** The retry interval while another tab of this browser is bootstrapping, or has data of the cluster. */
const CLAIM_AGAIN_MS: Millis = 2_000;
const DISK_MS: Millis = 2_000;

/** "unfounded": every node in the room has said that it knows no cluster. */
type Situation = "nobody" | "no-server" | "mailbox" | "connected" | "connecting" | "unfounded";

/** What founding needs from its store. `StoreHost` and `StoreParts` document these members. */
interface FoundingHost {
  parts(): FoundingParts;
  driver(): {
    readonly view: View | undefined;
    readonly started: Promise<void>;
    readonly silence: Pick<Clock, "now">;
    found(parameters: ClusterParameters): void;
    knowsNoCluster(peer: NodeId): boolean;
    linkOf(peer: NodeId): LinkInfo["kind"] | undefined;
  };
  mailbox(): { readonly isReading: boolean };
  parametersDiffer(): boolean;
  meetsOtherProtocol(): boolean;
  isStranger(node: NodeId): boolean;
}

interface FoundingParts {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly transport: Transport & {
    readonly seedState: "connected" | "connecting" | "same-browser" | "none";
    readonly seedNode?: NodeId | undefined;
    readonly present?: readonly NodeId[];
  };
  readonly claimFounding?: () => Promise<(() => Promise<void>) | undefined>;
}

export class Founding {
  readonly #host: FoundingHost;
  readonly #parts: FoundingParts;
  readonly #parameters: ClusterParameters;
  #ended = false;
  #release: (() => Promise<void>) | undefined;
  #situation: Situation | undefined;
  #since: Millis = 0;
  /** How long the links took to connect. A report needs no more round trips than that. */
  #connectingMs: Millis = 0;
  #cancel: () => void = () => undefined;
  #isPolling = false;

  constructor(host: FoundingHost, parameters: ClusterParameters) {
    this.#host = host;
    this.#parts = host.parts();
    this.#parameters = parameters;
  }

  /** Resolves when this node has bootstrapped or joined its cluster, or when it has to wait for other nodes. */
  async start(): Promise<void> {
    while (!this.#isOver()) {
      const waitMs = await this.#poll();
      if (waitMs === 0) break;
      this.#isPolling = waitMs === POLL_MS;
      const slept = this.#sleep(waitMs).then(() => (this.#isPolling = false));
      const isAsking = this.#situation === "mailbox" && this.#host.driver().silence.now() - this.#since < SERVER_MS;
      if ((this.#situation !== "no-server" && !isAsking) || waitMs === CLAIM_AGAIN_MS) {
        // Continue in the background, so that the caller does not wait for other nodes.
        void slept.then(() => this.start());
        return;
      }
      await slept;
    }
    // The caller may write immediately, so wait until the node has started, but not indefinitely if its disk hangs.
    if (!this.#ended) await Promise.race([this.#host.driver().started, this.#sleep(DISK_MS)]);
    this.#cancel();
  }

  /** Ends the pause between two checks, which a hidden tab stretches to a second. */
  checkNow(): void {
    if (this.#isPolling) this.#cancel();
  }

  /** Idempotent. */
  async end(): Promise<void> {
    this.#ended = true;
    this.#cancel();
    await this.#release?.();
    this.#release = undefined;
  }

  #isOver(): boolean {
    // If a cluster with the same secret but different parameters has rejected this node, do not bootstrap a second one.
    return this.#ended || this.#host.driver().view !== undefined || this.#host.parametersDiffer();
  }

  /** Bootstraps the cluster if it is time to. Returns the delay before the next check, or 0 if none is needed. */
  async #poll(): Promise<Millis> {
    const { claimFounding = () => Promise.resolve(() => Promise.resolve()) } = this.#parts;
    // A large view may be arriving over a slow link.
    const clock = this.#host.driver().silence;
    if (this.#situation === "connecting") this.#connectingMs = clock.now() - this.#since;
    const [situation, requiredMs] = this.#evaluate();
    if (situation !== this.#situation) {
      this.#situation = situation;
      this.#since = clock.now();
    }
    // Nodes of another release may have the cluster, and cannot say so.
    if (this.#host.meetsOtherProtocol()) return CLAIM_AGAIN_MS;
    if (clock.now() - this.#since < requiredMs) return POLL_MS;
    this.#release = await claimFounding();
    if (this.#release === undefined) return CLAIM_AGAIN_MS;
    if (!this.#isOver()) this.#host.driver().found(this.#parameters);
    else await this.end();
    return 0;
  }

  /** The current situation, and how long it must last before this node bootstraps the cluster. */
  #evaluate(): readonly [Situation, Millis] {
    const { transport, node: self } = this.#parts;
    // Without a server, `claimFounding` alone decides.
    if (transport.seedState === "connecting") return ["no-server", SERVER_MS];
    // The mailbox has the cluster's view if any member has ever used it.
    if (this.#host.mailbox().isReading) return ["mailbox", Infinity];
    if (transport.seedState !== "connected") return ["nobody", 0];
    const { seedNode, present = [] } = transport;
    const others = [...(seedNode === undefined ? [] : [seedNode]), ...present].filter(
      (node) => !this.#host.isStranger(node),
    );
    if (others.length === 0) return ["nobody", 0];
    for (const node of others) transport.connect(node);
    // All of these nodes may want to bootstrap. Stagger them by id, so that the later nodes learn of the first.
    const turnMs = REPORT_MS * others.filter((node) => node < self).length;
    if (others.every((node) => this.#host.driver().knowsNoCluster(node)))
      // A server that is meant to bootstrap the cluster does so as it starts, so only tabs take turns.
      return ["unfounded", REPORT_MS * others.filter((node) => node < self && node !== seedNode).length];
    return others.every((node) => this.#host.driver().linkOf(node) !== undefined)
      ? ["connected", Math.max(REPORT_MS, Math.min(SLOW_LINK_MS_MAX, this.#connectingMs)) + turnMs]
      : ["connecting", CONNECT_MS + turnMs];
  }

  #sleep(ms: Millis): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#parts.clock.after(ms, resolve);
      this.#cancel = () => {
        cancel();
        resolve();
      };
    });
  }
}
