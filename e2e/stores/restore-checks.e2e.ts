/** A snapshot is restored under a check that reads other keys, and under a role that lacks a later right. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@playwright/test";
import { saveSnapshot } from "../../src/server/storage/snapshot.ts";
import { startServer } from "../../src/server/store-server.ts";
import { check } from "../../src/client/bindings/checks/check.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { serveStaticFiles } from "../support/static-files.ts";

const KEYS = [..."0123456789"];
const comments = check({ reads: { issues: {} }, allow: ({ key, read }) => read("issues", key) === "open" });

test("comments return although their issues were closed later, and a note once the role allows it", async ({
  page,
}) => {
  const folder = await mkdtemp(join(tmpdir(), "tabring-restore-"));
  const [dataFolder, backup, files] = [join(folder, "data"), join(folder, "backup"), await serveStaticFiles()];
  const options = { dataFolder, capacity: 1, checks: { comments } };
  let server = await startServer({ port: 0, ...options });
  const stored = async (bucket: string) => (await server.store.bucket(bucket).list()).map(({ value }) => value);
  const allow = (...more: string[]) => server.store.setRole("editor", { write: ["issues/", "comments/", ...more] });
  const refused = () => page.evaluate(() => window.edits.store.refusedWrites.current.map(({ value }) => value));
  try {
    await allow();
    const grant = await server.store.grant({ role: "editor", expiresMs: 86_400_000 });
    const open = async () => {
      await page.goto(inviteLink(grant, `${files.address}edits/index.html`).href);
      await page.waitForFunction(() => "edits" in window && window.edits.store.status.state === "online");
    };
    await saveSnapshot(dataFolder, backup);
    await allow("notes/");
    await open();
    await page.evaluate(async (keys) => {
      const { store } = window.edits;
      for (const key of keys) {
        await store.bucket("issues").put(key, "open");
        await store.bucket("comments").put(key, key);
        await store.bucket("issues").put(key, "closed");
      }
      await store.bucket("notes").put("a", "text");
      await store.close();
    }, KEYS);
    await page.goto("about:blank");

    await server.close();
    await rm(dataFolder, { recursive: true });
    await saveSnapshot(backup, dataFolder);
    server = await startServer({ port: Number(server.address.port), ...options });
    await server.admitGuests();
    await open();
    await expect.poll(() => stored("issues")).toEqual(KEYS.map(() => "closed"));
    expect(await stored("comments")).toEqual(KEYS);
    await expect.poll(refused).toEqual(["text"]);
    await allow("notes/");
    await expect.poll(() => stored("notes")).toEqual(["text"]);
    await expect.poll(refused).toEqual([]);
  } finally {
    await page.close();
    await Promise.all([server.close(), files.close()]);
    await rm(folder, { recursive: true });
  }
});
