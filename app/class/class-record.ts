/**
 * The two records of a class in the store. `class/now` says whether the teacher has paused the class, and
 * which page of the lab is its current task. `class/answers` has the pupils' answers.
 *
 * Of concurrent states, the one with the highest number wins. Concurrent answers are merged: each pupil's
 * latest answer to each assignment stays.
 *
 * Limits: at most ANSWERS_MAX answers stay, the first by name. Whoever has the link may write both records;
 * this is a courtesy among people in a room, not a lock.
 */

import * as v from "valibot";
import { labPlaceIn } from "../lab/place.ts";
import { isShopperName } from "../../src/reconcile/cart-names.ts";
import { pairwise, type Reconcile } from "../../src/reconcile/strategy.ts";
import { jsonOf } from "../state/records.ts";

export const ANSWERS_MAX = 400;

const number = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const nowSchema = v.strictObject({
  /** One more than the number of the state that this one replaces. */
  n: number,
  frozen: v.boolean(),
  on: v.optional(
    v.strictObject({
      /** The fragment of an address in the lab, so that a page can link to it. */
      place: v.pipe(
        v.string(),
        v.maxLength(200),
        v.check((place) => labPlaceIn(place) !== undefined),
      ),
      title: v.pipe(v.string(), v.minLength(1), v.maxLength(100)),
    }),
  ),
});

const answerSchema = v.strictObject({
  pupil: v.pipe(v.string(), v.check(isShopperName)),
  assignment: v.pipe(v.string(), v.regex(/^[a-z-]{1,40}$/)),
  seed: number,
  answer: v.pipe(v.array(v.pipe(v.string(), v.maxLength(20))), v.maxLength(40)),
  /** How many answers this pupil has given, this one included. */
  n: number,
});

export type ClassNow = v.InferOutput<typeof nowSchema>;
export type Answer = v.InferOutput<typeof answerSchema>;

export const NOTHING_ON: ClassNow = { n: 0, frozen: false };

export const nowCodec = jsonOf("class", nowSchema);
const answersSchema = v.pipe(v.array(answerSchema), v.maxLength(ANSWERS_MAX), v.readonly());
export const answersCodec = jsonOf("list of answers", answersSchema);

/** Checks a message from another page of this browser as strictly as data from the store. */
export function answerIn(data: unknown): Pick<Answer, "assignment" | "seed" | "answer"> | undefined {
  const checked = v.safeParse(v.omit(answerSchema, ["pupil", "n"]), data);
  return checked.success ? checked.output : undefined;
}

/** The one with the higher number. If both have the same, every node picks the same one. */
function later<Each extends { readonly n: number }>(a: Each, b: Each): Each {
  if (a.n !== b.n) return a.n > b.n ? a : b;
  return JSON.stringify(a) >= JSON.stringify(b) ? a : b;
}

export const latestNow: Reconcile<ClassNow> = pairwise(later);

function keyOf({ pupil, assignment, seed }: Answer): string {
  return `${pupil} ${assignment} ${seed}`;
}

/** Merges the lists and keeps each pupil's latest answer to each assignment. */
export const allAnswers: Reconcile<readonly Answer[]> = (lists) => {
  const latest = new Map<string, Answer>();
  for (const answer of lists.flat()) latest.set(keyOf(answer), later(latest.get(keyOf(answer)) ?? answer, answer));
  return [...latest.values()].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)).slice(0, ANSWERS_MAX);
};

/** Adds an answer to the list. */
export function withAnswer(answers: readonly Answer[], answer: Omit<Answer, "n">): readonly Answer[] {
  const n = answers.filter(({ pupil }) => pupil === answer.pupil).reduce((most, one) => Math.max(most, one.n), 0) + 1;
  return allAnswers([answers, [{ ...answer, n }]]);
}
