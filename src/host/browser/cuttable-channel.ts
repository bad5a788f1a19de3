/**
 * Wraps link channels to simulate network partitions ("cuts") in demos and tests. While a peer is cut off, its channels
 * silently drop all frames in both directions and do not report being closed, as on a dead network. A channel that
 * dropped anything is ended no later than when the partition heals.
 */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { FrameChannel } from "../driver/link-runner.ts";

export type Cut = "none" | "all" | readonly NodeId[];

export class Cuts {
  current: Cut = "none";
  /** Channels that dropped data during the current partition. Bounded by the number of links when it began. */
  readonly #lossy = new Set<CuttableChannel>();

  includes(peer: NodeId): boolean {
    return this.current === "all" || (this.current !== "none" && this.current.includes(peer));
  }

  set(cut: Cut): void {
    this.current = cut;
    for (const channel of [...this.#lossy]) {
      if (this.includes(channel.peer)) continue;
      this.#lossy.delete(channel);
      channel.end();
    }
  }

  /** Tracks a channel that dropped data until its peer is reachable again. */
  markLossy(channel: CuttableChannel): void {
    this.#lossy.add(channel);
  }
}

export interface WrappedChannel extends FrameChannel {
  /** True if `close` only sends a message, which a partition drops. Otherwise `close` is deferred until it heals. */
  readonly closesByMessage: boolean;
}

interface ChannelHandlers {
  frame(bytes: Uint8Array): void;
  lost(reason: string): void;
}

export class CuttableChannel implements FrameChannel {
  readonly peer: NodeId;
  readonly #cuts: Cuts;
  readonly #channel: WrappedChannel;
  readonly #handlers: ChannelHandlers;
  #closeIsDue = false;

  constructor(cuts: Cuts, peer: NodeId, channel: WrappedChannel, handlers: ChannelHandlers) {
    this.#cuts = cuts;
    this.peer = peer;
    this.#channel = channel;
    this.#handlers = handlers;
  }

  put(frame: Uint8Array): void {
    if (this.#passes()) this.#channel.put(frame);
  }

  get bufferedBytes(): number {
    return this.#channel.bufferedBytes;
  }

  close(): void {
    if (this.#passes()) this.#channel.close();
    else this.#closeIsDue = !this.#channel.closesByMessage;
  }

  receive(frame: Uint8Array): void {
    if (this.#passes()) this.#handlers.frame(frame);
  }

  /** The channel failed, or the peer closed it. */
  lost(reason: string): void {
    if (this.#passes()) this.#handlers.lost(reason);
  }

  /** Called when the partition heals. */
  end(): void {
    if (this.#closeIsDue) this.#channel.close();
    else this.#handlers.lost("frames were lost in a network partition");
  }

  #passes(): boolean {
    if (!this.#cuts.includes(this.peer)) return true;
    this.#cuts.markLossy(this);
    return false;
  }
}
