/** Tests a real server's checks across restarts, and what it tells its operator. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { openClient } from "../../client/node/open-client.ts";
import { type ServerOptions, check, startServer } from "../store-server.ts";

const expenses = check({
  schema: z.object({ payer: z.string() }),
  allow: ({ value, writer }) => writer.isUser(value?.payer),
});

test("a restart has no moment without the check, and the operator learns of a missing one", async () => {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-checks-"));
  onTestFinished(() => rm(dataFolder, { recursive: true }));
  const notices: string[] = [];
  const start = async (checks: ServerOptions["checks"]) => {
    const server = await startServer({
      port: 0,
      dataFolder,
      capacity: 1,
      checks,
      onNotice: (text) => notices.push(text),
    });
    onTestFinished(() => server.close());
    await server.store.ready();
    const guest = async (role: string) => {
      const store = await openClient(await server.store.grant({ role, user: "ada", expiresMs: 60_000 }));
      onTestFinished(() => store.close());
      await store.ready();
      return store.bucket("expenses", { offline: "fail" });
    };
    return { server, guest };
  };

  const without = await start(undefined);
  await without.server.store.setRole("new", { write: ["expenses/"], checked: ["expenses"] });
  await without.server.store.setRole("old", { write: ["expenses/"] });
  await expect((await without.guest("new")).put("1", { payer: "ada" })).rejects.toMatchObject({ reason: "unchecked" });
  await expect.poll(() => notices.join(), { timeout: 20_000 }).toContain('"new" requires the check of "expenses"');
  await without.server.close();

  const { guest } = await start({ expenses });
  for (const bucket of [await guest("new"), await guest("old")]) {
    await expect(bucket.put("1", { payer: "bob" })).rejects.toMatchObject({ reason: "invalid" });
    await bucket.put("1", { payer: "ada" });
  }
  await expect.poll(() => notices.join(), { timeout: 20_000 }).toContain('"old" can write to "expenses"');
}, 60_000);
