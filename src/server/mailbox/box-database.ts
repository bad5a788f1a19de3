/**
 * The mailbox's file in the data folder, an SQLite database of its own. Its boxes are only hints, so it is in no
 * snapshot, and a corrupt file is replaced by an empty one: the tabs deposit their data again.
 *
 * Limit: each write is flushed on the main thread, so it delays signaling by the disk's latency.
 */

import { closeSync, existsSync, openSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { DatabaseSync, SQLTagStore } from "node:sqlite";
import { NewerFormatError, StorageError } from "../../base/errors.ts";
import type { Slot } from "../../host/mailbox/mailbox-messages.ts";
import type { Box, BoxStore } from "../../host/mailbox/mailboxes.ts";
import { PRIVATE_MODE, messageOf } from "../storage/private-files.ts";

export const MAILBOX_FILE = "tabring.mailbox";
const FORMAT = 1;
/** SQLITE_CORRUPT and SQLITE_NOTADB; see https://sqlite.org/rescode.html. */
const CORRUPT = [11, 26];

// The vacuum and the limit on the log make the files shrink with the data.
const SCHEMA = `
  PRAGMA auto_vacuum = FULL;
  PRAGMA locking_mode = EXCLUSIVE;
  PRAGMA journal_mode = WAL;
  PRAGMA synchronous = FULL;
  PRAGMA secure_delete = FAST;
  PRAGMA wal_autocheckpoint = 256;
  PRAGMA journal_size_limit = 1048576;
  CREATE TABLE IF NOT EXISTS boxes (
    id TEXT PRIMARY KEY, version INTEGER, bytes INTEGER, address TEXT, usedAt INTEGER, marks TEXT, head BLOB
  ) STRICT;
  CREATE TABLE IF NOT EXISTS slots (id TEXT, slot INTEGER, bytes BLOB, PRIMARY KEY (id, slot)) STRICT;
  PRAGMA user_version = ${FORMAT};
`;

const isCorrupt = (error: unknown): boolean => CORRUPT.includes(Number(Reflect.get(Object(error), "errcode")) & 0xff);

export const hasMailbox = (folder: string): boolean => existsSync(join(folder, MAILBOX_FILE));

export class BoxDatabase implements BoxStore {
  readonly #path: string;
  readonly #notice: (text: string) => void;
  #database!: DatabaseSync;
  #sql!: SQLTagStore;
  /** Called after a corrupt file has been replaced while the server runs. */
  onEmptied: (() => void) | undefined;

  /** @throws StorageError, NewerFormatError */
  constructor(folder: string, notice: (text: string) => void) {
    this.#path = join(folder, MAILBOX_FILE);
    this.#notice = notice;
    try {
      this.#open();
      void this.#sql.all`SELECT bytes FROM boxes`;
    } catch (error) {
      if (!isCorrupt(error)) throw error instanceof NewerFormatError ? error : this.#failure(error);
      this.#startAfresh();
    }
  }

  list(): ReturnType<BoxStore["list"]> {
    const rows = this.#guarded(() => this.#sql.all`SELECT id, bytes, address, usedAt FROM boxes`);
    return (rows as unknown as (Box & { id: string })[]).map((row) => [row.id, row]);
  }

  box(id: string): Box | undefined {
    return this.#guarded(() => {
      const row = this.#sql.get`SELECT version, bytes, address, usedAt, marks, head FROM boxes WHERE id = ${id}`;
      return row && ({ ...row, marks: JSON.parse(row["marks"] as string) as unknown } as Box);
    });
  }

  slot(id: string, slot: number): Uint8Array | undefined {
    const row = this.#guarded(() => this.#sql.get`SELECT bytes FROM slots WHERE id = ${id} AND slot = ${slot}`);
    return row?.["bytes"] as Uint8Array | undefined;
  }

  save(id: string, box: Box, slots: readonly Slot[] = [], isWhole = false): void {
    const { version, bytes, address, usedAt, marks, head } = box;
    this.#transact((sql) => {
      void sql.run`REPLACE INTO boxes
        VALUES (${id}, ${version}, ${bytes}, ${address}, ${Math.floor(usedAt)}, ${JSON.stringify(marks)}, ${head})`;
      if (isWhole) void sql.run`DELETE FROM slots WHERE id = ${id}`;
      for (const each of slots)
        if (each.bytes.length > 0) void sql.run`REPLACE INTO slots VALUES (${id}, ${each.slot}, ${each.bytes})`;
        else void sql.run`DELETE FROM slots WHERE id = ${id} AND slot = ${each.slot}`;
    });
  }

  remove(id: string): void {
    this.#transact((sql) => {
      void sql.run`DELETE FROM boxes WHERE id = ${id}`;
      void sql.run`DELETE FROM slots WHERE id = ${id}`;
    });
  }

  /** Members are about to come and go without the mailbox, so what it knows of their last visits ends here. */
  dropMarks(): void {
    this.#transact((sql) => sql.run`UPDATE boxes SET marks = '[]'`);
  }

  close(): void {
    if (this.#database.isOpen) this.#database.close();
  }

  #open(): void {
    // SQLite gives its log the mode of the database.
    closeSync(openSync(this.#path, "a", PRIVATE_MODE));
    this.#database = new (process.getBuiltinModule("node:sqlite").DatabaseSync)(this.#path);
    this.#sql = this.#database.createTagStore();
    const format = Number(this.#sql.get`PRAGMA user_version`!["user_version"]);
    if (format <= FORMAT) return this.#database.exec(SCHEMA);
    this.close();
    throw new NewerFormatError("mailbox", format, FORMAT);
  }

  #startAfresh(): void {
    this.close();
    renameSync(this.#path, `${this.#path}.damaged`);
    rmSync(`${this.#path}-wal`, { force: true });
    this.#open();
    this.#notice(
      `The mailbox was corrupt, and starts empty. The tabs deposit their data again when they next open. ` +
        `You can delete ${this.#path}.damaged.`,
    );
  }

  #transact(change: (sql: SQLTagStore) => unknown): void {
    this.#guarded(() => {
      this.#database.exec("BEGIN");
      try {
        change(this.#sql);
        this.#database.exec("COMMIT");
      } finally {
        if (this.#database.isTransaction) this.#database.exec("ROLLBACK");
      }
    });
  }

  #guarded<Result>(work: () => Result): Result {
    try {
      return work();
    } catch (error) {
      if (isCorrupt(error))
        this.#guarded(() => {
          this.#startAfresh();
          this.onEmptied?.();
        });
      throw this.#failure(error);
    }
  }

  #failure(error: unknown): StorageError {
    return new StorageError(
      `The mailbox cannot use ${this.#path} (${messageOf(error)}). The tabs keep their data, and go on without it. ` +
        "Check the disk's free space.",
    );
  }
}
