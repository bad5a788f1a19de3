/**
 * Stamps each write with the generation that its store knew at the first attempt (`ClientWrite.since`), so that a
 * cluster that forgets can tell a retry that is too old from a new write. Retries keep the stamp. If a coordinator
 * refuses the only attempt of a write, the store's view was merely out of date, and the write is stamped again.
 *
 * Limits: the stamps of DOUBTS_MAX unacknowledged writes. An outbox entry keeps its own.
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import { TabringError, TooManySiblingsError } from "../../base/errors.ts";
import { type Generation, floorOf, horizonOf } from "../../core/dynamo/horizon/horizon.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { leavesDoubt, newStampAfter } from "../../host/driver/request-errors.ts";
import type { Era } from "../../reconcile/actor-ages.ts";
import type { ClusterContact } from "./cluster-contact.ts";

const DOUBTS_MAX = 10_000;
/** The codes of errors after which an attempt has had no effect. */
const UNWRITTEN = /^(access|overloaded|too-many-siblings)$/;

/** Given with a stamped write that has not been sent before. Returns whether the write accepts a later stamp. */
export type Restamped = (since: Generation) => boolean;

export class WriteStamps {
  readonly #contact: Pick<ClusterContact, "view">;
  /** The stamps of the writes that may have been stored, by operation id and key. */
  readonly #doubts = new BoundedMap<string, Generation>(DOUBTS_MAX);
  /** What refusals have shown of the horizon, which the view may learn only later. */
  #told = { generation: 0, floor: 0 };

  constructor(contact: Pick<ClusterContact, "view">) {
    this.#contact = contact;
  }

  get generation(): Generation {
    return Math.max(this.#told.generation, horizonOf(this.#contact.view)?.generation ?? 0);
  }

  get floor(): Generation {
    return Math.max(this.#told.floor, floorOf(this.#contact.view));
  }

  /** Undefined until the store has met the cluster. Both numbers are 0 if the cluster does not forget. */
  get era(): Era | undefined {
    return this.#contact.view && { generation: this.generation, floor: this.floor };
  }

  /** Whether this store has made an attempt of the write whose outcome it does not know. */
  isInDoubt(key: Key, operation: string): boolean {
    return this.#doubts.has(operation + key);
  }

  async send<Result>(
    key: Key,
    write: ClientWrite,
    restamped: Restamped | undefined,
    put: (write: ClientWrite) => Promise<Result>,
  ): Promise<Result> {
    const name = write.operation + key;
    const earlier = this.#doubts.get(name);
    const isFirst = earlier === undefined && (write.since === undefined || restamped !== undefined);
    const since = earlier ?? write.since ?? this.generation;
    // A node without a view sends nothing.
    if (this.#contact.view !== undefined) this.#doubts.set(name, since);
    try {
      const result = await put({ ...write, since });
      this.#doubts.delete(name);
      return result;
    } catch (error) {
      const code = error instanceof TabringError ? error.code : "";
      // The caller is told of a write that is too old, so it makes a new write if it repeats the call.
      if (code === "write-too-old" || (isFirst && UNWRITTEN.test(code) && !leavesDoubt(error)))
        this.#doubts.delete(name);
      const generation = newStampAfter(error);
      if (generation === undefined || generation <= since) throw error;
      this.#told = { generation: Math.max(generation, this.generation), floor: Math.max(since + 1, this.floor) };
      if (!isFirst) throw error;
      // The write was computed from a followed value, which is as old as the stamp and may have been forgotten.
      if (write.siblingsMax === 1) throw new TooManySiblingsError(1, key);
      if (restamped?.(generation) === false) throw error;
      return this.send(key, { ...write, since: generation }, restamped ?? (() => true), put);
    }
  }
}
