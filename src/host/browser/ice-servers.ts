/**
 * Supplies STUN and TURN servers to each new WebRTC connection: the page's own list if it has one, otherwise the list
 * from a server. A connection waits up to WAIT_MS for a pending list, then falls back to the previous one. An address
 * that the browser rejects is reported once and skipped until the list's addresses change.
 */

import { RtcRefusedError } from "../../base/errors.ts";
import { InvalidArgumentError } from "../driver/arguments.ts";
import type { Clock } from "../driver/ports.ts";
import { ICE_SERVERS_WANTED, checkIceServers } from "../wire/ice-list.ts";
import type { IceServer } from "../wire/signaling-news.ts";
import type { RtcConnection, RtcHandlers } from "./rtc-connection.ts";
import type { RtcSignal } from "./signal-payload.ts";

/** Must be shorter than the time a peer waits for an answer to its offer. */
const WAIT_MS = 2_000;
const EARLY_SIGNALS_MAX = 64;

export type IceFactory = (initiator: boolean, handlers: RtcHandlers, iceServers: readonly IceServer[]) => RtcConnection;

export interface IceOptions {
  readonly own: readonly IceServer[] | (() => unknown) | undefined;
  readonly clock: Clock;
  readonly make: IceFactory;
  /** Called when the page's `iceServers` function fails, or the browser rejects an address or WebRTC as a whole. */
  readonly failed: (error: Error) => void;
}

export class IceConnections {
  readonly #options: IceOptions;
  #list: readonly IceServer[];
  #hasServerList = false;
  /** Whether the list in use is from a server of this cluster. */
  #isHandedOut = false;
  /** Error messages by rejected address in the current list. The key `undefined` means WebRTC as a whole. */
  readonly #refused = new Map<string | undefined, string>();
  /** Callbacks that start the connections waiting for a list. */
  readonly #waiting = new Set<() => void>();

  constructor(options: IceOptions) {
    this.#options = options;
    this.#list = typeof options.own === "object" ? options.own : [];
  }

  get refusal(): string | undefined {
    return [...this.#refused.values()][0];
  }

  /** Called when a server sends its list. An empty list does not replace another server's list. */
  handedOut(list: readonly IceServer[]): void {
    if (this.#options.own !== undefined) return;
    this.#hasServerList = true;
    this.#isHandedOut ||= list.length > 0;
    if (list.length > 0) this.#use(list);
    for (const start of this.#waiting) start();
  }

  /** Called with the list of a server that only does signaling for this cluster. Any other list takes precedence. */
  offered(list: readonly IceServer[]): void {
    if (this.#options.own === undefined && !this.#isHandedOut) this.#use(list);
  }

  /**
   * `meetsServer` is true if a link to a server's node is up or being set up. Rethrows synchronous errors of `make`.
   */
  connect(initiator: boolean, handlers: RtcHandlers, meetsServer: boolean): RtcConnection {
    const { own, clock } = this.#options;
    const waits = own === undefined ? meetsServer && !this.#hasServerList : typeof own === "function";
    if (!waits) return this.#make(initiator, handlers);
    let made: RtcConnection | undefined;
    const early: RtcSignal[] = [];
    const stopWaiting = (): boolean => {
      stopTimer();
      return this.#waiting.delete(start);
    };
    const start = (): void => {
      if (!stopWaiting()) return;
      try {
        made = this.#make(initiator, handlers);
      } catch {
        return handlers.closed("the browser allows no more connections");
      }
      for (const signal of early.splice(0)) made.signal(signal);
    };
    const stopTimer = clock.after(WAIT_MS, start);
    this.#waiting.add(start);
    if (typeof own === "function") void this.#fetchOwnList(own).then(start);
    return {
      signal: (data) => {
        if (made !== undefined) made.signal(data);
        else if (early.length < EARLY_SIGNALS_MAX) early.push(data);
      },
      send: (frame) => made?.send(frame),
      get bufferedBytes() {
        return made?.bufferedBytes ?? 0;
      },
      close: () => (stopWaiting() ? undefined : made?.close()),
      destroy: () => (stopWaiting() ? undefined : made?.destroy()),
    };
  }

  #use(list: readonly IceServer[]): void {
    // Compare only the URLs. Passwords rotate often, and that must not cause an address to be reported again.
    const urls = (servers: readonly IceServer[]): string => servers.flatMap((server) => server.urls).join();
    if (urls(list) !== urls(this.#list)) this.#refused.clear();
    this.#list = list;
  }

  #make(initiator: boolean, handlers: RtcHandlers): RtcConnection {
    const refused = (url: string | undefined, cause: unknown): void => {
      if (this.#refused.has(url)) return;
      const error = new RtcRefusedError(url, cause);
      this.#refused.set(url, error.message);
      this.#options.failed(error);
    };
    const open: RtcHandlers["open"] = (binding) => {
      this.#refused.delete(undefined);
      handlers.open(binding);
    };
    // Skip addresses known to be rejected. Identifying one takes several probe connections, and a page may create only
    // a few hundred.
    const usable = this.#list.flatMap((server) => {
      const all = [server.urls].flat();
      const urls = all.filter((url) => !this.#refused.has(url));
      return urls.length === all.length ? [server] : urls.length > 0 ? [{ ...server, urls }] : [];
    });
    return this.#options.make(initiator, { ...handlers, open, refused }, usable);
  }

  async #fetchOwnList(own: () => unknown): Promise<void> {
    const fail = (what: string): void =>
      this.#options.failed(
        new InvalidArgumentError(
          `The \`iceServers\` function ${what}. The previous list is used. Expected ${ICE_SERVERS_WANTED}.`,
        ),
      );
    try {
      // The page's code must not run in the middle of a node's step.
      const list = checkIceServers(await Promise.resolve().then(own));
      if (typeof list === "string") fail(`returned an invalid list: ${list}`);
      else this.#use(list);
    } catch (error) {
      fail(`failed (${String(error)})`);
    }
  }
}
