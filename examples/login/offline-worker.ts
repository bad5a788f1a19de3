/** A service worker that lets the page load offline. It tries the network, and otherwise gives the last response. */

const CACHE = "plans";
const NETWORK_MS = 2_000;

/** The parts of `FetchEvent` that are used here. TypeScript cannot check a page and a worker in one project. */
interface WorkerEvent extends Event {
  readonly request: Request;
  waitUntil(work: Promise<unknown>): void;
  respondWith(response: Promise<Response>): void;
}

async function storeAll(): Promise<void> {
  const paths = (await (await fetch("/files")).json()) as string[];
  await (await caches.open(CACHE)).addAll(paths);
}

async function answer(request: Request): Promise<Response> {
  const cache = await caches.open(CACHE);
  const stored = await cache.match(request);
  const fresh = fetch(request).then((response) => {
    if (response.ok) void cache.put(request, response.clone());
    return response;
  });
  if (stored === undefined) return fresh;
  // The name of an asset changes with its content.
  const waitMs = request.url.includes("/assets/") ? 0 : NETWORK_MS;
  return Promise.race([fresh.catch(() => stored), new Promise<Response>((use) => setTimeout(use, waitMs, stored))]);
}

addEventListener("install", (event) => (event as WorkerEvent).waitUntil(storeAll()));
addEventListener("fetch", (given) => {
  const event = given as WorkerEvent;
  // Never store `/grant`: the store keeps the last grant itself, and `signOut` deletes it.
  if (/^\/(cluster|assets\/.+)?$/.test(new URL(event.request.url).pathname)) event.respondWith(answer(event.request));
});
