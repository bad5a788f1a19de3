/**
 * The records that a class keeps in the store.
 * - `class/now`: the current task, and whether the teacher has paused the class. Among concurrent states, the highest
 *   sequence number wins.
 * - `class/hold`: the round on the projector, and which results the teacher holds back.
 * - `closed/GROUP/HASH`: the votes that counted when the rounds of one task were revealed (`ballots.ts`).
 * - `questions/ID`: a question of the teacher's own that has been asked (`own-question.ts`).
 * - `histories/PERSON`: the last counterexample to a student's code. It is kept apart so that its size cannot keep an
 *   answer out.
 * - `groups/ID`: the name, date and students of one group (`groups.ts`).
 * - `answers/PERSON`: the names and answers (`pupil.ts`) of the students who use one browser. Usually there is one.
 * - `class/removed`: the persons that the teacher has removed.
 * - `pupils/ID`: one student who has joined by an older link, which contains the secret.
 * - `class/answers`: a single list of all answers, written by pages from the first release. Current code only reads it.
 *
 * A student can read `class/now` and `class/hold`, and write only its own records (`shared/roles.ts`).
 * Members do not check what a record contains, so it is validated here.
 */

import * as v from "valibot";
import type { Bucket, Codec, Store } from "../../src/client/api.ts";
import { fragmentOfPlace, labPlaceIn } from "../lab/place.ts";
import { isShopperName } from "../../src/reconcile/cart-names.ts";
import { pairwise, type Reconcile } from "../../src/reconcile/strategy.ts";
import { jsonOf } from "../state/records.ts";
import { type ClosedRounds, closedCodec } from "./ballots.ts";
import { type Group, groupCodec, mergeGroup } from "./groups.ts";
import { type OwnQuestion, ownQuestionSchema } from "./own-question.ts";
import {
  NAME_LENGTH_MAX,
  type Pupil,
  PUPILS_PER_BROWSER_MAX,
  TASKS_MAX,
  mergePupil,
  nameIn,
  visibleText,
} from "./pupil.ts";

const ANSWERS_MAX = 400;
/** Four concurrent histories still fit into the largest value that a student may write. */
export const HISTORY_LENGTH_MAX = 60_000;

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

/** A stored format: up to release 0.6.0, the place and title of a room, exercise or question had these prefixes. */
const WRAPPED = { place: "#/lab/lessons?task=", title: "Reload this page for: " };

const storedNowSchema = v.pipe(
  nowSchema,
  v.transform((now) => {
    if (now.on?.place.startsWith(WRAPPED.place) !== true) return now;
    const place = `#${now.on.place.slice(WRAPPED.place.length)}`;
    return labPlaceIn(place) ? { ...now, on: { place, title: now.on.title.replace(WRAPPED.title, "") } } : now;
  }),
);

export const holdSchema = v.object({
  /** A sequence number, as in the class state. */
  n: number,
  /** Whether students wait for the teacher before they see a result. The setting carries over to the next task. */
  isOn: v.boolean(),
  /** The task, and how many of its first rounds the teacher has revealed. */
  place: v.string(),
  revealed: number,
  // This is a stored format, also on students' devices. Records of release 0.3.0 lack the fields below.
  /** The rounds that the teacher has revealed, in any order. */
  opened: v.optional(v.array(number)),
  /** The round on the projector. `cue` changes whenever the teacher calls the class to a round. */
  round: v.optional(number),
  cue: v.optional(number),
  /** The task, if the teacher wrote it. Its right answer is omitted until it is revealed. */
  question: v.optional(ownQuestionSchema),
  /** The id of the group to which a round was last revealed. */
  group: v.optional(v.string()),
  /** The revealed rounds of the latest tasks before this one, with the id of the group that has seen them. */
  earlier: v.optional(v.array(v.object({ place: v.string(), group: v.string(), rounds: v.array(number) }))),
});

const answerSchema = v.strictObject({
  pupil: v.pipe(v.string(), v.check(isShopperName)),
  assignment: v.pipe(v.string(), v.regex(/^[a-z-]{1,40}$/)),
  seed: number,
  answer: v.pipe(v.array(v.pipe(v.string(), v.maxLength(20))), v.maxLength(40)),
  /** How many answers this student has given, this one included. */
  n: number,
});

export type ClassNow = v.InferOutput<typeof nowSchema>;
export type Hold = v.InferOutput<typeof holdSchema>;
export type Answer = v.InferOutput<typeof answerSchema>;

export const NOTHING_ON: ClassNow = { n: 0, frozen: false };

export const NOTHING_HELD: Hold = { n: 0, isOn: false, place: "", revealed: 0 };

export const nowCodec: Codec<ClassNow> = jsonOf("class", storedNowSchema);
const holdCodec = jsonOf("setting", holdSchema);
const answersSchema = v.pipe(v.array(answerSchema), v.maxLength(ANSWERS_MAX), v.readonly());
export const answersCodec = jsonOf("list of answers", answersSchema);

