/** Three processes of the starter behind nginx, set up as docs/servers.md says, but on loopback and without TLS. */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "@playwright/test";
import { ChildServer } from "../../../src/server/testing/child-server.ts";
import { freePort, nginxConfiguration } from "../proxy-programs.ts";
import { TEST_PAGES } from "../store-page/build.ts";

export const PATIENT = { timeout: 120_000, intervals: [250] };
export const SERVERS = [0, 1, 2];

export class StarterCluster {
  address = "";
  invite = "";
  readonly servers: ChildServer[] = [];
  readonly #application: string;
  readonly #folder: string;
  #ports: number[] = [];
  #nginx: ChildProcess | undefined;

  /** `application` is the folder of the installed and built starter. */
  constructor(application: string, folder: string) {
    this.#application = application;
    this.#folder = folder;
  }

  async setUp(nginx: string): Promise<void> {
    const [port, ...ports] = await Promise.all(Array.from({ length: 4 }, freePort));
    this.#ports = ports;
    this.address = `http://127.0.0.1:${port}/`;
    // The starter limits the sign-ins from one IP address, so the test's visitors name their own.
    const forTest = `set_real_ip_from 127.0.0.1; location /edits/ { root "${TEST_PAGES}"; }`;
    const site = (await readFile(join(this.#application, "node_modules/tabring/deploy/nginx-servers.conf"), "utf8"))
      .replace(/10\.0\.0\.(\d):8787/g, (_, n: string) => `127.0.0.1:${ports[Number(n) - 1]}`)
      .replace("listen 443 ssl;", `listen 127.0.0.1:${port}; ${forTest}`)
      .replace(/ssl_certificate.*/g, "");
    const file = join(this.#folder, "nginx.conf");
    await writeFile(file, nginxConfiguration(`types { text/html html; text/javascript js; }\n${site}`));
    this.#nginx = spawn(nginx, ["-p", this.#folder, "-c", file], { stdio: "ignore" });

    await this.#run(0, {});
    this.invite = (await this.#command(0, "invite", this.address)).trim();
    await this.servers[0]!.ended("SIGTERM");
    await Promise.all(SERVERS.map((n) => this.start(n)));
    await this.healed();
    await expect.poll(() => this.#command(0, "status"), PATIENT).toContain("1 more server may fail");
  }

  start(n: number, variables: NodeJS.ProcessEnv = {}): Promise<void> {
    const addresses = { ADDRESS: this.address, PEER_ADDRESS: this.#peerAddress(n) };
    return this.#run(n, { PROXIES: "1", ...addresses, INVITE: this.invite, ...variables });
  }

  /** Starts a server with an empty folder in place of one that has ended. */
  async replace(n: number): Promise<void> {
    await rm(this.#dataFolder(n), { recursive: true });
    const REPLACES = /Server (\w+) is unreachable/.exec(await this.#command((n + 1) % 3, "status"))![1];
    await this.start(n, { REPLACES });
  }

  /** The server with the most pages. */
  async busiest(): Promise<number> {
    const texts = await Promise.all(SERVERS.map(async (n) => (await fetch(`${this.#peerAddress(n)}metrics`)).text()));
    const guests = texts.map((text) => Number(/connections{kind="guest"} (\d+)/.exec(text)![1]));
    return guests.indexOf(Math.max(...guests));
  }

  healed(): Promise<void> {
    return this.#expectHealth(SERVERS, /^ok\n1 more server may fail \(buckets: 1, tables: 1\)\.\n$/);
  }

  /** Waits until the other two report that they serve without this server. */
  missed(n: number): Promise<void> {
    const text =
      /^ok but degraded\n0 more servers may fail \(buckets: 0, tables: 0\)\.\nServer \w+ is unreachable\.\n$/;
    return this.#expectHealth(SERVERS.toSpliced(n, 1), text);
  }

  async close(): Promise<void> {
    this.#nginx?.kill("SIGKILL");
    await Promise.all(this.servers.map((server) => server.ended("SIGKILL")));
  }

  async #expectHealth(servers: readonly number[], text: RegExp): Promise<void> {
    const healthOf = async (n: number) => (await fetch(`${this.#peerAddress(n)}health?verbose`)).text();
    await expect
      .poll(() => Promise.all(servers.map((n) => healthOf(n).catch(String))), PATIENT)
      .toEqual(servers.map(() => expect.stringMatching(text)));
  }

  async #run(n: number, variables: NodeJS.ProcessEnv): Promise<void> {
    const own = { PORT: String(this.#ports[n]), DATA_FOLDER: this.#dataFolder(n), ...variables };
    // This is the command of `npm start`. With npm in between, signals would miss the server.
    this.servers[n] = new ChildServer(["--import", "tsx", "server/main.ts"], this.#application, own);
    await this.servers[n].printed(/(Open) http/);
  }

  async #command(n: number, ...args: string[]): Promise<string> {
    const program = join(this.#application, "node_modules/tabring/dist/signaling/main.js");
    const flags = ["--data", this.#dataFolder(n), "--timeout", "60s"];
    return (await promisify(execFile)(process.execPath, [program, ...args, ...flags])).stdout;
  }

  #peerAddress(n: number): string {
    return `http://127.0.0.1:${this.#ports[n]}/`;
  }

  #dataFolder(n: number): string {
    return join(this.#folder, `server-${n}`);
  }
}
