/** A page whose user edits shared lists and a text when the test says so. The test collects its log. */

import { openStore, parseInvite } from "../../../src/index.ts";
import type { Logged } from "../../../src/sim/stores/edits/edit-log.ts";
import { BUCKET, EditingPage, type PageOptions, readFinal } from "../../../src/sim/stores/edits/editing-page.ts";

const query = new URLSearchParams(location.search);
const bucket = query.get("bucket") ?? BUCKET;
const fetchGrant = async () =>
  (await (await fetch("/api/grant", { method: "POST" })).json()) as { cluster: string; grant: string };
// With "login", the page opens its store as the starter's page does.
const store = query.has("login")
  ? await openStore({
      cluster: (await fetchGrant()).cluster,
      seeds: [`ws://${location.host}/signal`],
      grant: fetchGrant,
    })
  : await openStore({ ...parseInvite(location.href)!, ...(query.has("reader") && { light: true, cache: false }) });
/** The times at which writes have reached their quorum. */
const acknowledged: number[] = [];
const events: Logged[] = [];
const memberChanges: string[] = [];
let isOpen = true;

const options: PageOptions = {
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
};

// Only the long runs load Yjs.
const loadTyping = () => import("../../../src/sim/stores/edits/typing-page.ts");
const typist = query.has("typing") ? new (await loadTyping()).TypingPage(store, options) : undefined;
typist?.setHidden(document.hidden);
document.addEventListener("visibilitychange", () => typist?.setHidden(document.hidden));
let destroyOldProvider: (() => void) | undefined;

const edits = {
  store,
  acknowledged,
  user: new EditingPage(store, options),
  typist,
  readFinalText: async () => (await loadTyping()).readFinalText(store, bucket),
  readFinal: (key: string) => readFinal(store, key, bucket),

  /** Now and then the editor is mounted again, and its old provider stays until the user's next words. */
  type(): void {
    destroyOldProvider?.();
    destroyOldProvider = options.below(30) === 0 ? typist!.replaceProvider() : undefined;
    void typist!.act();
  },

  memberChanges,
  /** From now on, adds to `memberChanges` whenever this page counts a member as unreachable or dormant. */
  watchMembers(): void {
    const check = (): void => {
      const { members, reachable, dormant } = store.status;
      if (reachable < members || dormant > 0)
        memberChanges.push(`${query.get("page")} reaches ${reachable} of ${members} members, with ${dormant} dormant`);
    };
    store.on("status", check);
    store.on("membership", check);
  },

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
