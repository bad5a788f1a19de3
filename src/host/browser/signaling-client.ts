/**
 * The WebSocket client for the signaling server. It joins the cluster's room, reports the room's members, and carries
 * signals and relay envelopes.
 *
 * States: connecting (up to 5 s for each step), joined, waiting to retry (250 ms, doubling up to 10 s, with 50%
 * jitter either way), suspended (no socket until `restart`, to simulate a server outage), closed.
 *
 * A socket that died while the device slept still looks open, and a page cannot see the server's pings. So after 25 s
 * without a message the client sends a probe, and replaces the socket if nothing comes back.
 *
 * Nothing is queued while the room is not joined: the send returns false, and the caller tries another path.
 */

import { unreachable } from "../../base/assert.ts";
import { toHex } from "../../base/bytes.ts";
import { ProtocolVersionError, TabringError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock, DialMailbox } from "../driver/ports.ts";
import { checkIceServers } from "../wire/ice-list.ts";
import { joinMessage } from "../wire/join-ticket.ts";
import { KnownVisits, type Visits } from "../wire/known-visits.ts";
import { ANSWER_MS_MAX, LOW_WATER_BYTES } from "../wire/link.ts";
import {
  decodeRelay,
  encodeRelay,
  formatMessage,
  parseServerMessage,
  type ClientMessage,
  SIGNALING_PROTOCOL,
} from "../wire/signaling.ts";
import { LocalNetworkPermission } from "./local-network.ts";
import { mailboxAt } from "./mailbox-socket.ts";
import { deadline } from "./page-clock.ts";
import { type Signaling, SignalingError, type SignalingHandlers } from "./signaling.ts";
import type { SocketConstructor, SocketLike } from "./socket-like.ts";

export interface SignalingClientOptions {
  readonly self: NodeId;
  readonly cluster: string;
  /** Undefined for a guest. */
  readonly secret?: Uint8Array | undefined;
  /** The key of this node's ticket; see `join-ticket.ts`. A random key is generated if it is omitted. */
  readonly nodeKey?: string | undefined;
  /** Returns unpredictable bytes, as `crypto.getRandomValues` does. */
  readonly random: (count: number) => Uint8Array;
  readonly clock: Clock;
  /** Defaults to the browser's `WebSocket`. */
  readonly socket?: SocketConstructor;
}

const JOIN_WITHIN_MS = 5_000;
/** Every third attempt in a row that times out gets this long, in case the line is very slow rather than dead. */
const JOIN_SLOWLY_WITHIN_MS = 15_000;
/** A load balancer may pick the frozen server again, so the first attempts get this long beyond the usual time. */
const OPEN_BALANCED_WITHIN_MS = 2_000;
/** Above the beat of an idle link, and below the 30 s after which some load balancers close an idle connection. */
const QUIET_MS = 25_000;
const ANSWER_MS = 10_000;
/** How long the server has to answer after `wake`. */
const WAKE_MS = 3_000;
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 10_000;
/** A WebSocket has no event for a drained buffer, so the client polls at this interval while a sender is waiting. */
const BUFFER_POLL_MS = 20;
/** The client refuses to send while more than this is buffered. Links apply back-pressure long before. */
const BUFFERED_BYTES_MAX = 16 * 1_048_576;

export function nodeKeyOf({ nodeKey, random }: SignalingClientOptions): string {
  return nodeKey ?? toHex(random(16));
}

export class SignalingClient implements Signaling {
  readonly place = "server";
  readonly #options: SignalingClientOptions;
  readonly #address: string;
  readonly #nodeKey: string;
  readonly #visits = new KnownVisits(() => this.#options.clock.now());
  refusal: TabringError | undefined;
  /** Set while the server that has announced a mailbox is connected. */
  mailbox: DialMailbox | undefined;
  /** Whether the address may lead to another server each time. */
  isBalanced = false;
  /** How long the last socket took to open. */
  #openedInMs = 0;
  /** The error that the current socket received last, unless another message followed. */
  #lastError: TabringError | undefined;
  #handlers: SignalingHandlers | undefined;
  #socket: SocketLike | undefined;
  #isOpen = false;
  #joined = false;
  #retryMs = RETRY_MS_MIN;
  #stopTimer: () => void = () => {};
  #isPolling = false;
  #isWaiting = false;
  #hasReceived = false;
  #heardAt = 0;
  /** How many attempts have timed out since the room was last joined. */
  #timeouts = 0;
  /** How the last attempt failed, unless a socket has opened since. */
  #failure: "failed" | "unanswered" | undefined;
  #permission: LocalNetworkPermission | undefined;

  constructor(address: string, options: SignalingClientOptions) {
    this.#address = address;
    this.#options = options;
    this.#nodeKey = nodeKeyOf(options);
  }

