/**
 * Gives each shared link its own cache and outbox. All links of a browser are one person and share that person's disk,
 * although different people may open them. So the names of a link's entries get a prefix with its role and scopes.
 *
 * Tabring 0.3.0 stored the entries of all links without a prefix. They are converted here: a link loads those that
 * are its own, which are the writes made with its role and scopes, and the cached records that it may read. When it
 * changes such an entry, one transaction moves the entry below the prefix, so an interruption cannot lose or double it.
 */

import type { DeviceDisk, DeviceEntry } from "../../host/driver/device-disk.ts";
import { UNLISTED } from "./device-files.ts";
import { ROW, type Row } from "./outbox.ts";

export const LINK = "link/";
/** The names that 0.3.0 used, besides ROW. MET has no personal data, and stays for the other links. */
const CACHED = "cache/";
const MET = "met";

/** Whether a name that starts with LINK is that of an outbox entry. */
export const isLinkRow = (name: string): boolean => name.startsWith(ROW, name.indexOf("\0") + 1);

/** `terms` is undefined for a login without users, whose role and scopes may change while its store is open. */
export function linkDisk(disk: DeviceDisk, terms: string | undefined, mayRead: (key: string) => boolean): DeviceDisk {
  const own = `${LINK}${terms ?? "login"}\0`;
  const adopted = new Set<string>();
  /** An unlisted name stays unlisted. */
  const placed = (name: string): string => (name.startsWith(UNLISTED) ? UNLISTED + own + name : own + name);

  const adopts = ([name, value]: DeviceEntry): boolean => {
    if (name === MET) return true;
    const { origin } = value as Row;
    const isOwn = name.startsWith(ROW)
      ? terms === (origin?.grant === undefined ? undefined : origin.terms)
      : name.startsWith(CACHED) && mayRead(name.slice(CACHED.length, -1));
    if (isOwn) adopted.add(name);
    return isOwn;
  };
  const ownOf = (entries: readonly DeviceEntry[]): DeviceEntry[] =>
    entries.flatMap(([name, value]): DeviceEntry[] => (name.startsWith(own) ? [[name.slice(own.length), value]] : []));
  const prefixed = (entries: readonly DeviceEntry[]) =>
    entries.map(([name, value]): DeviceEntry => [placed(name), value]);

  return {
    open: (listener) => disk.open({ ...listener, changed: (entries) => listener.changed(ownOf(entries)) }),
    async read(prefix, lazyPrefix) {
      if (prefix.startsWith(UNLISTED)) {
        const entries = await disk.read(placed(prefix), lazyPrefix && placed(lazyPrefix));
        return entries.map(([name, value]) => [name.slice((UNLISTED + own).length), value]);
      }
      // The names without a prefix are read first, so that an entry that another tab moves in between is not missed.
      const [unprefixed, entries] = await Promise.all([
        Promise.all((prefix === "" ? [CACHED, ROW, MET] : [prefix]).map((each) => disk.read(each))),
        disk.read(own + prefix, lazyPrefix && own + lazyPrefix),
      ]);
      // An entry below the prefix takes precedence.
      return [...new Map([...unprefixed.flat().filter(adopts), ...ownOf(entries)])];
    },
    write(entries, isStrict) {
      const moved = entries.flatMap(([name]): DeviceEntry[] => (adopted.has(name) ? [[name, undefined]] : []));
      return disk.write([...moved, ...prefixed(entries)], isStrict);
    },
    announce: (entries) => disk.announce(prefixed(entries)),
    close: () => disk.close(),
  };
}
