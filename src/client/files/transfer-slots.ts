/** Bounds the chunks in memory: WORKERS for each transfer, and SLOTS for all transfers of a store together. */

const WORKERS = 4;
const SLOTS = 8;

export class TransferSlots {
  #free = SLOTS;
  /** At most WORKERS entries for each call that the application has made. */
  readonly #waiting: (() => void)[] = [];

  /** Runs `work` once a slot is free. */
  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free++;
      else next();
    }
  }
}

/** Runs `work` for each index. After a failure it starts no more, waits for those in flight, and throws the first. */
export async function forEachChunk(count: number, work: (index: number) => Promise<void>): Promise<void> {
  const failures: unknown[] = [];
  let next = 0;
  const run = async (): Promise<void> => {
    while (next < count && failures.length === 0) await work(next++).catch((error: unknown) => failures.push(error));
  };
  await Promise.all(Array.from({ length: WORKERS }, run));
  if (failures.length > 0) throw failures[0];
}
