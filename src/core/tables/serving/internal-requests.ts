/**
 * The requests that a node sends to the leader on its own behalf: it hands in its left-behind items, and applies the
 * `tableVotes` option that its operator has set.
 *
 * Limits: one request at a time.
 */

import { leftItems, parsed } from "../group-message.ts";
import type { Replica } from "../raft/replica.ts";
import type { Requests } from "./requests.ts";
import type { TableRequest, TableResult, TableVotes } from "../table-request.ts";
import { ruleIn } from "../raft/vote-rule.ts";

const TIMEOUT_MS = 5_000;

export class InternalRequests {
  readonly #replica: Replica;
  readonly #requests: Requests;
  #state: "due" | "in flight" | "failed" = "due";
  /** Applied once per start. Otherwise two servers with different options would keep overriding each other. */
  #rule: TableVotes | undefined;
  /** The page of left-behind items that was sent last. */
  #page = "";

  constructor(replica: Replica, requests: Requests) {
    this.#replica = replica;
    this.#requests = requests;
    this.#rule = replica.host.tableVotes;
  }

  get memory(): unknown {
    return [this.#state, this.#rule];
  }

  /** The leader or the members have changed, so a failed request may succeed now. */
  retry(): void {
    if (this.#state === "failed") this.#state = "due";
  }

  advance(): void {
    const { left, reachesLeader, role, log } = this.#replica;
    if (role === "leading" && ruleIn(log.rows) === this.#rule) this.#rule = undefined;
    if (this.#state !== "due" || !reachesLeader) return;
    if (left.length > 0) this.#start({ kind: "hand-in", items: parsed(leftItems, (this.#page = left.at(-1)!)) ?? [] });
    else if (this.#rule !== undefined && role !== "waiting") this.#start({ kind: "set-votes", rule: this.#rule });
  }

  onEnded(request: TableRequest, result: TableResult): void {
    const isLate = result.outcome === "failed" && result.failure.code === "no-majority" && this.#replica.reachesLeader;
    this.#state = result.outcome === "written" || isLate ? "due" : "failed";
    if (result.outcome !== "written") return;
    if (request.kind === "hand-in") this.#replica.onHandedIn(this.#page);
    else this.#rule = undefined;
  }

  #start(request: TableRequest): void {
    this.#state = "in flight";
    const { group, host } = this.#replica;
    // Group 0 keeps the left-behind items of all groups.
    if (group === 0) this.#requests.start({ kind: "own" }, request, TIMEOUT_MS);
    else host.call!(0, request, TIMEOUT_MS, (result) => this.onEnded(request, result));
  }
}
