/**
 * `Bucket.watch`: reads a key whenever the members report a change. It falls back to polling only while the members
 * cannot report changes, or while its reads fail or return stale data.
 */

import type { BucketGetResult } from "../../api.ts";
import {
  NotReadyError,
  OverloadedError,
  QuorumError,
  SchemaError,
  StorageError,
  TabringError,
} from "../../../base/errors.ts";
import type { RequestOptions } from "../call-options.ts";
import { descends } from "../../../core/dynamo/replica/dvvset.ts";
import { MILLIS_MAX } from "../../../host/driver/arguments.ts";
import { reportAside, warnAside } from "../../values/live.ts";
import type { BucketHost } from "./bucket-host.ts";
import { pause } from "../../offline/kept-requests.ts";
import type { KeyForms } from "./key-forms.ts";
import { hasGuestValue } from "./versions.ts";
import type { Version } from "../../values/version-order.ts";

const PASSING_ERRORS = [QuorumError, NotReadyError, OverloadedError, StorageError];

/** Receives the versions that a read has found, before they are decoded. */
export type OnFound = (versions: readonly Version[]) => void;

export async function* watchKey<Value>(
  host: BucketHost,
  forms: KeyForms,
  { intervalMs = 1_000, signal }: RequestOptions,
  get: (onFound: OnFound) => Promise<BucketGetResult<Value>>,
): AsyncGenerator<BucketGetResult<Value>> {
  const isOver = () => signal?.aborted === true || host.closed.aborted;
  let changed = new AbortController();
  const key = host.followed.watchKey(forms, () => changed.abort());
  const stop = (): void => {
    key.stop();
    changed.abort();
    signal?.removeEventListener("abort", stop);
  };
  signal?.addEventListener("abort", stop);
  let yielded: string | undefined;
  let reported = "";
  try {
    while (!isOver()) {
      changed = new AbortController();
      const refusal = key.refusal();
      if (refusal !== undefined) throw refusal;
      let isByGuest = false;
      const got = await get((versions) => (isByGuest = hasGuestValue(versions))).catch((error: unknown) => {
        if (isOver() || PASSING_ERRORS.some((kind) => error instanceof kind)) return undefined;
        const isInvalid = error instanceof SchemaError;
        if (error instanceof TabringError && !isInvalid) throw error;
        // The codec, the schema or the reconciler threw. Keep watching, because the next write may fix the value.
        if (String(error) === reported) return undefined;
        if (isByGuest || isInvalid) warnAside(forms.fresh, error);
        else reportAside(error);
        reported = String(error);
        return undefined;
      });
      if (isOver()) return;
      const isCurrent = got !== undefined && key.state() === "live" && descends(got.clock, key.shown()?.clock ?? []);
      const state = got?.siblings.map(({ operation, value }) => `${operation} ${value === null}`).join();
      if (got !== undefined && state !== yielded) yield got;
      yielded = state ?? yielded;
      await pause(host, isCurrent ? MILLIS_MAX : intervalMs, changed.signal);
    }
  } finally {
    stop();
  }
}
