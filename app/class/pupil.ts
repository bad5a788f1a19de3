/**
 * A student's name and answers. Each change has a timestamp (its stamp), and merging keeps the later change. The record
 * can therefore be sent any number of times, in any order and from any tab, and each answer still counts once.
 */

export const NAME_LENGTH_MAX = 40;
/** Beyond this, a student's oldest answers are dropped. */
export const TASKS_MAX = 500;
/** How many students of one class can share a browser, such as that of a school's tablet. */
export const PUPILS_PER_BROWSER_MAX = 20;

/** Fills the place of a round that the student has not answered, before one that they have. It is no choice's id. */
export const SKIPPED = "-";

/** What a student answered in one round. A lesson has one or more rounds, and every other task has one. */
export interface Vote {
  /** Undefined if an earlier release has stored only the last of several answers. */
  readonly answer?: readonly string[] | undefined;
  readonly stamp: number;
}

export interface PupilAnswer {
  /** The address of the lesson or assignment in the lab. */
  readonly task: string;
  /** The last answer: the choices in an assignment, or the prediction for each round of a lesson. */
  readonly answer: readonly string[];
  /** The number of different answers given to this task, including this one. */
  readonly tries: number;
  readonly stamp: number;
  /** The first answer in each round. Earlier releases did not store it, so read it with `firstVotes`. */
  readonly first?: readonly Vote[] | undefined;
}

export interface Pupil {
  /** Randomly generated, so that two students with the same name remain distinct. */
  readonly id: string;
  readonly name: string;
  /** When the name was last changed. */
  readonly stamp: number;
  /** The student number, if the student has given one. It changes together with the name. */
  readonly number?: string | undefined;
  /** The oldest first. */
  readonly answers: readonly PupilAnswer[];
}

/** Removes invisible characters and extra spaces. */
export function visibleText(typed: string): string {
  return typed
    .normalize()
    .replace(/[\p{Cc}\s]+/gu, " ")
    .replace(/(?!\u200c|\u200d)\p{Cf}/gu, "")
    .trim();
}

/** The name as it is stored; undefined if it is too long or has no letter or digit. */
export function nameIn(typed: string): string | undefined {
  const name = visibleText(typed);
  return /[\p{L}\p{N}]/u.test(name) && name.length <= NAME_LENGTH_MAX ? name : undefined;
}

export function stampsOf({ stamp, answers }: Pupil): number[] {
  return [stamp, ...answers.map((answer) => answer.stamp)];
}

/** The current time, or a later stamp if the clock was set back. */
export function nextStamp(pupil: Pupil): number {
  return Math.max(Date.now(), ...stampsOf(pupil).map((stamp) => stamp + 1));
}

function inOrder(a: { readonly stamp: number }, b: { readonly stamp: number }): number {
  return a.stamp - b.stamp || (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1);
}

export const isLesson = (task: string): boolean => task.startsWith("#/lab/lesson/");

/** The last answer in each round. */
function lastVotes({ task, answer }: Pick<PupilAnswer, "task" | "answer">): (readonly string[])[] {
  return isLesson(task) ? answer.map((prediction) => [prediction]) : [answer];
}

export function firstVotes(given: PupilAnswer): readonly Vote[] {
  const { first, tries, stamp } = given;
  const last = lastVotes(given);
  return first ?? last.map((answer) => (tries > last.length ? { stamp } : { answer, stamp }));
}

/** The later predictions, with the earlier ones in the rounds that they skip or do not reach. */
function filled(earlier: readonly string[], later: readonly string[]): string[] {
  return [...later.map((each, i) => (each === SKIPPED ? (earlier[i] ?? each) : each)), ...earlier.slice(later.length)];
}

/** Keeps the latest answer, and the earliest vote of each round. */
function mergeAnswer(earlier: PupilAnswer, later: PupilAnswer): PupilAnswer {
  if (earlier.first === undefined && later.first === undefined) return later;
  const [a, b] = [firstVotes(earlier), firstVotes(later)];
  const first = (a.length > b.length ? a : b).map((vote, i) => [a[i] ?? vote, b[i] ?? vote].sort(inOrder)[0]!);
  return { ...later, answer: isLesson(later.task) ? filled(earlier.answer, later.answer) : later.answer, first };
}

/** Merges one or more versions of one student. */
export function mergePupil(versions: readonly Pupil[]): Pupil {
  const named = versions.map(({ id, name, stamp }) => ({ id, name, stamp })).sort(inOrder);
  // A version that an earlier release has stored may lack the number, even if it is the latest.
  const numbered = versions.flatMap(({ number, stamp }) => (number === undefined ? [] : { number, stamp }));
  const number = numbered.sort(inOrder).at(-1)?.number;
  const byTask = new Map<string, PupilAnswer>();
  for (const answer of versions.flatMap(({ answers }) => answers).sort(inOrder))
    byTask.set(answer.task, mergeAnswer(byTask.get(answer.task) ?? answer, answer));
  const answers = [...byTask.values()].sort(inOrder).slice(-TASKS_MAX);
  return { ...named.at(-1)!, ...(number !== undefined && { number }), answers };
}

/** Records an answer. Repeating the same answer, for example with a double tap, changes nothing. */
export function answered(pupil: Pupil, task: string, given: readonly string[]): Pupil {
  const before = pupil.answers.find((each) => each.task === task);
  // Going back in a lesson erases no prediction: neither that of another round, nor one that is not made this time.
  const known = isLesson(task) ? (before?.answer ?? []) : [];
  const hasVoted = (round: number): boolean => (known[round] ?? SKIPPED) !== SKIPPED;
  const votes = given.map((each, i) => (each === "" && hasVoted(i) ? SKIPPED : each));
  const answer = filled(known, votes);
  if (before?.answer.join() === answer.join()) return pupil;
  const stamp = nextStamp(pupil);
  // A skipped round has the latest possible stamp, so that a real vote comes first.
  const first = lastVotes({ task, answer }).map((vote) => ({
    answer: vote,
    stamp: vote[0] === SKIPPED ? Number.MAX_SAFE_INTEGER : stamp,
  }));
  const next = { task, answer, tries: (before?.tries ?? 0) + 1, stamp, first };
  return mergePupil([pupil, { ...pupil, answers: [next] }]);
}

/** The last answer in a round. Undefined if the student has skipped the round or not reached it. */
export function lastVote(given: PupilAnswer | undefined, round: number): readonly string[] | undefined {
  const vote = given && lastVotes(given)[round];
  return vote?.[0] === SKIPPED ? undefined : vote;
}

/** Sorts students by name and numbers duplicates: the second "Ada" becomes "Ada (2)". */
export function toldApart<Each extends Pupil>(pupils: readonly Each[]): Each[] {
  const taken = new Set<string>();
  return [...pupils]
    .sort(inOrder)
    .map((pupil) => {
      let { name } = pupil;
      for (let n = 2; taken.has(name.toLowerCase()); n++) name = `${pupil.name} (${n})`;
      taken.add(name.toLowerCase());
      return { ...pupil, name };
    })
    .sort((a, b) => NAME_ORDER.compare(a.name, b.name));
}

const NAME_ORDER = new Intl.Collator(undefined, { numeric: true });
