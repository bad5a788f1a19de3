/** What `tabring restore` prints about an archive and about its result. */

import type { ArchiveManifestInfo, RestoreReport, TableRestoreReport } from "../src/client/api.ts";
import type { Call } from "./command.ts";
import { contentsOf, partialKeysNote } from "./export.ts";
import { counted, jsonLine, shownName, shownTable, shownTime } from "./printable.ts";

const NAMED_KEYS_MAX = 20;
const OUTCOMES = { written: "restored", unchanged: "unchanged", kept: "skipped, because it was changed" };

function summaryOf(archive: ArchiveManifestInfo) {
  const { id, cluster, beganAt, prefix, records, bytes, parts, parameters, tables, lacksTables, roles, lacksRoles } =
    archive;
  const unread = [...new Set(parts.slice(0, parameters.partitions).flatMap((part) => part.unread))];
  const bucket = prefix.slice(0, -1) || undefined;
  const { partialKeys = [], personsFrom } = archive;
  const partial = partialKeys.length > 0 && { partialKeys };
  return {
    id,
    cluster,
    beganAt,
    bucket,
    records,
    bytes,
    complete: archive.complete,
    unread,
    tables,
    lacksTables,
    roles,
    lacksRoles,
    personsFrom,
    ...partial,
  };
}

export async function describe({ isJson, terminal }: Call, archive: ArchiveManifestInfo): Promise<void> {
  const { cluster, beganAt, tables } = archive;
  if (isJson) await terminal.json(summaryOf(archive));
  else if (!terminal.isQuiet)
    await terminal.lines([
      `The archive is intact: ${contentsOf(archive)} of the cluster ${shownName(cluster)}, from ${shownTime(beganAt)}.`,
      ...tables.map((table) => `Table ${shownTable(table)}: ${counted(table.items, "item")}`),
      ...(archive.roles ?? []).map((name) => `Role ${name}`),
      ...personsLine(archive),
    ]);
  noteLimits(terminal, archive);
}

export async function report({ isJson, terminal, flags }: Call, result: RestoreReport): Promise<void> {
  const {
    written,
    broughtBack,
    unchanged,
    kept,
    skipped,
    unfit = [],
    roles = [],
    settings = [],
    tables,
    archive,
  } = result;
  if (isJson) await terminal.json({ ...result, archive: summaryOf(archive) });
  else if (!terminal.isQuiet) {
    const named = [
      ...[...unfit, ...skipped].map(({ key, reason }) => `Skipped (${reason}): ${shownName(key)}`),
      ...tables.flatMap((table) =>
        table.skipped.map(({ key, reason }) => `Skipped (${reason}): ${shownTable(table)} ${jsonLine(key)}`),
      ),
    ].slice(0, NAMED_KEYS_MAX);
    const erased = [result, ...tables].reduce((sum, { keptBecause }) => sum + (keptBecause.erased ?? 0), 0);
    const unnamed = tables.reduce((sum, table) => sum + table.kept, kept) - named.length - erased;
    const ofBuckets =
      `Restored ${counted(written, "key")}${broughtBack > 0 ? `, of which ${broughtBack} had been deleted` : ""}; ` +
      `${unchanged} unchanged, ${kept} skipped.`;
    await terminal.lines([
      ...named,
      ...(unnamed > 0 ? [`Skipped ${unnamed} more; --json names up to 10,000.`] : []),
      ...(erased > 0 ? [`Skipped ${counted(erased, "record")} of users who have been erased since the export.`] : []),
      ...("table" in flags ? [] : [ofBuckets]),
      ...tables.map(lineOf),
      ...roles.map(({ name, outcome }) => `Role ${name}: ${OUTCOMES[outcome]}`),
      ...settings.map(({ name, outcome }) => `Settings of the bucket ${shownName(name)}: ${OUTCOMES[outcome]}`),
      ...personsLine(result),
    ]);
  }
  if (tables.length < archive.tables.length && !("table" in flags))
    terminal.note(`The archive also has ${counted(archive.tables.length, "table")}, which this command left out.`);
  noteLimits(terminal, archive);
}

function personsLine({ personsFrom }: { readonly personsFrom?: string }): string[] {
  return personsFrom === undefined ? [] : [`Users have the persons of the cluster ${shownName(personsFrom)}.`];
}

function lineOf(table: TableRestoreReport): string {
  const { settings, written, unchanged, kept } = table;
  return (
    `Restored ${counted(written, "item")} to the ${settings === "created" ? "new " : ""}table ${shownTable(table)}; ` +
    `${unchanged} unchanged, ${kept} skipped.` +
    (settings === "kept" ? " The table keeps its settings, which differ from the archived ones." : "")
  );
}

function noteLimits(terminal: Call["terminal"], archive: ArchiveManifestInfo): void {
  const { length } = summaryOf(archive).unread;
  if (length > 0)
    terminal.note(`The export could not read ${counted(length, "member")}, and lacks what only they had.`);
  if (archive.complete === false) terminal.note("The archive may be incomplete.");
  if (archive.lacksTables) terminal.note("The export could not read the cluster's tables, so the archive lacks them.");
  if (archive.lacksRoles) terminal.note("The export could not read the cluster's roles, so the archive lacks them.");
  const ofKeys = partialKeysNote(archive);
  if (ofKeys !== undefined) terminal.note(ofKeys);
}
