/**
 * `Store.purge`: asks the keeping servers to forget now, and follows the horizon in the view. A full server has room to
 * mark only some of its records in one round, so the call asks again while that frees something. A lazy chunk.
 *
 * It takes at least two rounds. A server wipes its files before it has compared its records with the other servers and
 * dropped its tombstones, so the first wipe can leave a value whose delete had not arrived, and leaves the keys.
 */

import { NotReadyError, StorageError } from "../../base/errors.ts";
import { floorOf, horizonOf } from "../../core/dynamo/horizon/horizon.ts";
import { forgetAfterMsOf, purgeOf, unpurgedOf } from "../../core/dynamo/horizon/settings.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { pause } from "../offline/kept-requests.ts";
import type { StoreHost } from "./parts.ts";

const POLL_MS: Millis = 250;
/** The servers read all their records once, which takes minutes for some gigabytes. */
const TIMEOUT_MS: Millis = 600_000;
/** A round may free its space only after it has tried to mark, so one round without progress proves nothing. */
const FUTILE_ROUNDS_MAX = 2;

export async function purge(host: StoreHost, timeoutMs = TIMEOUT_MS, signal?: AbortSignal): Promise<void> {
  const [{ clock }, driver] = [host.parts(), host.driver()];
  const endsAt = clock.now() + timeoutMs;
  let since: number | undefined;
  const fewestLeft = new Map<NodeId, number>();
  let [futileRounds, hasMarkedAll, hasRepeated] = [0, false, false];
  for (;;) {
    signal?.throwIfAborted();
    host.assertOpen();
    const { view } = driver;
    if (view !== undefined && forgetAfterMsOf(view) === Infinity)
      throw new NotReadyError(
        "This cluster does not forget deleted data, so it cannot be purged. Nothing was changed. " +
          "Start a server that keeps data with `forgetAfterMs` (--forget-after), such as 30d.",
      );
    since ??= horizonOf(view)?.begun;
    if (since !== undefined && floorOf(view) > since) {
      const left = purgeOf(view) >= since ? unpurgedOf(view) : undefined;
      if (left === undefined && hasMarkedAll) return;
      hasMarkedAll ||= (left?.count ?? 0) === 0;
      hasRepeated = true;
      if (left !== undefined) {
        const fewest = fewestLeft.get(left.server) ?? Infinity;
        futileRounds = left.count < fewest ? 0 : futileRounds + 1;
        if (futileRounds >= FUTILE_ROUNDS_MAX)
          throw left.count > 0 ? noRoom(left.server, left.count) : notWiped(left.server);
        fewestLeft.set(left.server, Math.min(fewest, left.count));
      }
      since = horizonOf(view)!.begun;
    }
    if (clock.now() >= endsAt)
      throw unfinished(
        timeoutMs,
        hasRepeated || (since !== undefined && purgeOf(view) >= since),
        !hasMarkedAll && fewestLeft.size > 0,
      );
    // A repetition asks for nothing new. It replaces a lost request, and makes a light client refresh its view.
    if (since !== undefined) driver.purge(since);
    await pause(clock, Math.min(POLL_MS, endsAt - clock.now()), signal);
  }
}

function noRoom(server: NodeId, count: number): Error {
  return new StorageError(
    `The purge has left the tombstones or clock entries of about ${count} keys on the server ${server}, whose disk ` +
      "has no room to mark them. Nothing was lost. Free disk space or raise --data-limit, and purge again.",
  );
}

function notWiped(server: NodeId): Error {
  return new StorageError(
    `The purge has forgotten the deleted keys, but deleted values may be left in the files of the server ${server}. ` +
      "Nothing was lost. Purge again once the tables are available, the disk has room, and no other program is " +
      "reading the database.",
  );
}

function unfinished(timeoutMs: Millis, hasBegun: boolean, isFull: boolean): Error {
  const advice = isFull
    ? "A server is full, and frees its space in rounds. Purge again to continue."
    : hasBegun
      ? "It goes on by itself. It waits for every server that keeps data; " +
        "the servers' output names them. Purge again to be sure that the bytes have left the disks."
      : "No member has confirmed the request. Retry when a server is reachable.";
  return new NotReadyError(`The purge has not finished after ${timeoutMs} ms. Nothing was lost. ${advice}`);
}
