/** Splits a PartiQL statement into tokens, in linear time. The gateway uses it too, so it imports nothing. */

/** DynamoDB's limit, in characters. It also bounds the number of tokens. */
export const STATEMENT_LENGTH_MAX = 8_192;

export interface Token {
  /** A "name" is in double quotes, and a "string" in single quotes. */
  readonly kind: "word" | "name" | "string" | "number" | "symbol" | "invalid" | "end";
  /** Without the quotes. */
  readonly text: string;
  /** A word in upper case, or a symbol. It is empty for other kinds, so quoted text is never taken for a keyword. */
  readonly upper: string;
  /** Its offset in the statement. */
  readonly start: number;
}

const PATTERNS = {
  space: /\s+|--[^\r\n]*|\/\*[^]*?\*\//y,
  word: /[A-Za-z_$][\w$]*/y,
  name: /"(?:[^"]|"")*"/y,
  string: /'(?:[^']|'')*'/y,
  number: /(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?/y,
  symbol: /<<|>>|<[=>]|[>!]=|\|\||\/(?!\*)|[-+*%=<>()[\]{},.:;?]/y,
};
const KINDS = Object.keys(PATTERNS) as (keyof typeof PATTERNS)[];

/** The last token is of the kind "end", or "invalid" where the text cannot be split. */
export function* tokensOf(statement: string): Generator<Token, void> {
  for (let at = 0; at < statement.length;) {
    const kind = KINDS.find((each) => {
      PATTERNS[each].lastIndex = at;
      return PATTERNS[each].test(statement);
    });
    if (kind === undefined) {
      yield { kind: "invalid", text: statement[at]!, upper: "", start: at };
      return;
    }
    const text = statement.slice(at, PATTERNS[kind].lastIndex);
    const start = at;
    at += text.length;
    if (kind === "name" || kind === "string")
      yield { kind, text: text.slice(1, -1).replaceAll(text[0]!.repeat(2), text[0]!), upper: "", start };
    else if (kind !== "space") yield { kind, text, upper: kind === "number" ? "" : text.toUpperCase(), start };
  }
  yield { kind: "end", text: "", upper: "", start: statement.length };
}
