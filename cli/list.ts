/** `tabring list`: prints the buckets, or a bucket's entries. It keeps one page of entries in memory. */

import type { Store } from "../src/client/api.ts";
import { IncompleteListError } from "../src/base/errors.ts";
import { countOf, usageFailure } from "./arguments.ts";
import { splitPath, versionsOfEntry, viewsOf } from "./bucket-entries.ts";
import { assertDataOnline, awaitedNote, retrying } from "./cluster-waits.ts";
import type { Call, Command } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";
import { counted, shownName, shownTable } from "./printable.ts";
import { TABLE_FLAG, knownTables, listItems, tableOf } from "./tables.ts";
import { cipherOf, linesOf, recordOf, unsealed } from "./values.ts";

const PAGE_KEYS = 1_000;

export const list: Command = {
  summary: "list the buckets, a bucket's keys and values, or a table's items",
  operands: ["[BUCKET[/PREFIX]]"],
  details: `Without an argument, lists the buckets that hold data. Otherwise prints a line with the key, a tab and
the value for each key, and for each sibling of a conflict. Exits with 7 if keys may be missing.
If the bucket has no such keys, lists the table of that name, with TABLE/PARTITION[/SORT] as each item's key.

  tabring list notes/2026-
  tabring list cards --json | jq .value.title`,
  flags: {
    keys: ["", "print only the keys"],
    limit: ["N", "print at most this many keys"],
    after: ["BUCKET/KEY", "start after this key"],
    reverse: ["", "list in descending order"],
    ...TABLE_FLAG,
  },
  async run(call) {
    const [path] = call.operands;
    const isComplete = await (path === undefined ? listBuckets(call) : listEntries(call, path));
    if (!isComplete)
      throw new CommandFailure(
        "incomplete",
        "The list may be incomplete or stale: too few nodes replied. Retry, or open the tabs that hold the data.",
      );
  },
};

async function listBuckets(call: Call): Promise<boolean> {
  const flag = Object.keys(list.flags).find((name) => name in call.flags);
  if (flag !== undefined) throw usageFailure(`--${flag} applies to the keys of a bucket`, "Name the bucket");
  const store = await call.connect();
  // A guest's list is incomplete for good if its role has wildcards, so waiting would not help.
  const isGuest = store.status.guest !== undefined;
  const { result, isComplete } = await completed(store, call, !isGuest, async (signal) => {
    const buckets = await store.listBuckets({ reserved: true, offline: "keep", signal });
    return { result: buckets, isComplete: buckets.complete };
  });
  for (const { name } of result)
    await (call.isJson ? call.terminal.json({ bucket: name }) : call.terminal.lines([shownName(name)]));
  const tables = await knownTables(store, call);
  if (tables.length > 0) call.terminal.note(`Tables: ${tables.map(shownTable).join(", ")}`);
  if (isGuest && !isComplete)
    throw new CommandFailure("incomplete", "A guest may be unable to find all its buckets. List a bucket by its name.");
  return isComplete;
}

async function listEntries(call: Call, path: string): Promise<boolean> {
  const { flags, terminal } = call;
  const { bucket, rest: prefix } = splitPath(path);
  const most = flags["limit"] === undefined ? Infinity : countOf("limit", flags["limit"]);
  if (flags["after"]?.startsWith(`${bucket}/`) === false)
    throw usageFailure("--after names a key outside the bucket", `Use --after ${bucket}/KEY`);
  let after = flags["after"]?.slice(bucket.length + 1);
  const store = await call.connect();
  const [views, cipher] = [viewsOf(store, bucket), cipherOf(store)];
  let [count, conflicts, isWhole] = [0, 0, true];
  for (let hasMore = !("table" in flags); hasMore && count < most;) {
    const limit = Math.min(PAGE_KEYS, most - count);
    const options = { prefix, limit, reverse: "reverse" in flags, ...(after !== undefined && { after }) };
    const page = await completed(store, call, isWhole, async (signal) => {
      const result = await Promise.all([views.all, views.newest].map((view) => view.list({ ...options, signal })));
      return { result, isComplete: result.every(({ complete }) => complete) };
    });
    const all = page.result[0]!;
    const newest = new Map(page.result[1]!.map((entry) => [entry.key, entry]));
    for (const entry of all) {
      const key = `${bucket}/${entry.key}`;
      const versions = unsealed(cipher, key, versionsOfEntry(entry, newest.get(entry.key)));
      const conflict = versions.length > 1;
      if (conflict) conflicts++;
      if (call.isJson) await terminal.json("keys" in flags ? { key, conflict } : recordOf(key, versions));
      else await terminal.lines("keys" in flags ? [shownName(key)] : linesOf(key, versions, terminal.isInteractive));
    }
    isWhole = page.isComplete && isWhole;
    count += all.length;
    after = all.at(-1)?.key;
    hasMore = all.length === limit;
    if (hasMore && !terminal.isInteractive) terminal.progress(`Listing: ${counted(count, "key")}`);
  }
  // A script that pages through a bucket ends with an empty page.
  const table = count === 0 && isWhole ? await tableOf(store, call) : undefined;
  if (table !== undefined && after !== undefined && !("table" in flags))
    terminal.note(`--after applies to the bucket ${bucket}, and not to the table of that name.`);
  else if (table !== undefined) await listItems(store, call, table);
  if (conflicts > 0)
    terminal.note(`${counted(conflicts, "key")} with siblings; "tabring get" tells who wrote them when.`);
  return isWhole;
}

/** Reads until the result is complete. After the timeout, or unless `waits`, settles for a partial result. */
async function completed<Read extends { readonly isComplete: boolean }>(
  store: Store,
  call: Call,
  waits: boolean,
  read: (signal: AbortSignal) => Promise<Read>,
): Promise<Read> {
  let last: Read | undefined;
  try {
    await retrying(call, async ({ timeoutMs, signal }) => {
      const limit = AbortSignal.timeout(timeoutMs);
      last = await read(AbortSignal.any([signal, limit])).catch((error: unknown) => {
        throw limit.aborted ? new IncompleteListError("the bucket") : error;
      });
      const isAway = store.status.awaited !== undefined && store.status.reachable === store.status.members;
      if (waits && !last.isComplete && !isAway) throw new IncompleteListError("the bucket");
    });
  } catch (error) {
    if (!(error instanceof IncompleteListError)) throw error;
  }
  assertDataOnline(store);
  const note = waits && last?.isComplete === false ? awaitedNote(store) : undefined;
  if (note !== undefined) call.terminal.note(note);
  if (last !== undefined) return last;
  throw new CommandFailure("unreachable", "No node that holds data replied in time. Retry, or use a longer --timeout.");
}
