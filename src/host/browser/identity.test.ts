/** Error cases, tested in Node. Mutual exclusion between tabs is tested in a real browser. */

import { afterEach, describe, expect, test, vi } from "vitest";
import "fake-indexeddb/auto";
import { claimIdentity } from "./identity.ts";
import { InsecureContextError, InvalidClusterError } from "./page-checks.ts";
import { deleteSlots, storedClusters } from "./slots.ts";

const locks = { request: () => Promise.reject(new Error("not asked")) } as unknown as LockManager;

afterEach(() => vi.unstubAllGlobals());

describe("the error gives the cause and the remedy when a page cannot run a node:", () => {
  test("no Web Locks", async () => {
    await expect(claimIdentity({ cluster: "shop", locks: undefined })).rejects.toThrow(/no Web Locks.*up-to-date/s);
  });
  test("a page that was not loaded over https", async () => {
    vi.stubGlobal("isSecureContext", false);
    vi.stubGlobal("location", new URL("http://192.0.2.1:8787/"));
    await expect(claimIdentity({ cluster: "shop", locks: undefined })).rejects.toThrow(
      /Web Locks requires a secure context, and http:\/\/192.0.2.1:8787 is not secure\. .* Open it over https:/,
    );
  });
  test("the browser does not let the site store data", async () => {
    const refusing = {
      request: () => Promise.reject(new DOMException("The request was denied.", "SecurityError")),
    } as unknown as LockManager;
    const claim = claimIdentity({ cluster: "shop", locks: refusing });
    await expect(claim).rejects.toBeInstanceOf(InsecureContextError);
    await expect(claim).rejects.toThrow(/does not let this site store data\. .* Allow cookies/);
  });
  test("no WebCrypto because the origin is insecure", async () => {
    const claim = claimIdentity({ cluster: "shop", locks, subtle: undefined });
    await expect(claim).rejects.toBeInstanceOf(InsecureContextError);
    await expect(claim).rejects.toMatchObject({ code: "insecure-context", name: "InsecureContextError" });
  });
  test("no IndexedDB", async () => {
    vi.stubGlobal("indexedDB", undefined);
    await expect(claimIdentity({ cluster: "shop", locks })).rejects.toThrow(/no IndexedDB/);
    await expect(storedClusters({ locks })).rejects.toBeInstanceOf(InsecureContextError);
    await expect(deleteSlots("shop", { locks })).rejects.toBeInstanceOf(InsecureContextError);
  });
});

test.each(["", "a/b", "ü", "a".repeat(65), "shop 1", "../shop"])("%j is refused as a cluster id", async (cluster) => {
  await expect(claimIdentity({ cluster, locks })).rejects.toBeInstanceOf(InvalidClusterError);
});
