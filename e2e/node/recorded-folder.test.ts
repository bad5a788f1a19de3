/** Runs the current server on data folders written by protocol versions 3 to 5 (`tool/record/record-server.mjs`). */

import { cp, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { startServer } from "../../signaling/store-server.ts";
import { openStore } from "../../src/node/index.ts";
import {
  expectRecordedBuckets,
  expectRecordedTableKinds,
  expectRecordedTables,
  recordedPartitions,
  resumeWallClockAfter,
} from "../../src/testing/recorded-contents.ts";

/** Version 3 has only the strings. */
interface Facts extends Record<"node" | "cluster" | "secret" | "cursor", string> {
  readonly grants: Record<"valid" | "revokedLink" | "revokedUser" | "closedLink", string>;
  readonly moments: readonly number[];
  readonly closedAt?: number;
}

/** Copies the recorded folder. `start` runs a server on the copy, and checks its identity. */
async function recordedFolder(version: number) {
  const recorded = fileURLToPath(new URL(`../../src/sim/older-builds/version-${version}-server`, import.meta.url));
  const facts = JSON.parse(await readFile(`${recorded}.json`, "utf8")) as Facts;
  if (facts.closedAt !== undefined) resumeWallClockAfter(facts.closedAt);
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-recorded-"));
  onTestFinished(() => rm(dataFolder, { recursive: true }));
  await cp(recorded, dataFolder, { recursive: true });

  const start = async () => {
    const server = await startServer({ port: 0, host: "127.0.0.1", capacity: 1, dataFolder });
    onTestFinished(() => server.close());
    await server.store.ready();
    expect(server.invite).toMatchObject({ cluster: facts.cluster, secret: facts.secret });
    expect(server.store.status).toMatchObject({ node: facts.node, members: 1 });
    return server;
  };
  return { ...facts, start };
}

test.each([3, 4, 5])("a folder of version %i keeps its identity and data across a restart", async (version) => {
  const { start, cursor } = await recordedFolder(version);
  const first = await start();
  await expectRecordedBuckets(first.store);
  expect(await first.store.bucket("filler").list()).toEqual([]);
  await expectRecordedTables(first.store, cursor);
  if (version >= 4) await expectRecordedTableKinds(first.store);
  await first.close();
  const { store } = await start();
  await expectRecordedBuckets(store);
  expect(await store.bucket("filler").list()).toEqual([]);
  expect((await store.table("stock").get({ isbn: "emma" })).item).toMatchObject({ left: 1 });
  if (version >= 4) expect(await recordedPartitions(store)).toBe(2);
});

test.each([4, 5])("the role and the revocations in a folder of version %i apply to its grants", async (version) => {
  const { start, grants } = await recordedFolder(version);
  const { store, invite } = await start();
  const { cluster, seeds } = invite;
  for (const grant of [grants.revokedLink, grants.revokedUser, grants.closedLink])
    await expect(openStore({ cluster, seeds, grant })).rejects.toMatchObject({ code: "access", reason: "revoked" });

  const guest = await openStore({ cluster, seeds, grant: grants.valid });
  onTestFinished(() => guest.close());
  expect((await guest.bucket("notes").get("caf\u00e9")).value).toBe("open");
  expect((await guest.table("books").get({ title: "Emma" })).item).toMatchObject({ year: 1815 });
  const person = guest.status.person!;
  await guest.bucket("answers").put(person, 42);
  expect(await store.bucket("answers").get(person)).toMatchObject({ value: 42, author: person });
  const denied = { code: "access", reason: "rights" };
  await expect(guest.bucket("notes").put("both", "milk")).rejects.toMatchObject(denied);
  await expect(guest.table("stock").get({ isbn: "emma" })).rejects.toMatchObject(denied);
});

test.each([4, 5])("the table history in a folder of version %i restores a dropped table", async (version) => {
  const { start, moments } = await recordedFolder(version);
  const { store } = await start();
  const states = [];
  for (const [i, at] of moments.entries()) {
    await store.restoreTable("grades", `grades-${i}`, { at });
    const { items } = await store.table<{ pupil: string; grade: number }>(`grades-${i}`).scan();
    states.push(Object.fromEntries(items.map(({ pupil, grade }) => [pupil, grade])));
  }
  expect(states).toEqual([{ ada: 2 }, { ada: 1, bob: 1 }, { bob: 1 }]);
});
