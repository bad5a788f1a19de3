/**
 * Registers the service worker once the page has been quiet for a moment. Its installation downloads the whole build,
 * some 300 files, which would take the network and the CPU from a shop that is opening.
 */

const QUIET_MS = 2_000;
/** A cluster in which tabs keep coming and going never becomes quiet. */
const WAIT_MS_MAX = 20_000;

let timer: ReturnType<typeof setTimeout> | undefined;

/** Starts the wait, or starts it again because the page is still busy. */
export function registerWorkerWhenQuiet(): void {
  if (!import.meta.env.PROD || !("serviceWorker" in navigator)) return;
  if (timer !== undefined && performance.now() > WAIT_MS_MAX) return;
  clearTimeout(timer);
  // Browsers reject service workers over plain HTTP or with an untrusted certificate. A reload then needs the server.
  timer = setTimeout(() => void navigator.serviceWorker.register("service-worker.js").catch(() => undefined), QUIET_MS);
}
