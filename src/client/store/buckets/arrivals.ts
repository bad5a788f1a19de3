/**
 * The writes of other nodes that this tab's replica has received and is still storing. Live lists show them as `local`
 * meanwhile, which spares a change the wait for the disk. They are not cached, so one that fails leaves no trace.
 *
 * Limits: the driver reports arrivals only while its disk has little to do.
 */

import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, covers, descends } from "../../../core/dynamo/replica/dvvset.ts";
import { isManifestKey } from "../../offline/device-files.ts";
import { deadlineOf, readableAt } from "../../values/expiry.ts";
import type { Shown } from "./shown.ts";

/** Whether the record is a single new value that replaces all of `stored`. */
function succeeds({ clock, siblings }: DvvSet, stored: DvvSet = EMPTY): boolean {
  const [only, further] = siblings;
  if (only === undefined || only.value === null || further !== undefined) return false;
  return descends(clock, stored.clock) && !only.dots.some((dot) => covers(stored.clock, dot));
}

export class Arrivals {
  readonly #records = new Map<Key, { readonly set: DvvSet; readonly shown: Shown }>();

  /** Returns false if the record has to wait for the disk. Nothing here would hide a value at its deadline. */
  add(address: Key, set: DvvSet, stored: DvvSet | undefined): boolean {
    // To the bindings and to files, `local` means that only this device has the value.
    if (address.startsWith("$") || isManifestKey(address)) return false;
    if (!succeeds(set, stored) || deadlineOf(set.siblings[0]!.value) !== undefined) return false;
    const versions = set.siblings.map((one) => readableAt(0, one));
    this.#records.set(address, { set, shown: { address, versions, clock: set.clock, isLocal: true } });
    return true;
  }

  /** Returns whether this was still the key's arrival. */
  delete(key: Key, set: DvvSet): boolean {
    return this.#records.get(key)?.set === set && this.#records.delete(key);
  }

  keys(): Iterable<Key> {
    return this.#records.keys();
  }

  /** The key's arrival, unless `stored` has caught up with it or has a concurrent version. */
  over(key: Key, stored: DvvSet | undefined): { readonly set: DvvSet; readonly shown: Shown } | undefined {
    const arrival = this.#records.get(key);
    return arrival && succeeds(arrival.set, stored) ? arrival : undefined;
  }
}
