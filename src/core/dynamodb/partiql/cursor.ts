/** The parser's position in a statement's tokens, with the limits on nesting and on operators. */

import { type DynamoDbError, invalid, unsupported } from "../errors.ts";
import { NESTING_MAX, OPERATORS_MAX } from "../expressions/limits.ts";
import { type Token, tokensOf } from "./tokens.ts";

/** Clauses and operators of the PartiQL language that DynamoDB lacks. */
const LACKING = new Set(
  (
    "LIMIT OFFSET GROUP HAVING JOIN INNER LEFT RIGHT CROSS ON UNION INTERSECT EXCEPT DISTINCT CASE CAST " +
    "LIKE * / % ||"
  ).split(" "),
);
/** These words are names only in double quotes. */
const KEYWORDS = new Set([
  ...LACKING,
  ..."SELECT FROM WHERE ORDER BY ASC DESC INSERT INTO VALUE VALUES UPDATE SET REMOVE DELETE RETURNING AS".split(" "),
  ..."AND OR NOT BETWEEN IN IS TRUE FALSE NULL MISSING".split(" "),
]);

export const malformed = (detail: string): DynamoDbError =>
  invalid(`Statement wasn't well formed, can't be processed: ${detail}`);

export class Cursor {
  /** The number of question marks that have been passed. */
  parameters = 0;
  readonly #statement: string;
  readonly #tokens: readonly Token[];
  #at = 0;
  #nesting = 0;
  #operators = 0;

  constructor(statement: string) {
    this.#statement = statement;
    this.#tokens = [...tokensOf(statement)];
    const { kind, text } = this.#tokens.at(-1)!;
    if (kind === "invalid") throw text === "`" ? unsupported("Ion literals in PartiQL") : malformed("");
  }

  get token(): Token {
    return this.#tokens[this.#at]!;
  }

  get following(): Token {
    return this.#tokens[this.#at + 1] ?? this.token;
  }

  get isAtName(): boolean {
    const { kind, upper } = this.token;
    return kind === "name" || (kind === "word" && !KEYWORDS.has(upper));
  }

  /** Where a token is, as DynamoDB's messages end: "at line:column:length". */
  placeOf({ start, text }: Token): string {
    const lines = this.#statement.slice(0, start).split("\n");
    return `at ${lines.length}:${lines.at(-1)!.length + 1}:${text.length}`;
  }

  /** Returns the current token and moves to the next. */
  take(): Token {
    const { token } = this;
    if (token.kind !== "end") this.#at++;
    return token;
  }

  /** Takes the current token if it is `expected`, which is a symbol or a keyword in upper case. */
  accept(expected: string): boolean {
    if (this.token.upper !== expected) return false;
    this.take();
    return true;
  }

  expect(expected: string): void {
    if (!this.accept(expected)) throw this.unexpected(`Expected ${expected}`);
  }

  /** Like `accept`, for a token that counts towards the limit on operators. */
  acceptOperator(expected: string): boolean {
    if (!this.accept(expected)) return false;
    if (++this.#operators > OPERATORS_MAX)
      throw invalid(`The expression contains too many operators; operator count: ${this.#operators}`);
    return true;
  }

  /** The limit on operators applies to an update and to its condition separately. */
  startClause(): void {
    this.#operators = 0;
  }

  /** Parses one or more elements that are separated by commas. */
  list<T>(element: () => T): T[] {
    const elements = [element()];
    while (this.accept(",")) elements.push(element());
    return elements;
  }

  /**
   * Parses any number of elements after an opening bracket, and the closing one. All recursion of the parser passes
   * through here, except that of NOT, which the limit on operators bounds.
   */
  until<T>(closing: string, element: () => T): T[] {
    if (++this.#nesting > NESTING_MAX)
      throw invalid(`The expression has too many nesting levels; nesting levels: ${this.#nesting}`);
    const elements = this.token.upper === closing ? [] : this.list(element);
    this.#nesting--;
    this.expect(closing);
    return elements;
  }

  /** The error for the current token. `detail` is used unless the token begins something that DynamoDB lacks. */
  unexpected(detail: string): DynamoDbError {
    const { kind, upper } = this.token;
    if (!LACKING.has(upper)) return malformed(detail);
    const what = kind === "symbol" || upper === "LIKE" ? "operator" : "clause";
    return invalid(`Unsupported ${what}: ${upper} ${this.placeOf(this.token)}`);
  }
}
