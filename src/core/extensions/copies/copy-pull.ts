/**
 * Fetches from one peer the records of some partitions that this node lacks, and merges them. It goes through each
 * partition page by page, so that the number of round trips does not grow with the number of differences. States of a
 * page, in order:
 *
 *   waiting   for a slice of background work
 *   reading   this node's own records, whose digests tell the peer what to leave out
 *   asking    the peer, which serves the page like that of an archive (`partition-read-server.ts`)
 *   merging   until the records that have arrived are stored
 *
 * Limits: one peer at a time, and one page of each of PARTITIONS_MAX partitions, or of one over a slow link.
 */

import { hasBacklog, isSlowLink, silentMs } from "../../dynamo/load/silence.ts";
import type { DiskOwner } from "../../dynamo/protocol/disk-owner.ts";
import type { ScannedRecord } from "../../dynamo/protocol/effect.ts";
import { type Completion, type Environment, scan } from "../../dynamo/protocol/environment.ts";
import type { Millis, NodeId, Partition, RequestId, Ticket } from "../../dynamo/protocol/identifiers.ts";
import type { ArchivePage } from "../../dynamo/protocol/message.ts";
import { listedRecords } from "../../dynamo/repair/leaf-check.ts";
import type { MerkleForest } from "../../dynamo/repair/merkle-forest.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";
import { partitionRange, rangeFrom } from "../../dynamo/ring/address.ts";

const PARTITIONS_MAX = 8;
const RECORDS_PER_PAGE = 256;

interface Page {
  readonly partition: Partition;
  state: "waiting" | "reading" | "asking" | "merging";
  /** The page begins after this address. */
  after: string;
  /** Where the next page begins; undefined if this is the partition's last. */
  next: string | undefined;
  /** The ticket while reading, and the request afterwards. */
  id: number;
  unstored: number;
}

interface Run {
  readonly peer: NodeId;
  readonly partitions: Partition[];
  readonly pages: Set<Page>;
  records: number;
  heardAt: Millis;
}

/** `isComplete` means that this node has everything that the peer had in those partitions. */
export type PullEnded = (peer: NodeId, isComplete: boolean, records: number) => void;

export class CopyPull implements DiskOwner {
  readonly #env: Environment;
  readonly #forest: Pick<MerkleForest, "root">;
  readonly #replica: Pick<Replica, "merge">;
  readonly #ended: PullEnded;
  #run: Run | undefined;

  constructor(env: Environment, forest: Pick<MerkleForest, "root">, replica: Pick<Replica, "merge">, ended: PullEnded) {
    this.#env = env;
    this.#forest = forest;
    this.#replica = replica;
    this.#ended = ended;
  }

  /** The peer that records are being fetched from. */
  get peer(): NodeId | undefined {
    return this.#run?.peer;
  }

  get memory(): unknown {
    return this.#run;
  }

  start(peer: NodeId, partitions: readonly Partition[]): void {
    this.#run = { peer, partitions: [...partitions].reverse(), pages: new Set(), records: 0, heardAt: this.#env.now };
    this.onSlice();
  }

  /** Ends the pull as incomplete. */
  stop(): void {
    this.#end(false);
  }

  /** Stops a pull whose peer has been silent for too long. */
  review(): void {
    const run = this.#run;
    const isAsking = run !== undefined && [...run.pages].some(({ state }) => state === "asking");
    if (isAsking && silentMs(this.#env, run.peer, run.heardAt) >= this.#env.config.transferTimeoutMs) this.stop();
  }

  onSlice(): void {
    const run = this.#run;
    if (run === undefined) return;
    const pagesMax = isSlowLink(this.#env, run.peer) || hasBacklog(this.#env, run.peer) ? 1 : PARTITIONS_MAX;
    while (run.pages.size < pagesMax && run.partitions.length > 0)
      run.pages.add({ partition: run.partitions.pop()!, state: "waiting", after: "", next: "", id: 0, unstored: 0 });
    if (run.pages.size === 0) return this.#end(true);
    for (const page of run.pages)
      if (this.#run === run && page.state === "waiting" && this.#env.mayWork("copies")) this.#read(run, page);
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const page = this.#pageAt("reading", ticket);
    if (page !== undefined) this.#ask(this.#run!, page, entries, done ? undefined : entries.at(-1)!.address);
  }

  onFailed(ticket: Ticket): void {
    if (this.#pageAt("reading", ticket) !== undefined) this.stop();
  }

  onPage(from: NodeId, { request, outcome, records, next }: ArchivePage): void {
    const [run, page] = [this.#run, this.#pageAt("asking", request)];
    if (run?.peer !== from || page === undefined) return;
    if (outcome === "refused") return this.stop();
    run.heardAt = this.#env.now;
    run.records += records.length;
    page.state = "merging";
    page.next = next ?? page.next;
    page.unstored = records.length;
    for (const { key, set } of records) this.#replica.merge(key, set, "copy", { kind: "copy", request });
    if (records.length === 0) this.#onMerged(run, page);
  }

  onCompletion(request: RequestId, completion: Completion): void {
    const page = this.#pageAt("merging", request);
    if (page === undefined) return;
    if (completion.kind !== "stored") this.stop();
    else if (--page.unstored === 0) this.#onMerged(this.#run!, page);
  }

  #pageAt(state: Page["state"], id: number): Page | undefined {
    return [...(this.#run?.pages ?? [])].find((page) => page.state === state && page.id === id);
  }

  #read(run: Run, page: Page): void {
    if (this.#forest.root(page.partition) === 0) return this.#ask(run, page, [], undefined);
    const { ring, config } = this.#env;
    const range = rangeFrom(page.after, partitionRange(page.partition, ring!.view.claims.length));
    page.state = "reading";
    page.id = scan(this.#env, this, "records", range, RECORDS_PER_PAGE, config.transferPageBytesMax);
  }

  /** `through` is the last address that `own` describes, unless it describes the rest of the partition. */
  #ask(run: Run, page: Page, own: readonly ScannedRecord[], through: string | undefined): void {
    const { ring, config, now } = this.#env;
    const { partition, after } = page;
    // A corrupt record has the digest 0, and is fetched again.
    const known = listedRecords(own)?.filter(({ digest }) => digest !== 0);
    if (![...run.pages].some(({ state }) => state === "asking")) run.heardAt = now;
    Object.assign(page, { state: "asking", id: this.#env.nextRequest(), next: through });
    const wanted = { partition, store: "copies", prefix: "", moment: 0, after, through } as const;
    const head = { kind: "archive-request", request: page.id, ring: ring!.digest } as const;
    const bytesMax = config.transferPageBytesMax;
    if (!known || !this.#env.send(run.peer, { ...head, ...wanted, bytesMax, known }, "background")) this.stop();
  }

  #onMerged(run: Run, page: Page): void {
    if (page.next === undefined) run.pages.delete(page);
    else Object.assign(page, { state: "waiting", after: page.next });
    this.onSlice();
  }

  #end(isComplete: boolean): void {
    const run = this.#run;
    this.#run = undefined;
    if (run !== undefined) this.#ended(run.peer, isComplete, run.records);
  }
}
