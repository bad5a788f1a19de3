/**
 * Measures partition sizes for the preview of a membership change: how many keys and bytes would move (paper, section
 * 4.9). One holder of each partition counts its own records and adds the partition's request rate. States of an
 * inquiry, in order:
 *
 *   asking     each partition is assigned to a reachable holder, preferably this node, which counts it
 *   answered   all holders have replied, or the timeout expired. The caller gets the sizes that have arrived
 *
 * Counting reads every record, so it runs only at an operator's request. Concurrent writes may be missed, so a preview
 * is an estimate. Limits: INQUIRIES_MAX inquiries, and COUNTS_MAX counts in total for other nodes; further requests get
 * empty replies. One page is read at a time.
 */

import { keyOfRecord, partitionRange, rangeFrom } from "../ring/address.ts";
import type { DiskOwner } from "../protocol/disk-owner.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { Epoch, Millis, NodeId, Partition, RequestId, Ticket } from "../protocol/identifiers.ts";
import type { LoadGossip } from "../load/load-gossip.ts";
import type { PartitionSize, SizesReply, SizesRequest } from "../protocol/message.ts";
import { type Environment, scan } from "../protocol/environment.ts";

const INQUIRIES_MAX = 8;
const COUNTS_MAX = 8;
const RECORDS_PER_PAGE = 256;
const BYTES_PER_PAGE = 1_048_576;

interface Inquiry {
  /** The caller's request. */
  readonly request: RequestId;
  /** The holders that have not replied, with the partitions requested from each. */
  readonly waiting: Map<NodeId, readonly Partition[]>;
  readonly sizes: PartitionSize[];
}

interface Count {
  /** "own" means an inquiry by this node. A reply to a peer is addressed to the epoch of its request. */
  readonly to: "own" | { readonly node: NodeId; readonly epoch: Epoch };
  readonly request: RequestId;
  readonly partitions: readonly Partition[];
  /** The number of partitions counted so far. */
  done: number;
  after: string;
  keys: number;
  bytes: number;
  readonly sizes: PartitionSize[];
}

export class PartitionSizes implements DiskOwner {
  readonly #env: Environment;
  readonly #load: Pick<LoadGossip, "servedPerMinute">;
  /** Keyed by the id of the request sent to the holders. */
  readonly #inquiries = new Map<RequestId, Inquiry>();
  /** A queue, whose first count is in progress. */
  readonly #counts: Count[] = [];
  #page: Ticket | undefined;

  constructor(env: Environment, load: Pick<LoadGossip, "servedPerMinute">) {
    this.#env = env;
    this.#load = load;
  }

  get size(): number {
    return this.#inquiries.size + this.#counts.length;
  }

