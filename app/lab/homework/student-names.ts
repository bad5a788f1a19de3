/** Compares names that people have typed. Students shorten and reorder their names, and omit accents. */

const wordsOf = (name: string): string[] =>
  name
    .normalize("NFKD")
    .replace(/\p{M}/gu, "")
    .toLowerCase()
    .match(/\p{L}+/gu) ?? [];

const isInitialOf = (letter: string, word: string): boolean => letter.length === 1 && word.startsWith(letter);

/** Whether each of `words` is the initial of a different one of `others`, or the reverse. */
function arePaired([word, ...rest]: readonly string[], others: readonly string[]): boolean {
  if (word === undefined) return true;
  const i = others.findIndex((other) => isInitialOf(word, other) || isInitialOf(other, word));
  return (
    i >= 0 &&
    arePaired(
      rest,
      others.filter((_, j) => j !== i),
    )
  );
}

/** Whether one name has all the words of the other, in any order. An initial stands for one word. */
export function isSameName(a: string, b: string): boolean {
  const [fewer = [], more = []] = [wordsOf(a), wordsOf(b)].sort((x, y) => x.length - y.length);
  if (fewer.length === 0) return a === b;
  const common = fewer.filter((word) => word.length > 1 && more.includes(word));
  const rest = (words: string[]) => words.filter((word) => !common.includes(word));
  if (fewer.every((word) => more.includes(word)) || fewer.join("") === more.join("")) return true;
  // Initials alone would make "Max M." and "Mia M." one student.
  return common.length > 0 && arePaired(rest(fewer), rest(more));
}

/** Whether the names have a word in common. Any name may be that of a student whose name is unknown. */
export function mayBeSameName(name: string, known: string): boolean {
  const those = wordsOf(known).filter(({ length }) => length > 1);
  return those.length === 0 || wordsOf(name).some((word) => those.includes(word)) || isSameName(name, known);
}
