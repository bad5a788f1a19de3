/**
 * The options that describe what a data folder holds: `capacity` (or `keep`), `history` and `label`. The folder
 * remembers them, so that a start which omits one hands nothing over and deletes nothing.
 */

import * as v from "valibot";
import { composed } from "../../base/spellings.ts";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { COVERED_ADDRESS } from "../../core/dynamo/replica/history-ledger.ts";
import { parseHistoryAddress } from "../../core/dynamo/ring/address.ts";
import { DAY_MS } from "../../host/driver/guarded-clock.ts";
import type { Storage } from "../../host/driver/ports.ts";
import { decodeRecord } from "../../host/wire/record.ts";
import type { ServerOptions } from "../server-options.ts";
import { pagesOf } from "./database.ts";
import { nodeStateOf, unlessCorrupt } from "./lost-writes.ts";
import { messageOf } from "./private-files.ts";

/** A key in the `meta` store. */
const OPTIONS_KEY = "server-options";
/** How much longer a history is kept whose `keepMs` the folder does not know. */
const UNKNOWN_KEEP_DAYS = 30;

/** The spans are strings, because JSON has no Infinity. */
const rowSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    capacity: v.number(),
    history: v.array(v.tuple([v.string(), v.string()])),
    label: v.optional(v.string()),
  }),
);

type Given = Pick<ServerOptions, "keep" | "capacity" | "history" | "label">;
/** The `keepMs` of each bucket. */
type Spans = (readonly [bucket: string, keepMs: number])[];

export interface StoredOptions extends Pick<Config, "capacity" | "history"> {
  readonly label: string | undefined;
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
  // The view is also right for a folder that an earlier release has run last. A salvage may have lost it.
  const lastCapacity = (state?.view && memberOf(state.view, node))?.capacity ?? row?.capacity ?? 0;
  const capacity = given.capacity ?? (given.keep === false ? 0 : lastCapacity || Number(given.keep === true));

  const named: Spans = Object.entries(given.history ?? {}).map(([bucket, { keepMs }]) => [bucket, keepMs]);
  const isOmitted = ([bucket]: Spans[0]) => !named.some(([other]) => composed(other) === composed(bucket));
  const recorded = row?.history.map(([bucket, keepMs]) => [bucket, Number(keepMs)] as const);
  const omitted = (recorded ?? (await spansOnDisk(disk, state?.incarnation))).filter(isOmitted);
  if (recorded === undefined && omitted.length > 0)
    notice(
      `The data folder has the history of ${omitted.map(([bucket]) => JSON.stringify(bucket)).join(", ")}, but not ` +
        `how long to keep it. It stays for at least ${UNKNOWN_KEEP_DAYS} days. Set its time with --history (the ` +
        "option `history`), or delete it with the time 0s.",
    );
  const spans = [...named, ...omitted].filter(([, keepMs]) => keepMs > 0);
  const ended = new Set(named.flatMap(([bucket, keepMs]) => (keepMs === 0 ? composed(bucket) : [])));
  const label = given.label ?? row?.label;

  const write = async (): Promise<void> => {
    // A node without any history does not look at these rows, so it would never delete them.
    if (ended.size > 0)
      for await (const page of pagesOf(disk, "history", COVERED_ADDRESS)) {
        const keys = page.flatMap(([key]) => (ended.has(composed(bucketAt(key))) ? key : []));
        await disk.commit(
          keys.map((key) => ({ store: "history", key, value: null })),
          "relaxed",
        );
      }
    const text = JSON.stringify({ capacity, history: spans.map(([bucket, ms]) => [bucket, String(ms)]), label });
    if (text !== before) await disk.commit([{ store: "meta", key: OPTIONS_KEY, value: Buffer.from(text) }], "strict");
  };
  return {
    capacity,
    history: Object.fromEntries(spans.map(([bucket, keepMs]) => [bucket, { keepMs }])),
    label,
    // A server must also start on a full disk.
    save: () =>
      write().catch((error: unknown) =>
        notice(`The options were not saved, so pass the same ones at the next start. ${messageOf(error)}`),
      ),
  };
}

const bucketAt = (address: string): string => parseHistoryAddress(address).key.split("/", 1)[0]!;

/** The histories that the last run has kept, for a folder that has not recorded them, such as one of release 0.6.0. */
async function spansOnDisk(disk: Storage, incarnation: number | undefined): Promise<Spans> {
  const [coverage] = await disk.read([{ store: "history", key: COVERED_ADDRESS }]);
  const lastRun = coverage && unlessCorrupt(() => decodeRecord(coverage))?.set.clock[0]?.counter;
  if (lastRun === undefined || lastRun !== incarnation) return [];
  const oldest = new Map<string, number>();
  for await (const page of pagesOf(disk, "history", COVERED_ADDRESS))
    for (const [address] of page) {
      const bucket = bucketAt(address);
      oldest.set(bucket, Math.min(oldest.get(bucket) ?? Date.now(), parseHistoryAddress(address).until));
    }
  return [...oldest].map(([bucket, until]) => [bucket, Date.now() - until + UNKNOWN_KEEP_DAYS * DAY_MS]);
}
