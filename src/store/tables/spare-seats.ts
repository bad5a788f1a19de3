/**
 * A closed tab is no lost disk. While the tables lack votes whose data lies in this browser without a tab, this page
 * opens those nodes too. To the others they look like tabs that came back, but ask to be given no seat.
 *
 * A spare is open until the tables work without it, a tab wants its slot, or this page's own store closes.
 * Limit: SPARES_MAX at a time.
 */

import type { Millis, NodeId } from "../../core/protocol/identifiers.ts";
import { isEnough } from "../../core/tables/seats.ts";
import type { Seat, VoteCount } from "../../core/tables/table-request.ts";
import type { Spares, StoreHost } from "../parts.ts";

const SPARES_MAX = 32;
/** A tab that reloads is back by then. */
const RELOAD_MS: Millis = 2_000;
/** Well within the second for which a reloaded tab waits for its slot. */
const LOOK_MS: Millis = 250;
/** Searching opens each free database, and callers may fail many times a second. */
const SEARCH_AGAIN_MS: Millis = 2_000;
const ASK_MS: Millis = 2_000;
/** How long spares stay that were opened to look for tables, if there are none. */
const UNUSED_MS: Millis = 15_000;

export interface Spare {
  readonly node: NodeId;
  /** It has closed by itself, or a tab waits for its slot. */
  isWanted(): Promise<boolean>;
  close(): Promise<void>;
}

/** Opens one of these nodes if its data lies in this browser without a tab. */
export type OpenSpare = (nodes: readonly NodeId[]) => Promise<Spare | undefined>;

export class SpareSeats implements Spares {
  readonly #host: StoreHost;
  readonly #openSpare: OpenSpare;
  readonly #spares = new Map<NodeId, Spare>();
  /** Spares open and close one after another. */
  #turn: Promise<unknown> = Promise.resolve();
  /** The missing nodes of the last status; empty if the votes sufficed. */
  #lacking = "";
  #neededAt: Millis = 0;
  /** The nodes that the last search did not find, and when. */
  #notFound = { nodes: "", at: 0 };
  #isAsking = false;
  #isClosed = false;
  #cancelWait: (() => void) | undefined;
  #cancelLook: (() => void) | undefined;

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
      // Before the first table, all members count, and a browser may have many closed ones.
      while (!this.#isClosed && this.#spares.size < SPARES_MAX && lacksVotes()) {
        const closed = missing.map(({ node }) => node).filter((node) => !this.#spares.has(node));
        const spare = await this.#search(closed);
        if (spare === undefined) break;
        this.#spares.set(spare.node, spare);
      }
      this.#neededAt = this.#host.parts().clock.now();
      this.#lookLater();
      return [...this.#spares.keys()];
    });
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelWait?.();
    this.#cancelLook?.();
    return this.#inTurn(async () => void (await Promise.all([...this.#spares.values()].map((it) => this.#close(it)))));
  }

  async #search(nodes: readonly NodeId[]): Promise<Spare | undefined> {
    const at = this.#host.parts().clock.now();
    if (nodes.join() === this.#notFound.nodes && at < this.#notFound.at + SEARCH_AGAIN_MS) return undefined;
    // A slot that cannot be opened is as missing as before, and the caller's error says so.
    const spare = await this.#openSpare(nodes).catch(() => undefined);
    if (spare === undefined) this.#notFound = { nodes: nodes.join(), at };
    return spare;
  }

  #lookLater(): void {
    if (this.#isClosed || this.#spares.size === 0) return;
    this.#cancelLook?.();
    this.#cancelLook = this.#host.parts().clock.after(LOOK_MS, () => void this.#inTurn(() => this.#look()));
  }

  async #look(): Promise<void> {
    for (const spare of this.#spares.values())
      if (!this.#isNeeded(spare.node) || (await spare.isWanted())) await this.#close(spare);
    if (this.#spares.size > 0) void this.#askForLeader();
    this.#lookLater();
  }

  #isNeeded(node: NodeId): boolean {
    const tables = this.#host.driver().inspect()?.tables;
    if (tables === undefined) return this.#host.parts().clock.now() < this.#neededAt + UNUSED_MS;
    const { reached, missing, oldSeats } = tables;
    const hasSeat = [...reached, ...missing].some((seat) => seat.node === node);
    return hasSeat || oldSeats !== undefined || !isEnough(tables);
  }

  /** Only a leader moves seats, and only a request has one elected. Its answer tells this node of the new seats. */
  async #askForLeader(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const ask = { kind: "get", keys: [], isEventual: false } as const;
    await Promise.allSettled([this.#host.driver().table(ask, ASK_MS)]);
    this.#isAsking = false;
  }

  async #close(spare: Spare): Promise<void> {
    this.#spares.delete(spare.node);
    // Its slot is free even if closing fails.
    await Promise.allSettled([spare.close()]);
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = this.#turn.then(work);
    this.#turn = Promise.allSettled([done]);
    return done;
  }
}
