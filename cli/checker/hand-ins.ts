/** Decides which file of a folder is whose solution. Every file is accounted for, and no doubt is hidden. */

import { readdirSync } from "node:fs";
import { join, posix } from "node:path";
import type { Enrolled } from "../../app/lab/homework/roster.ts";

const SCRIPT = /\.[cm]?js(\.txt)?$/i;
/** What operating systems, tools and `tabring exercise` leave beside a solution. */
const CLUTTER = /(^|\/)(\.[^/]*|__MACOSX|node_modules|Thumbs\.db|desktop\.ini|jsconfig\.json|globals\.d\.ts)$/i;
const ARCHIVE = /\.(zip|rar|7z|tar|t?gz)$/i;
/** The parts of a platform's name that identify the student. Its dates and other numbers could match by chance. */
const PLATFORMS: readonly (readonly [RegExp, (...parts: string[]) => string[]])[] = [
  // Moodle, whose grading worksheet has ids such as "Participant 123".
  [/^(.+)_(\d+)_assignsubmission_/, (name, id) => [...name.split("_"), `participant${id}`]],
  // Blackboard, Brightspace and Canvas.
  [/^.+?_(.+)_attempt_\d{4}-/, (user) => [user, user.split("_").at(-1)!]],
  [/^\d+-\d+ - (.+?) ?- /, (name) => [name]],
  [/^([\p{L}-]+)_(?:late_)?(\d{3,})_\d{5,}_/iu, (name, id) => [name, id]],
];

export interface Found {
  /** From the folder, with forward slashes. */
  readonly path: string;
  /** Why it cannot be a solution. */
  readonly problem?: string | undefined;
}

export interface HandIn {
  readonly student: Enrolled;
  /** Both are absent if the student has handed in nothing. */
  readonly file?: string;
  readonly doubt?: string;
}

export interface OtherFile {
  readonly file: string;
  readonly reason: string;
  /** It may be the solution of somebody who has no mark for it. */
  readonly unmatched: boolean;
}

/** Links are not followed, because a student's link could lead to the lecturer's own solution. */
export function filesIn(folder: string, below = ""): Found[] {
  const entries = readdirSync(join(folder, below), { withFileTypes: true });
  if (entries.length === 0 && below !== "") return [{ path: below, problem: "an empty folder" }];
  return entries
    .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }))
    .flatMap((entry): Found | Found[] => {
      const path = posix.join(below, entry.name);
      if (entry.isFile() || CLUTTER.test(path)) return { path };
      try {
        return entry.isDirectory() ? filesIn(folder, path) : { path, problem: "a link or a special file" };
      } catch {
        return { path, problem: "a folder that cannot be read" };
      }
    });
}

/** Without a roster, each file or folder at the top stands for a student. */
export function assignFiles(
  found: readonly Found[],
  exercise: string,
  roster?: readonly Enrolled[],
): { handIns: HandIn[]; others: OtherFile[] } {
  const topOf = ({ path }: Found): string => path.split("/")[0]!;
  const files = found.filter(({ path }) => !CLUTTER.test(path));
  const students = roster ?? [...new Set(files.map(topOf))].map((name) => ({ number: "", name, aliases: [] }));
  const index = indexOf(roster ?? []);
  const owned = files.map((file) => ({
    path: file.path,
    problem: file.problem ?? problemOf(file.path),
    owners: roster ? ownersOf(file.path, index) : students.filter(({ name }) => name === topOf(file)),
  }));
  const handIns = students.map((student): HandIn => {
    const own = owned.filter(({ owners }) => owners.includes(student));
    if (own.length === 0) return { student };
    const scripts = own.filter(({ problem }) => problem === undefined);
    const unread = scripts.length === 0 ? own : own.filter(({ path }) => ARCHIVE.test(path));
    if (unread.length > 0) return { student, doubt: unread.map((one) => `${one.path} is ${one.problem!}.`).join(" ") };
    const shared = scripts.find(({ owners }) => owners.length > 1);
    if (shared) return { student, doubt: `${shared.path} also matches another student. Rename it.` };
    const paths = likeliest(
      scripts.map(({ path }) => path),
      exercise,
    );
    if (paths.length === 1) return { student, file: paths[0]! };
    return { student, doubt: `Several files could be the solution: ${paths.join(", ")}. Keep one.` };
  });
  const marked = new Set(handIns.map(({ file }) => file));
  const others = found
    .filter(({ path }) => !marked.has(path))
    .map(({ path: file }): OtherFile => {
      const { owners, problem } = owned.find(({ path }) => path === file) ?? {};
      if (owners === undefined) return { file, reason: "It is hidden, or belongs to a tool.", unmatched: false };
      if (owners.length === 1) return { file, reason: `It is ${problem ?? "one of several"}.`, unmatched: false };
      const whom = owners.map(({ number, name }) => `${name} ${number}`.trim()).join(" and ");
      return { file, reason: `It matches ${whom || "nobody on the roster"}.`, unmatched: true };
    });
  return { handIns, others };
}

