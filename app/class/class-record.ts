/**
 * The records that a class keeps in the store.
 * - `class/now`: the current task, and whether the teacher has paused the class. Among concurrent states, the highest
 *   sequence number wins.
 * - `answers/PERSON`: the names and answers (`pupil.ts`) of the pupils who use one browser. Usually that is one pupil.
 * - `class/removed`: the persons that the teacher has removed.
 * - `pupils/ID`: one pupil who has joined by an older link, which contains the secret.
 * - `class/answers`: a single list of all answers, written by pages from the first release. Current code only reads it.
 *
 * A pupil can read `class/now`, and write only its own record (`shared/roles.ts`). Members do not check what a record
 * contains, so it is validated here.
 */

import * as v from "valibot";
import type { Bucket, Codec, Store } from "../../src/api.ts";
import { fragmentOfPlace, labPlaceIn } from "../lab/place.ts";
import { isShopperName } from "../../src/reconcile/cart-names.ts";
import { pairwise, type Reconcile } from "../../src/reconcile/strategy.ts";
import { jsonOf } from "../state/records.ts";
import { NAME_LENGTH_MAX, type Pupil, PUPILS_PER_BROWSER_MAX, TASKS_MAX, mergePupil, nameIn } from "./pupil.ts";

const ANSWERS_MAX = 400;

const number = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

export const nowSchema = v.strictObject({
  /** A sequence number, higher than that of the state that this one replaces. */
  n: number,
  frozen: v.boolean(),
  on: v.optional(
    v.strictObject({
      /** The URL fragment of a page in the lab, so that other pages can link to it. */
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

const text = (lengthMax: number) => v.pipe(v.string(), v.maxLength(lengthMax));
const pupilAnswerSchema = v.object({
  task: text(200),
  answer: v.pipe(v.array(text(100)), v.maxLength(40)),
  tries: number,
  stamp: number,
});
const pupilSchema = v.object({
  id: text(40),
  name: v.pipe(
    text(NAME_LENGTH_MAX),
    v.transform((name) => nameIn(name) ?? "No name"),
  ),
  stamp: number,
  answers: v.pipe(v.array(pupilAnswerSchema), v.maxLength(TASKS_MAX)),
});
const pupilCodec = jsonOf<Pupil>("pupil", pupilSchema);
const pupilsCodec = jsonOf<readonly Pupil[]>("list of pupils", v.array(pupilSchema));

/** Merges versions of one person's record. */
export function mergePupils(versions: readonly (readonly Pupil[])[]): readonly Pupil[] {
  const all = versions.flat();
  const ids = [...new Set(all.map(({ id }) => id))].sort().slice(0, PUPILS_PER_BROWSER_MAX);
  return ids.map((id) => mergePupil(all.filter((pupil) => pupil.id === id)));
}

/** An invalid version counts as empty, so it cannot hide its siblings, and the pupil's next write replaces it. */
const personCodec: Codec<readonly Pupil[]> = {
  encode: (pupils) => pupilsCodec.encode(pupils),
  decode: (bytes) => {
    try {
      return mergePupils([pupilsCodec.decode(bytes)]);
    } catch {
      return [];
    }
  },
};

const removedCodec = jsonOf("list of removed pupils", v.array(v.string()));

/** Returns the value with the higher sequence number. Ties are broken the same way on every node. */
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

/** Converts the first release's list, which identifies pupils by name only. Each answer becomes a pupil version. */
export function pupilsInList(answers: readonly Answer[]): Pupil[] {
  return answers.map(({ pupil, assignment, seed, answer, n }) => {
    const task = fragmentOfPlace({ page: "assignment", id: assignment, seed, answers: false });
    return { id: `named ${pupil}`, name: pupil, stamp: 0, answers: [{ task, answer, tries: 1, stamp: n }] };
  });
}

export interface ClassBuckets {
  readonly now: Bucket<ClassNow>;
  readonly persons: Bucket<readonly Pupil[]>;
  readonly removed: Bucket<string[]>;
  readonly pupils: Bucket<Pupil>;
  readonly list: Bucket<readonly Answer[]>;
}

/** Opens the class's buckets. A reply from a single node is enough for their requests. */
export function classBuckets(store: Store): ClassBuckets {
  return {
    now: store.bucket("class", { codec: nowCodec, reconcile: latestNow, offline: "keep" }),
    persons: store.bucket("answers", { codec: personCodec, reconcile: mergePupils, offline: "keep" }),
    removed: store.bucket("class", { codec: removedCodec, reconcile: (lists) => lists.flat(), offline: "keep" }),
    pupils: store.bucket("pupils", { codec: pupilCodec, reconcile: mergePupil, offline: "keep" }),
    list: store.bucket("class", { codec: answersCodec, reconcile: allAnswers, offline: "keep" }),
  };
}
