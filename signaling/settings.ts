/**
 * The server's settings, from its flags and from `PORT`. `HOST` is not read, because some shells and tools set it
 * to something other than an address.
 */

import { statSync } from "node:fs";
import { parseArgs } from "node:util";
import { TabringError } from "../src/base/errors.ts";
import { DEFAULT_HOST } from "./listening.ts";

/** A flag or its value cannot be used. Nothing was started. */
export class UsageError extends TabringError {
  constructor(fault: string, advice: string) {
    super("usage", `${fault}. Nothing was started. ${advice}.`);
  }
}

export interface Settings {
  readonly port: number;
  readonly host: string;
  readonly data: string;
  /** Undefined if the flag was not given. */
  readonly staticFolder: string | undefined;
  /** Whether the server's node holds data. */
  readonly keep: boolean;
}

const FLAGS = { port: "N", host: "ADDRESS", data: "FOLDER", static: "FOLDER" } as const;
const USE = `Use ${Object.entries(FLAGS)
  .map(([name, value]) => `--${name} ${value}`)
  .join(", ")} and --keep`;

/** @throws UsageError */
export function settingsFrom(args: readonly string[], environment: NodeJS.ProcessEnv = process.env): Settings {
  const given = valuesOf(args);
  const port = given.port ?? environment["PORT"] ?? "8787";
  if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535)
    throw new UsageError(
      `The port is ${JSON.stringify(port)}, but must be a number from 0 to 65535`,
      "Choose one; 0 takes any that is free",
    );
  if (given.static !== undefined && statSync(given.static, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UsageError(
      `--static names ${JSON.stringify(given.static)}, which is no folder`,
      "Name the folder of the built demo, or leave the flag out",
    );
  return {
    port: Number(port),
    host: given.host ?? DEFAULT_HOST,
    data: given.data ?? ".tabring",
    staticFolder: given.static,
    keep: given.keep === "",
  };
}

function valuesOf(args: readonly string[]): Partial<Record<keyof typeof FLAGS | "keep", string>> {
  const named = Object.keys(FLAGS).map((name) => [name, { type: "string" as const }]);
  const options = { ...Object.fromEntries(named), keep: { type: "boolean" as const } };
  // Not strict, because the error messages of strict parsing are written for programmers.
  const { tokens } = parseArgs({ args: [...args], options, strict: false, tokens: true });
  const values: Partial<Record<keyof typeof FLAGS | "keep", string>> = {};
  for (const token of tokens) {
    if (token.kind === "option-terminator") continue;
    if (token.kind === "positional")
      // Without a "--" before them, npm keeps the flags for itself and passes only their values on.
      throw new UsageError(`${JSON.stringify(token.value)} has no flag before it`, `${USE}; with npm, after "--"`);
    if (token.name === "keep") {
      if (token.value !== undefined) throw new UsageError("--keep takes no value", "Write --keep alone");
      values.keep = "";
      continue;
    }
    if (!isFlag(token.name)) throw new UsageError(`There is no flag ${token.rawName}`, USE);
    if (token.value === undefined || token.value === "")
      throw new UsageError(`${token.rawName} has no value`, `Write ${token.rawName} ${FLAGS[token.name]}`);
    values[token.name] = token.value;
  }
  return values;
}

function isFlag(name: string): name is keyof typeof FLAGS {
  return Object.hasOwn(FLAGS, name);
}
