/**
 * Makes a member's replica and its cluster's box equal, over one connection. This is anti-entropy with a peer that
 * cannot merge: the member reads each part that differs, merges it into its replica, and writes the merge back.
 *
 * The invariants:
 *
 * 1. The replica gets only authentic records, and only by a merge. So no fault of the server can harm it.
 * 2. A write has all that its member has just read in those slots, and is conditional on the version that it has read.
 *    So members never remove each other's hints.
 * 3. What the box says about absent members is believed only once the replica has all parts of the same head. A write
 *    that replaces a damaged part revokes all such statements.
 * 4. No position in the box is stored. Whatever the box has lost shows as a difference, and is deposited again.
 */

import { StorageError } from "../../base/errors.ts";
import { goneEntry } from "../../core/dynamo/membership/member-entries.ts";
import { type Member, type View, hasDeparted, memberOf, mergeView } from "../../core/dynamo/membership/membership.ts";
import type { Key, Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Digest } from "../../core/dynamo/repair/merkle-forest.ts";
import { EMPTY, sync } from "../../core/dynamo/replica/dvvset.ts";
import { keyOfRecord, partitionOfKey, partitionRange } from "../../core/dynamo/ring/address.ts";
import { settingsDigest } from "../../core/dynamo/ring/ring.ts";
import type { KeyedRecord } from "../../core/extensions/follow/followed.ts";
import { entriesOf, setOf } from "../driver/disk-scan.ts";
import type { Storage } from "../driver/ports.ts";
import type { BoxConnection, OpenedBox } from "./box-connection.ts";
import { BATCH_BYTES, type Limit, SLOTS, SLOT_BYTES_MAX, type Slot } from "./mailbox-messages.ts";
import { EMPTY_HEAD, type SealedBox, sumOf } from "./sealed-box.ts";

const PARTS = [...EMPTY_HEAD.sums.keys()];
/** Bounds what one step of the node has to merge, so that the page stays responsive. */
const MERGED_MAX = 512;

export interface ExchangeHost {
  readonly node: NodeId;
  readonly storage: Pick<Storage, "scan">;
  readonly driver: {
    readonly view: View | undefined;
    readonly keepsCopies: boolean;
    sums(count: number): Digest[];
    keepCopies(records: KeyedRecord[], view?: View): Promise<boolean>;
  };
  /** The keys of the writes that wait to leave the device. */
  unspread(): Key[];
  /** The box has these records. */
  onDeposited(records: readonly KeyedRecord[]): void;
}

/** "again": the box has changed meanwhile, or the pass was not allowed to write. */
export type PassOutcome = "done" | "again" | Limit;

const membersOf = (view: View | undefined): string =>
  String(view?.members.map((member) => member.node + String(hasDeparted(member))));

/** The part of a view that a member needs from the box. The rest changes often, and any old state of it will do. */
const essenceOf = (view: View | undefined): string => `${membersOf(view)} ${view && settingsDigest(view)}`;

export class BoxExchange {
  readonly connection: BoxConnection;
  readonly #host: ExchangeHost;
  readonly #sealed: SealedBox;
  /** For each part, the latest sum in the box whose records the replica is known to have. */
  readonly #merged = [...EMPTY_HEAD.sums];
  /** The essence of the last view that was learned, and of the last that was written. */
  #learned: string | undefined;
  #written: string | undefined;

  constructor(host: ExchangeHost, sealed: SealedBox, connection: BoxConnection) {
    this.#host = host;
    this.#sealed = sealed;
    this.connection = connection;
  }

