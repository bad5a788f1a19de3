/**
 * This browser's writes that have not reached their quorum; `outbox-row.ts` describes the entries.
 *
 * A queued write replaces the entries that it includes, unless they may have to be sent or computed one by one. Such
 * steps of a key count as one write. A draft replaces no entry yet, because its call may fail.
 *
 * A refused entry keeps its name on disk, so that one atomic write marks it. It counts toward the limits, but
 * is neither shown nor sent.
 *
 * Limits: OUTBOX_ROWS_MAX entries, OUTBOX_BYTES_MAX bytes, and STEPS_MAX steps of a key. To make room, entries that a
 * node has stored give up their values, and steps are folded (`folded-updates.ts`) or else merged. A draft that does
 * not fit stays in memory. An entry that waits for another device is never evicted. The "stored" ones have a limit of
 * their own, STORED_ROWS_MAX, at which new calls are rejected, and the drafts have DRAFTS_MAX.
 */

import { fail } from "../../base/assert.ts";
import { OutboxFullError, StorageError } from "../../base/errors.ts";
import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import type { Key, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, clocksEqual, descends, sync } from "../../core/dynamo/replica/dvvset.ts";
import { type DeviceEntry, LostDatabaseError, adviceAfter } from "../../host/driver/device-disk.ts";
import { LiveSource } from "../values/live.ts";
import { hasBirthBelow } from "./dated-bases.ts";
import { inherit, isApart } from "./dated-rows.ts";
import type { DeviceWriter } from "./device-writer.ts";
import { DraftLog } from "./draft-log.ts";
import { OpenPages, type PageHost } from "./open-pages.ts";
import {
  NEXT_STATES,
  ROW,
  type Row,
  UNSENT,
  asStored,
  belowRival,
  datedAsFirstGuess,
  fileRowsPrefix,
  includes,
  isConditional,
  isStored,
  rowsPrefix,
  nameOf,
  recordOf,
  released,
} from "./outbox-row.ts";
import { type SavedRow, fromDisk, toDisk } from "./saved-row.ts";

export { type Origin, ROW, type Row } from "./outbox-row.ts";

export const OUTBOX_ROWS_MAX = 10_000;
export const OUTBOX_BYTES_MAX = 32 * 2 ** 20;
export const STORED_ROWS_MAX = 100_000;
const STEPS_MAX = 1_000;
const DRAFTS_MAX = 50_000;

const NO_ROWS: readonly Row[] = [];

const bytesOf = ({ key, write, base }: Row): number =>
  write === undefined ? 0 : key.length + (write.value?.length ?? 0) + (base?.difference?.middle.length ?? 0);

export class Outbox {
  readonly count = new LiveSource(0, "live");
  readonly refused = new Set<Row>();
  /** The entries that include a change which a check has refused. */
  readonly builtOnRefused = new WeakSet<Row>();
  readonly pages: OpenPages;
  readonly log: DraftLog;
  /** Lets the page remove steps among these saved entries of a key, if it keeps their functions. */
  foldSteps: (key: Key, saved: readonly Row[], isFull: boolean) => void = () => undefined;
  readonly #host: PageHost;
  readonly #writer: DeviceWriter;
  readonly #changed: (keys: readonly Key[]) => void;
  /** The entries by name, oldest first. */
  readonly #rows = new Map<string, Row>();
  readonly #byKey = new Map<Key, readonly Row[]>();
  /** The drafts that are volatile, or for which there is no room. They do not count toward the limits. */
  readonly #overflow = new Set<Row>();
  /** The entries that can make room, oldest first: those that need no value, and those that are not counted. */
  readonly #expendable = { bytes: new Set<Row>(), entries: new Set<Row>() };
  /** The keys that have changed during `together`. */
  #changing: Set<Key> | undefined;
  readonly #dueChanges: (() => void)[] = [];
  #nextChanges: Promise<void> | undefined;
  #lastOrder = 0;
  /** The highest `order` of an entry that `queue` has saved. Saving a later one may still fail. */
  #savedOrder = 0;
  /** The number of new entries that are being written to disk. They already count toward the limits. */
  #saving = 0;
  #bytes = 0;
  #calls = 0;
  #counted = 0;
  /** The number of entries in the state "stored". */
  #stored = 0;

