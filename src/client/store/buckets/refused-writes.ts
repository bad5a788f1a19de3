/** `Store.refusedWrites`: presents the outbox's refused entries to the application, which retries or discards them. */

import type { RefusedWrite } from "../../api.ts";
import { AccessError, WriteTooOldError } from "../../../base/errors.ts";
import { withoutDeadline } from "../../../core/dynamo/replica/deadline.ts";
import { sealOf } from "./bucket-seal.ts";
import { decoding } from "./decoding.ts";
import { bucketOptions } from "../call-options.ts";
import { json } from "../json.ts";
import type { LiveSource } from "../../values/live.ts";
import type { StoreHost } from "../parts.ts";
import type { Device } from "../../offline/device.ts";
import type { GuestOutbox } from "./guest-outbox.ts";
import { type Row, UNSENT, withNewDot } from "../../offline/outbox-row.ts";

export function showRefusedWrites(
  store: StoreHost,
  device: Device,
  guest: () => GuestOutbox | undefined,
  list: LiveSource<readonly RefusedWrite[]>,
): void {
  const writes = new WeakMap<Row, RefusedWrite>();
  const writeOf = (row: Row) => writes.get(row) ?? writes.set(row, refusedWrite(store, device, guest(), row)).get(row)!;
  let before: readonly Row[] = [];
  const show = (): void => {
    const chains = guest()?.refusedChains;
    const isListed = (row: Row) => chains?.has(row) !== false && store.guest()?.mayShow(row) !== false;
    const rows = [...device.outbox.refused].filter(isListed);
    if (rows.length === before.length && rows.every((row, i) => row === before[i])) return;
    before = rows;
    list.set(rows.map(writeOf).sort((a, b) => a.at - b.at));
  };
  device.watch(() => list.refresh(show));
}

function refusedWrite(store: StoreHost, device: Device, guest: GuestOutbox | undefined, row: Row): RefusedWrite {
  const { outbox } = device;
  const { key, write, refusal } = row;
  const at = row.madeAt ?? row.at;
  const bytes = write!.value && withoutDeadline(write!.value);
  const isTooOld = refusal!.reason === "too-old";
  const withSteps = () => guest?.refusedChains.get(row) ?? [row];
  return {
    key,
    value: bytes === null ? undefined : parsed(bytes),
    deleted: bytes === null,
    at,
    error: isTooOld ? new WriteTooOldError(key) : new AccessError(refusal!.message, refusal!),
    async decode(given) {
      const options = bucketOptions(given);
      if (bytes === null) return undefined;
      const seal = sealOf(store.parts().cluster, options);
      await seal?.load();
      return decoding(key, () => options.codec.decode(seal?.cipher!.open(key, bytes) ?? new Uint8Array(bytes)));
    },
    async retry() {
      store.assertOpen();
      if (!outbox.refused.has(row)) return;
      const error = guest?.refusalOf({ ...row, origin: guest.origin });
      if (error !== undefined) throw error;
      // The chunks of a file that was deleted are gone too.
      if (isTooOld && row.file !== undefined) await device.files.setProgress({ ...row.file, key }, undefined);
      const origin = guest && { origin: guest.origin };
      const queue = (each: Row) =>
        outbox.queue({ ...each, state: "queued", refusal: undefined, since: UNSENT, ...origin }, false);
      // Another tab may be sending a returning write right now, and other devices know it by its dot.
      await Promise.all((guest?.followsRestore(row) ? withSteps() : [withNewDot(row)]).map(queue));
    },
    async discard() {
      store.assertOpen();
      if (outbox.refused.has(row)) outbox.together(() => withSteps().forEach((each) => outbox.remove(each)));
      await device.flush();
    },
  };
}

function parsed(bytes: Uint8Array): unknown {
  try {
    return json().decode(bytes);
  } catch {
    return undefined;
  }
}
