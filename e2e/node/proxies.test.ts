/**
 * Runs the nginx and Caddy snippets as docs/deployment.md shows them, on loopback. Only the addresses are replaced. A
 * proxy that is not installed has no test; `npm run test:rest` fetches both where it can.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { test } from "vitest";
import { COUNTERS } from "../../src/client/dynamodb/testing/requests.ts";
import { inviteLink, parseInvite } from "../../src/client/open/invite.ts";
import { findProxy, freePort, nginxConfiguration } from "../support/proxy-programs.ts";
import { notes, world } from "../support/server-world.ts";

const manual = await readFile(new URL("../../docs/deployment.md", import.meta.url), "utf8");

function snippetOf(file: string, upstreamPort: number): string {
  const snippet = new RegExp(`file=deploy/${file}\n([^]*?)\`\`\``).exec(manual)![1]!;
  return snippet.replace("127.0.0.1:8787", `127.0.0.1:${upstreamPort}`);
}

const PROXIES = {
  nginx: {
    args: (file: string, folder: string) => ["-p", folder, "-c", file],
    configuration: (port: number, upstreamPort: number) =>
      nginxConfiguration(`server { listen 127.0.0.1:${port}; ${snippetOf("nginx.conf", upstreamPort)} }`),
  },
  caddy: {
    args: (file: string) => ["run", "--adapter", "caddyfile", "--config", file],
    configuration: (port: number, upstreamPort: number) =>
      "{\nadmin off\nauto_https off\n}\n" +
      snippetOf("Caddyfile", upstreamPort).replace("example.org {", `http://127.0.0.1:${port} {\nbind 127.0.0.1`),
  },
};

test("the manual has a snippet for each proxy", ({ expect }) => {
  for (const { configuration } of Object.values(PROXIES)) expect(configuration(1, 2)).toContain("127.0.0.1:2");
});

test("Caddy gives up an idle connection before the server closes it", async ({ expect, onTestFinished }) => {
  const { address } = await (await world(onTestFinished)).server("data");
  const [, ofServer] = /timeout=(\d+)/.exec((await fetch(new URL("health", address))).headers.get("Keep-Alive")!)!;
  const [, ofCaddy = "120"] = /keepalive (\d+)s/.exec(snippetOf("Caddyfile", 1)) ?? [];
  expect(Number(ofCaddy)).toBeLessThan(Number(ofServer));
});

for (const name of ["nginx", "caddy"] as const) {
  const program = findProxy(name);
  if (program === undefined) {
    console.warn(`${name} is not installed, so its snippet in docs/deployment.md was not run.`);
    continue;
  }
  test(`the ${name} snippet passes pages, writes and DynamoDB below a path, but not the metrics`, async (context) => {
    const { expect, onTestFinished } = context;
    const { folder, server, tab } = await world(onTestFinished);
    const staticFolder = join(folder, "pages");
    await mkdir(join(staticFolder, "help"), { recursive: true });
    await writeFile(join(staticFolder, "index.html"), "the start page");
    await writeFile(join(staticFolder, "help", "index.html"), "the help page");
    const [port, upstreamPort] = await Promise.all([freePort(), freePort()]);
    const address = `http://127.0.0.1:${port}/app/`;
    const options = { port: upstreamPort, address, staticFolder, metrics: true, dynamodb: true };
    const { invite, store, dynamodb } = await server("data", options);

    const file = join(folder, "proxy.conf");
    await writeFile(file, PROXIES[name].configuration(port, upstreamPort));
    const env = { HOME: folder, XDG_CONFIG_HOME: folder, XDG_DATA_HOME: folder };
    const proxy = spawn(program, PROXIES[name].args(file, folder), { env, stdio: ["ignore", "ignore", "pipe"] });
    const ended = once(proxy, "close");
    onTestFinished(async () => {
      proxy.kill("SIGKILL");
      await ended;
    });
    let errors = "";
    proxy.stderr.on("data", (text) => (errors += String(text)));
    const textAt = async (path: string) => (await fetch(new URL(path, address))).text();
    await expect.poll(() => textAt("health").catch(() => errors), { timeout: 30_000 }).toBe("ok\n");

    expect(await Promise.all(["/app", "/app/", "/app/help"].map(textAt))).toEqual([
      "the start page",
      "the start page",
      "the help page",
    ]);
    const invited = parseInvite(inviteLink(invite, address))!;
    expect(invited.seeds).toEqual([`ws://127.0.0.1:${port}/app/signal`]);
    const phone = await tab(invited, {}, "light");
    await phone.ready();
    const large = "x".repeat(900_000);
    await notes(phone).put("a", large);
    expect((await notes(store).get("a")).value === large).toBe(true);
    const client = new DynamoDB(dynamodb!);
    onTestFinished(() => client.destroy());
    await client.createTable(COUNTERS);
    const puts = [..."abc"].map((S) => ({ PutRequest: { Item: { id: { S }, text: { S: large.slice(500_000) } } } }));
    expect((await client.batchWriteItem({ RequestItems: { counters: puts } })).UnprocessedItems).toEqual({});
    expect((await fetch(new URL("metrics", address))).status).toBe(403);
    expect((await fetch(`http://127.0.0.1:${upstreamPort}/metrics`)).status).toBe(200);
  });
}
