/** Receives answers from lessons and assignments. Outside a class there is no recipient and no class code is loaded. */

import type { Store } from "../../src/client/api.ts";
import type { Hold } from "./class-record.ts";
import type { Delivery, PupilState, PupilWork } from "./pupil-state.svelte.ts";
import { SKIPPED, lastVote } from "./pupil.ts";
import { isRevealed } from "./rounds.ts";
import { tabEntry } from "./seat-trace.ts";

export const DELIVERY_WORDS: Readonly<Record<Delivery, string>> = {
  waiting: "Your answer has not arrived yet. This device keeps sending it.",
  stored: "Your answer is saved in the class. Waiting for your teacher’s page.",
  arrived: "✓ Your teacher has your answer.",
};

const EARLY_MAX = 10;

class Desk {
  pupil: PupilState | undefined = $state.raw();
  /** The student's connection to the class, once it is open. */
  store: Store | undefined = $state.raw();
  /** The round of the lesson on this page. */
  shown: { readonly place: string; readonly round: number } | undefined = $state.raw();
  /** The last answers submitted without a recipient. After a reload, the lab may load before the class code does. */
  #early: readonly { readonly task: string; readonly give: (pupil: PupilState) => void }[] = [];

  /** The student at this page, with the id and name that the teacher's list has. Undefined outside a class. */
  get student(): { readonly store: Store; readonly id: string; readonly name: string } | undefined {
    const { store, pupil } = this;
    if (store === undefined || pupil === undefined || pupil.otherGroup !== undefined) return undefined;
    const { person } = store.status;
    return { store, id: person === undefined ? pupil.pupil.id : `${person}/${pupil.pupil.id}`, name: pupil.name };
  }

  /** Identifies the student at this page, even before the class code has loaded. Undefined outside a class. */
  readonly seatId = $derived((this.pupil ?? (tabEntry() as PupilWork | undefined))?.pupil.id);

  /** The teacher's settings for this place, if it is the class's task. */
  holdAt(place: string): Hold | undefined {
    const { hold } = this.pupil ?? (tabEntry() as PupilWork | undefined) ?? {};
    return hold?.place === place ? hold : undefined;
  }

  /** Whether the teacher holds back the result of this round, counted from 0. An assignment has one round. */
  holds(place: string, round: number): boolean {
    const hold = this.holdAt(place);
    return hold?.isOn === true && !isRevealed(hold, round);
  }

  handIn(task: string, answer: readonly string[]): void {
    this.#deliver(task, (pupil) => pupil.answer(task, answer));
  }

  /** Hands in the prediction for one round of a lesson. The other rounds stay as they are. */
  vote(lesson: string, round: number, choice: string): void {
    this.handIn(lesson, [...Array<string>(round).fill(SKIPPED), choice]);
  }

  /** Says how far the student's vote in this task has got. */
  voteWords(task: string): string {
    const delivery = this.pupil?.deliveryOf(task) ?? "waiting";
    return delivery === "arrived" ? "✓ Your vote is in." : DELIVERY_WORDS[delivery];
  }

  /** The student's last prediction for a round of a lesson. */
  voteIn(lesson: string, round: number): string | undefined {
    return lastVote(this.pupil?.answerTo(lesson), round)?.[0];
  }

  /** Hands in the result of checking an exercise. `history` is its counterexample, as in a replay link. */
  handInCheck(task: string, outcome: "passed" | "failed" | "error", history: string | undefined): void {
    this.handIn(task, { passed: ["done"], failed: [], error: ["error"] }[outcome]);
    if (history !== undefined) this.#deliver(task, (pupil) => pupil.offerHistory(task, history));
  }

  #deliver(task: string, give: (pupil: PupilState) => void): void {
    if (this.pupil === undefined) this.#early = [...this.#early.slice(1 - EARLY_MAX), { task, give }];
    else give(this.pupil);
  }

  seat(pupil: PupilState, signal: AbortSignal): void {
    this.pupil = pupil;
    for (const { task, give } of this.#early) if (location.hash.startsWith(task)) give(pupil);
    this.#early = [];
    signal.addEventListener("abort", () => {
      if (this.pupil === pupil) this.pupil = this.store = undefined;
    });
  }
}

export const desk = new Desk();
