import { mkdtemp, readFile, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { WebSocket } from "ws";
import type { NodeId } from "../src/core/dynamo/protocol/identifiers.ts";
import { inviteLink, parseInvite } from "../src/client/open/invite.ts";
import { encodeRelay } from "../src/host/wire/signaling.ts";
import { ChildServer } from "../src/server/testing/child-server.ts";
import { signalAddressOf } from "../src/server/http/listening.ts";
import { startSignaling } from "../src/server/http/http-server.ts";
import { startServer } from "../src/server/store-server.ts";

let folder: string;
let data: string;
const children: ChildServer[] = [];
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "tabring-main-"));
  data = join(folder, "data");
});
afterEach(async () => {
  for (const child of children.splice(0)) await child.ended("SIGKILL");
  await rm(folder, { recursive: true });
});

async function start(args: readonly string[] = [], preload?: string): Promise<ChildServer> {
  const child = await ChildServer.start(folder, ["--port", "0", "--data", data, ...args], preload);
  children.push(child);
  return child;
}
const addressOf = (child: ChildServer) => child.printed(/Tabring is at (\S+)\n/);
const lastLine = /(Ctrl-C stops)/;

/** A module that makes a function of `node:fs/promises` fail with a code while `when` is true. */
const broken = (name: string, code: string, when = "true") => `
  import fs from "node:fs";
  import { syncBuiltinESMExports } from "node:module";
  const { ${name} } = fs.promises;
  fs.promises.${name} = async (...args) => {
    if (${when}) throw Object.assign(new Error("${code}: injected"), { code: "${code}" });
    return ${name}(...args);
  };
  syncBuiltinESMExports();`;

test("--new-secret prints a new link once for each label, and no route serves a secret", async () => {
  await writeFile(join(folder, "index.html"), "<h1>shop</h1>");
  const secrets: string[] = [];
  for (const flags of [[], ["--new-secret=a"], ["--new-secret=a"]]) {
    const child = await start(["--static", folder, "--spa", ...flags]);
    const link = await child.invite();
    secrets.push(parseInvite(link)!.secret);
    const files = (await readdir(data)).map((name) => `data/${name}`);
    for (const path of ["", "health", "addresses", "signal", "data/", ...files]) {
      const response = await fetch(new URL(path, link));
      expect([...response.headers, await response.text()].join()).not.toContain(secrets.at(-1));
    }
    await child.ended("SIGKILL");
  }
  expect(secrets.map((secret) => secrets.indexOf(secret))).toEqual([0, 1, 1]);
});

describe("a start that fails prints one line and exits with code 1", () => {
  async function refusal(child: ChildServer): Promise<string> {
    expect(await child.ended()).toBe(1);
    expect(child.output).toBe("");
    expect(child.errors).toMatch(/^[^\n]+\n$/);
    return child.errors;
  }

  test("an unknown flag", async () => {
    expect(await refusal(await start(["--prot", "9000"]))).toContain("Unknown flag --prot. Nothing was started.");
    expect(await readdir(folder)).toEqual(["preload.mjs"]);
  });

  test("a port in use, before the data folder is created", async () => {
    const other = await startSignaling({ port: 0 });
    try {
      expect(await refusal(await start(["--port", `${other.port}`]))).toContain(`Port ${other.port} is in use`);
      expect(await readdir(folder)).toEqual(["preload.mjs"]);
    } finally {
      await other.close();
    }
  });

  test("a data folder in use, until the first server crashes", async () => {
    const first = await start();
    const address = await addressOf(first);
    expect(await refusal(await start())).toContain("is used by another server");
    expect((await fetch(`${address}health`)).status).toBe(200);
    await first.ended("SIGKILL");
    expect(await readdir(data)).toEqual([
      ".gitignore",
      "tabring.address",
      "tabring.clock",
      "tabring.db",
      "tabring.db-shm",
      "tabring.db-wal",
      "tabring.db.end",
      "tabring.guests",
      "tabring.identity",
      "tabring.lock",
      "tabring.lock.system",
      "tabring.log",
      "tabring.options",
    ]);
    await addressOf(await start());
  });

  test.each([
    ["read-only", "link", "EROFS", "the disk is read-only"],
    ["full", "link", "ENOSPC", "the disk is full"],
    ["not writable by this account", "mkdir", "EACCES", "this account may not write there"],
  ])("a data folder that is %s; nothing is left in it", async (_, name, code, text) => {
    expect(await refusal(await start([], broken(name, code)))).toContain(text);
    if (name !== "mkdir") expect(await readdir(data)).toEqual([]);
  });
});

test("flags that cannot be combined end the server with a message, and without a stack", async () => {
  const child = await start(["--forget-after", "1d"]);
  expect(await child.ended()).toBe(1);
  expect(child.errors).toMatch(/^The options cannot be used: .*\n$/);
});

