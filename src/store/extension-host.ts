/**
 * What entry points such as `tabring/presence` use of a store beside its public calls. They take their timers from it,
 * so that they follow the clock of a test cluster.
 */

import type { Millis } from "../core/protocol/identifiers.ts";
import { InvalidArgumentError, describeValue } from "../driver/invalid-argument.ts";

/** Registered, because the store may come from another bundle than the entry point. */
export const EXTENSION_HOST = Symbol.for("tabring.extension-host");

/** The property by which a change for `update` says what it does, as a list of texts and numbers. */
export const CHANGE_INTENT = Symbol.for("tabring.change-intent");

export interface ExtensionHost {
  now(): Millis;
  after(ms: Millis, callback: () => void): () => void;
  randomHex(bytes: number): string;
  /** Aborts when the store is closed for good. */
  readonly over: AbortSignal;
  /** linked: a peer answers, or answers again. doubted: this node or a member has lost its link to that node. */
  on(event: "linked" | "doubted", listener: (node: string) => void, signal: AbortSignal): void;
}

export function extensionHost(store: unknown, call: string): ExtensionHost {
  const host = (store as { readonly [EXTENSION_HOST]?: ExtensionHost } | null | undefined)?.[EXTENSION_HOST];
  if (host !== undefined) return host;
  throw new InvalidArgumentError(
    `The first argument of ${call} is ${describeValue(store)}, but must be a store. Nothing was sent. Await \`openStore\`.`,
  );
}
