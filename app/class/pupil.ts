/**
 * A pupil's name and answers. Each change has a timestamp (its stamp), and merging keeps the later change. The record
 * can therefore be sent any number of times, in any order and from any tab, and each answer still counts once.
 */

export const NAME_LENGTH_MAX = 40;
/** Beyond this, a pupil's oldest answers are dropped. */
export const TASKS_MAX = 500;
/** How many pupils of one class can share a browser, such as that of a school's tablet. */
export const PUPILS_PER_BROWSER_MAX = 20;

export interface PupilAnswer {
  /** The address of the lesson or assignment in the lab. */
  readonly task: string;
  /** The choices in an assignment, or the predictions in a lesson. */
  readonly answer: readonly string[];
  /** The number of different answers given to this task, including this one. */
  readonly tries: number;
  readonly stamp: number;
}

export interface Pupil {
  /** Randomly generated, so that two pupils with the same name remain distinct. */
  readonly id: string;
  readonly name: string;
  /** When the name was last changed. */
  readonly stamp: number;
  /** The oldest first. */
  readonly answers: readonly PupilAnswer[];
}

/** The name without invisible characters and extra spaces; undefined if it is too long or has no letter or digit. */
export function nameIn(typed: string): string | undefined {
  const name = typed
    .normalize()
    .replace(/[\p{Cc}\s]+/gu, " ")
    .replace(/(?!\u200c|\u200d)\p{Cf}/gu, "")
    .trim();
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

/** Merges one or more versions of one pupil. */
export function mergePupil(versions: readonly Pupil[]): Pupil {
  const named = versions.map(({ id, name, stamp }) => ({ id, name, stamp })).sort(inOrder);
  const all = versions.flatMap(({ answers }) => answers).sort(inOrder);
  const latest = new Map(all.map((answer) => [answer.task, answer]));
  return { ...named.at(-1)!, answers: [...latest.values()].sort(inOrder).slice(-TASKS_MAX) };
}

/** Records an answer. Repeating the same answer, for example with a double tap, changes nothing. */
export function answered(pupil: Pupil, task: string, answer: readonly string[]): Pupil {
  const before = pupil.answers.find((each) => each.task === task);
  if (before?.answer.join() === answer.join()) return pupil;
  const next = { task, answer: [...answer], tries: (before?.tries ?? 0) + 1, stamp: nextStamp(pupil) };
  return mergePupil([pupil, { ...pupil, answers: [next] }]);
}

/** Sorts pupils by name and numbers duplicates: the second "Ada" becomes "Ada (2)". */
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
