import { describe, expect, test } from "vitest";
import { LoadSampler } from "./split-point.ts";

const ADDRESSES = ["accounts\u00001000aaaasa\0", "accounts\u0000f000aaaasb\0"];

/** Returns a sampler that has seen ten requests a second for nine seconds, alternating between two keys. */
function afterBurst() {
  const host = { now: 0, random: () => 0 };
  const sampler = new LoadSampler(host);
  for (let i = 0; i < 90; i++, host.now += 100) sampler.record(ADDRESSES[i % 2]!, 1);
  return { host, sampler };
}

describe("a split by load", () => {
  test("is due at the end of the window, between the two busy keys", () => {
    const { host, sampler } = afterBurst();
    expect(sampler.takePoint(1)).toBeUndefined();
    host.now = 10_000;
    expect(sampler.takePoint(1)).toBe("f000aaaa");
  });

  test("is not due while the partition is idle, but only with its next request", () => {
    const { host, sampler } = afterBurst();
    host.now = 25_000;
    expect(sampler.takePoint(1)).toBeUndefined();
    sampler.record(ADDRESSES[0]!, 1);
    expect(sampler.takePoint(1)).toBe("f000aaaa");
  });
});
