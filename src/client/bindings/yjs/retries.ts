/** How the provider's background work treats errors. */

import { AccessError, IncompleteListError, TabringError } from "../../../base/errors.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { isAbsence, pause } from "../../offline/kept-requests.ts";
import type { ExtensionHost } from "../../store/extension-host.ts";
import { reportAside } from "../../values/live.ts";

const RETRY_MS: Millis = 1_000;

/**
 * Retries a request while no node accepts it: a light client is offline, the page is away, or the disk is full.
 * `onStuck` gets the first error that going online would not cure.
 */
export async function retry<Result>(
  host: ExtensionHost,
  request: () => Promise<Result>,
  onStuck: (error: TabringError) => void,
  until = host.over,
): Promise<Result> {
  let isReported = false;
  for (;;)
    try {
      return await request();
    } catch (error) {
      if (until.aborted || error instanceof AccessError || !(error instanceof TabringError)) throw error;
      if (!isReported && !isAbsence(error) && !(error instanceof IncompleteListError)) {
        isReported = true;
        onStuck(error);
      }
      await pause(host, RETRY_MS, until);
    }
}

/** Ignores Tabring's errors: background work fails when nodes are down or the store closes, and is redone later. */
export function reportUnexpected(error: unknown): void {
  if (!(error instanceof TabringError)) reportAside(error);
}
