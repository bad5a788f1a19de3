/**
 * Serves archives and point-in-time reads by reading pages of a partition from this node's disk and sending them to the
 * requester. Its only state is the set of pages being read.
 *
 * Only a node that serves reads for the partition sends records. Every member sends hints and history, because it may
 * have the only copy. If a record cannot be read, the whole page is refused; corrupt records are omitted and counted.
 * Records whose digest the requester already has are not sent, so each additional replica costs only one digest per
 * record.
 *
 * Limits: PAGES_MAX concurrent pages, beyond which requests are refused; RECORDS_PER_PAGE_MAX records and
 * `transferPageBytesMax` per page.
 */

import {
  keyOfRecord,
  parseHintAddress,
  parseHistoryAddress,
  partitionRange,
  rangeFrom,
} from "../../dynamo/ring/address.ts";
import type { DiskOwner } from "../../dynamo/protocol/disk-owner.ts";
import type { ScannedRecord } from "../../dynamo/protocol/effect.ts";
import type { Epoch, Key, Millis, NodeId, Partition, Ticket } from "../../dynamo/protocol/identifiers.ts";
import { memberOf } from "../../dynamo/membership/membership.ts";
import { type Digest, recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import type { ArchivePage, ArchiveRequest, ArchiveStore } from "../../dynamo/protocol/message.ts";
import { type Environment, scan } from "../../dynamo/protocol/environment.ts";
import { fitted } from "../../dynamo/replica/oversized.ts";
import type { HistoryLedger } from "../../dynamo/replica/history-ledger.ts";

const PAGES_MAX = 64;
const RECORDS_PER_PAGE_MAX = 256;

export interface PartitionReadServerActions {
  /** Whether this node serves reads of the partition. */
  answersFor(partition: Partition): boolean;
  /** Whether this node may have acknowledged records that the quorum members lack; see `interim-copies.ts`. */
  hasRecordsOutsideQuorum(partition: Partition): boolean;
  /** False if this node knows that its disk has no hint. */
  mayHaveHints(): boolean;
  /** Whether the peer is a light client. It has proved that it knows the secret, so it may read everything. */
  isLight(peer: NodeId): boolean;
  /** `epoch` is the requester's epoch at the time of its request. The requester may be this node. */
  reply(to: NodeId, page: ArchivePage, epoch: Epoch): void;
}

interface Page {
  readonly to: NodeId;
  readonly epoch: Epoch;
  readonly asked: ArchiveRequest;
}

export class PartitionReadServer implements DiskOwner {
  readonly #env: Environment;
  readonly #history: Pick<HistoryLedger, "coveredFrom"> | undefined;
  readonly #node: PartitionReadServerActions;
  readonly #pages = new Map<Ticket, Page>();

  constructor(
    env: Environment,
    history: Pick<HistoryLedger, "coveredFrom"> | undefined,
    actions: PartitionReadServerActions,
  ) {
    this.#env = env;
    this.#history = history;
    this.#node = actions;
  }

  get size(): number {
    return this.#pages.size;
  }

  get memory(): unknown {
    return this.#pages;
  }

  /** `readsCopies` means that the requester goes on to read all of this node's records. */
  onRequest(from: NodeId, asked: ArchiveRequest, readsCopies = false): void {
    const { ring } = this.#env;
    const page: Page = { to: from, epoch: this.#env.epochOf(from), asked };
    const partitions = ring?.view.claims.length ?? 0;
    const willing =
      ring !== undefined &&
      (memberOf(ring.view, from) !== undefined || this.#node.isLight(from)) &&
      asked.partition < partitions &&
      (asked.store !== "records" || this.#node.answersFor(asked.partition)) &&
      // Every member is asked for hints first, so the refusal makes the requester wait, or count this node as unread.
      (asked.store !== "hints" || readsCopies || !this.#node.hasRecordsOutsideQuorum(asked.partition)) &&
      this.#pages.size < PAGES_MAX;
    if (!willing) {
      this.#refuse(page);
      return;
    }
    // An export asks every member for the hints of every partition, and most members have none.
    if (asked.store === "hints" && !this.#node.mayHaveHints()) {
      this.#reply(page, { outcome: "page", records: [], damaged: 0, next: undefined });
      return;
    }
    const { after, before } = rangeFrom(asked.after, partitionRange(asked.partition, partitions));
    // Convert the inclusive bound `through` to an exclusive one.
    const end = asked.through === undefined ? before : `${asked.through}\u0000`;
    const range = { after, before: end < before ? end : before };
    const store = asked.store === "copies" ? "records" : asked.store;
    const bytesMax = Math.min(asked.bytesMax, this.#env.config.transferPageBytesMax);
    this.#pages.set(scan(this.#env, this, store, range, RECORDS_PER_PAGE_MAX, bytesMax), page);
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const page = this.#pages.get(ticket);
    if (page === undefined) return;
    this.#pages.delete(ticket);
    const { asked } = page;
    // This node may have stopped serving reads during the scan.
    const answers = asked.store !== "records" || this.#node.answersFor(asked.partition);
    if (!answers || entries.some(({ record }) => record === "failed")) {
      this.#refuse(page);
      return;
    }
    const known = new Map<Key, Digest>(asked.known.map(({ key, digest }) => [key, digest]));
    const wanted = entries.filter(({ address }) => keyAt(asked.store, address).startsWith(asked.prefix));
    const records = wanted.flatMap(({ address, record }) => {
      if (typeof record === "string") return [];
      const key = keyAt(asked.store, address);
      if (asked.store === "history" && !mayHaveStood(address, record.set.siblings, asked.moment)) return [];
      return known.get(key) === recordDigest(key, record.set) ? [] : [{ key, set: record.set }];
    });
    const damaged = wanted.filter(({ record }) => record === "damaged").length;
    this.#reply(page, { outcome: "page", records, damaged, next: done ? undefined : entries.at(-1)?.address });
  }

  onFailed(ticket: Ticket): void {
    const page = this.#pages.get(ticket);
    if (page === undefined) return;
    this.#pages.delete(ticket);
    this.#refuse(page);
  }

  #refuse(page: Page): void {
    this.#reply(page, { outcome: "refused", records: [], damaged: 0, next: undefined });
  }

  #reply({ to, epoch, asked }: Page, found: Pick<ArchivePage, "outcome" | "records" | "damaged" | "next">): void {
    const { ring } = this.#env;
    const digest = ring?.digest ?? 0;
    const sameRing = ring === undefined || digest === asked.ring || asked.partition >= ring.view.claims.length;
    const counted = sameRing ? [] : ring.preferenceList(asked.partition).counted;
    // The requester may not know which buckets keep history, and would take a lack of history for a lack of values.
    const covered = this.#history?.coveredFrom(asked.prefix) ?? Number.MAX_SAFE_INTEGER;
    const coveredFrom = asked.store === "history" ? covered : 0;
    const { request } = asked;
    const page = { kind: "archive-page", request, ring: digest, ...found, counted, coveredFrom } as const;
    // A chunk of an archive holds no more than a message, so this node's own export is limited too.
    this.#node.reply(to, to === this.#env.self ? fitted(this.#env, page)! : page, epoch);
  }
}

function keyAt(store: ArchiveStore, address: string): Key {
  if (store === "records" || store === "copies") return keyOfRecord(address);
  return store === "hints" ? parseHintAddress(address).key : parseHistoryAddress(address).key;
}

/** True if the record was replaced after `moment` and contains no version written later. */
function mayHaveStood(address: string, siblings: readonly { readonly at: Millis }[], moment: Millis): boolean {
  return parseHistoryAddress(address).until > moment && siblings.every(({ at }) => at <= moment);
}
