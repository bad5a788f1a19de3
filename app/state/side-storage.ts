/**
 * Keeps storage that all tabs of a browser share from bridging a partition. When a tab is cut, it copies the shared
 * entries below a prefix of its own, and uses only those. Healing moves them back. If the tab never heals, another tab
 * adopts its entries once the cut has ended, so no write is lost.
 *
 * Limits: the chunks of files are not copied, and neither is anything else if the disk is full.
 */

import type { DeviceDisk, DeviceEntry } from "../../src/host/driver/device-disk.ts";

/** These names sort after the range that a read of all shared entries covers. */
const PRIVATE = "\uffff\uffffcut/";

type Disk = Pick<DeviceDisk, "read" | "write">;

export interface SideSource {
  /** The id of this tab's cut, while it has one. */
  readonly side: string | undefined;
  /** The ids of the cuts of all tabs. */
  sides(): readonly string[];
  watch(changed: () => void): () => void;
}

const prefixOf = (side: string | undefined): string => (side === undefined ? "" : `${PRIVATE}${side}/`);

export class SideStorage {
  readonly close: () => void;
  readonly #disk: Disk;
  readonly #source: SideSource;
  readonly #returned: (entries: readonly DeviceEntry[]) => void;
  /** The full names that this tab has written while entries are being copied. A copy must not overwrite them. */
  readonly #written = new Set<string>();
  #side: string | undefined;
  #copying: Promise<void> | undefined;

  /** `returned` is called with the entries that have become shared. */
  constructor(disk: Disk, source: SideSource, returned: (entries: readonly DeviceEntry[]) => void = () => undefined) {
    this.#disk = disk;
    this.#source = source;
    this.#returned = returned;
    this.#side = source.side;
    this.close = source.watch(() => this.#onChange());
    this.#onChange();
  }

  async read(prefix: string, isNamesOnly?: boolean): Promise<DeviceEntry[]> {
    while (this.#copying !== undefined) await this.#copying;
    const own = prefixOf(this.#side);
    const entries = await this.#disk.read(own + prefix, isNamesOnly);
    return entries.map(([name, value]) => [name.slice(own.length), value]);
  }

  /** Does not wait for a copy, because the page may be closing. */
  write(entries: readonly DeviceEntry[], isStrict: boolean): Promise<void> {
    const placed = entries.map(([name, value]): DeviceEntry => [prefixOf(this.#side) + name, value]);
    if (this.#copying !== undefined) for (const [name] of placed) this.#written.add(name);
    return this.#disk.write(placed, isStrict);
  }

  #onChange(): void {
    const [before, { side }] = [this.#side, this.#source];
    this.#side = side;
    if (side !== undefined && side === before) return;
    const copy = () => (side === undefined ? this.#adopt(before) : this.#separate(before, side));
    // A copy that fails leaves its source in place, and the next page adopts it.
    const copying = (this.#copying?.then(copy) ?? copy())
      .catch(() => undefined)
      .then(() => {
        if (this.#copying !== copying) return;
        this.#copying = undefined;
        this.#written.clear();
      });
    this.#copying = copying;
  }

  async #separate(before: string | undefined, side: string): Promise<void> {
    const [from, to] = [prefixOf(before), prefixOf(side)];
    const entries = await this.#disk.read(from);
    const copies = entries.map(([name, value]): DeviceEntry => [to + name.slice(from.length), value]);
    await this.#disk.write(this.#unwritten(copies), false);
  }

  /** Moves the entries of all cuts that have ended. Those of other tabs may be old, so they overwrite nothing. */
  async #adopt(own: string | undefined): Promise<void> {
    const all = await this.#disk.read(PRIVATE);
    const lasting = this.#source.sides().map(prefixOf);
    const ended = all.filter(([name]) => !lasting.some((prefix) => name.startsWith(prefix)));
    if (ended.length === 0) return;
    const taken = new Set((await this.#disk.read("")).map(([name]) => name));
    const moved = this.#unwritten(
      ended.flatMap(([name, value]): DeviceEntry[] => {
        const shared = name.slice(name.indexOf("/", PRIVATE.length) + 1);
        return !taken.has(shared) || (own !== undefined && name.startsWith(prefixOf(own))) ? [[shared, value]] : [];
      }),
    );
    await this.#disk.write([...moved, ...ended.map(([name]): DeviceEntry => [name, undefined])], true);
    this.#returned(this.#unwritten(moved));
  }

  #unwritten(entries: readonly DeviceEntry[]): DeviceEntry[] {
    return entries.filter(([name]) => !this.#written.has(name));
  }
}

/** The store's cache and outbox, whose announcements must not cross the partition either. */
export function sideDisk(disk: DeviceDisk, source: SideSource): DeviceDisk {
  let load: ((entries: readonly DeviceEntry[]) => void) | undefined;
  const changed = (entries: readonly DeviceEntry[]): void => (source.side === undefined ? load?.(entries) : undefined);
  const announce: typeof changed = (entries) => (source.side === undefined ? disk.announce(entries) : undefined);
  const storage = new SideStorage(disk, source, (entries) => {
    changed(entries);
    announce(entries);
  });
  return {
    open(listener) {
      load = (entries) => listener.changed(entries);
      disk.open({ ...listener, changed });
    },
    read: (...prefixes) => storage.read(...prefixes),
    write: (...changes) => storage.write(...changes),
    announce,
    close() {
      load = undefined;
      storage.close();
      disk.close();
    },
  };
}
