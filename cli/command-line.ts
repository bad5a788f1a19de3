/** Runs the subcommands of `tabring`, most of which are clients of a cluster. Each is loaded when it is needed. */

import { setMaxListeners } from "node:events";
import { constants } from "node:os";
import type { Store } from "../src/client/api.ts";
import { TabringError } from "../src/base/errors.ts";
import { TIMEOUT_MS, commonFlags, durationOf, helpOf, parseCall, tokensOf } from "./arguments.ts";
import type { Call, Command } from "./command.ts";
import { CommandFailure, EXIT, exitOf } from "./exit-codes.ts";
import { jsonLine } from "./printable.ts";
import { ClosedOutput, type Streams, Terminal } from "./terminal.ts";

export const COMMANDS: Readonly<Record<string, () => Promise<Command>>> = {
  create: async () => (await import("./create.ts")).create,
  status: async () => (await import("./status.ts")).status,
  invite: async () => (await import("./invite.ts")).invite,
  get: async () => (await import("./get.ts")).get,
  put: async () => (await import("./put.ts")).put,
  delete: async () => (await import("./put.ts")).remove,
  list: async () => (await import("./list.ts")).list,
  watch: async () => (await import("./watch.ts")).watch,
  export: async () => (await import("./export.ts")).exportArchive,
  restore: async () => (await import("./restore.ts")).restore,
  rewind: async () => (await import("./rewind.ts")).rewind,
  purge: async () => (await import("./purge.ts")).purge,
  "set-aside": async () => (await import("./set-aside.ts")).setAside,
  snapshot: async () => (await import("./snapshot.ts")).snapshot,
  "admit-guests": async () => (await import("./folder.ts")).admitGuests,
  folder: async () => (await import("./folder.ts")).folder,
  usage: async () => (await import("./usage.ts")).usage,
  reclaim: async () => (await import("./usage.ts")).reclaim,
  "erase-user": async () => (await import("./usage.ts")).eraseUser,
  trace: async () => (await import("./trace.ts")).trace,
  "dynamodb-dev": async () => (await import("./dynamodb-dev.ts")).dynamoDbDev,
  exercise: async () => (await import("./checker/commands.ts")).exercise,
  check: async () => (await import("./checker/commands.ts")).check,
  mark: async () => (await import("./checker/commands.ts")).mark,
};

const TIMEOUT_MS_MAX = 86_400_000;
/** Shells report a process that a signal has ended with 128 plus the signal's number. */
const SIGNALLED = 128;
const SIGPIPE = 13;

export const commandsHelp = async (): Promise<string> =>
  [
    "Usage: tabring COMMAND [arguments] [flags]",
    "",
    "Reads and writes the cluster of $TABRING_LINK, --link-file FILE, or the running server of --data FOLDER.",
    "",
    ...(await Promise.all(
      Object.entries(COMMANDS).map(async ([name, load]) => `  ${name.padEnd(21)}${(await load()).summary}`),
    )),
    "",
    '"tabring COMMAND --help" describes a command. Exit codes: 0 success, 1 failure, 2 usage, 3 not found, 4 conflict,',
    "5 unreachable, 6 refused, 7 incomplete, 8 invalid archive, 9 wrong solution, 10 invalid exercise.",
  ].join("\n");

export interface Invocation {
  readonly name: string;
  readonly args: readonly string[];
}

/** Returns undefined if the arguments are the server's. Only the flags of all commands may precede a command's name. */
export function findCommand(args: readonly string[]): Invocation | undefined {
  const flags = commonFlags();
  const first = tokensOf(args, flags).find((token) => token.kind !== "option" || !Object.hasOwn(flags, token.name));
  // Other arguments, such as a port without its flag, get the server's advice.
  if (first?.kind !== "positional" || !/^[a-z][a-z-]*$/i.test(first.value)) return undefined;
  const rest = args.toSpliced(first.index, 1);
  return first.value === "help" && rest.length > 0
    ? findCommand([...rest, "--help"])
    : { name: first.value, args: rest };
}