  get bufferedBytes(): number {
    const bytes = this.#socket?.bufferedAmount ?? 0;
    if (bytes > LOW_WATER_BYTES) this.#pollBuffer();
    return bytes;
  }

  get visits(): Visits | "unknown" {
    return this.#visits.current;
  }

  get isDialing(): boolean {
    return !this.#joined && this.#failure !== "failed" && this.refusal === undefined;
  }

  get permissionAdvice(): string | undefined {
    return this.#failure && this.#permission?.advice(this.#failure === "unanswered");
  }

  start(handlers: SignalingHandlers): void {
    this.#handlers = handlers;
    this.#connect();
  }

  signal(to: NodeId, session: string, payload: string): boolean {
    return this.#send({ type: "signal", to, session, payload });
  }

  relay(to: NodeId, payload: Uint8Array): boolean {
    return this.#joined && this.#put(encodeRelay(to, payload));
  }

  restart(): void {
    if (this.#handlers === undefined) return;
    this.#leave();
    this.#retryMs = RETRY_MS_MIN;
    this.#connect();
  }

  /** For a link that went silent. Other links share the socket, so it stays if it has carried anything meanwhile. */
  restartIfSilent(): void {
    if (this.#options.clock.now() - this.#heardAt >= ANSWER_MS_MAX) this.restart();
    else this.wake();
  }

  wake(): void {
    if (this.#joined) this.#probe(WAKE_MS);
    else if (this.#isWaiting) this.restart();
  }

  suspend(): void {
    if (this.#handlers !== undefined) this.#leave();
  }

  close(): void {
    if (this.#handlers === undefined) return;
    this.#send({ type: "leave" });
    this.#leave();
    this.#permission?.close();
    this.#handlers = undefined;
  }

  #connect(): void {
    const { socket: Socket = WebSocket } = this.#options;
    const address = this.#address;
    this.#isWaiting = false;
    let socket: SocketLike;
    try {
      socket = new Socket(address);
    } catch {
      this.#handlers?.refused(new SignalingError("bad-address", `${address} is not a WebSocket address.`));
      this.#retryMs = RETRY_MS_MAX;
      this.#retry();
      return;
    }
    this.#socket = socket;
    socket.binaryType = "arraybuffer";
    const isCurrent = (): boolean => this.#socket === socket;
    const dialledAt = this.#options.clock.now();
    socket.addEventListener("open", () => {
      if (!isCurrent()) return;
      this.#isOpen = true;
      this.#failure = undefined;
      this.#openedInMs = this.#options.clock.now() - dialledAt;
      const { self, cluster, secret } = this.#options;
      this.#awaitJoining();
      this.#put(formatMessage(joinMessage(cluster, self, this.#nodeKey, secret)));
    });
    socket.addEventListener("message", ({ data }) => {
      if (isCurrent()) this.#onMessage(data);
    });
    socket.addEventListener("close", () => {
      if (isCurrent()) this.#lost();
    });
    // A failed socket also emits `close`. This listener only keeps the error from being reported as unhandled.
    socket.addEventListener("error", () => {});
    const isHurried = this.isBalanced && this.#timeouts < 4;
    this.#awaitJoining(
      isHurried ? Math.min(JOIN_WITHIN_MS, OPEN_BALANCED_WITHIN_MS + 2 * this.#openedInMs) : undefined,
    );
  }

  #awaitJoining(withinMs = this.#timeouts % 3 === 2 ? JOIN_SLOWLY_WITHIN_MS : JOIN_WITHIN_MS): void {
    this.#stopTimer();
    this.#stopTimer = deadline(this.#options.clock, withinMs, () => {
      this.#timeouts++;
      // The attempt has waited already. A backoff on top of that would delay the return from a tunnel.
      if (this.#lastError === undefined) this.#retryMs = RETRY_MS_MIN;
      this.#lost("unanswered");
    });
  }

  /** Calls `silent` unless a message arrives in time. */
  #listen(withinMs = QUIET_MS, silent = (): void => this.#probe(ANSWER_MS)): void {
    const { clock } = this.#options;
    this.#hasReceived = false;
    this.#stopTimer();
    this.#stopTimer = deadline(clock, withinMs, () => {
      if (this.#hasReceived) this.#listen(Math.max(0, this.#heardAt + QUIET_MS - clock.now()));
      else silent();
    });
  }

  #probe(withinMs: number): void {
    this.#listen(withinMs, () => this.#lost());
    this.#send({ type: "probe" });
  }

