/**
 * The options that describe what a data folder holds: `capacity` (or `keep`), `history` and `label`. The folder
 * remembers them, so that a start which omits one hands nothing over and deletes nothing. The file `tabring.options`
 * has a second copy, because a salvage can lose any row of the database.
 */

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import * as v from "valibot";
import { StorageError } from "../../base/errors.ts";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Storage } from "../../host/driver/ports.ts";
import { UNKNOWN_KEEP_DAYS, storedHistory } from "../../host/driver/stored-history.ts";
import { recordedClock } from "../node/server-clock.ts";
import type { ServerOptions } from "../server-options.ts";
import type { Readable } from "./database.ts";
import { nodeStateOf } from "./lost-writes.ts";
import { messageOf, writePrivate } from "./private-files.ts";

/** A key in the `meta` store. */
const OPTIONS_KEY = "server-options";
const OPTIONS_FILE = "tabring.options";

/** The spans are strings, because JSON has no Infinity. */
const rowSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    capacity: v.number(),
    history: v.array(v.tuple([v.string(), v.string()])),
    label: v.optional(v.string()),
    keepsSince: v.optional(v.number()),
  }),
);

type Given = Pick<ServerOptions, "keep" | "capacity" | "history" | "label" | "salvage"> & {
  readonly dataFolder: string;
};

export interface StoredOptions extends Pick<Config, "capacity" | "history"> {
  readonly label: string | undefined;
  /** See `Config.keepsSince`. */
  readonly keepsSince: number | undefined;
  /** Records the options, and deletes the histories that were ended. Call it just before the node starts. */
  readonly save: () => Promise<void>;
}

/** The options in a text, which is undefined if it is missing. Corrupt options count as missing. */
function parse(text: string | undefined) {
  const parsed = v.safeParse(rowSchema, text);
  return parsed.success ? parsed.output : undefined;
}

async function readRow(disk: Readable): Promise<string | undefined> {
  const [bytes] = await disk.read([{ store: "meta", key: OPTIONS_KEY }]);
  return bytes && Buffer.from(bytes).toString();
}

/** The database has the options too, so a file that cannot be read does not stop the server. */
const readCopy = (folder: string) => readFile(join(folder, OPTIONS_FILE), "utf8").catch(() => undefined);

/** Gives a snapshot's folder its copy of the options. */
export async function copyOptions(disk: Readable, folder: string): Promise<void> {
  const text = await readRow(disk);
  if (text !== undefined) await writePrivate(join(folder, OPTIONS_FILE), Buffer.from(text));
}

/** Checks a database that has lost writes. Rejects if nothing says any more whether the server keeps the data. */
export async function checkLostOptions(disk: Readable, given: Given, notice: (text: string) => void): Promise<void> {
  if ((parse(await readRow(disk)) ?? parse(await readCopy(given.dataFolder))) !== undefined) return;
  const fact = `The data folder ${given.dataFolder} has lost the options that it remembered`;
  const others = "--history and --label (the options `history` and `label`) if you use them";
  if ((given.keep ?? given.capacity ?? (await nodeStateOf(disk))?.view) === undefined)
    throw new StorageError(
      `${fact}, so the server cannot tell whether to keep the data. Nothing was changed. Start it again with --keep ` +
        `or --no-keep (the option \`keep\` or \`capacity\`), and with ${others}.`,
    );
  if (given.history === undefined || given.label === undefined) notice(`${fact}. Pass ${others}.`);
}

export async function storedOptions(
  disk: Storage,
  node: NodeId,
  given: Given,
  notice: (text: string) => void,
): Promise<StoredOptions> {
  const [before, copy] = [await readRow(disk), await readCopy(given.dataFolder)];
  const inDatabase = parse(before);
  // A salvage may have found only the row and the view of an earlier start.
  const newer = given.salvage === true && copy !== before ? parse(copy) : undefined;
  const row = newer ?? inDatabase ?? parse(copy);
  const state = await nodeStateOf(disk);
  // The view has the capacity even if the folder is from a release that recorded no options.
  const lastCapacity = (newer ?? (state?.view && memberOf(state.view, node)) ?? row)?.capacity ?? 0;
  const capacity = given.capacity ?? (given.keep === false ? 0 : lastCapacity || Number(given.keep === true));

  const recorded = row?.history.map(([bucket, keepMs]) => [bucket, Number(keepMs)] as const);
  const { history, guessed, deleteEnded } = await storedHistory(disk, given.history, Date.now(), recorded);
  if (guessed.length > 0)
    notice(
      `The data folder has the history of ${guessed.map((bucket) => JSON.stringify(bucket)).join(", ")}, but not ` +
        `how long to keep it. It stays for at least ${UNKNOWN_KEEP_DAYS} days. Set its time with --history (the ` +
        "option `history`), or delete it with the time 0s.",
    );
  const label = given.label ?? row?.label;
  // A snapshot has no clock file. It may lack tables that were created later, which new ones must not displace.
  const isRestored = (await recordedClock(given.dataFolder)) === undefined;
  const keepsSince = capacity > 0 ? ((isRestored ? undefined : inDatabase?.keepsSince) ?? Date.now()) : undefined;

  const write = async (): Promise<void> => {
    await deleteEnded();
    const spans = Object.entries(history).map(([bucket, { keepMs }]) => [bucket, String(keepMs)]);
    const text = JSON.stringify({ capacity, history: spans, label, keepsSince });
    if (text !== before) await disk.commit([{ store: "meta", key: OPTIONS_KEY, value: Buffer.from(text) }], "strict");
    if (text !== copy) await writePrivate(join(given.dataFolder, OPTIONS_FILE), Buffer.from(text));
  };
  return {
    capacity,
    history,
    label,
    keepsSince,
    // A server must also start on a full disk.
    save: () =>
      write().catch((error: unknown) =>
        notice(`The options were not saved, so pass the same ones at the next start. ${messageOf(error)}`),
      ),
  };
}
