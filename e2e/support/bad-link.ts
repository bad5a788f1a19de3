/**
 * Slows down or silences all WebSockets and data channels of a tab, without closing them. As in a tunnel, the page gets
 * no event and `navigator.onLine` stays true. Messages keep their order, and those that wait are lost in a reload.
 */

import type { Page } from "@playwright/test";

/** The delay in each direction, in milliseconds. With null, messages wait until the link is set again. */
export interface Link {
  readonly sendMs: number | null;
  readonly receiveMs: number | null;
}

export const HEALTHY: Link = { sendMs: 0, receiveMs: 0 };
export const SILENT: Link = { sendMs: null, receiveMs: null };

declare global {
  interface Window {
    /** The setting also applies after a reload. */
    setLink(link: Link): void;
  }
}

/** Takes effect with the page's next load. */
export async function controlLink(page: Page): Promise<void> {
  await page.addInitScript(install, HEALTHY);
}

export function setLink(page: Page, link: Link): Promise<void> {
  return page.evaluate((given) => window.setLink(given), link);
}

/** Sent to the page as text, so it must not refer to anything outside its own body. */
function install(initial: Link): void {
  let link = (JSON.parse(sessionStorage.getItem("link") ?? "null") as Link | null) ?? initial;
  const queues = { sendMs: [], receiveMs: [] } as Record<keyof Link, { at: number; pass: () => void }[]>;
  const timers: Partial<Record<keyof Link, ReturnType<typeof setTimeout>>> = {};

  const drain = (direction: keyof Link): void => {
    const [queue, delayMs] = [queues[direction], link[direction]];
    clearTimeout(timers[direction]);
    if (delayMs === null) return;
    while (queue.length > 0) {
      const waitMs = queue[0]!.at + delayMs - performance.now();
      if (waitMs > 0) return void (timers[direction] = setTimeout(() => drain(direction), waitMs));
      queue.shift()!.pass();
    }
  };
  const isClear = (direction: keyof Link): boolean => link[direction] === 0 && queues[direction].length === 0;
  const delay = (direction: keyof Link, pass: () => void): void => {
    if (queues[direction].push({ at: performance.now(), pass }) === 1) drain(direction);
  };
  window.setLink = (next) => {
    sessionStorage.setItem("link", JSON.stringify((link = next)));
    drain("sendMs");
    drain("receiveMs");
  };

  /** Must be called before the store adds its own listener. */
  const wrap = (connection: WebSocket | RTCDataChannel): void => {
    const send = connection.send.bind(connection) as (data: unknown) => void;
    const isOpen = (): boolean => connection.readyState === WebSocket.OPEN || connection.readyState === "open";
    connection.send = (data: unknown) => {
      if (isClear("sendMs")) return send(data);
      // The caller may reuse its buffer.
      const copy = data instanceof Uint8Array ? data.slice() : structuredClone(data);
      delay("sendMs", () => void (isOpen() && send(copy)));
    };
    connection.addEventListener("message", (event) => {
      if (!event.isTrusted || isClear("receiveMs")) return;
      event.stopImmediatePropagation();
      const copy = new MessageEvent("message", { data: (event as MessageEvent<unknown>).data });
      delay("receiveMs", () => void (isOpen() && connection.dispatchEvent(copy)));
    });
  };

  globalThis.WebSocket = class extends WebSocket {
    constructor(url: string | URL, protocols?: string | string[]) {
      super(url, protocols);
      wrap(this);
    }
  };
  globalThis.RTCPeerConnection = class extends RTCPeerConnection {
    override createDataChannel(label: string, init?: RTCDataChannelInit): RTCDataChannel {
      const channel = super.createDataChannel(label, init);
      wrap(channel);
      return channel;
    }
  };
}
