/** Serves the files of one folder, excluding hidden files and the files of data folders. */

import { readFileSync } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { type IncomingMessage, STATUS_CODES, type ServerResponse } from "node:http";
import { basename, extname, join, relative, resolve, sep } from "node:path";
import { isHashedAsset } from "./hashed-assets.ts";
import { sendFile } from "./send-file.ts";

/** Error codes that mean that the file does not exist. */
const NO_FILE: ReadonlySet<string> = new Set(["ELOOP", "ENAMETOOLONG", "ENOENT", "ENOTDIR"]);

const DATA_NAMES = [
  "db",
  "log",
  "lock",
  "pem",
  "new[.]pem",
  "key",
  "identity",
  "address",
  "invite",
  "dynamodb",
  "clock",
  "copy",
  "guests",
  "history",
  "mailbox",
  "options",
];
/** Matches the path of a file in a data folder, whichever server the folder belongs to. */
export const DATA_FILE = new RegExp(String.raw`[/\\]tabring\.(${DATA_NAMES.join("|")})\b`, "i");
/** Matches a path with a hidden segment, such as `.env` or `.git`. */
const HIDDEN = /(^|[/\\])\.(?!well-known[/\\])/;

const SECURITY_HEADERS = { "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer" };
/** Blocks third-party scripts in the demo. Other sites may need inline scripts, import maps or other hosts. */
const DEMO_POLICY =
  "default-src 'self'; script-src 'self'; connect-src 'self' ws: wss:; img-src 'self' data:; " +
  "style-src 'self' 'unsafe-inline'";
/**
 * A script's policy applies only if it runs as a worker. The demo's worker runs students' code in an interpreter that
 * is compiled to WebAssembly, which Safari 15 allows only together with `eval`.
 */
const WORKER_POLICY = "default-src 'self'; script-src 'self' 'wasm-unsafe-eval' 'unsafe-eval'";

export interface Site {
  readonly folder: string;
  readonly dataFolder: string | undefined;
  readonly isDemo: boolean;
  /** Whether `index.html` is served for routes that match no file. */
  readonly spa: boolean;
}

export function isDemo(folder: string): boolean {
  try {
    return readFileSync(join(folder, "index.html"), "utf8").includes('name="application-name" content="Tabring demo"');
  } catch {
    return false;
  }
}

/**
 * Serves a GET or HEAD request, or returns false if there is no such file. `/a/` maps to `a/index.html`. `/a` maps to
 * `a` or `a.html`, and otherwise redirects to `/a/`. Rejects if the file cannot be read.
 */
export async function serveStatic(
  site: Site,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<boolean> {
  const file = path.endsWith("/")
    ? await fileWithin(site, `${path}index.html`)
    : ((await fileWithin(site, path)) ?? (await fileWithin(site, `${path}.html`)));
  if (file === undefined) {
    if ((await fileWithin(site, `${path}/index.html`)) === undefined) return false;
    const query = /\?.*/.exec(request.url ?? "")?.[0] ?? "";
    const headers = {
      Location: `./${encodeURIComponent(basename(requestedPath(request.url ?? "") ?? path))}/${query}`,
    };
    answerText(response, 302, "This is a folder.", headers);
    return true;
  }
  // An address without the file's own name, such as that of a link to the latest build, may change its content.
  const isHashed = site.isDemo
    ? path.startsWith("/assets/")
    : basename(path) === basename(file) && (await isHashedAsset(file));
  const caching = isHashed ? "public, max-age=31536000, immutable" : "no-cache";
  return serveFile(site, file, { "Cache-Control": caching }, request, response);
}

/**
 * Serves `index.html` if the site is a single-page application and the request is for one of its routes. Otherwise
 * returns false, because a missing script or image must fail with 404 rather than receive an HTML page.
 */
export async function serveFallback(
  site: Site,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<boolean> {
  if (!site.spa || HIDDEN.test(path) || DATA_FILE.test(path)) return false;
  // A navigation asks for HTML, even if the route contains a dot. Scripts, `fetch` and curl accept any type.
  const { accept = "*/*" } = request.headers;
  const isRoute = accept.includes("text/html") || (accept.trim() === "*/*" && extname(path) === "");
  const page = isRoute ? await fileWithin(site, "/index.html") : undefined;
  if (page === undefined) return false;
  return serveFile(site, page, { "Cache-Control": "no-cache", Vary: "Accept" }, request, response);
}

async function serveFile(
  site: Site,
  file: string,
  caching: Readonly<Record<string, string>>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<boolean> {
  const policy = file.endsWith(".js") ? WORKER_POLICY : DEMO_POLICY;
  const headers = { ...SECURITY_HEADERS, ...(site.isDemo && { "Content-Security-Policy": policy }), ...caching };
  const unmet = await sendFile(file, headers, request, response);
  if (unmet !== undefined) answerText(response, unmet.status, `${STATUS_CODES[unmet.status]}.`, unmet.headers);
  return true;
}

export function answerText(response: ServerResponse, status: number, text: string, headers: object = {}): void {
  response.writeHead(status, { ...SECURITY_HEADERS, "Content-Type": "text/plain; charset=utf-8", ...headers });
  response.end(`${text}\n`);
}

/** The decoded path of a request's target; undefined if it is not a valid path. */
export function requestedPath(target: string): string | undefined {
  const raw = target.split(/[?#]/, 1)[0] ?? "";
  if (!raw.startsWith("/")) return undefined;
  try {
    const path = decodeURIComponent(raw);
    return path.includes("\0") ? undefined : path;
  } catch {
    return undefined;
  }
}

/**
 * Returns the real path of a file inside the folder, with symlinks resolved, or undefined if the path is outside the
 * folder, private, missing or not a file. Rejects on other file system errors.
 */
async function fileWithin({ folder, dataFolder }: Site, path: string): Promise<string | undefined> {
  try {
    const root = await realpath(resolve(folder));
    const file = await realpath(join(root, path));
    if (!file.startsWith(root + sep) || DATA_FILE.test(file) || HIDDEN.test(relative(root, join(root, path))))
      return undefined;
    const data = dataFolder === undefined ? undefined : await realpath(dataFolder).catch(() => undefined);
    // The static folder is still served if it is a subfolder of the data folder.
    if (data !== undefined && file.startsWith(data + sep) && !root.startsWith(data + sep)) return undefined;
    return (await stat(file)).isFile() ? file : undefined;
  } catch (error) {
    if (NO_FILE.has((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
}
