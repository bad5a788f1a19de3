/**
 * Runs one {@link Link} over a channel, on the host's clock: passes frames in both directions and sets one timer.
 *
 * States: the link's states, then `ended`. No handler is called after the `closed` callback, `close` or `abandon`;
 * `close` and `abandon` do not call `closed`. Messages sent during one event loop turn are flushed together at the end
 * of the turn, without a timer ({@link TurnFlusher}). If the channel is full, they wait until its owner calls
 * `drained`. If either end is a guest, received frames wait until {@link GuestLinks} lets the handshake begin.
 */

import { unreachable } from "../../base/assert.ts";
import type { GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import type { TabringError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { LinkProgress } from "../../core/dynamo/protocol/link-progress.ts";
import { GUEST_HANDSHAKE_BYTES_MAX } from "../wire/handshake.ts";
import { Link, type LinkEvent, type LinkOptions } from "../wire/link.ts";
import type { GuestLink, GuestLinks } from "./guest-links.ts";
import type { Clock } from "./ports.ts";

/** Before it gets a reply, a peer sends at most its hello, one Noise message and a refusal. */
const EARLY_FRAMES_MAX = 3;

interface LinkRunnerOptions extends Omit<LinkOptions, "now" | "guestProof"> {
  /** Without this, or without `peer`, a link with a guest is refused. */
  readonly guests?: GuestLinks;
}

/** Carries frames in order. The methods never throw; a broken channel notifies its owner instead. */
export interface FrameChannel {
  put(frame: Uint8Array): void;
  /** The number of bytes passed to `put` that have not been sent yet. */
  readonly bufferedBytes: number;
  /** Idempotent. Calls no handler on this side. */
  close(): void;
}

export interface LinkRunnerHandlers {
  up(peer: NodeId, guest: GuestPass | undefined): void;
  message(bytes: Uint8Array): void;
  /** Called at most once, as the last call, after the channel was closed. */
  closed(reason: string, error: TabringError | undefined): void;
  progressed?(progress: LinkProgress): void;
}

/** Calls back at the end of the host's current turn. */
export type TurnScheduler = (callback: () => void) => void;

/** Collects the links that have something to send, and flushes each once at the end of the turn. */
export class TurnFlusher {
  readonly #schedule: TurnScheduler;
  #due = new Set<LinkRunner>();
  #scheduled = false;

  constructor(schedule: TurnScheduler) {
    // Wrap the function, because browser built-ins throw if they are called as methods of another object.
    this.#schedule = (callback) => schedule(callback);
  }

  mark(runner: LinkRunner): void {
    this.#due.add(runner);
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#schedule(() => {
      this.#scheduled = false;
      const due = this.#due;
      this.#due = new Set();
      // The links share the device's line, so they take turns. Otherwise the last would be silent for the longest.
      while (due.size > 1) for (const each of due) if (!each.flushOne()) due.delete(each);
      for (const each of due) each.flush();
    });
  }
}

export class LinkRunner implements GuestLink {
  readonly #link: Link;
  readonly #channel: FrameChannel;
  readonly #clock: Clock;
  readonly #flusher: TurnFlusher;
  readonly #handlers: LinkRunnerHandlers;
  /** Set if either end is a guest. */
  readonly #guests: GuestLinks | undefined;
  /** The frames received so far, while the handshake may not begin yet. */
  #early: Uint8Array[] | undefined;
  #ended = false;
  #armedFor = Number.POSITIVE_INFINITY;
  #disarm: () => void = () => {};

