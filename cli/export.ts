/** `tabring export`: writes the cluster's buckets and tables to an archive, while the cluster stays in use. */

import type { ArchiveManifestInfo, Store } from "../src/client/api.ts";
import { IncompleteGatheringError } from "../src/base/errors.ts";
import { verdictOf, verifyArchive } from "../src/client/store/backup/archive.ts";
import { ArchiveDraft } from "./archive-files.ts";
import { bucketNamed, usageFailure } from "./arguments.ts";
import { DATA_AWAY, isDataAway, linksSettled } from "./cluster-waits.ts";
import type { Call, Command } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";
import { counted, shownName, shownSize } from "./printable.ts";

/** Longer than the 45 seconds after which the ring continues without a closed tab. */
export const ARCHIVE_TIMEOUT_MS = 60_000;
/** With `--allow-incomplete`, every partition would otherwise wait out the whole timeout for the same members. */
const HURRIED_MS = 1_000;

export const exportArchive: Command = {
  summary: "write all buckets and tables to an archive",
  operands: ["FILE"],
  details: `Writes all buckets, tables and roles to FILE, or with "-" to standard output. FILE appears, or replaces an
earlier archive, only when it is whole and verified. It is not encrypted, and only its owner can read it.
All tables are from one moment. The archive includes the settings of buckets.
If a closed device may have later changes, the archive is saved, and the exit code is 7.

  tabring export ~/backup.tabring
  tabring export - | gzip > ~/backup.tabring.gz`,
  flags: {
    bucket: ["NAME", "export only this bucket, and no tables or roles"],
    "no-tables": ["", "export only the buckets"],
    "allow-incomplete": ["", "keep the archive even if members or tables are missing; the exit code is then 7"],
  },
  timeoutMs: ARCHIVE_TIMEOUT_MS,
  async run(call) {
    const { terminal, signal } = call;
    const file = call.operands[0]!;
    const bucket = bucketNamed("bucket", call.flags["bucket"]);
    if (file === "-" && terminal.isInteractive)
      throw usageFailure("An archive is binary, and would garble the terminal", "Name a file, or redirect the output");
    if (file === "-" && call.isJson) throw usageFailure('--json and "-" both use standard output', "Name a file");
    const draft = file === "-" ? undefined : await ArchiveDraft.create(file);
    try {
      const store = await call.connect();
      await linksSettled(store, call);
      /** For each partition, how many members were dormant when it was read. */
      const dormant: number[] = [];
      const chunks = chunksOf(store, call, bucket, dormant);
      const archive = await (draft?.fill(chunks, signal) ?? verifyArchive(() => printed(call, chunks), signal));
      const ofBuckets = isDataAway(store) ? DATA_AWAY : gapsIn(archive);
      const unread = [...(archive.lacksTables ? ["tables"] : []), ...(archive.lacksRoles ? ["roles"] : [])].join(
        " and ",
      );
      const gaps = unread === "" ? ofBuckets : `The ${unread} could not be read. ${ofBuckets ?? ""}`.trim();
      // The export has refused every gap that a retry could close. A closed device may stay away for days.
      if ((isDataAway(store) || unread !== "") && !("allow-incomplete" in call.flags)) throw noArchive(gaps!);
      if (bucket !== undefined && archive.records === 0 && gaps === undefined)
        throw new CommandFailure("notFound", `The bucket ${shownName(bucket)} has no keys. No archive was saved.`);
      signal.throwIfAborted();
      await draft?.publish();
      // A retry would not help with a key that is too large, so the archive of the other keys is always saved.
      const lacks = [gaps, partialKeysNote(archive)].filter((text) => text !== undefined);
      await report(call, archive, lacks.length === 0, Math.max(0, ...dormant));
      if (lacks.length > 0)
        throw new CommandFailure("incomplete", `The archive was saved, but is incomplete. ${lacks.join(" ")}`);
    } finally {
      await draft?.discard();
    }
  },
};

