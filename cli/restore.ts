/** `tabring restore`: writes the keys and tables of an archive into a cluster. */

import { setTimeout as sleep } from "node:timers/promises";
import type { ArchiveSource, RestoreOptions, RestoreReport, Store } from "../src/client/api.ts";
import { InvalidTableRequestError, NoMajorityError, NoTableError, TablesFullError } from "../src/base/errors.ts";
import { InvalidArgumentError } from "../src/host/driver/arguments.ts";
import { verifyArchive } from "../src/client/store/backup/archive.ts";
import { undoesAccess } from "../src/client/store/backup/held-guests.ts";
import { holdGuests } from "../src/server/storage/guest-hold.ts";
import { messageOf } from "../src/server/storage/private-files.ts";
import { withArchive } from "./archive-files.ts";
import { assertOneOf, bucketNamed, usageFailure } from "./arguments.ts";
import { RETRY_MS, assertDataOnline, isPassing, linksSettled } from "./cluster-waits.ts";
import type { Call, Command } from "./command.ts";
import { CommandFailure, exitOf } from "./exit-codes.ts";
import { ARCHIVE_TIMEOUT_MS } from "./export.ts";
import { ownFolderOf } from "./link-source.ts";
import { counted, shownName } from "./printable.ts";
import { describe, report } from "./restore-report.ts";

const REPEAT_CHANGES =
  "The archive is from another cluster, and lacks later revocations, erasures and role changes. Repeat those";

export const restore: Command = {
  summary: "write the keys and tables of an archive into the cluster",
  operands: ["FILE"],
  details: `Verifies the archive in FILE, or with "-" on standard input, and then writes its keys, tables and roles.
Deleted keys, items and tables come back. A key or item that now has another value keeps it, and the exit code is 4
unless --existing is given. If a table exists with other keys, nothing is restored. It is safe to run again.
In another cluster, users with a login get their own data back, unless that cluster has users with data already.
Its server then refuses guests until "tabring admit-guests", which requires --data.

  tabring restore backup.tabring
  tabring restore backup.tabring --bucket notes --into notes-of-monday
  tabring restore backup.tabring --table orders --into orders-of-monday`,
  flags: {
    bucket: ["NAME", "restore only this bucket"],
    table: ["NAME", "restore only this table"],
    into: ["NAME", "restore --bucket or --table under this name"],
    "no-tables": ["", "leave out the tables"],
    "no-roles": ["", "leave out the roles and revocations"],
    "no-settings": ["", "do not check that the cluster has the archived settings of buckets"],
    "no-hold-guests": ["", "restore another cluster's archive without making the server refuse guests"],
    existing: ["keep|beside|replace", "for a key with another value: keep it, add a sibling, or overwrite it"],
    deleted: ["restore|keep", "for a deleted key: bring it back (default), or leave it deleted"],
    erased: ["skip|restore", "for the data of users erased since: skip it (default), or bring it back"],
    persons: ["archive|cluster", "if both have users with data: whose data under {self} stays within reach"],
    verify: ["", "only check the archive; this needs no link"],
  },
  timeoutMs: ARCHIVE_TIMEOUT_MS,
  async run(call) {
    const { flags, signal } = call;
    for (const flag of ["bucket", "table", "into", "no-tables", "no-roles", "existing", "deleted", "erased", "persons"])
      assertOneOf(flags, "verify", flag);
    for (const flag of ["no-settings", "no-hold-guests"]) assertOneOf(flags, "verify", flag);
    for (const flag of ["bucket", "no-tables"]) assertOneOf(flags, "table", flag);
    const { table, existing, deleted, erased, persons } = flags;
    const [bucket, into] = [bucketNamed("bucket", flags["bucket"]), bucketNamed("into", flags["into"])];
    if (into !== undefined && (bucket ?? table) === undefined)
      throw usageFailure("--into requires --bucket or --table", "Pass both");
    const tables = "no-tables" in flags ? false : undefined;
    const roles = "no-roles" in flags ? false : undefined;
    const settings = "no-settings" in flags ? false : undefined;
    const options = {
      bucket,
      table,
      tables,
      roles,
      settings,
      into,
      existing,
      deleted,
      erased,
      persons,
    } as RestoreOptions;
    await withArchive(call, async (source) => {
      if ("verify" in flags) return describe(call, await verifyArchive(source, signal));
      const store = await call.connect();
      await linksSettled(store, call);
      if (table === undefined) assertDataOnline(store);
      const { cluster } = store.invite;
      const folder = await ownFolderOf(cluster, flags);
      const hold = "no-hold-guests" in flags ? false : holderOf(folder, call);
      const result = await restoreAll(store, call, source, {
        ...options,
        ...(hold !== undefined && { holdGuests: hold }),
      });
      if (!hold && undoesAccess(result.archive, cluster, options))
        call.terminal.note(`${REPEAT_CHANGES} before users can reach this cluster.`);
      if (bucket !== undefined && result.keys === 0)
        throw new CommandFailure("notFound", `The archive has no bucket ${shownName(bucket)}. Nothing was changed.`);
      await report(call, result);
      const items = result.tables.reduce((sum, { keptBecause }) => sum + keptBecause.changed, 0);
      const unfit = (result.keptBecause["too-long"] ?? 0) + (result.keptBecause["too-large"] ?? 0);
      if (unfit > 0)
        throw new CommandFailure("incomplete", `Skipped ${counted(unfit, "key")} that would be too long or too large.`);
      const kept = (result.roles ?? []).filter(({ outcome }) => outcome === "kept").length;
      const changed = [
        counted(result.keptBecause.changed, "key"),
        counted(items, "item"),
        counted(kept, "role"),
      ].filter((count) => !count.startsWith("0"));
      if (changed.length > 0 && existing === undefined)
        throw new CommandFailure(
          "conflict",
          `Skipped ${changed.join(" and ")} with another value. Choose with --existing keep, beside or replace.`,
        );
    });
  },
};

