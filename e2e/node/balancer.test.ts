/** Real servers that share one public address, behind a balancer that splits every WebSocket message. */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type TestContext, expect, test } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import type { ServerOptions, TabringServer } from "../../src/server/store-server.ts";
import { lightId } from "../../src/host/browser/light-ids.ts";
import { INTERNALS } from "../../src/client/store/internals.ts";
import { freePort } from "../support/proxy-programs.ts";
import { notes, until, world } from "../support/server-world.ts";

const POLL = { timeout: 60_000, interval: 50 };
const FRAGMENT_BYTES = 125;
const idOf = ({ store }: TabringServer) => store.status.node.slice(0, 6);

function forward(from: WebSocket, to: WebSocket): void {
  from.on("error", () => {}).on("close", () => to.terminate());
  from.on("message", (data: Buffer, binary) => {
    for (let at = 0; at < data.length; at += FRAGMENT_BYTES)
      to.send(data.subarray(at, at + FRAGMENT_BYTES), { binary, fin: at + FRAGMENT_BYTES >= data.length });
  });
}

async function site({ onTestFinished }: TestContext) {
  const hosts = await world(onTestFinished);
  const ports = await Promise.all([freePort(), freePort(), freePort()]);
  const direct = (n: number) => `ws://127.0.0.1:${ports[n]}/signal`;
  const balancer = { target: 0 };
  const sockets = new WebSocketServer({ host: "127.0.0.1", port: 0 }).on("connection", (client) => {
    client.pause();
    const upstream = new WebSocket(direct(balancer.target)).on("open", () => client.resume());
    forward(client, upstream);
    forward(upstream, client);
  });
  await once(sockets, "listening");
  onTestFinished(() => sockets.close());
  const address = `http://127.0.0.1:${(sockets.address() as AddressInfo).port}/`;
  const notices: string[] = [];
  const common = { address, metrics: true, quorum: { partitions: 16 }, onNotice: (text: string) => notices.push(text) };
  const start = (n: number, options: ServerOptions = {}) =>
    hosts.server(`${n}`, { ...common, port: ports[n]!, peerAddress: `http://127.0.0.1:${ports[n]}`, ...options });
  const ask = async (n: number, path: string) => {
    const response = await fetch(`http://127.0.0.1:${ports[n]}/${path}`);
    return `${response.status} ${await response.text()}`;
  };
  return { ...hosts, balancer, direct, notices, start, ask };
}

const healed = (...servers: TabringServer[]) =>
  expect
    .poll(() => servers.map((server) => server.health()), POLL)
    .toMatchObject(servers.map(() => ({ mayFail: 1, missing: [] })));

test("servers with peer addresses serve without the first, which an empty one then replaces", async (context) => {
  const { start, ask, balancer, tab, folder, notices } = await site(context);
  const first = await start(0);
  const { invite } = first;
  const [second, third] = [await start(1, { invite }), await start(2, { invite, replaces: idOf(first) })];
  await first.store.setTable("seats", { partition: "seat" }, { timeoutMs: 60_000 });
  await healed(first, second, third);
  await expect.poll(() => notices.join(), POLL).toContain("was not replaced: it is still running");
  expect(await ask(1, "health")).toBe("200 ok\n");
  expect(await ask(1, "health?verbose")).toBe("200 ok\n1 more server may fail (buckets: 1, tables: 1).\n");
  expect([first, second, third].map((each) => each.invite.seeds)).toEqual(Array(3).fill(invite.seeds));

  const page = await tab(invite, { self: lightId(randomBytes(16).toString("hex")) }, "light");
  await page.ready();
  expect(page[INTERNALS][0].parts().transport.serverReport).not.toContain("127.0.0.1");
  // The page's connection still works, but its server has lost the others.
  balancer.target = 1;
  first.store.faults.cut([second, third].map(({ store }) => store.status.node));
  await until(() => second.metrics().includes('tabring_connections{kind="member"} 3'));
  await first.close();
  await notes(page).put("large", "x".repeat(200_000), { timeoutMs: 60_000 });
  expect((await notes(third.store).get("large")).value).toHaveLength(200_000);
  await third.store.table("seats").put({ seat: "1" }, { timeoutMs: 60_000 });
  await expect
    .poll(() => ask(2, "health"), POLL)
    .toBe(
      `200 ok but degraded\n0 more servers may fail (buckets: 0, tables: 0).\nServer ${idOf(first)} is unreachable.\n`,
    );
  expect(await ask(2, "metrics")).toMatch(/may_fail{data="tables"} 0\n[^]*tabring_degraded 1\n/);

  await healed(second, third, await start(0, { invite, dataFolder: join(folder, "new"), replaces: idOf(first) }));
});

test("without peer addresses, every server says that none may fail, until they are added", async (context) => {
  const { start, ask, direct, notices } = await site(context);
  const first = await start(0, { peerAddress: undefined });
  const options = { invite: { ...first.invite, seeds: [direct(0)] }, peerAddress: undefined };
  const [second, third] = [await start(1, options), await start(2, options)];
  const complaint = /^200 ok but degraded\n0 more .*\nServer \w+ has no direct link .*\n.*--peer-address/;
  for (const n of [0, 1, 2]) await expect.poll(() => ask(n, "health"), POLL).toMatch(complaint);
  await until(() => notices.join().includes("--peer-address"));

  await third.close();
  await healed(first, second, await start(2));
  await second.close();
  expect((await start(1, options)).invite.seeds).toEqual([first.invite.seeds[0]]);
});

test.for([
  [{ peerAddress: "10.0.0.1:8787" }, "peerAddress"],
  [{ peerAddress: "http://0.0.0.0:8787" }, "names no particular computer"],
  [{ address: undefined }, "pages need another address"],
  [{ replaces: "3f" }, "6 to 32 digits"],
] as const)("the options %o are rejected", async ([options, message], context) => {
  await expect((await site(context)).start(0, options)).rejects.toThrow(message);
});
