/**
 * Turns keys and values into text that is safe to print. Anybody who can write to the cluster chooses them, and an
 * escape sequence could retitle a terminal, overwrite its earlier lines or change the clipboard.
 */

/** Control characters, line separators, and the characters that reverse the direction of text. */
const HARMFUL = /[\p{Cc}\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu;

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Escapes as JSON does, so JSON text keeps its meaning. `kept` lists the characters to leave alone. */
export function harmless(text: string, kept = ""): string {
  return text.replace(HARMFUL, (character) => (kept.includes(character) ? character : escaped(character)));
}

/** A key or another name on one line. As in git, it is quoted only if it would otherwise be harmful or ambiguous. */
export function shownName(name: string): string {
  return name.startsWith('"') || harmless(name) !== name ? harmless(JSON.stringify(name)) : name;
}

export function shownTable({ name, typed }: { readonly name: string; readonly typed: boolean }): string {
  return shownName(name) + (typed ? " (DynamoDB)" : "");
}

/** Stored JSON text. It is passed on as it is, because parsing it would round large numbers. */
export class JsonText {
  readonly text: string;
  constructor(text: string) {
    // JSON has line breaks and tabs only between its tokens.
    this.text = harmless(text.replace(/[\t\n\r][\t\n\r ]*/g, "").trim());
  }
}

/** Like `JSON.stringify` for plain data, but embeds each `JsonText`. */
export function jsonLine(value: unknown): string {
  if (value instanceof JsonText) return value.text;
  if (Array.isArray(value)) return `[${value.map(jsonLine).join(",")}]`;
  if (typeof value !== "object" || value === null) return harmless(JSON.stringify(value));
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{${fields.map(([name, field]) => `${jsonLine(name)}:${jsonLine(field)}`).join(",")}}`;
}

export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}

export function shownSize(bytes: number): string {
  if (bytes < 1e3) return counted(bytes, "byte");
  return bytes < 1e6 ? `${(bytes / 1e3).toFixed(1)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
}

/** A writer's clock can hold any number, including one that `Date` rejects. */
export function shownTime(ms: number): string {
  return new Date(ms).toJSON()?.replace(/\.\d+/, "") ?? String(ms);
}
