/**
 * The bytes of each person and bucket in one partition. The sums are sorted lines in one string, which is also their
 * stored form: it needs no parsing at startup, and a third of the memory of a map. Changes wait in a map until `text`
 * is read.
 */

import type { Person } from "../../dynamo/protocol/person.ts";

const PERSON_DIGITS = 20;

export type Sum = readonly [person: Person, bucket: string, bytes: number];

export class UsageSheet {
  /** Each line is a person, a bucket's name as JSON, a space and a number. */
  #lines: string;
  readonly #changes = new Map<Person, Map<string, number>>();

  constructor(text = "") {
    this.#lines = text;
  }

  add(person: Person, bucket: string, bytes: number): void {
    if (bytes === 0) return;
    const own = this.#changes.get(person) ?? new Map<string, number>();
    this.#changes.set(person, own.set(bucket, (own.get(bucket) ?? 0) + bytes));
  }

  get text(): string {
    if (this.#changes.size === 0) return this.#lines;
    const pieces: string[] = [];
    let at = 0;
    // The lines of all other persons are copied without being parsed.
    for (const person of [...this.#changes.keys()].sort()) {
      const first = this.#firstOf(person);
      pieces.push(this.#lines.slice(at, first), this.#linesOf(person));
      at = first;
      while (this.#lines.startsWith(person, at)) at = this.#lines.indexOf("\n", at) + 1;
    }
    pieces.push(this.#lines.slice(at));
    this.#changes.clear();
    return (this.#lines = pieces.join(""));
  }

  /** The sums of one person, or of all. A bucket may occur twice, the second time with a change of its sum. */
  *sums(only?: Person): Generator<Sum> {
    const lines = this.#lines;
    for (
      let at = only === undefined ? 0 : this.#firstOf(only);
      at < lines.length && lines.startsWith(only ?? "", at);
    ) {
      const end = lines.indexOf("\n", at);
      const [name, space] = [at + PERSON_DIGITS, lines.lastIndexOf(" ", end)];
      yield [lines.slice(at, name), JSON.parse(lines.slice(name, space)) as string, Number(lines.slice(space, end))];
      at = end + 1;
    }
    for (const person of only === undefined ? this.#changes.keys() : [only])
      for (const [bucket, bytes] of this.#changes.get(person) ?? []) yield [person, bucket, bytes];
  }

  #linesOf(person: Person): string {
    const totals = new Map<string, number>();
    for (const [, bucket, bytes] of this.sums(person)) totals.set(bucket, (totals.get(bucket) ?? 0) + bytes);
    return [...totals]
      .flatMap(([bucket, bytes]) => (bytes > 0 ? `${person}${JSON.stringify(bucket)} ${bytes}\n` : []))
      .sort()
      .join("");
  }

  /** Binary search for the start of the first line that does not sort before the person. */
  #firstOf(person: Person): number {
    const lines = this.#lines;
    let [low, high] = [0, lines.length];
    while (low < high) {
      const start = lines.lastIndexOf("\n", ((low + high) >> 1) - 1) + 1;
      if (lines.slice(start, start + PERSON_DIGITS) < person) low = lines.indexOf("\n", start) + 1;
      else high = start;
    }
    return low;
  }
}
