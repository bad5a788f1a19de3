/**
 * A put without an outbox compares its value only after it has waited for its turn and read the record. If the store
 * has shown somebody else's change by then, the put would undo it. A pin keeps the views from the time of the call.
 */

export interface Pin<Entry> {
  /** Has only the records that have been shown, or whose write has failed, since the call. */
  readonly entries: ReadonlyMap<string, Entry>;
  /** May be called more than once. */
  release(): void;
}

interface Shared<Entry> {
  readonly entries: Map<string, Entry>;
  users: number;
}

export class ViewPins<Entry> {
  readonly #byName = new Map<string | undefined, Shared<Entry>[]>();

  /** Without a name, the pin covers all records. */
  add(name?: string): Pin<Entry> {
    const all = this.#byName.get(name) ?? [];
    this.#byName.set(name, all);
    // Calls with nothing shown between them share their entries, so a long queue of puts costs no more than one.
    if (all.at(-1)?.entries.size !== 0) all.push({ entries: new Map(), users: 0 });
    const shared = all.at(-1)!;
    shared.users++;
    let isReleased = false;
    const release = (): void => {
      if (isReleased) return;
      isReleased = true;
      if (--shared.users === 0) all.splice(all.indexOf(shared), 1);
      if (all.length === 0) this.#byName.delete(name);
    };
    return { entries: shared.entries, release };
  }

  /** The record's entries in all pins that cover it. `create` adds those that are missing. */
  entriesOf(name: string, create?: () => Entry): Entry[] {
    if (this.#byName.size === 0) return [];
    return [...(this.#byName.get(name) ?? []), ...(this.#byName.get(undefined) ?? [])].flatMap(({ entries }) => {
      if (create !== undefined && !entries.has(name)) entries.set(name, create());
      return entries.get(name) ?? [];
    });
  }
}
