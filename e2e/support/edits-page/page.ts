/** A page whose user edits shared lists when the test says so. The test collects its log. */

import { openStore, parseInvite } from "../../../src/index.ts";
import type { Logged } from "../../../src/testing/edits/edit-log.ts";
import { EditingPage, readFinal } from "../../../src/testing/edits/editing-page.ts";

const query = new URLSearchParams(location.search);
const store = await openStore({
  ...parseInvite(location.href)!,
  ...(query.has("reader") && { light: true, cache: false }),
});
const events: Logged[] = [];
let isOpen = true;

const edits = {
  store,
  user: new EditingPage(store, {
    page: query.get("page")!,
    device: query.get("device")!,
    below: (bound) => Math.floor(Math.random() * bound),
    isOpen: () => isOpen,
    // All browsers of a test share this computer's clock.
    log: (event) => events.push({ ...event, at: Date.now() }),
  }),
  readFinal: (key: string) => readFinal(store, key),

  /** Returns the log as JSON. The user makes no further call, but the store carries on with those in flight. */
  leave(): string {
    isOpen = false;
    return JSON.stringify(events);
  },
};

declare global {
  interface Window {
    edits: typeof edits;
  }
}
window.edits = edits;
