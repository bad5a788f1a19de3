/**
 * The state of a class as one page sees it.
 *
 * It is read every second with R=1, so one reachable node with a copy is enough. An older copy never replaces
 * a newer state that the page has seen. A write first tries the usual quorum, then R=1 and W=1.
 */

import type { Bucket, Store } from "../../src/api.ts";
import { QuorumError } from "../../src/base/errors.ts";
import { pause } from "../state/waiting.ts";
import {
  type Answer,
  type ClassNow,
  NOTHING_ON,
  allAnswers,
  answersCodec,
  latestNow,
  nowCodec,
  withAnswer,
} from "./class-record.ts";

const READ_MS = 1_000;
const TIMEOUT_MS = 2_500;

export class ClassState {
  readonly #now: Bucket<ClassNow>;
  readonly #answers: Bucket<readonly Answer[]>;
  readonly #signal: AbortSignal;

  now: ClassNow = $state.raw(NOTHING_ON);
  /** How many concurrent versions the last read found. */
  versions = $state(0);
  answers: readonly Answer[] = $state.raw([]);
  /** The last change could not be saved on any node. */
  failed = $state(false);

  constructor(store: Store, signal: AbortSignal) {
    this.#signal = signal;
    this.#now = store.bucket("class", { codec: nowCodec, reconcile: latestNow });
    this.#answers = store.bucket("class", { codec: answersCodec, reconcile: allAnswers });
  }

  /**
   * Runs until the signal is aborted; never rejects. It also reads in the background, so a page that returns
   * to the front is already paused if the class is.
   */
  async follow(options: { readonly answers: boolean }): Promise<void> {
    while (!this.#signal.aborted) {
      try {
        const { value, values } = await this.#now.get("now", { r: 1, timeoutMs: TIMEOUT_MS, signal: this.#signal });
        this.versions = values.length;
        if (value !== undefined) this.#take(value);
        if (options.answers) {
          const answered = await this.#answers.get("answers", { r: 1, timeoutMs: TIMEOUT_MS, signal: this.#signal });
          this.answers = allAnswers([this.answers, answered.value ?? []]);
        }
      } catch {
        // No node answers, or the record is unreadable: keep the last state.
      }
      await pause(READ_MS, this.#signal);
    }
  }

  /** Saves the teacher's change. It replaces every version read and gets the highest number. */
  async say(change: Partial<Omit<ClassNow, "n">>): Promise<void> {
    const next = (known: ClassNow | undefined): ClassNow => {
      const before = latestNow([this.now, ...(known === undefined ? [] : [known])]);
      const { on, frozen } = { ...before, ...change };
      return { n: before.n + 1, frozen, ...(on === undefined ? {} : { on }) };
    };
    await this.#keep(async (quorum) => this.#take((await this.#now.update("now", next, quorum)).value));
  }

  /** Saves a pupil's answer; true if it was saved. */
  async answer(answer: Omit<Answer, "n">): Promise<boolean> {
    const next = (known: readonly Answer[] | undefined): readonly Answer[] => withAnswer(known ?? [], answer);
    return this.#keep(async (quorum) => {
      this.answers = (await this.#answers.update("answers", next, quorum)).value;
    });
  }

  async #keep(update: (quorum: { r?: number; w?: number; timeoutMs: number }) => Promise<void>): Promise<boolean> {
    try {
      await update({ timeoutMs: TIMEOUT_MS }).catch((error: unknown) => {
        if (!(error instanceof QuorumError)) throw error;
        return update({ r: 1, w: 1, timeoutMs: TIMEOUT_MS });
      });
      this.failed = false;
    } catch (error) {
      if (this.#signal.aborted) return false;
      console.warn("The change to the class could not be saved.", error);
      this.failed = true;
    }
    return !this.failed;
  }

  #take(seen: ClassNow): void {
    const latest = latestNow([this.now, seen]);
    // An unchanged state must not redraw the page.
    if (JSON.stringify(latest) !== JSON.stringify(this.now)) this.now = latest;
  }
}