test("by default the server reports that it is local only, and how to allow other devices", async () => {
  const child = await start(["--static", "app"]);
  await child.printed(lastLine);
  const [where, invite, reach] = child.output.split("\n");
  expect(where).toMatch(/^Tabring is at http:\/\/localhost:\d+\/$/);
  expect(invite).toMatch(/^Invite: http:\/\/localhost:\d+\/#\/shop\?cluster=\w+&secret=[\w-]{43}$/);
  expect(reach).toContain("Only this computer can open it.");
  expect(reach).toContain("--host 0.0.0.0");
  const { headers } = await fetch(await addressOf(child));
  expect(headers.get("content-security-policy")).toContain("script-src 'self'; connect-src 'self' ws: wss:");
});

test("a server whose output is systemd's journal writes its links to a file, and prints no secret", async () => {
  const journal = `import { fstatSync } from "node:fs";
    const { dev, ino } = fstatSync(1, { bigint: true });
    process.env.JOURNAL_STREAM = dev + ":" + ino;`;
  const child = await start(["--dynamodb"], journal);
  await child.printed(/(The DynamoDB endpoint is on)/);
  await child.ended("SIGTERM");
  expect(child.output).not.toMatch(/secret=|AWS_SECRET/);
  expect(await readFile(await child.printed(/links are in (.+)\n/), "utf8")).toContain("secret=");
});

test("a server that has only inherited the journal's variable prints its link", async () => {
  const child = await start([], `process.env.JOURNAL_STREAM = "8:1";`);
  expect(await child.invite()).toContain("secret=");
});

test("the server keeps running after its output pipe is closed", async () => {
  const child = await start();
  const address = await addressOf(child);
  await child.printed(lastLine);
  child.process.stdout?.destroy();
  const socket = new WebSocket(`${address.replace("http", "ws")}signal`);
  const cluster = /cluster=(\w+)/.exec(child.output)?.[1];
  socket.once("open", () =>
    socket.send(
      JSON.stringify({
        type: "join",
        protocol: 2,
        cluster,
        node: "a".repeat(32),
        ticket: { key: "0".repeat(32), token: "" },
      }),
    ),
  );
  const joined = await new Promise<Buffer>((resolve, reject) => socket.once("message", resolve).once("error", reject));
  const { seed } = JSON.parse(joined.toString()) as { seed: NodeId };
  // This is not a valid link payload, so the seed refuses it and the server prints a notice.
  for (let i = 0; i < 3; i++) {
    socket.send(encodeRelay(seed, new Uint8Array([255])));
    expect((await fetch(`${address}health`)).status).toBe(200);
  }
  socket.terminate();
  expect(await child.ended("SIGTERM")).toBe(0);
});

test("the server stops on request even if the data folder has become read-only", async () => {
  const flag = JSON.stringify(join(folder, "read-only"));
  const child = await start([], broken("rm", "EROFS", `fs.existsSync(${flag})`));
  await child.printed(lastLine);
  await writeFile(join(folder, "read-only"), "");
  expect(await child.ended("SIGTERM")).toBe(0);
  expect(child.errors).toBe("");
});

test.each([
  ["--help", /^Usage: tabring.*--keep .*--invite LINK/s],
  ["--version", /^\d+\.\d+\.\d+\n$/],
])("%s prints its text and starts nothing", async (flag, text) => {
  const child = await start([flag]);
  expect(await child.ended()).toBe(0);
  expect(child.output).toMatch(text);
  expect(await readdir(folder)).toEqual(["preload.mjs"]);
});

test("with --invite and --keep the server joins as a full member, and its link names both servers", async () => {
  const first = await startServer({ port: 0, dataFolder: join(folder, "first") });
  try {
    const { invite, store, address } = first;
    const child = await start(["--keep", "--static", folder, "--invite", inviteLink(invite, address).href]);
    const seeds = [signalAddressOf(await addressOf(child)), ...invite.seeds];
    expect(parseInvite(await child.printed(/Invite: (\S+)\n/))).toMatchObject({ ...invite, seeds });
    await expect.poll(() => store.status.members, { timeout: 60_000 }).toBe(1);
  } finally {
    await first.close();
  }
});

test("a corrupt database fails the start and suggests --salvage, which starts with the same invite", async () => {
  const secretOf = (child: ChildServer) => child.printed(/secret=([\w-]+)\n/);
  const first = await start(["--keep"]);
  const secret = await secretOf(first);
  await first.ended("SIGKILL");
  await writeFile(join(data, "tabring.db"), "");
  const refused = await start(["--keep"]);
  expect(await refused.ended()).toBe(1);
  expect(refused.errors).toContain("--salvage");
  expect(await secretOf(await start(["--keep", "--salvage"]))).toBe(secret);
});
