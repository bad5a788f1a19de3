/** `exportJson` and `importJson`. Their code is in lazy chunks, which a page loads at the first call. */

import type { ExportJsonOptions, ImportJsonOptions, JsonImport, Store } from "../api.ts";
import { OBJECT, SIGNAL, TEXTS, oneOf, parseOptions } from "../../host/driver/arguments.ts";
import { onDemand } from "../../host/driver/on-demand.ts";
import { extensionHost } from "../store/extension-host.ts";

const exportCode = onDemand("exportJson", () => import("./export-json.ts"));
const importCode = onDemand("importJson", () => import("./import-json.ts"));

/**
 * Returns the store's buckets as JSON text that a person can read and edit, and that `importJson` accepts. It covers
 * plain values, records, counters and sets, with their conflicts and expiry times. It is not a snapshot.
 *
 * Rejects with an `IncompleteExportError` if an absent device may have more, or if the cluster has data that the file
 * cannot carry, such as files, Yjs documents and tables. Rejects with a `SealError` if a bucket's `seal` is wrong.
 *
 * ```ts
 * import { exportJson } from "tabring";
 *
 * const file = new Blob([await exportJson(store, { only: ["notes"] })], { type: "application/json" });
 * ```
 */
export async function exportJson(store: Store, options?: ExportJsonOptions): Promise<string> {
  extensionHost(store, "exportJson");
  const kinds = { buckets: OBJECT, only: TEXTS, incomplete: oneOf("refuse", "accept"), signal: SIGNAL };
  const own = parseOptions<ExportJsonOptions>("exportJson", options, kinds, "Nothing was exported.", "refused");
  return (await exportCode()).exportText(store, own);
}

/**
 * Writes the contents of a file from `exportJson`, given as text, as bytes or as a `File`, of at most 64 MiB. By
 * default it only adds keys that the cluster has never had, so it is safe to repeat, and to run offline.
 *
 * The whole file is validated first. A fault rejects with an `InvalidJsonError`, which names the line. The writes are
 * not atomic: if one fails, the call rejects with a `BulkWriteError`, and you can import the file again. A member
 * that has never met its cluster rejects with a `NotReadyError`.
 *
 * ```ts
 * import { exportJson, importJson } from "tabring";
 *
 * const { written, kept } = await importJson(store, await exportJson(store, { only: ["notes"] }));
 * ```
 */
export async function importJson(
  store: Store,
  file: string | Blob | ArrayBuffer | Uint8Array,
  options?: ImportJsonOptions,
): Promise<JsonImport> {
  extensionHost(store, "importJson");
  const kinds = { buckets: OBJECT, existing: oneOf("keep", "replace"), signal: SIGNAL };
  const own = parseOptions<ImportJsonOptions>("importJson", options, kinds, "Nothing was imported.", "refused");
  return (await importCode()).importFile(store, file, own);
}
