/**
 * Lets a server collect the chunks of a deleted sealed file, whose manifest and upload record it cannot read. Once a
 * delete has reached its quorum, its writer stores an unsealed notice among the upload's chunks. The notice has only
 * the number of chunks, which the server can see anyway.
 *
 * A notice proves that the upload had been published, so no outbox is still waiting to publish it. A restore may have
 * brought it back since. The server cannot tell that from a new file, so it collects only while the name has no value.
 */

import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { NOTICE_INDEX } from "../../core/extensions/access/file-parts.ts";
import { type Chunks, type Upload, keyOf } from "./chunks.ts";
import type { FileBucket } from "./file-bucket.ts";
import { CHUNKS_MAX, chunkCount } from "./formats.ts";

type Named = Pick<Upload, "name" | "id">;

const noticeKeyOf = (bucket: FileBucket, upload: Named): string => `${bucket.name}/${keyOf(upload, NOTICE_INDEX)}`;

/** Only the servers of a cluster that forgets collect. */
const usesNotices = ({ isSealed, horizon }: FileBucket): boolean => isSealed && horizon !== undefined;

/** Never rejects: without a notice, the chunks are left to a collector that has the seal. */
export async function writeNotice(bucket: FileBucket, upload: Upload): Promise<void> {
  if (!usesNotices(bucket)) return;
  const count = utf8Encode(String(chunkCount(upload)));
  await bucket.store.put(noticeKeyOf(bucket, upload), count, { policy: "siblings" }).catch(() => undefined);
}

export async function removeNotice(bucket: FileBucket, upload: Named): Promise<void> {
  if (usesNotices(bucket)) await bucket.retrying(() => removeKey(bucket, noticeKeyOf(bucket, upload)), undefined, 0);
}

/** Removes the upload if it is due. The notice goes last, so that an interrupted removal is repeated. */
export async function collectNoticed(
  bucket: FileBucket,
  chunks: Chunks,
  upload: Named,
  retainMs: number,
): Promise<void> {
  const { store, host } = bucket;
  const key = noticeKeyOf(bucket, upload);
  const { values, siblings, context } = await store.get(key);
  if (values.length === 0 || siblings.some(({ at }) => Math.abs(host.wall() - at) < retainMs)) return;
  // An absent member may have chunks that a read would miss, or a manifest that a restore has brought back.
  if (store.status.reachable < store.status.members) return;
  if ((await store.get(bucket.keyOf(upload.name))).values.length > 0) return;
  // Guests can write any bytes here.
  const count = Math.max(...values.map((value) => Number(/^\d{1,4}$/.exec(utf8Decode(value) ?? "") ?? 0)));
  await chunks.remove({ ...upload, size: Math.min(count, CHUNKS_MAX), chunkBytes: 1, digest: "" });
  await removeKey(bucket, `${bucket.name}/uploads/${upload.name}/${upload.id}`);
  await store.delete(key, { context, policy: "siblings" });
}

async function removeKey({ store }: FileBucket, key: string): Promise<void> {
  const { values, context } = await store.get(key);
  if (values.length > 0) await store.delete(key, { context, policy: "siblings" });
}
