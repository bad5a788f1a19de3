/** The files of `export` and `restore`. An archive holds all data in plaintext, so only its owner may read it. */

import { randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { type FileHandle, mkdtemp, open, realpath, rename, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import type { ArchiveManifestInfo } from "../src/client/api.ts";
import { NotAnArchiveError } from "../src/base/errors.ts";
import { verifyArchive } from "../src/client/store/backup/archive.ts";
import { PRIVATE_MODE, causeOf, hasCode, syncFolder, unlessMissing } from "../src/server/storage/private-files.ts";
import { assertArchiveNotServed } from "../src/server/storage/vite-projects.ts";
import { usageFailure } from "./arguments.ts";
import type { Call } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";

/** More than the signature at the start of an archive. */
const SIGNATURE_BYTES = 64;
const GZIP_SIGNATURE = Buffer.from([0x1f, 0x8b]);

/** An archive that is being written beside its final name, which it gets only when it is complete and verified. */
export class ArchiveDraft {
  readonly #target: string;
  readonly #path: string;
  readonly #file: FileHandle;

  private constructor(target: string, path: string, file: FileHandle) {
    this.#target = target;
    this.#path = path;
    this.#file = file;
  }

  static async create(name: string): Promise<ArchiveDraft> {
    try {
      const found = await unlessMissing(stat(name));
      if (found?.isFile() === false || /[/\\]$/.test(name))
        throw usageFailure(`${name} is not a regular file`, 'Name a file, or use "-" for standard output');
      if (found !== undefined && found.size > 0 && !(await startsLikeArchive(name)))
        throw usageFailure(`${name} exists and is not an archive`, "Choose another name, or remove the file");
      // A symbolic link keeps pointing to the archive.
      const target = found === undefined ? name : await realpath(name);
      assertArchiveNotServed(join(await realpath(dirname(target)), basename(target)));
      const path = `${target}.${randomBytes(4).toString("hex")}.partial`;
      return new ArchiveDraft(target, path, await open(path, "wx", PRIVATE_MODE));
    } catch (error) {
      throw writeFailure(name, error);
    }
  }

  /** Writes the chunks, flushes them, and reads the file back. */
  async fill(chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<ArchiveManifestInfo> {
    try {
      await writeFile(this.#file, chunks);
      await this.#file.sync();
      await this.#file.close();
      return await verifyArchive(() => createReadStream(this.#path), signal);
    } catch (error) {
      throw writeFailure(this.#target, error);
    }
  }

  async publish(): Promise<void> {
    await rename(this.#path, this.#target).catch((error: unknown) => {
      throw writeFailure(this.#target, error);
    });
    // Some network file systems cannot flush a directory. The archive itself is flushed already.
    await syncFolder(dirname(this.#target)).catch(() => {});
  }

  /** Does nothing after `publish`. */
  async discard(): Promise<void> {
    await this.#file.close().catch(() => {});
    await rm(this.#path, { force: true });
  }
}

async function startsLikeArchive(path: string): Promise<boolean> {
  const start = () => createReadStream(path, { end: SIGNATURE_BYTES });
  const error = await verifyArchive(start).catch((error: unknown) => error);
  if (isSystemError(error)) throw error;
  return !(error instanceof NotAnArchiveError);
}

const isSystemError = (error: unknown): error is Error => error instanceof Error && "syscall" in error;

function writeFailure(path: string, error: unknown): unknown {
  if (!isSystemError(error)) return error;
  const cause = hasCode(error, "ENOENT") ? "its folder does not exist" : causeOf(error);
  return new CommandFailure("failed", `${path} cannot be written: ${cause}. Any earlier archive there is unchanged.`);
}

/** Calls `use` with the archive that the first operand names. A restore reads it twice, so a pipe is copied to disk. */
export async function withArchive<Result>(
  { operands, terminal, signal }: Call,
  use: (source: () => AsyncIterable<Uint8Array>) => Promise<Result>,
): Promise<Result> {
  const name = operands[0]!;
  let folder: string | undefined;
  try {
    const found = name === "-" ? undefined : await stat(name);
    if (found?.isDirectory())
      throw usageFailure(
        `${name} is a folder`,
        'Name a file that "tabring export" wrote. "tabring snapshot" copies a snapshot back',
      );
    if (found?.isFile()) return await use(await sourceAt(name));
    const input = name === "-" ? terminal.input : createReadStream(name, { signal });
    if (input === undefined) throw usageFailure("Standard input is a terminal", "Name a file, or pipe an archive in");
    folder = await mkdtemp(join(tmpdir(), "tabring-"));
    const copy = join(folder, "archive");
    await writeFile(copy, input, { mode: PRIVATE_MODE });
    return await use(await sourceAt(copy));
  } catch (error) {
    if (hasCode(error, "ENOENT") && folder === undefined)
      throw usageFailure(`${name} does not exist`, "Check the path");
    throw isSystemError(error) ? new CommandFailure("failed", `The archive cannot be read: ${error.message}.`) : error;
  } finally {
    if (folder !== undefined) await rm(folder, { recursive: true, force: true });
  }
}

/** The help of `export` suggests gzip, and "not an archive" would make an intact backup look lost. */
async function sourceAt(path: string): Promise<() => AsyncIterable<Uint8Array>> {
  if ((await buffer(createReadStream(path, { end: GZIP_SIGNATURE.length - 1 }))).equals(GZIP_SIGNATURE))
    throw new CommandFailure(
      "badArchive",
      'The file is compressed with gzip. Nothing was restored. Use "gunzip -c FILE | tabring restore -".',
    );
  return () => createReadStream(path);
}
