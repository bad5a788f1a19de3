/**
 * A server that is about to stop hands its vote to another server, if the tables would otherwise stop with it. It never
 * hands the vote to tabs, which may all close before it returns. Limits: one request at a time.
 */

import type { Millis, RequestId } from "../protocol/identifiers.ts";
import type { Replica } from "./replica.ts";
import type { Reseating } from "./reseating.ts";

export class Resignation {
  readonly #replica: Replica;
  #waiting: { readonly request: RequestId; readonly until: Millis } | undefined;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  get memory(): unknown {
    return this.#waiting;
  }

  get wakeAt(): Millis {
    return this.#waiting?.until ?? Infinity;
  }

  /** `reseating` is undefined unless this node leads. */
  begin(request: RequestId, timeoutMs: Millis, reseating: Reseating | undefined): void {
    const { host, spares } = this.#replica;
    this.#end();
    this.#waiting = { request, until: host.now + timeoutMs };
    if (reseating?.hasSuccessor !== true) return this.#end();
    spares.add(host.self);
    reseating.onChange();
  }

  advance(reseating: Reseating | undefined): void {
    if (this.#waiting === undefined) return;
    const { host, spares } = this.#replica;
    if (reseating?.hasSuccessor === true && host.now < this.#waiting.until) return;
    // The successor has gone, or is too slow. This node keeps its vote for its next start.
    if (reseating !== undefined) spares.delete(host.self);
    this.#end();
  }

  #end(): void {
    if (this.#waiting === undefined) return;
    const { host, era, term, log } = this.#replica;
    const report = { by: host.self, era, term, index: log.committed, proof: "copy", votes: [] } as const;
    host.answer(this.#waiting.request, { outcome: "written", items: [], report });
    this.#waiting = undefined;
  }
}
