/** `--hide-secret`: keeps the invite links out of the server's output, which a service manager or a container logs. */

import { fstatSync } from "node:fs";
import { resolve } from "node:path";
import { causeOf, writePrivate } from "../src/server/storage/private-files.ts";

/**
 * Whether the standard output is systemd's journal, which other accounts read and log collectors copy. Child processes
 * inherit the variable although their output may go elsewhere, so its device and inode must match (systemd.exec(5)).
 */
export function printsToJournal(): boolean {
  const journal = process.env["JOURNAL_STREAM"];
  if (journal === undefined) return false;
  const { dev, ino } = fstatSync(process.stdout.fd, { bigint: true });
  return journal === `${dev}:${ino}`;
}

/** Saves the lines that contain the secret in the data folder, and returns what to print instead of `lines`. */
export async function withoutSecret(lines: readonly string[], secret: string, dataFolder: string): Promise<string[]> {
  const path = resolve(dataFolder, "tabring.invite");
  const links = lines.filter((line) => line.includes(secret));
  // A server must also start on a full disk.
  const where = await writePrivate(path, Buffer.from(`${links.join("\n")}\n`)).then(
    () => `The invite links are in ${path}`,
    (error: unknown) => `The invite links could not be saved in ${path}: ${causeOf(error)}.`,
  );
  return lines.flatMap((line) => (line === links[0] ? [where] : links.includes(line) ? [] : [line]));
}