  get memory(): unknown {
    return { inquiries: this.#inquiries, counts: this.#counts, page: this.#page };
  }

  /** Starts an inquiry into the sizes of these partitions. */
  start(request: RequestId, partitions: readonly Partition[], timeoutMs: Millis): void {
    const own = this.#env.nextRequest();
    const inquiry: Inquiry = { request, waiting: new Map(), sizes: [] };
    if (this.#inquiries.size < INQUIRIES_MAX) {
      for (const [node, asked] of this.#byHolder(partitions)) {
        if (node === this.#env.self) this.#counts.push(newCount("own", own, asked));
        else if (!this.#sendRequest(node, own, asked)) continue;
        inquiry.waiting.set(node, asked);
      }
    }
    this.#inquiries.set(own, inquiry);
    this.#env.timers.set(`sizes-timeout:${own}`, this.#env.now + timeoutMs);
    this.#nextPage();
    this.#evaluate(own, inquiry);
  }

  onRequest(from: NodeId, { request, partitions }: SizesRequest): void {
    const epoch = this.#env.epochOf(from);
    const known = partitions.filter((partition) => partition < (this.#env.ring?.view.claims.length ?? 0));
    if (this.#counts.length >= COUNTS_MAX)
      this.#env.send(from, { kind: "sizes-reply", request, sizes: [] }, "foreground");
    else this.#counts.push(newCount({ node: from, epoch }, request, known));
    this.#nextPage();
  }

  onReply(from: NodeId, { request, sizes }: SizesReply): void {
    const inquiry = this.#inquiries.get(request);
    if (inquiry?.waiting.delete(from) !== true) return;
    inquiry.sizes.push(...sizes);
    this.#evaluate(request, inquiry);
  }

  /** The request or its reply may be lost with the link, so a peer that still has a route is asked again. */
  onPeerDown(peer: NodeId): void {
    for (const [own, inquiry] of this.#inquiries) {
      const asked = inquiry.waiting.get(peer);
      if (asked === undefined || this.#sendRequest(peer, own, asked)) continue;
      inquiry.waiting.delete(peer);
      this.#evaluate(own, inquiry);
    }
  }

  onTimeout(own: RequestId): void {
    const inquiry = this.#inquiries.get(own);
    if (inquiry === undefined) return;
    inquiry.waiting.clear();
    this.#evaluate(own, inquiry);
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const [count] = this.#counts;
    if (ticket !== this.#page || count === undefined) return;
    this.#page = undefined;
    for (const { address, record } of entries) {
      count.after = address;
      if (typeof record === "string") continue;
      count.keys++;
      count.bytes += keyOfRecord(address).length;
      for (const { value } of record.set.siblings) count.bytes += value?.length ?? 0;
    }
    if (done) {
      const { keys, bytes } = count;
      const partition = count.partitions[count.done]!;
      count.sizes.push({ partition, keys, bytes, servedPerMinute: this.#load.servedPerMinute(partition) });
      this.#nextPartition(count);
    }
    this.#nextPage();
  }

  /** An unreadable partition is omitted from the result. */
  onFailed(ticket: Ticket): void {
    const [count] = this.#counts;
    if (ticket !== this.#page || count === undefined) return;
    this.#page = undefined;
    this.#nextPartition(count);
    this.#nextPage();
  }

  #sendRequest(node: NodeId, request: RequestId, partitions: readonly Partition[]): boolean {
    return this.#env.send(node, { kind: "sizes-request", request, partitions }, "foreground");
  }

  /** Assigns each partition to a holder, preferably this node. */
  #byHolder(partitions: readonly Partition[]): Map<NodeId, Partition[]> {
    const { ring, self } = this.#env;
    const byHolder = new Map<NodeId, Partition[]>();
    for (const partition of partitions) {
      const counted = ring?.preferenceList(partition).counted ?? [];
      const holder = counted.includes(self) ? self : counted.find((node) => this.#env.reachable(node));
      if (holder !== undefined) (byHolder.get(holder) ?? byHolder.set(holder, []).get(holder)!).push(partition);
    }
    return byHolder;
  }

  #nextPartition(count: Count): void {
    count.done++;
    count.after = "";
    count.keys = 0;
    count.bytes = 0;
  }

  #nextPage(): void {
    const { ring } = this.#env;
    while (this.#page === undefined) {
      const [count] = this.#counts;
      if (count === undefined) return;
      const partition = count.partitions[count.done];
      if (partition === undefined || ring === undefined) {
        this.#counts.shift();
        this.#reply(count);
        continue;
      }
      const range = rangeFrom(count.after, partitionRange(partition, ring.view.claims.length));
      this.#page = scan(this.#env, this, "records", range, RECORDS_PER_PAGE, BYTES_PER_PAGE);
    }
  }

  #reply({ to, request, sizes }: Count): void {
    const reply = { kind: "sizes-reply", request, sizes } as const;
    if (to === "own") this.onReply(this.#env.self, reply);
    else this.#env.send(to.node, reply, "foreground", to.epoch);
  }

  #evaluate(own: RequestId, { request, waiting, sizes }: Inquiry): void {
    if (waiting.size > 0 || !this.#inquiries.delete(own)) return;
    this.#env.timers.clear(`sizes-timeout:${own}`);
    sizes.sort((a, b) => a.partition - b.partition);
    this.#env.emit({ kind: "answer", request, what: { kind: "report-sizes", sizes } });
  }
}

function newCount(to: Count["to"], request: RequestId, partitions: readonly Partition[]): Count {
  return { to, request, partitions, done: 0, after: "", keys: 0, bytes: 0, sizes: [] };
}
