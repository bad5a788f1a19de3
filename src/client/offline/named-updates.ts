/**
 * Remembers across reloads which dots the updates with a caller's operation id have had. The id itself leaves the key
 * with the next write, but the dots stay in its clock, so a retry can still tell whether the update has had its effect.
 *
 * Limit: the last NAMED_UPDATES_MAX updates of the device.
 */

import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { DeviceEntry } from "../../host/driver/device-disk.ts";
import { halfId } from "../values/version-order.ts";
import type { DeviceWriter } from "./device-writer.ts";
import type { Trace } from "./update-bases.ts";

export const NAMED_UPDATES_MAX = 1_000;
const NAMED = "named/";

/** A stored format. */
interface Named {
  readonly at: Millis;
  readonly traces: readonly Trace[];
}

/** The entry outlasts the key, so it must not show the key's name. */
const nameOf = (key: Key, id: string): string => NAMED + id + halfId(key);

export class NamedUpdates {
  readonly #writer: DeviceWriter;
  /** Oldest first. */
  readonly #entries = new Map<string, Named>();

  constructor(writer: DeviceWriter) {
    this.#writer = writer;
  }

  tracesOf(key: Key, id: string): readonly Trace[] {
    return this.#entries.get(nameOf(key, id))?.traces ?? [];
  }

  /** The change is saved in the transaction that saves or removes the update's outbox entry. */
  set(key: Key, id: string, named: Named | undefined): void {
    const name = nameOf(key, id);
    if (!this.#entries.delete(name) && named === undefined) return;
    if (named !== undefined) this.#entries.set(name, named);
    this.#writer.set(name, { ...(named && { value: () => named }), isAnnounced: true });
    this.#trim();
  }

  load(entries: readonly DeviceEntry[]): void {
    const own = entries.filter(([name]) => name.startsWith(NAMED)) as [string, Named | undefined][];
    for (const [name, named] of own.sort((a, b) => (a[1]?.at ?? 0) - (b[1]?.at ?? 0)))
      if (named === undefined) this.#entries.delete(name);
      else this.#entries.set(name, named);
    this.#trim();
  }

  #trim(): void {
    for (const name of this.#entries.keys()) {
      if (this.#entries.size <= NAMED_UPDATES_MAX) return;
      this.#entries.delete(name);
      this.#writer.set(name, {});
    }
  }
}
