/** A short move between two servers. `e2e/node/move.test.ts` runs the whole recipe, in the long checks. */

import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type ServerOptions, startServer } from "../store-server.ts";

const PATIENT = { timeoutMs: 60_000 };
const SOON = { timeout: 60_000 };

test("a server with `leave` waits for a successor, which keeps writing and gets all data and the vote", async () => {
  const root = await mkdtemp(join(tmpdir(), "tabring-leave-"));
  onTestFinished(() => rm(root, { recursive: true }));
  const notices: string[] = [];
  const start = async (name: string, options: ServerOptions = {}) => {
    const onNotice = (text: string) => void notices.push(text);
    const server = await startServer({ port: 0, capacity: 1, dataFolder: join(root, name), onNotice, ...options });
    onTestFinished(() => server.close());
    return server;
  };
  const first = await start("old");
  await first.store.setTable("seats", { partition: "seat" }, PATIENT);
  await first.store.table("seats").put({ seat: "A1" }, PATIENT);
  const keys = ["before"];
  await first.store.bucket("notes").put("before", 1);
  await first.close();

  await (await start("old", { leave: true })).close();
  expect(notices).toEqual([
    expect.stringContaining("waits for a link to another server"),
    expect.stringContaining("has not left its cluster: it was stopped"),
  ]);

  const old = await start("old", { leave: true });
  const next = await start("new", { invite: old.invite });
  await next.store.ready();
  const notes = next.store.bucket("notes");
  const writeUntilLeft = async () => {
    const key = String(keys.length);
    await notes.put(key, 1, PATIENT);
    keys.push(key);
    return old.store.status.state;
  };
  await expect.poll(writeUntilLeft, SOON).toBe("closed");
  await old.close();
  expect(notices.join()).toContain("no longer a member, and has handed its data over");
  expect((await notes.list()).map(({ key }) => key).sort()).toEqual(keys.sort());
  expect((await next.store.table("seats").get({ seat: "A1" }, PATIENT)).item).toEqual({ seat: "A1" });
  await expect.poll(() => next.invite.seeds, SOON).toHaveLength(1);
  for (const name of ["old", "mistyped"])
    await expect(start(name, { leave: true })).rejects.toThrow("belongs to no member of a cluster");
  expect(await readdir(root)).not.toContain("mistyped");
});