/** Only the server's own folder can tell it to refuse guests. */
function holderOf(folder: string | undefined, { terminal }: Call): (() => Promise<void>) | undefined {
  if (folder === undefined) return undefined;
  const advice = `and then run "tabring admit-guests --data ${folder}". The server refuses new guests until then.`;
  // The restore may start several times.
  let held: Promise<void> | undefined;
  return () => (held ??= holdGuests(folder).then(() => terminal.note(`${REPEAT_CHANGES}, ${advice}`)));
}

/** A restore is idempotent, so it starts again if a member leaves midway, for as long as it keeps making progress. */
async function restoreAll(
  store: Store,
  call: Call,
  source: ArchiveSource,
  options: RestoreOptions,
): Promise<RestoreReport> {
  const { terminal, signal, timeoutMs } = call;
  const earlier = { written: 0, broughtBack: 0, versions: 0 };
  let furthest = { keys: 0, at: performance.now() };
  let items = 0;
  for (;;) {
    let now = { written: 0, broughtBack: 0, versions: 0 };
    const onProgress: RestoreOptions["onProgress"] = (progress) => {
      now = progress;
      if (progress.keys > furthest.keys) furthest = { keys: progress.keys, at: performance.now() };
      ({ items } = progress);
      const [done, all] =
        items > 0 ? [items, counted(progress.ofItems, "item")] : [progress.keys, counted(progress.of, "record")];
      terminal.progress(`Restoring: ${done.toLocaleString("en")} of ${all}`);
    };
    try {
      const last = await store.restore(source, {
        ...options,
        signal,
        onProgress,
        onNotice: (text) => terminal.complain(text),
      });
      // The last attempt found the keys of the earlier ones unchanged.
      const moved = Math.min(earlier.written, last.unchanged);
      return {
        ...last,
        written: last.written + moved,
        unchanged: last.unchanged - moved,
        broughtBack: last.broughtBack + earlier.broughtBack,
        versions: last.versions + earlier.versions,
      };
    } catch (error) {
      for (const name of ["written", "broughtBack", "versions"] as const) earlier[name] += now[name];
      const sofar = `At least ${counted(earlier.written, "key")} had been written. Run the command again to continue.`;
      if (signal.aborted && items > 0)
        terminal.complain("The restore was interrupted among the tables. Run the command again to continue.");
      else if (signal.aborted && earlier.written > 0) terminal.complain(`The restore was interrupted. ${sofar}`);
      // The cluster cannot take the archive without a further flag, such as --persons.
      if (error instanceof InvalidArgumentError) throw new CommandFailure("usage", error.message);
      // The store has already waited for the tables, and its errors about them say how far it got.
      if (error instanceof NoMajorityError) throw new CommandFailure("unreachable", error.message);
      if (error instanceof NoTableError) throw new CommandFailure("notFound", error.message);
      if (error instanceof InvalidTableRequestError) throw new CommandFailure("conflict", error.message);
      if (error instanceof TablesFullError) throw error;
      if (signal.aborted || (earlier.written === 0 && !isPassing(error))) throw error;
      if (!isPassing(error) || performance.now() - furthest.at > timeoutMs)
        throw new CommandFailure(
          exitOf(error),
          `The restore stopped: ${messageOf(error).replace(/ The restore is incomplete:.*/, "")} ${sofar}`,
        );
      terminal.progress("Waiting for members that do not answer");
      await sleep(RETRY_MS, undefined, { signal });
    }
  }
}
