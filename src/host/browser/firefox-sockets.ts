/**
 * Keeps Firefox from delaying the reconnection to a server. After each failed WebSocket, Firefox makes the next one to
 * that address wait 1.5 times longer, up to a minute, in all tabs together (RFC 6455, 7.2.3). It does not delay HTTP
 * requests. So after a few failures, a tab opens a socket only once the address has answered a HEAD request.
 *
 * The tabs count their attempts together in localStorage, as Firefox does. A server or an extension may block the
 * request, so one tab still tries a socket without it, at intervals that grow faster than Firefox's delay.
 *
 * Limit: the status of a response from another origin is hidden, so a proxy's error page there counts as an answer.
 */

import type { SocketLike } from "./socket-like.ts";

const FREE_ATTEMPTS = 3;
/** Firefox forgets its failures a minute after their delay has passed, so attempts this far apart never add up. */
const UNPROBED_MS_MAX = 90_000;

/** The addresses that the page's content security policy does not let it probe. */
const unprobeable = new Set<string>();

const isFirefox = (): boolean => typeof navigator !== "undefined" && navigator.userAgent.includes("Gecko/");
const keyOf = (address: string): string => `tabring/attempts/${address}`;

/** The number of sockets to this address since one last opened, and the time of the latest. */
function attemptsAt(address: string): [count: number, at: number] {
  const [count, at] = withStorage((storage) => storage.getItem(keyOf(address)))?.split(" ") ?? [];
  return [Number(count) || 0, Number(at) || 0];
}

/** Without localStorage nothing is counted, and every attempt opens a socket. */
function withStorage<Result>(use: (storage: Storage) => Result): Result | undefined {
  try {
    // oxlint-disable-next-line no-restricted-globals -- The count is only a hint, and is needed synchronously.
    return isFirefox() ? use(localStorage) : undefined;
  } catch {
    return undefined;
  }
}

/** Whether the next socket to this address must be a {@link ProbingSocket}. */
export function needsProbe(address: string): boolean {
  const [count, at] = attemptsAt(address);
  // The system clock may have been set back.
  const isRecent = Math.abs(Date.now() - at) < Math.min(UNPROBED_MS_MAX, 1_000 * 2 ** count);
  return count >= FREE_ATTEMPTS && isRecent && !unprobeable.has(address);
}

/** Opens a WebSocket and counts the attempt. Throws if the address is invalid. */
export function dial(address: string): WebSocket {
  const socket = new WebSocket(address);
  withStorage((storage) => {
    socket.addEventListener("open", () => withStorage(() => storage.removeItem(keyOf(address))));
    storage.setItem(keyOf(address), `${attemptsAt(address)[0] + 1} ${Date.now()}`);
  });
  return socket;
}

/** A socket that connects once its address has answered an HTTP request, and closes if there is no answer. */
export class ProbingSocket implements SocketLike {
  binaryType = "blob";
  readonly #listeners: [type: string, listener: (event: never) => void][] = [];
  readonly #closed = new AbortController();
  #socket: WebSocket | undefined;

  constructor(address: string) {
    const url = address.replace(/^ws/, "http");
    const { signal } = this.#closed;
    const onViolation = ({ blockedURI, disposition }: SecurityPolicyViolationEvent): void => {
      if (disposition === "enforce" && blockedURI === url) unprobeable.add(address);
    };
    // The event may follow the request's failure, and with it the closing of this socket.
    const stopListening = (): void => removeEventListener("securitypolicyviolation", onViolation);
    addEventListener("securitypolicyviolation", onViolation);
    fetch(url, { method: "HEAD", mode: "no-cors", cache: "no-store", credentials: "omit", signal })
      .then(({ status }) => {
        // A proxy answers with 502 or above for a server that is down.
        if (signal.aborted || status >= 502) throw new Error("no server");
        const socket = (this.#socket = dial(address));
        socket.binaryType = this.binaryType as BinaryType;
        for (const [type, listener] of this.#listeners) socket.addEventListener(type, listener as () => void);
      })
      .catch(() => {
        for (const [type, listener] of this.#listeners) if (type === "close") (listener as () => void)();
      })
      .finally(() => setTimeout(stopListening, 1_000));
  }

  get bufferedAmount(): number {
    return this.#socket?.bufferedAmount ?? 0;
  }

  /** Listeners must be added in the task that created the socket. */
  addEventListener(type: string, listener: (event: never) => void): void {
    this.#listeners.push([type, listener]);
  }

  send(data: string | Uint8Array<ArrayBuffer>): void {
    this.#socket!.send(data);
  }

  close(): void {
    this.#closed.abort();
    this.#socket?.close();
  }
}
