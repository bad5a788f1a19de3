/**
 * Writes the edits of one key where no outbox combines them. One write is in flight, and the edits that are made
 * meanwhile share the next, so the queue holds no more than the edits of one write's duration.
 */

import type { BucketPutResult } from "../api.ts";
import { AccessError } from "../base/errors.ts";
import { CHANGE_INTENT } from "../store/extension-host.ts";

export type Change<Value> = (value: Value | undefined) => Value;

/** A function, or else a complete value, which is undefined for a delete. */
export interface Write<Value> {
  readonly change?: Change<Value> | undefined;
  readonly value?: Value | undefined;
}

interface Waiting<Value> extends Write<Value> {
  readonly resolve: (result: BucketPutResult) => void;
  readonly reject: (error: unknown) => void;
}

export class EditQueue<Value> {
  readonly #write: (write: Write<Value>) => Promise<BucketPutResult>;
  readonly #onRebased: (value: Value | undefined) => void;
  /** The first edits are in flight. */
  readonly #edits: Waiting<Value>[] = [];

  /** `onRebased` gets the result of all edits whenever a write has read the key. */
  constructor(write: (write: Write<Value>) => Promise<BucketPutResult>, onRebased: (value: Value | undefined) => void) {
    this.#write = write;
    this.#onRebased = onRebased;
  }

  add(write: Write<Value>): Promise<BucketPutResult> {
    return new Promise((resolve, reject) => {
      if (this.#edits.push({ ...write, resolve, reject }) === 1) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    const edits = this.#edits;
    for (let singles = 0; edits.length > 0; singles--) {
      // A complete value replaces the edits before it. The functions after it wait for the next write.
      const count = singles > 0 ? 1 : edits.findLastIndex(({ change }) => !change) + 1 || edits.length;
      const batch = edits.slice(0, count);
      let hasThrown = false;
      const change = (stored: Value | undefined): Value => {
        hasThrown = true;
        const value = resultOf(batch, stored)!;
        hasThrown = false;
        try {
          this.#onRebased(resultOf(edits.slice(count), value));
        } catch {
          // A later function has thrown, which its own write will report.
        }
        return value;
      };
      const last = batch.at(-1)!;
      try {
        const result = await this.#write(
          last.change ? { change: Object.assign(change, { [CHANGE_INTENT]: [] }) } : last,
        );
        for (const { resolve } of edits.splice(0, count)) resolve(result);
      } catch (error) {
        // One bad edit must not fail the others, and a check may accept steps that it refuses together.
        if (count > 1 && (hasThrown || (error instanceof AccessError && error.reason === "invalid")))
          singles = count + 1;
        else for (const { reject } of edits.splice(0, count)) reject(error);
      }
    }
  }
}

function resultOf<Value>(edits: readonly Write<Value>[], stored: Value | undefined): Value | undefined {
  return edits.reduce((before, { change, value }) => (change ? change(before) : value), stored);
}
