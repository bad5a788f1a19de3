/**
 * The part of a simulated network that runs in each page. It wraps `WebSocket` and `RTCPeerConnection` before the
 * page's own scripts run, and closes Tabring's connections to whatever is on another side. Working below the store
 * means that there is no moment between opening a store and applying the partition.
 *
 * The server is on exactly one side, so its relay cannot carry data between two sides. Other traffic of the page, such
 * as a bundler's WebSocket, is not affected. For HTTP requests, see `http-gate.ts`.
 *
 * `installGate` is sent to the page as text, so it must not refer to anything outside its own body.
 */

import type { PageLine, slowDown } from "./page-line.ts";

/** What one device can reach. */
export interface Reach {
  /** Increases with each change, so that a page can ignore an answer that was overtaken. */
  readonly version: number;
  readonly isOffline: boolean;
  readonly isThrottled: boolean;
  readonly server: boolean;
  /** The devices on this side, including this one. */
  readonly devices: readonly string[];
  /** Whether pages that belong to no device are on this side. */
  readonly others: boolean;
}

/** The calls from a page to the test process. A WebRTC connection is identified by its certificate's fingerprint. */
export interface GateHost extends Pick<PageLine, "carry"> {
  reach(): Promise<Reach>;
  claim(fingerprint: string): Promise<void>;
  /** Returns null for a connection of a page that belongs to no device. */
  ownerOf(fingerprint: string): Promise<string | null>;
}

/** Returns the function through which the test process reports a change. */
export function installGate(host: GateHost, device: string, slow: typeof slowDown): (reach: Reach) => void {
  /** Undefined until the test process has answered. Nothing is sent before then. */
  let reach: Reach | undefined;
  let onKnown: () => void;
  const known = new Promise<void>((resolve) => (onKnown = resolve));
  /** The open sockets, each with the sends that are waiting for `reach`. */
  const sockets = new Map<WebSocket, { readonly held: (() => void)[]; readonly cut: () => void }>();
  const channels = new Map<
    RTCPeerConnection,
    { readonly channel: RTCDataChannel; readonly cut: () => void; peer?: string | null }
  >();
  /** The tabs of one device reach each other without its line. */
  const lineTo = (peer: () => string | null | undefined): PageLine => ({
    isSlow: () => reach?.isThrottled !== false && peer() !== device,
    carry: (direction, bytes) => host.carry(direction, bytes),
  });

  const enforce = (): void => {
    if (reach === undefined) return;
    for (const { held, cut } of sockets.values())
      if (reach.server) for (const send of held.splice(0)) send();
      else cut();
    for (const [connection, { channel, cut, peer }] of channels) {
      const isReachable = peer === undefined || (peer === null ? reach.others : reach.devices.includes(peer));
      if (!isReachable) cut();
      if (channel.readyState === "closed") channels.delete(connection);
    }
  };

  const update = (next: Reach): void => {
    const before = reach;
    if (before !== undefined && next.version <= before.version) return;
    reach = next;
    enforce();
    if (before === undefined) return onKnown();
    if (next.isOffline && !before.isOffline) dispatchEvent(new Event("offline"));
    // The store reconnects at this event, and would otherwise back off for up to ten seconds.
    if ((before.isOffline && !next.isOffline) || (!before.server && next.server)) dispatchEvent(new Event("online"));
  };
  // The call fails only while the page is closing. The gate then stays shut.
  host.reach().then(update, () => {});

  const onLine = Object.getOwnPropertyDescriptor(Navigator.prototype, "onLine")!;
  Object.defineProperty(Navigator.prototype, "onLine", {
    ...onLine,
    get(this: Navigator) {
      return reach?.isOffline !== true && onLine.get!.call(this) === true;
    },
  });

  globalThis.WebSocket = class extends WebSocket {
    constructor(url: string | URL, protocols?: string | string[]) {
      super(url, protocols);
      if (!new URL(this.url).pathname.endsWith("/signal")) return;
      sockets.set(this, {
        held: [],
        cut: slow(
          this,
          lineTo(() => undefined),
        ),
      });
      this.addEventListener("close", () => sockets.delete(this));
      enforce();
    }

    override send(data: Parameters<WebSocket["send"]>[0]): void {
      // The server says nothing to a socket that has not joined a room, so holding the sends blocks both directions.
      const held = reach === undefined ? sockets.get(this)?.held : undefined;
      if (held === undefined) super.send(data);
      else held.push(() => super.send(data));
    }
  };

  if (typeof RTCPeerConnection !== "function") return update;
  const fingerprintOf = (description?: { readonly sdp?: string }): string =>
    /^a=fingerprint:(.+)$/m
      .exec(description?.sdp ?? "")?.[1]
      ?.trim()
      .toLowerCase() ?? "";

  globalThis.RTCPeerConnection = class extends RTCPeerConnection {
    override createDataChannel(label: string, init?: RTCDataChannelInit): RTCDataChannel {
      const channel = super.createDataChannel(label, init);
      if (label !== "tabring") return channel;
      // A closing channel may still deliver what it has queued. This listener runs before the store's.
      channel.addEventListener("message", (event) => {
        if (event.isTrusted && channel.readyState !== "open") event.stopImmediatePropagation();
      });
      channels.set(this, {
        channel,
        cut: slow(
          channel,
          lineTo(() => channels.get(this)?.peer),
        ),
      });
      channel.addEventListener("close", () => channels.delete(this));
      return channel;
    }

    override async setLocalDescription(...given: [RTCLocalSessionDescriptionInit?]): Promise<void> {
      if (channels.has(this)) await host.claim(fingerprintOf(given[0]));
      return super.setLocalDescription(...given);
    }

    /** A connection cannot open without the remote description, so its peer is known before any data can pass. */
    override async setRemoteDescription(...given: [RTCSessionDescriptionInit]): Promise<void> {
      const own = channels.get(this);
      if (own !== undefined) {
        await known;
        own.peer = await host.ownerOf(fingerprintOf(given[0]));
        enforce();
      }
      return super.setRemoteDescription(...given);
    }
  };
  return update;
}
