/** Marks and counts the students' votes. The right answers come from running the task's simulation. */

import { Calls } from "../lab/model/tables/calls.ts";
import { Timeline } from "../lab/model/time/timeline.ts";
import { type Posed, answerTo, answerWords, isRight } from "../lab/assignments/assignment.ts";
import { assignmentNamed } from "../lab/assignments/index.ts";
import { lessonNamed } from "../lab/lessons/index.ts";
import { type Lesson, setupOf } from "../lab/lessons/lesson.ts";
import { labPlaceIn } from "../lab/place.ts";
import type { Ballot } from "./ballots.ts";
import { type OwnQuestion, type OwnQuestions, choiceLetter } from "./own-question.ts";
import { titleAt } from "./tasks.ts";
import type { ListedPupil } from "./teacher-state.svelte.ts";

type Choices = readonly string[];

export interface Solution {
  readonly answer: Choices;
  readonly why: string;
}

/** One round of a task. */
export interface Question {
  readonly words: string;
  /** The answers that the tally lists even if nobody gave them, as `said` describes them. */
  readonly offered: readonly string[];
  /** The student's own page decides whether the task is done. */
  readonly isSelfReported: boolean;
  /** Describes an answer. The result is projected, so it never contains text that the student sent. */
  said(answer: Choices): string;
  /** Undefined for a poll. */
  readonly solution: (() => Solution) | undefined;
}

export interface Marking {
  readonly title: string;
  /** Empty if the task takes no answers, or this page does not know it. */
  readonly questions: readonly Question[];
  readonly introduction?: string;
  readonly discuss?: string | undefined;
}

const markings = new Map<string, Marking>();

export function markingOf(task: string, own?: OwnQuestions): Marking {
  const written = own?.get(task);
  if (written !== undefined) return { title: written.text, questions: [ownQuestion(written)] };
  const marking = markings.get(task) ?? newMarking(task);
  markings.set(task, marking);
  return marking;
}

function newMarking(task: string): Marking {
  const place = labPlaceIn(task);
  const title = place && titleAt(place);
  if (title === undefined) return { title: task, questions: [] };
  if (place?.page === "lesson") {
    const lesson = lessonNamed(place.id)!;
    return { title, questions: lessonQuestions(lesson), introduction: lesson.idea, discuss: lesson.discuss };
  }
  if (place?.page === "assignment") {
    const assignment = assignmentNamed(place.id)!;
    return { title, questions: [assignmentQuestion(assignment.pose(place.seed))], discuss: assignment.discuss };
  }
  const exercise = selfReported(title, "");
  return { title, questions: place?.page === "exercise" ? [exercise] : [] };
}

/** Simulations take time, so each runs once, and only when its result is needed. */
function once<Result>(compute: () => Result): () => Result {
  let result: Result | undefined;
  return () => (result ??= compute());
}

function lessonQuestions({ options, before, rounds }: Lesson): Question[] {
  const solutions = once(() => {
    const timeline = new Timeline({ options, acts: [] }, Calls);
    return rounds.map((round, i): Solution => {
      for (const move of [...setupOf({ before, rounds }, i), ...round.moves]) {
        if (move.do === "wait") timeline.playTo(timeline.now + move.forMs);
        else timeline.act(move);
      }
      return { answer: [round.observe(timeline.world).answer], why: round.why };
    });
  });
  return rounds.map(({ question, choices }, i) => ({
    words: question,
    offered: Object.values(choices),
    isSelfReported: false,
    said: ([chosen]) => Object.entries(choices).find(([id]) => id === chosen)?.[1] ?? "no prediction",
    solution: () => solutions()[i]!,
  }));
}

function assignmentQuestion(posed: Posed): Question {
  const { question, task, why } = posed;
  if (task.by === "doing") return selfReported(question, `One solution: ${task.words.replace(/\.$/, "")}. ${why}`);
  return {
    words: question,
    offered: task.several ? [] : task.choices.map(({ words }) => words),
    isSelfReported: false,
    said: (answer) => answerWords(posed, answer),
    solution: once(() => ({ answer: answerTo(posed), why })),
  };
}

function ownQuestion({ text, choices, right }: OwnQuestion): Question {
  const offered = choices.map((words, i) => `${choiceLetter(i)}. ${words}`);
  return {
    words: text,
    offered,
    isSelfReported: false,
    said: ([chosen]) => offered.find((_, i) => `${i}` === chosen) ?? "no answer",
    solution: right === undefined ? undefined : () => ({ answer: [`${right}`], why: "" }),
  };
}

function selfReported(words: string, why: string): Question {
  return {
    words,
    offered: ["done", "not done"],
    isSelfReported: true,
    said: ([state]) => (state === "done" ? "done" : state === "error" ? "not done: the code throws" : "not done"),
    solution: () => ({ answer: ["done"], why }),
  };
}

export function isCorrect(question: Question, answer: Choices | undefined): boolean {
  return answer !== undefined && question.solution !== undefined && isRight(answer, question.solution().answer);
}

export interface TallyRow {
  readonly said: string;
  first: number;
  last: number;
}

/** The offered answers in their own order, then the others alphabetically, so that the order gives nothing away. */
export function tally(question: Question, ballots: readonly Ballot[]): TallyRow[] {
  const saidOf = (answer: Choices | undefined) => answer && question.said(answer);
  const [firsts, lasts] = [ballots.map(({ first }) => saidOf(first)), ballots.map(({ last }) => saidOf(last))];
  const given = [...firsts, ...lasts].filter((said) => said !== undefined).sort();
  return [...new Set([...question.offered, ...given])].map((said) => ({
    said,
    first: firsts.filter((each) => each === said).length,
    last: lasts.filter((each) => each === said).length,
  }));
}

/** All answered tasks, ordered by the number of persons who answered them. */
export function tasksByPopularity(pupils: readonly ListedPupil[]): string[] {
  const persons = new Map<string, Set<string>>();
  for (const { id, person = id, answers } of pupils)
    for (const { task } of answers) persons.set(task, (persons.get(task) ?? new Set<string>()).add(person));
  return [...persons].sort((a, b) => b[1].size - a[1].size).map(([task]) => task);
}
