/** Binds the server's port and determines the addresses at which the server can be reached. */

import type { Server } from "node:http";
import { type AddressInfo, isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";
import { TabringError } from "../../base/errors.ts";

/**
 * The server cannot listen on the requested host and port. Nothing was started.
 *
 * ```ts
 * await startServer({ port: 80 }).catch((error: unknown) => console.log(error instanceof ListenError && error.code));
 * ```
 */
export class ListenError extends TabringError {
  override readonly name: string = "ListenError";
}

/**
 * The port is in use. Nothing was started.
 *
 * ```ts
 * const server = await startServer().catch((error: unknown) => {
 *   if (error instanceof PortTakenError) return startServer({ port: 0 });
 *   throw error;
 * });
 * ```
 */
export class PortTakenError extends ListenError {
  override readonly name: string = "PortTakenError";
  constructor(port: number) {
    super(
      "port-taken",
      `Port ${port} is in use by another program. Nothing was started. Stop that program, or choose another port ` +
        "(0 selects any free port).",
    );
  }
}

/** By default, the server is reachable only from this computer. */
export const DEFAULT_HOST = "127.0.0.1";

/**
 * Resolves once the server is listening.
 *
 * @throws ListenError
 */
export function listen(http: Server, port: number, host: string): Promise<void> {
  return new Promise((resolve, reject) => {
    http.once("error", (error: NodeJS.ErrnoException) => reject(listenErrorOf(error, port, host)));
    // A crowd that returns after a restart overflows Node's queue of 511. The system lowers this to its own maximum.
    http.listen({ port, host, backlog: 65_535 }, resolve);
  });
}

function listenErrorOf(error: NodeJS.ErrnoException, port: number, host: string): ListenError {
  switch (error.code) {
    case "EADDRINUSE":
      return new PortTakenError(port);
    case "EACCES":
    case "EPERM":
      return new ListenError(
        "port-denied",
        `This account may not listen on port ${port}. Nothing was started. Choose port 1024 or higher.`,
      );
    case "EADDRNOTAVAIL":
    case "EAFNOSUPPORT":
    case "EAI_AGAIN":
    case "EINVAL":
    case "ENOTFOUND":
      return new ListenError(
        "no-such-host",
        `${JSON.stringify(host)} is not an address of this computer. Nothing was started. Use 127.0.0.1 for this ` +
          "computer only, or 0.0.0.0 for everyone on its network.",
      );
    default:
      return new ListenError(
        "cannot-listen",
        `The server cannot listen on port ${port} of ${host} (${error.message}). Nothing was started. Choose ` +
          "another port or host.",
      );
  }
}

/** Addresses at which the server's pages can be opened. Each is the part of a URL between `//` and the path. */
export interface Reach {
  /** For a browser on this computer. */
  readonly here: string;
  /** For other devices on the network; empty if only this computer can reach the server. */
  readonly network: readonly string[];
}

export function reachOf({ address, port }: AddressInfo, interfaces = networkInterfaces()): Reach {
  const at = (host: string) => `${isIPv6(host) ? `[${host}]` : host}:${port}`;
  // Browser storage is keyed by host name, so always call this computer "localhost" where possible.
  if (address === "127.0.0.1" || address === "::1") return { here: at("localhost"), network: [] };
  if (address.startsWith("127.")) return { here: at(address), network: [] };
  if (address !== "0.0.0.0" && address !== "::") return { here: at(address), network: [at(address)] };
  return { here: at("localhost"), network: ownAddresses(interfaces).map(at) };
}

/** Names of interfaces for containers, virtual machines and tunnels. */
const VIRTUAL =
  /^(docker|podman|br-|bridge|veth|virbr|lx[cd]|cni|vbox|vmnet|u?tun|tap|wg|zt|ppp)|virtual|vmware|vpn|tailscale/i;
const WIRELESS = /^(wl|wi-?fi|en0$)/i;

/** Returns this computer's network addresses, with those that a phone is most likely to reach first. */
export function ownAddresses(interfaces = networkInterfaces()): string[] {
  const rankOf = (name: string, address: string): number =>
    address.startsWith("169.254.") ? 3 : VIRTUAL.test(name) ? 2 : WIRELESS.test(name) ? 0 : 1;
  return Object.entries(interfaces)
    .flatMap(([name, found = []]) => found.map((each) => ({ ...each, rank: rankOf(name, each.address) })))
    .filter(({ internal, family }) => !internal && family === "IPv4")
    .sort((a, b) => a.rank - b.rank)
    .map(({ address }) => address);
}

/** The WebSocket address of the server at `http(s)://host/path/`. */
export function signalAddressOf(address: string): string {
  return `${address.replace(/^http/, "ws")}signal`;
}
