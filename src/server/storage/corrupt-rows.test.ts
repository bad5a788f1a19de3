/** Corruption in a database that is too large to be checked at the start. `data-folder.test.ts` tests small ones. */

import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import type { StorageWrite } from "../../host/driver/ports.ts";
import { Database } from "./database.ts";
import { FileStorage, type FileStorageOptions } from "./file-storage.ts";

const COUNT = 9_000;
const root = mkdtempSync(join(tmpdir(), "tabring-rows-"));
const folder = join(root, "data");
const file = join(folder, "tabring.db");
const keyOf = (i: number) => `00000000key ${String(i).padStart(4, "0")}`;
const put = (i: number, text = `value ${i}.`): StorageWrite => ({
  store: "records",
  key: keyOf(i),
  value: Buffer.from(text),
});
const LAST = put(COUNT - 1, `${"long ".repeat(10_000)}tail`);

async function opened(options: Partial<FileStorageOptions> = {}): Promise<FileStorage> {
  const storage = new FileStorage({ folder, ...options });
  onTestFinished(() => storage.close());
  await storage.open();
  return storage;
}

function lay(damage: (bytes: Buffer) => void = () => {}): void {
  rmSync(folder, { recursive: true, force: true });
  cpSync(join(root, "intact"), folder, { recursive: true });
  const bytes = readFileSync(file);
  damage(bytes);
  writeFileSync(file, bytes);
}

async function expectCompleteSalvage(): Promise<void> {
  await expect(opened()).rejects.toThrow(/is corrupt.*--salvage/);
  const onNotice = vi.fn();
  const storage = await opened({ salvage: () => "unverifiable", onNotice });
  expect(onNotice.mock.calls).toEqual([[expect.stringContaining("nothing was lost")]]);
  expect(Buffer.from((await storage.read([LAST]))[0]!).equals(LAST.value!)).toBe(true);
}

beforeAll(async () => {
  const storage = new FileStorage({ folder: join(root, "intact") });
  await storage.open();
  await storage.commit([...Array.from({ length: COUNT - 1 }, (_, i) => put(i)), LAST], "strict");
  await storage.close();
});
afterEach(() => vi.useRealTimers());
afterAll(() => rmSync(root, { recursive: true }));

test("a corrupt value is never returned: the storage stops, and the next start asks for a salvage", async () => {
  lay((bytes) => (bytes[bytes.indexOf("long tail")]! ^= 4));
  const onNotice = vi.fn();
  const storage = await opened({ onNotice });
  await expect(storage.read([LAST])).rejects.toThrow(/is corrupt.*--salvage/);
  await expect(storage.commit([put(1)], "strict")).rejects.toThrow("is corrupt");
  expect([storage.trouble, onNotice.mock.calls.length]).toEqual(["failing", 1]);
  await storage.close();
  await expectCompleteSalvage();
});

test.each([
  ["keys", `2${keyOf(8_900)}`],
  ["names", "\x02key 8900"],
])("a row that the index of %s has lost is noticed in the background", async (_, entry) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  lay((bytes) => {
    // Drop the last cell of the index's leaf.
    const pageOf = (at: number) => at - (at % 4_096);
    let at = bytes.indexOf(entry);
    while (at >= 0 && bytes[pageOf(at)] !== 10) at = bytes.indexOf(entry, at + 1);
    bytes.writeUInt16BE(bytes.readUInt16BE(pageOf(at) + 3) - 1, pageOf(at) + 3);
  });
  const storage = await opened();
  vi.advanceTimersByTime(30_000);
  // Each poll advances the fake clock.
  await vi.waitUntil(() => storage.trouble === "failing", { timeout: 60_000, interval: 20 });
  await storage.close();
  await expectCompleteSalvage();
});

test("commits on both sides of a check in progress raise no false alarm", async () => {
  lay();
  const database = await Database.open(file, "write");
  onTestFinished(() => database.close());
  let steps = 0;
  while ((await database.verifyStep()) !== undefined) {
    steps++;
    const near = [-600, -2, -1, 0, 1, 600].map((offset) => Math.abs(512 * steps + offset) % COUNT);
    await database.commit([
      ...near.map((i) => put(i, "new")),
      { ...put(steps), value: null },
      { ...put(steps), store: "meta" },
    ]);
  }
  expect(steps).toBeGreaterThan(10);
});