/** Runs a command in this process, and ends the process. */
export async function runAndExit(invocation: Invocation): Promise<void> {
  const interrupt = new AbortController();
  let signalled: number | undefined;
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    // Only once, so that a second signal ends the process even if cleaning up hangs.
    process.once(name, () => {
      signalled = SIGNALLED + constants.signals[name];
      interrupt.abort();
    });
  const code = await runCommand(invocation, process, interrupt.signal);
  // After a signal, output that nobody reads must not keep the process alive.
  if (signalled !== undefined) process.exit(code === EXIT.ok ? code : signalled);
  process.exitCode = code;
}

/** Resolves with the exit code, after the store is closed and temporary files are removed. Never rejects. */
export async function runCommand(
  { name, args }: Invocation,
  host: Streams & Pick<NodeJS.Process, "env">,
  signal: AbortSignal,
): Promise<number> {
  const terminal = new Terminal(host, signal);
  // Each request in flight listens to the signal, and Node would warn of a leak at the eleventh.
  setMaxListeners(Infinity, signal);
  let store: Store | undefined;
  // An export notices the signal only between pages, but a closed store ends its wait at once.
  const close = () => store?.close();
  signal.addEventListener("abort", () => void close());
  try {
    if (!Object.hasOwn(COMMANDS, name)) throw unknownCommand(name);
    const command = await COMMANDS[name]!();
    const { operands, flags } = parseCall(name, command, args);
    if ("help" in flags) return await terminal.lines([helpOf(name, command)]).then(() => EXIT.ok);
    const { timeout } = flags;
    const timeoutMs = timeout ? durationOf("timeout", timeout, TIMEOUT_MS_MAX) : (command.timeoutMs ?? TIMEOUT_MS);
    terminal.isQuiet = "quiet" in flags;
    const connect = async () => (store ??= await connectTo(call, host.env));
    const call: Call = { operands, flags, isJson: "json" in flags, timeoutMs, terminal, signal, connect };
    return EXIT[(await command.run(call)) ?? "ok"];
  } catch (error) {
    if (signal.aborted) return SIGNALLED + constants.signals.SIGINT;
    if (error instanceof ClosedOutput) return SIGNALLED + SIGPIPE;
    return fail(terminal, error, args.includes("--json"));
  } finally {
    terminal.endProgress();
    await close();
  }
}

async function connectTo({ flags, timeoutMs, signal }: Call, environment: NodeJS.ProcessEnv): Promise<Store> {
  const [{ inviteOf }, { openClient }] = await Promise.all([
    import("./link-source.ts"),
    import("../src/client/node/open-client.ts"),
  ]);
  const { isLocalTls = false, ...invite } = await inviteOf(flags, environment);
  const limit = AbortSignal.timeout(timeoutMs);
  // `found` and `cache` in a link are meant for browsers.
  const options = { ...invite, found: false, cache: false, shared: false, signal: AbortSignal.any([signal, limit]) };
  // The connection does not leave this computer, where a server without HTTPS is reached with no certificate at all.
  return openClient(options, { verifiesCertificate: !isLocalTls }).catch((error: unknown) => {
    if (isLocalTls && !limit.aborted && error instanceof TabringError && exitOf(error) === "unreachable")
      throw new CommandFailure(
        "unreachable",
        `${error.message} If the server answers only to its public name, give \`startServer\` the option \`address\`.`,
      );
    if (!limit.aborted) throw error;
    throw new CommandFailure(
      "unreachable",
      `The cluster did not answer within ${timeoutMs / 1_000} s. Nothing was read or written. Check that the server ` +
        "is running, or use a longer --timeout.",
    );
  });
}

function unknownCommand(name: string): CommandFailure {
  return new CommandFailure(
    "usage",
    `Unknown command "${name}". Nothing was started. The commands are ${Object.keys(COMMANDS).join(", ")}. To start ` +
      'the server, use only flags; "tabring --help" lists them.',
  );
}

function fail(terminal: Terminal, error: unknown, isJson: boolean): number {
  const exit = exitOf(error);
  const isExpected = error instanceof TabringError || error instanceof CommandFailure;
  const message = isExpected ? error.message : error instanceof Error ? String(error.stack) : String(error);
  const kind = exit.replace(/[A-Z]/, (capital) => `-${capital.toLowerCase()}`);
  if (isJson) terminal.complain(jsonLine({ error: kind, exitCode: EXIT[exit], message }));
  else for (const line of isExpected ? [message] : message.split("\n")) terminal.complain(line);
  return EXIT[exit];
}