const text = (lengthMax: number) => v.pipe(v.string(), v.maxLength(lengthMax));
const choices = v.pipe(v.array(text(100)), v.maxLength(40));
const pupilAnswerSchema = v.object({
  task: text(200),
  answer: choices,
  tries: number,
  stamp: number,
  first: v.optional(v.pipe(v.array(v.object({ answer: v.optional(choices), stamp: number })), v.maxLength(40))),
});
const pupilSchema = v.object({
  id: text(40),
  name: v.pipe(
    text(NAME_LENGTH_MAX),
    v.transform((name) => nameIn(name) ?? "No name"),
  ),
  stamp: number,
  number: v.optional(v.pipe(text(NAME_LENGTH_MAX), v.transform(visibleText))),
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

/** An invalid version counts as empty, so it cannot hide its siblings, and the student's next write replaces it. */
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

const historySchema = v.object({
  /** When it was found. */
  n: number,
  /** The student's id, because several students can share a browser. */
  id: text(40),
  task: text(200),
  /** The encoded counterexample, as in a replay link. */
  text: text(HISTORY_LENGTH_MAX),
});
export type FailingHistory = v.InferOutput<typeof historySchema>;
const historyJson = jsonOf("history", historySchema);

/** An invalid history belongs to no task, so it is never shown and the next one replaces it. */
const historyCodec: Codec<FailingHistory> = {
  ...historyJson,
  decode: (bytes) => {
    try {
      return historyJson.decode(bytes);
    } catch {
      return { n: 0, id: "", task: "", text: "" };
    }
  },
};

const questionCodec = jsonOf("question", ownQuestionSchema);

const removedCodec = jsonOf("list of removed pupils", v.array(v.string()));

/** Returns the value with the higher sequence number. Ties are broken the same way on every node. */
function later<Each extends { readonly n: number }>(a: Each, b: Each): Each {
  if (a.n !== b.n) return a.n > b.n ? a : b;
  return JSON.stringify(a) >= JSON.stringify(b) ? a : b;
}

export const latestNow: Reconcile<ClassNow> = pairwise(later);
export const latestHold: Reconcile<Hold> = pairwise(later);
export const latestClosed: Reconcile<ClosedRounds> = pairwise(later);

function keyOf({ pupil, assignment, seed }: Answer): string {
  return `${pupil} ${assignment} ${seed}`;
}

/** Merges the lists and keeps each student's latest answer to each assignment. */
export const allAnswers: Reconcile<readonly Answer[]> = (lists) => {
  const latest = new Map<string, Answer>();
  for (const answer of lists.flat()) latest.set(keyOf(answer), later(latest.get(keyOf(answer)) ?? answer, answer));
  return [...latest.values()].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)).slice(0, ANSWERS_MAX);
};

/** Converts the first release's list, which identifies students by name only. Each answer becomes a student version. */
export function pupilsInList(answers: readonly Answer[]): Pupil[] {
  return answers.map(({ pupil, assignment, seed, answer, n }) => {
    const task = fragmentOfPlace({ page: "assignment", id: assignment, seed, answers: false });
    return { id: `named ${pupil}`, name: pupil, stamp: 0, answers: [{ task, answer, tries: 1, stamp: n }] };
  });
}

export interface ClassBuckets {
  readonly now: Bucket<ClassNow>;
  readonly hold: Bucket<Hold>;
  readonly closed: Bucket<ClosedRounds>;
  readonly groups: Bucket<Group>;
  readonly questions: Bucket<OwnQuestion>;
  readonly histories: Bucket<FailingHistory>;
  readonly persons: Bucket<readonly Pupil[]>;
  readonly removed: Bucket<string[]>;
  readonly pupils: Bucket<Pupil>;
  readonly list: Bucket<readonly Answer[]>;
}

/** Opens the class's buckets. A reply from a single node is enough for their requests. */
export function classBuckets(store: Store): ClassBuckets {
  return {
    now: store.bucket("class", { codec: nowCodec, reconcile: latestNow, offline: "keep" }),
    hold: store.bucket("class", { codec: holdCodec, reconcile: latestHold, offline: "keep" }),
    closed: store.bucket("closed", { codec: closedCodec, reconcile: latestClosed, offline: "keep" }),
    groups: store.bucket("groups", { codec: groupCodec, reconcile: mergeGroup, offline: "keep" }),
    // The key is a hash of the question, so all versions are equal.
    questions: store.bucket("questions", { codec: questionCodec, reconcile: ([one]) => one!, offline: "keep" }),
    histories: store.bucket("histories", { codec: historyCodec, reconcile: pairwise(later), offline: "keep" }),
    persons: store.bucket("answers", { codec: personCodec, reconcile: mergePupils, offline: "keep" }),
    removed: store.bucket("class", { codec: removedCodec, reconcile: (lists) => lists.flat(), offline: "keep" }),
    pupils: store.bucket("pupils", { codec: pupilCodec, reconcile: mergePupil, offline: "keep" }),
    list: store.bucket("class", { codec: answersCodec, reconcile: allAnswers, offline: "keep" }),
  };
}
