/**
 * A server that is about to stop hands its vote to another server if the tables would otherwise lose their quorum. It
 * never hands the vote to tabs, because they may all close before it returns. One of three servers keeps its vote, and
 * only transfers leadership.
 *
 * Limits: one request at a time.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { Reconfiguration } from "../raft/reconfiguration.ts";
import type { Replica } from "../raft/replica.ts";
import { serversAmong } from "../raft/voter-selection.ts";
import type { TableResult } from "../table-request.ts";

export class Resignation {
  readonly #replica: Replica;
  #waiting: { readonly reply: (result: TableResult) => void; readonly until: Millis } | undefined;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  get memory(): unknown {
    return this.#waiting?.until;
  }

  get wakeAt(): Millis {
    return this.#waiting?.until ?? Infinity;
  }

  /** `reconfiguration` is undefined unless this node is the leader. */
  begin(reply: (result: TableResult) => void, timeoutMs: Millis, reconfiguration: Reconfiguration | undefined): void {
    const { host, spares } = this.#replica;
    this.#end();
    this.#waiting = { reply, until: host.now + timeoutMs };
    this.#replica.isStopping = serversAmong(host.members()).length >= 3;
    if (reconfiguration?.hasSuccessor !== true) return this.#end();
    if (!reconfiguration.hasThreeServers) spares.add(host.self);
    reconfiguration.onChange();
  }

  advance(reconfiguration: Reconfiguration | undefined): void {
    if (this.#waiting === undefined) return;
    const { host, spares } = this.#replica;
    if (reconfiguration?.hasSuccessor === true && host.now < this.#waiting.until) return;
    // If this node still leads, the successor is gone or too slow, so it keeps its vote for its next start.
    if (reconfiguration !== undefined) spares.delete(host.self);
    this.#end();
  }

  #end(): void {
    if (this.#waiting === undefined) return;
    const { host, era, term, log } = this.#replica;
    const report = { by: host.self, era, term, index: log.commitIndex, proof: "copy", votes: [] } as const;
    this.#waiting.reply({ outcome: "written", items: [], report });
    this.#waiting = undefined;
  }
}
