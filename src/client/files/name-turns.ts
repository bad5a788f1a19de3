/** Orders the writes of one `files` object to each name, so that they do not conflict with each other. */

export interface Turn {
  /** Throws if the call is cancelled. Otherwise the call can no longer be cancelled. */
  readonly decide: () => void;
  /** Lets the next call start before this one has ended. */
  readonly pass: () => void;
}

export class NameTurns {
  /** One entry for each name that is being written. */
  readonly #last = new Map<string, Promise<void>>();

  /** Runs `work` after the earlier calls for the name. An abort rejects immediately, unless `work` has decided. */
  run<Result>(name: string, signal: AbortSignal | undefined, work: (turn: Turn) => Promise<Result>): Promise<Result> {
    return new Promise<Result>((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => reject(signal!.reason as Error);
      const ignoreSignal = (): void => signal?.removeEventListener("abort", abort);
      const decide = (): void => {
        signal?.throwIfAborted();
        ignoreSignal();
      };
      signal?.addEventListener("abort", abort);
      const before = this.#last.get(name) ?? Promise.resolve();
      const turn = new Promise<void>((pass) => {
        const working = before.then(() => work({ decide, pass }));
        void working.then(resolve, reject).then(ignoreSignal).then(pass);
      }).then(() => void (this.#last.get(name) === turn && this.#last.delete(name)));
      this.#last.set(name, turn);
    });
  }
}
