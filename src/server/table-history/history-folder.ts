/** The folder in which a server keeps the history and the backups of tables. It is created by the first write. */

import { constants, mkdir, open, readdir, rm, statfs } from "node:fs/promises";
import { join } from "node:path";
import type { ArchiveFiles } from "./archive-files.ts";
import { PRIVATE_MODE, syncFolder, unlessMissing, writeAll, writePrivate } from "../storage/private-files.ts";

/** The archive leaves this much of the disk to the server's log, so that it is not what stops the writes. */
const RESERVED_MIB = 256;

async function freeMibIn(folder: string): Promise<number> {
  const { bavail, bsize } = await statfs(folder);
  return (bavail * bsize) / 1_048_576;
}

export function historyFolder(dataFolder: string, freeMib = freeMibIn): ArchiveFiles {
  const folder = join(dataFolder, "tabring.history");
  const create = async (): Promise<void> => {
    if ((await mkdir(folder, { recursive: true, mode: 0o700 })) !== undefined) await syncFolder(dataFolder);
  };
  return {
    list: async () => (await unlessMissing(readdir(folder))) ?? [],
    async read(name, offset, length) {
      const file = await unlessMissing(open(join(folder, name), "r"));
      if (file === undefined) return new Uint8Array();
      const { buffer, bytesRead } = await file
        .read(new Uint8Array(length), 0, length, offset)
        .finally(() => file.close());
      return buffer.subarray(0, bytesRead);
    },
    async write(name, offset, chunks) {
      await create();
      const file = await open(join(folder, name), constants.O_WRONLY | constants.O_CREAT, PRIVATE_MODE);
      try {
        let end = offset;
        for (const chunk of chunks) {
          if ((await freeMib(folder)) < RESERVED_MIB) throw new Error(`less than ${RESERVED_MIB} MiB of disk is free`);
          await writeAll(file, chunk, end);
          end += chunk.length;
        }
        await file.truncate(end);
        await file.datasync();
      } catch (error) {
        await file.truncate(offset).catch(() => {});
        throw error;
      } finally {
        await file.close();
      }
    },
    replace: (name, bytes) => create().then(() => writePrivate(join(folder, name), bytes)),
    remove: (name) => rm(join(folder, name), { force: true }),
  };
}
