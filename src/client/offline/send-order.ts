/**
 * Keys are normally sent independently. But if the check of one bucket reads another, a write to either waits for the
 * device's earlier writes to the other. The check then sees what the user saw: a comment finds its new issue, and
 * arrives before that issue is closed. After a server has restarted, the earlier writes include those that it has lost.
 */

import { composed } from "../../base/spellings.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Device } from "./device.ts";
import { type Row, isStored } from "./outbox-row.ts";
import type { RequestHost } from "./request-host.ts";

/** An entry can stop being awaited without a change of the outbox, for example when it is set aside. */
const REVIEW_MS: Millis = 1_000;

export class SendOrder {
  /** Called with the keys that wait no longer. */
  onFree: (keys: readonly Key[]) => void = () => undefined;
  readonly #host: RequestHost;
  readonly #device: Device;
  readonly #isAwaited: (row: Row) => boolean;
  readonly #buckets = new WeakMap<Row, string>();
  readonly #waiting = new Set<Row>();
  /** The `order` of each bucket's first awaited entry, until the outbox changes. */
  #firsts: Map<string, number> | undefined;
  #cancelReview: (() => void) | undefined;

  constructor(host: RequestHost, device: Device, isAwaited: (row: Row) => boolean) {
    this.#host = host;
    this.#device = device;
    this.#isAwaited = isAwaited;
    device.watch(() => this.invalidate());
    host.closed.addEventListener("abort", () => this.#cancelReview?.());
  }

  /** If so, `onFree` is called when that ends. */
  mustWait(row: Row): boolean {
    if (!this.#isBehind(row)) return false;
    this.#waiting.add(row);
    if (this.#cancelReview === undefined) this.#reviewLater();
    return true;
  }

  /** Whether the entry's check may have missed an earlier write that is stuck. Its refusal is then not final. */
  hasOvertaken(row: Row): boolean {
    const { outbox } = this.#device;
    const reads = this.#host.guest()?.outbox.checkReads?.find(({ name }) => name === this.#bucketOf(row))?.reads;
    const isMissed = (old: Row) => old.order < row.order && !isStored(old) && reads!.includes(this.#bucketOf(old));
    return (
      reads !== undefined && [...outbox.keys()].some((key) => key !== row.key && outbox.rowsOf(key).some(isMissed))
    );
  }

  invalidate(): void {
    if (this.#firsts !== undefined && this.#waiting.size > 0) void Promise.resolve().then(() => this.#review());
    this.#firsts = undefined;
  }

  #reviewLater(): void {
    if (this.#host.closed.aborted) return;
    this.#cancelReview = this.#host.after(REVIEW_MS, () => {
      this.#cancelReview = this.#firsts = undefined;
      this.#review();
    });
  }

  #review(): void {
    const free = [...this.#waiting].filter((row) => !this.mustWait(row));
    for (const row of free) this.#waiting.delete(row);
    this.onFree(free.map(({ key }) => key));
  }

  #isBehind(row: Row): boolean {
    const checkReads = this.#host.guest()?.outbox.checkReads;
    if (checkReads === undefined || this.#device.contact.isCutOff) return false;
    const own = this.#bucketOf(row);
    const { isSearching } = this.#device.receipts;
    const hasEarlier = (bucket: string) =>
      isSearching || ((this.#firsts ??= this.#findFirsts()).get(bucket) ?? Infinity) < row.order;
    return checkReads.some(({ name, reads }) =>
      name === own ? reads.some(hasEarlier) : reads.includes(own) && hasEarlier(name),
    );
  }

  #findFirsts(): Map<string, number> {
    const { outbox } = this.#device;
    const firsts = new Map<string, number>();
    for (const key of outbox.keys())
      for (const row of outbox.rowsOf(key)) {
        const bucket = this.#bucketOf(row);
        if (row.order < (firsts.get(bucket) ?? Infinity) && this.#isAwaited(row)) firsts.set(bucket, row.order);
      }
    return firsts;
  }

  #bucketOf(row: Row): string {
    return this.#buckets.get(row) ?? this.#buckets.set(row, composed(row.key.split("/", 1)[0]!)).get(row)!;
  }
}
