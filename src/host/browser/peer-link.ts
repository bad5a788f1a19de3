/**
 * The whole life of one link to a peer: a {@link LinkRunner} on top of a data channel or relay envelopes. A relayed
 * link may later move to a data channel, which changes its `kind` and nothing else.
 *
 * States: opening (the channel is being set up), greeting (handshake), up, ended. The owner receives `up` and `ended`
 * at most once each, and no callbacks after it has ended the link itself.
 */

import { equalBytes } from "@noble/ciphers/utils.js";
import type { GuestPass } from "../../core/extensions/access/guest-protocol.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import type { TabringError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { LinkProgress } from "../../core/dynamo/protocol/link-progress.ts";
import type { GuestLinks } from "../driver/guest-links.ts";
import { LinkRunner, type TurnFlusher } from "../driver/link-runner.ts";
import type { Clock, LinkInfo } from "../driver/ports.ts";
import { FRAME_BYTES_MAX } from "../wire/frame.ts";
import { NONCE_BYTES, type Role } from "../wire/handshake.ts";
import type { LinkOptions } from "../wire/link.ts";
import { RELAYED_FRAME_BYTES_MAX, type Session } from "../wire/link-payload.ts";
import { CuttableChannel, type Cuts, type WrappedChannel } from "./cuttable-channel.ts";
import { LinkUpgrade, type UpgradeHost } from "./link-upgrade.ts";
import { type Relay, RelayedChannel } from "./relayed-channel.ts";
import type { Binding, RtcConnection, RtcFactory } from "./rtc-connection.ts";
import type { RtcSignal } from "./signal-payload.ts";

/** What all links of one transport share. */
export interface LinkEnvironment extends Pick<LinkOptions, "self" | "cluster" | "secret"> {
  readonly random: (count: number) => Uint8Array;
  readonly clock: Clock;
  readonly flusher: TurnFlusher;
  readonly guests: GuestLinks;
  readonly cuts: Cuts;
  up(link: PeerLink): void;
  /** A relayed link has moved to a data channel. */
  moved(link: PeerLink): void;
  message(link: PeerLink, bytes: Uint8Array): void;
  progressed(link: PeerLink, progress: LinkProgress): void;
  ended(link: PeerLink, reason: string, error: TabringError | undefined): void;
}

export interface PeerLinkOptions {
  readonly kind: LinkInfo["kind"];
  readonly peer: NodeId;
  readonly session: Session;
  readonly role: Role;
}

export class PeerLink {
  kind: LinkInfo["kind"];
  readonly peer: NodeId;
  readonly session: Session;
  readonly #role: Role;
  readonly #environment: LinkEnvironment;
  #channel: CuttableChannel | undefined;
  #connection: RtcConnection | undefined;
  #runner: LinkRunner | undefined;
  #relayed: RelayedChannel | undefined;
  #upgrade: LinkUpgrade | undefined;
  #ended = false;
  #hasReceived = false;
  /** The server's early hello, until the server repeats it in this link's session. */
  #earlyHello: Uint8Array | undefined;
  /** When the link came up, or moved to its data channel. */
  upAtMs = 0;
  /** Set when the link is up, if the peer is a guest. */
  guest: GuestPass | undefined;
  /** Whether the peer is a guest that the node's gate currently admits. */
  isAdmitted = false;

  private constructor(options: PeerLinkOptions, environment: LinkEnvironment) {
    this.kind = options.kind;
    this.peer = options.peer;
    this.session = options.session;
    this.#role = options.role;
    this.#environment = environment;
  }

