/**
 * Connects a light client's node with its transport's choice of a server (`host/browser/server-choice.ts`). The
 * transport learns which servers are members and which respond. Calls that ask every member directly get links to all
 * servers.
 */

import { isServer, stays } from "../../core/dynamo/membership/membership.ts";
import type { NodeStatus } from "../../core/node-view.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock, Transport } from "./ports.ts";

/** After this time a call goes ahead without the missing servers, and reports them as it does any silent member. */
const LINKS_WITHIN_MS = 4_000;
const POLL_MS = 20;
/** An export consists of many calls, which should share their links. */
const KEEP_MS = 3_000;

export class ServerLinks {
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #status: () => NodeStatus | undefined;
  #calls = 0;
  #needsAll = false;
  #neededAt = 0;
  #isClosed = false;
  #cancel = (): void => {};

  constructor(transport: Transport, clock: Clock, status: () => NodeStatus | undefined) {
    this.#transport = transport;
    this.#clock = clock;
    this.#status = status;
  }

  onNote({ what }: Note): void {
    if (what === "view" || what === "peer-up" || what === "peer-suspect" || what === "peer-down") this.#update();
  }

  /** Keeps links to all servers until `release`. `linked` is undefined if there is nothing to wait for. */
  holdAll(): { readonly linked: Promise<void> | undefined; readonly release: () => void } {
    if (this.#transport.servers === undefined) return { linked: undefined, release: () => {} };
    this.#calls++;
    this.#cancel();
    if (!this.#needsAll) this.#setNeed(true);
    const release = (): void => {
      if (--this.#calls === 0 && !this.#isClosed) this.#cancel = this.#clock.after(KEEP_MS, () => this.#setNeed(false));
    };
    return { linked: this.#isWaiting() ? this.#linked() : undefined, release };
  }

  async withAll<Result>(call: () => Promise<Result>): Promise<Result> {
    const { linked, release } = this.holdAll();
    try {
      if (linked !== undefined) await linked;
      return await call();
    } finally {
      release();
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel();
  }

  async #linked(): Promise<void> {
    while (this.#isWaiting()) await new Promise<void>((resolve) => this.#clock.after(POLL_MS, resolve));
  }

  #update(): void {
    if (this.#transport.servers === undefined) return;
    const members = this.#status()?.view?.members.filter((member) => isServer(member) && stays(member)) ?? [];
    const state = { members: members.map(({ node }) => node), up: this.#up(), needsAll: this.#needsAll };
    this.#transport.servers.update(state);
  }

  #setNeed(needsAll: boolean): void {
    this.#needsAll = needsAll;
    this.#neededAt = this.#clock.now();
    this.#update();
  }

  #isWaiting(): boolean {
    if (this.#isClosed || this.#clock.now() >= this.#neededAt + LINKS_WITHIN_MS) return false;
    const up = this.#up();
    return this.#transport.servers!.indirect.some((node) => !up.includes(node));
  }

  #up(): NodeId[] {
    return (this.#status()?.peers ?? [])
      .filter((peer) => peer.linked && peer.reachability === "up")
      .map(({ node }) => node);
  }
}
