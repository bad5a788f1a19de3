/**
 * Tells whether a reaction has handled a key's current state. The answer is in an ordinary replicated key, the receipt,
 * so that all servers share it and backups include it.
 *
 * A receipt's key is `$reactions/NAME/` and a hash of the key. It is written with the change's id as its operation id.
 * Its value is that id and a digest of the key's values; for a deleted key it is a tombstone, which is forgotten too.
 */

import { createHash } from "node:crypto";
import { type View, isKeeper, presentMembers } from "../../core/dynamo/membership/membership.ts";
import { soleServerQuorum } from "../../core/dynamo/membership/sole-server.ts";
import type { Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Sibling } from "../../core/dynamo/replica/dvvset.ts";
import type { StoreHost } from "../../client/store/parts.ts";
import { RECEIPTS } from "../../client/values/reaction-receipts.ts";

export interface KeyState {
  readonly id: string;
  readonly versions: readonly Sibling[];
  /** The nodes whose copies were read. */
  readonly sources: readonly NodeId[];
  /** "restored": an archive has brought back both the key and its receipt, under new operation ids. */
  readonly receipt: "none" | "outdated" | "restored" | "current";
  /** `isGone` says that readers see no value, although one may be stored that has expired or is hidden. */
  confirm(isGone: boolean): Promise<unknown>;
}

export const hashOf = (data: string | Uint8Array): string =>
  createHash("sha256").update(data).digest("hex").slice(0, 32);

/** An only server does not wait for member tabs, which may all be closed. */
const quorumIn = (view: View | undefined): number | undefined =>
  view !== undefined && presentMembers(view).filter(isKeeper).length === 1 ? 1 : soleServerQuorum(view);

export async function stateOf(host: StoreHost, name: string, key: Key): Promise<KeyState> {
  const [driver, receiptKey] = [host.driver(), `${RECEIPTS}${name}/${hashOf(key)}` as Key];
  const r = quorumIn(driver.view);
  // The key is read second, so that its state is not older than the receipt.
  const { set: receipts } = await driver.get(receiptKey, { r });
  const { set, report } = await driver.get(key, { r });
  const values = set.siblings.flatMap(({ value }) => (value === null ? [] : hashOf(value)));
  const digest = hashOf(values.sort().join());
  // A guest chooses its operation ids, and could use one again for another value.
  const id = hashOf(JSON.stringify([name, key, digest, set.siblings.map(({ operation }) => operation).sort()]));
  const all = (holds: (operation: string, text: string) => boolean): boolean =>
    receipts.siblings.length > 0 &&
    receipts.siblings.every(({ operation, value }) => holds(operation, Buffer.from(value ?? []).toString()));
  const hasReceipt = receipts.siblings.some(({ value }) => value !== null);
  const isCurrent = all((operation) => operation === id) || (set.siblings.length === 0 && !hasReceipt);
  const isRestored = all((operation, text) => !text.startsWith(operation) && text.endsWith(digest));
  return {
    id,
    versions: set.siblings,
    sources: report.answered,
    receipt: isCurrent ? "current" : isRestored ? "restored" : hasReceipt ? "outdated" : "none",
    confirm(isGone) {
      const value = isGone || values.length === 0 ? null : new TextEncoder().encode(`${id} ${digest}`);
      const terms = { at: Math.round(host.wall()), w: quorumIn(driver.view), dw: 1, policy: "siblings" } as const;
      const write = { value, context: receipts.clock, operation: id as OperationId, ...terms };
      return driver.put(receiptKey, write, undefined, undefined);
    },
  };
}
