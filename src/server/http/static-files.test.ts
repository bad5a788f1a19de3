import { mkdir, mkdtemp, readdir, rm, utimes, writeFile } from "node:fs/promises";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { brotliDecompressSync, gunzipSync } from "node:zlib";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { settingsFrom } from "../../../cli/settings.ts";
import { type ServerOptions, startServer } from "../store-server.ts";

const PAGE = "<h1>shop</h1>";
const SCRIPT = Array.from({ length: 2_000 }, (_, i) => `export const value${i} = ${i};\n`).join("");
const NAVIGATION = { Accept: "text/html,application/xhtml+xml,*/*;q=0.8" };

interface Answer {
  readonly status: number | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** The site is inside a hidden folder and contains the data folder, which exercises both path checks. */
async function site(files: Record<string, string> = {}, options: ServerOptions = {}) {
  const folder = await mkdtemp(join(tmpdir(), ".tabring-static-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  for (const [name, text] of Object.entries({ "index.html": PAGE, "app.js": SCRIPT, ...files })) {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), text);
  }
  const server = await startServer({ port: 0, staticFolder: folder, dataFolder: join(folder, "data"), ...options });
  onTestFinished(() => server.close());
  const begin = (path: string, headers = {}, method = "GET") =>
    new Promise<IncomingMessage>((resolve, reject) => {
      request({ port: server.address.port, path, headers, method, agent: false }, resolve).on("error", reject).end();
    });
  const get = async (...given: Parameters<typeof begin>): Promise<Answer> => {
    const response = await begin(...given);
    return { status: response.statusCode, headers: response.headers, body: await buffer(response) };
  };
  return { folder, begin, get };
}

test("text is compressed in an encoding that the client accepts, and images are not", async () => {
  const { get } = await site({ "photo.jpg": SCRIPT });
  for (const [accepted, encoding, decode] of [
    ["gzip, deflate", "gzip", gunzipSync],
    ["gzip, deflate, br, zstd", "br", brotliDecompressSync],
    ["br;q=0, gzip", "gzip", gunzipSync],
  ] as const) {
    const { headers, body } = await get("/app.js", { "Accept-Encoding": accepted });
    expect(headers).toMatchObject({ "content-encoding": encoding, vary: "Accept-Encoding" });
    expect(body.length).toBeLessThan(SCRIPT.length / 3);
    expect(decode(body).toString()).toBe(SCRIPT);
  }
  expect((await get("/app.js")).body.toString()).toBe(SCRIPT);
  expect((await get("/photo.jpg", { "Accept-Encoding": "gzip" })).body.toString()).toBe(SCRIPT);
});

test("later visitors from other computers get a script in fewer bytes, until the file changes", async () => {
  const code = fs.readFileSync(new URL("../../../signaling/server.ts", import.meta.url), "utf8");
  const { folder, get } = await site({ "app.js": code });
  const asked = { Host: "shop.example", "Accept-Encoding": "gzip, br" };
  const first = await get("/app.js", asked);
  const size = async () => (await get("/app.js", asked)).body.length;
  await expect.poll(size, { timeout: 10_000 }).toBeLessThan(first.body.length);
  const { headers, body } = await get("/app.js", asked);
  expect(brotliDecompressSync(body).toString()).toBe(code);
  for (const name of ["content-type", "content-encoding", "cache-control", "etag", "vary", "x-content-type-options"])
    expect(headers[name], name).toBe(first.headers[name]);
  expect((await get("/app.js", { ...asked, "If-None-Match": headers.etag })).status).toBe(304);
  expect((await get("/app.js", { ...asked, Range: "bytes=0-5" })).body.toString()).toBe(code.slice(0, 6));
  const withoutBrotli = await get("/app.js", { ...asked, "Accept-Encoding": "br;q=0, gzip" });
  expect(withoutBrotli.headers["content-encoding"]).toBe("gzip");
  await writeFile(join(folder, "app.js"), code.toUpperCase());
  expect(brotliDecompressSync((await get("/app.js", asked)).body).toString()).toBe(code.toUpperCase());
});

test("an unchanged file gets 304, and a new one of the same size and modification time does not", async () => {
  const { folder, get } = await site();
  const page = join(folder, "index.html");
  await utimes(page, 1_000, 1_000);
  const { etag, "last-modified": modified } = (await get("/")).headers;
  const known = { "If-None-Match": etag, "If-Modified-Since": modified };
  for (const headers of [known, { "If-Modified-Since": modified }])
    expect(await get("/", headers)).toMatchObject({ status: 304, headers: { etag }, body: { length: 0 } });
  await writeFile(page, PAGE.toUpperCase());
  await utimes(page, 1_000, 1_000);
  expect((await get("/", known)).body.toString()).toBe(PAGE.toUpperCase());
});

test("a range gets exactly its bytes uncompressed, or 416 if it lies beyond the file", async () => {
  const { get } = await site({ "empty.txt": "" });
  const part = await get("/app.js", { Range: "bytes=10-5009", "Accept-Encoding": "gzip" });
  expect(part).toMatchObject({ status: 206, headers: { "content-range": `bytes 10-5009/${SCRIPT.length}` } });
  expect(part.body.toString()).toBe(SCRIPT.slice(10, 5_010));
  expect((await get("/app.js", { Range: "bytes=-7" })).body.toString()).toBe(SCRIPT.slice(-7));
  expect(await get("/app.js", { Range: "bytes=0-1", "If-Range": '"older"' })).toMatchObject({ status: 200 });
  const beyond = await get("/app.js", { Range: "bytes=999999-" });
  expect(beyond).toMatchObject({ status: 416, headers: { "content-range": `bytes */${SCRIPT.length}` } });
  expect(beyond.headers.etag).toBeUndefined();
  expect(await get("/app.js", {}, "HEAD")).toMatchObject({
    headers: { "accept-ranges": "bytes", "content-length": `${SCRIPT.length}` },
    body: { length: 0 },
  });
  expect(await get("/empty.txt")).toMatchObject({ status: 200, body: { length: 0 } });
});

test("common files get their media types, whatever their names contain", async () => {
  const types = {
    "a.woff": "font/woff",
    "a.ttf": "font/ttf",
    "a.webm": "video/webm",
    "a.mp4": "video/mp4",
    "a.mp3": "audio/mpeg",
    "a.ogg": "audio/ogg",
    "a.csv": "text/csv",
    "a.xml": "application/xml",
    "a.vtt": "text/vtt",
    "a.wasm": "application/wasm",
    "a.mjs": "text/javascript",
    "a.webmanifest": "application/manifest+json",
    "100% grün #1?.PNG": "image/png",
    "a.unknown-kind": "application/octet-stream",
  };
  const { get } = await site(Object.fromEntries(Object.keys(types).map((name) => [name, "x"])));
  for (const [name, type] of Object.entries(types))
    expect((await get(`/${encodeURIComponent(name)}`)).headers["content-type"]?.split(";")[0], name).toBe(type);
});

test("a site's files are cached permanently only if both their name and their folder come from a bundler", async () => {
  const hashed = [
    "assets/index-BIJsqZiT.js",
    "assets/chacha-MX_1R4GI.js",
    "assets/open-member.lazy-D-q3LJ0a.js",
    "assets/font-Cq9xT2bk.woff2",
    "esbuild/chunk-5QK2ZL7A.js",
    "webpack/main.3b1f09ac5d27e6b4c810.js",
  ];
  const others = [
    ...["app-settings", "app-Settings", "app-SETTINGS", "app-20240131", "lib-my-utils", "app-v2Final1"].map(
      (name) => `assets/${name}.js`,
    ),
    "assets/logo.png",
    "assets/page-BIJsqZiT.html",
    "by-hand/app.js",
    "by-hand/chart-Es2020Ui.js",
    "avatars/user-Cq9xT2bk.png",
  ];
  const { get } = await site(Object.fromEntries([...hashed, ...others].map((name) => [name, "1"])));
  const cachingOf = async (name: string) => [name, (await get(`/${name}`)).headers["cache-control"]];
  expect(await Promise.all([...hashed, ...others].map(cachingOf))).toEqual([
    ...hashed.map((name) => [name, "public, max-age=31536000, immutable"]),
    ...others.map((name) => [name, "no-cache"]),
  ]);
});

test("the demo keeps its security policy, and only its hashed assets are cached permanently", async () => {
  const demo = '<meta name="application-name" content="Tabring demo" />';
  const { get } = await site({ "index.html": demo, "assets/a-1234.js": "1" });
  const { headers } = await get("/");
  expect(headers["content-security-policy"]).toContain("script-src 'self'");
  expect(headers).toMatchObject({ "cache-control": "no-cache", "x-content-type-options": "nosniff" });
  expect((await get("/assets/a-1234.js")).headers["cache-control"]).toContain("immutable");
});

test("the demo's workers may use eval, but its page may not", async () => {
  const demo = '<meta name="application-name" content="Tabring demo" />';
  const { get } = await site({ "index.html": demo, "assets/worker.js": "" });
  const policyOf = async (path: string) => (await get(path)).headers["content-security-policy"];
  expect(await policyOf("/")).not.toContain("eval");
  expect(await policyOf("/assets/worker.js")).toContain("'wasm-unsafe-eval'");
});

test("a file that cannot be opened gets a complete 500 without the file's headers", async () => {
  const { folder, get } = await site();
  const { createReadStream } = fs;
  // Opening a folder succeeds, and reading it fails.
  vi.spyOn(fs, "createReadStream").mockImplementationOnce(() => createReadStream(folder));
  const failed = await get("/app.js", { "Accept-Encoding": "gzip" });
  expect([failed.status, failed.headers.etag, failed.body.toString()]).toEqual([
    500,
    undefined,
    "The file could not be read.\n",
  ]);
});

test("a client that leaves during a compressed download leaves no file open", async () => {
  const { begin } = await site({ "large.txt": randomBytes(12_000_000).toString("base64") });
  const opened = vi.spyOn(fs, "createReadStream");
  (await begin("/large.txt", { "Accept-Encoding": "gzip" })).destroy();
  await vi.waitFor(() => expect(opened.mock.results[0]?.value).toMatchObject({ closed: true }), { timeout: 60_000 });
});

describe("the fallback to index.html", () => {
  test("is off by default, and --spa turns it on", async () => {
    expect(await (await site()).get("/orders/7", NAVIGATION)).toMatchObject({ status: 404 });
    expect(settingsFrom(["--spa"], {}).spa).toBe(true);
  });

  test("serves routes, but neither missing assets nor the server's own paths", async () => {
    const { get } = await site({ "about.html": "about" }, { spa: true });
    const text = async (path: string, headers = {}) => (await get(path, headers)).body.toString();
    for (const path of ["/orders/7", "/orders/", "/orders?page=2.5"]) expect(await text(path)).toBe(PAGE);
    expect(await text("/users/ada.lovelace", NAVIGATION)).toBe(PAGE);
    expect(await text("/about", NAVIGATION)).toBe("about");
    expect(await text("/orders/addresses")).toBe("\n");
    expect(await get("/assets/gone.js", { Accept: "*/*" })).toMatchObject({ status: 404 });
    expect(await get("/api/orders", { Accept: "application/json" })).toMatchObject({ status: 404 });
    expect(await get("/%23cluster=a&secret=b", NAVIGATION)).toMatchObject({ status: 302 });
  });

  test("is refused at the start if there is no index.html", async () => {
    const { folder } = await site({ "sub/a.txt": "" });
    const options = { port: 0, dataFolder: join(folder, "other"), spa: true };
    for (const more of [{}, { staticFolder: join(folder, "sub") }])
      await expect(startServer({ ...options, ...more })).rejects.toThrow("serves index.html for unknown routes");
  });
});

test("hidden files and the data folder are never served, also with ranges and the fallback", async () => {
  const hidden = { ".env": "private", ".git/config": "private", "old/tabring.history/table": "private" };
  const { folder, get } = await site({ ...hidden, ".well-known/a.txt": "public" }, { spa: true });
  const data = await readdir(join(folder, "data"));
  expect(data).toContain("tabring.log");
  // A copy of a data folder, such as a backup, is recognized by the names of its files.
  await mkdir(join(folder, "backup"));
  for (const name of data) await writeFile(join(folder, "backup", name), "private");
  for (const name of [...Object.keys(hidden), ...data.flatMap((each) => [`data/${each}`, `backup/${each}`])])
    expect((await get(`/${name}`, { ...NAVIGATION, Range: "bytes=0-" })).status, name).toBe(404);
  expect((await get("/.well-known/a.txt")).body.toString()).toBe("public");
});
