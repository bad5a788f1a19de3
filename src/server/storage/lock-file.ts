/**
 * The file of a folder's lock (`folder-lock.ts`). It holds JSON that names the holder and the file's own inode, so that
 * a copy of the file can be told from the original.
 *
 * A full disk has no block for that text. The lock is then empty, and the text is in the name of a second hard link.
 */

import { randomUUID } from "node:crypto";
import type { BigIntStats } from "node:fs";
import { link, open, readdir, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import * as v from "valibot";
import { PRIVATE_MODE, hasCode, isDiskFull, unlessMissing } from "./private-files.ts";

const holderSchema = v.object({
  pid: v.pipe(v.number(), v.minValue(1)),
  started: v.optional(v.string()),
  token: v.optional(v.string()),
  /** The `fileIdOf` of the file that the holder created. Release 0.3.0 and earlier omit it. */
  file: v.optional(v.string()),
});
export type Holder = v.InferOutput<typeof holderSchema>;

export interface Lock {
  readonly text: string;
  readonly file: string;
  /** Undefined if the file was truncated by a power failure. */
  readonly holder: Holder | undefined;
  /** The hard link whose name has the text, if the lock was created on a full disk. */
  readonly label: string | undefined;
}

const LABEL = "tabring.lock=";

/** The same through symbolic links, hard links and bind mounts, but not for a copy. */
const fileIdOf = ({ dev, ino }: BigIntStats): string => `${dev.toString(36)}/${ino.toString(36)}`;

export async function readLock(path: string): Promise<Lock | undefined> {
  const handle = await unlessMissing(open(path, "r"));
  if (handle === undefined) return undefined;
  try {
    const file = fileIdOf(await handle.stat({ bigint: true }));
    const content = await handle.readFile("utf8");
    const label = content === "" ? await labelOf(dirname(path), file) : undefined;
    const text =
      label === undefined ? content : Buffer.from(basename(label).slice(LABEL.length), "base64url").toString();
    const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), holderSchema), text);
    return { text, file, label, holder: parsed.success ? parsed.output : undefined };
  } finally {
    await handle.close();
  }
}

async function labelOf(folder: string, file: string): Promise<string | undefined> {
  for (const name of await readdir(folder)) {
    const status = name.startsWith(LABEL) && (await unlessMissing(stat(join(folder, name), { bigint: true })));
    if (status && fileIdOf(status) === file) return join(folder, name);
  }
  return undefined;
}

/**
 * Creates the file atomically, so that readers never see partial content. With `link`, returns false if the file
 * already exists; with `rename`, replaces it.
 */
export async function placeLock(path: string, holder: Holder, how: typeof link): Promise<boolean> {
  const draft = `${path}.${randomUUID()}`;
  let label: string | undefined;
  try {
    const handle = await open(draft, "wx", PRIVATE_MODE);
    try {
      const text = JSON.stringify({ ...holder, file: fileIdOf(await handle.stat({ bigint: true })) });
      await handle.writeFile(text).catch((error: unknown) => {
        if (!isDiskFull(error)) throw error;
        label = join(dirname(path), LABEL + Buffer.from(text).toString("base64url"));
        return link(draft, label);
      });
    } finally {
      await handle.close();
    }
    await how(draft, path);
    return true;
  } catch (error) {
    if (label !== undefined) await rm(label, { force: true });
    if (hasCode(error, "EEXIST")) return false;
    throw error;
  } finally {
    await rm(draft, { force: true });
  }
}

/** Removes the lock if it has this token. */
export async function removeLock(path: string, token: string | undefined): Promise<void> {
  const lock = await readLock(path);
  if (lock === undefined || lock.holder?.token !== token) return;
  await rm(path, { force: true });
  if (lock.label !== undefined) await rm(lock.label, { force: true });
}
