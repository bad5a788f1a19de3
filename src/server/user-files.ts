/** Reads small configuration files named by the operator. */

import { readFileSync } from "node:fs";

const READ_FAULTS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EISDIR: "it is a directory",
  EACCES: "permission to read the file was denied",
};

/** Throws an error whose message is a clause such as "there is no such file". */
export function readUserFile(path: string): Uint8Array {
  try {
    return readFileSync(path);
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    throw new Error(READ_FAULTS[code] ?? `the file cannot be read (${code})`, { cause: error });
  }
}