  /** How the replica and the latest head relate. */
  compare(): { readonly hasAll: boolean; readonly isDeposited: boolean; readonly isDue: boolean } {
    const { view } = this.#host.driver;
    const box = this.connection.box!;
    const own = this.#host.driver.sums(SLOTS);
    const differing = this.#differing(box, own);
    const hasView = box.view === undefined || essenceOf(box.view) === this.#learned;
    const hasAll = hasView && !box.isDamaged && differing.every((part) => this.#has(box, part));
    // A reader must know every other member, or it would not await one that has more.
    const isKnown = ({ node }: Member) => box.view && (node === this.#host.node || memberOf(box.view, node));
    const isDeposited = differing.every((part) => own[part] === 0) && (view?.members.every(isKnown) ?? true);
    return { hasAll, isDeposited, isDue: !hasAll || differing.length > 0 || this.#hasNewView(box) };
  }

  /** Reads the parts that differ, and with `mayWrite` also deposits them. Rejects if the socket or the disk fails. */
  async pass(mayWrite: boolean): Promise<PassOutcome> {
    let box = this.connection.box!;
    let outcome: PassOutcome = mayWrite ? "done" : "again";
    await this.#learn(box);
    // The view may have a keeping server, for example. The store then ends the exchange.
    if (!this.#host.driver.keepsCopies) return "done";
    const unspread = mayWrite ? this.#host.unspread().map((key) => partitionOfKey(key, SLOTS)) : [];
    const due = [...new Set([...this.#differing(box), ...unspread])];
    while (due.length > 0) {
      const { version } = box;
      box = await this.connection.ask({ kind: "read", slots: due.map((part) => this.#sealed.slotOf(part)) });
      if (box.isDeleted || box.slots.length === 0) return "again";
      const parts = await this.#merge(box, due.splice(0, box.slots.length));
      // The other writer's view and parts have to be read first.
      if (box.version !== version && outcome === "done") outcome = "again";
      if (outcome === "done") [box, outcome] = await this.#deposit(box, parts);
    }
    if (outcome !== "done" || !this.#hasNewView(box)) return outcome;
    return (await this.#write(box, new Map(), [], false))[1];
  }

  /** Replaces the box with a head that says that the cluster is deleted. */
  delete(): Promise<OpenedBox> {
    const head = this.#sealed.sealHead({ ...EMPTY_HEAD, isDeleted: true });
    const { version } = this.connection.box!;
    return this.connection.ask({ kind: "write", version, head, slots: [], drops: "everything" });
  }

  /** Writes a view in which this member has left, as a member does once others have taken over its data. */
  leave(at: Millis): Promise<OpenedBox> {
    const { node } = this.#host;
    const { version, sums, view, isDeleted } = this.connection.box!;
    const own = memberOf(this.#host.driver.view!, node)!;
    const left = view && mergeView(view, [goneEntry(own, "left", node, at)], undefined);
    const head = this.#sealed.sealHead({ sums, view: left, isDeleted });
    return this.connection.ask({ kind: "write", version, head, slots: [], drops: "nothing" });
  }

  #has({ sums }: OpenedBox, part: number): boolean {
    return sums[part] === 0 || sums[part] === this.#merged[part];
  }

  #differing({ sums }: OpenedBox, own = this.#host.driver.sums(SLOTS)): number[] {
    for (const part of PARTS) if (own[part] === sums[part]) this.#merged[part] = own[part]!;
    return PARTS.filter((part) => own[part] !== sums[part]);
  }

  #hasNewView(box: OpenedBox): boolean {
    const { view } = this.#host.driver;
    if (view === undefined) return false;
    // Two members whose views differ for good must not write them in turns.
    const isNew = essenceOf(view) !== essenceOf(box.view) && essenceOf(view) !== this.#written;
    return isNew || membersOf(view) !== membersOf(box.view);
  }

  /** A new device joins the cluster with this view, as if a member had sent it. */
  async #learn({ view }: OpenedBox): Promise<void> {
    if (view === undefined || essenceOf(view) === this.#learned) return;
    await this.#host.driver.keepCopies([], { ...view, state: view.state && { ...view.state, heard: undefined } });
    this.#learned = essenceOf(view);
  }

  /** Returns the authentic records of each part that the reply has. */
  async #merge(box: OpenedBox, parts: readonly number[]): Promise<Map<number, readonly KeyedRecord[]>> {
    const found = new Map(parts.map((part, i) => [part, this.#sealed.openPart(part, box.slots[i]!.bytes)]));
    const isNew = (part: number) => !this.#has(box, part) || box.sums[part] === 0;
    const records = parts.filter(isNew).flatMap((part) => found.get(part)!);
    while (records.length > 0)
      if (!(await this.#host.driver.keepCopies(records.splice(0, MERGED_MAX))))
        throw new StorageError("The hints of the mailbox were not stored.");
    for (const [part, some] of found) if (sumOf(some) === box.sums[part]) this.#merged[part] = box.sums[part]!;
    return found;
  }

  async #deposit(read: OpenedBox, parts: Map<number, readonly KeyedRecord[]>): Promise<[OpenedBox, PassOutcome]> {
    let [box, outcome]: [OpenedBox, PassOutcome] = [read, "done"];
    const changed = new Map<number, readonly KeyedRecord[]>();
    const slots: Slot[] = [];
    let [bytes, isLossy, left] = [0, false, parts.size];
    for (const [part, theirs] of parts) {
      const records = await this.#withOwn(part, theirs);
      const isIntact = sumOf(theirs) === box.sums[part];
      if (isIntact && sumOf(records) === box.sums[part]) this.#host.onDeposited(records);
      else {
        const slot = this.#sealed.sealPart(part, records);
        if (slot.bytes.length > SLOT_BYTES_MAX) return [box, "cluster"];
        changed.set(part, records);
        slots.push(slot);
        bytes += slot.bytes.length;
        isLossy ||= !isIntact;
      }
      if ((--left > 0 && bytes < BATCH_BYTES) || slots.length === 0) continue;
      [box, outcome] = await this.#write(box, changed, slots.splice(0), isLossy);
      if (outcome !== "done") break;
      changed.clear();
      bytes = 0;
    }
    return [box, outcome];
  }

  /** The disk may lack a record that was merged a moment ago, or have a corrupt one, so it is not trusted alone. */
  async #withOwn(part: number, theirs: readonly KeyedRecord[]): Promise<KeyedRecord[]> {
    const sets = new Map(theirs.map(({ key, set }) => [key, set]));
    for await (const [address, bytes] of entriesOf(this.#host.storage, "records", partitionRange(part, SLOTS))) {
      const [key, set] = [keyOfRecord(address), setOf(bytes)];
      if (set !== undefined) sets.set(key, sync(sets.get(key) ?? EMPTY, set));
    }
    return [...sets].map(([key, set]) => ({ key, set }));
  }

  async #write(
    box: OpenedBox,
    changed: ReadonlyMap<number, readonly KeyedRecord[]>,
    slots: readonly Slot[],
    isLossy: boolean,
  ): Promise<[OpenedBox, PassOutcome]> {
    const { view } = this.#host.driver;
    const sums = box.sums.map((sum, part) => (changed.has(part) ? sumOf(changed.get(part)!) : sum));
    const head = this.#sealed.sealHead({ sums, view, isDeleted: false });
    const drops = box.isDamaged ? "everything" : isLossy ? "marks" : "nothing";
    const reply = await this.connection.ask({ kind: "write", version: box.version, head, slots, drops });
    if (reply.outcome === "raced" || reply.outcome === "changed") return [reply, "again"];
    if (reply.outcome !== "ok") return [reply, reply.outcome];
    this.#learned = this.#written = essenceOf(view);
    for (const [part, records] of changed) {
      this.#merged[part] = sums[part]!;
      this.#host.onDeposited(records);
    }
    return [reply, "done"];
  }
}
