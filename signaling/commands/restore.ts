/** `tabring restore`: writes the keys of an archive into a cluster. */

import { setTimeout as sleep } from "node:timers/promises";
import type { ArchiveManifestInfo, ArchiveSource, RestoreOptions, RestoreReport, Store } from "../../src/api.ts";
import { verifyArchive } from "../../src/store/backup/archive.ts";
import { messageOf } from "../storage/private-files.ts";
import { withArchive } from "./archive-files.ts";
import { assertOneOf, bucketNamed, usageFailure } from "./arguments.ts";
import { RETRY_MS, assertDataOnline, isPassing, linksSettled } from "./cluster-waits.ts";
import type { Call, Command } from "./command.ts";
import { CommandFailure, exitOf } from "./exit-codes.ts";
import { ARCHIVE_TIMEOUT_MS, NO_TABLES } from "./export.ts";
import { counted, shownName, shownSize, shownTime } from "./printable.ts";

const NAMED_KEYS_MAX = 20;

export const restore: Command = {
  summary: "write the keys of an archive into the cluster",
  operands: ["FILE"],
  details: `Verifies the archive in FILE, or with "-" on standard input, and then writes its keys.
Deleted keys come back. A key that now has another value keeps it, and the exit code is 4 unless --existing is given.
It is safe to run again.
${NO_TABLES}

  tabring restore backup.tabring
  tabring restore backup.tabring --bucket notes --into notes-of-monday`,
  flags: {
    bucket: ["NAME", "restore only this bucket"],
    into: ["NAME", "restore --bucket under this name"],
    existing: ["keep|beside|replace", "for a key with another value: keep it, add a sibling, or overwrite it"],
    deleted: ["restore|keep", "for a deleted key: bring it back (default), or leave it deleted"],
    verify: ["", "only check the archive; this needs no link"],
  },
  timeoutMs: ARCHIVE_TIMEOUT_MS,
  async run(call) {
    const { flags, signal } = call;
    for (const flag of ["bucket", "into", "existing", "deleted"]) assertOneOf(flags, "verify", flag);
    const [bucket, into] = [bucketNamed("bucket", flags["bucket"]), bucketNamed("into", flags["into"])];
    if (into !== undefined && bucket === undefined) throw usageFailure("--into requires --bucket", "Pass both");
    const options = { bucket, into, existing: flags["existing"], deleted: flags["deleted"] } as RestoreOptions;
    await withArchive(call, async (source) => {
      if ("verify" in flags) return describe(call, await verifyArchive(source, signal));
      const store = await call.connect();
      await linksSettled(store, call);
      assertDataOnline(store);
      const result = await restoreAll(store, call, source, options);
      if (bucket !== undefined && result.keys === 0)
        throw new CommandFailure("notFound", `The archive has no bucket ${shownName(bucket)}. Nothing was changed.`);
      await report(call, result);
      const { changed } = result.keptBecause;
      if (changed > 0 && !("existing" in flags))
        throw new CommandFailure(
          "conflict",
          `Skipped ${counted(changed, "key")} with another value. Choose with --existing keep, beside or replace.`,
        );
    });
  },
};

/** A restore is idempotent, so it starts again if a member leaves midway, for as long as it keeps making progress. */
async function restoreAll(store: Store, call: Call, source: ArchiveSource, options: RestoreOptions) {
  const { terminal, signal, timeoutMs } = call;
  const earlier = { written: 0, broughtBack: 0, versions: 0 };
  let furthest = { keys: 0, at: performance.now() };
  for (;;) {
    let now = { written: 0, broughtBack: 0, versions: 0 };
    const onProgress: RestoreOptions["onProgress"] = (progress) => {
      now = progress;
      if (progress.keys > furthest.keys) furthest = { keys: progress.keys, at: performance.now() };
      terminal.progress(`Restoring: ${progress.keys.toLocaleString("en")} of ${counted(progress.of, "record")}`);
    };
    try {
      const last = await store.restore(source, { ...options, signal, onProgress });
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
      if (signal.aborted && earlier.written > 0) terminal.complain(`The restore was interrupted. ${sofar}`);
      if (signal.aborted || (earlier.written === 0 && !isPassing(error))) throw error;
      if (!isPassing(error) || performance.now() - furthest.at > timeoutMs)
        throw new CommandFailure(exitOf(error), `The restore stopped: ${messageOf(error)} ${sofar}`);
      terminal.progress("Waiting for members that do not answer");
      await sleep(RETRY_MS, undefined, { signal });
    }
  }
}

function summaryOf({ id, cluster, beganAt, prefix, records, bytes, parts }: ArchiveManifestInfo) {
  const unread = [...new Set(parts.flatMap((part) => part.unread))];
  return { id, cluster, beganAt, bucket: prefix.slice(0, -1) || undefined, records, bytes, unread, tables: false };
}

async function describe({ isJson, terminal }: Call, archive: ArchiveManifestInfo): Promise<void> {
  const { cluster, beganAt, records, bytes } = archive;
  if (isJson) await terminal.json(summaryOf(archive));
  else if (!terminal.isQuiet)
    await terminal.lines([
      `The archive is intact: ${counted(records, "record")} (${shownSize(bytes)}) of the cluster ` +
        `${shownName(cluster)}, from ${shownTime(beganAt)}.`,
    ]);
  noteLimits(terminal, archive);
}

async function report({ isJson, terminal }: Call, result: RestoreReport): Promise<void> {
  const { written, broughtBack, unchanged, kept, skipped, archive } = result;
  if (isJson) await terminal.json({ ...result, archive: summaryOf(archive) });
  else if (!terminal.isQuiet) {
    const named = skipped.slice(0, NAMED_KEYS_MAX).map(({ key, reason }) => `Skipped (${reason}): ${shownName(key)}`);
    await terminal.lines([
      ...named,
      ...(kept > named.length ? [`Skipped ${kept - named.length} more; --json names up to 10,000.`] : []),
      `Restored ${counted(written, "key")}${broughtBack > 0 ? `, of which ${broughtBack} had been deleted` : ""}; ` +
        `${unchanged} unchanged, ${kept} skipped.`,
    ]);
  }
  noteLimits(terminal, archive);
}

function noteLimits(terminal: Call["terminal"], archive: ArchiveManifestInfo): void {
  const { length } = summaryOf(archive).unread;
  if (length > 0)
    terminal.note(`The export could not read ${counted(length, "member")}, and lacks what only they had.`);
  terminal.note(NO_TABLES);
}
