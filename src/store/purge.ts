/**
 * `Store.purge`: asks the keeping servers to forget now, and follows the horizon in the view. A full server has room to
 * mark only some of its records in one round, so the call asks again while that frees something. A lazy chunk.
 */

import { NotReadyError, StorageError } from "../base/errors.ts";
import { floorOf, horizonOf } from "../core/forgetting/horizon.ts";
import { forgetAfterMsOf, purgeOf, unpurgedOf } from "../core/forgetting/settings.ts";
import type { Millis, NodeId } from "../core/protocol/identifiers.ts";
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
  let futileRounds = 0;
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
      if (left === undefined) return;
      const fewest = fewestLeft.get(left.server) ?? Infinity;
      futileRounds = left.count < fewest ? 0 : futileRounds + 1;
      if (futileRounds >= FUTILE_ROUNDS_MAX) throw noRoom(left.server, left.count);
      fewestLeft.set(left.server, Math.min(fewest, left.count));
      since = horizonOf(view)!.begun;
    }
    if (clock.now() >= endsAt)
      throw unfinished(timeoutMs, since !== undefined && purgeOf(view) >= since, fewestLeft.size > 0);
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

function unfinished(timeoutMs: Millis, hasBegun: boolean, isFull: boolean): Error {
  const advice = isFull
    ? "A server is full, and frees its space in rounds. Purge again to continue."
    : hasBegun
      ? "It goes on by itself. It waits for every server that keeps data, and for members of an older release; " +
        "the servers' output names them."
      : "No member has confirmed the request. Retry when a server is reachable.";
  return new NotReadyError(`The purge has not finished after ${timeoutMs} ms. Nothing was lost. ${advice}`);
}
