import type { Store } from "../src/client/api.ts";
import type { LabSession } from "./lab/session.svelte.ts";

declare global {
  interface Window {
    /** The store of the open shop, for the console and for tests; undefined if no shop is open. */
    tabring?: { readonly store: Store } | undefined;
    /** The session of the lab on this page, for the console and for tests. */
    tabringLab?: LabSession | undefined;
  }
}