  constructor(host: PageHost, writer: DeviceWriter, changed: (keys: readonly Key[]) => void) {
    this.pages = new OpenPages(host, writer, (page) =>
      this.together(() => this.#rows.forEach(({ key, holder }) => holder === page && this.#changing!.add(key))),
    );
    this.log = new DraftLog(host, writer, this.pages);
    this.#host = host;
    this.#writer = writer;
    this.#changed = changed;
  }

  keys(): Iterable<Key> {
    return this.#byKey.keys();
  }

  /** Returns the key's entries, oldest first, without the refused ones. */
  rowsOf(key: Key): readonly Row[] {
    return this.#byKey.get(key) ?? NO_ROWS;
  }

  find(key: Key, operation: OperationId): Row | undefined {
    const row = this.named(key, operation);
    return row?.state === "refused" ? undefined : row;
  }

  /** Like `find`, but also returns a refused entry. */
  named(key: Key, operation: OperationId): Row | undefined {
    const rows = this.rowsOf(key);
    // Most keys have one entry or none, and building a name takes much longer than this comparison.
    if (rows.length <= 1 && this.refused.size === 0) return rows[0]?.operation === operation ? rows[0] : undefined;
    return this.#rows.get(rowsPrefix(key) + operation) ?? this.#rows.get(fileRowsPrefix(key) + operation);
  }

  /** The `order` of a call that is made now. */
  nextOrder(): number {
    return (this.#lastOrder = Math.max(this.#host.wall(), this.#lastOrder + 1 / 64));
  }

  /** Makes several changes, and tells the watchers only of their result. */
  together(change: () => void): void {
    if (this.#changing !== undefined) return change();
    const keys = (this.#changing = new Set<Key>());
    try {
      change();
    } finally {
      this.#changing = undefined;
      this.#recount();
      if (keys.size > 0) this.#changed([...keys]);
    }
  }

  /** Like `together`, for all changes that are requested in this turn, such as those for the answers of one frame. */
  togetherSoon(change: () => void): Promise<void> {
    this.#dueChanges.push(change);
    return (this.#nextChanges ??= Promise.resolve().then(() => {
      this.#nextChanges = undefined;
      this.together(() => this.#dueChanges.splice(0).forEach((each) => each()));
    }));
  }

  /** Whether there is an entry for this write, even a refused one. */
  has(row: Row): boolean {
    return this.#rows.has(nameOf(row));
  }

  /** Whether other tabs may be showing this entry. */
  isAnnounced(row: Row): boolean {
    return !this.#overflow.has(row) && this.log.stateOf(nameOf(row)) !== "unknown";
  }

  /** Returns the record as it will be once the key's entries, or the given ones, have been delivered. */
  over(key: Key, set: DvvSet, rows = this.rowsOf(key)): DvvSet {
    if (rows.length === 0) return set;
    if (rows.length === 1 && rows[0]!.write && !rows[0]!.spared) return sync(set, recordOf(rows[0]!));
    // Successive drafts cover each other, so going backwards skips nearly all of them.
    const isIn = (merged: DvvSet, row: Row) => row.write === undefined || descends(merged.clock, row.clock);
    const ranked = (row: Row) => (this.pages.hasPage(row) ? datedAsFirstGuess(row, rows, set) : belowRival(row, set));
    const shownAs = (row: Row) => recordOf(row.spared ? ranked(row) : row);
    return sync(
      set,
      rows.reduceRight((merged, row) => (isIn(merged, row) ? merged : sync(merged, shownAs(row))), EMPTY),
    );
  }

  /** Must precede a call's request, because a write that a node has stored has to be counted whatever the limit. */
  assertCanCount(key: Key, hasOtherDevices: () => boolean): void {
    if (this.#stored < STORED_ROWS_MAX || this.rowsOf(key).some(({ state }) => state === "stored")) return;
    // The only tab of a cluster never reaches its quorum, and must stay writable. Its writes have nowhere to go.
    if (!hasOtherDevices()) for (const row of this.#rows.values()) if (row.state === "stored") return this.remove(row);
    throw new OutboxFullError(`${STORED_ROWS_MAX} writes that too few nodes have stored`, false);
  }

  /** Adds a draft of this page in place of `former`, and starts to save it. */
  hold(row: Row, former?: Row): void {
    const replaced = former === undefined ? [] : [former];
    const name = nameOf(row);
    const same = this.#rows.get(name);
    const isSaved = same === undefined ? this.#writer.isPending(name) : !this.#overflow.has(same);
    const hasRoom = () => this.log.size < DRAFTS_MAX && this.#makeRoom(row, () => replaced);
    if (row.isVolatile || !(isSaved || hasRoom())) this.#overflow.add(row);
    // A name that the disk may have would take precedence over the log.
    else if (isSaved && this.log.stateOf(name) === undefined) void (this.#save(row), this.#writer.flushSoon());
    else this.log.add(name, row, former !== undefined && this.isAnnounced(former));
    if (!row.isVolatile) this.pages.claim(row);
    this.#replace(row.key, replaced, row);
  }

  /**
   * Adds a write that no node is known to have, or turns its draft into one. Resolves once the write would survive
   * closing this tab.
   */
  async queue(row: Row, wasSent: boolean): Promise<void> {
    const { key } = row;
    if (!this.#makeRoom(row) && !this.#shortenAll(() => this.#makeRoom(row)))
      throw new OutboxFullError(`${OUTBOX_ROWS_MAX} unsent writes and ${OUTBOX_BYTES_MAX} bytes`, wasSent);
    // A check may need a guest's writes one by one, and a role can gain a check while the guest is offline.
    const keepsSteps = row.origin !== undefined && row.file === undefined;
    const isStep = (old: Row) => isConditional(row) || (keepsSteps && !isStored(old) && old.file === undefined);
    const isNeeded = (old: Row) => isStep(old) || isApart(old, row) || (old.state === "draft" && this.pages.isOwn(old));
    const replacedBy = () => this.#replacedBy(row).filter((old) => old.operation !== row.operation && !isNeeded(old));
    inherit(row, replacedBy());
    const draft = this.find(key, row.operation);
    const isDraft = draft?.state === "draft";
    const [count, bytes] = this.has(row) ? [0, 0] : [1, bytesOf(row)];
    this.#saving += count;
    this.#bytes += bytes;
    // A draft changes at once, because the sender may have it. Any other entry must not be sent before it is saved.
    if (isDraft) this.amend(draft, row);
    else this.#save(row);
    try {
      await this.#writer.flush(true);
    } catch (error) {
      const isInDoubt = wasSent || (error instanceof LostDatabaseError && error.mayTakeEffect);
      throw new StorageError(
        `No node is reachable, and this device could not save the write (${String(error)}). ` +
          `${isInDoubt ? "The write may still take effect" : "Nothing was written"}; earlier writes are safe. ` +
          adviceAfter(error),
      );
    } finally {
      this.#saving -= count;
      this.#bytes -= bytes;
    }
    this.together(() => {
      if (!isDraft) this.#move(row, [row]);
      if (this.find(key, row.operation) === row) this.#replace(key, replacedBy());
      this.#savedOrder = Math.max(this.#savedOrder, row.order);
      const isFull = () => this.rowsOf(key).length > STEPS_MAX || this.#excess(0, 0) !== undefined;
      this.foldSteps(key, this.#savedRowsOf(key), isFull());
      if (isFull()) this.#mergeSteps(key, this.#savedRowsOf(key));
    });
  }

  /** Adds or updates an entry whose write a node has stored. Nothing is lost if the device cannot save the entry. */
  track(given: Row): void {
    const fits = this.#makeRoom(given);
    if (!fits && given.state === "kept") return this.settle(given);
    const row = fits ? given : asStored(given, false);
    const replaced = this.#replacedBy(row).filter((old) => !isApart(old, row));
    inherit(row, replaced);
    const draft = this.#rows.get(nameOf(row));
    // The call is about to resolve. If this page then crashed, the other tabs would not count the write.
    if (draft !== undefined && !this.isAnnounced(draft) && row.state !== "kept")
      this.#writer.announce([[nameOf(row), toDisk(row)]]);
    this.#save(row, true);
    this.#move(row, replaced);
    // The disk must not keep the value of an entry that may no longer be sent.
    if (row.write === undefined) this.#writer.flushSoon();
  }

  /** Puts `row` in the place of an entry, as a different form of the same write. */
  amend(former: Row, row: Row): void {
    if (row.holder !== undefined && this.pages.isOwn(former)) this.pages.claim(row);
    this.#save(row);
    this.#move(row, [former]);
    this.#writer.flushSoon();
  }

  /** Notes that the write may be sent from now on. Resolves when the disk has stored or rejected the stamp. */
  stamp(row: Row, since: Generation): Promise<void> {
    row.since = since;
    if (this.#rows.get(nameOf(row)) !== row) return Promise.resolve();
    this.#save(row);
    // A disk that is full must not keep the outbox from being delivered, which is what makes room on it.
    return this.#writer.flush(true).catch(() => undefined);
  }

  /** A `Restamped` for this entry, whose only attempt was refused. */
  restamp(row: Row, since: Generation): boolean {
    // The entry counts as unsent again, so that its own old actors are replaced, and its context is checked.
    const isOld = hasBirthBelow(row.write, since);
    void this.stamp(row, isOld ? UNSENT : since);
    return !isOld;
  }

  /** Called when a write reaches its quorum. Removes the write's entry, if any, and the entries that it replaces. */
  settle(row: Row): void {
    this.log.onAcknowledged(row);
    const replaced = this.#byKey.has(row.key) || this.has(row) ? this.#replacedBy(row) : [];
    const isAwaited = replaced.some((old) => old.state === "draft" && this.isAnnounced(old));
    this.#replace(row.key, replaced);
    // Other tabs count the draft, and may wait for it, until the disk has dropped it. An import's deletes can wait.
    if (isAwaited && this.#counted === 0) this.#writer.flushSoon();
  }

  /** The unsent entries that this one includes. */
  stepsOf(row: Row, among = this.rowsOf(row.key)): Row[] {
    const isStep = (old: Row) =>
      old.key === row.key &&
      !isStored(old) &&
      old.file === undefined &&
      !this.pages.isInCall(old) &&
      includes(row, old);
    return among.filter(isStep);
  }

  /** One refused entry replaces the earlier steps that it includes, unless `restore-retries.ts` needs them. */
  refuse(row: Row, error: NonNullable<Row["refusal"]>, followsRestore = false): void {
    const { message, reason, role, action, target, allowed, issues } = error;
    const refusal = { message, reason, role, action, target, allowed, followsRestore, ...(issues && { issues }) };
    const refused: Row = { ...released(row), state: "refused", refusal };
    const steps = followsRestore ? [] : this.stepsOf(row, [...this.rowsOf(row.key), ...this.refused]);
    inherit(refused, steps);
    if (reason === "invalid")
      for (const later of this.rowsOf(row.key)) if (includes(later, row)) this.builtOnRefused.add(later);
    this.#save(refused);
    // If the disk fails, it still has the unmarked entry, which the next visit sends again.
    this.#writer.flush(true).catch(() => undefined);
    this.#move(refused, [row, ...steps]);
  }

  remove(row: Row): void {
    this.#replace(row.key, [row]);
  }

  /** Removes the entry of a call that has failed. The disk follows at once, or the next visit would send the write. */
  withdraw(row: Row): void {
    this.remove(row);
    if (!row.isVolatile) this.#writer.flushSoon();
  }

  /** Counts a write that has no entry, such as a file that is still being read, until the result is called. */
  countCall(): () => void {
    let isCounted = true;
    this.#calls++;
    this.#recount();
    return () => {
      if (isCounted) this.#calls--;
      isCounted = false;
      this.#recount();
    };
  }

  /** Returns the device entries that would delete the whole outbox. */
  deletions(): DeviceEntry[] {
    return [...this.#rows.keys()].map((name) => [name, undefined]);
  }

  /** Loads entries from the disk or from another tab. The watchers learn of them together with the `changed` keys. */
  load(entries: readonly DeviceEntry[], isAnnounced = false, changed: readonly Key[] = []): void {
    this.together(() => {
      for (const key of changed) this.#changing!.add(key);
      this.#loadRows(entries);
      this.pages.load(entries, isAnnounced);
    });
  }

  #loadRows(entries: readonly DeviceEntry[]): void {
    const saved = entries.filter(([name]) => name.startsWith(ROW)) as [string, SavedRow | undefined][];
    const rows = saved.map(([name, row]) => [name, row && fromDisk(row), row?.batch] as const);
    for (const [name, row, batch] of rows.sort((a, b) => (a[1]?.order ?? 0) - (b[1]?.order ?? 0))) {
      const before = this.#rows.get(name);
      // Another tab has sent the entry, or has stamped its only attempt again.
      if (before !== undefined && row?.since !== undefined && row.since !== UNSENT && isSame(before, row))
        before.since = before.since === UNSENT ? row.since : Math.max(before.since ?? 0, row.since);
      // This tab's pending changes are newer. An unchanged entry keeps its identity, because it may be in delivery.
      if (this.#writer.isPending(name) || before?.isVolatile) continue;
      const isTwin = before !== undefined && row?.holder !== undefined && this.pages.isOwn(before);
      if (!isTwin) this.log.load(name, row, batch);
      // Two tabs are making the same write, such as the same `create`. Each goes on with its own entry.
      if (isTwin || isSame(before, row)) continue;
      if (before !== undefined) this.#drop(before);
      if (row !== undefined) this.#add(row);
      const key = (row ?? before)?.key;
      if (key !== undefined) this.#changing!.add(key);
    }
  }

  #recount(): void {
    if (this.#changing === undefined) this.count.set(this.#counted + this.#calls);
  }

  #replacedBy(row: Row): Row[] {
    const same = this.#rows.get(nameOf(row));
    const rows = same?.refusal ? [same, ...this.rowsOf(row.key)] : this.rowsOf(row.key);
    // Among the writes that nodes stored under their own dots, only the latest for each key is tracked.
    return rows.filter((old) => old.operation === row.operation || !old.write || includes(row, old));
  }

  #replace(key: Key, old: readonly Row[], row?: Row): void {
    if (old.length === 0 && row === undefined) return;
    for (const each of old) {
      const name = nameOf(each);
      const present = this.#rows.get(name) ?? each;
      const isRemoved = each.operation !== row?.operation;
      if (isRemoved && this.isAnnounced(present)) {
        const isUnsaved = this.log.stateOf(name) !== undefined && this.pages.isOwn(present);
        this.#writer.set(name, { isAnnounced: true, isReplaced: row?.state === "queued", isUnsaved });
      }
      if (isRemoved) this.log.remove(name);
      this.#drop(each);
    }
    if (row !== undefined) {
      // Every tab derives the same name for a merge or a conflict, so another tab's may be here already.
      this.#drop(row);
      this.#add(row);
    }
    this.#recount();
    if (this.#changing === undefined) this.#changed([key]);
    else this.#changing.add(key);
  }

  /** Adds an entry whose write may have had another state until now. */
  #move(row: Row, old: readonly Row[]): void {
    const from = this.#rows.get(nameOf(row))?.state ?? row.state;
    if (from !== row.state && !NEXT_STATES[from].includes(row.state))
      fail(`a ${from} entry cannot become ${row.state}`);
    this.#replace(row.key, old, row);
  }

  #excess(rows: number, bytes: number): "entries" | "bytes" | undefined {
    const exempt = this.#stored + this.#overflow.size + this.log.size;
    if (this.#rows.size - exempt + this.#saving + rows > OUTBOX_ROWS_MAX) return "entries";
    return this.#bytes + bytes > OUTBOX_BYTES_MAX ? "bytes" : undefined;
  }

  #makeRoom(row: Row, replacedBy = () => this.#replacedBy(row)): boolean {
    const places = (each: Row) => (each.state === "stored" || each.state === "draft" ? 0 : 1);
    if (this.#excess(places(row), bytesOf(row)) === undefined) return true;
    for (;;) {
      const replaced = replacedBy().filter((old) => !this.#overflow.has(old));
      const added = (sizeOf: (each: Row) => number) => replaced.reduce((sum, old) => sum - sizeOf(old), sizeOf(row));
      const over = this.#excess(added(places), added(bytesOf));
      if (over === undefined) return true;
      const [oldest, next] = this.#expendable[over];
      const old = oldest?.operation === row.operation ? next : oldest;
      if (old === undefined) return false;
      if (over === "entries") this.remove(old);
      else this.amend(old, asStored(old, false));
    }
  }

  #savedRowsOf(key: Key): Row[] {
    return this.rowsOf(key).filter(({ order }) => order <= this.#savedOrder);
  }

  /** Folds the steps of all keys, and merges them if that has not made room. Returns the result of `hasRoom`. */
  #shortenAll(hasRoom: () => boolean): boolean {
    if (this.#rows.size === this.#byKey.size) return false;
    this.together(() => [...this.keys()].forEach((key) => this.foldSteps(key, this.#savedRowsOf(key), true)));
    if (hasRoom()) return true;
    this.together(() => [...this.keys()].forEach((key) => this.#mergeSteps(key, this.rowsOf(key))));
    return hasRoom();
  }

  /** A merged entry is released, because running its own function again would drop the changes of the other steps. */
  #mergeSteps(key: Key, among: readonly Row[]): void {
    const rows = among.filter(({ state, file }) => state === "queued" && file === undefined);
    const steps: Row[] = [];
    for (const [at, row] of rows.entries()) {
      if (rows[at + 1] !== undefined && includes(rows[at + 1]!, row)) steps.push(row);
      else if (steps.length > 0) {
        const merged = released(row);
        inherit(merged, steps);
        this.#save(merged);
        this.#replace(key, [...steps.splice(0), row], merged);
      }
    }
  }

  #save(row: Row, isOptional = false): void {
    const name = nameOf(row);
    this.log.remove(name);
    this.#writer.set(name, { value: () => toDisk(row), isAnnounced: true, isOptional });
  }

  #add(row: Row): void {
    this.#rows.set(nameOf(row), row);
    this.pages.count(row, 1);
    this.#lastOrder = Math.max(this.#lastOrder, row.order);
    if (!this.#overflow.has(row)) this.#bytes += bytesOf(row);
    if (row.state === "refused") return void this.refused.add(row);
    const rows = [...this.rowsOf(row.key)];
    let at = rows.length;
    while (at > 0 && isBefore(row, rows[at - 1]!)) at--;
    rows.splice(at, 0, row);
    this.#byKey.set(row.key, rows);
    this.#tally(rows, at, 1);
  }

  #drop(named: Row): void {
    const row = this.#rows.get(nameOf(named));
    if (row === undefined) return;
    this.pages.count(row, -1);
    this.#rows.delete(nameOf(row));
    if (!this.#overflow.delete(row)) this.#bytes -= bytesOf(row);
    if (this.refused.delete(row)) return;
    const rows = [...this.rowsOf(row.key)];
    const at = rows.indexOf(row);
    this.#tally(rows, at, -1);
    rows.splice(at, 1);
    if (rows.length === 0) this.#byKey.delete(row.key);
    else this.#byKey.set(row.key, rows);
  }

  /** Adds or subtracts what the entry at this place contributes to the counts. */
  #tally(rows: readonly Row[], at: number, sign: number): void {
    const before = rows[at - 1];
    const row = rows[at]!;
    const after = rows[at + 1];
    this.#counted += sign * (countOf(before, row) + countOf(row, after) - countOf(before, after));
    if (row.state === "stored") this.#stored += sign;
    const change = sign > 0 ? "add" : "delete";
    if (row.state === "kept") this.#expendable.entries[change](row);
    if (isStored(row) && row.write !== undefined) this.#expendable.bytes[change](row);
  }
}

function countOf(row: Row | undefined, next: Row | undefined): number {
  if (row === undefined || row.state === "kept" || row.isVolatile) return 0;
  return next?.state === "queued" && includes(next, row) ? 0 : 1;
}

/** All tabs must agree on the order, or two of them could wait for each other. */
function isBefore(a: Row, b: Row): boolean {
  if (a.order !== b.order) return a.order < b.order;
  return includes(b, a) || (!includes(a, b) && (a.holder ?? "") < (b.holder ?? ""));
}

function isSame(a: Row | undefined, b: Row | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const fields = ["state", "order", "holder", "guess", "clearsUntil", "sentAt"] as const;
  return (
    fields.every((field) => a[field] === b[field]) &&
    a.refusal?.message === b.refusal?.message &&
    a.refusal?.followsRestore === b.refusal?.followsRestore &&
    String(a.spared) === String(b.spared) &&
    JSON.stringify(a.base?.firstDots) === JSON.stringify(b.base?.firstDots) &&
    a.write?.actor === b.write?.actor &&
    String(a.steps?.map(({ actor }) => actor)) === String(b.steps?.map(({ actor }) => actor)) &&
    a.file?.isUncut === b.file?.isUncut &&
    clocksEqual(a.clock, b.clock)
  );
}
