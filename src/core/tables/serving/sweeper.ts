/**
 * The deletes that the leader appends of its own accord: expired items, the rows of dropped tables, and the
 * oldest records of streams.
 *
 * Expired items are deleted through the log before a request would see them, so that the next leader's clocks cannot
 * bring them back.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { parseAddress } from "../rows/address.ts";
import { isDropMarker, remainsOfDropped } from "../plain/drop.ts";
import { type Row, batchesOf, rowWeight } from "../rows/entry.ts";
import { settingsAddress } from "../plain/item.ts";
import type { Gate } from "../partitions/gate.ts";
import type { Decision, PendingEntries } from "./pending-entries.ts";
import type { Replica } from "../raft/replica.ts";
import { type WriteRequest, isDynamoDbCall } from "../request-kinds.ts";
import { DYNAMODB_BYTES_MAX } from "../table-request.ts";
import { PAGE_WEIGHT } from "../rows/rows.ts";
import { STREAM_MARK } from "../rows/stream-rows.ts";
import { RECORD_BYTES_MAX, recordBytesMax, renewedMark, surplusRecords } from "./stream-upkeep.ts";

/** Typed tables count their time to live in seconds. */
const TTL_CHECK_MS = 1_000;
/** The most rows that are deleted in one step. The next slice waits until they are committed. */
const SLICE_ROWS = 2_048;
/** A stream may copy the items that expire into records, so a slice also ends at this weight of them. */
const SLICE_WEIGHT = 1_048_576;

export class Sweeper {
  readonly #replica: Replica;
  readonly #pending: PendingEntries;
  /** A drop has further slices, or an earlier leader may have stopped in the middle of one. */
  #mayHaveDropped = true;
  /** The last entry that deleted rows of a dropped table. */
  #droppedUpTo = 0;
  /** When typed items are next checked for expiry (0 between two slices), and the last entry that deleted any. */
  #typedExpiry = { checkAt: 0, index: 0 };
  /** The last entry that trimmed records. Undefined until this term has renewed the mark of the streams. */
  #trimmedUpTo: number | undefined;

  constructor(replica: Replica, pending: PendingEntries) {
    this.#replica = replica;
    this.#pending = pending;
  }

