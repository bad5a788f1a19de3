/**
 * Release 0.3.0 stored the entries of all shared links without a prefix. A link loads those that are its own, which are
 * the writes made with its role and scopes, and the cached records that it may read. When it changes such an entry, one
 * transaction moves the entry below the prefix, so an interruption cannot lose or double it.
 */

import type { DeviceDisk, DeviceEntry } from "../../../host/driver/device-disk.ts";
import { ROW, type Row } from "../outbox-row.ts";

const CACHED = "cache/";
/** This entry has no personal data, and stays for the other links. */
const MET = "met";
const KINDS = [CACHED, ROW, MET];

/** Shows a link's entries of 0.3.0 as if their names began with `own`. The other arguments are those of `linkDisk`. */
export function withUnprefixedEntries(
  disk: DeviceDisk,
  own: string,
  terms: string | undefined,
  mayRead: (key: string) => boolean,
): DeviceDisk {
  /** The stored name of each such entry, by its name below the prefix. */
  const adopted = new Map<string, string>();

  const adopts = ([name, value]: DeviceEntry): boolean => {
    if (name === MET) return true;
    const { origin } = value as Row;
    const isOwn = name.startsWith(ROW)
      ? terms === (origin?.grant === undefined ? undefined : origin.terms)
      : name.startsWith(CACHED) && mayRead(name.slice(CACHED.length, -1));
    if (isOwn) adopted.set(own + name, name);
    return isOwn;
  };

  return {
    open: (listener) => disk.open(listener),
    async read(prefix, isNamesOnly) {
      if (!prefix.startsWith(own)) return disk.read(prefix, isNamesOnly);
      const rest = prefix.slice(own.length);
      const earlierPrefixes = rest === "" ? KINDS : KINDS.some((kind) => rest.startsWith(kind)) ? [rest] : [];
      // The names without a prefix are read first, so that an entry that another tab moves in between is not missed.
      const [unprefixed, entries] = await Promise.all([
        Promise.all(earlierPrefixes.map((each) => disk.read(each))),
        disk.read(prefix, isNamesOnly),
      ]);
      const earlier = unprefixed.flat().filter(adopts);
      // An entry below the prefix takes precedence.
      return [...new Map([...earlier.map(([name, value]): DeviceEntry => [own + name, value]), ...entries])];
    },
    write(entries, isStrict) {
      const moved = entries.flatMap(([name]): DeviceEntry[] =>
        adopted.has(name) ? [[adopted.get(name)!, undefined]] : [],
      );
      return disk.write([...moved, ...entries], isStrict);
    },
    announce: (entries) => disk.announce(entries),
    close: () => disk.close(),
  };
}
