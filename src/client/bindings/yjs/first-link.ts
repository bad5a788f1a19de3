/**
 * Lets the first load of a document wait for a slow link. Applications give a new document its initial content once it
 * has loaded empty, so a false "empty" makes every device show that content twice. A list waits five seconds for a
 * link. A load waits longer, but only while there is a sign that a link is coming, because an offline device must work
 * too.
 */

import type { Store } from "../../api.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { pause } from "../../offline/kept-requests.ts";
import type { ExtensionHost } from "../../store/extension-host.ts";
import { fastForward } from "../../store/fast-forward.ts";

/** Counted from the store's opening, or from the last link that it has gained or lost. */
const PATIENCE_MS: Millis = 30_000;
const AGAIN_MS: Millis = 250;

interface Load {
  /** Whether the last read was incomplete, and has found no content or only a part that cannot be shown. */
  readonly lacksContent: () => boolean;
  readonly read: () => Promise<unknown>;
  readonly until: AbortSignal | undefined;
}

export async function awaitFirstLink(store: Store, host: ExtensionHost, load: Load): Promise<void> {
  const { contact } = host.files().device;
  const { lacksContent, read, until } = load;
  if (!lacksContent()) return;
  // A device that has all its links, and has joined the ring, gains nothing from waiting for a closed tab.
  const hasLinks = () =>
    contact.isLinked && contact.links.facts?.lacksLinks !== true && store.status.state !== "joining";
  if (hasLinks()) return;
  while (contact.links.expectsOthers && host.now() < contact.changedAt + PATIENCE_MS && lacksContent()) {
    await fastForward(store, pause(host, AGAIN_MS, until ?? host.over));
    // While a closed member is awaited, no read is complete, however many links there are.
    const isLast = hasLinks() && contact.doubt.exists && contact.doubt.waitMs === 0;
    await read();
    if (isLast) return;
  }
}
