/**
 * A multiple-choice question that a teacher has written. Its id is a hash of its content, so an edited question is a
 * new one, and earlier answers keep the words that students saw.
 */

import * as v from "valibot";
import { md5Hex } from "../state/hash.ts";
import { visibleText } from "./pupil.ts";

export const QUESTION_LENGTH_MAX = 240;
export const CHOICE_LENGTH_MAX = 80;
export const CHOICES_MAX = 6;

const line = (name: string, lengthMax: number) =>
  v.pipe(
    v.string(),
    v.transform(visibleText),
    v.nonEmpty(`${name} is empty.`),
    v.maxLength(lengthMax, `${name} has more than ${lengthMax} characters.`),
  );

export const ownQuestionSchema = v.pipe(
  v.object({
    text: line("The question", QUESTION_LENGTH_MAX),
    choices: v.pipe(
      v.array(line("An answer", CHOICE_LENGTH_MAX)),
      v.minLength(2, "A question needs at least two answers."),
      v.maxLength(CHOICES_MAX, `A question has at most ${CHOICES_MAX} answers.`),
      v.check((all) => new Set(all).size === all.length, "Two answers are the same."),
    ),
    /** The index of the right choice. A poll has none. */
    right: v.optional(v.number()),
  }),
  v.check(({ choices, right = 0 }) => choices[right] !== undefined, "The right answer is not one of the answers."),
);

export type OwnQuestion = v.InferOutput<typeof ownQuestionSchema>;
/** By their places in the lab. */
export type OwnQuestions = ReadonlyMap<string, OwnQuestion>;

export function questionId({ text, choices, right }: OwnQuestion): string {
  return md5Hex(JSON.stringify([text, choices, right]));
}

export const choiceLetter = (index: number): string => String.fromCharCode(65 + index);
