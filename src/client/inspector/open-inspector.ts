/**
 * Opens and closes the inspector's panel. Loading this module starts to watch the page's stores and keyboard, so
 * `sideEffects` in `package.json` lists it.
 */

import type { Store } from "../api.ts";
import { NotReadyError } from "../../base/errors.ts";
import { InvalidArgumentError, OBJECT, parseOptions } from "../../host/driver/arguments.ts";
import { onDemand } from "../../host/driver/on-demand.ts";
import type { Panel } from "./panel.ts";
import { observeStores } from "../open/store-observers.ts";
import { type ExtensionHost, extensionHost } from "../store/extension-host.ts";
import { INTERNALS } from "../store/internals.ts";
import { reportAside } from "../values/live.ts";

/** Options for {@link openInspector}. */
export interface InspectorOptions {
  /** The store to show first. By default, that is the page's oldest open store. */
  readonly store?: Store;
}

const NOTHING = "The inspector was not opened.";
const panelCode = onDemand("the inspector", () => import("./panel.ts"));

/** The open stores. They are keyed by their hosts, because a shared store has a handle for each caller. */
const stores = new Map<ExtensionHost, Store>();
let panel: Panel | undefined;
/** True from the call that opens the panel, so also while its code loads. */
let isOn = false;

/**
 * Shows the inspector, and moves the keyboard focus into it. Resolves once it is in the page. Rejects with an
 * `InvalidArgumentError` if an option is invalid, and with a `NotReadyError` if there is no page or the panel's code
 * cannot be loaded.
 *
 * The panel is in a shadow root, and works under a Content-Security-Policy that allows only your own scripts, also with
 * Trusted Types. Safari before 16.4 needs a policy that allows inline styles or the page's nonce.
 *
 * Limits:
 * - While the page shows a modal `<dialog>`, the browser makes the panel inert.
 * - A guest cannot list tables. It sees those that the page has opened or that its role names, and can enter other
 *   names. Without the right to a whole table, it must enter a partition key: `12` is a number, and `"12"` a string.
 * - Sealed values that need `sealedAs` stay sealed.
 * - `tabring.min.js` is a separate copy of the library. Import the inspector before that copy opens its store, or pass
 *   the store to this function.
 *
 * ```ts
 * import { openInspector } from "tabring/inspector";
 *
 * await openInspector({ store });
 * ```
 */
export async function openInspector(options?: InspectorOptions): Promise<void> {
  const { store } = parseOptions<InspectorOptions>("openInspector", options, { store: OBJECT }, NOTHING, "refused");
  if (store !== undefined && !(INTERNALS in store))
    throw new InvalidArgumentError(
      `The option \`store\` of openInspector is not a store of this version of Tabring. ${NOTHING} ` +
        "Await `openStore`.",
    );
  if (typeof document === "undefined")
    throw new NotReadyError(`There is no page here. ${NOTHING} Call \`openInspector\` in the browser.`);
  const first = store && add(store);
  if (store !== undefined && first === undefined)
    throw new NotReadyError(`The store is closed. ${NOTHING} Open the store again.`);
  isOn = true;
  const code = await panelCode().catch((error: unknown) => {
    isOn = false;
    throw error;
  });
  if (isOn) (panel ??= new code.Panel(() => [...stores.values()], closeInspector)).show(first);
}

/**
 * Removes the inspector from the page, and cancels its reads. Does nothing if it is not open.
 *
 * ```ts
 * import { closeInspector } from "tabring/inspector";
 *
 * closeInspector();
 * ```
 */
export function closeInspector(): void {
  isOn = false;
  panel?.remove();
  panel = undefined;
}

/** Returns the handle under which the store is listed, or undefined if it is closed. */
function add(store: Store): Store | undefined {
  const host = extensionHost(store, "openInspector");
  if (!stores.has(host) && !host.over.aborted) {
    stores.set(host, store);
    host.over.addEventListener("abort", () => stores.delete(host));
  }
  return stores.get(host);
}

function onKeyDown(event: KeyboardEvent): void {
  // `code` names the key's position, which is the same in every keyboard layout.
  const isShortcut = event.code === "Backquote" && event.ctrlKey && event.shiftKey && !event.altKey && !event.metaKey;
  if (!isShortcut || event.repeat || event.defaultPrevented) return;
  event.preventDefault();
  if (isOn) closeInspector();
  else openInspector().catch(reportAside);
}

if (typeof document !== "undefined") {
  // A page may also contain another version of the package, whose stores cannot be inspected.
  observeStores((store) => void (INTERNALS in store && add(store)));
  addEventListener("keydown", onKeyDown);
  if (new URLSearchParams(location.search).has("tabring-inspector")) openInspector().catch(reportAside);
}