async function* chunksOf(store: Store, call: Call, bucket: string | undefined, dormant: number[]) {
  const { timeoutMs, terminal, signal } = call;
  const isLenient = "allow-incomplete" in call.flags;
  if (isDataAway(store) && !isLenient) throw noArchive(DATA_AWAY);
  let progress = "Exporting: waiting for the members";
  // A timer, because a partition that waits for an absent member reports nothing.
  const timer = setInterval(() => terminal.progress(progress), 100);
  try {
    yield* store.export({
      ...(bucket !== undefined && { bucket }),
      ...("no-tables" in call.flags && { tables: false }),
      ...(isLenient && { incomplete: "tell" }),
      partTimeoutMs: isLenient ? Math.min(timeoutMs, HURRIED_MS) : timeoutMs,
      signal,
      onProgress({ partitions, of, records, bytes, dormant: { length } }) {
        dormant[partitions - 1] = length;
        const percent = Math.floor((100 * partitions) / of);
        progress = `Exporting: ${percent}%, ${counted(records, "record")}, ${shownSize(bytes)}`;
      },
    });
  } catch (error) {
    if (!(error instanceof IncompleteGatheringError)) throw error;
    // The archive has ended, and names these keys itself.
    if (error.partialKeys !== undefined) return;
    const { reachable, seed, parameters } = store.status;
    const cause = String(error.cause);
    if (error.partition === parameters?.partitions)
      throw noArchive(cause, cause.startsWith("The tables") ? "--no-tables or --allow-incomplete" : undefined);
    throw noArchive(reachable === 0 && seed === "connected" ? DATA_AWAY : unanswered(error.unread));
  } finally {
    clearInterval(timer);
  }
}

async function* printed({ terminal }: Call, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    await terminal.write(chunk);
    yield chunk;
  }
}

function gapsIn({ parts, parameters }: ArchiveManifestInfo): string | undefined {
  const { complete, unreached } = verdictOf(parts.slice(0, parameters.partitions), parameters.w, false);
  return complete ? undefined : unanswered(unreached);
}

export function partialKeysNote({ partialKeys = [] }: ArchiveManifestInfo): string | undefined {
  if (partialKeys.length === 0) return undefined;
  const names = partialKeys.map((key) => shownName(key)).join(", ");
  return `Siblings of ${names} may be missing, because they were too large to be read at once and need a merge.`;
}

function unanswered(nodes: readonly string[]): string {
  const names = nodes.map((node) => node.slice(0, 6)).join(", ");
  return `Acknowledged writes may be missing, because these members are absent: ${names}.`;
}

function noArchive(why: string, flags = "--allow-incomplete"): CommandFailure {
  return new CommandFailure(
    "incomplete",
    `${why} No archive was saved. Retry later, or use ${flags} to save what can be read.`,
  );
}

/** For example "12 records and 2 tables with 300 items (41.2 kB)". */
export function contentsOf({ records, tables, bytes }: ArchiveManifestInfo): string {
  const items = tables.reduce((sum, table) => sum + table.items, 0);
  const ofTables = tables.length === 0 ? "" : ` and ${counted(tables.length, "table")} with ${counted(items, "item")}`;
  return `${counted(records, "record")}${ofTables} (${shownSize(bytes)})`;
}

async function report(call: Call, archive: ArchiveManifestInfo, complete: boolean, dormant: number): Promise<void> {
  const { terminal } = call;
  const file = call.operands[0]!;
  const { id, cluster, records, bytes, tables, lacksTables, partialKeys = [] } = archive;
  const partial = partialKeys.length > 0 && { partialKeys };
  const summary = `Exported ${contentsOf(archive)} of the cluster ${cluster}`;
  if (call.isJson)
    await terminal.json({ file, id, cluster, records, bytes, complete, dormant, tables, lacksTables, ...partial });
  else if (file === "-") terminal.note(`${summary}.`);
  else if (!terminal.isQuiet) await terminal.lines([`${summary} to ${shownName(file)}.`]);
  if ("bucket" in call.flags || "no-tables" in call.flags) terminal.note("Tables were left out.");
  if (dormant > 0) terminal.note(`Writes that exist only in ${counted(dormant, "closed tab")} are not included.`);
}
