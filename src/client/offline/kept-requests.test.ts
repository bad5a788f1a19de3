import { expect, test } from "vitest";
import { OverloadedError, QuorumError, TimedOutError } from "../../base/errors.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { keptGet } from "./kept-requests.ts";
import type { Got } from "./request-host.ts";

/** A get with a timeout of two seconds, whose attempts fail with these errors. Pauses take no real time. */
function getAfter(errors: Error[]) {
  let now = 0;
  const host = {
    read: () => (errors.length > 0 ? Promise.reject(errors.shift()!) : Promise.resolve({} as Got)),
    now: () => now,
    after(ms: number, callback: () => void) {
      now += ms;
      queueMicrotask(callback);
      return () => undefined;
    },
    closed: new AbortController().signal,
  };
  return keptGet({ ...host, silence: host }, "key" as Key, { timeoutMs: 2_000 });
}

const overloads = (length: number) => Array.from({ length }, () => new OverloadedError());

test("a request retries on an overloaded node until its timeout", async () => {
  expect(await getAfter(overloads(3))).toEqual({ reached: true });
  await expect(getAfter(overloads(20))).rejects.toThrow(OverloadedError);
});

test("a request whose first attempt has started does not fail with an OverloadedError", async () => {
  const missed = Object.create(QuorumError.prototype) as QuorumError;
  await expect(getAfter([missed, ...overloads(20)])).rejects.toBe(missed);
});

test("an attempt that times out before it is sent is repeated while the call has time", async () => {
  expect(await getAfter([new TimedOutError("an earlier write of the key")])).toEqual({ reached: true });
});
