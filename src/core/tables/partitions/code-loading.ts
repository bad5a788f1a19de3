/**
 * Asks the host for `partition-code.ts` until it arrives, and holds back the requests that need it.
 *
 * Limits: WAITING_MAX requests.
 */

import type { Millis } from "../../protocol/identifiers.ts";
import type { GroupHost } from "../group-host.ts";
import { CODE_POLL_MS, type LazyCode } from "../lazy-code.ts";
import type { PartitionCode } from "./partition-code.ts";
import { type Failed, type Task, type Tasks, failed } from "./tasks.ts";

const WAITING_MAX = 10_000;
const RETRY_MS = 5_000;

export class CodeLoading {
  readonly #host: GroupHost;
  readonly #lazy: LazyCode<PartitionCode>;
  readonly #tasks: Tasks;
  readonly #onLoaded: () => void;
  #hasBegun = false;

  constructor(host: GroupHost, lazy: LazyCode<PartitionCode>, tasks: Tasks, onLoaded: () => void) {
    this.#host = host;
    this.#lazy = lazy;
    this.#tasks = tasks;
    this.#onLoaded = onLoaded;
  }

  /** Returns the code if it is there. Otherwise `onLoaded` is called when it has arrived. */
  code(): PartitionCode | undefined {
    if (!this.#isLoaded() && !this.#hasBegun) this.#tasks.start(this.#load());
    this.#hasBegun = true;
    return this.#lazy.code;
  }

  /** Calls `resume` when the code has arrived, or with a failure after one failed attempt or at the deadline. */
  wait(deadline: Millis, resume: (failure?: Failed) => void): void {
    if (this.#tasks.size >= WAITING_MAX) resume(failed({ code: "overloaded" }));
    else this.#tasks.start(this.#hold(deadline, resume));
  }

  readonly #isLoaded = (): boolean => this.#lazy.code !== undefined;

  *#hold(deadline: Millis, resume: (failure?: Failed) => void): Task {
    resume((yield* this.#attempt(deadline)) ? undefined : failed({ code: "not-ready", lacksCode: true }));
  }

  *#load(): Task {
    while (!(yield* this.#attempt(Infinity))) yield { at: this.#host.now + RETRY_MS, until: this.#isLoaded };
    this.#onLoaded();
  }

  *#attempt(deadline: Millis): Task<boolean> {
    const [host, lazy] = [this.#host, this.#lazy];
    const { failures } = lazy;
    while (lazy.failures === failures && lazy.request() === undefined && host.now < deadline)
      yield { at: Math.min(deadline, host.now + CODE_POLL_MS), until: this.#isLoaded };
    return this.#isLoaded();
  }
}
