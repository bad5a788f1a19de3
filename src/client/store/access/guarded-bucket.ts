/** Wraps the calls of a guest's bucket for the times at which a write cannot go to the device first. */

import { exactJson } from "../json.ts";
import type { LoginDoubt, Limits } from "./login-doubt.ts";

/** The position of the options among the arguments of each call. */
const WRITES = { put: 2, create: 2, update: 2, delete: 1, putMany: 1, deleteMany: 1, clear: 0 };
const READS = { get: 1, getMany: 1, list: 0 };
const PUT_CHANGES = Symbol.for("tabring.put-changes");

type Call = (...given: unknown[]) => Promise<unknown>;

export interface BucketGuard {
  readonly doubt: LoginDoubt | undefined;
  /** Counts a write in `unspread` until the result is called. Undefined if the outbox will count it. */
  countIfUnsaved(): (() => void) | undefined;
}

/**
 * While the login is in doubt, writes are held back, and reads wait for the held writes. Before a guest's first
 * admission, live values show a write that no outbox has, so its call is counted instead.
 */
export function guardedBucket<Bucket extends object>(bucket: Bucket, isJson: boolean, guard: BucketGuard): Bucket {
  const [calls, { doubt }] = [bucket as Record<string | symbol, Call>, guard];
  const guarded = { ...calls };
  const wrap = (name: string | symbol, optionsAt: number, isWrite: boolean): void => {
    const start: Call = (...given) => {
      const uncount = isWrite ? guard.countIfUnsaved() : undefined;
      return uncount ? calls[name]!(...given).finally(uncount) : calls[name]!(...given);
    };
    guarded[name] = (...given) => {
      if (doubt?.isHolding !== true) return start(...given);
      const before = Array.from({ length: optionsAt }, (_, at) => (isJson ? copyOf(given[at]) : given[at]));
      const limits = given[optionsAt] as Limits | undefined;
      // `clear` tells omitted options from undefined ones.
      const options = (left: Limits | undefined) => (given.length > optionsAt ? [left] : []);
      return doubt[isWrite ? "hold" : "afterHeld"](limits, (left) => start(...before, ...options(left)));
    };
  };
  for (const [name, optionsAt] of Object.entries(WRITES)) wrap(name, optionsAt, true);
  for (const [name, optionsAt] of Object.entries(READS)) wrap(name, optionsAt, false);
  wrap(PUT_CHANGES, 1, true);
  return guarded as Bucket;
}

/** The caller may modify a value while its write is held. Whatever JSON cannot copy is left to the call. */
function copyOf(given: unknown): unknown {
  try {
    return exactJson().decode(exactJson().encode(given));
  } catch {
    return given;
  }
}
