/**
 * Merges into a member's replica what the closed tabs of its browser have on their disks. Each tab is a node with its
 * own disk, and the next tab takes over only one of them. Nobody else could reach the writes on the others.
 *
 * A **review** looks at those disks. It runs at the start, and whenever a member of this device goes away. A disk does
 * not change while its tab is closed, so the incarnation that has been merged is stored, and is not read again.
 *
 * The records are merged as copies, so nothing happens in a cluster that keeps none (`copy-budget.ts`).
 * Limits: one review at a time, with one disk open and one page of records in memory.
 */

import { utf8Encode } from "../../base/bytes.ts";
import { StorageError } from "../../base/errors.ts";
import {
  type Member,
  type View,
  hasDeparted,
  holds,
  isGone,
  memberOf,
} from "../../core/dynamo/membership/membership.ts";
import type { NodeMeta } from "../../core/dynamo/protocol/effect.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import { leafOf, partitionOfLeaf } from "../../core/dynamo/repair/merkle-forest.ts";
import { type AddressRange, keyOfRecord, parseHintAddress, partitionRange } from "../../core/dynamo/ring/address.ts";
import type { KeyedRecord } from "../../core/extensions/follow/followed.ts";
import type { NodeStatus } from "../../core/node.ts";
import { PAGE, entriesOf, setOf } from "./disk-scan.ts";
import { LeafJournal } from "./leaf-journal.ts";
import type { Clock, Storage } from "./ports.ts";

/** A tab says goodbye before its disk is closed, so a review may come too early. The delay doubles each time. */
const SOON_MS: Millis = 125;
/** A tab that is gone for this long has been closed, and not reloaded. One that still runs by then is only cut off. */
const RELOAD_MS: Millis = 2_000;
/** A verdict takes a round trip to the server, and never comes if `dormantAfterMs` is set. */
const VERDICT_MS: Millis = 1_000;
const AGAIN_MS_MAX: Millis = 64_000;

/** The disk of another member in this browser, whose tab is not running. */
export interface ClosedTab {
  readonly node: NodeId;
  readonly meta: NodeMeta;
  /** The tab may run again without a new incarnation. */
  readonly isFrozen: boolean;
  /** Returns a storage that is not open yet, and is only read. */
  storage(): Storage;
}

export interface HandInHost {
  readonly driver: {
    readonly view: View | undefined;
    readonly started: Promise<void>;
    readonly wantsTables: boolean;
    readonly tables: object | undefined;
    status(): NodeStatus | undefined;
    keepCopies(records: KeyedRecord[], view?: View): Promise<boolean>;
    setMerged(peers: readonly NodeId[]): void;
  };
  readonly node: NodeId;
  readonly zone: string;
  readonly storage: Storage;
  readonly clock: Clock;
  readonly durability?: string | undefined;
  readonly closedTabs: () => Promise<readonly ClosedTab[]>;
  /** Whether a simulated partition makes this tab act as a separate device. */
  readonly isCut: () => boolean;
  /** `isPending` or `has` may have changed. */
  readonly onChange: () => void;
}

export class HandIn {
  /** For each merged tab that is not frozen, a time at which it was closed. This node has all its earlier writes. */
  readonly closedAt = new Map<NodeId, Millis>();
  readonly #host: HandInHost;
  #state: "idle" | "reviewing" | "reviewing-again" | "closed" = "idle";
  /** What the last review has found. Undefined until the first has listed the disks. */
  #keepsCopies: boolean | undefined;
  /** The members that may have writes which this node lacks. */
  readonly #lacking = new Set<NodeId>();
  /** The members whose writes were with the ring when they went away. Their disks are read only as a safeguard. */
  readonly #heard = new Set<NodeId>();
  readonly #merged = new Set<NodeId>();
  #delayMs = RELOAD_MS;
  #cancelTimer: (() => void) | undefined;
  #cancelVerdictWait: (() => void) | undefined;

