/** Tests a real server's limit for the memory of lists. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Followed } from "../../core/extensions/follow/followed.ts";
import { openClient } from "../../client/node/open-client.ts";
import type { TabringStore } from "../../client/store/store.ts";
import { INTERNALS } from "../../client/store/internals.ts";
import { startServer } from "../store-server.ts";

test("a list may be larger than `listBytesMax`, and the operator learns when that limit is reached", async () => {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-lists-"));
  onTestFinished(() => rm(dataFolder, { recursive: true }));
  const notices: string[] = [];
  const onNotice = (text: string) => notices.push(text);
  const server = await startServer({ port: 0, dataFolder, capacity: 1, listBytesMax: 2_000, onNotice });
  onTestFinished(() => server.close());
  const { store } = server;
  await store.ready();
  await store.setRole("reader", { read: ["notes/"] });
  await store.bucket("notes").put("large", "x".repeat(50_000));
  const guest = await openClient(await store.grant({ role: "reader", expiresMs: 60_000 }));
  onTestFinished(() => guest.close());
  const driver = guest[INTERNALS][0].driver();
  const updates = driver.follow({ prefix: "notes/", isOneKey: false }, new AbortController().signal);
  const until = async (state: "complete" | "limited") => {
    while (!((await updates.next()).value as Followed)[state]);
  };
  await until("complete");
  expect((store as TabringStore)[INTERNALS][0].driver().inspect()!.sizes["relayedBytes"]).toBe(0);

  // The keys of recent changes do stay in memory.
  for (let i = 0; i < 20; i++) await store.bucket("notes").put(`${i}`, i);
  await until("limited");
  await expect(guest.bucket("notes").list()).rejects.toMatchObject({ code: "follow-limit" });
  await expect.poll(() => notices.join(), { timeout: 20_000 }).toMatch(/2,000 bytes.*--list-limit/);
}, 60_000);
