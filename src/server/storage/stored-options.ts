/**
 * The options that describe what a data folder holds: `capacity` (or `keep`), `history` and `label`. The folder
 * remembers them, so that a start which omits one hands nothing over and deletes nothing.
 */

import * as v from "valibot";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Storage } from "../../host/driver/ports.ts";
import { UNKNOWN_KEEP_DAYS, storedHistory } from "../../host/driver/stored-history.ts";
import { recordedClock } from "../node/server-clock.ts";
import type { ServerOptions } from "../server-options.ts";
import { nodeStateOf } from "./lost-writes.ts";
import { messageOf } from "./private-files.ts";

/** A key in the `meta` store. */
const OPTIONS_KEY = "server-options";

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

type Given = Pick<ServerOptions, "keep" | "capacity" | "history" | "label"> & { readonly dataFolder: string };

export interface StoredOptions extends Pick<Config, "capacity" | "history"> {
  readonly label: string | undefined;
  /** See `Config.keepsSince`. */
  readonly keepsSince: number | undefined;
  /** Records the options, and deletes the histories that were ended. Call it just before the node starts. */
  readonly save: () => Promise<void>;
}

export async function storedOptions(
  disk: Storage,
  node: NodeId,
  given: Given,
  notice: (text: string) => void,
): Promise<StoredOptions> {
  const [bytes] = await disk.read([{ store: "meta", key: OPTIONS_KEY }]);
  const before = bytes && Buffer.from(bytes).toString();
  const parsed = v.safeParse(rowSchema, before);
  const row = parsed.success ? parsed.output : undefined;
  const state = await nodeStateOf(disk);
  // The view has the capacity even if the folder has no row of options. A salvage may have lost it.
  const lastCapacity = (state?.view && memberOf(state.view, node))?.capacity ?? row?.capacity ?? 0;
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
  const keepsSince = capacity > 0 ? ((isRestored ? undefined : row?.keepsSince) ?? Date.now()) : undefined;

  const write = async (): Promise<void> => {
    await deleteEnded();
    const spans = Object.entries(history).map(([bucket, { keepMs }]) => [bucket, String(keepMs)]);
    const text = JSON.stringify({ capacity, history: spans, label, keepsSince });
    if (text !== before) await disk.commit([{ store: "meta", key: OPTIONS_KEY, value: Buffer.from(text) }], "strict");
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
