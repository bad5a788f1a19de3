/**
 * Runs exports and point-in-time reads during faults. At random times, the checker gathers some partitions at a running
 * node, writes them to an archive, reads the archive back and compares it with the client history
 * (`client-history.ts`). It checks two invariants:
 * - `archive`: the archive contains every put (or its replacement) that was acknowledged before the last attempt to
 *   gather its partition began, if enough known nodes had the put. Once the cluster has settled, the archive equals the
 *   owners' records.
 * - `look-back`: a point-in-time read returns every put acknowledged by the chosen time (or whatever had replaced it by
 *   then) and no later put, if the partition's history covers that time.
 *
 * `record-checker.ts` also checks the gathered records. Limits: each node runs one export at a time, and the export is
 * discarded if the node stops.
 */

import { ringOf } from "../../core/dynamo/ring/ring.ts";
import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import { partitionOf, positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { type DvvSet, equal, sync } from "../../core/dynamo/replica/dvvset.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { GatheredPart, GatheredRecord, Gathering } from "../../core/extensions/backup/partition-read.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import { stateAt } from "../../core/extensions/backup/point-in-time.ts";
import { presentMembers } from "../../core/dynamo/membership/membership.ts";
import { type ArchivePiece, ArchiveReader, ArchiveWriter } from "../../host/wire/archive.ts";
import { PROTOCOL_VERSION } from "../../core/dynamo/protocol/protocol-versions.ts";
import { PutCopies } from "./put-copies.ts";
import type { RecordChecker } from "./record-checker.ts";
import { InvariantViolation } from "./invariant.ts";
import type { History, Operation } from "../clients/client-history.ts";
import type { Simulator } from "../world/simulator.ts";
import { WALL_START } from "../world/host.ts";
import type { Sometimes } from "./sometimes.ts";

const PARTITIONS_MAX = 4;
const PARTITIONS_AT_REST_MAX = 12;
const PART_TIMEOUTS_MS: readonly Millis[] = [500, 3_000, 20_000];

interface Due {
  readonly operation: Operation;
  /** How many members known to the exporter had the put when it was acknowledged. */
  readonly needed: number;
}

interface Export {
  readonly node: NodeId;
  /** The virtual time of a point-in-time read; undefined for an export. */
  readonly moment: Millis | undefined;
  /** All versions received for each key of the current partition. */
  all: Map<Key, DvvSet[]>;
  readonly atRest: boolean;
  readonly partitions: Partition[];
  readonly writer: ArchiveWriter;
  readonly chunks: Uint8Array[];
  /** The partition being gathered. The fields below refer to this partition. */
  part: Partition;
  request: RequestId;
  due: readonly Due[];
  sets: Map<Key, DvvSet>;
  readonly written: Map<Key, DvvSet>;
}

export class BackupChecker {
  readonly #simulator: Simulator;
  readonly #history: History;
  readonly #recordChecker: RecordChecker;
  readonly #copies: PutCopies;
  readonly #prng: Prng;
  readonly #sometimes: Sometimes;
  readonly #exports = new Map<NodeId, Export>();
  /** Whether nodes keep the history of the bucket `carts`. */
  readonly #keepsPast: boolean;
  /** Time ranges that are wrongly considered covered, because a node with a late clock declared a member dormant. */
  readonly #misdated: { readonly from: Millis; readonly until: Millis }[] = [];
  partEndedAt: Millis = 0;

  constructor(
    simulator: Simulator,
    history: History,
    recordChecker: RecordChecker,
    prng: Prng,
    sometimes: Sometimes,
    keepsPast: boolean,
  ) {
    this.#keepsPast = keepsPast;
    this.#simulator = simulator;
    this.#history = history;
    this.#recordChecker = recordChecker;
    this.#copies = new PutCopies(simulator, history);
    this.#prng = prng;
    this.#sometimes = sometimes;
  }

  get unfinished(): number {
    return this.#exports.size;
  }

  /** Schedules exports at random times between `from` and `until`. */
  schedule(from: Millis, until: Millis): void {
    // A long run gets about as many exports as three short ones.
    const meanMs = Math.floor(this.#prng.pick([500, 2_000, 8_000])! * Math.max(1, (until - from) / 100_000));
    for (let at = from + this.#prng.below(2 * meanMs); at < until; at += 1 + this.#prng.below(2 * meanMs))
      this.#simulator.after(at - this.#simulator.now, () => {
        const node = this.#prng.pick(this.#simulator.running);
        const looksBack = this.#keepsPast && this.#prng.chance(0.7);
        if (node !== undefined) this.#begin(node, PARTITIONS_MAX, false, looksBack);
      });
  }

  /** Starts an export that must equal the owners' records. Call this once the cluster has settled. */
  exportAtRest(node: NodeId): void {
    this.#exports.delete(node);
    this.#begin(node, PARTITIONS_AT_REST_MAX, true, false);
  }

  /** Starts a point-in-time read at a random time of the run. Call this once the cluster has settled. */
  lookBackAtRest(node: NodeId): void {
    this.#exports.delete(node);
    if (this.#keepsPast) this.#begin(node, PARTITIONS_AT_REST_MAX, true, true);
  }

  /** The range is empty unless the declaring node's clock is behind. */
  #noteDormant(declarer: NodeId, silentMs: Millis): void {
    const from = this.#simulator.wallAt(declarer) - WALL_START - silentMs;
    this.#misdated.push({ from, until: this.#simulator.now - silentMs });
  }

  onStep(node: NodeId, effects: readonly Effect[]): void {
    const own = this.#exports.get(node);
    for (const effect of effects) {
      if (effect.kind === "note" && effect.note.what === "dormant") this.#noteDormant(node, effect.note.silentMs);
      if (effect.kind !== "note" || effect.note.what !== "gather-began" || effect.note.partition !== own?.part)
        continue;
      own.due = this.#acknowledgedIn(own.part, node);
      own.sets = new Map();
      if (effect.note.attempt > 1) this.#sometimes.reached("gathering begun again");
    }
  }

  #begin(node: NodeId, most: number, atRest: boolean, looksBack: boolean): void {
    const parameters = this.#simulator.viewOf(node)?.parameters;
    if (parameters === undefined || this.#exports.has(node)) return;
    const keys = [...this.#history.keys.keys()].filter((key) => !looksBack || key.startsWith("carts/"));
    const known = keys.map((key) => partitionOf(positionOf(key), parameters.partitions));
    const partitions = this.#prng.shuffled([...new Set(known)]).slice(0, most);
    const writer = new ArchiveWriter(this.#prng.hex(16));
    const head = { protocol: PROTOCOL_VERSION, cluster: "sim", parameters, exporter: node, beganAt: 0, prefix: "" };
    const chunks = [writer.head(head)];
    const { now } = this.#simulator;
    const own: Export = {
      node,
      moment: looksBack
        ? now - this.#prng.below(Math.min(now, this.#prng.pick([2_000, 20_000, 200_000, 400_000])!))
        : undefined,
      all: new Map(),
      atRest,
      partitions,
      writer,
      chunks,
      part: -1,
      request: 0,
      due: [],
      sets: new Map(),
      written: new Map(),
    };
    this.#exports.set(node, own);
    this.#next(own);
  }

  #next(own: Export): void {
    const { node } = own;
    const partition = own.partitions.shift();
    if (partition === undefined) {
      this.#exports.delete(node);
      this.#checkArchive(own);
      this.#sometimes.reached("archive finished");
      return;
    }
    own.part = partition;
    own.due = [];
    own.sets = new Map();
    own.all = new Map();
    const timeoutMs = own.atRest ? 20_000 : this.#prng.pick(PART_TIMEOUTS_MS)!;
    const w = own.atRest || this.#prng.chance(0.7) ? undefined : 1;
    const wanted: Gathering =
      own.moment === undefined
        ? { partition, stores: ["hints", "records"], prefix: "", moment: 0, w, timeoutMs }
        : {
            partition,
            stores: ["hints", "records", "history"],
            prefix: "carts/",
            moment: WALL_START + Math.floor(own.moment),
            w,
            timeoutMs,
          };
    own.request = this.#simulator.gather(node, wanted, (what) => {
      if (this.#exports.get(node) !== own) return;
      if (what === undefined || what.outcome === "failed") {
        this.#exports.delete(node);
        return;
      }
      if (what.outcome === "page") {
        this.#take(own, what.records);
        // Simulate clients that pause before they request the next page.
        const pauseMs = this.#prng.chance(0.1) ? this.#prng.below(3_000) : 0;
        const { request } = own;
        this.#simulator.after(pauseMs, () => this.#simulator.gatherMore(node, request));
        return;
      }
      this.partEndedAt = this.#simulator.now;
      this.#checkPart(own, what.part);
      this.#next(own);
    });
  }

  #take(own: Export, records: readonly GatheredRecord[]): void {
    own.chunks.push(...own.writer.recordsOf(own.part, records));
    for (const { key, set } of records) {
      this.#recordChecker.check(key, set, own.node, "exports", true);
      own.all.set(key, [...(own.all.get(key) ?? []), set]);
      merge(own.sets, key, set);
      merge(own.written, key, set);
    }
  }

  #checkPart(own: Export, part: GatheredPart): void {
    const name = this.#simulator.nameOf(own.node);
    const { partition, coversW, members, attempts, unread } = part;
    assert(partition === own.part, "the export returned a different partition from the one requested");
    own.writer.part({ partition, beganAt: 0, endedAt: 0, coversW, attempts, members, unread });
    const w = this.#simulator.viewOf(own.node)?.parameters.w ?? 1;
    if (coversW > w) this.#sometimes.reached("gathering left some unread");
    if (own.moment !== undefined) {
      this.#checkPointInTimeRead(own, own.moment, part, w);
      return;
    }
    for (const { operation, needed } of own.due) {
      if (operation.forgiven || operation.reaped || operation.copiesLost > 0 || needed < coversW) continue;
      const set = own.sets.get(operation.key);
      if (set !== undefined && this.#history.of(operation.key).shows(set, operation)) continue;
      throw new InvariantViolation(
        "archive",
        `an export by ${name} should cover writes on ${coversW} or more nodes in partition ${partition}, but lacks ` +
          `put ${operation.index} of ${operation.key} (${operation.operation.slice(0, 6)}), ` +
          `acknowledged earlier by ${needed} nodes`,
      );
    }
    if (own.atRest) this.#checkSettled(own, part, w);
  }

  /** Counts the nodes that have the put but that the exporter could not query, because it did not know them. */
  #countUnknownHolders(operation: Operation, members: readonly NodeId[]): number {
    const strangers = this.#simulator.nodes.filter((node) => !members.includes(node));
    return strangers.filter((node) => this.#copies.isAt(node, operation)).length;
  }

  #checkPointInTimeRead(
    { node, part, all }: Export,
    moment: Millis,
    { coversW, members }: GatheredPart,
    w: number,
  ): void {
    const { parameters } = this.#simulator.viewOf(node) ?? {};
    const at = WALL_START + Math.floor(moment);
    if (coversW > w) this.#sometimes.reached("past not covered");
    for (const history of this.#history.keys.values()) {
      const { key, operations } = history;
      if (!key.startsWith("carts/") || partitionOf(positionOf(key), parameters?.partitions ?? 1) !== part) continue;
      const state = stateAt(all.get(key) ?? [], at);
      this.#recordChecker.check(key, state, node, "reads from history", true);
      if (state.siblings.some((sibling) => sibling.at > at))
        throw new InvariantViolation("look-back", `a point-in-time read of ${key} found a later write`);
      if (this.#misdated.some(({ from, until }) => from <= moment && moment < until)) continue;
      for (const operation of operations) {
        const { acknowledged, forgiven, reaped, copiesLost } = operation;
        if (acknowledged === undefined || Math.ceil(acknowledged.at) > moment - 1) continue;
        if (forgiven || reaped || copiesLost > 0) continue;
        if (acknowledged.needed - this.#countUnknownHolders(operation, members) < coversW) continue;
        this.#sometimes.reached("looked back at an acknowledged put");
        if (history.shows(state, operation)) continue;
        throw new InvariantViolation(
          "look-back",
          `a point-in-time read at ${moment} by ${this.#simulator.nameOf(node)} should cover writes on ${coversW} ` +
            `or more nodes, but lacks put ${operation.index} of ${key} (${operation.operation.slice(0, 6)}), ` +
            `acknowledged at ${acknowledged.at} by ${acknowledged.needed} nodes`,
        );
      }
    }
  }

  /** In a settled cluster, every running node must reply, and all must have the same records. */
  #checkSettled(own: Export, { partition, unread }: GatheredPart, w: number): void {
    const simulator = this.#simulator;
    const silent = unread.filter((node) => simulator.stateOf(node) === "running");
    const lost = unread.length - silent.length;
    if (silent.length > 0 && lost < w)
      throw new InvariantViolation(
        "archive",
        `in a settled cluster, ${simulator.nameOf(own.node)} did not receive all of partition ${partition} from ` +
          `${silent.map((node) => simulator.nameOf(node)).join(" ")}`,
      );
    const view = simulator.viewOf(own.node);
    if (view === undefined) return;
    const { owners, counted } = ringOf(view).preferenceList(partition);
    if (counted.every((node) => unread.includes(node))) return;
    const owner = owners.find((each) => simulator.stateOf(each) !== "wiped");
    for (const key of this.#history.keys.keys()) {
      if (owner === undefined || partitionOf(positionOf(key), view.claims.length) !== partition) continue;
      const held = simulator.diskOf(owner).get("records", recordAddress(key, positionOf(key)))?.set;
      const set = own.sets.get(key);
      if (held === set || (held !== undefined && set !== undefined && equal(held, set))) continue;
      throw new InvariantViolation(
        "archive",
        `in a settled cluster, an export by ${simulator.nameOf(own.node)} differs from the owners' records of ${key}`,
      );
    }
  }

  /** Reading the archive must return exactly the records that were written to it. */
  #checkArchive(own: Export): void {
    own.chunks.push(own.writer.manifest(0).bytes);
    const reader = new ArchiveReader();
    const pieces: ArchivePiece[] = own.chunks.flatMap((chunk) => reader.push(chunk));
    reader.end();
    const read = new Map<Key, DvvSet>();
    for (const piece of pieces)
      if (piece.kind === "records") for (const { key, set } of piece.records) merge(read, key, set);
    const same =
      read.size === own.written.size &&
      [...own.written].every(([key, set]) => {
        const other = read.get(key);
        return other !== undefined && equal(other, set);
      });
    if (!same) throw new InvariantViolation("archive", "an archive does not read back as it was written");
  }

  #acknowledgedIn(partition: Partition, node: NodeId): Due[] {
    const view = this.#simulator.viewOf(node);
    const partitions = view?.parameters.partitions ?? 1;
    const known = new Set(view === undefined ? [] : presentMembers(view).map((member) => member.node));
    // Two kinds of unknown nodes may have accepted writes without involving a known member: new nodes that left before
    // any current member learned of them, and removed nodes that are unaware of their removal.
    const strangers = this.#simulator.nodes.filter((other) => !known.has(other));
    const due: Due[] = [];
    for (const { key, lastWriteWins, operations } of this.#history.keys.values()) {
      if (lastWriteWins || partitionOf(positionOf(key), partitions) !== partition) continue;
      for (const operation of operations) {
        if (operation.acknowledged === undefined) continue;
        const beyond = strangers.filter((other) => this.#copies.isAt(other, operation)).length;
        due.push({ operation, needed: operation.acknowledged.needed - beyond });
      }
    }
    return due;
  }
}

function merge(sets: Map<Key, DvvSet>, key: Key, set: DvvSet): void {
  const known = sets.get(key);
  sets.set(key, known === undefined ? set : sync(known, set));
}
