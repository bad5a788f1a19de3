import { EventEmitter, once } from "node:events";
import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from "node:fs/promises";
import { type IncomingMessage, createServer, get } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { WebSocket } from "ws";
import { openStore } from "../client/node/open-store.ts";
import { parseInvite } from "../client/open/invite.ts";
import { renewIdentity } from "./storage/data-folder.ts";
import { FileStorage } from "./storage/file-storage.ts";
import { refreshIceServers } from "./ice-refresh.ts";
import { inviteLines } from "./invite-lines.ts";
import { startSignaling } from "./http/http-server.ts";
import { type ServerOptions, type TabringServer, check, startServer } from "./store-server.ts";

const PATIENT = { timeoutMs: 60_000 };

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "tabring-server-"));
  onTestFinished(() => rm(folder, { recursive: true }));
});

async function start(options: ServerOptions = {}): Promise<TabringServer> {
  const server = await startServer({ port: 0, dataFolder: join(folder, "data"), ...options });
  onTestFinished(() => server.close());
  return server;
}

async function write(...paths: string[]): Promise<void> {
  for (const path of paths) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), path);
  }
}

test("`writesProtocol` is refused with the upgrade step, by a server and by a store in Node", async () => {
  const removed = { writesProtocol: 4 } as object;
  const step = /`writesProtocol`.*was removed.*copy the server's data folder/;
  await expect(start(removed)).rejects.toThrow(step);
  expect(await readdir(folder)).toEqual([]);
  const { invite } = await start();
  await expect(openStore({ ...invite, ...removed })).rejects.toThrow(step);
});

test("without `onNotice`, a check's error and the notices about the data folder go to the console", async () => {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  await (await start()).close();
  await writeFile(join(folder, "data/tabring.identity"), "x");
  const notes = check<{ by: string }>({ allow: ({ previous }) => previous!.by === "ada" });
  const { store, invite } = await start({ keep: true, checks: { notes } });
  await store.ready();
  await store.setRole("user", { write: ["notes/"] });
  const grant = await store.grant({ role: "user", user: "ada", expiresMs: 60_000 });
  const guest = await openStore({ ...grant, seeds: invite.seeds });
  onTestFinished(() => guest.close());
  await expect(guest.bucket("notes").put("a", { by: "ada" })).rejects.toThrow("which the server has logged");
  expect(warn.mock.calls.flat()).toEqual([
    expect.stringMatching(/^Tabring: .*tabring\.identity was corrupt/),
    expect.stringContaining("Cannot read properties of undefined"),
  ]);
});

test.each<[object, string]>([
  [{ port: "80" }, "`port`"],
  [{ capacity: 0.5 }, "`capacity`"],
  [{ connectionsMax: 0 }, "`connectionsMax`"],
  [{ dataBytesMax: 0 }, "`dataBytesMax`"],
  [{ history: { carts: 1_000 } }, "the history of carts"],
  [{ quorum: { n: 2, w: 3 } }, "w is 3"],
  [{ removeAfterMs: 10 }, "removeAfterMs is 10"],
  [{ removeAfterMs: 60_000, reapAfterMs: 60_000 }, "cannot be combined"],
  [{ static: "." }, "Did you mean `staticFolder`?"],
  [{ staticFolder: "no-such-folder" }, "a folder that exists"],
  [{ http: createServer() }, "a listening node:http"],
  [{ invite: "a link" }, "must be an invite"],
  [{ address: "https://one.test/app?a" }, 'without "?" or "#"'],
  [{ https: "yes" }, "`https`"],
  [{ https: { cert: "cert.pem", key: "key.pem" } }, 'no line "BEGIN CERTIFICATE"'],
  [{ iceServers: ["stun:one.test"] }, "`iceServers`"],
  [{ iceServers: () => Promise.reject(new Error("no account")) }, "no account"],
])("invalid option %# is named in an error before anything is written", async (options, text) => {
  await expect(start(options)).rejects.toMatchObject({
    name: "InvalidArgumentError",
    message: expect.stringContaining(text) as string,
  });
  expect(await readdir(folder)).toEqual([]);
});

