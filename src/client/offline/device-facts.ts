/** What a browser remembers about where its cluster's data is, for the times when it cannot ask. Its tabs share it. */

import type { DeviceEntry } from "../../host/driver/device-disk.ts";
import type { DeviceWriter } from "./device-writer.ts";

/**
 * The names are a stored format, and an entry exists only while its fact is true.
 * - "has-mailbox": the server's mailbox has had the cluster, so other devices may have joined and written through it.
 * - "only-here": there are writes that `unspread` does not count, although no other device is known to have them.
 */
const FACTS = ["has-mailbox", "only-here"] as const;
type Fact = (typeof FACTS)[number];

export class DeviceFacts {
  readonly #writer: Pick<DeviceWriter, "set" | "flushSoon">;
  readonly #facts = new Set<string>();

  constructor(writer: Pick<DeviceWriter, "set" | "flushSoon">) {
    this.#writer = writer;
  }

  has(fact: Fact): boolean {
    return this.#facts.has(fact);
  }

  set(fact: Fact, isTrue: boolean): void {
    if (this.has(fact) === isTrue) return;
    this.#facts[isTrue ? "add" : "delete"](fact);
    this.#writer.set(fact, { isAnnounced: true, ...(isTrue && { value: () => true }) });
    if (isTrue) this.#writer.flushSoon();
  }

  /** Returns whether any of the entries is a fact. */
  load(entries: readonly DeviceEntry[]): boolean {
    const facts = entries.filter(([name]) => FACTS.includes(name as Fact));
    for (const [name, value] of facts) this.#facts[value === undefined ? "delete" : "add"](name);
    return facts.length > 0;
  }
}
