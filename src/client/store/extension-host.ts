/**
 * The store internals used by entry points such as `tabring/presence`. They take their timers from the store, so that
 * they follow the virtual clock of a test cluster.
 */

import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { InvalidArgumentError, describeValue } from "../../host/driver/invalid-argument.ts";
import type { Timing } from "../../host/driver/silence-clock.ts";
import type { Drafts } from "../offline/drafts.ts";
import type { FileDelivery } from "../offline/file-delivery.ts";
import type { ExpiryTimes } from "../values/expiry.ts";
import type { GuestHost } from "./access/guest-host.ts";

/** A registered symbol, because the store and the entry point may come from different bundles. */
export const EXTENSION_HOST = Symbol.for("tabring.extension-host");

/** The property in which a change function for `update` describes its intent, as an array of strings and numbers. */
export const CHANGE_INTENT = Symbol.for("tabring.change-intent");

export interface ExtensionHost {
  now(): Millis;
  wall(): Millis;
  expiry(): ExpiryTimes;
  after(ms: Millis, callback: () => void): () => void;
  /** Stands still while a slow link makes progress. Default timeouts are measured by it. */
  silence(): Timing;
  randomHex(bytes: number): string;
  /** The zone that the tabs of this browser share. Undefined for a light client that knows of no member tab. */
  zone(): string | undefined;
  /** Undefined unless the store is a guest. */
  guest(): GuestHost | undefined;
  /** Keeps writes on the device that are sent only if the page closes before it ends them. */
  drafts(): Pick<Drafts, "begin" | "queue" | "end">;
  /** The unsent and cached files on the device. */
  files(): FileDelivery;
  /** Shows a stored value in this page's live values and lists, until the result is called. */
  preview(key: Key, value: Uint8Array | null): () => void;
  /** Aborts when the store is closed permanently. */
  readonly over: AbortSignal;
  /** "linked": a peer has become reachable. "doubted": this node or a member has lost its link to the given node. */
  on(event: "linked" | "doubted", listener: (node: string) => void, signal: AbortSignal): void;
}

export function extensionHost(store: unknown, call: string): ExtensionHost {
  const host = (store as { readonly [EXTENSION_HOST]?: ExtensionHost } | null | undefined)?.[EXTENSION_HOST];
  if (host !== undefined) return host;
  throw new InvalidArgumentError(
    `The first argument of ${call} is ${describeValue(store)}, but must be a store. Nothing was sent. ` +
      "Await `openStore`.",
  );
}
