/** A provider writes under the document's name as it was typed, and reads all its Unicode spellings. */

import { spellingsOf } from "../../../base/spellings.ts";
import { type Part, latestGeneration, prefixOf } from "./pieces.ts";

/**
 * The parts that make up the document. Earlier releases deleted each spelling separately, so a spelling that is in
 * another generation is a different document, and must not delete this one.
 */
export function partsOfDocument(name: string, parts: readonly Part[]): readonly Part[] {
  const spellings = spellingsOf(name);
  if (spellings.length === 1) return parts;
  const groups = spellings
    .map(prefixOf)
    .map((prefix) => parts.filter(({ key }) => key.startsWith(prefix)))
    .filter((group) => group.length > 0);
  return groups.filter((group) => latestGeneration(group) === latestGeneration(groups[0]!)).flat();
}
