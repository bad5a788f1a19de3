/** Before `forgetCluster` deletes the outbox, a light client delivers its entries if any member is reachable. */

import type { Store } from "../../api.ts";
import { DeviceDatabase } from "../../host/browser/device-database.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { pause } from "../offline/kept-requests.ts";
import { extensionHost } from "../store/extension-host.ts";
import { LINK, isLinkRow } from "../offline/link-disk.ts";
import { ROW, type SavedRow } from "../offline/outbox-row.ts";

/** The limits on silence for reaching a member (REACH_MS) and for delivering the outbox (DELIVERY_MS). */
const REACH_MS = 5_000;
const DELIVERY_MS = 10_000;
const POLL_MS = 100;

/**
 * Resolves with true if no write remains that exists only in the outbox. Without `openLight`, nothing is sent. Never
 * rejects, because the user has asked for the data to be deleted and a failure here must not prevent that.
 */
export async function deliverOutbox(
  cluster: string,
  openLight: (() => Promise<Store>) | undefined,
  person?: string,
): Promise<boolean> {
  const disk = new DeviceDatabase(cluster, person);
  const rows = async () => [...(await disk.read(ROW)), ...(await disk.read(LINK)).filter(([name]) => isLinkRow(name))];
  const writes = async () => ((await rows()) as [string, SavedRow][]).filter(([, row]) => row.write !== undefined);
  const undelivered = async () => (await writes()).filter(([, row]) => !row.isStored);
  const hasUnsent = async () => (await undelivered()).some(([, row]) => row.refusal === undefined);
  let store: Store | undefined;
  try {
    // Resend stored entries too: the node that stored them may belong to this browser, and is about to be deleted.
    const unsent = (await writes()).map(([name, row]) => [name, { ...row, isStored: false }] as const);
    if (unsent.length === 0 || openLight === undefined) return unsent.length === 0;
    await disk.write(unsent, false);
    store = await openLight();
    const silence = extensionHost(store, "forgetCluster").silence();
    const startedAt = silence.now();
    const hasTime = ({ status }: Store) => silence.now() - startedAt < (status.reachable > 0 ? DELIVERY_MS : REACH_MS);
    while (hasTime(store) && (await hasUnsent())) await pause(pageClock, POLL_MS);
    return (await undelivered()).length === 0;
  } catch {
    // The entries will be deleted undelivered, as when no member is reachable.
    return false;
  } finally {
    await store?.close();
    disk.close();
  }
}
