import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { lightId } from "../host/browser/light-ids.ts";
import { openClient } from "../client/node/open-client.ts";
import { connectionLimits } from "./connection-limits.ts";
import { type ServerOptions, startServer } from "./store-server.ts";
import { Client } from "../../signaling/testing/room-client.ts";

async function start(options: ServerOptions) {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-limits-"));
  const server = await startServer({ port: 0, dataFolder, capacity: 1, metrics: true, ...options });
  onTestFinished(() => server.close().then(() => rm(dataFolder, { recursive: true })));
  await server.store.ready();
  return server;
}

test.each([
  [524_288, 2e9, 4_000],
  [Infinity, 512e6, 2_560],
  [4_096, 2e9, 1_920],
  [1_024, 2e9, 500],
])("with %d files and %d bytes, the default is %d, and all pools fit", (filesMax, memoryBytes, expected) => {
  const { server, node } = connectionLimits(undefined, { filesMax, memoryBytes });
  expect(server.membersMax).toBe(expected);
  expect(server.membersMax + server.strangersMax + server.outsideMax).toBeLessThan(server.tcpConnectionsMax);
  expect(server.tcpConnectionsMax).toBeLessThan(filesMax);
  expect(node.lightPeersMax).toBeGreaterThan(expected);
  expect(node.viewsPerSecond).toBeGreaterThan(expected / 10);
});

test("a limit that needs more open files than the process may have is refused", () => {
  expect(() => connectionLimits(2_000, { filesMax: 4_096, memoryBytes: 2e9 })).toThrow(/4256 open files.*LimitNOFILE/);
});

test("with a limit of 3, the fourth guest is told that the server is full, and gets in once one has left", async () => {
  const notices: string[] = [];
  const server = await start({ connectionsMax: 3, onNotice: (text) => notices.push(text) });
  await server.store.setRole("pupil", { read: ["class/"] });
  const invite = await server.store.grant({ role: "pupil", expiresMs: 3_600_000 });
  const open = async () => {
    const store = await openClient(await server.store.grant({ role: "pupil", expiresMs: 3_600_000 }));
    onTestFinished(() => store.close());
    return store;
  };
  const [first] = [await open(), await open(), await open()];
  await expect(openClient(invite)).rejects.toThrow("limit of 3 nodes");
  expect(notices).toContainEqual(expect.stringContaining("--connection-limit"));
  expect(server.metrics()).toContain("tabring_connections_limit 3\n");
  await first.close();
  await expect.poll(() => server.store.guests()).toHaveLength(2);
  await open();
});

test("by default, 600 light clients are admitted, and none is told of another", async () => {
  const server = await start({});
  const { cluster, secret, seeds } = server.invite;
  const ticket = { key: "0".repeat(32), secret: Buffer.from(secret, "base64url") };
  const enter = async (n: number) => {
    const id = lightId(`${n}`.padStart(32, "0"));
    const client = await Client.joining({ signalAddress: seeds[0]! }, id, cluster, ticket);
    expect(await client.next()).toMatchObject({ type: "joined", members: [] });
    expect(await client.standing()).toBe("present");
  };
  for (let n = 0; n < 600; n += 50) await Promise.all(Array.from({ length: 50 }, (_, i) => enter(n + i)));
  expect(server.metrics()).toContain('tabring_connections{kind="member"} 600\n');
});
