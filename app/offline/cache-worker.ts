/**
 * A service worker that lets the demo open while its server is down. It caches the page when it is installed, and the
 * other files of its build when a page asks. Until then, the browser's HTTP cache has the files that a page has loaded.
 *
 * The page is fetched network-first, so a reload gets the newest version. Other files have a content hash in their name
 * and are served from the cache. All other requests are left to the browser.
 *
 * Limit: keeps the files of {@link BUILDS_MAX} builds, because open tabs from an earlier build still load lazy chunks.
 */

export interface WorkerEvent {
  readonly request: Request;
  waitUntil(work: Promise<unknown>): void;
  respondWith(response: Promise<Response>): void;
}

/** TypeScript cannot load the types of workers beside those of pages. */
declare const self: {
  readonly registration: ServiceWorkerRegistration;
  readonly clients: { claim(): Promise<void> };
  skipWaiting(): Promise<void>;
  addEventListener(type: "install" | "activate" | "message" | "fetch", listener: (event: WorkerEvent) => void): void;
};
/** Set by `offline-build.ts`. */
declare const BUILD: { readonly hash: string; readonly files: readonly string[] };

const BUILDS_MAX = 3;
const SERVER_MS = 4_000;
const { scope } = self.registration;
const PREFIX = `tabring ${scope} `;
const CACHE = PREFIX + BUILD.hash;
const PAGE = `${scope}index.html`;

async function install(): Promise<void> {
  const page = await fetch(PAGE, { cache: "no-store" });
  const text = await page.text();
  if (!text.includes(BUILD.hash)) throw new Error("The server now serves a different build. Nothing was cached.");
  const cache = await caches.open(CACHE);
  // Cache a fresh response, because some hosts redirect index.html and a navigation cannot use a redirected one.
  await cache.put(PAGE, new Response(text, { headers: page.headers }));
  await self.skipWaiting();
}

let caching: Promise<void> | undefined;

async function cacheBuild(): Promise<void> {
  const cache = await caches.open(CACHE);
  // `addAll` stores all files or none.
  if ((await cache.match(BUILD.files[0]!, { ignoreVary: true })) === undefined) await cache.addAll(BUILD.files);
}

async function activate(): Promise<void> {
  const earlier = (await caches.keys()).filter((name) => name.startsWith(PREFIX) && name !== CACHE);
  for (const name of earlier.slice(0, 1 - BUILDS_MAX)) await caches.delete(name);
  await self.clients.claim();
}

async function pageFor(request: Request): Promise<Response> {
  const fetching = fetch(request, { cache: "no-cache" });
  const late = new Promise<undefined>((resolve) => setTimeout(resolve, SERVER_MS));
  const served = await Promise.race([fetching.catch(() => undefined), late]);
  // A proxy answers with 5xx for a server that is down.
  if (served === undefined || served.status >= 500) return (await caches.match(PAGE, { cacheName: CACHE })) ?? fetching;
  // A different application is now served at this address, which is common on localhost.
  if (served.ok && !(await served.clone().text()).includes("tabring-build")) void self.registration.unregister();
  return served;
}

async function fileFor(request: Request): Promise<Response> {
  return (await caches.match(request, { ignoreVary: true }).catch(() => undefined)) ?? fetch(request);
}

self.addEventListener("install", (event) => event.waitUntil(install()));
self.addEventListener("activate", (event) => event.waitUntil(activate()));
self.addEventListener("message", (event) =>
  event.waitUntil((caching ??= cacheBuild().finally(() => (caching = undefined)))),
);
self.addEventListener("fetch", (event) => {
  const { request } = event;
  const address = request.url.replace(/[?#].*/, "");
  if (request.method !== "GET") return;
  if (request.mode === "navigate" && (address === scope || address === PAGE)) event.respondWith(pageFor(request));
  else if (address.startsWith(`${scope}assets/`)) event.respondWith(fileFor(request));
});
