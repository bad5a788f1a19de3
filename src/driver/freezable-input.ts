/**
 * Wraps the way of events into a node, so that the node can be frozen like a background tab, for demonstrations and
 * tests. While it is frozen, all events wait in their order: messages, completed reads and writes, its timer, links
 * that come and go, and the requests of callers. When it thaws, the node takes them all at once.
 *
 * Limits: HELD_MAX messages and HELD_BYTES_MAX bytes of them wait.
 */

import type { Happening } from "../core/protocol/event.ts";

export const HELD_MAX = 20_000;
export const HELD_BYTES_MAX = 64 * 1_048_576;

export type { DistributedOmit, Happening } from "../core/protocol/event.ts";

export class FreezableInput {
  #take: (happening: Happening) => void = () => undefined;
  /** Undefined unless frozen. */
  #held: Happening[] | undefined;
  #messages = 0;
  #bytes = 0;

  open(take: (happening: Happening) => void): void {
    this.#take = take;
  }

  /**
   * `bytes` is the size of a message, 0 for other events. Returns false, and drops the message, if there is no room
   * for it: then the caller has to close its link, because a link loses no single message.
   */
  give(happening: Happening, bytes = 0): boolean {
    if (this.#held === undefined) {
      this.#take(happening);
      return true;
    }
    if (happening.kind === "message-received") {
      if (this.#messages >= HELD_MAX || this.#bytes + bytes > HELD_BYTES_MAX) return false;
      this.#messages++;
      this.#bytes += bytes;
    }
    this.#held.push(happening);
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
    for (const happening of held) this.give(happening);
  }

  get isFrozen(): boolean {
    return this.#held !== undefined;
  }
}
