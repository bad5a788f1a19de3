/**
 * A signaling room without a server: tabs of one browser exchange signals over a BroadcastChannel. Links begin relayed
 * over additional channels, with the same proof of the secret and sealed frames, and move to WebRTC as usual.
 *
 * Each tab in the room holds a Web Lock named after its node. A new tab finds the others by querying the locks, and
 * announces itself with `here`. Each tab also requests every other tab's lock, which is granted when that tab goes
 * away. This detects departures without timers, which a hidden tab would delay.
 *
 * States: entering, joined, waiting (10 s, if the room was full or the browser refused a lock), suspended, closed.
 * Limits: ROOM_MEMBERS_MAX tabs. Each tab, and all new tabs together, may send 20 signals per second after a burst of
 * 200.
 */

import { unreachable } from "../../base/assert.ts";
import { TokenBucket } from "../../base/token-bucket.ts";
import { ProtocolVersionError, TabringError } from "../../base/errors.ts";
import { isNodeId, type NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import {
  formatJson,
  parseRoomMessage,
  RELAY_BYTES_MAX,
  ROOM_MEMBERS_MAX,
  type RoomMessage,
  SIGNALING_PROTOCOL,
} from "../wire/room-messages.ts";
import { missingHere } from "./page-checks.ts";
import type { SignalingClientOptions } from "./signaling-client.ts";
import { type Signaling, SignalingError, type SignalingHandlers, roomLockName } from "./signaling.ts";

const RETRY_MS = 10_000;
const PER_SECOND = 20;
const BURST = 200;

export interface RoomChannel {
  onmessage: ((event: MessageEvent<unknown>) => void) | null;
  postMessage(message: unknown): void;
  close(): void;
}

export interface SameBrowserRoomOptions extends Pick<SignalingClientOptions, "self" | "cluster" | "clock"> {
  /** Defaults to `navigator.locks`. */
  readonly locks?: Pick<LockManager, "request" | "query">;
  readonly makeChannel?: (name: string) => RoomChannel;
}

interface OtherTab {
  readonly signals: TokenBucket;
  /** A private channel for frames relayed between these two tabs, so that other tabs need not read them. */
  readonly channel: RoomChannel;
  /** True once the other tab has relayed something to this one, which shows that it has `channel` open. */
  listens: boolean;
}

/** The state of one visit to the room. Its lock requests are aborted when the visit ends. */
interface Stay {
  readonly channel: RoomChannel;
  readonly ended: AbortController;
  readonly others: Map<NodeId, OtherTab>;
  readonly newcomers: TokenBucket;
  readonly waiting: ((handlers: SignalingHandlers) => void)[];
  joined: boolean;
  hasReportedInvalid: boolean;
}

export class SameBrowserRoom implements Signaling {
  readonly place = "same-browser";
  /** A BroadcastChannel does not report its buffer size. The links' credit windows keep the buffer bounded. */
  readonly bufferedBytes = 0;
  readonly #options: SameBrowserRoomOptions;
  readonly #locks: Pick<LockManager, "request" | "query">;
  #handlers: SignalingHandlers | undefined;
  #needed: (() => void) | undefined;
  #stay: Stay | undefined;
  #stopTimer: () => void = () => {};

  /** Throws an `InsecureContextError` if the browser has no Web Locks. */
  constructor(options: SameBrowserRoomOptions) {
    this.#options = options;
    // The DOM types declare Web Locks as always present, but insecure origins lack them.
    const page = globalThis as { navigator?: { locks?: LockManager } };
    const locks = options.locks ?? page.navigator?.locks;
    if (locks === undefined) throw missingHere("Web Locks");
    this.#locks = locks;
  }

  /**
   * Enters the room before handlers exist, and calls `needed` when another tab appears. Queues messages until `start`.
   */
  enterEarly(needed: () => void): void {
    this.#needed = needed;
    this.#enter();
  }

  start(handlers: SignalingHandlers): void {
    this.#handlers = handlers;
    this.#needed = undefined;
    const stay = this.#stay;
    if (stay === undefined) return this.restart();
    if (stay.joined) handlers.joined([...stay.others.keys()], undefined);
    for (const deliver of stay.waiting.splice(0)) deliver(handlers);
  }

  signal(to: NodeId, session: string, payload: string): boolean {
    const stay = this.#stay;
    if (stay?.joined !== true || !stay.others.has(to)) return false;
    return this.#broadcast(stay, { type: "signal", from: this.#options.self, to, session, payload });
  }

  relay(to: NodeId, payload: Uint8Array): boolean {
    const stay = this.#stay;
    const other = stay?.others.get(to);
    if (stay === undefined || other === undefined) return false;
    // Copy the payload, because posting a view would clone its whole underlying buffer.
    (other.listens ? other.channel : stay.channel).postMessage([this.#options.self, to, payload.slice()]);
    return true;
  }

  restart(): void {
    if (this.#handlers === undefined) return;
    this.#leave();
    this.#enter();
  }

  suspend(): void {
    this.#leave();
  }

  close(): void {
    this.#leave();
    this.#handlers = undefined;
  }

  #enter(): void {
    const { self, cluster, clock } = this.#options;
    // Start listening before this tab becomes visible to others, so that it notices tabs that enter meanwhile.
    const stay: Stay = {
      channel: this.#listen(`tabring-room-${cluster}`, (data) =>
        Array.isArray(data) ? this.#onRelay(stay, data) : this.#onMessage(stay, data),
      ),
      ended: new AbortController(),
      others: new Map(),
      newcomers: new TokenBucket(PER_SECOND, BURST, clock.now()),
      waiting: [],
      joined: false,
      hasReportedInvalid: false,
    };
    this.#stay = stay;
    const { signal } = stay.ended;
    const inRoom = this.#locks.request(this.#lockOf(self), { signal }, async () => {
      const { held = [] } = await this.#locks.query();
      if (signal.aborted) return;
      this.#join(
        stay,
        held.flatMap(({ name = "" }) => this.#nodeOf(name) ?? []),
      );
      await endOf(signal);
    });
    inRoom.catch(() => {
      if (!signal.aborted) this.#tryLater();
    });
  }

  #join(stay: Stay, present: readonly NodeId[]): void {
    const { self } = this.#options;
    if (present.filter((node) => node !== self).length >= ROOM_MEMBERS_MAX) {
      const message =
        `${ROOM_MEMBERS_MAX} tabs of this cluster are open in this browser, which is the limit. ` +
        "Close one of them.";
      this.#handlers?.refused(new SignalingError("room-full", message, "This browser's signaling room"));
      this.#tryLater();
      return;
    }
    for (const node of present) this.#meet(stay, node);
    stay.joined = true;
    this.#broadcast(stay, { type: "here", protocol: SIGNALING_PROTOCOL, node: self });
    this.#handlers?.joined([...stay.others.keys()], undefined);
  }

  /** Adds a node to the room until its lock is released. */
  #meet(stay: Stay, node: NodeId): void {
    const { others, ended } = stay;
    const { self, cluster, clock } = this.#options;
    if (node === self || others.has(node) || others.size >= ROOM_MEMBERS_MAX) return;
    const pair = [self, node].sort().join("/");
    const channel = this.#listen(`tabring-relay/${cluster}/${pair}`, (data) => this.#onRelay(stay, data));
    others.set(node, { signals: new TokenBucket(PER_SECOND, BURST, clock.now()), channel, listens: false });
    this.#needed?.();
    if (stay.joined) this.#handlers?.present(node);
    const gone = this.#locks.request(this.#lockOf(node), { mode: "shared", signal: ended.signal }, () => {
      channel.close();
      if (!others.delete(node) || !stay.joined || ended.signal.aborted) return;
      this.#handlers?.absent(node);
    });
    // Either this visit has ended or the browser refused the lock. In the latter case the departure goes unnoticed
    // here, but a link to the node fails by itself.
    gone.catch(() => {});
  }

  #onMessage(stay: Stay, data: unknown): void {
    let message: RoomMessage;
    try {
      message = parseRoomMessage(typeof data === "string" ? data : "");
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      if (error instanceof ProtocolVersionError) return this.#onOtherProtocol(stay, error);
      if (!stay.hasReportedInvalid) this.#handlers?.refused(error);
      stay.hasReportedInvalid = true;
      return;
    }
    const now = this.#options.clock.now();
    switch (message.type) {
      case "here":
        if (stay.newcomers.tryTake(1, now)) this.#meet(stay, message.node);
        return;
      case "signal": {
        const { from, to, session, payload } = message;
        if (to !== this.#options.self || !stay.joined) return;
        // The sender may be unknown because its `here` was rate-limited or the room was full.
        if (!stay.others.has(from) && stay.newcomers.tryTake(1, now)) this.#meet(stay, from);
        if (stay.others.get(from)?.signals.tryTake(1, now) === true)
          this.#deliver(stay, (handlers) => handlers.signal(from, session, payload));
        return;
      }
      default:
        unreachable(message);
    }
  }

  #onOtherProtocol(stay: Stay, error: ProtocolVersionError): void {
    const { self, clock } = this.#options;
    if (!stay.newcomers.tryTake(1, clock.now())) return;
    this.#deliver(stay, (handlers) => handlers.refused(error));
    this.#needed?.();
    // The older tab has missed this tab's greeting. Only the newer one answers, so the exchange ends.
    if (error.newer === undefined && stay.joined)
      this.#broadcast(stay, { type: "here", protocol: SIGNALING_PROTOCOL, node: self });
  }

  #onRelay(stay: Stay, data: unknown): void {
    const [from, to, payload] = Array.isArray(data) ? (data as unknown[]) : [];
    if (to !== this.#options.self || typeof from !== "string" || !isNodeId(from)) return;
    if (!(payload instanceof Uint8Array) || payload.length > RELAY_BYTES_MAX) return;
    // The sender may be unknown because its `here` was rate-limited.
    if (!stay.others.has(from) && stay.newcomers.tryTake(1, this.#options.clock.now())) this.#meet(stay, from);
    const other = stay.others.get(from);
    if (other === undefined) return;
    other.listens = true;
    this.#deliver(stay, (handlers) => handlers.relay(from, payload));
  }

  #listen(name: string, onData: (data: unknown) => void): RoomChannel {
    const channel: RoomChannel = this.#options.makeChannel?.(name) ?? new BroadcastChannel(name);
    channel.onmessage = ({ data }) => onData(data);
    return channel;
  }

  #deliver({ waiting }: Stay, deliver: Stay["waiting"][number]): void {
    if (this.#handlers !== undefined) deliver(this.#handlers);
    else if (waiting.push(deliver) > BURST) waiting.shift();
  }

  #broadcast({ channel }: Stay, message: RoomMessage): boolean {
    channel.postMessage(formatJson(message));
    return true;
  }

  #tryLater(): void {
    this.#leave();
    this.#stopTimer = this.#options.clock.after(RETRY_MS, () => this.#enter());
  }

  #leave(): void {
    this.#stopTimer();
    const stay = this.#stay;
    this.#stay = undefined;
    if (stay === undefined) return;
    stay.ended.abort();
    stay.channel.onmessage = null;
    for (const { channel } of [stay, ...stay.others.values()]) channel.close();
    if (stay.joined) this.#handlers?.down();
  }

  #lockOf(node: string): string {
    return roomLockName(this.#options.cluster, node);
  }

  #nodeOf(lock: string): NodeId | undefined {
    const start = this.#lockOf("");
    const node = lock.startsWith(start) ? lock.slice(start.length) : "";
    return isNodeId(node) ? node : undefined;
  }
}

function endOf(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}
