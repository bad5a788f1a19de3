/** Registers the service worker, and offers a new build once it has been downloaded. */

import { useRegisterSW } from "virtual:pwa-register/react";

const CHECK_EVERY_MS = 60_000;

export function NewVersion() {
  const { needRefresh, updateServiceWorker } = useRegisterSW({
    // By itself, a browser looks for a new build only when a page loads.
    onRegisteredSW(_, registration) {
      const check = () => void (document.hidden || registration?.update().catch(() => undefined));
      setInterval(check, CHECK_EVERY_MS);
      document.addEventListener("visibilitychange", check);
    },
    // The new worker deletes the old build's files, so every tab reloads. The plugin would skip a first visit's tab.
    onNeedRefresh: () => void (navigator.serviceWorker.oncontrollerchange = () => location.reload()),
    onNeedReload: () => undefined,
  });
  if (!needRefresh[0]) return null;
  return (
    <aside className="card row new-version">
      <span>A new version is ready.</span>
      <button onClick={() => void updateServiceWorker()}>Reload</button>
    </aside>
  );
}

/** Shown when the store has met a newer release. The status below it says what happens to the user's changes. */
export function Outdated() {
  return (
    <aside className="card row outdated" role="alert">
      <span>This page is out of date.</span>
      <button onClick={() => void reloadNewBuild()}>Reload</button>
    </aside>
  );
}

/** A plain reload would get the old build from the service worker again. */
async function reloadNewBuild() {
  const registration = await navigator.serviceWorker?.getRegistration();
  await registration?.update().catch(() => undefined);
  const worker = registration?.installing ?? registration?.waiting;
  if (!worker) return location.reload();
  const advance = () => {
    if (worker.state === "installed") worker.postMessage({ type: "SKIP_WAITING" });
    if (worker.state === "activated" || worker.state === "redundant") location.reload();
  };
  worker.addEventListener("statechange", advance);
  advance();
}
