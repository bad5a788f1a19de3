/**
 * Sends one file over HTTP. The package `send` supplies media types, conditional requests and ranges, and the package
 * `compression` negotiates Brotli or gzip. Both stream, so a client that does not read occupies only a small buffer.
 * Which files may be sent is decided in `static-files.ts`.
 */

import type { Stats } from "node:fs";
import { stat } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { extname } from "node:path";
import { constants } from "node:zlib";
import compression from "compression";
import send from "send";
import { isLoopback } from "../../host/wire/signaling-news.ts";
import { compressedCode } from "./compressed-code.ts";

/** The package's types describe Express, but the middleware uses only Node's request and response. */
type Middleware = (request: IncomingMessage, response: ServerResponse, next: () => void) => void;

const compress = compression({
  // With the default of 4, Brotli makes scripts larger than gzip does.
  brotli: { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } },
  // A range refers to the uncompressed file, so a partial response must not be compressed.
  filter: (request, response) => response.statusCode === 200 && compression.filter(request, response),
}) as Middleware;

const SCRIPT = "text/javascript; charset=utf-8";
const CODE_TYPES: Readonly<Record<string, string>> = {
  ".js": SCRIPT,
  ".mjs": SCRIPT,
  ".css": "text/css; charset=utf-8",
};

/** The request cannot be satisfied, for example because its range is beyond the end of the file. */
export interface Unmet {
  readonly status: number;
  readonly headers?: object;
}

/**
 * Resolves when the response has ended or the client has disconnected. If the request cannot be satisfied, resolves
 * with the status and leaves the response to the caller. Rejects if the file cannot be read.
 */
export async function sendFile(
  path: string,
  headers: Readonly<Record<string, string>>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<Unmet | undefined> {
  if (await sendCompressedCode(path, headers, request, response)) return undefined;
  return new Promise((resolve, reject) => {
    if (response.destroyed) return resolve(undefined);
    response.once("close", () => resolve(undefined));
    // The caller has checked the path. Allow dotfiles, because the served folder may be inside a hidden folder.
    const file = send(request, encodeURIComponent(path), { dotfiles: "allow", index: false, cacheControl: false });
    file.on("headers", (_response: unknown, _path: string, stats: Stats) => {
      for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
      response.setHeader("ETag", entityTag(stats));
      // A 304 must repeat this header, but `compression` adds it only to responses that it could compress.
      response.appendHeader("Vary", "Accept-Encoding");
    });
    file.on("error", (error: Error & Unmet) => {
      // Otherwise the error page would go out with the length and the cache lifetime of the file.
      if (!response.headersSent) for (const name of response.getHeaderNames()) response.removeHeader(name);
      if (error.status < 500 && !response.headersSent) resolve(error);
      else reject(error);
    });
    compress(request, response, () => file.pipe(response));
  });
}

/** Answers a plain request for a script or style from memory. Returns false if it has sent nothing. */
async function sendCompressedCode(
  path: string,
  headers: Readonly<Record<string, string>>,
  { method, headers: asked }: IncomingMessage,
  response: ServerResponse,
): Promise<boolean> {
  const type = CODE_TYPES[extname(path)];
  const isPlain = method === "GET" && !Object.keys(asked).some((name) => /^(range$|if-)/.test(name));
  const acceptsBrotli = /(^|,)\s*br\s*(,|$)/.test(asked["accept-encoding"] ?? "");
  // A page on this computer gains nothing from fewer bytes.
  if (type === undefined || !isPlain || !acceptsBrotli || isLoopback(`http://${asked.host}`)) return false;
  const stats = await stat(path).catch(() => undefined);
  const body = stats && compressedCode(path, entityTag(stats), stats.size);
  if (stats === undefined || body === undefined) return false;
  response.writeHead(200, {
    ...headers,
    "Content-Type": type,
    "Content-Encoding": "br",
    "Content-Length": body.length,
    "Last-Modified": stats.mtime.toUTCString(),
    ETag: entityTag(stats),
    Vary: "Accept-Encoding",
  });
  response.end(body);
  return true;
}

/**
 * Includes the inode's change time. Reproducible builds and npm archives give all files one fixed modification time,
 * and a new `index.html` often has the size of the old one. The tag is weak because all encodings share it.
 */
function entityTag({ size, mtimeMs, ctimeMs }: Stats): string {
  return `W/"${[size, mtimeMs, ctimeMs].map((part) => Math.round(part * 1_000).toString(36)).join("-")}"`;
}
