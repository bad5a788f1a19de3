/** Parses the arguments of a subcommand, and formats its help. */

import { parseArgs } from "node:util";
import type { Call, Command, Flags } from "./command.ts";
import { CommandFailure } from "./exit-codes.ts";

export const TIMEOUT_MS = 15_000;

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** The flags of every subcommand. They may also come before its name. */
export function commonFlags(timeoutMs = TIMEOUT_MS): Flags {
  return {
    "link-file": ["FILE", "read the invite link from this file, instead of $TABRING_LINK"],
    data: ["FOLDER", "use the server that is running on this data folder (default: this project's)"],
    timeout: [
      "TIME",
      `how long each step may wait for the cluster, such as 500ms or 2m (default: ${timeoutMs / 1e3}s)`,
    ],
    json: ["", "print results and errors as JSON, one object per line"],
    quiet: ["", "print no progress and no notes"],
    help: ["", "print this help"],
  };
}

/** A command's own flags, followed by the common ones that apply to it and that it does not describe itself. */
function flagsOf({ flags, isOffline, timeoutMs }: Command): Flags {
  const omitted = [...Object.keys(flags), ...(isOffline === true ? ["link-file", "data", "timeout"] : [])];
  const common = Object.entries(commonFlags(timeoutMs)).filter(([name]) => !omitted.includes(name));
  return { ...flags, ...Object.fromEntries(common) };
}

export function usageFailure(fault: string, advice: string): CommandFailure {
  return new CommandFailure("usage", `${fault}. Nothing was changed. ${advice}.`);
}

/** Not strict, because the error messages of strict parsing are written for programmers. */
export function tokensOf(args: readonly string[], flags: Flags) {
  const options = Object.fromEntries(
    Object.entries(flags).map(([name, [value]]) => [name, { type: value === "" ? "boolean" : "string" } as const]),
  );
  // A negative number is a value. Hide it from the parser, which would read it as a group of short flags.
  const masked = args.map((arg) => (/^-\d/.test(arg) ? `\0${arg}` : arg));
  return parseArgs({ args: masked, options, strict: false, tokens: true }).tokens.map((token) =>
    "value" in token && token.value?.startsWith("\0") ? { ...token, value: token.value.slice(1) } : token,
  );
}

/** `args` excludes the command's name. */
export function parseCall(name: string, command: Command, args: readonly string[]): Pick<Call, "operands" | "flags"> {
  const known = flagsOf(command);
  const see = `See "tabring ${name} --help"`;
  const operands: string[] = [];
  const flags: Record<string, string> = {};
  for (const token of tokensOf(command.translate?.(args) ?? args, known)) {
    if (token.kind === "positional") operands.push(token.value);
    if (token.kind !== "option") continue;
    const { name: flag, rawName, value = "", inlineValue } = token;
    if (flag === "help" || flag === "h") return { operands: [], flags: { help: "" } };
    if (flag === "link" || flag === "invite")
      throw usageFailure(
        `There is no flag ${rawName}, because the shell's history and other users would see the secret`,
        "Use TABRING_LINK, --link-file or --data",
      );
    if (!Object.hasOwn(known, flag))
      throw usageFailure(`Unknown flag ${rawName}`, `${see}, or put -- before an argument that starts with a dash`);
    const [wanted] = known[flag]!;
    if (wanted === "" && inlineValue === true) throw usageFailure(`${rawName} takes no value`, `Use ${rawName} alone`);
    if (wanted !== "" && (value === "" || (inlineValue === false && value.startsWith("--"))))
      throw usageFailure(`${rawName} requires a value`, `Use ${rawName} ${wanted}`);
    if (flag in flags && flags[flag] !== value) throw usageFailure(`${rawName} is given twice`, "Use it once");
    if (wanted.includes("|") && !wanted.split("|").includes(value))
      throw usageFailure(`${rawName} cannot be ${JSON.stringify(value)}`, `Use ${rawName} ${wanted}`);
    flags[flag] = value;
  }
  const missing = command.operands.slice(operands.length).find((operand) => !operand.startsWith("["));
  if (missing !== undefined) throw usageFailure(`${missing} is missing`, `Use ${usageOf(name, command)}`);
  if (operands.length > command.operands.length)
    throw usageFailure("There are too many arguments", `Use ${usageOf(name, command)}, and quote text with spaces`);
  return { operands, flags };
}

export function assertOneOf(flags: Call["flags"], ...names: readonly string[]): void {
  const given = names.filter((name) => name in flags).map((name) => `--${name}`);
  if (given.length > 1) throw usageFailure(`${given.join(" and ")} cannot be combined`, "Use one of them");
}

/** Returns milliseconds. A number without a unit means seconds, as it does for curl and sleep. */
export function durationOf(flag: string, text: string, mostMs: number): number {
  const [, amount, unit = "s"] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)?$/.exec(text) ?? [];
  const ms = Math.round(Number(amount) * UNIT_MS[unit]!);
  if (ms >= 1 && ms <= mostMs) return ms;
  throw usageFailure(
    `--${flag} is ${JSON.stringify(text)}, but must be a duration from 1ms to ${mostMs / UNIT_MS["d"]!}d`,
    "Use a number and a unit, such as 500ms, 30s, 5m, 12h or 7d",
  );
}

export function countOf(flag: string, text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw usageFailure(`--${flag} is ${JSON.stringify(text)}`, "Use a whole number, 1 or more");
}

/** Checks the value of a flag that names a bucket. A trailing slash is allowed. */
export function bucketNamed(flag: string, text: string | undefined): string | undefined {
  const name = text?.replace(/\/$/, "");
  if (name !== "" && name?.includes("/") !== true) return name;
  throw usageFailure(
    `--${flag} is ${JSON.stringify(text)}, which is not a bucket`,
    'Use the name before the first "/"',
  );
}

function usageOf(name: string, { operands }: Command): string {
  return ["tabring", name, ...operands].join(" ");
}

export function helpOf(name: string, command: Command): string {
  const rows = Object.entries(flagsOf(command)).map(([flag, [value, meaning]]) => {
    const left = `--${flag} ${value}`;
    return left.length < 20 ? `  ${left.padEnd(21)}${meaning}` : `  ${left}\n${" ".repeat(23)}${meaning}`;
  });
  return [`Usage: ${usageOf(name, command)} [flags]`, "", command.details, "", ...rows].join("\n");
}
