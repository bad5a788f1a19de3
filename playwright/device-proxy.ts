/**
 * A SOCKS5 proxy (RFC 1928) on a loopback port, which carries all TCP connections of one device. It lies below
 * Playwright's routes, so a test cannot get around it, and it also sees WebSockets, workers and `page.request`.
 *
 * Limits: only the command CONNECT, without authentication.
 */

import { once } from "node:events";
import { type AddressInfo, type Socket, connect, createServer } from "node:net";
import os from "node:os";

const NO_AUTHENTICATION = Uint8Array.of(5, 0);
const CONNECTED = Uint8Array.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0);
const [IPV4, NAME] = [1, 3];
const DARWIN_OF_MACOS_26 = 25;

export class DeviceProxy {
  readonly #server = createServer({ noDelay: true }, (client) => {
    this.#serve(client).catch(() => client.destroy());
  });
  /** The open connections, each with its destination once the client has named it. */
  readonly #clients = new Map<Socket, URL | undefined>();
  #isCut: (destination: URL) => boolean = () => false;
  readonly #browserName: string;

  private constructor(browserName: string) {
    this.#browserName = browserName;
  }

  static async open(browserName: string): Promise<DeviceProxy> {
    const proxy = new DeviceProxy(browserName);
    await once(proxy.#server.listen(0, "127.0.0.1"), "listening");
    return proxy;
  }

  /** The option `proxy` of the device's browser context. */
  get settings(): { server: string; bypass?: string } {
    const server = `socks5://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    // Chromium needs this rule to send localhost through a proxy. With any rule, WebKit on macOS stops doing so.
    return this.#browserName === "chromium" ? { server, bypass: "<-loopback>" } : { server };
  }

  /** From macOS 26, WebKit is reported to connect to localhost directly whatever the settings are. */
  get mayBeBypassed(): boolean {
    const isNewMac = os.platform() === "darwin" && Number.parseInt(os.release()) >= DARWIN_OF_MACOS_26;
    return this.#browserName === "webkit" && isNewMac;
  }

  /** Ends the connections to these destinations, and refuses new ones until the next call. */
  cut(isCut: (destination: URL) => boolean): void {
    this.#isCut = isCut;
    for (const [client, destination] of this.#clients) if (destination && isCut(destination)) client.destroy();
  }

  close(): void {
    this.#server.close();
    for (const client of this.#clients.keys()) client.destroy();
  }

  async #serve(client: Socket): Promise<void> {
    this.#clients.set(client, undefined);
    client.on("error", () => client.destroy()).on("close", () => this.#clients.delete(client));
    const methods = (await read(client, 2))[1]!;
    await read(client, methods);
    client.write(NO_AUTHENTICATION);
    const host = await readHost(client, (await read(client, 4))[3]!);
    const port = (await read(client, 2)).readUInt16BE();
    const destination = new URL(`http://${host.includes(":") ? `[${host}]` : host}:${port}`);
    if (client.destroyed || this.#isCut(destination)) return void client.destroy();
    this.#clients.set(client, destination);
    // Browsers resolve the subdomains of localhost themselves, and not every operating system does.
    const server = connect({ host: host.endsWith(".localhost") ? "localhost" : host, port, noDelay: true });
    server.on("error", () => client.destroy());
    client.on("close", () => server.destroy());
    await once(server, "connect");
    client.write(CONNECTED);
    client.pipe(server).pipe(client);
  }
}

async function readHost(client: Socket, type: number): Promise<string> {
  if (type === IPV4) return (await read(client, 4)).join(".");
  if (type === NAME) return String(await read(client, (await read(client, 1))[0]!));
  return (await read(client, 16)).toString("hex").match(/.{4}/g)!.join(":");
}

/** Never resolves if the client leaves before it has sent anything more. */
function read(client: Socket, length: number): Promise<Buffer> {
  return new Promise((resolve) => {
    const onReadable = (): void => {
      const bytes = client.read(length) as Buffer | null;
      if (bytes === null) return;
      client.off("readable", onReadable);
      resolve(bytes);
    };
    client.on("readable", onReadable);
    onReadable();
  });
}
