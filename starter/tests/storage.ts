/** Searches everything that a browser has stored for the site. */

import type { Device } from "tabring/playwright";

/** Returns those of the texts that are in IndexedDB, Cache Storage, Web Storage or a cookie. */
export async function storedOf({ page }: Device, texts: readonly string[]): Promise<string[]> {
  const stored = await page.evaluate(async () => {
    const result = <Result>(request: IDBRequest<Result>) =>
      new Promise<Result>((resolve, reject) => {
        request.onsuccess = () => resolve(request.result);
        request.onerror = () => reject(request.error!);
      });
    const textOf = async (value: unknown): Promise<string> => {
      if (value instanceof Blob) return value.text();
      if (value instanceof ArrayBuffer || ArrayBuffer.isView(value)) return new TextDecoder().decode(value);
      if (typeof value !== "object" || value === null) return String(value);
      return (await Promise.all(Object.entries(value).flat().map(textOf))).join(" ");
    };
    // oxlint-disable-next-line no-restricted-globals -- The test only reads it.
    const found: unknown[] = [Object.entries(localStorage), Object.entries(sessionStorage), document.cookie];
    for (const { name } of await indexedDB.databases()) {
      const database = await result(indexedDB.open(name!));
      for (const each of database.objectStoreNames) {
        const store = database.transaction(each).objectStore(each);
        found.push(name, await Promise.all([result(store.getAllKeys()), result(store.getAll())]));
      }
      database.close();
    }
    for (const name of await caches.keys()) {
      const cache = await caches.open(name);
      for (const request of await cache.keys()) found.push(request.url, await (await cache.match(request))?.blob());
    }
    return textOf(found);
  });
  return texts.filter((text) => stored.includes(text));
}
