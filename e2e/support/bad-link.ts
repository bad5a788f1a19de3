/**
 * Slows down or silences all WebSockets and data channels of a tab, without closing them. As in a tunnel, the page gets
 * no event and `navigator.onLine` stays true. Messages keep their order, and those that wait are lost in a reload.
 */

import type { DrivenPage, ScriptedPage } from "./driven-page.ts";

/** The delay in each direction, in milliseconds. With null, messages wait until the link is set again. */
export interface Link {
  readonly sendMs: number | null;
  readonly receiveMs: number | null;
  /** If true, data channels to other tabs of the same browser profile are not affected, as on a real computer. */
  readonly sparesOwnTabs?: boolean;
  /** If true, WebSockets close at once instead of falling silent, as when the network is switched off. */
  readonly closesSockets?: boolean;
}

type Direction = "sendMs" | "receiveMs";

export const HEALTHY: Link = { sendMs: 0, receiveMs: 0 };
export const SILENT: Link = { sendMs: null, receiveMs: null };

declare global {
  interface Window {
    /** The setting also applies after a reload. */
    setLink(link: Link): void;
  }
}

/** Takes effect with the page's next load. */
export async function controlLink(page: ScriptedPage): Promise<void> {
  await page.addInitScript(`(${String(install)})(${JSON.stringify(HEALTHY)})`);
}

export function setLink(page: DrivenPage, link: Link): Promise<void> {
  return page.evaluate((given) => window.setLink(given), link);
}

/** Sent to the page as text, so it must not refer to anything outside its own body. */
function install(initial: Link): void {
  // Firefox also runs this in a short-lived document without an address, which may not use any storage.
  if (location.href === "") return;
  let link = (JSON.parse(sessionStorage.getItem("link") ?? "null") as Link | null) ?? initial;
  const queues = { sendMs: [], receiveMs: [] } as Record<Direction, { at: number; pass: () => void }[]>;
  const sockets = new Set<WebSocket>();
  const timers: Partial<Record<Direction, ReturnType<typeof setTimeout>>> = {};

  // A hidden tab's timers can be a minute late, which would turn a slow link into a silent one. A worker's are on time.
  let clock: Worker | undefined;
  const drainLater = (direction: Direction, waitMs: number): void => {
    if (!document.hidden) return void (timers[direction] = setTimeout(() => drain(direction), waitMs));
    if (clock === undefined) {
      const script = `const timers = {};
        onmessage = ({ data: [name, ms] }) => {
          clearTimeout(timers[name]);
          timers[name] = setTimeout(() => postMessage(name), ms);
        };`;
      clock = new Worker(URL.createObjectURL(new Blob([script], { type: "text/javascript" })));
      clock.addEventListener("message", ({ data }: MessageEvent<Direction>) => drain(data));
    }
    clock.postMessage([direction, Math.ceil(waitMs)]);
  };
  const drain = (direction: Direction): void => {
    const [queue, delayMs] = [queues[direction], link[direction]];
    clearTimeout(timers[direction]);
    if (delayMs === null) return;
    while (queue.length > 0) {
      const waitMs = queue[0]!.at + delayMs - performance.now();
      if (waitMs > 0) return drainLater(direction, waitMs);
      queue.shift()!.pass();
    }
  };
  const isClear = (direction: Direction): boolean => link[direction] === 0 && queues[direction].length === 0;
  const delay = (direction: Direction, pass: () => void): void => {
    if (queues[direction].push({ at: performance.now(), pass }) === 1) drain(direction);
  };
  window.setLink = (next) => {
    sessionStorage.setItem("link", JSON.stringify((link = next)));
    if (link.closesSockets === true) for (const socket of sockets) socket.close();
    drain("sendMs");
    drain("receiveMs");
  };

  /** Must be called before the store adds its own listener. */
  const wrap = (connection: WebSocket | RTCDataChannel, isToOwnTab = () => false): void => {
    const isSpared = (): boolean => link.sparesOwnTabs === true && isToOwnTab();
    const send = connection.send.bind(connection) as (data: unknown) => void;
    const isOpen = (): boolean => connection.readyState === WebSocket.OPEN || connection.readyState === "open";
    connection.send = (data: unknown) => {
      if (isClear("sendMs") || isSpared()) return send(data);
      // The caller may reuse its buffer.
      const copy = data instanceof Uint8Array ? data.slice() : structuredClone(data);
      delay("sendMs", () => void (isOpen() && send(copy)));
    };
    connection.addEventListener("message", (event) => {
      if (!event.isTrusted || isClear("receiveMs") || isSpared()) return;
      event.stopImmediatePropagation();
      const copy = new MessageEvent("message", { data: (event as MessageEvent<unknown>).data });
      delay("receiveMs", () => void (isOpen() && connection.dispatchEvent(copy)));
    });
  };

  globalThis.WebSocket = class extends WebSocket {
    constructor(url: string | URL, protocols?: string | string[]) {
      super(url, protocols);
      wrap(this);
      sockets.add(this);
      this.addEventListener("close", () => sockets.delete(this));
      if (link.closesSockets === true) this.close();
    }
  };
  // The tabs of a profile recognize each other's connections by the certificates that they announce.
  const [tabs, ownFingerprints] = [new BroadcastChannel("bad-link"), new Set<string>()];
  tabs.addEventListener("message", ({ data }: MessageEvent<string>) => ownFingerprints.add(data));
  const fingerprintOf = (description: RTCSessionDescription | null): string =>
    /^a=fingerprint:.+$/m.exec(description?.sdp ?? "")?.[0] ?? "";
  globalThis.RTCPeerConnection = class extends RTCPeerConnection {
    override createDataChannel(label: string, init?: RTCDataChannelInit): RTCDataChannel {
      const channel = super.createDataChannel(label, init);
      this.addEventListener("icegatheringstatechange", () => {
        if (this.localDescription !== null) tabs.postMessage(fingerprintOf(this.localDescription));
      });
      wrap(channel, () => ownFingerprints.has(fingerprintOf(this.remoteDescription)));
      return channel;
    }
  };
}
