/** Starts the demo. The store is loaded when the first cluster is opened, so that the start page stays small. */

import { mount } from "svelte";
import App from "./App.svelte";
import { cacheBuildWhenQuiet, registerWorker } from "./offline/worker-registration.ts";
import type { OpenStore } from "./state/cluster.svelte.ts";
import "./app.css";

const storeCode = () => import("../src/index.ts");

const openStore: OpenStore = async (options) => {
  const store = await (await storeCode()).openStore(options);
  cacheBuildWhenQuiet();
  store.on("status", cacheBuildWhenQuiet);
  return store;
};

const target = document.getElementById("app");
if (target === null) throw new Error("index.html has no element with the id app");
// When opened from a file: URL, keep the static explanation in index.html.
if (location.protocol !== "file:") {
  target.replaceChildren();
  mount(App, { target, props: { openStore } });
  // Each of these would otherwise be requested only after the one before it has run. Whoever needs one reports its
  // failure. The links of a class and of a shared cart open other pages first.
  if (/^#\/shop\?(?!.*&(class|teach|view)\b)/.test(location.hash))
    void Promise.allSettled([import("./shop/Shop.svelte"), storeCode(), import("./state/cart.svelte.ts")]);
  registerWorker();
}
