/** What the transport needs of a WebRTC connection. `simple-peer-connection.ts` implements it for browsers. */

import type { LinkOptions } from "../wire/link.ts";
import type { RtcSignal } from "./signal-payload.ts";

/** The hashes of both DTLS certificates. The peer has the same two, swapped. */
export type Binding = NonNullable<LinkOptions["binding"]>;

export interface RtcHandlers {
  signal(data: RtcSignal): void;
  /** Called once. */
  open(binding: Binding): void;
  frame(bytes: Uint8Array): void;
  /** The buffer fell to LOW_WATER_BYTES. */
  drained(): void;
  /** The browser rejected this STUN or TURN address, so it is skipped. An undefined `url` means all connections. */
  refused?(url: string | undefined, cause: unknown): void;
  /** Called once, after all other handlers. Never called after `close` or `destroy`. */
  closed(reason: string): void;
}

/** None of its methods throws. */
export interface RtcConnection {
  signal(data: RtcSignal): void;
  send(frame: Uint8Array): void;
  readonly bufferedBytes: number;
  /** Closes the connection once all buffered data is sent. */
  close(): void;
  /** Closes the connection immediately. For a page that is unloading. */
  destroy(): void;
}

/** Throws if WebRTC is unavailable or the browser allows no more connections. */
export type RtcFactory = (initiator: boolean, handlers: RtcHandlers) => RtcConnection;

export type IceServers = readonly (Omit<RTCIceServer, "urls"> & { readonly urls: string | readonly string[] })[];
