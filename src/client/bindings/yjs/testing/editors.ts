/** For tests: providers on a cluster in memory, and what they store. */

import { onTestFinished, vi } from "vitest";
import * as Y from "yjs";
import type { Store } from "../../../api.ts";
import { testCluster } from "../../../../testing.ts";
import { TabringProvider } from "../../../../yjs.ts";
import { PIECES } from "../pieces.ts";

export const textOf = ({ doc }: { readonly doc: Y.Doc }): string => doc.getText().toJSON();
export const type = ({ doc }: { readonly doc: Y.Doc }, text: string): void =>
  doc.getText().insert(doc.getText().length, text);

export async function twoMembers() {
  const cluster = await testCluster(2);
  onTestFinished(() => cluster.close());
  const [a, b] = cluster.stores as [Store, Store];
  return { cluster, a, b };
}

export function opened(store: Store, doc = new Y.Doc(), name = "notes"): Promise<TabringProvider> {
  return new TabringProvider(store, name, doc).whenSynced;
}

/** The text that a new provider loads. */
export async function storedText(store: Store, name = "notes"): Promise<string> {
  const provider = await opened(store, new Y.Doc(), name);
  provider.destroy();
  return textOf(provider);
}

export async function storedKeys(store: Store): Promise<string[]> {
  return (await store.bucket("$yjs", PIECES).list()).map(({ key }) => key);
}

/** Patches a store to call `before` ahead of each such request of its buckets. Affects only later providers. */
export function intercept(store: Store, request: "put" | "delete", before: (bytes: Uint8Array) => unknown): void {
  const bucketOf = store.bucket.bind(store);
  store.bucket = (name, options) => {
    const bucket = bucketOf(name, options);
    const send = bucket[request] as (...given: unknown[]) => Promise<unknown>;
    const patched = async (...given: unknown[]) => {
      await before(given[1] as Uint8Array);
      return send(...given);
    };
    return { ...bucket, [request]: patched };
  };
}

export function captureWarnings() {
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  return warn;
}
