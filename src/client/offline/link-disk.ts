/**
 * Gives each shared link its own cache and outbox. All links of a browser are one person and share that person's disk,
 * although different people may open them. So the names of a link's entries get a prefix with its role and scopes.
 */

import { type DeviceDisk, type DeviceEntry, UNLISTED } from "../../host/driver/device-disk.ts";
import { withUnprefixedEntries } from "./migrations/unprefixed-entries.ts";

export const LINK = "link/";

/** `terms` is undefined for a login without users, whose role and scopes may change while its store is open. */
export function linkDisk(shared: DeviceDisk, terms: string | undefined, mayRead: (key: string) => boolean): DeviceDisk {
  const own = `${LINK}${terms ?? "login"}\0`;
  const disk = withUnprefixedEntries(shared, own, terms, mayRead);
  /** An unlisted name stays unlisted. */
  const prefixOf = (name: string): string => (name.startsWith(UNLISTED) ? UNLISTED + own : own);
  const placed = (name: string): string => prefixOf(name) + name;
  const prefixed = (entries: readonly DeviceEntry[]) =>
    entries.map(([name, value]): DeviceEntry => [placed(name), value]);
  const below = (prefix: string, entries: readonly DeviceEntry[]): DeviceEntry[] =>
    entries.flatMap(([name, value]) => (name.startsWith(prefix) ? [[name.slice(prefix.length), value] as const] : []));

  return {
    open: (listener) => disk.open({ ...listener, changed: (entries) => listener.changed(below(own, entries)) }),
    read: async (prefix, isNamesOnly) => below(prefixOf(prefix), await disk.read(placed(prefix), isNamesOnly)),
    write: (entries, isStrict) => disk.write(prefixed(entries), isStrict),
    announce: (entries) => disk.announce(prefixed(entries)),
    close: () => disk.close(),
  };
}
