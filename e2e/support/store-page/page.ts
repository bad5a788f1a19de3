/**
 * A page that opens a store from an invite link and does nothing else. Most cluster tests use it instead of the shop,
 * because the shop reads its cart continually, and data transfer to new members yields to those reads.
 */

import { parseInvite } from "../../../app/shared/invite.ts";
import { storeOptionsOf } from "../../../app/shared/server.ts";
import { rowsOf } from "../../../src/host/browser/indexeddb-storage.ts";
import { type Entry, decodeRow } from "../../../src/host/driver/journal-row.ts";
import { JOURNAL_LIMITS } from "../../../src/host/driver/journal.ts";
import { forgetCluster, openStore } from "../../../src/index.ts";
import { skipChecks } from "./unchecked.ts";

declare global {
  interface Window {
    /** For tests that read the databases directly, or that need checkpoints sooner. */
    journal?: { readonly entriesOf: typeof entriesOf; readonly limits: typeof JOURNAL_LIMITS };
    forgetCluster?: typeof forgetCluster;
  }
}
const entriesOf = (keys: readonly number[], pieces: readonly Uint8Array[]): Entry[] =>
  rowsOf(keys, pieces).flatMap(([number, head]) => decodeRow(number, head).entries);
window.journal = { entriesOf, limits: JOURNAL_LIMITS };
window.forgetCluster = forgetCluster;

const invite = parseInvite(location.href);
if (invite === undefined) throw new Error(`Not an invite link: ${location.href}`);
if (location.search === "?unchecked") skipChecks();
const { light = invite.grant !== undefined } = invite;
const place = invite.sameBrowser === true ? { found: true } : {};
// A tab in its own zone simulates a separate device.
const zone = location.search === "?own-zone" ? { zone: crypto.randomUUID() } : {};
window.tabring = { store: await openStore({ ...storeOptionsOf(invite), light, cache: true, ...place, ...zone }) };
