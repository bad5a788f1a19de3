/** For tests: an export in memory. */

import type { ExportOptions, Store } from "../../../api.ts";

export async function archiveOf(store: Store, options?: ExportOptions): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of store.export(options)) chunks.push(chunk);
  return new Uint8Array(await new Blob(chunks as Uint8Array<ArrayBuffer>[]).arrayBuffer());
}
