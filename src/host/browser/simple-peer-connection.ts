/**
 * One WebRTC data channel, built on simple-peer. Everything that needs a real browser is in this file, so that the rest
 * of the transport can run in Node with a fake.
 *
 * simple-peer only negotiates the connection. Frames, back-pressure and closing use the channel directly, because
 * simple-peer's stream buffers without limit and fails on a large `write`. The channel is pre-negotiated with a fixed
 * id, so both sides have it from the start.
 */

import { sha256 } from "@noble/hashes/sha2.js";
import type SimplePeer from "simple-peer/simplepeer.min.js";
import { fromHex } from "../../base/bytes.ts";
import { LOW_WATER_BYTES } from "../wire/link.ts";
import { deadline, pageClock } from "./page-clock.ts";
import { parseRtcSignal, type RtcSignal } from "./signal-payload.ts";
import type { Binding, IceServers, RtcConnection, RtcHandlers } from "./rtc-connection.ts";

/** How long a closing connection may take to send its buffered data. */
const LINGER_MS = 1_000;
const CHANNEL_NAME = "tabring";
/** How long a browser that reports being offline may spend gathering a local ICE candidate. */
const OFFLINE_MS = 1_000;

export class SimplePeerConnection implements RtcConnection {
  readonly #peer: SimplePeer;
  readonly #handlers: RtcHandlers;
  #connection: RTCPeerConnection | undefined;
  #channel: RTCDataChannel | undefined;
  #ended = false;
  #reason = "the connection was closed";

