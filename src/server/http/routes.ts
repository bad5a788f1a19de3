/**
 * Handles all requests except WebSocket upgrades. `health` and `addresses` are served under every directory that has no
 * file of that name, because a page looks for its server relative to its own URL. So is `join` in the demo.
 * No response contains the secret.
 */

import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import { isLoopback } from "../../host/wire/signaling-news.ts";
import { serveDisabled } from "../dynamodb/endpoint.ts";
import { METRICS_TYPE } from "../metrics/text-format.ts";
import { type ServerHealth, healthText } from "./health.ts";
import type { JoinCodes } from "./join-codes.ts";
import { type Site, answerText, requestedPath, serveFallback, serveStatic } from "./static-files.ts";

export interface Routes {
  readonly site: Site | undefined;
  /** The path of the public address, such as "/school/". A proxy may or may not remove it from requests. */
  readonly base: string;
  /** Returns the addresses at which other devices can currently reach the server. */
  readonly network: () => readonly string[];
  /** Only a server of the demo has short codes. */
  readonly joinCodes?: JoinCodes | undefined;
  readonly health?: (() => ServerHealth) | undefined;
  readonly metrics?: (() => string) | undefined;
  readonly dynamoDb?: RequestListener | undefined;
}

const FRESH = { "Cache-Control": "no-store" };
const PROXY_HEADERS = ["forwarded", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip", "via"];

/** Rejects if a file cannot be read or sent. */
export async function answer(routes: Routes, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { site, base, network } = routes;
  const { url = "/", method } = request;
  const path = requestedPath(url);
  if (path === "/health") return answerHealth(routes, request, response);
  // The path does not matter, because some clients drop the path of their endpoint.
  const isDynamoDb = "x-amz-target" in request.headers || /\/dynamodb\/*$/.test(path ?? "");
  if (method === "POST" && isDynamoDb) return (routes.dynamoDb ?? serveDisabled)(request, response);
  const joinCodes = path?.endsWith("/join") === true ? routes.joinCodes : undefined;
  if (joinCodes !== undefined && method === "POST") return joinCodes.answer(request, response);
  if (method !== "GET" && method !== "HEAD")
    return answerText(response, 405, "Only GET and HEAD are supported.", { Allow: "GET, HEAD" });
  if (path === undefined) return answerText(response, 400, "The URL is malformed.");
  if (path === "/metrics" && routes.metrics !== undefined) return answerMetrics(routes.metrics, request, response);
  const within = `${path}/`.startsWith(base) ? path.slice(base.length - 1) : path;
  if (site !== undefined)
    for (const each of new Set([path, within])) if (await serveStatic(site, each, request, response)) return;
  if (path.endsWith("/health")) return answerHealth(routes, request, response);
  if (joinCodes !== undefined) return answerText(response, 302, "Redirecting.", { Location: "./#/join" });
  if (path.endsWith("/addresses")) {
    const folder = within
      .split("/")
      .slice(1, -1)
      .map((name) => `${encodeURIComponent(name)}/`)
      .join("");
    const addresses = isFromHere(request) ? network().map((address) => address + folder) : [];
    return answerText(response, 200, addresses.join("\n"), FRESH);
  }
  const repaired = withFragment(url);
  if (repaired !== undefined)
    return answerText(response, 302, "Redirecting to the unescaped link.", { Location: repaired });
  if (site !== undefined && (await serveFallback(site, path, request, response))) return;
  if (routes.dynamoDb !== undefined && /^\/?(dynamodb\/*)?$/.test(within)) return routes.dynamoDb(request, response);
  answerText(response, 404, site === undefined ? "This server serves no pages." : "There is no such file.");
}

type Monitored = Pick<Routes, "health" | "metrics">;

/** Answers `/health` and `/metrics` for an application's HTTP server. Returns false for any other request. */
export function answerMonitor(routes: Monitored, request: IncomingMessage, response: ServerResponse): boolean {
  const path = request.method === "GET" || request.method === "HEAD" ? requestedPath(request.url ?? "/") : undefined;
  if (path === "/health") answerHealth(routes, request, response);
  else if (path === "/metrics" && routes.metrics !== undefined) answerMetrics(routes.metrics, request, response);
  else return false;
  return true;
}

function answerHealth(routes: Monitored, { url = "" }: IncomingMessage, response: ServerResponse): void {
  const health = routes.health?.() ?? { state: "ok", mayFail: 0, missing: [], stuckReactions: [] };
  const headers = { ...FRESH, "Tabring-Servers-May-Fail": String(health.mayFail) };
  // Servers with the same data become full together. They still serve reads and deletes, so a balancer must keep them.
  const isFine = health.state === "ok" || (/[?&]serving\b/.test(url) && ["full", "failing"].includes(health.state));
  answerText(response, isFine ? 200 : 503, healthText(health, /[?&]verbose\b/.test(url)), headers);
}

/** A proxy connects from this computer on behalf of anybody, so only its headers can tell the two apart. */
function isForwarded({ headers }: IncomingMessage): boolean {
  return PROXY_HEADERS.some((name) => name in headers);
}

function answerMetrics(metrics: () => string, request: IncomingMessage, response: ServerResponse): void {
  if (isForwarded(request))
    return answerText(response, 403, "Metrics are not served through a proxy. Ask the server's own port.", FRESH);
  answerText(response, 200, metrics().trimEnd(), { ...FRESH, "Content-Type": METRICS_TYPE });
}

/** Network addresses are disclosed only to local clients. A remote client already knows an address that works. */
function isFromHere(request: IncomingMessage): boolean {
  const isLocal = /^(::1$|(::ffff:)?127\.)/.test(request.socket.remoteAddress ?? "");
  return isLocal && isLoopback(`http://${request.headers.host}`) && !isForwarded(request);
}

/**
 * Repairs an invite link whose "#" was percent-encoded by a mail program. The result is relative to the broken link.
 */
function withFragment(target: string): string | undefined {
  const at = target.indexOf("%23");
  const [before, fragment] = [target.slice(0, at), target.slice(at + 3)];
  if (at < 0 || !/cluster(=|%3D)/i.test(fragment) || before.includes("?")) return undefined;
  const depth = fragment.split("?")[0]!.split("/").length - 1;
  return `./${"../".repeat(depth)}${before.slice(before.lastIndexOf("/") + 1)}#${fragment}`;
}
