/**
 * The cost model `idle-nodes`: an idle cluster does almost no work. During the measured interval:
 * - No node writes to its disk, except once for each peer to record how far it has caught up with that peer's log.
 * - No node reads its disk, except for one scrub page every `scrubMs`, and to look up the keys that a peer's log lists
 *   for the first time.
 * - Each node takes at most STEPS_PER_NODE_SECOND steps and sends at most MESSAGES_PER_NODE_SECOND messages a second,
 *   regardless of the number of keys and nodes. That allows for two wake-ups of the failure detector, pings and pongs
 *   with about eight peers each way, one gossip digest, and an occasional comparison of Merkle roots.
 */

import type { Write } from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";

export const STEPS_PER_NODE_SECOND = 40;
export const MESSAGES_PER_NODE_SECOND = 24;

export class IdleChecker {
  #since: Millis | undefined;
  #steps = 0;
  #messages = 0;
  #scans = 0;
  #disk = 0;
  /** The number of metadata-only commits, which save state for the node's next start. */
  #noted = 0;
  /** The log pages that each node has already received, by node, peer, log and position. */
  readonly #receivedPages = new Set<string>();

  start(now: Millis): void {
    this.#since = now;
    this.#receivedPages.clear();
    this.#steps = this.#messages = this.#scans = this.#disk = this.#noted = 0;
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (this.#since === undefined) return;
    this.#steps++;
    let lookedUp = this.#countNewKeys(node, event);
    const isNote = (write: Write): boolean =>
      write.store === "meta" || (write.store === "table" && write.key.endsWith("/state"));
    for (const effect of effects) {
      if (effect.kind === "send") this.#messages++;
      // History pruning has its own limit (history-pruner.ts).
      else if (effect.kind === "scan") this.#scans += effect.store === "history" ? 0 : 1;
      else if (effect.kind === "store" && effect.writes.every(isNote)) this.#noted++;
      else if (effect.kind === "load") this.#disk += lookedUp-- > 0 ? 0 : 1;
      else if (effect.kind === "store") this.#disk += effect.writes.every(({ store }) => store === "history") ? 0 : 1;
    }
  }

  /** How many keys this page of a peer's log lists for the first time. */
  #countNewKeys(node: NodeId, event: NodeEvent): number {
    if (event.kind !== "message-received" || event.message.kind !== "recent-reply") return 0;
    const { changes, log, upTo } = event.message;
    const name = `${node} ${event.from} ${log} ${upTo}`;
    if (changes.length === 0 || this.#receivedPages.has(name)) return 0;
    this.#receivedPages.add(name);
    return changes.length;
  }

  /** Ends the interval, and describes its work if that exceeds the estimates. */
  excess(now: Millis, nodes: number, scrubMs: Millis): string | undefined {
    if (this.#since === undefined) return undefined;
    const nodeSeconds = (nodes * (now - this.#since)) / 1_000;
    const pages = nodes * (1 + (now - this.#since) / scrubMs);
    this.#since = undefined;
    const told =
      `an idle cluster of ${nodes} nodes took ${this.#steps} steps, sent ${this.#messages} messages and used its ` +
      `disks ${this.#disk} times, saved metadata ${this.#noted} times, ` +
      `and read ${this.#scans} pages, in ${nodeSeconds} node seconds`;
    const isBusy =
      this.#disk > 0 ||
      this.#noted > nodes * (nodes - 1) ||
      this.#scans > pages ||
      this.#steps > STEPS_PER_NODE_SECOND * nodeSeconds ||
      this.#messages > MESSAGES_PER_NODE_SECOND * nodeSeconds;
    return isBusy ? told : undefined;
  }
}