  constructor(Peer: typeof SimplePeer, initiator: boolean, handlers: RtcHandlers, iceServers: IceServers) {
    this.#handlers = handlers;
    const capture = (connection: RTCPeerConnection, channel: RTCDataChannel): void => {
      this.#connection = connection;
      this.#channel = channel;
    };
    class CapturedConnection extends RTCPeerConnection {
      override createDataChannel(_label: string, init?: RTCDataChannelInit): RTCDataChannel {
        // simple-peer labels only the initiator's end, but `tabring/playwright` must recognize both ends.
        const channel = super.createDataChannel(CHANNEL_NAME, init);
        capture(this, channel);
        return channel;
      }
    }
    // simple-peer calls this with `new`, which yields the object that the function returns.
    function Connection(config: RTCConfiguration): RTCPeerConnection {
      return withAcceptedServers((accepted) => new CapturedConnection(accepted), config, handlers);
    }
    this.#peer = new Peer({
      initiator,
      trickle: true,
      objectMode: true,
      config: { iceServers: iceServers.map((server) => ({ ...server, urls: [server.urls].flat() })) },
      channelName: CHANNEL_NAME,
      channelConfig: { negotiated: true, id: 0 },
      wrtc: {
        RTCPeerConnection: Connection as unknown as typeof RTCPeerConnection,
        RTCSessionDescription,
        RTCIceCandidate,
      },
    });
    // Listen before the first await: an early offer is not repeated.
    this.#peer.on("signal", (data) => this.#onSignal(data));
    this.#peer.on("error", ({ code = "" }: Error & { readonly code?: string }) => {
      this.#reason = REASONS[code] ?? "the negotiation failed";
    });
    this.#peer.on("close", () => this.#onClosed());
    this.#peer.resume();
    if (this.#connection !== undefined) this.#assertAddress(this.#connection);
    const channel = this.#channel;
    if (channel === undefined) return;
    // Otherwise simple-peer wraps each frame and pushes it through its stream.
    channel.onmessage = null;
    // simple-peer polls for a channel that is stuck in "closing", which wakes an idle page. The link notices that too,
    // because its next frame cannot be sent.
    clearInterval(this.#peer._closingInterval);
    channel.bufferedAmountLowThreshold = LOW_WATER_BYTES;
    channel.addEventListener("open", () => this.#onOpen());
    channel.addEventListener("message", (event: MessageEvent<unknown>) => this.#onMessage(event.data));
    channel.addEventListener("bufferedamountlow", () => {
      if (!this.#ended) this.#handlers.drained();
    });
  }

  /**
   * Fails the connection if no ICE candidate is found. Without a network, or if a policy blocks WebRTC, the browser
   * finds none and reports no error.
   */
  #assertAddress(connection: RTCPeerConnection): void {
    let hasAddress = false;
    const check = (): void => (hasAddress ? undefined : this.#fail("this browser found no network address for WebRTC"));
    connection.addEventListener("icecandidate", ({ candidate }) => {
      if (candidate === null) check();
      else hasAddress ||= candidate.candidate !== "";
    });
    // Without a network, Chromium never finishes gathering candidates.
    if (!navigator.onLine) this.#peer.on("signal", () => deadline(pageClock, OFFLINE_MS, check));
  }

  get bufferedBytes(): number {
    return this.#channel?.bufferedAmount ?? 0;
  }

  signal(data: RtcSignal): void {
    if (this.#ended) return;
    try {
      this.#peer.signal(data);
    } catch {
      this.#fail("a signal from the peer was rejected");
    }
  }

  send(frame: Uint8Array): void {
    if (this.#ended) return;
    try {
      this.#peer.send(frame);
    } catch {
      this.#fail("the data channel accepts no more data");
    }
  }

  close(): void {
    if (this.#ended) return;
    this.#ended = true;
    // The channel closes once its buffer is sent, and simple-peer then shuts down too.
    this.#channel?.close();
    setTimeout(() => this.#peer.destroy(), LINGER_MS);
  }

  destroy(): void {
    this.#ended = true;
    this.#peer.destroy();
  }

  #onSignal(data: unknown): void {
    const signal = parseRtcSignal(data);
    // Other signals concern media, which this connection does not have.
    if (signal !== undefined && !this.#ended) this.#handlers.signal(signal);
  }

  #onOpen(): void {
    if (this.#ended || this.#connection === undefined) return;
    const binding = bindingOf(this.#connection);
    if (binding === undefined) this.#fail("the connection's certificates are unavailable");
    else this.#handlers.open(binding);
  }

  #onMessage(data: unknown): void {
    if (this.#ended) return;
    if (data instanceof ArrayBuffer) this.#handlers.frame(new Uint8Array(data));
    else this.#fail("the peer sent text instead of binary data");
  }

  #onClosed(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#handlers.closed(this.#reason);
  }

  #fail(reason: string): void {
    this.#reason = reason;
    // simple-peer emits `close` later, not within this call.
    this.#peer.destroy();
  }
}

/**
 * A single ICE server address that the browser rejects makes the constructor throw, which would also break direct links
 * that need no ICE server. In that case, probe each address separately and connect with the accepted ones.
 */
function withAcceptedServers(
  create: (config: RTCConfiguration) => RTCPeerConnection,
  config: RTCConfiguration,
  handlers: RtcHandlers,
): RTCPeerConnection {
  try {
    return create(config);
  } catch {
    // The probes below find the cause.
  }
  const probe = (iceServers: RTCIceServer[], url?: string): RTCIceServer[] | undefined => {
    try {
      create({ ...config, iceServers }).close();
      return iceServers;
    } catch (error) {
      handlers.refused?.(url, error);
      return undefined;
    }
  };
  if (probe([]) === undefined) throw new TypeError("This browser refuses WebRTC connections.");
  const iceServers = (config.iceServers ?? []).flatMap((server) =>
    [server.urls].flat().flatMap((url) => probe([{ ...server, urls: url }], url) ?? []),
  );
  try {
    return create({ ...config, iceServers });
  } catch (error) {
    // Browsers also limit the number of addresses.
    for (const { urls } of iceServers) handlers.refused?.(String(urls), error);
    return create({ ...config, iceServers: [] });
  }
}

/** Our own messages for simple-peer's error codes, so that a node's log does not depend on the library. */
const REASONS: Readonly<Record<string, string>> = {
  ERR_ICE_CONNECTION_FAILURE: "the other side could not be reached, or the connection was lost",
  ERR_CONNECTION_FAILURE: "the other side could not be reached, or the connection was lost",
  ERR_PC_CONSTRUCTOR: "the browser allows no more connections",
  ERR_DATA_CHANNEL: "the data channel broke",
};

/**
 * `local` is the fingerprint in the local description. `remote` is the hash of the certificate that DTLS received. If
 * the browser does not expose that certificate, `remote` is the sole fingerprint in the remote description, against
 * which DTLS verified the certificate.
 */
function bindingOf(connection: RTCPeerConnection): Binding | undefined {
  const local = fingerprintOf(connection.localDescription?.sdp);
  const remote = remoteCertificateHash(connection) ?? fingerprintOf(connection.remoteDescription?.sdp);
  return local === undefined || remote === undefined ? undefined : { local, remote };
}

function remoteCertificateHash(connection: RTCPeerConnection): Uint8Array | undefined {
  const dtls: RTCDtlsTransport | undefined = connection.sctp?.transport;
  // Firefox does not have this method.
  const certificate = typeof dtls?.getRemoteCertificates === "function" ? dtls.getRemoteCertificates()[0] : undefined;
  return certificate === undefined ? undefined : sha256(new Uint8Array(certificate));
}

/** The SHA-256 fingerprint in a description, if there is exactly one. */
export function fingerprintOf(sdp: string | undefined): Uint8Array | undefined {
  const found = new Set(
    [...(sdp ?? "").matchAll(/^a=fingerprint:sha-256 ([0-9A-Fa-f]{2}(?::[0-9A-Fa-f]{2}){31})\s*$/gm)].map(
      ([, digits]) => (digits ?? "").replaceAll(":", "").toLowerCase(),
    ),
  );
  const [only] = found;
  return found.size === 1 && only !== undefined ? fromHex(only) : undefined;
}
