/** The files that a lecturer has chosen or dropped, including those inside folders. */

import { FILE_MEGABYTES_MAX, type Found, findInFile, isClutter, tooLarge } from "./containers.ts";

export type Given = File | FileSystemEntry;

/** Must be called during the event, because the browser empties `items` afterwards. */
export function droppedIn({ items }: DataTransfer): Given[] {
  return [...items].flatMap((item) => {
    const entry = item.webkitGetAsEntry();
    return entry?.isDirectory === true ? entry : (item.getAsFile() ?? []);
  });
}

/** Never rejects. What cannot be read gets a result that says so. */
export async function findInGiven(given: Given): Promise<Found[]> {
  const from = given instanceof File ? given.webkitRelativePath || given.name : given.fullPath.slice(1);
  if (isClutter(from)) return [];
  try {
    if (!(given instanceof File) && given.isDirectory) return await findInFolder(given as FileSystemDirectoryEntry);
    const file =
      given instanceof File
        ? given
        : await new Promise<File>((...ends) => (given as FileSystemFileEntry).file(...ends));
    if (file.size > FILE_MEGABYTES_MAX * 1e6) return [tooLarge(from, FILE_MEGABYTES_MAX)];
    return await findInFile(from, new Uint8Array(await file.arrayBuffer()));
  } catch {
    return [{ from, content: { problem: "The browser could not read it. Add it again, or add a zip archive of it." } }];
  }
}

async function findInFolder(folder: FileSystemDirectoryEntry): Promise<Found[]> {
  const reader = folder.createReader();
  const entries: FileSystemEntry[] = [];
  // Chromium lists 100 entries at a time.
  for (let count = -1; count < entries.length;) {
    count = entries.length;
    entries.push(...(await new Promise<FileSystemEntry[]>((...ends) => reader.readEntries(...ends))));
  }
  const found: Found[] = [];
  for (const entry of entries.sort((a, b) => a.name.localeCompare(b.name))) found.push(...(await findInGiven(entry)));
  return found.length > 0 ? found : [{ from: folder.fullPath.slice(1), content: { problem: "The folder is empty." } }];
}
