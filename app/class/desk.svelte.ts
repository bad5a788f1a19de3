/** Receives answers from lessons and assignments. Outside a class there is no recipient and no class code is loaded. */

import type { Delivery, PupilState } from "./pupil-state.svelte.ts";

export const DELIVERY_WORDS: Readonly<Record<Delivery, string>> = {
  waiting: "Your answer has not arrived yet. This device keeps sending it.",
  stored: "Your answer is saved in the class. Waiting for your teacher’s page.",
  arrived: "✓ Your teacher has your answer.",
};

class Desk {
  pupil: PupilState | undefined = $state.raw();
  /** The last answer submitted without a recipient. After a reload, the lab may load before the class code does. */
  #early: Parameters<Desk["handIn"]> | undefined;

  handIn(task: string, answer: readonly string[]): void {
    if (this.pupil === undefined) this.#early = [task, answer];
    else this.pupil.answer(task, answer);
  }

  seat(pupil: PupilState, signal: AbortSignal): void {
    this.pupil = pupil;
    if (this.#early !== undefined && location.hash.startsWith(this.#early[0])) pupil.answer(...this.#early);
    this.#early = undefined;
    signal.addEventListener("abort", () => {
      if (this.pupil === pupil) this.pupil = undefined;
    });
  }
}

export const desk = new Desk();
