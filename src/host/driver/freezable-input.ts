/**
 * Sits in front of a node's event input, so that demonstrations and tests can freeze the node like a background tab.
 * While the node is frozen, all events are queued in order: messages, completed reads and writes, timer events, link
 * changes and client requests. When it thaws, the node processes the whole queue immediately.
 *
 * Limits: HELD_MAX queued messages, with a total size of HELD_BYTES_MAX.
 */

import type { Happening } from "../../core/protocol/event.ts";

export const HELD_MAX = 20_000;
export const HELD_BYTES_MAX = 64 * 1_048_576;

export type { DistributedOmit, Happening } from "../../core/protocol/event.ts";

export class FreezableInput {
  #take: (event: Happening) => void = () => undefined;
  /** Undefined unless frozen. */
  #held: Happening[] | undefined;
  #messages = 0;
  #bytes = 0;

  open(take: (event: Happening) => void): void {
    this.#take = take;
  }

  /**
   * `bytes` is the size of a message, or 0 for other events. Returns false and drops the message if the queue is full.
   * The caller must then close the link, because a link must never silently skip a message.
   */
  give(event: Happening, bytes = 0): boolean {
    if (this.#held === undefined) {
      this.#take(event);
      return true;
    }
    if (event.kind === "message-received") {
      if (this.#messages >= HELD_MAX || this.#bytes + bytes > HELD_BYTES_MAX) return false;
      this.#messages++;
      this.#bytes += bytes;
    }
    this.#held.push(event);
    return true;
  }

  /** The links of a frozen node stay up, because the transport answers their heartbeats. */
  freeze(): void {
    this.#held ??= [];
  }

  thaw(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    this.#messages = 0;
    this.#bytes = 0;
    for (const event of held) this.give(event);
  }

  get isFrozen(): boolean {
    return this.#held !== undefined;
  }
}
