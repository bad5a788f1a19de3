/**
 * Closing a tab does not lose its vote. While the tables lack a majority, this page opens any missing voters whose data
 * is in this browser but has no tab. To other nodes, these spare nodes look like tabs that have come back, but they ask
 * not to be made voters.
 *
 * A spare node stays open until the tables work without it, a tab wants its slot, or this page's own store closes.
 * Limit: SPARES_MAX at a time.
 */

import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import { isEnough } from "../../../core/tables/raft/quorum.ts";
import type { Seat, VoteCount } from "../../../core/tables/table-request.ts";
import type { Spares, StoreHost } from "../parts.ts";

const SPARES_MAX = 32;
/** Long enough for a reloading tab to come back by itself. */
const RELOAD_MS: Millis = 2_000;
/** The poll interval. It is well below the one second that a reloaded tab waits for its slot. */
const POLL_MS: Millis = 250;
/** Limits the rate of searches: each search opens every free database, and calls may fail many times a second. */
const SEARCH_AGAIN_MS: Millis = 2_000;
const ASK_MS: Millis = 2_000;
/** How long to keep spare nodes if this node has found no tables, or may not know all their voters. */
const UNUSED_MS: Millis = 15_000;

export interface Spare {
  readonly node: NodeId;
  /** Whether the node has closed by itself, or a tab is waiting for its slot. */
  isWanted(): Promise<boolean>;
  close(): Promise<void>;
}

/** Opens one of these nodes, if its data is in this browser and no tab is using it. */
export type OpenSpare = (nodes: readonly NodeId[]) => Promise<Spare | undefined>;

export class SpareSeats implements Spares {
  readonly #host: StoreHost;
  readonly #openSpare: OpenSpare;
  readonly #spares = new Map<NodeId, Spare>();
  /** Serializes the opening and closing of spare nodes. */
  #turn: Promise<unknown> = Promise.resolve();
  /** The missing nodes in the last status; empty if there were enough votes. */
  #lacking = "";
  #neededAt: Millis = 0;
  /** The nodes that the last search did not find, and the time of that search. */
  #notFound = { nodes: "", at: 0 };
  #isAsking = false;
  #isClosed = false;
  #cancelWait: (() => void) | undefined;
  #cancelPoll: (() => void) | undefined;

  constructor(host: StoreHost, openSpare: OpenSpare) {
    this.#host = host;
    this.#openSpare = openSpare;
  }

  watch(votes: VoteCount): void {
    const lacking = isEnough(votes) ? "" : votes.missing.map(({ node }) => node).join();
    if (lacking === this.#lacking || this.#isClosed) return;
    this.#lacking = lacking;
    this.#cancelWait?.();
    if (lacking !== "") this.#cancelWait = this.#host.parts().clock.after(RELOAD_MS, () => void this.open(votes));
  }

  open(votes: VoteCount): Promise<readonly NodeId[]> {
    const { reached, missing } = votes;
    return this.#inTurn(async () => {
      const opened = (): Seat[] => missing.filter(({ node }) => this.#spares.has(node));
      const lacksVotes = (): boolean => !isEnough({ ...votes, reached: [...reached, ...opened()] });
      // Before the first table exists, every member counts as a voter, and a browser may hold many closed members.
      while (!this.#isClosed && this.#spares.size < SPARES_MAX && lacksVotes()) {
        const closed = missing.map(({ node }) => node).filter((node) => !this.#spares.has(node));
        const spare = await this.#search(closed);
        if (spare === undefined) break;
        this.#spares.set(spare.node, spare);
      }
      this.#neededAt = this.#host.parts().clock.now();
      this.#schedulePoll();
      return [...this.#spares.keys()];
    });
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelWait?.();
    this.#cancelPoll?.();
    return this.#inTurn(async () => void (await Promise.all([...this.#spares.values()].map((it) => this.#close(it)))));
  }

  async #search(nodes: readonly NodeId[]): Promise<Spare | undefined> {
    const at = this.#host.parts().clock.now();
    if (nodes.join() === this.#notFound.nodes && at < this.#notFound.at + SEARCH_AGAIN_MS) return undefined;
    // Ignore a slot that cannot be opened: its node stays missing, and the caller's error reports that.
    const spare = await this.#openSpare(nodes).catch(() => undefined);
    if (spare === undefined) this.#notFound = { nodes: nodes.join(), at };
    return spare;
  }

  #schedulePoll(): void {
    if (this.#isClosed || this.#spares.size === 0) return;
    this.#cancelPoll?.();
    this.#cancelPoll = this.#host.parts().clock.after(POLL_MS, () => void this.#inTurn(() => this.#poll()));
  }

  async #poll(): Promise<void> {
    for (const spare of this.#spares.values())
      if (!this.#isNeeded(spare.node) || (await spare.isWanted())) await this.#close(spare);
    if (this.#spares.size > 0) void this.#askForLeader();
    this.#schedulePoll();
  }

  #isNeeded(node: NodeId): boolean {
    const groups = this.#host.driver().tables?.views ?? [];
    // A node without the log knows nothing of an unfinished change of voters, which may need the spare's vote.
    const isUnsure = groups.length === 0 || groups.some(({ role }) => role === "away");
    if (isUnsure && this.#host.parts().clock.now() < this.#neededAt + UNUSED_MS) return true;
    const isVoter = groups.some(({ reached, missing }) => [...reached, ...missing].some((seat) => seat.node === node));
    return isVoter || groups.some((group) => group.oldSeats !== undefined || !isEnough(group));
  }

  /**
   * Only a leader reconfigures the voters, and only a request triggers an election, so send an empty read. The reply
   * also tells this node the new voters.
   */
  async #askForLeader(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const request = { kind: "get", keys: [], isEventual: false } as const;
    await Promise.allSettled([this.#host.driver().table(request, ASK_MS)]);
    this.#isAsking = false;
  }

  async #close(spare: Spare): Promise<void> {
    this.#spares.delete(spare.node);
    // The slot is released even if closing fails.
    await Promise.allSettled([spare.close()]);
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = this.#turn.then(work);
    this.#turn = Promise.allSettled([done]);
    return done;
  }
}
