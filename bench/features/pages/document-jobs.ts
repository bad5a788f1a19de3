/** Jobs on a Yjs document, whichever provider shares it. */

import type { AbstractType, Doc } from "yjs";
import { sum } from "../../figures.ts";
import { hashOf, sentenceOf, times } from "../inputs.ts";
import { type Job, oneByOne, until } from "./job.ts";

/** Resolves once `isDone` accepts the state of the shared type. */
export const observed = <Event>(type: AbstractType<Event>, isDone: () => boolean): Promise<unknown> =>
  until({ subscribe: (listener: (value: void) => void) => (type.observeDeep(() => listener()), listener()) }, isDone);

/** Inserts `partOf(i)` for each `i`, and moves the cursor elsewhere after every twentieth part. */
function writing(partOf: (i: number) => string): Job<{ readonly doc: Doc }> {
  const edits = (size: number): [at: number, part: string][] => {
    let [cursor, length] = [0, 0];
    return times(size, (i) => {
      // An insertion inside a surrogate pair would destroy the character, so the text has none.
      const part = partOf(i).replaceAll("🎉", "!");
      const at = i % 20 === 0 ? hashOf(i) % (length + 1) : cursor;
      [cursor, length] = [at + part.length, length + part.length];
      return [at, part];
    });
  };
  return {
    write({ doc }, size) {
      const all = edits(size);
      return oneByOne(all.length, (i) => doc.getText("body").insert(...all[i]!));
    },
    async read({ doc }, size) {
      const [body, length] = [doc.getText("body"), sum(edits(size).map(([, part]) => part.length))];
      await observed(body, () => body.length === length);
      return body.toJSON();
    },
    expected: (size) => edits(size).reduce((text, [at, part]) => text.slice(0, at) + part + text.slice(at), ""),
  };
}

export const DOCUMENT_JOBS = {
  typing: writing((i) => "the quick brown fox "[i % 20]!),
  paragraphs: writing((i) => `${sentenceOf(i)}\n`),
};
