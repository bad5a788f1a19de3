/**
 * The script that runs first in every page of a device. It installs the network gate, and learns of the page's stores
 * through `store-observers.ts`, so that an application does not have to expose them.
 */

import type { Store } from "../src/client/api.ts";
import { type GateHost, type Reach, installGate } from "./page-gate.ts";
import { slowDown } from "./page-line.ts";
import { type StoreProbe, probeOf } from "./store-probe.ts";
import { recordStore } from "./store-recorder.ts";

/** The name of the Playwright binding through which a page calls its {@link AgentHost}. */
export const BINDING = "__tabringHost";

/** What a page reports about its stores, for `device-login.ts`. `items` are the keys of its `localStorage`. */
export type LoginEvent =
  | { readonly type: "opening" | "signed-out" }
  | { readonly type: "opened"; readonly items: readonly string[] }
  | { readonly type: "failed"; readonly error: string };

export interface AgentHost extends GateHost {
  login(event: LoginEvent): Promise<void>;
  trace(lines: string): Promise<void>;
}

export interface PageAgent {
  update(reach: Reach): void;
  /** The page's open stores, oldest first. */
  stores(): readonly Store[];
  /** Rejects if the page has no such store any more. */
  probe(node: string): StoreProbe;
  /** Sends the trace that is still buffered. */
  flush(): Promise<unknown>;
}

/** The global object of a page that belongs to a device. */
export type AgentGlobal = typeof globalThis & { __tabring?: PageAgent };

export function agentScript(device: string, isTraced: boolean): string {
  const parts = [installGate, slowDown, probeOf, isTraced ? recordStore : undefined].map(String);
  return `(${String(installAgent)})(${JSON.stringify(BINDING)}, ${JSON.stringify(device)}, ${parts.join(", ")})`;
}

/** Sent to the page as text, so it must not refer to anything outside its own body. */
function installAgent(
  binding: string,
  device: string,
  gate: typeof installGate,
  slow: typeof slowDown,
  probe: typeof probeOf,
  record: typeof recordStore | undefined,
): void {
  const call = async (...given: unknown[]): Promise<never> =>
    (Reflect.get(globalThis, binding) as (...given: unknown[]) => Promise<never>)(...given);
  // A tab that a page opens keeps the global object of its initial blank document, so this script runs on it twice.
  // Ask again, because the answer to the blank document may have been lost in the navigation.
  const installed = (globalThis as AgentGlobal).__tabring;
  if (installed !== undefined)
    return void call("reach").then(
      (reach) => installed.update(reach),
      () => {},
    );
  const host: GateHost = {
    reach: () => call("reach"),
    claim: (fingerprint) => call("claim", fingerprint),
    ownerOf: (fingerprint) => call("ownerOf", fingerprint),
    carry: (direction, bytes) => call("carry", direction, bytes),
  };
  const update = gate(host, device, slow);

  /** The stores that were open at the last call of `stores`, each with the function that flushes its trace. */
  const opened = new Map<Store, (() => void) | undefined>();
  let sent: Promise<unknown> = Promise.resolve();
  const flush = (): Promise<unknown> => {
    for (const each of opened.values()) each?.();
    return sent;
  };
  const report = (event: LoginEvent): void => void call("login", event).catch(() => {});
  const stores = (): Store[] => {
    for (const store of opened.keys()) {
      const { state, signedOut } = store.status;
      if (state !== "closed") continue;
      opened.delete(store);
      if (signedOut) report({ type: "signed-out" });
    }
    return [...opened.keys()];
  };

  const observers = Symbol.for("tabring.observers");
  const page = globalThis as AgentGlobal & { [observers]?: ((store: Store) => void)[] };
  (page[observers] ??= []).push((store) => {
    stores();
    // The call fails only while the page is closing.
    const write = (lines: string): void => void (sent = call("trace", lines).catch(() => {}));
    opened.set(store, record?.(store, device, write));
    store.on("status", ({ signedOut }) => void (signedOut && stores()));
  });
  Reflect.set(page, Symbol.for("tabring.opening"), (opening: Promise<Store>) => {
    stores();
    report({ type: "opening" });
    opening
      .then(
        // The fixture compares the items with those of the top frame.
        // oxlint-disable-next-line no-restricted-globals -- Only the names of the application's own items are read.
        () => report({ type: "opened", items: window === top ? Object.keys(localStorage) : [] }),
        (error: unknown) => {
          if (String(error).includes("The login reported that nobody is signed in.")) report({ type: "signed-out" });
          else if ((error as Error | undefined)?.name !== "AbortError")
            report({ type: "failed", error: String(error) });
        },
      )
      // The browser may deny access to `localStorage`.
      .catch(() => {});
  });
  addEventListener("pagehide", () => void (flush(), stores()));
  const agent: PageAgent = {
    update,
    stores,
    flush,
    probe(node) {
      const store = stores().find(({ status }) => status.node === node);
      if (store === undefined) throw new Error("The store has closed.");
      return probe(store);
    },
  };
  Object.defineProperty(page, "__tabring", { value: agent });
}
