/**
 * The inspector's panel: a non-modal dialog at the bottom of the page, in a shadow root. This lazy chunk is loaded when
 * the inspector is first opened. The panel polls its stores instead of adding listeners to them.
 */

import type { Store } from "../api.ts";
import { bucketView } from "./bucket-view.ts";
import { button, element, hint, setText } from "./elements.ts";
import { shortId } from "./inspected-store.ts";
import { memberView } from "./member-view.ts";
import { outboxView } from "./outbox-view.ts";
import type { View } from "./paged-list.ts";
import { ValueReader } from "./stored-values.ts";
import { addStyles } from "./styles.ts";
import { tableView } from "./table-view.ts";

const POLL_MS = 500;
const TABS = ["Buckets", "Tables", "Members", "Outbox"] as const;
type Tab = (typeof TABS)[number];
/** These events stay in the panel. An application's shortcuts would otherwise react to typing in it. */
const CONTAINED = "keydown keyup keypress beforeinput input copy cut paste click dblclick pointerdown mousedown";

interface Session {
  readonly store: Store;
  readonly views: Readonly<Record<Tab, View>>;
  readonly reads: AbortController;
  /** Whether the store has been seen to serve requests. */
  isReady: boolean;
}

export class Panel {
  readonly #stores: () => readonly Store[];
  readonly #host = document.createElement("tabring-inspector");
  readonly #picker = element("select", { "aria-label": "Store" });
  readonly #status = hint();
  readonly #content = element("div", { role: "tabpanel", id: "content", tabindex: "0" });
  readonly #tabs = TABS.map((tab) =>
    button(tab, () => this.#select(tab), { role: "tab", id: tab, "aria-controls": "content" }),
  );
  readonly #focusedBefore = focusedElement();
  readonly #timer = setInterval(() => this.#poll(), POLL_MS);
  #listed: readonly Store[] = [];
  #session: Session | undefined;
  #tab: Tab = "Buckets";

  constructor(stores: () => readonly Store[], close: () => void) {
    this.#stores = stores;
    const tabList = element("div", { role: "tablist", "aria-label": "Views" }, ...this.#tabs);
    const enlarge = button("Enlarge", () =>
      enlarge.setAttribute("aria-pressed", `${dialog.classList.toggle("large")}`),
    );
    enlarge.setAttribute("aria-pressed", "false");
    const refresh = button("Refresh", () => this.#select(this.#tab));
    const actions = element("div", { class: "actions" }, refresh, enlarge, button("Close", close));
    const dialog: HTMLElement = element(
      "div",
      { role: "dialog", "aria-label": "Tabring inspector", lang: "en", dir: "ltr" },
      element("div", { class: "head" }, element("strong", {}, "Tabring"), actions, this.#picker, this.#status),
      tabList,
      this.#content,
    );
    const root = this.#host.attachShadow({ mode: "open" });
    addStyles(root);
    root.append(dialog);
    this.#picker.addEventListener("change", () => this.#inspect(this.#listed[this.#picker.selectedIndex]));
    tabList.addEventListener("keydown", (event) => this.#onTabKey(event));
    dialog.addEventListener("keydown", ({ key, isComposing }) => key === "Escape" && !isComposing && close());
    for (const name of CONTAINED.split(" "))
      root.addEventListener(name, (event) => {
        // The shortcut that closes the panel has to reach the window.
        const { code, ctrlKey } = event as KeyboardEvent;
        if (!(code === "Backquote" && ctrlKey)) event.stopPropagation();
      });
  }

  show(store: Store | undefined): void {
    // Frameworks and routers replace the children of the body.
    if (!this.#host.isConnected) document.documentElement.append(this.#host);
    if (store !== undefined || this.#session === undefined) this.#inspect(store ?? this.#stores()[0]);
    this.#tabs[TABS.indexOf(this.#tab)]!.focus();
  }

  remove(): void {
    const hadFocus = document.activeElement === this.#host;
    clearInterval(this.#timer);
    this.#session?.reads.abort();
    this.#host.remove();
    if (hadFocus && this.#focusedBefore instanceof HTMLElement) this.#focusedBefore.focus();
  }

  #inspect(store: Store | undefined): void {
    this.#session?.reads.abort();
    this.#session = store && sessionOf(store);
    this.#showHead();
    this.#select(this.#tab);
  }

  #select(tab: Tab): void {
    this.#tab = tab;
    for (const each of this.#tabs) {
      each.setAttribute("aria-selected", `${each.id === tab}`);
      each.tabIndex = each.id === tab ? 0 : -1;
    }
    this.#content.setAttribute("aria-labelledby", tab);
    const view = this.#session?.views[tab];
    const shown = view?.element ?? hint("A store appears here as soon as this page opens one.");
    if (shown.parentNode !== this.#content) this.#content.replaceChildren(shown);
    view?.refresh();
  }

  #onTabKey(event: KeyboardEvent): void {
    const at = TABS.indexOf(this.#tab);
    const to = { ArrowLeft: at - 1, ArrowRight: (at + 1) % TABS.length, Home: 0, End: -1 }[event.key];
    if (to === undefined) return;
    event.preventDefault();
    this.#select(TABS.at(to)!);
    this.#tabs.at(to)!.focus();
  }

  #poll(): void {
    const stores = this.#stores();
    const session = this.#session;
    if (session === undefined ? stores.length > 0 : !stores.includes(session.store)) return this.#inspect(stores[0]);
    this.#showHead();
    if (session === undefined) return;
    const wasReady = session.isReady;
    session.isReady = isReady(session.store);
    // A panel that opens with its page reads before the store has met its cluster.
    if (session.isReady && !wasReady) session.views[this.#tab].refresh();
    else session.views[this.#tab].poll?.();
  }

  #showHead(): void {
    const stores = (this.#listed = this.#stores());
    const { options } = this.#picker;
    options.length = stores.length;
    for (const [i, store] of stores.entries()) setText(options[i]!, nameOf(store));
    const store = this.#session?.store;
    const selected = stores.findIndex((each) => each === store);
    if (this.#picker.selectedIndex !== selected) this.#picker.selectedIndex = selected;
    this.#picker.hidden = store === undefined;
    const { state, reason = "No store is open.", guest } = store?.status ?? {};
    setText(this.#status, state === undefined || guest !== undefined ? reason : `${state}: ${reason}`);
  }
}

function sessionOf(store: Store): Session {
  const reads = new AbortController();
  const values = new ValueReader(store.invite);
  const views = {
    Buckets: bucketView(store, values, reads.signal),
    Tables: tableView(store, reads.signal),
    Members: memberView(store, reads.signal),
    Outbox: outboxView(store, values, reads.signal),
  };
  return { store, views, reads, isReady: isReady(store) };
}

function isReady({ status: { state, reachable, role } }: Store): boolean {
  return !["starting", "waiting", "closed", "alone"].includes(state) && (role === "member" || reachable > 0);
}

function nameOf({ status: { cluster, node, role, guest } }: Store): string {
  const kind = guest ? `guest (${guest.role})` : `${role === "light" ? "light client" : role} ${shortId(node)}`;
  return `${kind} of ${cluster}`;
}

/** Looks inside shadow roots, whose hosts cannot take the focus back. */
function focusedElement(): Element | null {
  let focused = document.activeElement;
  while (focused?.shadowRoot?.activeElement) focused = focused.shadowRoot.activeElement;
  return focused;
}
