/**
 * A homework, its links and its students' seeds. The link contains the whole homework, so no server stores anything.
 *
 * The marking page shows the right answers, so it opens only with the lecturer's marking key. The students' link
 * contains the hash of that key (`lock`). Because the lock is part of the homework's id, and the id determines the
 * seeds, a student who swaps in a lock of their own gets different tasks.
 */

import * as v from "valibot";
import { md5Hex } from "../../state/hash.ts";
import { SEED_MAX, fragmentOfPlace } from "../place.ts";
import { pack, unpack } from "./envelope.ts";
import { normalNumber } from "./student-number.ts";
import { isTask } from "./tasks.ts";

const VERSION = "1";
export const TEXT_LENGTH_MAX = 100;

const text = v.pipe(v.string(), v.maxLength(TEXT_LENGTH_MAX));
const homeworkSchema = v.object({
  lock: text,
  title: text,
  group: text,
  tasks: v.pipe(
    v.array(text),
    v.nonEmpty(),
    v.check((tasks) => new Set(tasks).size === tasks.length),
  ),
});

export type Homework = v.InferOutput<typeof homeworkSchema>;

export function lockOf(markingKey: string): string {
  return md5Hex(`homework lock ${markingKey}`).slice(0, 24);
}

export function idOf({ lock, title, group, tasks }: Homework): string {
  return md5Hex(JSON.stringify([lock, title, group, tasks])).slice(0, 24);
}

export function labelOf({ title, group }: Homework): string {
  return group === "" ? title : `${title} (${group})`;
}

/** A 32-bit seed above those that the practice pages and their tables of answers accept. */
export function seedOf(homework: Homework, number: string): number {
  const hash = Number.parseInt(md5Hex(`${idOf(homework)} ${normalNumber(number)}`).slice(0, 12), 16);
  return SEED_MAX + 1 + (hash % (2 ** 32 - SEED_MAX - 1));
}

export function encodeHomework(homework: Homework): string {
  return `${VERSION}.${pack(homework)}`;
}

/** Ignores what follows the code, because mail programs often make the sentence's full stop part of a link. */
export function decodeHomework(code: string): Homework | { readonly problem: string } {
  const [, version, packed = ""] = /^(\d+)\.([\w-]*)/.exec(code) ?? [];
  const newer = { problem: "This link needs a newer version of Tabring. Reload the page to get the latest one." };
  if (version !== undefined && version !== VERSION) return newer;
  const { success, output } = v.safeParse(homeworkSchema, unpack(packed));
  if (!success) return { problem: "This link is incomplete or was changed. Copy the whole link, or ask for it again." };
  return output.tasks.every(isTask) ? output : newer;
}

/** The URL fragment of a homework page: "" is the lecturer's list, "/do" the student's page, "/mark" the results. */
export function fragmentOfPage(
  path: "" | "/do" | "/mark" | "/run",
  homework?: Homework,
  fields: Readonly<Record<string, string>> = {},
): string {
  const query = new URLSearchParams({ ...(homework && { set: encodeHomework(homework) }), ...fields }).toString();
  return fragmentOfPlace({ page: "homework", rest: query === "" ? path : `${path}?${query}` });
}

/** A file name that is valid on Windows, macOS and Linux. */
export function fileNameOf(parts: readonly string[], extension: string): string {
  const words = parts.join(" ").match(/[\p{L}\p{M}\p{N}]+/gu) ?? [];
  return `${Array.from(words.join("-")).slice(0, 60).join("")}.${extension}`;
}
