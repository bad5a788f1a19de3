/** Parses the arguments of scenario commands: durations, factors, options and message kinds. */

import { toHex, utf8Encode } from "../../base/bytes.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import { messageKinds } from "../transcript.ts";

/** The script has an invalid line; nothing after it ran. */
export class ScenarioError extends Error {
  override readonly name = "ScenarioError";
}

/** A node's id is its name in hexadecimal, so that nodes sort by name and the ring does not depend on the seed. */
export function idOf(name: string): NodeId {
  return toHex(utf8Encode(name)).padEnd(32, "0") as NodeId;
}

export function kindOf(word: string | undefined): Message["kind"] | undefined {
  const kind = messageKinds.find((one) => one === word);
  if (word !== undefined && kind === undefined) throw new ScenarioError(`unknown message kind "${word}"`);
  return kind;
}

/** Converts `3s` or `200ms` to milliseconds. */
export function duration(word: string | undefined): Millis {
  const match = /^(\d+)(ms|s|min|h)$/.exec(word ?? "");
  if (match === null) throw new ScenarioError(`expected a duration such as 3s or 200ms, but got ${word ?? "nothing"}`);
  const unit = { ms: 1, s: 1_000, min: 60_000, h: 3_600_000 }[match[2] as "ms" | "s" | "min" | "h"];
  return Number(match[1]) * unit;
}

/** Converts `+1h` or `-5s` to milliseconds. */
export function signedDuration(word = ""): Millis {
  return (word.startsWith("-") ? -1 : 1) * duration(word.slice(1));
}

/** Converts `50x` to the number 50. */
export function factor(word: string | undefined): number {
  const match = /^(\d+)x$/.exec(word ?? "");
  if (match === null) throw new ScenarioError(`expected a factor such as 50x, but got ${word ?? "nothing"}`);
  return Number(match[1]);
}

/** Parses `n=3 w=2` into a map of numbers. */
export function numbersOf(words: readonly string[]): Map<string, number> {
  const numbers = new Map<string, number>();
  for (const word of words) {
    const match = /^([a-z]+)=(\d+)$/.exec(word);
    if (match !== null) numbers.set(match[1]!, Number(match[2]));
  }
  return numbers;
}
