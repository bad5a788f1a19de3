/**
 * Keeps the Blobs of a `DeviceDatabase` in Cache Storage. The browser finishes such a write after the page has gone.
 * IndexedDB does not: Chromium aborts a transaction that is still copying a Blob, and all that wait behind it.
 *
 * Service workers often delete the caches that they do not know, so a Blob stays only until its chunks are saved.
 */

/** The address is never fetched. */
const urlOf = (name: string): string => `https://tabring.invalid/${encodeURIComponent(name)}`;

/** Does not create the cache. A browser that has no Cache Storage, or blocks it, has no Blobs. */
async function existing(cache: string): Promise<Cache | undefined> {
  const exists = typeof caches !== "undefined" && (await caches.has(cache).catch(() => false));
  return exists ? caches.open(cache) : undefined;
}

export async function readBlob(cache: string, name: string): Promise<Blob | undefined> {
  return (await (await existing(cache))?.match(urlOf(name)))?.blob();
}

export async function blobNames(cache: string): Promise<string[]> {
  const requests = (await (await existing(cache))?.keys()) ?? [];
  return requests.map(({ url }) => decodeURIComponent(url.slice(urlOf("").length)));
}

export async function writeBlob(cache: string, name: string, blob: Blob | undefined): Promise<void> {
  if (blob === undefined) await (await existing(cache))?.delete(urlOf(name));
  else await (await caches.open(cache)).put(urlOf(name), new Response(blob));
}

export async function forgetBlobs(cache: string): Promise<void> {
  if ((await existing(cache)) !== undefined) await caches.delete(cache);
}
