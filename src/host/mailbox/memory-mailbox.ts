/** A server's mailbox without sockets or a disk, for the test cluster and the simulator. */

import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock, DialMailbox } from "../driver/ports.ts";
import { type MailboxLimits, mailboxLimits } from "./mailbox-limits.ts";
import { Mailboxes } from "./mailboxes.ts";
import { MemoryBoxes } from "./memory-boxes.ts";

/** Runs `arrive` once a message has crossed the member's line, in the order of the calls. It may never do so. */
export type Carry = (arrive: () => void) => void;

interface Connection {
  readonly node: NodeId;
  /** Ends both sides at once. The server has last heard the member at this time. */
  end(heardAt: Millis): void;
}

export class MemoryMailbox {
  readonly boxes: MemoryBoxes;
  readonly #clock: Clock;
  readonly #start: () => Mailboxes;
  readonly #connections = new Set<Connection>();
  #mailboxes: Mailboxes;
  #cut: readonly NodeId[] = [];

  constructor(
    clock: Clock,
    limits: boolean | Partial<MailboxLimits>,
    notice: (text: string) => void,
    boxes = new MemoryBoxes(),
  ) {
    this.#clock = clock;
    this.boxes = boxes;
    this.#start = () => new Mailboxes(boxes, { limits: mailboxLimits(limits), wall: () => clock.wall(), notice });
    this.#mailboxes = this.#start();
  }

  dialOf(node: NodeId, carry: Carry = (arrive) => void this.#clock.after(1, arrive)): DialMailbox {
    return (receive) => {
      this.#mailboxes.expire();
      const session = this.#mailboxes.connect("", this.#clock.wall(), (news) => carry(() => isOpen() && receive(news)));
      const isOpen = () => this.#connections.has(connection);
      const connection: Connection = {
        node,
        end: (heardAt) => {
          if (!this.#connections.delete(connection)) return;
          session.end(heardAt);
          this.#clock.after(0, () => receive(undefined));
        },
      };
      this.#connections.add(connection);
      if (this.#cut.includes(node)) connection.end(0);
      return {
        send: (request) => carry(() => isOpen() && session.receive(request)),
        close: () => carry(() => connection.end(this.#clock.wall())),
      };
    };
  }

  /** Ends the connections of these members, which the server has last heard `silentMs` ago. */
  disconnect(isLost: (node: NodeId) => boolean, silentMs: Millis = 0): void {
    for (const each of [...this.#connections]) if (isLost(each.node)) each.end(this.#clock.wall() - silentMs);
  }

  /** These members cannot connect until the next call. */
  setCut(nodes: readonly NodeId[]): void {
    this.#cut = nodes;
    this.disconnect((node) => nodes.includes(node));
  }

  /** Restarts the server. `meanwhile` may change its disk. */
  restart(meanwhile?: () => void): void {
    this.disconnect(() => true);
    meanwhile?.();
    this.#mailboxes = this.#start();
  }
}
