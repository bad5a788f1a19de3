/**
 * The marker keeps earlier releases out of a folder that has a database. They know only `tabring.log`: without that
 * file, 0.1.0 and 0.2.0 would create a new cluster in the folder. All of them refuse a log of a later format and change
 * nothing, even in a salvage, so the marker is a file of that name which begins like one.
 */

import { open } from "node:fs/promises";
import { join } from "node:path";
import { DATABASE_FILE, LOG_FILE, unlessMissing, writePrivate } from "../../private-files.ts";

const MARKER = `TABRING2
The data is in ${DATABASE_FILE}. Keep this file: it stops Tabring 0.3.0 and earlier from starting here.
`;
const HEAD_BYTES = 4_096;

/** What is in the place of the log. A "remnant" has no entries, like a marker that a log rotation has emptied. */
export async function kindOfLog(folder: string): Promise<"missing" | "marker" | "remnant" | "log"> {
  const file = await unlessMissing(open(join(folder, LOG_FILE), "r"));
  if (file === undefined) return "missing";
  const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0).finally(() => file.close());
  if (bytesRead === HEAD_BYTES || buffer.includes("TBR1")) return "log";
  return buffer.indexOf("TABRING2\n") === 0 ? "marker" : "remnant";
}

/** Atomically replaces whatever is in the place of the log. */
export async function writeMarker(folder: string): Promise<void> {
  if ((await kindOfLog(folder)) !== "marker") await writePrivate(join(folder, LOG_FILE), Buffer.from(MARKER));
}
