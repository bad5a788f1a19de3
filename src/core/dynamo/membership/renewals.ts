/**
 * Remembers for which keys the epochs were renewed. A renewal must fence off older messages only about the keys that
 * are reaped (`extensions/tombstones/reaping.ts`). A large put of any other key is let through, because the pong with
 * the new epoch overtakes it, and it would otherwise be dropped on arrival and sent again.
 *
 * Limits: RENEWALS_MAX renewals and KEYS_MAX keys. A put from before the oldest of them is dropped.
 */

import type { Epoch, Key } from "../protocol/identifiers.ts";
import { BULK_ABOVE_BYTES } from "../protocol/link-progress.ts";
import type { Message } from "../protocol/message.ts";
import { recordBytes } from "../replica/record-size.ts";

const RENEWALS_MAX = 256;
const KEYS_MAX = 4_096;

export class Renewals {
  /** Oldest first. Each has ended all epochs up to `ended`. */
  readonly #renewals: { readonly ended: Epoch; readonly keys: readonly Key[] }[] = [];
  #forgotten: Epoch = 0;

  get memory(): unknown {
    return [this.#renewals, this.#forgotten];
  }

  add(ended: Epoch, keys: readonly Key[]): void {
    const all = this.#renewals;
    all.push({ ended, keys });
    while (all.length > RENEWALS_MAX || all.reduce((sum, each) => sum + each.keys.length, 0) > KEYS_MAX)
      this.#forgotten = all.shift()!.ended;
  }

  /** Whether the message is accepted although renewals have ended its epoch. */
  spare(epoch: Epoch, message: Message): boolean {
    if (epoch <= this.#forgotten || !isLargePut(message)) return false;
    return !this.#renewals.some(({ ended, keys }) => epoch <= ended && keys.includes(message.key));
  }
}

export function isLargePut(message: Message): message is Message & { readonly key: Key } {
  if (message.kind === "replica-put") return recordBytes(message.set) > BULK_ABOVE_BYTES;
  return message.kind === "coordinate-put" && (message.write.value?.length ?? 0) > BULK_ABOVE_BYTES;
}
