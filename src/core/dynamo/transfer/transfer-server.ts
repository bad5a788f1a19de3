/**
 * The source side of a transfer: a holder reads pages of a partition for a new owner. States of a page, in order:
 * waiting (for a slice of background work), reading (from disk).
 *
 * The source refuses unless it holds the partition and sees the requester among the owners. From then on, every write
 * that passes through this node also goes to the requester, so no write is lost after a page has been read. If a record
 * cannot be read, the whole page is refused. Corrupt records are omitted, since other holders have them.
 *
 * Limits: PAGES_MAX pages, waiting or being read. Further requests are refused, and the requester retries.
 */

import { keyOfRecord, partitionRange, rangeFrom } from "../ring/address.ts";
import type { DiskOwner } from "../protocol/disk-owner.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { Epoch, Millis, NodeId, Partition, Ticket } from "../protocol/identifiers.ts";
import { holds, memberOf } from "../membership/membership.ts";
import { silentMs } from "../load/silence.ts";
import type { TransferPage, TransferRequest } from "../protocol/message.ts";
import { type Environment, scan } from "../protocol/environment.ts";

const PAGES_MAX = 64;
const RECORDS_PER_PAGE_MAX = 256;

interface Page {
  readonly to: NodeId;
  /** The requester's epoch at the time of its request. */
  readonly epoch: Epoch;
  readonly asked: TransferRequest;
  readonly askedAt: Millis;
}

export class TransferServer implements DiskOwner {
  readonly #env: Environment;
  readonly #pages = new Map<Ticket, Page>();
  /** Requests that wait for a slice. */
  #waiting: Page[] = [];

  constructor(env: Environment) {
    this.#env = env;
  }

  get size(): number {
    return this.#pages.size + this.#waiting.length;
  }

  /** True when a page of the partition is being read. */
  concerns(partition: Partition): boolean {
    return [...this.#pages.values()].some(({ asked }) => asked.partition === partition);
  }

  get memory(): unknown {
    return { pages: this.#pages, waiting: this.#waiting };
  }

  onRequest(from: NodeId, asked: TransferRequest): void {
    this.#begin({ to: from, epoch: this.#env.epochOf(from), asked, askedAt: this.#env.now });
  }

  /** Resumes queued requests. Expired ones are dropped, because their senders have moved on to another source. */
  onSlice(): void {
    const { config } = this.#env;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const page of waiting) {
      const isAwaited = silentMs(this.#env, page.to, page.askedAt) < config.transferTimeoutMs;
      if (page.epoch === this.#env.epochOf(page.to) && isAwaited) this.#begin(page);
    }
  }

  #begin(page: Page): void {
    const { ring, self, config } = this.#env;
    const { to, asked } = page;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    const partitions = ring?.view.claims.length ?? 0;
    const willing =
      ring !== undefined &&
      own !== undefined &&
      asked.partition < partitions &&
      holds(own, asked.partition) &&
      ring.owns(to, asked.partition) &&
      this.size < PAGES_MAX;
    if (!willing) {
      this.#reply(page, "refused", [], undefined);
      return;
    }
    if (!this.#env.mayWork("pages")) {
      this.#waiting.push(page);
      return;
    }
    const range = rangeFrom(asked.after, partitionRange(asked.partition, partitions));
    const bytesMax = Math.min(asked.bytesMax, config.transferPageBytesMax);
    this.#pages.set(scan(this.#env, this, "records", range, RECORDS_PER_PAGE_MAX, bytesMax), page);
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const page = this.#pages.get(ticket);
    if (page === undefined) return;
    this.#pages.delete(ticket);
    const records = entries.flatMap(({ address, record }) =>
      typeof record === "string" ? [] : [{ key: keyOfRecord(address), set: record.set }],
    );
    if (entries.some(({ record }) => record === "failed")) this.#reply(page, "refused", [], undefined);
    else this.#reply(page, "page", records, done ? undefined : entries.at(-1)?.address);
  }

  onFailed(ticket: Ticket): void {
    const page = this.#pages.get(ticket);
    if (page === undefined) return;
    this.#pages.delete(ticket);
    this.#reply(page, "refused", [], undefined);
  }

  #reply(
    { to, epoch, asked }: Page,
    outcome: TransferPage["outcome"],
    records: TransferPage["records"],
    next: string | undefined,
  ): void {
    const { request, partition } = asked;
    this.#env.send(to, { kind: "transfer-page", request, partition, outcome, records, next }, "background", epoch);
  }
}
