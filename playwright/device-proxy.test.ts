import os from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { DeviceProxy } from "./device-proxy.ts";
import { HttpGate } from "./http-gate.ts";

async function proxyFor(browserName: string) {
  const proxy = await DeviceProxy.open(browserName);
  onTestFinished(() => proxy.close());
  return proxy;
}

test.each([
  ["chromium", "<-loopback>"],
  ["firefox", undefined],
  ["webkit", undefined],
])("%s gets the bypass rule %s", async (browserName, bypass) => {
  expect((await proxyFor(browserName)).settings).toEqual({
    server: expect.stringMatching(/^socks5:/) as string,
    bypass,
  });
});

test.each([
  ["webkit", "darwin", "25.0.0", 1],
  ["webkit", "darwin", "24.6.0", 0],
  ["webkit", "linux", "25.0.0", 0],
  ["chromium", "darwin", "25.0.0", 0],
])("the cuts of %s on %s %s print %i warnings", async (browserName, platform, release, count) => {
  vi.spyOn(os, "platform").mockReturnValue(platform as NodeJS.Platform);
  vi.spyOn(os, "release").mockReturnValue(release);
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  const gate = new HttpGate({ route: async () => {} } as never, "80", await proxyFor(browserName));
  for (const isOffline of [false, true]) await gate.update({ isOffline, server: false } as never);
  expect(warn).toHaveBeenCalledTimes(count);
});
