/**
 * The model of the years: what the cluster must contain, computed from the calls alone. Every value is a unique token.
 * It is exact, because devices visit one after another.
 */

import assert from "node:assert/strict";

/** Tokens have one length, so that sizes do not grow with the count of writes. */
const FIRST_TOKEN = 10_000_000;

export type Token = number;

export class Ledger {
  /** The siblings of each plain key. */
  readonly notes = new Map<string, readonly Token[]>();
  readonly cards = new Map<string, Record<string, Token>>();
  readonly files = new Map<string, Token>();
  /** The entries that are in the queue. */
  readonly queue = new Set<Token>();
  likes = 0;
  #next = FIRST_TOKEN;

  get tokens(): number {
    return this.#next - FIRST_TOKEN;
  }

  newToken(): Token {
    return this.#next++;
  }

  onNote(key: string, token: Token, replaces: readonly Token[]): void {
    this.notes.set(key, [...(this.notes.get(key) ?? []).filter((old) => !replaces.includes(old)), token]);
  }
}

export function expectTokens(what: string, found: Iterable<Token>, expected: Iterable<Token>): void {
  const [have, want] = [[...found], [...expected]];
  const lost = want.filter((token) => !have.includes(token));
  const extra = have.filter((token, i) => !want.includes(token) || have.indexOf(token) < i);
  assert.ok(lost.length === 0, `no-lost-write: ${what} lacks ${lost.join(" ")}`);
  assert.ok(extra.length === 0, `no-resurrection: ${what} has ${extra.join(" ")} again`);
}
