/**
 * Takes a fenced member through its disk, and has each version judged against a keeper's record (`verdict.ts`). It goes
 * through the records and then the hints, page by page. States of a page, in order:
 *
 *   scanning       it is read from the disk
 *   asking         keepers are asked for their clocks of its keys
 *   setting aside  versions in doubt are stored at a keeper, values before the keys that list them
 *   revising       its records are replaced or dropped
 *
 * After any failure the page starts again, and after a restart the whole disk does; every step is idempotent. Nothing
 * else changes the records of a fenced node. Limits: one page of KEYS_PER_PAGE records.
 */

import type { DiskOwner } from "../../dynamo/protocol/disk-owner.ts";
import type { ScannedRecord, StoredRecord } from "../../dynamo/protocol/effect.ts";
import { type Completion, type Environment, scan } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, NodeId, OperationId, RequestId, Ticket } from "../../dynamo/protocol/identifiers.ts";
import type { ReplicaPutReply, SyncReply } from "../../dynamo/protocol/message.ts";
import { silentMs } from "../../dynamo/load/silence.ts";
import { type DvvSet, EMPTY, type Sibling } from "../../dynamo/replica/dvvset.ts";
import type { Place } from "../../dynamo/replica/key-cache.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";
import { keyOfRecord, parseHintAddress } from "../../dynamo/ring/address.ts";
import { type Arrivals, tagIn } from "./arrivals.ts";
import type { Generation } from "../../dynamo/horizon/horizon.ts";
import { pruned } from "../../dynamo/horizon/markers.ts";
import { isSetAside, setAsideRecords } from "./set-aside.ts";
import { stamped } from "./stamp.ts";
import { type Past, verdictOn } from "./verdict.ts";

const KEYS_PER_PAGE = 256;
const AGAIN_MS = 500;

export interface JudgeActions {
  floor(): Generation;
  /** The member that judges the key: undefined if none can yet, and this node if there is none to wait for. */
  judgeOf(key: Key): NodeId | undefined;
  /** Whether the keepers that confirmed this node's versions still remember that time. */
  isRemembered(): boolean;
  hasHints(key: Key): boolean;
  /** Whether an outbox may still be delivering its copies of versions that would otherwise be set aside. */
  awaitsOutbox(): boolean;
  wake(inMs: Millis): void;
  /** Every version is judged, and the node may claim this generation. */
  ended(synced: Generation, deleted: number, setAside: number): void;
}

interface Case {
  readonly key: Key;
  readonly place: Place;
  readonly record: StoredRecord;
  readonly judge: NodeId;
  kept: DvvSet;
}

interface Page {
  scan: Ticket | undefined;
  next: string | undefined;
  cases: Case[];
  readonly asked: Map<RequestId, readonly Case[]>;
  /** Sent one at a time, in this order. */
  readonly toSetAside: { readonly to: NodeId; readonly key: Key; readonly set: DvvSet }[];
  sent: RequestId | undefined;
  /** The number of revisions that are not durable yet; undefined before they begin. */
  revising: number | undefined;
  hasFailed: boolean;
  deleted: number;
  setAside: number;
  heardAt: Millis;
}

export class Judge implements DiskOwner {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "revise">;
  readonly #arrivals: Arrivals;
  readonly #node: JudgeActions;
  #store: "records" | "hints" = "records";
  #after = "";
  #page: Page | undefined;
  #againAt: Millis = 0;
  /** The lowest `synced` of the judges so far. */
  #synced = Infinity;
  /** Versions that were found deleted in a record, and may also be in a hint. Nobody confirms hints. */
  readonly #deleted = new Set<OperationId>();
  readonly #counts = { deleted: 0, setAside: 0 };

  constructor(env: Environment, replica: Pick<Replica, "revise">, arrivals: Arrivals, actions: JudgeActions) {
    this.#env = env;
    this.#replica = replica;
    this.#arrivals = arrivals;
    this.#node = actions;
  }

