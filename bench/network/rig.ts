/**
 * The network of one measurement: servers in this process's network namespace, and devices behind shaped lines. It
 * removes nothing, because the kernel ends its processes and namespaces with this process; see `measure.ts`.
 */

import { execFileSync } from "node:child_process";
import { X509Certificate, createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync } from "node:fs";
import { type AddressInfo, connect } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { createServer } from "node:tls";
import { pathToFileURL } from "node:url";
import type * as Server from "../../src/server/store-server.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { startLibraryServer } from "../compare/start-server.ts";
import { Device } from "./device.ts";
import { LINES, openLine } from "./line.ts";
import { HOST, type PageName, type Site } from "./site.ts";
import { startStun } from "./stun.ts";

export type Role = "member" | "light client" | "guest";
export type LineName = keyof typeof LINES;

export interface RigOptions extends Site {
  /** Gives Tabring a STUN server too, so that its tabs link directly. By default it has none. */
  readonly hasStun: boolean;
}

/** Entries with values of 100 bytes that do not compress well. */
export const entriesOf = (length: number): [string, string][] =>
  Array.from({ length }, (_, i) => [`item-${String(i).padStart(5, "0")}`, randomBytes(75).toString("base64")]);

export class Rig {
  readonly #options: RigOptions;
  readonly #onLaunch: () => void;
  readonly #certificate: { readonly cert: string; readonly key: string };

  constructor(options: RigOptions, onLaunch: () => void) {
    this.#onLaunch = onLaunch;
    this.#options = options;
    const read = (name: string): string => readFileSync(join(options.folder, name), "utf8");
    this.#certificate = { cert: read("cert.pem"), key: read("key.pem") };
    execFileSync("ip", ["-batch", "-"], { input: `link set lo up\naddress add ${HOST}/32 dev lo\n` });
    execFileSync("sysctl", ["-q", "net.ipv4.ip_forward=1"]);
  }

  async device(line: LineName): Promise<Device> {
    const key = new X509Certificate(this.#certificate.cert).publicKey.export({ type: "spki", format: "der" });
    return new Device(
      await openLine(LINES[line]),
      this.#newFolder(),
      createHash("sha256").update(key).digest("base64"),
      this.#onLaunch,
    );
  }

  /** Starts Tabring's server, which also serves the pages of the other libraries. A capacity of 1 is `--keep`. */
  async server(capacity: 0 | 1 = 1) {
    const { startServer } = (await import(pathToFileURL(this.#options.server).href)) as typeof Server;
    const { store, invite } = await startServer({
      host: HOST,
      port: 443,
      address: `https://${HOST}/`,
      https: this.#certificate,
      staticFolder: join(this.#options.folder, "public"),
      dataFolder: this.#newFolder(),
      capacity,
      ...(this.#options.hasStun && { iceServers: [{ urls: await startStun(HOST) }] }),
    });
    const linkOf = async (role: Role, page: PageName = "list"): Promise<string> => {
      if (role !== "guest") return inviteLink({ ...invite, light: role === "light client" }, addressOf(page)).href;
      await store.setRole("writer", { write: ["notes/"] });
      return inviteLink(await store.grant({ role: "writer", expiresMs: 3_600_000 }), addressOf(page)).href;
    };
    return { store, linkOf };
  }

  /** Starts y-webrtc's signaling server behind TLS, and the STUN server that it needs. Returns the link to its page. */
  async yWebrtc(): Promise<string> {
    const { port } = new URL((await startLibraryServer("y-webrtc", this.#newFolder()).address) as string);
    const proxy = createServer({ ...this.#certificate, noDelay: true }, (socket) =>
      // A browser that exits resets its connections, which is no failure.
      pipeline(socket, connect({ host: "127.0.0.1", port: Number(port), noDelay: true }), socket, () => {}),
    );
    await once(proxy.listen(0, HOST), "listening");
    const signaling = `wss://${HOST}:${(proxy.address() as AddressInfo).port}`;
    return `${addressOf("y-webrtc")}#${new URLSearchParams({ signaling, stun: await startStun(HOST) }).toString()}`;
  }

  #newFolder(): string {
    return mkdtempSync(join(this.#options.folder, "run-"));
  }
}

export const addressOf = (page: PageName): string => `https://${HOST}/${page}/`;