  constructor(
    options: LinkRunnerOptions,
    channel: FrameChannel,
    clock: Clock,
    flusher: TurnFlusher,
    handlers: LinkRunnerHandlers,
  ) {
    if (isGuestId(options.self) || isGuestId(options.peer ?? "")) this.#guests = options.guests;
    if (this.#guests !== undefined) this.#early = [];
    this.#link = new Link({ ...options, guestProof: this.#guests?.proof, now: clock.now() });
    this.#channel = channel;
    this.#clock = clock;
    this.#flusher = flusher;
    this.#handlers = handlers;
    this.#flusher.mark(this);
    this.#arm();
  }

  receive(frame: Uint8Array): void {
    if (this.#ended) return;
    if (this.#early !== undefined) return this.#keepEarly(this.#early, frame);
    this.#act(this.#link.receive(frame, this.#clock.now()));
    if (this.#ended) return;
    if (this.#link.isDue) this.#flusher.mark(this);
    else this.#arm();
    this.#guests?.holds(this, this.#link.heldBytes);
  }

  beginHandshake(): void {
    const frames = this.#early ?? [];
    this.#early = undefined;
    for (const frame of frames) this.receive(frame);
  }

  fail(reason: string, error?: TabringError): void {
    if (this.#ended) return;
    this.close(reason);
    this.#handlers.closed(reason, error);
  }

  /**
   * Returns false if the link cannot accept the message. The owner must then close the link, because a link must never
   * silently skip a message.
   */
  send(bytes: Uint8Array, lane: Lane, stream?: string): boolean {
    if (this.#ended || !this.#link.send(bytes, lane, stream)) return false;
    this.#flusher.mark(this);
    return true;
  }

  stopSealing(): void {
    this.#link.stopSealing();
  }

  stopOpening(): void {
    this.#link.stopOpening();
  }

  /** Call this when the channel has room again for frames that were held back. */
  drained(): void {
    if (!this.#ended && this.#link.heldBack) this.flush();
  }

  /** Sends a goodbye frame and ends the link synchronously, so that this works in a page that is about to close. */
  close(reason: string): void {
    if (this.#ended) return;
    for (const frame of this.#link.close(reason)) this.#channel.put(frame);
    this.#end();
  }

  /** Ends the link without a goodbye frame, because its channel is dead or has lost frames. */
  abandon(): void {
    if (this.#ended) return;
    this.#link.close("abandoned");
    this.#end();
  }

  /** Puts all due frames on the channel. Called by the flusher. */
  flush(): void {
    if (this.#ended) return;
    this.#put();
    this.#arm();
    if (!this.#ended) this.#guests?.holds(this, this.#link.heldBytes);
  }

  /** Like `flush`, but stops after one frame. Returns true if it must be called again. */
  flushOne(): boolean {
    if (!this.#ended && this.#put(1) > 0 && this.#link.isDue) return true;
    this.flush();
    return false;
  }

  #keepEarly(early: Uint8Array[], frame: Uint8Array): void {
    if (early.length >= EARLY_FRAMES_MAX || frame.length > GUEST_HANDSHAKE_BYTES_MAX)
      return this.fail("too much data before the handshake");
    early.push(new Uint8Array(frame));
    if (early.length === 1) this.#guests?.enqueue(this);
  }

  #put(framesMax?: number): number {
    const frames = this.#link.poll(this.#clock.now(), this.#channel.bufferedBytes, framesMax);
    for (const frame of frames) this.#channel.put(frame);
    return frames.length;
  }

  #act(events: readonly LinkEvent[]): void {
    for (const event of events) {
      // A handler may have ended this link during an earlier event.
      if (this.#ended) return;
      switch (event.kind) {
        case "up":
          this.#handlers.up(event.peer, event.guest);
          break;
        case "message":
          this.#handlers.message(event.bytes);
          break;
        case "progress":
          this.#handlers.progressed?.(event.progress);
          break;
        case "closed":
          this.#put();
          this.#end();
          this.#handlers.closed(event.reason, event.error);
          break;
        default:
          unreachable(event);
      }
    }
  }

  #end(): void {
    this.#ended = true;
    this.#disarm();
    this.#guests?.forget(this);
    this.#channel.close();
  }

  /**
   * The deadline usually moves later. The timer is then left to fire early and is set again, which is cheaper than
   * creating a new timer for every frame.
   */
  #arm(): void {
    const at = this.#link.wakeAt();
    if (at === undefined || at >= this.#armedFor) return;
    this.#disarm();
    this.#armedFor = at;
    this.#disarm = this.#clock.after(Math.max(0, at - this.#clock.now()), () => {
      this.#armedFor = Number.POSITIVE_INFINITY;
      if (this.#ended) return;
      this.#act(this.#link.wake(this.#clock.now()));
      this.flush();
    });
  }
}
