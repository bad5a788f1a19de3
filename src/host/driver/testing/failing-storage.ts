/**
 * For tests: a storage wrapper that fails on demand. It can reject the next commit or read. It can also hold commits,
 * which are then neither applied nor acknowledged until they are released. Closing the storage loses held commits, as a
 * crash would.
 */

import { StorageError } from "../../../base/errors.ts";
import type { KeyRange } from "../../../core/dynamo/ring/key-range.ts";
import type { Durability, Storage, StorageWrite } from "../ports.ts";

const ASKED_FOR = "a fault that a test asked for";

interface HeldCommit {
  readonly release: () => void;
  readonly reject: (error: StorageError) => void;
}

export class FailingStorage implements Storage {
  readonly #storage: Storage;
  readonly #commitFaults: { readonly reason: string; readonly applied: boolean }[] = [];
  readonly #readFaults: string[] = [];
  /** Undefined unless commits are held. */
  #held: HeldCommit[] | undefined;

  constructor(storage: Storage) {
    this.#storage = storage;
  }

  /** Rejects the next commit. With `applied`, its writes are stored anyway, which the caller cannot detect. */
  failNextCommit(reason = ASKED_FOR, applied = false): void {
    this.#commitFaults.push({ reason, applied });
  }

  failNextRead(reason = ASKED_FOR): void {
    this.#readFaults.push(reason);
  }

  holdCommits(): void {
    this.#held ??= [];
  }

  releaseCommits(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const { release } of held) release();
  }

  get commitsHeld(): number {
    return this.#held?.length ?? 0;
  }

  open: Storage["open"] = (slicesPerSecond) => this.#storage.open(slicesPerSecond);

  async read(...given: Parameters<Storage["read"]>): ReturnType<Storage["read"]> {
    this.#failRead();
    return this.#storage.read(...given);
  }

  commit(writes: readonly StorageWrite[], durability: Durability): Promise<void> {
    const held = this.#held;
    if (held === undefined) return this.#commit(writes, durability);
    return new Promise((resolve, reject) => {
      held.push({ release: () => resolve(this.#commit(writes, durability)), reject });
    });
  }

  async scan(...given: Parameters<Storage["scan"]>): ReturnType<Storage["scan"]> {
    this.#failRead();
    return this.#storage.scan(...given);
  }

  async listKeys(range: KeyRange): Promise<readonly string[] | undefined> {
    this.#failRead();
    return this.#storage.listKeys?.(range);
  }

  close(): Promise<void> {
    for (const { reject } of this.#held?.splice(0) ?? [])
      reject(new StorageError("The disk was closed while the commit was held. Nothing of it was stored."));
    return this.#storage.close();
  }

  async #commit(writes: readonly StorageWrite[], durability: Durability): Promise<void> {
    const fault = this.#commitFaults.shift();
    if (fault === undefined || fault.applied) await this.#storage.commit(writes, durability);
    if (fault !== undefined)
      throw new StorageError(
        `The commit failed: ${fault.reason}. It is unknown whether it was stored; earlier ones are safe.`,
      );
  }

  #failRead(): void {
    const fault = this.#readFaults.shift();
    if (fault !== undefined)
      throw new StorageError(`The read failed: ${fault}. Nothing was changed; stored data is safe.`);
  }
}