test("what a script has stored is there after restarts with and without capacity, under the same invite", async () => {
  const secrets = new Set<string>();
  for (const [starts, capacity] of [0, 1, 0].entries()) {
    const server = await start({ capacity });
    secrets.add(server.invite.secret);
    const { value } = await server.store.bucket<number>("counts").update("starts", (count = 0) => count + 1);
    expect(value).toBe(starts + 1);
    await server.close();
  }
  expect(secrets.size).toBe(1);
});

test("a server keeps its tables with and without capacity, and a renewed identity has none", async () => {
  for (const [starts, capacity] of [0, 1, 0].entries()) {
    const server = await start({ capacity });
    const counts = server.store.table<{ name: string; count: number }>("counts");
    if (starts === 0) await server.store.setTable("counts", { partition: "name" }, PATIENT);
    const { item } = await counts.update({ name: "starts" }, { add: { count: 1 } }, PATIENT);
    expect(item?.count).toBe(starts + 1);
    await server.close();
  }
  const disk = () => new FileStorage({ folder: join(folder, "data") });
  const tableRows = async () => {
    const storage = disk();
    await storage.open();
    const range = { after: "table/", before: "table0", countMax: 9, bytesMax: Infinity };
    return (await storage.scan("meta", range).finally(() => storage.close())).entries.length;
  };
  expect(await tableRows()).toBeGreaterThan(0);
  await renewIdentity(join(folder, "data"));
  expect(await tableRows()).toBe(0);
});

test("an invited server bootstraps only if the invite says so, and its folder serves no other cluster", async () => {
  const invite = { cluster: "mine", secret: "A".repeat(43), seeds: [] };
  for (const given of [invite, undefined, { ...invite, found: true }]) {
    const server = await start({ invite: given });
    expect(server.invite).toMatchObject({ cluster: "mine", secret: invite.secret });
    expect(server.store.status.parameters !== undefined).toBe(given !== undefined && "found" in given);
    await server.close();
    await expect(start({ invite: { ...invite, cluster: "other" } })).rejects.toThrow("belongs to the cluster mine");
  }
});

test("on an existing HTTP server only /signal is handled, and closing releases it", async () => {
  const http = createServer((_, response) => response.end("mine")).listen(0, "127.0.0.1");
  onTestFinished(() => http.close().closeAllConnections());
  await once(http, "listening");
  const server = await start({ http });
  http.on("upgrade", ({ url }, stream) => {
    if (url !== "/signal") stream.end("HTTP/1.1 418 Mine\r\n\r\n");
  });
  await expect(start({ http })).rejects.toThrow("already");
  await expect(start({ http, staticFolder: folder })).rejects.toThrow("Omit `staticFolder`");
  await expect(once(new WebSocket(new URL("chat", server.address)), "open")).rejects.toThrow("418");
  const socket = new WebSocket(server.invite.seeds[0]!);
  await once(socket, "open");
  await Promise.all([once(socket, "close"), server.close()]);
  expect(await (await fetch(new URL("health", server.address))).text()).toBe("mine");
  expect(http.listenerCount("upgrade")).toBe(1);
});

test("an HTTP server that does not extend net.Server, as under Bun, is accepted", async () => {
  const real = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => real.close().closeAllConnections());
  await once(real, "listening");
  const server = await start({ http: new Proxy(real, { getPrototypeOf: () => EventEmitter.prototype }) });
  const socket = new WebSocket(server.invite.seeds[0]!);
  await once(socket, "open");
  await Promise.all([once(socket, "close"), server.close()]);
  expect(real.listenerCount("upgrade")).toBe(0);
});

test("under Bun, https is rejected, because the port would speak only HTTP", async () => {
  Object.defineProperty(process.versions, "bun", { value: "1.5.0", configurable: true });
  onTestFinished(() => void Reflect.deleteProperty(process.versions, "bun"));
  await expect(start({ https: true })).rejects.toThrow("Under Bun, `https`");
});

