/**
 * What the three grammars share: tokens, paths, placeholders, limits and error messages.
 *
 * DynamoDB checks the syntax of a whole expression before its meaning, and then reports the most serious fault. So a
 * syntax error throws at once, while other faults are noted and `finish` throws one of them.
 */

import { type DynamoDbError, invalid } from "../errors.ts";
import type { AttributeValue } from "../values/attribute-value.ts";
import { type Fault, Faults } from "./faults.ts";
import { EXPRESSION_BYTES_MAX, LIST_INDEX_MAX, NESTING_MAX, OPERATORS_MAX, PATH_DEPTH_MAX } from "./limits.ts";
import type { Placeholders } from "./placeholders.ts";
import { RESERVED_WORDS } from "./reserved-words.ts";
import type { Leaf, Path, Step } from "./syntax-tree.ts";

export interface Grammar {
  /** For error messages. */
  readonly name: "a condition" | "an update" | "a projection";
  /** In upper case. These words cannot be attribute names. */
  readonly keywords: readonly string[];
  /** The most serious first. The faults that are not listed follow, in the order in which they were found. */
  readonly faults: readonly Fault[];
}

export interface Source {
  /** The request's member, such as "FilterExpression". */
  readonly member: string;
  readonly text: string;
  readonly placeholders: Placeholders;
}

/** The number of operands of each function. */
export const ARITIES = {
  attribute_exists: 1,
  attribute_not_exists: 1,
  attribute_type: 2,
  begins_with: 2,
  contains: 2,
  size: 1,
  if_not_exists: 2,
  list_append: 2,
};

