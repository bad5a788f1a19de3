/** Parses the JSON that users give to the command, and explains its mistakes. */

import { type ParseError, parse, printParseErrorCode } from "jsonc-parser";

/** Words that JavaScript and Python print for values, and that people take for JSON. */
const FOREIGN_WORD = /^(NaN|Infinity|undefined|None|True|False)\b/;

/**
 * "lenient" allows comments and trailing commas. Throws an error whose message is a clause with the line and the cause.
 * `JSON.parse` is avoided, because its errors may lack the line, and may quote a password.
 */
export function parseJson(text: string, mode: "strict" | "lenient"): unknown {
  if (text.trim() === "") throw new Error("the file is empty");
  const errors: ParseError[] = [];
  let value: unknown;
  try {
    value = parse(text, errors, { allowTrailingComma: mode === "lenient", disallowComments: mode === "strict" });
  } catch (error) {
    // The parser is recursive, and throws only if the stack overflows.
    throw new Error("the JSON is nested too deeply", { cause: error });
  }
  if (errors[0] === undefined) return value;
  const [offset, cause] = faultOf(text, errors[0]);
  const lines = text.slice(0, offset).split(/\r\n?|\n/);
  throw new Error(`the JSON is invalid at line ${lines.length}, column ${lines.at(-1)!.length + 1} (${cause})`);
}

function faultOf(text: string, { error, offset }: ParseError): [offset: number, cause: string] {
  const [before, rest, code] = [text.slice(0, offset).trimEnd(), text.slice(offset), printParseErrorCode(error)];
  if (rest.trim() === "") return [offset, "unexpected end of file"];
  if (before.endsWith(",") && /^[\]}]/.test(rest))
    return [before.length - 1, "a comma is not allowed before the closing bracket"];
  if (code === "InvalidCommentToken") return [offset, "comments are not allowed"];
  if (code === "EndOfFileExpected" && !/^[\]},:]/.test(rest))
    return [offset, "a second value begins, as in JSON Lines; put the values into one array"];
  if (code !== "InvalidSymbol") return [offset, code.replace(/\B[A-Z]/g, " $&").toLowerCase()];
  const word = FOREIGN_WORD.exec(rest)?.[0];
  return [offset, word === undefined ? "names and strings need straight double quotes" : `JSON has no ${word}`];
}
