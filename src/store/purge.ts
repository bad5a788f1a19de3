/** `Store.purge`: asks the keeping servers to forget now, and follows the horizon in the view. A lazy chunk. */

import { NotReadyError } from "../base/errors.ts";
import { floorOf, horizonOf } from "../core/forgetting/horizon.ts";
import { forgetAfterMsOf, purgeOf } from "../core/forgetting/settings.ts";
import type { Millis } from "../core/protocol/identifiers.ts";
import { pause } from "./buckets/kept-requests.ts";
import type { StoreHost } from "./parts.ts";

const POLL_MS: Millis = 250;
/** The servers read all their records once, which takes minutes for some gigabytes. */
const TIMEOUT_MS: Millis = 600_000;

export async function purge(host: StoreHost, timeoutMs = TIMEOUT_MS, signal?: AbortSignal): Promise<void> {
  const [{ clock }, driver] = [host.parts(), host.driver()];
  const endsAt = clock.now() + timeoutMs;
  let since: number | undefined;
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
    if (since !== undefined && floorOf(view) > since) return;
    if (clock.now() >= endsAt) throw unfinished(timeoutMs, since !== undefined && purgeOf(view) >= since);
    // A repetition asks for nothing new. It replaces a lost request, and makes a light client refresh its view.
    if (since !== undefined) driver.purge(since);
    await pause(clock, Math.min(POLL_MS, endsAt - clock.now()), signal);
  }
}

function unfinished(timeoutMs: Millis, hasBegun: boolean): Error {
  const advice = hasBegun
    ? "It goes on by itself. It waits for every server that keeps data, and for members of an older release; " +
      "the servers' output names them."
    : "No member has confirmed the request. Retry when a server is reachable.";
  return new NotReadyError(`The purge has not finished after ${timeoutMs} ms. Nothing was lost. ${advice}`);
}
