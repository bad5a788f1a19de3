/**
 * Keeps guests away from a restored server until its operator admits them, because a backup lacks the revocations and
 * erasures that came after it.
 *
 * Guests are admitted while `tabring.guests` holds the time at which that very file was created. A snapshot has an
 * empty one, and a copy of the folder has one that was created later. Limit: a restore that keeps the files' times of
 * creation, such as that of a whole disk, is not noticed.
 */

import { existsSync, readFileSync, statSync } from "node:fs";
import { rename, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { PRIVATE_MODE, createPrivate, syncFolder } from "./private-files.ts";

export const GUESTS_FILE = "tabring.guests";
/** For a system on which a file's time of creation does not stay the same. */
const ANY_TIME = "admitted";
const NOTICE_MS = 600_000;

export const HELD_FOR_GUESTS =
  "The server has been restored from a backup, and admits no guests until its operator has checked it.";

const stampOf = (path: string): string => String(statSync(path, { bigint: true }).birthtimeNs);

/** Undefined if the folder has no such file. */
function admits(folder: string): boolean | undefined {
  const path = join(folder, GUESTS_FILE);
  try {
    return [stampOf(path), ANY_TIME].includes(readFileSync(path, "utf8").trim());
  } catch {
    return existsSync(path) ? false : undefined;
  }
}

export const isStampedAdmission = (path: string): boolean =>
  basename(path) === GUESTS_FILE && admits(dirname(path)) === true;

/** An empty file needs no block, so this also works on a full disk. A running server follows at once. */
export async function holdGuests(folder: string): Promise<void> {
  await writeFile(join(folder, GUESTS_FILE), "", { mode: PRIVATE_MODE, flush: true });
  await syncFolder(folder);
}

export async function admitGuests(folder: string): Promise<void> {
  const [path, draft] = [join(folder, GUESTS_FILE), join(folder, `${GUESTS_FILE}.new`)];
  try {
    const file = await createPrivate(draft);
    try {
      await file.writeFile(`${stampOf(draft)}\n`);
      await file.datasync();
    } finally {
      await file.close();
    }
    await rename(draft, path);
  } finally {
    await rm(draft, { force: true });
  }
  if (admits(folder) !== true) await writeFile(path, `${ANY_TIME}\n`, { flush: true });
  await syncFolder(folder);
}

export class GuestHold {
  readonly #folder: string;
  readonly #notice: (text: string) => void;
  #noticedAt: number | undefined;

  private constructor(folder: string, notice: (text: string) => void) {
    this.#folder = folder;
    this.#notice = notice;
  }

  /** Call this while holding the folder's lock. */
  static async open(folder: string, hasRoles: boolean, notice: (text: string) => void): Promise<GuestHold> {
    // A server must also start on a full disk.
    if (admits(folder) === undefined) await admitGuests(folder).catch(() => {});
    const hold = new GuestHold(folder, notice);
    // The operator of a cluster without guests needs to know nothing of this.
    if (hasRoles) hold.refuses();
    return hold;
  }

  /** Call this for each guest that arrives. It tells the operator what to do. */
  readonly refuses = (): boolean => {
    if (admits(this.#folder) !== false) return false;
    if (performance.now() - (this.#noticedAt ?? -Infinity) >= NOTICE_MS) {
      this.#noticedAt = performance.now();
      this.#notice(
        "Guests are refused, because the data is from a backup, a copy or a salvage, and may lack later revocations, " +
          `erasures and role changes. Repeat those, and then run "tabring admit-guests --data ${this.#folder}", or ` +
          "call `admitGuests`. The guests keep their writes, and reconnect by themselves.",
      );
    }
    return true;
  };

  /** The sentence for /health, if there are guests to refuse. */
  get complaints(): string[] {
    return this.#noticedAt !== undefined && admits(this.#folder) === false ? [HELD_FOR_GUESTS] : [];
  }
}
