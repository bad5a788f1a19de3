/**
 * The text that a student hands in: who they are, and their choices, runs and source code. It has no seed and no
 * result, because the lecturer's page computes both.
 *
 * The content is ASCII between two markers, so that it survives mail programs and editors. The reader discards every
 * character that the format does not use, which undoes wrapping, quoting, byte order marks and UTF-16. It also
 * recognizes the content without its markers.
 */

import * as v from "valibot";
import { leadingPacked, pack, salvage, unpack } from "./envelope.ts";
import { type Homework, TEXT_LENGTH_MAX, idOf, labelOf } from "./homework.ts";
import { normalNumber } from "./student-number.ts";

const VERSION = "1";
const BEGIN = `[TABRING-HAND-IN-${VERSION}]`;
const END = "[END-OF-HAND-IN]";
/** A hand-in ends at its end marker or, if that is missing, where the next one begins. Either marker may be lost. */
const BLOCK = /\[TABRING-HAND-IN-\d+\][\w-]*(\[END-OF-HAND-IN\])?|\[END-OF-HAND-IN\]/g;
/** The start of the content where it has no marker: a checksum, and `{"number":"` in base64url. */
const UNMARKED = /(\[TABRING-HAND-IN-\d+\])?([\da-f]{8}eyJudW1iZXIiOi)/g;
/** The markup of HTML and XML, and the escapes of a quoted-printable message. */
const MARKUP = /<[/!]?[a-z][\w:.-]*(\s[^<>]*)?\/?>|<!--[^<>]*-->|&#?\w+;|=[\dA-F]{2}/gi;

/** The end of the year 9999. */
const TIME_MS_MAX = 253_402_300_799_000;

const text = v.pipe(v.string(), v.maxLength(TEXT_LENGTH_MAX));
const answerSchema = v.union([
  v.object({ choices: v.array(v.string()) }),
  v.object({ run: v.string() }),
  v.object({ source: v.string() }),
]);
const handInSchema = v.looseObject({
  number: v.pipe(text, v.transform(normalNumber), v.nonEmpty()),
  name: text,
  homework: text,
  label: v.pipe(v.string(), v.maxLength(3 * TEXT_LENGTH_MAX)),
  answers: v.record(v.string(), v.unknown()),
  atMs: v.fallback(v.optional(v.pipe(v.number(), v.minValue(0), v.maxValue(TIME_MS_MAX))), undefined),
});

export type Answer = v.InferOutput<typeof answerSchema>;

export interface Student {
  readonly number: string;
  readonly name: string;
}

export interface HandIn extends Student {
  /** The id of the homework, and its title and group in case it reaches the wrong lecturer. */
  readonly homework: string;
  readonly label: string;
  readonly answers: ReadonlyMap<string, Answer>;
  /** When it was written, by the student's clock. Release 0.3.0 wrote no time. */
  readonly atMs: number | undefined;
  /** The fields that a student's page never writes, such as a claimed result. They have no effect on the marks. */
  readonly ignored: readonly string[];
}

/** A text that cannot be marked. The name and the number are empty unless they could be salvaged. */
export interface Unreadable extends Student {
  readonly problem: string;
}

export function writeHandIn(
  homework: Homework,
  student: Student,
  answers: Readonly<Record<string, Answer>>,
  atMs?: number,
): string {
  const { number, name } = student;
  const label = labelOf(homework);
  // The student comes first, so that even a truncated hand-in says whose it is.
  const lines = pack({ number, name, homework: idOf(homework), label, answers, atMs }).match(/.{1,64}/g) ?? [];
  return [`Homework: ${label}`, `Student: ${name}, ${number}`, "", BEGIN, ...lines, END, ""].join("\n");
}

/** Finds all hand-ins in a text, including damaged ones, in the form that `readHandIn` takes. */
export function findHandIns(text: string): string[] {
  const squeezed = text
    .replace(/\0|=\r?\n/g, "")
    .replace(/\u2011|&#(45|8209);/g, "-")
    .replace(MARKUP, "")
    .replace(/[^\w[\]-]/g, "")
    .replace(UNMARKED, (_, marker: string | undefined, start: string) => (marker ?? BEGIN) + start);
  return (squeezed.match(BLOCK) ?? []).map((block) => {
    const packed = block.startsWith(BEGIN) ? leadingPacked(block.slice(BEGIN.length)) : undefined;
    return packed === undefined ? block : BEGIN + packed + END;
  });
}

export function readHandIn(block: string): HandIn | Unreadable {
  const [, version, packed = "", end] = /^\[TABRING-HAND-IN-(\d+)\]([\w-]*)(.*)$/.exec(block) ?? [];
  if (version === undefined) return unreadable("Damaged: its beginning is missing. Ask for it again.");
  if (version !== VERSION) return unreadable("Written by a newer version of Tabring. Reload this page to get it.");
  const content = unpack(packed);
  if (content === undefined) {
    const damage = end === END ? "its checksum does not match" : "its end is missing";
    return unreadable(`Damaged: ${damage}. Ask for it again.`, packed);
  }
  const { success, output } = v.safeParse(handInSchema, content);
  if (!success) return unreadable("Edited: it lacks the fields of a hand-in.", packed);

  const { number, name, homework, label, answers: given, atMs, ...others } = output;
  const answers = new Map<string, Answer>();
  const ignored = Object.keys(others);
  for (const [task, raw] of Object.entries(given)) {
    const answer = v.safeParse(answerSchema, raw);
    if (answer.success) {
      answers.set(task, answer.output);
      const extra = Object.keys(raw as object).filter((field) => !Object.hasOwn(answer.output, field));
      for (const field of extra) ignored.push(`${task}.${field}`);
    } else ignored.push(task);
  }
  return { number, name, homework, label, answers, atMs, ignored };
}

export function unreadable(problem: string, packed = ""): Unreadable {
  const [start] = /^\{"number":"[^"\\]{1,100}","name":"([^"\\]|\\.){0,100}"/.exec(salvage(packed)) ?? [];
  try {
    return { ...v.parse(v.object({ number: text, name: text }), JSON.parse(`${start ?? ""}}`)), problem };
  } catch {
    return { number: "", name: "", problem };
  }
}