test("behind a proxy the invite names the public address", async () => {
  expect((await start({ address: "https://one.test" })).invite.seeds).toEqual(["wss://one.test/signal"]);
});

test("data folders and hidden files inside the static folder are not served", async () => {
  const ofAnother = ["log", "identity", "address", "invite", "invite.new"].map((name) => `second/tabring.${name}`);
  const files = ["data/copy.txt", ...ofAnother, ".env", ".git/config"];
  await write(...files);
  const { address } = await start({ staticFolder: folder });
  await symlink(join(folder, "data"), join(folder, "link"));
  for (const path of [...files, "data/tabring.log", "link/copy.txt"])
    expect([path, (await fetch(new URL(path, address))).status]).toEqual([path, 404]);
  await expect(start({ staticFolder: join(folder, "link") })).rejects.toThrow("is the data folder");
});

test("pages are found without their extension, may have inline scripts, and are never stale", async () => {
  await write("teacher.html", "pupil/index.html", "assets/app.mjs", ".well-known/a.txt");
  const { address } = await start({ staticFolder: folder });
  const ask = (path: string) => fetch(new URL(path, address));
  expect(await (await ask("teacher")).text()).toBe("teacher.html");
  expect((await ask("teacher")).headers.has("content-security-policy")).toBe(false);
  expect((await ask("pupil?a=1")).url).toBe(`${address.href}pupil/?a=1`);
  expect((await ask(".well-known/a.txt")).status).toBe(200);
  expect(Object.fromEntries((await ask("assets/app.mjs")).headers)).toMatchObject({
    "content-type": "text/javascript; charset=utf-8",
    "cache-control": "no-cache",
  });
});

test("a function for iceServers is called every minute, even after it has failed", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const list = [{ urls: "stun:one.test" }];
  const story: unknown[] = [];
  const note = (what: unknown): void => void story.push(what);
  const stop = refreshIceServers(vi.fn(() => Promise.resolve(list)).mockRejectedValueOnce("down"), note, note);
  await vi.advanceTimersByTimeAsync(120_000);
  stop();
  await vi.advanceTimersByTimeAsync(120_000);
  expect(story).toEqual([expect.stringContaining("failed (down). Tabs keep the last list."), list]);
});

test("the printed link keeps the path of a proxy, for the page and for the server", async () => {
  const [line] = inviteLines(await start({ address: "https://one.test/school" }), "#/shop");
  expect(line).toContain("Invite: https://one.test/school/#/shop?");
  expect(parseInvite(line!.split(" ")[1]!)?.seeds).toEqual(["wss://one.test/school/signal"]);
});

test.each(["", "school/"])("pages in every folder find the server when a proxy sends the path /%s", async (path) => {
  await write("index.html", "demo/index.html", "own/addresses.html");
  const server = await startSignaling({ port: 0, staticFolder: folder, address: "https://one.test/school/" });
  onTestFinished(() => server.close());
  const base = `http://127.0.0.1:${server.port}/${path}`;
  const ask = async (target: string, headers = {}): Promise<string> => {
    const [response] = (await once(get(base + target, { headers }), "response")) as [IncomingMessage];
    const { location } = response.headers;
    return location === undefined ? (await textOf(response)).trim() : new URL(location, base + target).href;
  };
  expect((await fetch(base.slice(0, -1))).url).toBe(base);
  for (const place of ["", "demo/"]) {
    expect(await ask(place)).toBe(`${place}index.html`);
    expect(await ask(`${place}health`)).toBe("ok");
    expect(await ask(`${place}addresses`)).toBe(`https://one.test/school/${place}`);
    await once(new WebSocket(`${base}${place}signal`), "open");
    for (const fragment of ["/shop?cluster=a&b=/", "%2Fshop%3Fcluster%3Da"])
      expect(await ask(`${place}%23${fragment}`)).toBe(`${base}${place}#${fragment}`);
  }
  expect(await ask("own/addresses")).toBe("own/addresses.html");
  for (const stranger of [{ host: "one.test" }, { "x-forwarded-for": "192.0.2.1" }])
    expect(await ask("addresses", stranger)).toBe("");
});
