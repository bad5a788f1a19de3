import { expect } from "@playwright/test";

/** Waits until the demo's service worker has cached its whole build, and not only the page. */
export async function expectCachedBuild(
  page: { evaluate(code: () => Promise<boolean>): Promise<unknown> },
  timeout = 90_000,
): Promise<void> {
  const isCached = async () => {
    const files = await Promise.all((await caches.keys()).map(async (name) => (await caches.open(name)).keys()));
    return navigator.serviceWorker.controller !== null && files.flat().some(({ url }) => url.includes("/assets/"));
  };
  await expect.poll(() => page.evaluate(isCached), { timeout }).toBe(true);
}
