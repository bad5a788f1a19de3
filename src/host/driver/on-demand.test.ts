/** Tests lazy chunks that fail to load. */

import { afterEach, expect, test, vi } from "vitest";
import { NotReadyError } from "../../base/errors.ts";
import { codeLoading, onDemand } from "./on-demand.ts";

afterEach(() => void vi.useRealTimers());

test("a chunk that fails or hangs gives a named error, and is cached once it loads", async () => {
  vi.useFakeTimers();
  const load = vi
    .fn<() => Promise<string>>()
    .mockRejectedValueOnce(new TypeError("Failed to fetch"))
    .mockReturnValueOnce(new Promise(() => undefined))
    .mockResolvedValueOnce("code");
  const archives = onDemand("archives", load);
  await expect(archives()).rejects.toThrow(/code for archives could not be loaded.*Failed to fetch/);
  const hanging = archives();
  expect(codeLoading()).toBeDefined();
  vi.runAllTimers();
  await expect(hanging).rejects.toThrow(NotReadyError);
  expect([await archives(), await archives(), codeLoading()]).toEqual(["code", "code", undefined]);
});