/** Any other character is a token by itself, which no rule accepts. At the end of the text, the token is empty. */
const TOKEN = /[ \t\r\n]*([#:]\w+|[A-Za-z]\w*|\d+|<[=>]|>=|.?)/suy;
/** Stands in for an undefined placeholder until `finish` throws. */
const UNDEFINED: AttributeValue = { NULL: true };

const isWord = (token: string): boolean => token >= "A" && (token < "[" || (token >= "a" && token < "{"));

export class Scanner extends Faults {
  /** The current token, and the same in upper case. */
  token = "";
  upper = "";
  readonly #source: Source;
  readonly #grammar: Grammar;
  #previousStart = 0;
  #end = 0;
  #operators = 0;
  #nesting = 0;
  #lastGroup: unknown;
  #fault: { readonly rank: number; readonly message: string } | undefined;

  constructor(source: Source, grammar: Grammar) {
    super();
    this.#source = source;
    this.#grammar = grammar;
    // A character outside ASCII is a syntax error, so the length of a valid expression is its size in bytes.
    const size = source.text.length;
    if (size === 0) throw this.error("The expression can not be empty;");
    if (size > EXPRESSION_BYTES_MAX)
      throw this.error(`Expression size has exceeded the maximum allowed size; expression size: ${size}`);
    this.take();
  }

  /** Returns the current token and moves to the next. */
  take(): string {
    const taken = this.token;
    this.#previousStart = this.#end - taken.length;
    this.token = this.#tokenAfterCurrent();
    this.#end = TOKEN.lastIndex;
    this.upper = isWord(this.token) ? this.token.toUpperCase() : this.token;
    return taken;
  }

  #tokenAfterCurrent(): string {
    TOKEN.lastIndex = this.#end;
    return TOKEN.exec(this.#source.text)![1]!;
  }

  /** Takes the current token if it is `expected`, which is a symbol or a keyword in upper case. */
  accept(expected: string): boolean {
    if (this.upper !== expected) return false;
    this.take();
    return true;
  }

  expect(expected: string): void {
    if (!this.accept(expected)) throw this.syntaxError();
  }

  /** Like `accept`, for a token that counts towards the limit on operators. */
  acceptOperator(expected: string): boolean {
    if (!this.accept(expected)) return false;
    if (++this.#operators > OPERATORS_MAX)
      throw this.error(`The expression contains too many operators; operator count: ${this.#operators}`);
    return true;
  }

  /** Parses one or more elements that are separated by commas. */
  list<T>(element: () => T): T[] {
    const elements = [element()];
    while (this.accept(",")) elements.push(element());
    return elements;
  }

  /** All recursion of the parsers passes through here, except that of NOT, which the limit on operators bounds. */
  inParentheses<T>(content: () => T): T {
    this.expect("(");
    if (++this.#nesting > NESTING_MAX)
      throw this.error(`The expression has too many nesting levels; nesting levels: ${this.#nesting}`);
    const parsed = content();
    this.#nesting--;
    this.expect(")");
    return parsed;
  }

  /** For parentheses that only group. They are redundant if they contain nothing but another group. */
  group<T extends object>(content: () => T): T {
    const node = this.inParentheses(content);
    if (node === this.#lastGroup) this.note("parentheses", "The expression has redundant parentheses;");
    return (this.#lastGroup = node);
  }

  get #isAtName(): boolean {
    return isWord(this.token) && !this.#grammar.keywords.includes(this.upper);
  }

  /** Parses a call if one follows. `functions` are those that the grammar allows. */
  call<Name extends keyof typeof ARITIES, T>(
    functions: readonly Name[],
    operand: () => T,
  ): { kind: Name; operands: T[] } | undefined {
    if (!this.#isAtName || this.#tokenAfterCurrent() !== "(") return undefined;
    const kind = this.token as Name;
    this.acceptOperator(this.upper);
    const operands = this.inParentheses(() => this.list(operand));
    if (!Object.hasOwn(ARITIES, kind)) this.note("function", `Invalid function name; function: ${kind}`);
    else if (!functions.includes(kind))
      this.note("function", `The function is not allowed in ${this.#grammar.name} expression; function: ${kind}`);
    else if (operands.length !== ARITIES[kind])
      this.note(
        "operand",
        "Incorrect number of operands for operator or function; " +
          `operator or function: ${kind}, number of operands: ${operands.length}`,
      );
    return { kind, operands };
  }

  leaf(): Leaf {
    return this.token[0] === ":" ? { kind: "value", value: this.value() } : { kind: "path", path: this.path() };
  }

  value(): AttributeValue {
    if (this.token[0] !== ":" || this.token.length === 1) throw this.syntaxError();
    const placeholder = this.take();
    const value = this.#source.placeholders.value(placeholder);
    if (value === undefined)
      this.note(
        "value",
        `An expression attribute value used in expression is not defined; attribute value: ${placeholder}`,
      );
    return value ?? UNDEFINED;
  }

  /** With `start`, parses the steps that follow it. */
  path(start: Path = [this.#name()]): Path {
    const path: [string, ...Step[]] = [...start];
    while (this.token === "." || this.token === "[") path.push(this.take() === "." ? this.#name() : this.#index());
    if (path.length > PATH_DEPTH_MAX)
      this.note("operand", `The document path has too many nesting levels; nesting levels: ${path.length}`);
    return path;
  }

  #name(): string {
    if (this.#isAtName) {
      if (RESERVED_WORDS.has(this.upper))
        this.note("reserved", `Attribute name is a reserved keyword; reserved keyword: ${this.token}`);
      return this.take();
    }
    if (this.token[0] !== "#" || this.token.length === 1) throw this.syntaxError();
    const placeholder = this.take();
    const name = this.#source.placeholders.name(placeholder);
    if (name === undefined)
      this.note(
        "name",
        `An expression attribute name used in the document path is not defined; attribute name: ${placeholder}`,
      );
    return name ?? placeholder;
  }

  #index(): number {
    if (!/^(?:0|[1-9]\d*)$/.test(this.token)) throw this.syntaxError();
    const digits = this.take();
    this.expect("]");
    if (Number(digits) > LIST_INDEX_MAX)
      this.note("operand", `List index is not within the allowable range; index: [${digits}]`);
    return Number(digits);
  }

  noteMisuse(name: string): void {
    this.note("misuse", `The function is not allowed to be used this way in an expression; function: ${name}`);
  }

  override note(fault: Fault, message: string): void {
    if (this.isWorst(fault)) this.#fault = { rank: this.#rankOf(fault), message };
  }

  protected override isWorst(fault: Fault): boolean {
    return this.#fault === undefined || this.#rankOf(fault) < this.#fault.rank;
  }

  #rankOf(fault: Fault): number {
    const rank = this.#grammar.faults.indexOf(fault);
    return rank < 0 ? Infinity : rank;
  }

  finish(): void {
    if (this.token !== "") throw this.syntaxError();
    if (this.#fault !== undefined) throw this.error(this.#fault.message);
  }

  /** Quotes the current token with its two neighbours. */
  syntaxError(): DynamoDbError {
    this.#tokenAfterCurrent();
    const near = this.#source.text.slice(this.#previousStart, TOKEN.lastIndex).trim();
    return this.error(`Syntax error; token: "${this.token || "<EOF>"}", near: "${near}"`);
  }

  error(message: string): DynamoDbError {
    return invalid(`Invalid ${this.#source.member}: ${message}`);
  }
}