  get memory(): unknown {
    return [this.#store, this.#after, this.#page, this.#againAt, this.#synced, this.#deleted, this.#counts];
  }

  /** Starts the next page, or gives up on one whose judges are silent. */
  poll(): void {
    const { now, config } = this.#env;
    const page = this.#page;
    this.#node.wake(AGAIN_MS);
    if (page !== undefined) {
      const isSilent = ({ judge }: Case) =>
        !this.#env.reachable(judge) || silentMs(this.#env, judge, page.heardAt) >= config.transferTimeoutMs;
      if (page.revising === undefined && page.cases.some(isSilent)) this.#fail();
      return;
    }
    if (now < this.#againAt) return;
    const range = { after: this.#after, before: "g" };
    this.#page = {
      scan: scan(this.#env, this, this.#store, range, KEYS_PER_PAGE, config.transferPageBytesMax),
      next: undefined,
      cases: [],
      asked: new Map(),
      toSetAside: [],
      sent: undefined,
      revising: undefined,
      hasFailed: false,
      deleted: 0,
      setAside: 0,
      heardAt: now,
    };
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const page = this.#page;
    if (page?.scan !== ticket) return;
    page.scan = undefined;
    page.next = done ? undefined : entries.at(-1)?.address;
    page.heardAt = this.#env.now;
    if (this.#ask(page, entries)) this.#advance(page);
    else this.#fail();
  }

  onFailed(ticket: Ticket): void {
    if (this.#page?.scan !== ticket) return;
    this.#fail();
  }

  #ask(page: Page, entries: readonly ScannedRecord[]): boolean {
    for (const { address, record } of entries) {
      if (record === "failed") return false;
      // A corrupt record can never be read again, so it brings nothing back.
      if (record === "damaged") continue;
      const { key, target: place } =
        this.#store === "hints" ? parseHintAddress(address) : { key: keyOfRecord(address), target: "record" as const };
      const judge = this.#node.judgeOf(key);
      if (judge === undefined) return false;
      if (judge !== this.#env.self) page.cases.push({ key, place, record, judge, kept: record.set });
    }
    for (const judge of new Set(page.cases.map((one) => one.judge))) {
      const cases = page.cases.filter((one) => one.judge === judge);
      const request = this.#env.nextRequest();
      page.asked.set(request, cases);
      const asked = { request, begun: 0, witnessed: undefined, keys: cases.map(({ key }) => key) };
      if (!this.#env.send(judge, { kind: "sync-request", ...asked }, "foreground")) return false;
    }
    return true;
  }

  /** `synced` is that of the reply's stamp. */
  onReply(from: NodeId, { request, sets }: SyncReply, synced: Generation): void {
    const page = this.#page;
    const cases = page?.asked.get(request);
    if (page === undefined || cases?.[0]?.judge !== from) return;
    const floor = this.#node.floor();
    if (sets.length !== cases.length || synced < floor) return this.#fail();
    page.asked.delete(request);
    page.heardAt = this.#env.now;
    this.#synced = Math.min(this.#synced, synced);
    cases.forEach((one, i) => {
      const { key, record } = one;
      const verdict = verdictOn(pruned(record.set, floor), sets[i]!, (sibling) => this.#pastOf(one, sibling));
      one.kept = verdict.kept;
      if (this.#node.hasHints(key)) for (const { operation } of verdict.deleted) this.#deleted.add(operation);
      for (const sibling of verdict.setAside)
        page.toSetAside.push(...setAsideRecords(key, sibling).map((aside) => ({ to: from, ...aside })));
      page.deleted += verdict.deleted.length;
      page.setAside += verdict.setAside.length;
    });
    if (page.setAside > 0 && this.#node.awaitsOutbox()) return this.#fail();
    this.#advance(page);
  }

  #pastOf({ key, place, record }: Case, sibling: Sibling): Past {
    const tag = tagIn(record, sibling);
    if (this.#arrivals.isUnsent(tag)) return "unsent";
    const isConfirmed = place === "record" ? this.#arrivals.isConfirmed(tag) : this.#deleted.has(sibling.operation);
    if (isConfirmed && this.#node.isRemembered()) return "confirmed";
    // What is in doubt among the versions set aside stays where it is.
    return isSetAside(key) ? "unsent" : "unknown";
  }

  onPutReply(from: NodeId, { request, outcome }: ReplicaPutReply): void {
    const page = this.#page;
    if (page?.sent !== request || page.toSetAside[0]?.to !== from) return;
    if (outcome === "refused") return this.#fail();
    page.toSetAside.shift();
    page.sent = undefined;
    page.heardAt = this.#env.now;
    this.#advance(page);
  }

  onCompletion({ kind }: Completion): void {
    const page = this.#page;
    if (page?.revising === undefined) return;
    page.revising--;
    if (kind !== "stored") page.hasFailed = true;
    this.#advance(page);
  }

  #advance(page: Page): void {
    if (page.asked.size > 0) return;
    if (page.toSetAside.length > 0) return this.#setAside(page);
    if (page.revising === undefined) {
      const changed = page.cases.filter(({ kept, record }) => kept !== record.set);
      page.revising = changed.length;
      for (const { key, place, record, kept: set } of changed) {
        const arrivals = record.arrivals && set.siblings.map((sibling) => tagIn(record, sibling)!);
        // The node's actor may have lost its clock entry, so it must not be continued (`mint.ts`).
        const revised = set === EMPTY ? null : { set, minted: undefined, ...(arrivals && { arrivals }) };
        this.#replica.revise(key, place, revised, { kind: "judge" });
      }
    }
    if (page.revising > 0) return;
    if (page.hasFailed) return this.#fail();
    this.#page = undefined;
    this.#counts.deleted += page.deleted;
    this.#counts.setAside += page.setAside;
    this.#after = page.next ?? "";
    if (page.next === undefined && this.#store === "hints")
      return this.#node.ended(this.#synced, this.#counts.deleted, this.#counts.setAside);
    if (page.next === undefined) this.#store = "hints";
    this.poll();
  }

  #setAside(page: Page): void {
    const { to, key, set } = page.toSetAside[0]!;
    const { ring, config } = this.#env;
    const request = (page.sent = this.#env.nextRequest());
    const head = { request, ring: ring!.digest, ttlMs: config.transferTimeoutMs, hintFor: undefined };
    const put = { kind: "replica-put", ...head, purpose: "write", key, set, durability: "strict" } as const;
    // The record is new, so it does not share the age of this node's disk.
    const stamp = { synced: this.#synced, floor: this.#node.floor(), position: 0 };
    if (!this.#env.send(to, stamped(put, stamp), "foreground")) this.#fail();
  }

  #fail(): void {
    this.#page = undefined;
    this.#againAt = this.#env.now + AGAIN_MS;
    this.#node.wake(AGAIN_MS);
  }
}