function problemOf(path: string): string | undefined {
  if (ARCHIVE.test(path)) return "an archive, which you must unpack and remove";
  return SCRIPT.test(path) ? undefined : "not a .js file";
}

/** Prefers the exercise's folder, and then a file with its name or the starter's. A copy's name matches too. */
function likeliest(paths: readonly string[], exercise: string): readonly string[] {
  // Separate entries at the top are separate uploads, and their names do not tell which is the latest.
  if (new Set(paths.map((path) => path.split("/")[0])).size > 1) return paths;
  const has = (text: string, word: string): boolean => keyOf(text).includes(keyOf(word));
  const inFolder = paths.filter((path) => has(posix.dirname(path), exercise));
  // A student's folder for another exercise loses, but a file outside any such folder may be a later version.
  const depthOf = (path: string): number => path.split("/").length;
  const isSibling = (path: string): boolean => inFolder.some((other) => depthOf(other) === depthOf(path));
  const near = paths.filter((path) => has(path, exercise) || !isSibling(path));
  const named = near.filter((path) => [exercise, "solution"].some((word) => has(posix.basename(path), word)));
  return named.length > 0 ? named : near;
}

/** Platforms drop accents and punctuation, and macOS decomposes letters. */
function wordsOf(text: string): string[] {
  const plain = text.normalize("NFKD").replace(/[\u0300-\u036f]/g, "");
  return plain.toLowerCase().match(/[\p{L}\p{M}\p{N}]+/gu) ?? [];
}

const keyOf = (text: string): string => wordsOf(text).join("");

function indexOf(roster: readonly Enrolled[]): Map<string, Enrolled[]> {
  const index = new Map<string, Enrolled[]>();
  for (const student of roster) {
    const ids = [student.number, ...student.aliases].flatMap((id) => [id, id.split("@")[0]!]);
    // The family name may come first or last, and may have several words.
    const names = wordsOf(student.name).map((_, i, words) => [...words.slice(i), ...words.slice(0, i)].join(""));
    for (const key of new Set([...ids.map(keyOf), ...names])) index.set(key, [...(index.get(key) ?? []), student]);
  }
  index.delete("");
  return index;
}

/** Returns the students on whom all ids and names in the path agree, or else all whom it mentions. */
function ownersOf(path: string, index: ReadonlyMap<string, Enrolled[]>): Enrolled[] {
  const parts = path.normalize().replace(SCRIPT, "").split("/");
  const [ofPlatform] = parts.flatMap((part) =>
    PLATFORMS.flatMap(([pattern, idsOf]) => (pattern.test(part) ? [idsOf(...pattern.exec(part)!.slice(1))] : [])),
  );
  const keys = ofPlatform?.map(keyOf) ?? parts.flatMap((part) => keysIn(wordsOf(part), index));
  const mentions = keys.map((key) => index.get(key)).filter((students) => students !== undefined);
  const all = [...new Set(mentions.flat())];
  const agreed = all.filter((student) => mentions.every((students) => students.includes(student)));
  return agreed.length > 0 ? agreed : all;
}

/** The longest runs of words that are keys, so that "Mary Ann Lee" does not mention Ann Lee. */
function keysIn(words: readonly string[], index: ReadonlyMap<string, unknown>): string[] {
  const keys: string[] = [];
  for (let start = 0, covered = 0; start < words.length; start++)
    for (let end = words.length; end > Math.max(start, covered); end--) {
      const key = words.slice(start, end).join("");
      // "week 2" is not student 2, and "100 (1)" is not student 1001.
      const isChance = start > 0 && /^\d\d?$/.test(key);
      const isCopy = end - start > 1 && /\d \d$/.test(words.slice(start, end).join(" "));
      if (!index.has(key) || isChance || isCopy) continue;
      keys.push(key);
      covered = end;
    }
  return keys;
}
