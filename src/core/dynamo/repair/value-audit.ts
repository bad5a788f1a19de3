/**
 * Finds forks (`replica/forks.ts`) that no read meets. Digests do not cover values, so Merkle trees cannot show them,
 * and changing the digests would invalidate the stored sums of every tree.
 * Instead, the records with a guest's version that the scrub has read are compared with the other holders' by a
 * salted hash, and those that differ are fetched and merged.
 *
 * A leaf is compared with a peer again only after those records have changed, so an idle cluster becomes quiet.
 *
 * Limits: one page of the scrub in flight for each peer, and COMPARED_MAX remembered comparisons.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import { toHex, utf8Encode } from "../../../base/bytes.ts";
import { md5Of } from "../../../base/md5.ts";
import { holds } from "../membership/membership.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Key, NodeId } from "../protocol/identifiers.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import { contentHash, mayBeForked } from "../replica/forks.ts";
import { keyOfRecord } from "../ring/address.ts";
import { listedRecords } from "./leaf-check.ts";
import { type Digest, type Leaf, addDigests, partitionOfLeaf } from "./merkle-forest.ts";
import type { TreeExchange } from "./tree-exchange.ts";

const COMPARED_MAX = 65_536;

export type ScannedLeaf = readonly [Leaf, readonly ScannedRecord[]];

export class ValueAudit {
  readonly #env: Environment;
  readonly #exchange: Pick<TreeExchange, "startWith">;
  /** By peer and leaf: the sum of the digests of the records that were compared. */
  readonly #compared = new LatestMap<string, Digest>(COMPARED_MAX);
  readonly #running = new Map<NodeId, readonly { readonly leaf: Leaf; readonly sum: Digest }[]>();

  constructor(env: Environment, exchange: Pick<TreeExchange, "startWith">) {
    this.#env = env;
    this.#exchange = exchange;
  }

  get memory(): unknown {
    return [this.#compared, this.#running];
  }

  /** The scrub has read all records of these leaves. */
  onScanned(scanned: readonly ScannedLeaf[]): void {
    const { ring, self, now } = this.#env;
    const sets = new Map<Key, DvvSet>();
    const leaves = scanned.flatMap(([leaf, entries]) => {
      const records = listedRecords(
        entries.filter(({ record }) => typeof record !== "string" && mayBeForked(record.set)),
      )!;
      for (const { address, record } of entries)
        if (typeof record !== "string" && mayBeForked(record.set)) sets.set(keyOfRecord(address), record.set);
      const sum = records.reduce((total, { digest }) => addDigests(total, digest), 0);
      return records.length === 0 ? [] : [{ leaf, sum, keys: records.map(({ key }) => key) }];
    });
    const members = leaves.length === 0 ? [] : (ring?.view.members ?? []);
    const own = members.find(({ node }) => node === self);
    const hashes = new Map<Key, string>();
    for (const member of members) {
      const { node } = member;
      if (own === undefined || node === self || this.#running.has(node) || !this.#env.reachable(node)) continue;
      const due = leaves.filter(
        ({ leaf, sum }) =>
          [own, member].every((each) => holds(each, partitionOfLeaf(leaf))) &&
          this.#compared.get(`${node} ${leaf}`) !== sum,
      );
      if (due.length === 0) continue;
      this.#running.set(node, due);
      const keys = due.flatMap((each) => each.keys);
      // No guest knows at which moment of this node's clock the scrub will pass its record.
      const salt = toHex(md5Of(utf8Encode(`${self} ${now}`)));
      for (const key of keys) if (!hashes.has(key)) hashes.set(key, contentHash(sets.get(key)!, salt));
      if (!this.#exchange.startWith(node, keys, { kind: "values" }, { salt, hashes })) this.#running.delete(node);
    }
  }

  onExchanged(peer: NodeId, isSettled: boolean): void {
    if (isSettled)
      for (const { leaf, sum } of this.#running.get(peer) ?? []) this.#compared.set(`${peer} ${leaf}`, sum);
    this.#running.delete(peer);
  }
}