  get memory(): unknown {
    return [this.#mayHaveDropped, this.#droppedUpTo, this.#typedExpiry, this.#trimmedUpTo];
  }

  /** Whether any row, committed or not, can expire. */
  get hasExpiring(): boolean {
    return this.#replica.log.rows.firstExpiry < Infinity || this.#pending.expiring > 0;
  }

  /** Whether the committed rows still include some of a dropped table. */
  get isDropping(): boolean {
    return this.#replica.log.commitIndex < this.#droppedUpTo;
  }

  /**
   * Whether this write must wait for a drop. A large drop takes seconds, so DynamoDB's requests, which have no order
   * among each other, wait only if they may need the table's name, or the space that counts once it is committed.
   */
  holdsBack(request: WriteRequest): boolean {
    if (!this.isDropping) return false;
    if (!isDynamoDbCall(request)) return true;
    const { log, host, bytesMax } = this.#replica;
    if (log.rows.bytes + this.#pending.weight + DYNAMODB_BYTES_MAX > bytesMax) return true;
    return host.dynamoDb?.()?.needsDroppedName(request, this.#pending.view) ?? true;
  }

  /** Whether the committed rows still include typed items that have been found expired. */
  get isExpiringTyped(): boolean {
    return this.#replica.log.commitIndex < this.#typedExpiry.index;
  }

  /** Deletes the expired rows that `gate` does not protect. Returns false if more remain for a later slice. */
  expire(clock: Millis, gate?: Gate): boolean {
    const { log } = this.#replica;
    const { rows, expiring } = this.#pending;
    if (log.rows.firstExpiry > clock && expiring === 0) return true;
    const slice = log.rows.expiredAt(clock, SLICE_ROWS);
    const committed = slice.filter(([address]) => !rows.has(address));
    const pending = [...rows.values()].filter((row) => row[3] > 0 && row[3] <= clock);
    const expired = [...committed, ...pending].map(([address]) => address);
    this.#delete(gate === undefined ? expired : expired.filter((address) => gate.mayExpire(address)));
    return slice.length < SLICE_ROWS;
  }

  /** Whether a read could see an expired row. Locked rows do not count, because the gate holds back their readers. */
  hasExpired(clock: Millis, gate?: Gate): boolean {
    const { rows } = this.#replica.log;
    if (rows.firstExpiry > clock) return false;
    return rows.expiredAt(clock, 1 + (gate?.locks.size ?? 0)).some(([address]) => gate?.locks.has(address) !== true);
  }

  /**
   * Deletes the typed items whose time to live has passed. Returns false if more remain, or if the index of their
   * expiry times is still being built. The host must have loaded the engine.
   */
  expireTyped(clock: () => Millis): boolean {
    const { log, host, disk } = this.#replica;
    if (disk.isFailing) return true;
    if (host.now < this.#typedExpiry.checkAt) return true;
    if (this.#typedExpiry.checkAt === 0 && this.isExpiringTyped) return false;
    const expired = this.#replica.unlessBuilding(() => host.dynamoDb!()!.expired(log.rows, clock(), SLICE_ROWS));
    if (expired === "building") return false;
    // An uncommitted entry may have extended the item's time, or disabled its table's time to live.
    const isPending = (address: string): boolean =>
      [address, settingsAddress(parseAddress(address).table)].some((each) => this.#pending.rows.has(each));
    const isWhole = this.#deleteTyped(expired.filter((address) => !isPending(address)));
    const index = expired.length > 0 ? log.last.index : this.#typedExpiry.index;
    const isDone = isWhole && expired.length < SLICE_ROWS;
    this.#typedExpiry = { checkAt: isDone ? host.now + TTL_CHECK_MS : 0, index };
    return isDone;
  }

  /** Must run before the term's first write, so that no record hides a gap in its stream. */
  keepStreams(): void {
    const { log, disk } = this.#replica;
    if (disk.isFailing || log.commitIndex < (this.#trimmedUpTo ?? 0)) return;
    const mark = this.#trimmedUpTo === undefined ? renewedMark(log) : undefined;
    if (mark !== undefined) this.#pending.append({ rows: [mark] });
    const surplus =
      log.rows.recordBytes > RECORD_BYTES_MAX ? surplusRecords(log.rows, recordBytesMax(this.#replica)) : [];
    this.#delete(surplus);
    this.#trimmedUpTo = surplus.length > 0 ? log.last.index : 0;
  }

  /** Must run before any further write, so that a table of the same name starts empty. */
  finishDrops(appended?: Decision): void {
    if (!this.#mayHaveDropped && appended?.rows.some(isDropMarker) !== true) return;
    if (this.#mayHaveDropped && this.isDropping) return;
    const remains = remainsOfDropped(this.#pending.view, SLICE_ROWS);
    this.#mayHaveDropped = remains.length >= SLICE_ROWS;
    this.#delete(remains);
    if (remains.length > 0) this.#droppedUpTo = this.#replica.log.last.index;
  }

  /** Returns false if it has left some of the items for a later slice. */
  #deleteTyped(addresses: readonly string[]): boolean {
    const { log, host } = this.#replica;
    const { view } = this.#pending;
    if (view.at(STREAM_MARK) === undefined) {
      this.#delete(addresses);
      return true;
    }
    const [slice = []] = batchesOf(addresses, (address) => rowWeight(view.at(address)!), SLICE_WEIGHT);
    const context = { view, index: log.last.index + 1, wall: host.wall };
    const deletes = slice.map((address): Row => [address, null, context.index, 0]);
    if (deletes.length > 0)
      this.#pending.append({ rows: host.dynamoDb!()!.withRecords(deletes, context, { isExpiry: true }) });
    return slice.length === addresses.length;
  }

  #delete(addresses: readonly string[]): void {
    const { log } = this.#replica;
    for (const run of batchesOf(addresses, (address) => rowWeight([address, null, 0, 0]), PAGE_WEIGHT))
      this.#pending.append({ rows: run.map((address) => [address, null, log.last.index + 1, 0]) });
  }
}
