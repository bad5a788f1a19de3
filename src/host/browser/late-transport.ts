/**
 * A page's transport, which loads the code for links and servers lazily: immediately if a server is configured,
 * otherwise when another tab appears. A tab that stays alone loads the code after 5 s anyway, because the network or
 * the chunk may be unavailable by the time of its first link.
 *
 * States, in order: waiting, loading (retried every 5 s after a failure), loaded, closed. Until the code has loaded,
 * the node runs without links.
 */

import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { onDemand } from "../driver/on-demand.ts";
import type { Transport, TransportHandlers } from "../driver/ports.ts";
import type { Cut } from "./cuttable-channel.ts";
import { EarlySocket, openEarly } from "./early-sockets.ts";
import { mayBeMember } from "./light-ids.ts";
import { SAME_BROWSER } from "./signaling.ts";
import type { SameBrowserRoom } from "./same-browser-room.ts";
import { serverMemory } from "./server-memory.ts";
import { preloadWebRtc } from "./simple-peer.ts";
import type { WebRtcTransport, WebRtcTransportOptions } from "./webrtc-transport.ts";

const LOAD_MS = 5_000;

const roomCode = onDemand("tabs without a server", () => import("./same-browser-room.ts"));
const linkCode = onDemand("links", () => import("./webrtc-transport.ts"));

/**
 * Starts to load the code for links and to connect to the servers, before the node's id is known. Returns functions
 * that close the sockets which no transport has adopted.
 */
export function preconnect(cluster: string, seeds: readonly string[], isMember: boolean): (() => void)[] {
  if (seeds.includes(SAME_BROWSER)) roomCode().catch(() => {});
  if (seeds.length === 0 || seeds.includes(SAME_BROWSER)) return [];
  // The transport's `open` reports any failure.
  const links = linkCode().catch(() => {});
  // A member loads WebRTC while it opens its disk. An earlier request would delay its own code, because a browser opens
  // only six HTTP/1.1 connections, and the role's chunks use them all.
  if (isMember) void links.then(preloadWebRtc);
  // A client starts with a single server; see `server-choice.ts`.
  return (isMember ? seeds : [serverMemory(cluster, seeds).read()?.home ?? seeds[0]!]).map(openEarly);
}

export class LateTransport implements Transport {
  readonly borrowsBytes = true;
  readonly #options: WebRtcTransportOptions;
  readonly #code: typeof linkCode;
  #room: SameBrowserRoom | undefined;
  #handlers: TransportHandlers | undefined;
  #real: WebRtcTransport | undefined;
  #loading: Promise<void> | undefined;
  loadError: Error | undefined;
  #stopTimer: () => void = () => {};
  readonly #wanted = new Set<NodeId>();
  #cut: Cut = "none";
  #serverCut = false;

  /** Tests pass their own `code`. */
  constructor(options: WebRtcTransportOptions, code = linkCode) {
    this.#options = options;
    this.#code = code;
  }

  async open(handlers: TransportHandlers): Promise<void> {
    const { seeds, clock } = this.#options;
    if (seeds.length === 0) return;
    this.#handlers = handlers;
    if (seeds.includes(SAME_BROWSER)) {
      const code = await roomCode();
      if (this.#handlers !== handlers) return;
      this.#room = new code.SameBrowserRoom(this.#options);
      this.#loadLater();
      return this.#room.enterEarly(() => void this.#load());
    }
    // A node that may bootstrap the cluster gives its server only a few seconds to answer. Wait here, so that loading
    // does not use up that time.
    let cancel = (): void => {};
    await Promise.race([this.#load(), new Promise<void>((resolve) => (cancel = clock.after(LOAD_MS, resolve)))]);
    cancel();
  }

  connect(peer: NodeId, ifPresent = false): void {
    if (this.#real !== undefined) this.#real.connect(peer, ifPresent);
    else if (!ifPresent) this.#wanted.add(peer);
  }

  disconnect(peer: NodeId): void {
    this.#wanted.delete(peer);
    this.#real?.disconnect(peer);
  }

  setAdmitted(guest: NodeId, isAdmitted: boolean): void {
    this.#real?.setAdmitted(guest, isAdmitted);
  }

  send(peer: NodeId, bytes: Uint8Array, lane: Lane, stream?: string): void {
    this.#real?.send(peer, bytes, lane, stream);
  }

  /** Does everything before the first await, so that it works in `pagehide`. */
  async close(): Promise<void> {
    this.#handlers = undefined;
    this.#stopTimer();
    await (this.#real ?? this.#room)?.close();
  }

  linkOf(peer: NodeId): ReturnType<WebRtcTransport["linkOf"]> {
    return this.#real?.linkOf(peer);
  }

  get servers(): Transport["servers"] {
    return this.#real?.servers;
  }

  get seedState(): WebRtcTransport["seedState"] {
    if (this.#options.seeds.includes(SAME_BROWSER)) return SAME_BROWSER;
    return this.#real?.seedState ?? (this.#options.seeds.length === 0 ? "none" : "connecting");
  }

  get relayedPeers(): number {
    return this.#real?.relayedPeers ?? 0;
  }

  get serverRefusal(): Error | undefined {
    return this.#real?.serverRefusal;
  }

  get isDialing(): boolean {
    return this.#real?.isDialing ?? this.loadError === undefined;
  }

  get permissionAdvice(): string | undefined {
    return this.#real?.permissionAdvice;
  }

  get visits(): WebRtcTransport["visits"] {
    return this.#real?.visits ?? (this.seedState === "connecting" ? "unknown" : undefined);
  }

  get mailbox(): WebRtcTransport["mailbox"] {
    return this.#real?.mailbox;
  }

  get rtcRefusal(): string | undefined {
    return this.#real?.rtcRefusal;
  }

  get seedNode(): NodeId | undefined {
    return this.#real?.seedNode;
  }

  get present(): readonly NodeId[] {
    return this.#real?.present ?? [];
  }

  setCut(cut: Cut): void {
    this.#cut = cut;
    this.#real?.setCut(cut);
  }

  setServerCut(cut: boolean): void {
    this.#serverCut = cut;
    this.#real?.setServerCut(cut);
  }

  #loadLater(): void {
    this.#stopTimer = this.#options.clock.after(LOAD_MS, () => void this.#load());
  }

  #load(): Promise<void> {
    this.#stopTimer();
    // A client of a server may never meet a tab, so its first connection loads simple-peer.
    if (this.#room !== undefined || mayBeMember(this.#options.self)) preloadWebRtc();
    return (this.#loading ??= this.#code().then(
      (code) => this.#begin(code.WebRtcTransport),
      (error: unknown) => {
        if (this.#handlers === undefined) return;
        this.#loading = undefined;
        this.#loadLater();
        if (this.loadError !== undefined) return;
        this.loadError = error as Error;
        this.#handlers.refused(this.loadError, undefined);
      },
    ));
  }

  #begin(Real: typeof WebRtcTransport): void {
    if (this.#handlers === undefined) return;
    const real = (this.#real = new Real({
      socket: EarlySocket,
      memory: serverMemory(this.#options.cluster, this.#options.seeds),
      ...this.#options,
      ...(this.#room && { signaling: this.#room }),
    }));
    this.loadError = undefined;
    this.#handlers.seedChanged?.();
    real.setCut(this.#cut);
    void real.open(this.#handlers);
    real.setServerCut(this.#serverCut);
    for (const peer of this.#wanted) real.connect(peer);
  }
}
