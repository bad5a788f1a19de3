/** Kills servers while their reaction runs. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { expect, onTestFinished, test } from "vitest";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import type { Invite } from "../../src/client/api.ts";
import { until, world } from "../support/server-world.ts";

const pathOf = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));

async function ordersAcrossKills(count: number, kills: number) {
  const outfile = pathOf("../../test-results/mailing-server.mjs");
  const entryPoints = [pathOf("../support/mailing-server.ts")];
  await build({ entryPoints, outfile, bundle: true, packages: "external", platform: "node", format: "esm" });
  const hosts = await world(onTestFinished);
  const log = join(hosts.folder, "mails");
  writeFileSync(log, "");
  const mails = () => readFileSync(log, "utf8").split("\n").slice(0, -1);
  const keys = () => new Set(mails().map((line) => line.split(" ")[0]));
  const [servers, invites]: [ChildServer[], Invite[]] = [[], []];
  const start = async (at: number) => {
    const port = invites[at] ? new URL(invites[at].seeds[0]!).port : "0";
    const invite = at > 0 ? [JSON.stringify(invites[0])] : [];
    const server = (servers[at] = new ChildServer([outfile, join(hosts.folder, `${at}`), port, log, ...invite]));
    onTestFinished(async () => void (await server.ended("SIGKILL")));
    invites[at] = JSON.parse(await server.invite()) as Invite;
  };
  for (let at = 0; at < count; at++) await start(at);
  for (let round = 0; round < kills; round++) {
    if (count > 1) await Promise.all(servers.map((server) => server.printed(/(Redundant)/)));
    const client = await hosts.tab(invites[0]!, {}, "light");
    await client.ready();
    await client.bucket("orders").putMany(
      Array.from({ length: 100 }, (_, i) => [`${round}-${i}`, i]),
      { dw: 1 },
    );
    const sending = () => servers.findIndex(({ output }) => output.includes(`Sending ${round}-0`));
    await until(() => sending() >= 0);
    const victim = sending();
    await servers[victim]!.ended("SIGKILL");
    await client.close();
    await start(victim);
    await until(() => mails().filter((line) => line.startsWith(`${round}-0 `)).length > 1);
  }
  await until(() => keys().size === 100 * kills);
  expect(new Set(mails()).size).toBe(100 * kills);
  console.log(`${count} servers, ${kills} kills: ${keys().size} orders, ${mails().length - keys().size} repeats.`);
}

test("each order reaches the consumer across kills, and every repeat has the same id", () => ordersAcrossKills(1, 2));

test.for([1, 3])(
  "the same holds for 1,000 orders across ten kills among %i servers @long",
  { timeout: 300_000 },
  (count) => ordersAcrossKills(count, 10),
);
