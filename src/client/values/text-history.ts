/**
 * Successive texts, each stored as its difference from the one before. Reading them in order costs one step for each.
 * Its owner limits `bytes`.
 */

/** New text, or a range of the text before. */
type Piece = string | readonly [from: number, to: number];

/** Texts that differ at both ends are split where this many characters match, at most SPLITS_MAX times in depth. */
const ANCHOR_LENGTH = 32;
const SPLITS_MAX = 5;
const PIECE_BYTES = 48;

export class TextHistory {
  readonly #differences: (readonly Piece[])[] = [];
  #piecesBytes = 0;
  #last = "";
  #read = { count: 0, text: "" };

  /** An estimate of the memory in use. */
  get bytes(): number {
    return this.#piecesBytes + 2 * (this.#last.length + this.#read.text.length);
  }

  /** Returns a function that reads the text. */
  add(text: string): () => string {
    if (text !== this.#last) {
      const pieces = differenceOf(this.#last, 0, text, SPLITS_MAX);
      for (const piece of pieces) this.#piecesBytes += PIECE_BYTES + (typeof piece === "string" ? 2 * piece.length : 0);
      this.#differences.push(pieces);
      this.#last = text;
    }
    return this.#textAfter.bind(this, this.#differences.length);
  }

  #textAfter(count: number): string {
    let { text, count: done } = count < this.#read.count ? { count: 0, text: "" } : this.#read;
    const textOf = (piece: Piece) => (typeof piece === "string" ? piece : text.slice(...piece));
    while (done < count) text = this.#differences[done++]!.map(textOf).join("");
    this.#read = { count, text };
    return text;
  }
}

/** `before` is the part of the earlier text that begins at `offset`. */
function differenceOf(before: string, offset: number, after: string, splits: number): Piece[] {
  const common = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < common && before[head] === after[head]) head++;
  while (head + tail < common && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const [removed, added] = [before.slice(head, before.length - tail), after.slice(head, after.length - tail)];
  const middle = added.length >> 1;
  const maySplit = splits > 0 && middle >= 2 * ANCHOR_LENGTH;
  const anchor = maySplit ? removed.indexOf(added.slice(middle, middle + ANCHOR_LENGTH)) : -1;
  const start = offset + head;
  // A slice would keep its whole string in memory, so the new text is copied.
  const changed: Piece[] =
    anchor < 0
      ? [structuredClone(added)]
      : [
          ...differenceOf(removed.slice(0, anchor), start, added.slice(0, middle), splits - 1),
          ...differenceOf(removed.slice(anchor), start + anchor, added.slice(middle), splits - 1),
        ];
  return [[offset, start], ...changed, [start + removed.length, offset + before.length]];
}
