/** The history and the backups of tables, for an endpoint that keeps no files. Limit: BYTES_MAX in all. */

import type { ArchiveFiles } from "./archive-files.ts";

const BYTES_MAX = 512 * 1_048_576;

export function historyInMemory(): ArchiveFiles {
  /** Each file is a view of a buffer with room to grow, so that appending to a log does not copy it every time. */
  const files = new Map<string, Uint8Array>();
  const write: ArchiveFiles["write"] = async (name, offset, chunks) => {
    const added = Buffer.concat([...chunks]);
    const length = offset + added.length;
    let total = length;
    for (const [other, bytes] of files) if (other !== name) total += bytes.length;
    if (total > BYTES_MAX) throw new Error(`the backups in memory have reached ${BYTES_MAX / 1_048_576} MiB`);
    let room = new Uint8Array(files.get(name)?.buffer ?? new ArrayBuffer(0));
    if (room.length < length) {
      const before = room.subarray(0, offset);
      (room = new Uint8Array(length + offset)).set(before);
    }
    room.set(added, offset);
    files.set(name, room.subarray(0, length));
  };
  return {
    list: async () => [...files.keys()],
    read: async (name, offset, length) => files.get(name)?.slice(offset, offset + length) ?? new Uint8Array(),
    write,
    replace: (name, bytes) => write(name, 0, [bytes]),
    remove: async (name) => void files.delete(name),
  };
}
