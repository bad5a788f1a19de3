/**
 * The model of the workload "days": which writes a confident read must have. It learns where a write is from the disks
 * and the lines, and shares no code with the store's own doubt.
 *
 * A write is **owed** to every reader once it is on the disks of two devices, or on the disk of a device that the
 * signaling server sees as the only one, or on that of a tab whose end the server has seen. An open page may need
 * LAG_MS to get it, but not one that opens later.
 */

import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, sync } from "../../../core/dynamo/replica/dvvset.ts";

export const LAG_MS: Millis = 5_000;

export interface Write {
  /** Writes are numbered in the order of their calls, so a write can be replaced only by a higher number. */
  readonly id: number;
  readonly kind: "put" | "delete" | "setting" | "text";
  /** The key within its bucket. */
  readonly key: string;
  /** The devices whose nodes have stored it. */
  readonly devices: Set<string>;
  /** The same by tab. */
  readonly slots: Set<string>;
  owedAt: Millis | undefined;
}

/** When a read began, and when its page opened. */
export interface Moment {
  readonly at: Millis;
  readonly openedAt: Millis;
}

/** The id of the latest write that a read has for each card. */
export type Cards = ReadonlyMap<string, number>;

export const tokenOf = (id: number): string => `<write ${id}>`;
export const idsIn = (text: string): number[] => [...text.matchAll(/<write (\d+)>/g)].map(([, id]) => Number(id));
const decoder = new TextDecoder();

export class Ledger {
  readonly writes: Write[] = [];
  /** For each key, the merge of all records that have been stored. */
  readonly #merged = new Map<string, DvvSet>();
  readonly #now: () => Millis;

  constructor(now: () => Millis) {
    this.#now = now;
  }

  add(kind: Write["kind"], key: string): Write {
    this.writes.push({ id: this.writes.length, kind, key, devices: new Set(), slots: new Set(), owedAt: undefined });
    return this.writes.at(-1)!;
  }

  /** A card is deleted at most once, and is never put afterwards. */
  deleteOf(key: string): Write | undefined {
    return this.writes.find((write) => write.kind === "delete" && write.key === key);
  }

  /** The writes that a record contains. */
  writesIn(key: string, { siblings }: DvvSet): Write[] {
    return siblings.flatMap(({ value }) =>
      value === null
        ? (this.deleteOf(key.replace(/^cards\//, "")) ?? [])
        : idsIn(decoder.decode(value)).map((id) => this.writes[id]!),
    );
  }

  onStored(device: string, slot: string, key: string, set: DvvSet): void {
    this.#merged.set(key, sync(this.#merged.get(key) ?? EMPTY, set));
    for (const write of this.writesIn(key, set)) {
      write.slots.add(slot);
      if (write.devices.add(device).size > 1) write.owedAt ??= this.#now();
    }
  }

  onLeft(slot: string): void {
    for (const write of this.writes) if (write.slots.has(slot)) write.owedAt ??= this.#now();
  }

  onAlone(device: string): void {
    for (const write of this.writes) if (write.devices.has(device)) write.owedAt ??= this.#now();
  }

  /** Some devices are given up, and with them all writes but these. */
  keepOnly(kept: readonly Write[]): void {
    for (const write of this.writes) {
      if (kept.includes(write)) continue;
      write.devices.clear();
      write.slots.clear();
      write.owedAt = undefined;
    }
  }

  owed({ at, openedAt }: Moment, ...kinds: Write["kind"][]): Write[] {
    const since = Math.max(at - LAG_MS, openedAt);
    return this.writes.filter(({ kind, owedAt }) => kinds.includes(kind) && owedAt !== undefined && owedAt <= since);
  }

  /** The first owed write that the cards lack, although no later write of its key has taken its place. */
  missingCard(moment: Moment, cards: Cards, only?: string): Write | undefined {
    return this.owed(moment, "put", "delete").find(
      ({ id, key }) => (only ?? key) === key && this.#accountedFor(key, cards.get(key)) < id,
    );
  }

  /** A value that was concurrent with the card's delete may go on showing, and a list does not show the tombstone. */
  #accountedFor(key: string, shown: number | undefined): number {
    const deleted = this.deleteOf(key);
    if (deleted === undefined || shown === undefined) return shown ?? deleted?.id ?? -1;
    const left = this.writesIn(key, this.#merged.get(`cards/${key}`) ?? EMPTY);
    return left.includes(deleted) && left.includes(this.writes[shown]!) ? deleted.id : shown;
  }
}

export function describe({ id, kind, key, devices }: Write): string {
  return `write ${id} (${kind} ${key}), which is on ${[...devices].join(" and ")}`;
}
