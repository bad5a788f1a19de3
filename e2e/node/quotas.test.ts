/** Quotas, `tabring usage` and `tabring reclaim` on a real server with a small data limit. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openStore } from "tabring";
import { expect, onTestFinished, test } from "vitest";
import { CommandRun } from "../../cli/testing/command-run.ts";
import { type TabringServer, startServer } from "../../src/server/store-server.ts";

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "tabring-quota-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

async function start(dataFolder: string): Promise<TabringServer> {
  const server = await startServer({
    port: 0,
    dataFolder,
    capacity: 1,
    dataBytesMax: 1_048_576,
    onNotice: () => undefined,
  });
  onTestFinished(() => server.close());
  await server.store.ready();
  return server;
}

async function guestOf({ store, invite: { cluster, seeds } }: TabringServer, user: string) {
  const { grant } = await store.grant({ role: "user", user, expiresMs: 3_600_000 });
  const guest = await openStore({ cluster, seeds, grant });
  onTestFinished(() => guest.close());
  await guest.ready();
  return guest;
}

/** Writes until a write is refused, and returns that error. */
async function untilRefused(write: (index: number) => Promise<unknown>): Promise<unknown> {
  try {
    for (let index = 0; index < 800; index++) await write(index);
  } catch (error) {
    return error;
  }
  return undefined;
}

test("a guest that deletes long keys that never existed stops at its quota until they are purged", async () => {
  const folder = await newFolder();
  let server = await start(folder);
  await server.store.setRole("user", { write: ["notes/{self}/"], limits: { valueBytes: 100, storedBytes: 50_000 } });
  const fill = async (name: string) => {
    const eve = await guestOf(server, "eve");
    const error = await untilRefused((i) => eve.delete(`notes/${eve.status.person}/${name}${i}`.padEnd(1_000, "x")));
    await eve.close();
    expect(error).toMatchObject({
      name: "AccessError",
      reason: "quota",
      message: expect.stringMatching(/of 50000 bytes/) as unknown,
    });
    return (await server.store.usage({ user: "eve" })).bytes;
  };
  const used = await fill("a");
  expect(used).toBeGreaterThan(45_000);
  expect(used).toBeLessThanOrEqual(50_000);
  await server.close();
  server = await start(folder);
  expect(await fill("b")).toBe(used);
  const ada = await guestOf(server, "ada");
  await ada.put(`notes/${ada.status.person}/today`, Uint8Array.of(1));
  await server.store.purge();
  await expect.poll(async () => (await server.store.usage({ user: "eve" })).bytes, { timeout: 30_000 }).toBe(0);
  expect(await fill("c")).toBe(used);
});

test("an operator finds the guest that has filled the server, and frees the space", async () => {
  const folder = await newFolder();
  const server = await start(folder);
  await server.store.setRole("user", { write: ["notes/"], limits: { bytesPerSecond: 2 ** 24 } });
  const [ada, eve] = [await guestOf(server, "ada"), await guestOf(server, "eve")];
  const value = new Uint8Array(60_000);
  await ada.put("notes/ada", value);
  expect(await untilRefused((i) => eve.put(`notes/${i}`, value))).toMatchObject({
    message: expect.stringMatching(/limit/) as unknown,
  });
  const run = (...args: string[]) => new CommandRun([...args, "--data", folder]).ended;

  const [, first, second] = (await run("usage")).output.split("\n");
  expect(first).toMatch(new RegExp(`^${eve.status.person} +9\\d\\d.\\d kB  notes 9`));
  expect(second).toContain(ada.status.person);
  const preview = JSON.parse((await run("reclaim", "--user", "eve", "--preview", "--json")).output) as { keys: number };
  expect(await run("reclaim", "notes", "--user", "eve")).toMatchObject({
    code: 0,
    output: expect.stringContaining(`in ${preview.keys} keys`) as unknown,
  });
  const left = JSON.parse((await run("usage", "--user", "eve", "--json")).output) as { bytes: number };
  expect(left.bytes).toBeLessThan(10_000);
  await ada.put("notes/again", value);
  expect((await ada.get("notes/ada")).values).toEqual([value]);
  expect((await run("reclaim")).code).toBe(2);
});
