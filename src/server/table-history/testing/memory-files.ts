/** For tests: the files of an archive in memory, on a disk that can be full or slow. */

import type { ArchiveFiles } from "../archive-files.ts";

export class MemoryFiles implements ArchiveFiles {
  contents = new Map<string, Uint8Array>();
  /** A write then stores half of its bytes and fails. */
  isFull = false;
  beforeRead: ((name: string, offset: number) => Promise<unknown> | undefined) | undefined;

  list = () => Promise.resolve([...this.contents.keys()]);
  remove = (name: string) => Promise.resolve(void this.contents.delete(name));
  replace = (name: string, bytes: Uint8Array) =>
    this.isFull ? Promise.reject(new Error("ENOSPC")) : this.write(name, 0, [bytes]);

  async read(name: string, offset: number, length: number): Promise<Uint8Array> {
    await this.beforeRead?.(name, offset);
    return this.contents.get(name)?.subarray(offset, offset + length) ?? new Uint8Array();
  }

  write(name: string, offset: number, chunks: Iterable<Uint8Array>): Promise<void> {
    const all = Buffer.concat([this.contents.get(name)?.subarray(0, offset) ?? new Uint8Array(), ...chunks]);
    this.contents.set(name, this.isFull ? all.subarray(0, (offset + all.length) >> 1) : all);
    return this.isFull ? Promise.reject(new Error("ENOSPC")) : Promise.resolve();
  }

  named(ending: string): string[] {
    return [...this.contents.keys()].filter((name) => name.endsWith(ending));
  }
}