  /** Creates a link over a data channel. `signal` sends the browser's signals to the peer. Rethrows factory errors. */
  static overRtc(
    options: Omit<PeerLinkOptions, "kind">,
    environment: LinkEnvironment,
    makeConnection: RtcFactory,
    signal: (data: RtcSignal) => void,
  ): PeerLink {
    const link = new PeerLink({ ...options, kind: "webrtc" }, environment);
    const connection = makeConnection(options.role === "initiator", {
      signal,
      open: (binding) => link.#start(binding, FRAME_BYTES_MAX),
      frame: (bytes) => link.receive(bytes),
      drained: () => link.drained(),
      closed: (reason) => link.channelLost(reason),
    });
    link.#connection = connection;
    link.#wrap({
      put: (frame) => connection.send(frame),
      get bufferedBytes() {
        return connection.bufferedBytes;
      },
      close: () => connection.close(),
      closesByMessage: false,
    });
    return link;
  }

  static overRelay(options: PeerLinkOptions, environment: LinkEnvironment, relay: Relay): PeerLink {
    const link = new PeerLink(options, environment);
    link.#relayed = new RelayedChannel(relay, options.session, options.role === "initiator", {
      frame: (bytes) => link.#channel?.receive(bytes),
      moved: () => link.#onMoved(),
      lost: (reason) => link.channelLost(reason),
    });
    link.#wrap(link.#relayed);
    link.#start(undefined, RELAYED_FRAME_BYTES_MAX);
    return link;
  }

  /** Starts to look for a data channel for a relayed link that is up. Both ends must call this. */
  upgrade(host: Pick<UpgradeHost, "connect" | "signal">): void {
    const relayed = this.#relayed;
    if (this.#ended || relayed === undefined) return;
    const found: UpgradeHost["found"] = (connection) => {
      this.#connection = connection;
      relayed.moveTo(connection);
      // DTLS now protects the frames.
      this.#runner?.stopSealing();
      this.drained();
      return {
        frame: (bytes) => relayed.fromConnection(bytes),
        drained: () => this.drained(),
        closed: (reason) => this.channelLost(reason),
      };
    };
    this.#upgrade = new LinkUpgrade({ ...host, clock: this.#environment.clock, found }, this.#role === "initiator");
  }

  /** Handles a signal that the peer sent inside this link. Returns false unless the link is being upgraded. */
  upgradeSignal(session: Session, signal: RtcSignal): boolean {
    this.#upgrade?.onSignal(session, signal);
    return this.#upgrade !== undefined;
  }

  /** Handles a signal from the peer. Applies only to data channels. */
  signal(data: RtcSignal): void {
    if (!this.#ended) this.#connection?.signal(data);
  }

  /** See `RelayPayload`. The hello is ignored unless this link to a server is still waiting for a hello. */
  receiveEarlyHello(frame: Uint8Array): void {
    if (this.kind !== "websocket" || this.#hasReceived) return;
    this.receive(frame);
    this.#earlyHello = frame.slice();
  }

  receive(frame: Uint8Array): void {
    if (this.#ended) return;
    const early = this.#earlyHello;
    this.#earlyHello = undefined;
    this.#hasReceived = true;
    // The hellos differ if the server has used the early one for another link. That is nobody's fault, so no refusal.
    if (early !== undefined) return equalBytes(frame, early) ? undefined : this.channelLost("the hello has changed");
    if (this.#relayed === undefined) this.#channel?.receive(frame);
    else this.#relayed.fromRelay(frame);
  }

  send(bytes: Uint8Array, lane: Lane, stream?: string): boolean {
    return !this.#ended && this.#runner?.send(bytes, lane, stream) === true;
  }

  drained(): void {
    if (!this.#ended) this.#runner?.drained();
  }

  /** The channel failed, or the peer closed it. */
  channelLost(reason: string): void {
    if (!this.#ended) this.#channel?.lost(reason);
  }

  /** Ends the link with a goodbye message. The owner is not notified. */
  close(reason: string): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#runner?.close(reason);
    this.#closeConnection();
  }

  /** Ends the link without a goodbye message. The owner is not notified. */
  abandon(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#runner?.abandon();
    this.#closeConnection();
  }

  /** Like `close`, but does not wait for buffered data, because the page is unloading. */
  destroy(reason: string): void {
    // The node's last messages are still queued.
    if (!this.#ended) this.#runner?.flush();
    this.close(reason);
    this.#connection?.destroy();
  }

  #onMoved(): void {
    if (this.#ended) return;
    this.#runner?.stopOpening();
    this.#upgrade = undefined;
    this.kind = "webrtc";
    this.upAtMs = this.#environment.clock.now();
    this.#environment.moved(this);
  }

  /** Closes a data channel that has no runner yet. If there is a runner, it has already closed the channel. */
  #closeConnection(): void {
    this.#upgrade?.stop();
    if (this.#connection !== undefined) this.#channel?.close();
  }

  #wrap(channel: WrappedChannel): void {
    this.#channel = new CuttableChannel(this.#environment.cuts, this.peer, channel, {
      frame: (bytes) => this.#runner?.receive(bytes),
      lost: (reason) => {
        if (this.#ended) return;
        this.abandon();
        this.#environment.ended(this, reason, undefined);
      },
    });
  }

  #start(binding: Binding | undefined, frameBytesMax: number): void {
    const channel = this.#channel;
    if (this.#ended || channel === undefined) return;
    const { self, cluster, secret, random, clock, flusher, guests } = this.#environment;
    const ends = { self, peer: this.peer, cluster, secret, role: this.#role };
    const options = { ...ends, nonce: random(NONCE_BYTES), binding, frameBytesMax, guests };
    this.#runner = new LinkRunner(options, channel, clock, flusher, {
      up: (_, guest) => {
        this.guest = guest;
        this.upAtMs = clock.now();
        this.#environment.up(this);
      },
      message: (bytes) => this.#environment.message(this, bytes),
      progressed: (progress) => this.#environment.progressed(this, progress),
      closed: (reason, error) => {
        this.#ended = true;
        this.#upgrade?.stop();
        this.#environment.ended(this, reason, error);
      },
    });
  }
}
