/** Tests the waits of the bindings with timers that fire once a minute, as they do in a hidden tab. */

import { expect, onTestFinished, test, vi } from "vitest";
import { FileBucket } from "../files/file-bucket.ts";
import { LocalChunks } from "../files/local-chunks.ts";
import { LoginDoubt } from "../store/access/login-doubt.ts";
import { guestRoom } from "../store/buckets/testing/guest-room.ts";
import { EXTENSION_HOST, extensionHost } from "../store/extension-host.ts";
import { LoginWatch } from "./login-watch.ts";

const MINUTE_MS = 60_000;

/** A page that has rendered so often that the next call of its login waits for a timer. */
async function hiddenPage() {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const punctual = setTimeout;
  const late = (callback: () => void) => punctual(callback, MINUTE_MS - (performance.now() % MINUTE_MS));
  vi.stubGlobal("setTimeout", late);
  onTestFinished(() => {
    vi.unstubAllGlobals();
    vi.useRealTimers();
  });
  const after = (_: number, callback: () => void) => {
    const timer = late(callback);
    return () => clearTimeout(timer);
  };
  const doubt = new LoginDoubt({
    clock: () => ({ now: () => performance.now(), after }),
    isOnline: () => true,
    countCall: () => () => undefined,
  });
  const checkLogin = vi.fn<() => Promise<string>>().mockResolvedValue("same");
  const watch = new LoginWatch(
    () => null,
    true,
    () => undefined,
  );
  watch.watch({ [EXTENSION_HOST]: { guest: () => ({ doubt, checkLogin }) } } as never);
  for (let renders = 0; renders < 5; renders++) {
    watch.ask();
    await vi.advanceTimersByTimeAsync(0);
  }
  let answer = (_: string): void => undefined;
  checkLogin.mockReturnValue(new Promise((resolve) => (answer = resolve)));
  watch.ask();
  const write = vi.fn<() => Promise<void>>().mockResolvedValue();
  void doubt.hold(undefined, write);
  return { write, answer };
}

test("a write waits for the login although the login is called a minute late", async () => {
  const { write, answer } = await hiddenPage();
  await vi.advanceTimersByTimeAsync(MINUTE_MS + 100);
  expect(write).not.toHaveBeenCalled();
  answer("same");
  await vi.advanceTimersByTimeAsync(0);
  expect(write).toHaveBeenCalledOnce();
});

test("a write goes ahead in the end if that login never answers", async () => {
  const { write } = await hiddenPage();
  await vi.advanceTimersByTimeAsync(2 * MINUTE_MS);
  expect(write).toHaveBeenCalledOnce();
});

test("a get finds the Blob that another tab has saved during a pause of a minute", async () => {
  const { ada, cluster } = await guestRoom({ write: ["photos/"] });
  const bucket = new FileBucket(ada, extensionHost(ada, "files"), "photos", {});
  const copy = new LocalChunks(bucket, await bucket.cipher(), { name: "cat", id: "1", size: 3, chunkBytes: 3 });
  const [{ device }, blob] = [bucket.host.files(), new Blob(["cat"])];
  const rowsOf = device.outbox.rowsOf.bind(device.outbox);
  vi.spyOn(device.outbox, "rowsOf").mockImplementation((key) =>
    key === copy.file.key ? ([{ file: { ...copy.file, isUncut: true } }] as never) : rowsOf(key),
  );
  vi.spyOn(device.files, "blobOf").mockResolvedValueOnce(undefined).mockResolvedValue(blob);
  vi.spyOn(bucket, "pause").mockImplementation(() => cluster.pass(MINUTE_MS));
  expect(await copy.uncut()).toBe(blob);
});
