/** The small conversions of a data folder, each stopped between its steps. */

import { readFile, rm, writeFile } from "node:fs/promises";
import { expect, test, vi } from "vitest";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { project } from "../../testing/vite-project.ts";
import { openDataFolder } from "../data-folder.ts";
import { saveSnapshot } from "../snapshot.ts";
import { reportPurgedCounts } from "./purged-counts.ts";

test("a snapshot of 0.6.0 holds guests back, also if its first start has failed and left files", async () => {
  const { at, create, start } = await project();
  const { cluster } = await create();
  await saveSnapshot(at("data"), at("backup"));
  await rm(at("backup/tabring.guests"));
  const invite = { cluster, secret: "A".repeat(43), seeds: [] };
  await expect(openDataFolder({ dataFolder: at("backup"), invite })).rejects.toThrow("another id or secret");
  await writeFile(at("backup/.gitignore"), "");
  await (await start("backup")).close();
  expect(await readFile(at("backup/tabring.guests"), "utf8")).toBe("");
});

test("each count of purged deletes that 0.6.0 has stored is reported, also if the first attempt fails", async () => {
  const disk = new MemoryStorage();
  await disk.open();
  const rows = Object.entries({ "reaction/purged/mail": "2", "reaction/purged/search": "1", "reaction/run": "7" });
  await disk.commit(
    rows.map(([key, text]) => ({ store: "meta", key, value: Buffer.from(text) })),
    "strict",
  );
  const reports: string[] = [];
  const convert = () => reportPurgedCounts(disk, (name, count) => reports.push(`${name} ${count}`));
  vi.spyOn(disk, "commit").mockRejectedValueOnce(new Error("The disk has failed."));
  await expect(convert()).rejects.toThrow("has failed");
  await convert();
  await convert();
  expect(reports).toEqual(["mail 2", "mail 2", "search 1"]);
});
