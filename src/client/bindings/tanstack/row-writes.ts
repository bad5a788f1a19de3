/**
 * Writes the mutations of a TanStack DB transaction to a bucket. They are checked together, but are not atomic.
 */

import type { PendingMutation } from "@tanstack/db";
import { BulkWriteError } from "../../../base/errors.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { asError } from "../../../host/driver/request-errors.ts";
import { PUT_CHANGES, type PutChanges } from "../../store/buckets/bulk-calls.ts";
import type { CollectionSync } from "./collection-sync.ts";
import { RowConflict, type RowEdit } from "./row-edits.ts";
import { type Fields, areAlike, storedFields } from "./rows.ts";

export interface RowWrite extends Omit<RowEdit, "change"> {
  readonly key: string;
  /** The row as the user saw it after the mutation. Undefined for a delete, and so is `change`. */
  readonly row: Fields | undefined;
  readonly change: ((stored: Fields | undefined) => Fields) | undefined;
}

export function writeOf(sync: CollectionSync, mutation: PendingMutation<Fields>): RowWrite {
  const { type, modified } = mutation;
  const key = String(mutation.key);
  if (type === "delete") return { key, row: undefined, change: undefined };
  const row = storedFields(modified);
  if (type === "insert") return { key, row, change: (stored) => inserted(key, row, stored) };
  try {
    return { key, row, ...sync.edits.add(mutation, sync.settings.options) };
  } catch (error) {
    // The row is not JSON. It fails with its transaction, like any other invalid row.
    const change = () => {
      throw error;
    };
    return { key, row, change };
  }
}

/** TanStack DB rejects only the keys that it has rows for. The key may not have loaded yet, or may be unreadable. */
function inserted(key: string, row: Fields, stored: Fields | undefined): Fields {
  if (stored === undefined || areAlike(stored, row)) return row;
  throw new InvalidArgumentError(
    `The key ${JSON.stringify(key)} already has a value, so the row was not inserted. Update it, or use another key.`,
  );
}

export class RowWriter {
  /** For each key, the last transaction in flight that did not start all its writes at once. */
  readonly #delayed = new Map<string, Promise<unknown>>();
  readonly #onRefused: (sync: CollectionSync, writes: readonly RowWrite[], error: Error) => void;

  constructor(onRefused: (sync: CollectionSync, writes: readonly RowWrite[], error: Error) => void) {
    this.#onRefused = onRefused;
  }

  /** Settles once the collection has the outcome, so that dropping the optimistic rows shows no older state. */
  async write(sync: CollectionSync, writes: readonly RowWrite[]): Promise<void> {
    // Deletes go last, so that a row which moves to another key is not lost if its insert is refused.
    const steps = [writes.filter(({ row }) => row), writes.filter(({ row }) => !row)].filter(
      ({ length }) => length > 0,
    );
    const earlier = writes.flatMap(({ key }) => this.#delayed.get(key) ?? []);
    const send = () => this.#send(sync, steps);
    const sending = earlier.length === 0 ? send() : Promise.allSettled(earlier).then(send);
    if (steps.length > 1 || earlier.length > 0) for (const { key } of writes) this.#delayed.set(key, sending);
    let isSaved = false;
    try {
      await sending;
      isSaved = true;
    } finally {
      for (const { key } of writes) if (this.#delayed.get(key) === sending) this.#delayed.delete(key);
      await sync.lists.update(writes.flatMap(({ key }) => sync.lists.listOf(key) ?? []));
      sync.publish();
      for (const { onSettled } of writes) onSettled?.(isSaved);
    }
  }

  async #send(sync: CollectionSync, steps: readonly (readonly RowWrite[])[]): Promise<void> {
    const writes = steps.flat();
    let written: string[] = [];
    const send = async (step: readonly RowWrite[]): Promise<void> => {
      try {
        await sendStep(sync, step);
      } catch (error) {
        if (!(error instanceof RowConflict)) throw error;
        if (step.length > 1) {
          // The bulk call has found the conflict before it sent anything.
          for (const write of step) await send([write]);
          return;
        }
        await putSibling(sync, step[0]!.key, error);
      }
      written = written.concat(step.map(({ key }) => key));
    };
    try {
      for (const { key } of writes) check(sync, key);
      for (const step of steps) await send(step);
    } catch (error) {
      const bulk = error instanceof BulkWriteError ? error : undefined;
      const cause = bulk ? bulk.cause : error;
      const mayTakeEffect = (Object(error) as { mayTakeEffect?: boolean }).mayTakeEffect === true;
      const uncertain = bulk?.uncertain ?? (mayTakeEffect ? [writes[written.length]!.key] : []);
      written = written.concat(bulk?.written ?? []);
      const started = new Set([...written, ...uncertain]);
      const refused = writes.filter(({ key }) => !started.has(key));
      this.#onRefused(sync, refused, asError(cause));
      if (started.size === 0 || writes.length === 1) throw cause;
      throw new BulkWriteError({ written, uncertain, unwritten: refused.map(({ key }) => key) }, cause);
    }
  }
}

function check(sync: CollectionSync, key: string): void {
  // The bucket has the right error for a closed store.
  if (sync.host.over.aborted) return;
  const refusal = sync.refusal("write", key);
  if (refusal !== undefined) throw refusal;
  if (!sync.includes(key))
    throw new InvalidArgumentError(
      `The key ${JSON.stringify(key)} does not start with the collection's \`prefix\`. Nothing was sent. ` +
        "`getKey` must return the whole key in the bucket.",
    );
}

/** The writes are all deletes, or none. Bulk calls keep within a guest's rate limits. */
function sendStep(sync: CollectionSync, writes: readonly RowWrite[]): Promise<unknown> {
  const [{ bucket, settings }, { key, row, change, conflictWith }] = [sync, writes[0]!];
  // An update would fail only after a read, and until then the edit would not be on the device.
  const conflict = writes.length === 1 && conflictWith?.(sync.entry(settings.getKey(row!))?.value);
  if (conflict) return putSibling(sync, key, conflict);
  if (writes.length === 1) return change ? bucket.update(key, change) : bucket.delete(key);
  if (change === undefined) return bucket.deleteMany(writes.map((write) => write.key));
  const changes = writes.map((write) => ({ key: write.key, change: write.change! }));
  return (bucket as typeof bucket & PutChanges<Fields>)[PUT_CHANGES](changes, undefined);
}

function putSibling({ store, settings }: CollectionSync, key: string, { sibling }: RowConflict): Promise<unknown> {
  return store.bucket<Fields>(settings.name, { ...settings.options, overwrites: "nothing" }).put(key, sibling);
}
