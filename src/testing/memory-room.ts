/**
 * The signaling server's memory of visits, for the in-memory clusters. A network partition separates the nodes from
 * each other, but not from this room.
 */

import type { NodeId } from "../core/dynamo/protocol/identifiers.ts";
import type { Clock, DialMailbox, Transport } from "../host/driver/ports.ts";
import type { MemoryMailbox } from "../host/mailbox/memory-mailbox.ts";
import { KnownVisits } from "../host/wire/known-visits.ts";
import { VisitLog, type VisitNews } from "../host/wire/visit-log.ts";

interface Socket {
  /** Undefined for a light client or guest. */
  readonly member: NodeId | undefined;
  readonly known: KnownVisits;
  readonly changed: () => void;
}

export class MemoryRoom {
  readonly #clock: Clock;
  readonly #sockets = new Set<Socket>();
  /** Set if the server has one. It must be set before a transport opens. */
  mailbox: MemoryMailbox | undefined;
  /** Undefined while the server is stopped. */
  #log: VisitLog | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.start();
  }

  /** Starts the server with an empty memory. */
  start(): void {
    const log = (this.#log = new VisitLog(() => this.#clock.wall()));
    for (const { member } of this.#sockets) if (member !== undefined) log.arrive("", member);
    this.#tell(log.report(""));
  }

  stop(): void {
    this.#log = undefined;
    this.mailbox?.disconnect(() => true);
    for (const { known, changed } of this.#sockets) {
      known.onHeard();
      known.onLost();
      changed();
    }
  }

  /** Gives a transport its `visits`, and keeps it in the room while it is open. */
  attach(transport: Transport, member: NodeId | undefined): void {
    const known = new KnownVisits(() => this.#clock.now());
    const [open, close] = [transport.open.bind(transport), transport.close.bind(transport)];
    let socket: Socket | undefined;
    Object.defineProperty(transport, "visits", { get: () => known.current });
    let dial: { readonly log: VisitLog; readonly mailbox: DialMailbox | undefined } | undefined;
    Object.defineProperty(transport, "mailbox", {
      get: () => {
        const log = socket && this.#log;
        if (log !== dial?.log) dial = log && { log, mailbox: member && this.mailbox?.dialOf(member) };
        return dial?.mailbox;
      },
    });
    transport.open = (handlers) => {
      if (member !== undefined) this.#tell(this.#log?.arrive("", member));
      this.#sockets.add((socket = { member, known, changed: () => handlers.seedChanged?.() }));
      this.#tell(this.#log?.report(""), [socket]);
      return open(handlers);
    };
    transport.close = () => {
      if (this.#sockets.delete(socket!) && member !== undefined) this.#tell(this.#log?.leave("", member, 0));
      return close();
    };
  }

  #tell(news: VisitNews | undefined, sockets: Iterable<Socket> = this.#sockets): void {
    if (news === undefined) return;
    for (const { known, changed } of sockets) {
      known.onNews(news);
      changed();
    }
  }
}
