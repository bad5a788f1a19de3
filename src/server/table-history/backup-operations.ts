/**
 * DynamoDB's operations on backups, as one server runs them. A backup is a snapshot and a manifest in that server's
 * archive. `client/dynamodb/backups.ts` combines the replies of several servers.
 *
 * Limits: BACKUPS_MAX backups.
 */

import { toHex } from "../../base/bytes.ts";
import { TableRestoreError } from "../../base/errors.ts";
import {
  type Backup,
  backupArnOf,
  backupDescription,
  backupDetails,
  backupSummary,
} from "../../core/dynamodb/backups/backup-description.ts";
import * as inputs from "../../core/dynamodb/backups/backup-inputs.ts";
import { sourceTableIn } from "../../core/dynamodb/backups/continuous-backups.ts";
import { type RestoreTarget, restoredSettings } from "../../core/dynamodb/backups/restored-settings.ts";
import { arnOf, nameIn } from "../../core/dynamodb/catalog/arn.ts";
import { descriptionOf } from "../../core/dynamodb/catalog/description.ts";
import { type TypedSettings, tableOf } from "../../core/dynamodb/catalog/table.ts";
import { hasExpired } from "../../core/dynamodb/catalog/time-to-live.ts";
import { requestIn } from "../../core/dynamodb/engine.ts";
import { DynamoDbError, invalid } from "../../core/dynamodb/errors.ts";
import type { Request } from "../../core/dynamodb/operation.ts";
import { validated } from "../../core/dynamodb/validation/shape.ts";
import type { TypedItem } from "../../core/dynamodb/values/attribute-value.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { TYPED } from "../../core/tables/rows/address.ts";
import type { Row } from "../../core/tables/rows/entry.ts";
import { historyAddress } from "../../core/tables/point-in-time/history-setting.ts";
import type { Rows } from "../../core/tables/rows/rows.ts";
import type { DynamoDbCall, DynamoDbReply } from "../../core/tables/table-request.ts";
import { pagesOf, readFrames, readManifests, removeFiles, writeFrames, writeManifest } from "./archive-files.ts";
import type { ArchiveParts } from "./recorder.ts";
import type { Restorer } from "./restorer.ts";
import { type TableImage, itemsOf, settingsView } from "./table-image.ts";

const PREFIX = "backup-";
const BACKUPS_MAX = 1_000;

interface ArchivedTables extends Pick<Restorer, "restore"> {
  /** Rows that include every write acknowledged before the call. */
  currentRows(): Promise<Rows>;
  imageAt(table: string, at: Millis): Promise<TableImage>;
}

export class BackupOperations {
  /** The backups that are being written. */
  readonly writing = new Set<Promise<object>>();
  readonly #parts: ArchiveParts;
  readonly #tables: ArchivedTables;
  /** By ARN. */
  readonly #backups = new Map<string, Backup>();
  /** One element for each running restore. */
  readonly #inUse: Backup[] = [];

  constructor(parts: ArchiveParts, tables: ArchivedTables) {
    this.#parts = parts;
    this.#tables = tables;
  }

  async load(): Promise<void> {
    const { files, notice } = this.#parts;
    for (const backup of await readManifests<Backup>(files, PREFIX, notice)) this.#backups.set(backup.arn, backup);
  }

