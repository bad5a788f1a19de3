/**
 * Gives each new WebRTC connection its STUN and TURN servers: those of the page, or otherwise those that a server has
 * handed out. A connection waits up to WAIT_MS for a list that is on its way, and then takes the last one.
 * An address that the browser refuses is reported once, and left out until the addresses of the list change.
 */

import { RtcRefusedError } from "../base/errors.ts";
import { InvalidArgumentError } from "../driver/arguments.ts";
import type { Clock } from "../driver/ports.ts";
import { ICE_SERVERS_WANTED, checkIceServers } from "../wire/ice-list.ts";
import type { IceServer } from "../wire/signaling-news.ts";
import type { RtcConnection, RtcHandlers } from "./rtc-connection.ts";
import type { RtcSignal } from "./signal-payload.ts";

/** Shorter than a peer waits for the answer to its offer. */
const WAIT_MS = 2_000;
const EARLY_SIGNALS_MAX = 64;

export type IceFactory = (initiator: boolean, handlers: RtcHandlers, iceServers: readonly IceServer[]) => RtcConnection;

export interface IceOptions {
  readonly own: readonly IceServer[] | (() => unknown) | undefined;
  readonly clock: Clock;
  readonly make: IceFactory;
  /** The page's function has failed, or the browser has refused something. */
  readonly failed: (error: Error) => void;
}

export class IceConnections {
  readonly #options: IceOptions;
  #list: readonly IceServer[];
  #isTold = false;
  /** The messages, by address of the present list. The key undefined stands for WebRTC as a whole. */
  readonly #refused = new Map<string | undefined, string>();
  /** Starts each connection that waits for its list. */
  readonly #waiting = new Set<() => void>();

  constructor(options: IceOptions) {
    this.#options = options;
    this.#list = typeof options.own === "object" ? options.own : [];
  }

  get refusal(): string | undefined {
    return [...this.#refused.values()][0];
  }

  /** A server has handed out its list. An empty one does not replace that of another server. */
  handedOut(list: readonly IceServer[]): void {
    if (this.#options.own !== undefined) return;
    this.#isTold = true;
    if (list.length > 0) this.#use(list);
    for (const start of this.#waiting) start();
  }

  /** `meetsServer`: there is a link to a server's node, or one is being made. Throws what `make` throws at once. */
  connect(initiator: boolean, handlers: RtcHandlers, meetsServer: boolean): RtcConnection {
    const { own, clock } = this.#options;
    const waits = own === undefined ? meetsServer && !this.#isTold : typeof own === "function";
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
        return handlers.closed("the browser allows no further connection");
      }
      for (const signal of early.splice(0)) made.signal(signal);
    };
    const stopTimer = clock.after(WAIT_MS, start);
    this.#waiting.add(start);
    if (typeof own === "function") void this.#ask(own).then(start);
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
    // Passwords change often, and must not repeat the report of an address that is still there.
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
    // Finding a refused address takes several connections, of which a page may create only some hundreds.
    const usable = this.#list.flatMap((server) => {
      const all = [server.urls].flat();
      const urls = all.filter((url) => !this.#refused.has(url));
      return urls.length === all.length ? [server] : urls.length > 0 ? [{ ...server, urls }] : [];
    });
    return this.#options.make(initiator, { ...handlers, open, refused }, usable);
  }

  async #ask(own: () => unknown): Promise<void> {
    const fail = (what: string): void =>
      this.#options.failed(
        new InvalidArgumentError(
          `The function \`iceServers\` ${what}. The link uses the last list. It must return ${ICE_SERVERS_WANTED}.`,
        ),
      );
    try {
      // The page's code must not run in the middle of a node's step.
      const list = checkIceServers(await Promise.resolve().then(own));
      if (typeof list === "string") fail(`returned no valid list: ${list}`);
      else this.#use(list);
    } catch (error) {
      fail(`failed (${String(error)})`);
    }
  }
}
