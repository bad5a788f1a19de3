/** Starts both DynamoDB endpoints, each in its own process, on loopback. */

import { exec } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { ChildServer } from "../src/server/testing/child-server.ts";
import type { Scope } from "./scope.ts";

export const DYNALITE_VERSION = "4.0.0";

/** Runs in both servers before their own code. It reports the CPU time of all threads on a port of its own. */
const CPU_REPORTER = `
import { createServer } from "node:http";
const reporter = createServer((_, response) => response.end(JSON.stringify(process.cpuUsage())));
reporter.unref().listen(0, "127.0.0.1", () => console.log("CPU time on port", reporter.address().port));
`;
/** Dynalite's own command cannot choose a free port. */
const DYNALITE_MAIN = `${CPU_REPORTER}
import dynalite from "dynalite";
const server = dynalite({ path: process.argv[2], createTableMs: 0 });
server.listen(0, "127.0.0.1", () => {
  console.log(\`AWS_ENDPOINT_URL_DYNAMODB=http://127.0.0.1:\${server.address().port}\`);
});
`;

export interface Endpoint {
  readonly endpoint: string;
  readonly region: string;
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string };
  /** The CPU time of the server's process so far. */
  cpuMicros(): Promise<number>;
}

const variable = (server: ChildServer, name: string): Promise<string> =>
  server.printed(new RegExp(`${name}=(\\S+)\\s`));

async function watched(scope: Scope, server: ChildServer): Promise<Pick<Endpoint, "endpoint" | "cpuMicros">> {
  scope.defer(() => server.ended("SIGKILL"));
  server.process.stderr?.pipe(process.stderr);
  const reporter = `http://127.0.0.1:${await server.printed(/CPU time on port (\d+)\s/)}`;
  return {
    endpoint: await variable(server, "AWS_ENDPOINT_URL_DYNAMODB"),
    async cpuMicros() {
      const { user, system } = (await (await fetch(reporter)).json()) as NodeJS.CpuUsage;
      return user + system;
    },
  };
}

const ANY_KEYS = { region: "us-east-1", credentials: { accessKeyId: "dummy", secretAccessKey: "dummy" } };

async function keysOf(server: ChildServer): Promise<typeof ANY_KEYS> {
  return {
    region: await variable(server, "AWS_REGION"),
    credentials: {
      accessKeyId: await variable(server, "AWS_ACCESS_KEY_ID"),
      secretAccessKey: await variable(server, "AWS_SECRET_ACCESS_KEY"),
    },
  };
}

/** A new cluster whose only member is the server. Its keys are valid for nothing else. */
export async function startTabring(scope: Scope): Promise<Endpoint> {
  const folder = await scope.folder("tabring");
  const args = ["--port", "0", "--data", join(folder, "data"), "--keep", "--dynamodb"];
  const server = await ChildServer.start(folder, args, CPU_REPORTER);
  return { ...(await watched(scope, server)), ...(await keysOf(server)) };
}

/** Runs the command in `dist`, which must be up to date. `argsOf` gets the path for a new data folder. */
export async function startBuiltCommand(scope: Scope, argsOf: (data: string) => string[]): Promise<Endpoint> {
  const folder = await scope.folder("tabring");
  const [main, args] = [join(folder, "main.mjs"), argsOf(join(folder, "data"))];
  await writeFile(main, `${CPU_REPORTER}import "${new URL("../dist/signaling/main.js", import.meta.url).href}";`);
  const server = new ChildServer([main, ...args, "--port", "0"]);
  return { ...(await watched(scope, server)), ...(args.includes("--dynamodb") ? await keysOf(server) : ANY_KEYS) };
}

/** Returns the script that starts dynalite. Its LevelDB binding is prebuilt, so it needs no install script. */
export async function installDynalite(scope: Scope): Promise<string> {
  const folder = await scope.folder("dynalite");
  const main = join(folder, "main.mjs");
  await writeFile(main, DYNALITE_MAIN);
  await writeFile(join(folder, "package.json"), JSON.stringify({ dependencies: { dynalite: DYNALITE_VERSION } }));
  await promisify(exec)("npm install --prefix . --prefer-offline --ignore-scripts --no-audit --no-fund", {
    cwd: folder,
  });
  return main;
}

/** Without a `data` folder, dynalite keeps its data in memory. */
export async function startInstalledDynalite(scope: Scope, main: string, ...data: [] | [string]): Promise<Endpoint> {
  return { ...(await watched(scope, new ChildServer([main, ...data]))), ...ANY_KEYS };
}

export async function startDynalite(scope: Scope): Promise<Endpoint> {
  const main = await installDynalite(scope);
  return startInstalledDynalite(scope, main, join(dirname(main), "data"));
}
