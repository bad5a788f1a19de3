/**
 * Registers the service worker at once, so that a reload works even if the server stops a moment later. The worker
 * downloads the rest of the build, some 300 files, only once the page has been quiet for a moment, because that would
 * take the network and the CPU from a shop that is opening.
 */

const QUIET_MS = 2_000;
/** A cluster in which tabs keep coming and going never becomes quiet. */
const WAIT_MS_MAX = 20_000;

const hasWorker = import.meta.env.PROD && "serviceWorker" in navigator;
let timer: ReturnType<typeof setTimeout> | undefined;
let isQuiet = false;

export function registerWorker(): void {
  if (!hasWorker) return;
  // Browsers reject service workers over plain HTTP or with an untrusted certificate. A reload then needs the server.
  navigator.serviceWorker.register("service-worker.js").catch(() => undefined);
  navigator.serviceWorker.addEventListener("controllerchange", cacheBuild);
  cacheBuildWhenQuiet();
}

/** Starts the wait, or starts it again because the page is still busy. */
export function cacheBuildWhenQuiet(): void {
  if (!hasWorker || (timer !== undefined && performance.now() > WAIT_MS_MAX)) return;
  clearTimeout(timer);
  isQuiet = false;
  timer = setTimeout(() => {
    isQuiet = true;
    cacheBuild();
  }, QUIET_MS);
}

function cacheBuild(): void {
  if (isQuiet) void navigator.serviceWorker.ready.then(({ active }) => active?.postMessage("cache-build"));
}
