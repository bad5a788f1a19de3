/** A page whose user edits shared lists when the test says so. The test collects its log. */

import { openStore, parseInvite } from "../../../src/index.ts";
import type { Logged } from "../../../src/testing/edits/edit-log.ts";
import { BUCKET, EditingPage, readFinal } from "../../../src/testing/edits/editing-page.ts";

const query = new URLSearchParams(location.search);
const bucket = query.get("bucket") ?? BUCKET;
// With "login", the page opens its store as the starter's page does.
const store = query.has("login")
  ? await openStore({
      cluster: document.cookie.split(".")[1]!,
      seeds: [`ws://${location.host}/signal`],
      grant: async () => (await (await fetch("/api/grant", { method: "POST" })).json()) as { grant: string },
    })
  : await openStore({ ...parseInvite(location.href)!, ...(query.has("reader") && { light: true, cache: false }) });
/** The times at which writes have reached their quorum. */
const acknowledged: number[] = [];
const events: Logged[] = [];
let isOpen = true;

const edits = {
  store,
  acknowledged,
  user: new EditingPage(store, {
    page: query.get("page")!,
    device: query.get("device")!,
    bucket,
    isHasty: query.has("hasty"),
    below: (bound) => Math.floor(Math.random() * bound),
    isOpen: () => isOpen,
    // All browsers of a test share this computer's clock.
    log: (event) => {
      events.push({ ...event, at: Date.now() });
      if (event.type === "resolved" && event.reached) acknowledged.push(Date.now());
    },
  }),
  readFinal: (key: string) => readFinal(store, key, bucket),

  /** Returns the log as JSON. The user makes no further call, but the store carries on with those in flight. */
  leave(): string {
    isOpen = false;
    events.push({ type: "closed", page: query.get("page")!, at: Date.now() });
    return JSON.stringify(events);
  },
};

declare global {
  interface Window {
    edits: typeof edits;
  }
}
window.edits = edits;
