/** Receives answers from lessons and assignments. Outside a class there is no recipient and no class code is loaded. */

import type { Store } from "../../src/api.ts";
import type { Delivery, PupilState, PupilWork } from "./pupil-state.svelte.ts";
import { tabEntry } from "./seat-trace.ts";

export const DELIVERY_WORDS: Readonly<Record<Delivery, string>> = {
  waiting: "Your answer has not arrived yet. This device keeps sending it.",
  stored: "Your answer is saved in the class. Waiting for your teacher’s page.",
  arrived: "✓ Your teacher has your answer.",
};

class Desk {
  pupil: PupilState | undefined = $state.raw();
  /** The student's connection to the class, once it is open. */
  store: Store | undefined = $state.raw();
  /** The last answer submitted without a recipient. After a reload, the lab may load before the class code does. */
  #early: Parameters<Desk["handIn"]> | undefined;

  /** The student at this page, with the id and name that the teacher's list has. Undefined outside a class. */
  get student(): { readonly store: Store; readonly id: string; readonly name: string } | undefined {
    const { store, pupil } = this;
    if (store === undefined || pupil === undefined || pupil.otherGroup !== undefined) return undefined;
    const { person } = store.status;
    return { store, id: person === undefined ? pupil.pupil.id : `${person}/${pupil.pupil.id}`, name: pupil.name };
  }

  /** Identifies the student at this page, even before the class code has loaded. Undefined outside a class. */
  readonly seatId = $derived((this.pupil ?? (tabEntry() as PupilWork | undefined))?.pupil.id);

  /** Whether the teacher holds back the result of this round, counted from 0. An assignment has one round. */
  holds(place: string, round: number): boolean {
    const { hold } = this.pupil ?? (tabEntry() as PupilWork | undefined) ?? {};
    return hold?.isOn === true && hold.place === place && round >= hold.revealed;
  }

  handIn(task: string, answer: readonly string[]): void {
    if (this.pupil === undefined) this.#early = [task, answer];
    else this.pupil.answer(task, answer);
  }

  seat(pupil: PupilState, signal: AbortSignal): void {
    this.pupil = pupil;
    if (this.#early !== undefined && location.hash.startsWith(this.#early[0])) pupil.answer(...this.#early);
    this.#early = undefined;
    signal.addEventListener("abort", () => {
      if (this.pupil === pupil) this.pupil = this.store = undefined;
    });
  }
}

export const desk = new Desk();