  constructor(host: HandInHost) {
    this.#host = host;
    void host.driver.started.then(() => this.#review());
  }

  /**
   * Whether a closed tab of this browser may have writes that this node lacks. At the start of a lone tab, this lasts
   * until the merged tabs are dormant, because a read would miss its quorum before.
   */
  get isPending(): boolean {
    return this.#keepsCopies === undefined || this.#lacking.size > 0 || this.#cancelVerdictWait !== undefined;
  }

  /** Whether the member is a closed tab of this browser whose disk has been merged. */
  has(node: NodeId): boolean {
    return this.#merged.has(node);
  }

  /** The same, or the tab's writes were with the ring when it closed. */
  hasWritesOf(node: NodeId): boolean {
    return this.has(node) || this.#heard.has(node);
  }

  /** Whether all other members of the ring that store data are such tabs, so that there is nobody to wait for. */
  get hasAll(): boolean {
    const { driver, node } = this.#host;
    const others = driver.view?.members.filter((one) => one.node !== node && one.capacity > 0 && !isGone(one));
    return others?.every((one) => this.has(one.node)) === true;
  }

  onNote(note: Note): void {
    if (note.what === "dormant" && this.#cancelVerdictWait !== undefined) this.#endVerdictWait();
    if (note.what === "view" && this.#keepsCopies === undefined && this.#state === "idle") this.#reviewIn(0);
    else if (this.#keepsCopies === false) return note.what === "copies" ? this.#reviewIn(0) : undefined;
    else if (note.what === "peer-up")
      for (const nodes of [this.#lacking, this.#heard, this.#merged]) nodes.delete(note.peer);
    else if (note.what === "peer-down" || note.what === "peer-suspect" || note.what === "heard") {
      if (!this.#others.some(({ node }) => node === note.peer) || this.has(note.peer)) return;
      if (note.what === "heard") this.#heard.add(note.peer);
      if (this.#heard.has(note.peer)) this.#lacking.delete(note.peer);
      else this.#lacking.add(note.peer);
      // Reading the disk of a tab that is reloading would only slow it down.
      this.#delayMs = this.#lacking.size > 0 ? SOON_MS : RELOAD_MS;
      this.#reviewIn(this.#lacking.size > 0 ? 0 : RELOAD_MS);
    }
  }

  close(): void {
    this.#state = "closed";
    this.#cancelTimer?.();
    this.#cancelVerdictWait?.();
  }

  /** The other members of this device that store data. */
  get #others(): Member[] {
    const { driver, node, zone } = this.#host;
    const members = driver.view?.members ?? [];
    return members.filter((one) => one.zone === zone && one.node !== node && one.capacity > 0 && !hasDeparted(one));
  }

  #reviewIn(delayMs: Millis): void {
    this.#cancelTimer?.();
    if (this.#state === "closed") return;
    const { clock, driver } = this.#host;
    this.#cancelTimer = clock.after(delayMs, () => void driver.started.then(() => this.#review()));
  }

  async #review(): Promise<void> {
    if (this.#state === "reviewing") this.#state = "reviewing-again";
    if (this.#state !== "idle" || this.#host.driver.view === undefined) return;
    this.#enter("reviewing");
    // After a failure, such as a full disk, reads stay in doubt until a later review succeeds.
    const isDone = await this.#mergeAll().catch(() => false);
    const mustRepeat = this.#enter("idle") === "reviewing-again";
    this.#host.onChange();
    if (mustRepeat) return this.#review();
    if (isDone || (!this.isPending && this.#delayMs >= AGAIN_MS_MAX)) return;
    this.#reviewIn(this.#delayMs);
    this.#delayMs = Math.min(2 * this.#delayMs, AGAIN_MS_MAX);
  }

  /** Returns the state before. */
  #enter(state: "idle" | "reviewing"): string {
    const before = this.#state;
    if (before !== "closed") this.#state = state;
    return before;
  }

  /** Resolves with whether every member of this device is now either reachable or merged. */
  async #mergeAll(): Promise<boolean> {
    const { driver, storage, closedTabs, isCut, durability, clock } = this.#host;
    const isAllowed = await driver.keepCopies([]);
    const listedAt = clock.now();
    const tabs = isAllowed && !isCut() ? (await closedTabs()).filter((tab) => this.#belongs(tab)) : [];
    const marks = tabs.length === 0 ? [] : await storage.read(tabs.map(markOf));
    for (const node of this.#lacking)
      if ((!isAllowed || this.#delayMs >= RELOAD_MS) && !tabs.some((tab) => tab.node === node))
        this.#lacking.delete(node);
    const unread = tabs.filter((tab, i) => {
      const isMerged = tab.isFrozen ? this.has(tab.node) : marks[i]?.join() === markOf(tab).value.join();
      if (isMerged) this.#onMerged(tab, listedAt);
      else if (!this.#heard.has(tab.node)) this.#lacking.add(tab.node);
      return !isMerged;
    });
    const isFirst = this.#keepsCopies === undefined;
    this.#keepsCopies = isAllowed;
    for (const tab of unread) {
      await this.#merge(tab);
      // Buffered copies could be lost while the mark survives. Without a mark, the disk is only compared again.
      if (!tab.isFrozen && durability !== "buffered") await storage.commit([markOf(tab)], "relaxed").catch(() => {});
      this.#onMerged(tab, listedAt);
    }
    this.#goOnAlone(isFirst);
    const up = driver.status()!.peers.flatMap(({ node, reachability }) => (reachability === "up" ? node : []));
    return (
      !isAllowed || (this.#lacking.size === 0 && this.#others.every(({ node }) => this.has(node) || up.includes(node)))
    );
  }

  /** Until the merged tabs are dormant, this node alone is no quorum. */
  #goOnAlone(isStarting: boolean): void {
    const { driver, clock } = this.#host;
    // The voters of tables are reopened instead (`spare-seats.ts`).
    if (!this.hasAll || this.#others.every(isGone) || driver.wantsTables || driver.tables) return;
    if (isStarting) this.#cancelVerdictWait = clock.after(VERDICT_MS, () => this.#endVerdictWait());
    driver.setMerged([...this.#merged]);
  }

  #endVerdictWait(): void {
    this.#cancelVerdictWait?.();
    this.#cancelVerdictWait = undefined;
    this.#host.onChange();
  }

  #onMerged({ node, isFrozen }: ClosedTab, listedAt: Millis): void {
    if (!isFrozen) this.closedAt.set(node, listedAt);
    this.#lacking.delete(node);
    this.#merged.add(node);
  }

  /** The `zone` option can make the tabs of one browser separate devices. A removed member's data must stay out. */
  #belongs({ node, meta: { view: theirs } }: ClosedTab): boolean {
    const view = this.#host.driver.view!;
    if (theirs?.parameters.partitions !== view.parameters.partitions) return false;
    const entries = [memberOf(theirs, node), memberOf(view, node)];
    return entries[0]?.zone === this.#host.zone && !entries.some((entry) => entry && hasDeparted(entry));
  }

  async #merge(tab: ClosedTab): Promise<void> {
    const { driver, node, storage } = this.#host;
    const { partitions } = driver.view!.parameters;
    const disk = tab.storage();
    try {
      await disk.open();
      const [theirs, ours] = await Promise.all([new LeafJournal(disk).load(), new LeafJournal(storage).load()]);
      const own = new Map(ours.map(({ leaf, digest }) => [leaf, digest]));
      const leaves = new Set(theirs.flatMap(({ leaf, digest }) => (own.get(leaf) === digest ? [] : leaf)));
      // Beyond the budget, this node would only pass the rest on to owners that are known to have it.
      const isShare = this.#heard.has(tab.node) && driver.status()!.copies?.isWhole !== true;
      const self = memberOf(driver.view!, node)!;
      const wanted = (address: string) => (leaves.has(leafOf(address, partitions)) ? keyOfRecord(address) : undefined);
      const records: KeyedRecord[] = [];
      let bytes = 0;
      const keep = async (): Promise<void> => {
        bytes = 0;
        if (!(await driver.keepCopies(records.splice(0)))) throw new StorageError("The copies were not stored.");
      };
      const take = async (store: "records" | "hints", range: AddressRange, keyAt: typeof wanted): Promise<void> => {
        for await (const [address, value] of entriesOf(disk, store, range)) {
          const key = keyAt(address);
          const set = key && setOf(value);
          if (set && (records.push({ key, set }) >= PAGE.countMax || (bytes += value.length) >= PAGE.bytesMax))
            await keep();
        }
      };
      for (const partition of new Set([...leaves].map(partitionOfLeaf)))
        if (!isShare || holds(self, partition)) await take("records", partitionRange(partition, partitions), wanted);
      await take("hints", partitionRange(0, 1), (address): Key => parseHintAddress(address).key);
      await keep();
      // The tab may have met members that this node has never heard of, and whose writes it must await.
      const { view } = tab.meta;
      const knowsMore = view!.members.some((one) => !hasDeparted(one) && !memberOf(driver.view!, one.node));
      if (knowsMore && memberOf(view!, node) !== undefined) await driver.keepCopies([], view);
    } finally {
      await disk.close();
    }
  }
}

function markOf({ node, meta }: ClosedTab) {
  return { store: "meta", key: `handed-in/${node}`, value: utf8Encode(String(meta.incarnation)) } as const;
}