  #onMessage(data: unknown): void {
    this.#hasReceived = true;
    this.#heardAt = this.#options.clock.now();
    this.#visits.onHeard();
    try {
      if (typeof data === "string") this.#onText(data);
      else if (data instanceof ArrayBuffer) {
        const { node, bytes } = decodeRelay(new Uint8Array(data));
        this.#handlers?.relay(node, bytes);
      }
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      this.#retryMs = RETRY_MS_MAX;
      this.#handlers?.refused(error);
      this.#lost();
    }
  }

  #onText(text: string): void {
    const message = parseServerMessage(text);
    this.refusal = this.#lastError = undefined;
    switch (message.type) {
      case "joined":
        this.#listen();
        this.#joined = true;
        this.#timeouts = 0;
        this.#retryMs = RETRY_MS_MIN;
        return this.#handlers?.joined(message.members, message.seed ?? undefined);
      case "present":
        return this.#handlers?.present(message.node);
      case "absent":
        return this.#handlers?.absent(message.node);
      case "visits":
        this.#visits.onNews(message);
        return this.#handlers?.advised?.();
      case "signal":
        return this.#handlers?.signal(message.from, message.session, message.payload);
      case "undeliverable":
        return this.#handlers?.undeliverable(message.to, message.session);
      case "probe-reply":
        return;
      case "mailbox":
        this.mailbox = mailboxAt(this.#address, this.#options.socket ?? WebSocket);
        return;
      case "ice-servers": {
        const list = checkIceServers(message.iceServers);
        return typeof list === "object" ? this.#handlers?.offered?.(list) : undefined;
      }
      case "other-protocol":
        return this.#onRefused(new ProtocolVersionError(SIGNALING_PROTOCOL, message.protocol, "server"));
      case "error":
        if (message.code !== "protocol-version")
          return this.#onRefused(new SignalingError(message.code, message.message));
        return this.#onRefused(new ProtocolVersionError(SIGNALING_PROTOCOL, undefined, "server"));
      default:
        return unreachable(message);
    }
  }

  #onRefused(error: TabringError): void {
    // Use the longest backoff if this node was refused, or was replaced by its own newer connection.
    this.#retryMs = RETRY_MS_MAX;
    this.refusal = this.#lastError = error;
    this.#handlers?.refused(error);
  }

  #send(message: ClientMessage): boolean {
    return this.#joined && this.#put(formatMessage(message));
  }

  #put(data: string | Uint8Array): boolean {
    const socket = this.#socket;
    if (socket === undefined || socket.bufferedAmount > BUFFERED_BYTES_MAX) return false;
    try {
      // `send` rejects views of a SharedArrayBuffer, but these buffers are never shared.
      socket.send(data as string | Uint8Array<ArrayBuffer>);
      return true;
    } catch {
      return false;
    }
  }

  /** Drops a dead or unusable connection and schedules a retry. */
  #lost(failure: "failed" | "unanswered" = "failed"): void {
    if (!this.#isOpen) this.#onUnopened(failure);
    this.#leave();
    this.#retry();
  }

  #onUnopened(failure: "failed" | "unanswered"): void {
    const before = this.permissionAdvice;
    this.#failure = failure;
    this.#permission ??= new LocalNetworkPermission(this.#address, (isGranted) => {
      // A socket that waits for the browser's question goes on waiting if the user answers in the site's settings.
      if (isGranted && (this.#isWaiting || (this.#socket !== undefined && !this.#isOpen))) this.restart();
      this.#handlers?.advised?.();
    });
    if (this.permissionAdvice !== before) this.#handlers?.advised?.();
  }

  #leave(): void {
    this.#stopTimer();
    const socket = this.#socket;
    const wasJoined = this.#joined;
    // A refusal is reported until a later attempt ends differently.
    if (socket !== undefined) this.refusal = this.#lastError;
    this.#lastError = undefined;
    this.#socket = this.mailbox = undefined;
    this.#isOpen = this.#joined = false;
    this.#isWaiting = false;
    this.#visits.onLost();
    try {
      socket?.close();
    } catch {
      // The socket was closing already.
    }
    if (wasJoined) this.#handlers?.down();
  }

  #retry(): void {
    if (this.#handlers === undefined) return;
    this.#isWaiting = true;
    // The clients of a restarted server must not return in waves.
    const [chance = 0] = new Int8Array(this.#options.random(1));
    this.#stopTimer();
    this.#stopTimer = this.#options.clock.after(this.#retryMs * (1 + chance / 256), () => this.#connect());
    this.#retryMs = Math.min(RETRY_MS_MAX, 2 * this.#retryMs);
    this.#handlers.failed?.();
  }

  #pollBuffer(): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    this.#options.clock.after(BUFFER_POLL_MS, () => {
      this.#isPolling = false;
      if (this.#socket === undefined || this.#handlers === undefined) return;
      if (this.#socket.bufferedAmount > LOW_WATER_BYTES) this.#pollBuffer();
      else this.#handlers.drained();
    });
  }
}
