/** Parses the JSON that users write or edit, and explains its mistakes. */

import { type Node, type ParseError, parse, parseTree, printParseErrorCode, visit } from "jsonc-parser";

/** Words that JavaScript and Python print for values, and that people take for JSON. */
const FOREIGN_WORD = /^(NaN|Infinity|undefined|None|True|False)\b/;

/** The names of the properties, or the indexes as strings, that lead to a part of a value. */
export type JsonPath = readonly string[];

export class JsonFault extends Error {
  readonly line: number;
  constructor(text: string, offset: number, cause: string) {
    const lines = linesBefore(text, offset);
    super(`the JSON is invalid at line ${lines.length}, column ${lines.at(-1)!.length + 1} (${cause})`);
    this.line = lines.length;
  }
}

const linesBefore = (text: string, offset: number): string[] => text.slice(0, offset).split(/\r\n?|\n/);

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
  throw new JsonFault(text, ...faultOf(text, errors[0]));
}

/**
 * Like the "strict" mode of `parseJson`, but also refuses what would lose data silently: a name that occurs twice in an
 * object, and a number that JavaScript cannot hold. It stops at the first fault, and treats `__proto__` like any name.
 */
export function parseExactJson(text: string, depthMax: number): unknown {
  if (text.trim() === "") throw new Error("the file is empty");
  const refuse = (offset: number, cause: string): never => {
    throw new JsonFault(text, offset, cause);
  };
  /** The names so far of each object or array that has begun and not ended. */
  const open: Set<string>[] = [];
  const onBegin = (offset: number): void => {
    if (open.push(new Set()) > depthMax) refuse(offset, "it is nested too deeply");
  };
  const onEnd = (): void => void open.pop();
  visit(
    text,
    {
      ...{ onObjectBegin: onBegin, onArrayBegin: onBegin, onObjectEnd: onEnd, onArrayEnd: onEnd },
      onObjectProperty(name, offset) {
        if (open.at(-1)!.has(name)) refuse(offset, "this name occurs twice in its object");
        open.at(-1)!.add(name);
      },
      onLiteralValue(value: unknown, offset, length) {
        if (typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return;
        const digits = text.slice(offset, offset + length);
        if (!Number.isFinite(value) || (/^-?\d+$/.test(digits) && digits !== String(value)))
          refuse(offset, "this number is too large to be stored exactly; put it in double quotes");
      },
      onError: (error, offset, length) => refuse(...faultOf(text, { error, offset, length })),
    },
    { disallowComments: true },
  );
  return JSON.parse(text);
}

/** The line of a part of valid JSON, or of the nearest part around it if the path leads nowhere. */
export function lineOfPath(text: string, path: JsonPath): number {
  let node = parseTree(text);
  let offset = node?.offset ?? 0;
  for (const step of path) {
    const isNamed = ({ children }: Node): boolean => children![0]!.value === step;
    const child = node?.type === "object" ? node.children!.find(isNamed) : node?.children?.[Number(step)];
    offset = child?.offset ?? offset;
    node = child?.type === "property" ? child.children![1] : child;
  }
  return linesBefore(text, offset).length;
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
