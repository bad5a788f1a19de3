/**
 * `store.safety`: where the user's work is, in words for the user. It is stricter than `unspread`, which counts a write
 * as done once two tabs have it if the cluster has no other device.
 */

import type { Safety } from "../api.ts";
import { isKeeper, memberOf, remainingMembers } from "../../core/dynamo/membership/membership.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Device } from "../offline/device.ts";
import { LiveSource } from "../values/live.ts";
import type { StoreHost } from "./parts.ts";
import type { StoreMailbox } from "./store-mailbox.ts";

/** A page that has just opened is "loading", and work that makes no progress is "saving", for this long at most. */
const PATIENCE_MS: Millis = 5_000;

const TEXTS: Readonly<Record<Safety["state"], string>> = {
  loading: "Loading…",
  waiting: "Waiting for somebody who has this to come online.",
  saving: "Saving…",
  "device-only": "Saved on this device only.",
  safe: "Saved here and elsewhere.",
  deleted: "Somebody has deleted this. The copy on this device is no longer shared.",
  closed: "Closed. Further changes are not saved.",
};

export class SafetyWatch {
  readonly live: LiveSource<Safety>;
  readonly #host: StoreHost;
  readonly #device: Device;
  readonly #mailbox: StoreMailbox;
  /** What stood in the way when the present wait began. Any change of it is progress. */
  #wait: { readonly what: string; readonly until: Millis } | undefined;
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;
  #isWatched = false;
  #openedAt: Millis | undefined;

  constructor(host: StoreHost, device: Device, mailbox: StoreMailbox, over: AbortSignal) {
    this.#host = host;
    this.#device = device;
    this.#mailbox = mailbox;
    this.live = new LiveSource<Safety>({ state: "loading", text: TEXTS.loading }, "live", () => {
      this.#isWatched = true;
      return () => (this.#isWatched = false);
    });
    device.outbox.count.subscribe(() => this.#refresh());
    device.watch(() => this.#refresh());
    over.addEventListener("abort", () => {
      this.live.set({ state: "closed", text: TEXTS.closed }, "offline");
      this.live.end();
    });
  }

  /** The status or the mailbox has changed. */
  review(): void {
    if (this.#isClosed) return;
    this.#openedAt ??= this.#host.parts().clock.now();
    this.#noteCopies();
    this.#refresh();
  }

  /** A store is also closed while its page is in the back/forward cache. */
  setClosed(isClosed: boolean): void {
    [this.#isClosed, this.#openedAt] = [isClosed, undefined];
    if (isClosed) this.#cancelTimer?.();
    this.#refresh();
  }

  #refresh(): void {
    this.live.refresh(() => this.#show(), !this.#isWatched);
  }

  /** The answer must also be right after an offline reload, when nobody can be asked. */
  #noteCopies(): void {
    const { facts } = this.#device;
    const isElsewhere = this.#mailbox.isDeposited || this.#hasOtherDevice;
    const isOnlyHere = this.#isOnlyDevice || this.#mailbox.isRead || this.#mailbox.state === "deleted";
    if (isElsewhere || isOnlyHere) facts.set("only-here", !isElsewhere);
  }

  #show(): void {
    const state = this.#state();
    if (state === "safe" || state === "closed") this.#wait = undefined;
    const hasData = this.#host.driver().view !== undefined;
    const isInDoubt = (state === "safe" || state === "device-only") && this.#host.doubt().awaited.length > 0;
    let text = state === "deleted" && !hasData ? "Somebody has deleted this." : TEXTS[state];
    // The page's memory then has the only copy, so "saved" would be untrue.
    if (state === "device-only" && this.#device.loss !== undefined) text = "Not saved. Keep this page open.";
    if (isInDoubt) text += " Another device may have later changes.";
    if (state === "device-only" && this.#device.outbox.refused.size > 0) text += " Some changes were not accepted.";
    else if (state === "device-only" && this.#mailbox.state === "full") text += " The server has no room for it.";
    const before = this.live.shared;
    this.live.set(text === before.text ? before : { state, text }, state === "closed" ? "offline" : "live");
  }

  #state(): Safety["state"] {
    const { contact, outbox, facts, isUsable } = this.#device;
    const mailbox = this.#mailbox;
    const { view } = this.#host.driver();
    if (this.#isClosed) return "closed";
    if (mailbox.state === "deleted") return "deleted";
    if (view === undefined && !isUsable) return mailbox.isReading || this.#isOpening ? "loading" : "waiting";
    if (this.#isFoundedAnew) return mailbox.isReading ? "loading" : "waiting";
    this.#noteCopies();
    const count = outbox.count.current;
    if (outbox.refused.size > 0) return "device-only";
    if (count === 0 && !facts.has("only-here") && (mailbox.isDeposited || !mailbox.isReading)) return "safe";
    if (count === 0 && mailbox.isReading) return "loading";
    const hasWayOut = mailbox.isRead || mailbox.isReading || (contact.isLinked && contact.state !== "only-device");
    return hasWayOut && this.#isPatient(`${count} ${mailbox.version}`) ? "saving" : "device-only";
  }

  /** Whether this page has created its cluster although the signaling server has seen others who have it. */
  get #isFoundedAnew(): boolean {
    const { view } = this.#host.driver();
    const { awaited } = this.#host.doubt();
    const isAlone = () => remainingMembers(view!).every(({ node }) => this.#device.contact.links.isHere(node));
    return awaited.length > 0 && this.#device.outbox.count.current === 0 && !this.#hasRecords && isAlone();
  }

  get #hasRecords(): boolean {
    return this.#host.driver().sums(1)[0] !== 0;
  }

  /** A server that does not keep data is a peer only until its first tab has taken its partitions over. */
  get #isOnlyDevice(): boolean {
    const { links, view, state } = this.#device.contact;
    if (state !== "peers" || view === undefined) return state === "only-device";
    return remainingMembers(view).every(({ node, capacity }) => capacity === 0 || links.isHere(node));
  }

  /** Whether a reachable node on another device has finished copying data, and is not about to drop it. */
  get #hasOtherDevice(): boolean {
    const { links, view, state } = this.#device.contact;
    return [...(state === "only-device" || view === undefined ? [] : links.reachable)].some((node) => {
      const member = memberOf(view!, node);
      if (member === undefined || member.capacity === 0 || links.isHere(node)) return false;
      return isKeeper(member) || member.holders.some(Boolean);
    });
  }

  get #isOpening(): boolean {
    return this.#openedAt === undefined || this.#isBefore(this.#openedAt + PATIENCE_MS);
  }

  #isPatient(what: string): boolean {
    if (this.#wait?.what !== what) this.#wait = { what, until: this.#host.parts().clock.now() + PATIENCE_MS };
    return this.#isBefore(this.#wait.until);
  }

  /** Also arranges for the state to be computed again at that time. */
  #isBefore(until: Millis): boolean {
    const { clock } = this.#host.parts();
    const leftMs = until - clock.now();
    this.#cancelTimer?.();
    if (leftMs > 0) this.#cancelTimer = clock.after(leftMs, () => this.#refresh());
    return leftMs > 0;
  }
}
