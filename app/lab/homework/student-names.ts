/** Compares names that people have typed. Students shorten and reorder their names, and omit accents. */

const wordsOf = (name: string): string[] =>
  name
    .normalize("NFKD")
    .replace(/\p{M}/gu, "")
    .toLowerCase()
    .match(/\p{L}+/gu) ?? [];

/** Whether one name has all the words of the other. An initial stands for any word that begins with it. */
export function isSameName(a: string, b: string): boolean {
  const [fewer = [], more = []] = [wordsOf(a), wordsOf(b)].sort((x, y) => x.length - y.length);
  if (fewer.length === 0) return a === b;
  const isInitialOf = (letter: string, word: string): boolean => letter.length === 1 && word.startsWith(letter);
  const isInOther = (word: string): boolean =>
    more.some((other) => word === other || isInitialOf(word, other) || isInitialOf(other, word));
  return fewer.every(isInOther) || fewer.join("") === more.join("");
}

/** Whether the names have a word in common. Any name may be that of a student whose name is unknown. */
export function mayBeSameName(name: string, known: string): boolean {
  const those = wordsOf(known).filter(({ length }) => length > 1);
  return those.length === 0 || wordsOf(name).some((word) => those.includes(word)) || isSameName(name, known);
}