  async answer({ action, body }: DynamoDbCall): Promise<DynamoDbReply> {
    try {
      return { isError: false, body: JSON.stringify(await this.#evaluate(action, requestIn(body))) };
    } catch (error) {
      if (error instanceof DynamoDbError) return error.reply;
      throw error;
    }
  }

  async #evaluate(action: string, request: Request): Promise<object> {
    if (action === "CreateBackup") return this.#create(request);
    if (action === "ListBackups") return this.#list(request);
    if (action === "RestoreTableFromBackup") return this.#restoreBackup(request);
    if (action === "RestoreTableToPointInTime") return this.#restoreMoment(request);
    const backup = this.#find(validated(inputs.ONE_BACKUP, request).BackupArn);
    if (action !== "DeleteBackup") return { BackupDescription: backupDescription(backup, "AVAILABLE") };
    if (this.#inUse.includes(backup))
      throw new DynamoDbError("BackupInUseException", `A table is being restored from the backup ${backup.arn}`);
    await removeFiles(this.#parts.files, backup.id);
    this.#backups.delete(backup.arn);
    return { BackupDescription: backupDescription(backup, "DELETED") };
  }

  #find(arn: string): Backup {
    const backup = this.#backups.get(arn);
    if (backup === undefined) throw new TableRestoreError("no-history", `Backup not found: ${arn}`);
    return backup;
  }

  async #create(request: Request): Promise<object> {
    const { TableName, BackupName: name } = validated(inputs.CREATE, request);
    if (this.#backups.size >= BACKUPS_MAX)
      throw new DynamoDbError("LimitExceededException", `A server keeps at most ${BACKUPS_MAX} backups. Delete some.`);
    const rows = await this.#tables.currentRows();
    const written = this.#write(rows, TableName, name);
    this.writing.add(written);
    return written.finally(() => this.writing.delete(written));
  }

  async #write(rows: Rows, table: string, name: string): Promise<object> {
    const { files, clock, random } = this.#parts;
    const { settings, storedName } = sourceTableIn(rows, table);
    const [items, at] = [itemsOf(rows, storedName), Math.floor(clock.wall())];
    const suffix = `${String(at).padStart(14, "0")}-${toHex(random(4))}`;
    const [id, arn] = [PREFIX + suffix, backupArnOf(settings.name, suffix)];
    try {
      const bytes = await writeFrames(files, `${id}.snapshot`, 0, pagesOf(items));
      const backup: Backup = { id, arn, name, at, settings, items: items.length, bytes };
      await writeManifest(files, backup);
      this.#backups.set(arn, backup);
      return { BackupDetails: backupDetails(backup, "AVAILABLE") };
    } catch (error) {
      await removeFiles(files, id);
      throw new TableRestoreError("unavailable", `No backup was made (${String(error)}). Check the server's disk.`);
    }
  }

  /** The gateway sorts and pages the list. */
  #list(request: Request): object {
    const input = validated(inputs.LIST, request);
    const { TableName, BackupType = "USER", TimeRangeLowerBound = 0, TimeRangeUpperBound = Infinity } = input;
    const backups = [...this.#backups.values()]
      .filter(({ settings }) => TableName === undefined || settings.name === nameIn(TableName))
      .filter(({ at }) => at >= TimeRangeLowerBound && at < TimeRangeUpperBound);
    return BackupType === "USER" || BackupType === "ALL" ? backups.map(backupSummary) : [];
  }

  async #restoreBackup(request: Request): Promise<object> {
    const input = validated(inputs.RESTORE_BACKUP, request);
    const backup = this.#find(input.BackupArn);
    const pages = readFrames<Row[]>(this.#parts.files, `${backup.id}.snapshot`, backup.bytes);
    this.#inUse.push(backup);
    try {
      return await this.#restore(input, backup.settings, pages, backup.at, backup.arn);
    } finally {
      this.#inUse.splice(this.#inUse.indexOf(backup), 1);
    }
  }

  async #restoreMoment(request: Request): Promise<object> {
    const input = validated(inputs.RESTORE_MOMENT, request);
    const { SourceTableName, SourceTableArn, RestoreDateTime: at, UseLatestRestorableTime = false } = input;
    if ((SourceTableName === undefined) === (SourceTableArn === undefined))
      throw invalid("Specify exactly one of SourceTableName and SourceTableArn");
    if (UseLatestRestorableTime === (at !== undefined))
      throw invalid("Specify exactly one of RestoreDateTime and UseLatestRestorableTime");
    const name = nameIn(SourceTableName ?? SourceTableArn!);
    if (at !== undefined) {
      const { settings, pages } = await this.#tables.imageAt(TYPED + name, at);
      return this.#restore(input, sourceTableIn(settings, name).settings, pages, at);
    }
    const rows = await this.#tables.currentRows();
    const { settings, storedName } = sourceTableIn(rows, name);
    if (rows.get(historyAddress(storedName)) === undefined)
      throw new TableRestoreError("no-history", `Point in time recovery is not enabled for table '${name}'`);
    return this.#restore(input, settings, pagesOf(itemsOf(rows, storedName)), this.#parts.clock.wall());
  }

  async #restore(input: RestoreTarget, source: TypedSettings, pages: TableImage["pages"], at: Millis, arn?: string) {
    const settings = restoredSettings(source, input, Math.floor(this.#parts.clock.wall()));
    const target = { name: settings.name, typed: true, settings: JSON.stringify(settings) };
    const isLive = ([, text]: Row): boolean =>
      this.#parts.keepsExpired === true ||
      source.ttlAttribute === undefined ||
      !hasExpired(source, JSON.parse(text!) as TypedItem, at);
    const ItemCount = await this.#tables.restore(target, pages, isLive);
    const RestoreSummary = {
      SourceBackupArn: arn,
      SourceTableArn: arnOf(source.name),
      RestoreDateTime: at / 1_000,
      RestoreInProgress: false,
    };
    return { TableDescription: { ...descriptionOf(tableOf(settings), settingsView([])), ItemCount, RestoreSummary } };
  }
}
