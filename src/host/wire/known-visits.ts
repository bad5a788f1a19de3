/**
 * What one node knows of the signaling server's memory (`visit-log.ts`). It outlasts a lost connection, and so can
 * bridge a short restart of the server, which forgets everything.
 */

import { LatestMap } from "../../base/bounded-map.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { VISITORS_MAX, type VisitNews, type Visitor } from "./visit-log.ts";

/** A node cannot tell the server's outage from its own, so it trusts only for this long that nobody was online. */
const OUTAGE_MS: Millis = 300_000;

/** `time` is the server's present time. */
export interface Visits extends VisitNews {
  /** Set while the connection is lost. */
  readonly isLost?: boolean;
  /** The start of the server's own memory, which is all that a node learns that joins later. */
  readonly serverSince?: Millis;
}

export class KnownVisits {
  readonly #now: () => Millis;
  readonly #visitors = new LatestMap<NodeId, Visitor>(4 * VISITORS_MAX);
  #state: "unknown" | "current" | "lost" = "unknown";
  #since: Millis = 0;
  #serverSince: Millis = 0;
  /** The server's time minus `now`. */
  #offsetMs: Millis = 0;
  /** The server's time at its last message. The device may have slept since, so the loss cannot be dated later. */
  #heardAt: Millis = 0;

  constructor(now: () => Millis) {
    this.#now = now;
  }

  get current(): Visits | "unknown" {
    if (this.#state === "unknown") return this.#state;
    const times = { time: this.#now() + this.#offsetMs, since: this.#since, serverSince: this.#serverSince };
    return { ...times, visitors: [...this.#visitors.values()], isLost: this.#state === "lost" };
  }

  /** The first news on a connection lists all visitors. */
  onNews({ time, since, visitors }: VisitNews): void {
    if (this.#state !== "current") {
      const isBridged = this.#state === "lost" && since - this.#heardAt <= OUTAGE_MS;
      if (!isBridged) this.#visitors.clear();
      this.#since = isBridged ? Math.min(this.#since, since) : since;
      this.#serverSince = since;
      this.#state = "current";
    }
    this.#offsetMs = time - this.#now();
    this.#heardAt = time;
    for (const visitor of visitors) {
      const { cameAt, leftAt } = visitor.leftAt === null ? (this.#visitors.get(visitor.node) ?? visitor) : visitor;
      this.#visitors.set(visitor.node, { ...visitor, cameAt, leftAt });
    }
  }

  /** Any message shows that no news has been missed so far. */
  onHeard(): void {
    if (this.#state === "current") this.#heardAt = Math.floor(this.#now() + this.#offsetMs);
  }

  onLost(): void {
    if (this.#state !== "current") return;
    this.#state = "lost";
    for (const { node, arrivedAt } of [...this.#visitors.values()])
      if (arrivedAt !== null)
        this.#visitors.set(node, { node, arrivedAt: null, cameAt: arrivedAt, leftAt: this.#heardAt });
  }
}
