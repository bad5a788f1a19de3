/** Detects the moments when a page's sockets may have died unnoticed. */

/** Calls `wake` when the page becomes visible, is unfrozen or goes online. Returns a function that unsubscribes. */
export function onWaking(wake: () => void): () => void {
  if (typeof document === "undefined") return () => {};
  const stop = new AbortController();
  const { signal } = stop;
  window.addEventListener("online", wake, { signal });
  document.addEventListener("resume", wake, { signal });
  document.addEventListener("visibilitychange", () => (document.hidden ? undefined : wake()), { signal });
  return () => stop.abort();
}
