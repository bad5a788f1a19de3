/** Starts the demo. The store is loaded when the first cluster is opened, so that the start page stays small. */

import { mount } from "svelte";
import App from "./App.svelte";
import type { OpenStore } from "./state/cluster.svelte.ts";
import "./app.css";

const openStore: OpenStore = async (options) => (await import("../src/index.ts")).openStore(options);

const target = document.getElementById("app");
if (target === null) throw new Error("index.html has no element with the id app");
// When opened from a file: URL, keep the static explanation in index.html.
if (location.protocol !== "file:") {
  target.replaceChildren();
  mount(App, { target, props: { openStore } });
  // Browsers reject service workers over plain HTTP or with an untrusted certificate. A reload then needs the server.
  if (import.meta.env.PROD && "serviceWorker" in navigator)
    navigator.serviceWorker.register("service-worker.js").catch(() => undefined);
}
