/** Code on demand, when it fails to arrive. */

import { afterEach, expect, test, vi } from "vitest";
import { NotReadyError } from "../base/errors.ts";
import { codeLoading, onDemand } from "./on-demand.ts";

afterEach(() => void vi.useRealTimers());

test("code that fails to load or never arrives gives a named error, and is loaded once when it can be", async () => {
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
