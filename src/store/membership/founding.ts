/**
 * Decides whether this node founds its cluster. All tabs run the same code and may all ask for it: one of them
 * founds, and the others join.
 *
 * States: looking (the server says which nodes are in the room; one that knows the cluster reports it as soon as
 * it is linked), claiming (no node knows the cluster, and `claimFounding` lets one tab of this browser found it),
 * over (this node has founded or met its cluster, or a member has refused it).
 *
 * Limits: waits SERVER_MS for a server that does not answer, and UNHEARD_MS for links to the nodes in the room.
 * Two clusters founded in spite of this merge when they meet (`core/membership/cluster-merge.ts`).
 */

import type { ClusterParameters } from "../../core/protocol/config.ts";
import type { Millis } from "../../core/protocol/identifiers.ts";
import type { StoreHost, StoreParts } from "../parts.ts";

const SERVER_MS: Millis = 5_000;
/** Longer than an attempt to link takes. */
const UNHEARD_MS: Millis = 15_000;
/** A node that knows the cluster reports it as soon as the link is up. */
const UNKNOWING_MS: Millis = 1_000;
const LOOK_MS: Millis = 100;
/** Another tab of this browser is founding, or has data of the cluster. */
const CLAIM_AGAIN_MS: Millis = 2_000;
const DISK_MS: Millis = 2_000;

type Situation = "nobody" | "no-server" | "unknowing" | "unheard";

export class Founding {
  readonly #host: StoreHost;
  readonly #parts: StoreParts;
  readonly #parameters: ClusterParameters;
  #ended = false;
  #release: (() => Promise<void>) | undefined;
  #situation: Situation | undefined;
  #since: Millis = 0;
  #cancel: () => void = () => undefined;

  constructor(host: StoreHost, parameters: ClusterParameters) {
    this.#host = host;
    this.#parts = host.parts();
    this.#parameters = parameters;
  }

  /** Resolves when this node has founded or met its cluster, or when it has to wait for other nodes. */
  async start(): Promise<void> {
    while (!this.#isOver()) {
      const waitMs = await this.#look();
      if (waitMs === 0) break;
      const slept = this.#sleep(waitMs);
      if (this.#situation !== "no-server" || waitMs === CLAIM_AGAIN_MS) {
        // The caller does not wait for other nodes.
        void slept.then(() => this.start());
        return;
      }
      await slept;
    }
    // The caller may write at once, so the node must be past its start, unless its disk hangs.
    if (!this.#ended) await Promise.race([this.#host.driver().started, this.#sleep(DISK_MS)]);
    this.#cancel();
  }

  /** A second call does nothing. */
  async end(): Promise<void> {
    this.#ended = true;
    this.#cancel();
    await this.#release?.();
    this.#release = undefined;
  }

  #isOver(): boolean {
    // A cluster with this secret but other parameters may have refused this node. Then it must not found a second one.
    return this.#ended || this.#host.driver().view !== undefined || this.#host.parametersDiffer();
  }

  /** Founds, or returns how long to wait before the next look; 0 means never. */
  async #look(): Promise<Millis> {
    const { clock, claimFounding = () => Promise.resolve(() => Promise.resolve()) } = this.#parts;
    const [situation, patienceMs] = this.#evaluate();
    if (situation !== this.#situation) {
      this.#situation = situation;
      this.#since = clock.now();
    }
    if (clock.now() - this.#since < patienceMs) return LOOK_MS;
    this.#release = await claimFounding();
    if (this.#release === undefined) return CLAIM_AGAIN_MS;
    if (!this.#isOver()) this.#host.driver().found(this.#parameters);
    else await this.end();
    return 0;
  }

  /** The present situation, and how long it must last before this node founds. */
  #evaluate(): readonly [Situation, Millis] {
    const { transport, node: self } = this.#parts;
    // Without a server, the claim decides.
    if (transport.seedState === "connecting") return ["no-server", SERVER_MS];
    if (transport.seedState !== "connected") return ["nobody", 0];
    const { seedNode, present = [] } = transport;
    const others = [...(seedNode === undefined ? [] : [seedNode]), ...present].filter(
      (node) => !this.#host.isStranger(node),
    );
    if (others.length === 0) return ["nobody", 0];
    for (const node of others) transport.connect(node);
    // All of them may want to found. They take turns, so that the later ones learn of the first.
    const turnMs = UNKNOWING_MS * others.filter((node) => node < self).length;
    return others.every((node) => this.#host.driver().linkOf(node) !== undefined)
      ? ["unknowing", UNKNOWING_MS + turnMs]
      : ["unheard", UNHEARD_MS + turnMs];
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
