/**
 * What the tabs of a device share so that they can announce conflicts: **marks**, which are strings that outlast a
 * reload, and notices of keys that may have a conflict. A mark is saved in the device's next transaction, so it costs
 * none of its own.
 *
 * Limit: the MARKS_MAX marks that were added last.
 */

import { LatestMap } from "../../base/bounded-map.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import type { DeviceDisk, DeviceEntry } from "../../host/driver/device-disk.ts";

const MARKS_MAX = 256;
const MARK = "mark/";
/** Announced, but never stored. */
const NOTICE = "notice/conflict";

/** Without a record, the receiver has to read the key. */
type Notice = [key: Key, record?: DvvSet | undefined];

export class DeviceMarks {
  /** True for the marks that this page has added. */
  readonly #marks = new LatestMap<string, boolean>(MARKS_MAX);
  readonly #unsaved = new LatestMap<string, Millis | undefined>(2 * MARKS_MAX);
  readonly #wall: () => Millis;
  readonly #onNotice: (...notice: Notice) => void;
  #disk: DeviceDisk | undefined;

  constructor(wall: () => Millis, onNotice: (...notice: Notice) => void) {
    this.#wall = wall;
    this.#onNotice = onNotice;
  }

  has(mark: string): boolean {
    return this.#marks.has(mark);
  }

  add(mark: string): void {
    if (this.#marks.get(mark) === true) return;
    this.#marks.set(mark, true);
    this.#unsaved.set(MARK + mark, this.#wall());
  }

  sendNotice(...notice: Notice): void {
    this.#disk?.announce([[NOTICE, notice]]);
  }

  /** Returns the disk for the `Device`, through which the marks and notices pass as well. */
  readonly attach = (disk: DeviceDisk): DeviceDisk => ({
    open: (listener) =>
      (this.#disk = disk).open({
        ...listener,
        changed: (entries) => listener.changed(this.#load(entries)),
        forgotten: () => ((this.#disk = undefined), listener.forgotten()),
      }),
    read: (prefix, isNamesOnly) => {
      const reading = disk.read(prefix, isNamesOnly);
      return prefix === "" ? reading.then((entries) => this.#load(entries)) : reading;
    },
    write: (entries, isStrict) => {
      // A transaction that only deletes must still succeed on a full disk.
      if (this.#unsaved.size === 0 || entries.every(([, value]) => value === undefined))
        return disk.write(entries, isStrict);
      const marks = [...this.#unsaved];
      this.#unsaved.clear();
      disk.announce(marks);
      return disk.write([...entries, ...marks], isStrict);
    },
    announce: (entries) => disk.announce(entries),
    close: () => ((this.#disk = undefined), disk.close()),
  });

  #load<Entries extends readonly DeviceEntry[]>(entries: Entries): Entries {
    if (entries[0]?.[0] === NOTICE) this.#onNotice(...(entries[0][1] as Notice));
    const marks = entries.filter(([name, at]) => name.startsWith(MARK) && at !== undefined);
    marks.sort((a, b) => (a[1] as Millis) - (b[1] as Millis));
    for (const [name] of marks.slice(0, -MARKS_MAX)) this.#unsaved.set(name, undefined);
    for (const mark of marks.map(([name]) => name.slice(MARK.length)))
      this.#marks.set(mark, this.#marks.get(mark) === true);
    return entries;
  }
}
