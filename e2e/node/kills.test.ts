/**
 * Kills real server processes with SIGKILL, during writes and during the migration of an earlier release's folder. The
 * operating system keeps what a killed process has written, so these tests show nothing about power failures.
 */

import { mkdir, mkdtemp, readFile, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { openDataFolder } from "../../src/server/storage/data-folder.ts";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import { LOG, recordedFiles, withCommits } from "../../src/server/testing/released-folder.ts";
import { Prng } from "../../src/base/prng.ts";
import { type Context, type Store, openStore, parseInvite } from "../../src/node.ts";
import { FULL } from "../support/full.ts";

const KILLS = FULL ? 25 : 3;
const TIMEOUT = { timeout: 60_000 * KILLS };
const PATIENT = { timeoutMs: 60_000 };

async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "tabring-kills-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

async function launch(data: string): Promise<ChildServer> {
  const server = await ChildServer.launch(["--port", "0", "--data", data, "--keep"]);
  onTestFinished(async () => void (await server.ended("SIGKILL")));
  return server;
}

/** The only copy of the data is on the server's disk, because a client in Node stores nothing. */
async function clientOf(server: ChildServer): Promise<Store> {
  const store = await openStore(parseInvite(await server.invite())!);
  onTestFinished(() => store.close());
  return store;
}

test(`a server that is killed ${KILLS} times during writes keeps every acknowledged one`, TIMEOUT, async () => {
  const [data, prng] = [await temporaryFolder(), Prng.fromNumber(58)];
  /** For each key, the size of its acknowledged value and that of a write in flight. Null stands for no value. */
  const allowed = new Map<string, (number | null)[]>();
  const valueOf = (key: string, size: number) => new Uint8Array(Buffer.alloc(size, key));
  let [keys, counted, cluster] = [0, 0, ""];

  async function verify(store: Store, prefix: string): Promise<void> {
    expect(store.invite.cluster).toBe((cluster ||= store.invite.cluster));
    const due = [...allowed].filter(([key]) => key.startsWith(prefix));
    const reader = async (): Promise<void> => {
      for (let next = due.pop(); next !== undefined; next = due.pop()) {
        const [key, sizes] = next;
        const { values } = await store.get(key, PATIENT);
        const sums = sizes.map((size) => (size === null ? [] : [crc32(valueOf(key, size))]));
        expect(sums, key).toContainEqual(values.map((value) => crc32(value)));
      }
    };
    await Promise.all(Array.from({ length: 16 }, reader));
    await store.setTable("counters", { partition: "id" }, PATIENT);
    const { item } = await store.table<{ id: number; count: number }>("counters").get({ id: 0 }, PATIENT);
    expect(item?.count ?? 0).toBeGreaterThanOrEqual(counted);
  }

  for (let kill = 0; kill < KILLS; kill++) {
    const server = await launch(data);
    const store = await clientOf(server);
    await verify(store, `round-${kill - 1}/`);
    let writesLeft = prng.between(20, 200);
    const onAcknowledged = (): void => {
      if (--writesLeft === 0) server.process.kill("SIGKILL");
    };
    const writeKeys = async (): Promise<never> => {
      for (;;) {
        const key = `round-${kill}/${keys++}`;
        let context: Context | undefined;
        // A key is written, and then perhaps replaced or deleted.
        do {
          const size = context && prng.chance(0.5) ? null : prng.between(1, prng.chance(0.1) ? 200_000 : 500);
          allowed.set(key, [...(allowed.get(key) ?? [null]), size]);
          if (size === null) ({ context } = await store.delete(key, { context: context!, ...PATIENT }));
          else ({ context } = await store.put(key, valueOf(key, size), { context, ...PATIENT }));
          allowed.set(key, [size]);
          onAcknowledged();
        } while (prng.chance(0.3));
      }
    };
    const writeTable = async (): Promise<never> => {
      for (; ; counted++) await store.table("counters").put({ id: 0, count: counted + 1 }, PATIENT);
    };
    const writers = [writeTable(), ...Array.from({ length: 16 }, writeKeys)].map((writer) =>
      writer.catch((error: unknown) => {
        if (writesLeft > 0) throw error;
      }),
    );
    await Promise.race([server.ended(), Promise.all(writers)]);
    expect([server.process.signalCode, server.errors]).toEqual(["SIGKILL", ""]);
    await store.close();
    await Promise.all(writers);
  }
  await verify(await clientOf(await launch(data)), "");
});

test(`a migration that is killed ${KILLS} times loses nothing`, TIMEOUT, async () => {
  const [root, prng] = [await temporaryFolder(), Prng.fromNumber(58)];
  const keyOf = (index: number) => `filler/${String(index).padStart(4, "0")}`;
  // These 12 MB take several transactions. The server ignores such keys in `meta`, so any value will do.
  const commits = Array.from({ length: 1_200 }, (_, i) => [
    { store: "meta" as const, key: keyOf(i % 1_000), value: i < 1_100 ? Buffer.alloc(11_000, `${i} `) : null },
  ]);
  const files = withCommits(recordedFiles(4), commits);
  const lay = async (name: string): Promise<string> => {
    await mkdir(join(root, name));
    for (const [file, bytes] of Object.entries(files)) await writeFile(join(root, name, file), bytes!, { mode: 0o600 });
    return join(root, name);
  };
  const contentsOf = async (dataFolder: string) => {
    const { storage, node, secret } = await openDataFolder({ dataFolder });
    const all = { countMax: 10_000, bytesMax: 1e9 };
    const filler = await storage.scan("meta", { after: "filler/", before: "filler0", ...all });
    const records = await storage.scan("records", { after: "", before: "g", ...all });
    await storage.close();
    const rows = [...filler.entries, ...records.entries].map(([key, value]) => `${key} ${crc32(value)}`);
    return { node, secret, rows, logs: (await readdir(dataFolder)).filter((name) => name.startsWith(LOG)) };
  };

  const undisturbed = await launch(await lay("undisturbed"));
  await undisturbed.printed(/(Migrating)/);
  const startedAt = performance.now();
  await undisturbed.printed(/(Migrated)/);
  const durationMs = performance.now() - startedAt;
  await undisturbed.ended("SIGKILL");
  const expected = await contentsOf(join(root, "undisturbed"));
  expect(expected.rows.filter((row) => row.startsWith("filler/"))).toHaveLength(900);

  // A kill that comes after the migration is checked too, but does not count.
  for (let [attempt, kills] = [0, 0]; kills < KILLS; attempt++) {
    const data = await lay(`attempt-${attempt}`);
    // Each folder is interrupted up to twice, so that a start also meets what the previous one left.
    for (let turn = 0; turn < 2 && kills < KILLS; turn++) {
      const server = await launch(data);
      await server.printed(/(Migrating)/);
      await sleep((durationMs * prng.below(100)) / 100);
      await server.ended("SIGKILL");
      if (!server.output.includes("Migrated")) kills++;
      // An earlier release either finds its log unchanged, or refuses the folder.
      const log = await readFile(join(data, LOG));
      if (log.equals(files[LOG]!)) continue;
      expect(log.toString("latin1", 0, 9)).toBe("TABRING2\n");
      break;
    }
    expect(await contentsOf(data)).toEqual(expected);
    await rm(data, { recursive: true });
  }
});
