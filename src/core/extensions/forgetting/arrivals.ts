/**
 * Remembers what has become of this node's versions, so that it can judge them after an absence in which the cluster
 * has forgotten deletes (`verdict.ts`). None of this is replicated.
 *
 * Each store advances the node's **position**. A stored sibling is tagged with the position at which it arrived, and
 * two marks in the metadata give the tags their meaning: up to `confirmed` all have reached a keeper, and from
 * `alone.from` on the node's own writes have not left it.
 *
 * A keeper's position also identifies a moment of its history. It starts each run beyond the wall-clock time and
 * records the gap that it skips. A member that saw a position inside a gap saw a past that the keeper has lost.
 *
 * Limits: OPEN_MAX unconfirmed keys, beyond which a full comparison replaces them; GAPS_MAX gaps.
 */

import type { StoredRecord } from "../../dynamo/protocol/effect.ts";
import type { Key, Millis, NodeId, OperationId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import { type Clock, type DvvSet, type Sibling, covers } from "../../dynamo/replica/dvvset.ts";
import type { Place, StoredVersions } from "../../dynamo/replica/key-cache.ts";
import { GAPS_MAX, type SavedArrivals, type Span, type Witness } from "../../dynamo/horizon/saved-fence.ts";

const OPEN_MAX = 1_024;
/** Also skipped at each start, which is more than a node stores between two writes of its metadata. */
const POSITIONS_PER_SECOND = 2 ** 19;
/** Keeps tags exact whatever the wall clock says. */
const SECONDS_MAX = 2 ** 32;

/** A comparison with keepers that began at this position. */
export interface Checkpoint {
  readonly position: number;
  readonly overflows: number;
}

/** A tag is twice the position, plus one for a write that this node accepted while it had no link. */
const tagOf = (position: number, isOwn: boolean): number => 2 * position + Number(isOwn);

export class Arrivals {
  #position: number;
  #confirmed: number;
  #witnesses: readonly Witness[];
  /** The witnesses since the latest full comparison began. They replace the others if it succeeds. */
  #recent: readonly Witness[] = [];
  #gaps: readonly Span[];
  #alone: SavedArrivals["alone"];
  /** The records with unconfirmed versions, by `first` ascending. Complete only if `#isComplete`. */
  readonly #open = new Map<Key, { first: number; last: number; dots: Clock }>();
  #isComplete: boolean;
  #overflows = 0;
  /** The clocks that keepers have recently sent, which may arrive before their records are stored. */
  readonly #known = new Map<Key, Clock>();
  readonly #sent = new Map<RequestId, { readonly key: Key; readonly clock: Clock }>();
  /** Puts that were accepted without a link and have no version yet. */
  readonly #unsent = new Set<OperationId>();

  constructor(saved: SavedArrivals | undefined, wall: Millis, node: { isKeeper: boolean; isEmpty: boolean }) {
    const before = saved?.position ?? 0;
    const seconds = Math.min(Math.floor(wall / 1_000), SECONDS_MAX);
    this.#position = Math.max(before + POSITIONS_PER_SECOND, seconds * POSITIONS_PER_SECOND);
    this.#confirmed = saved?.confirmed ?? 0;
    this.#witnesses = saved?.witnesses ?? [];
    this.#alone = saved?.alone;
    this.#gaps = saved?.gaps ?? [];
    this.#isComplete = node.isEmpty;
    if (node.isKeeper) this.#skip({ from: before, to: this.#position });
  }

  get saved(): SavedArrivals {
    const [position, witnesses, alone, gaps] = [this.#position, this.#witnesses, this.#alone, this.#gaps];
    return { position, confirmed: this.#watermark(), witnesses, alone, gaps };
  }

  get memory(): unknown {
    const { saved } = this;
    return [saved, this.#recent, this.#open, this.#isComplete, this.#overflows, this.#known, this.#sent, this.#unsent];
  }

  get position(): number {
    return this.#position;
  }

  get witnesses(): readonly Witness[] {
    return this.#witnesses;
  }

  get alone(): SavedArrivals["alone"] {
    return this.#alone;
  }

  /** The keys with unconfirmed versions; undefined if any key may have some. */
  get unconfirmed(): readonly Key[] | undefined {
    return this.#isComplete ? [...this.#open.keys()] : undefined;
  }

  isConfirmed(tag = 0): boolean {
    const confirmed = this.#watermark();
    return confirmed > 0 && tag <= tagOf(confirmed, true);
  }

  isUnsent(tag = 0): boolean {
    return this.#alone !== undefined && tag % 2 === 1 && tag > tagOf(this.#alone.from, false);
  }

  /** Tags a record or hint that is about to be stored. */
  tagged(key: Key, place: Place, record: StoredRecord, stored: StoredVersions): StoredRecord {
    const before = place === "record" ? stored.record : stored.hints?.get(place);
    const others = this.#alone === undefined ? [] : [stored.record, ...(stored.hints?.values() ?? [])];
    const position = ++this.#position;
    const added: Sibling[] = [];
    const arrivals = record.set.siblings.map((sibling) => {
      const kept = tagIn(before, sibling);
      if (kept !== undefined) return kept;
      added.push(sibling);
      const isOwn = this.#unsent.delete(sibling.operation) || others.some((one) => this.isUnsent(tagIn(one, sibling)));
      return tagOf(position, isOwn);
    });
    const known = this.#known.get(key) ?? [];
    const dots = added.filter(({ value }) => value !== null).map((sibling) => sibling.dots[0]!);
    if (place === "record" && dots.some((dot) => !covers(known, dot))) this.#opened(key, record.set);
    return { ...record, arrivals };
  }

  /** The only keeper stores a record. Nobody could confirm it, so it gets no tags, and none counts as confirmed. */
  onUntagged(): void {
    this.#position++;
    if (this.#isComplete) this.#overflow();
    this.#overflows++;
    this.#confirmed = 0;
  }

  /** A keeper's store has failed, after the keeper may have sent its record. `saved` is the position on its disk. */
  onStoreFailed(saved: number): void {
    this.#skip({ from: saved, to: ++this.#position });
  }

  /** This node accepts a put while it has no link. */
  onPutAlone(operation: OperationId, incarnation: number): void {
    this.#alone ??= { from: this.#position + 1, incarnation };
    if (this.#unsent.size >= OPEN_MAX) dropOldest(this.#unsent);
    this.#unsent.add(operation);
  }

  /** A put that has no version yet may be forwarded from now on. */
  onLinked(): void {
    this.#unsent.clear();
  }

  /** From now on, any version may have left this node. */
  endAlone(): void {
    this.#alone = undefined;
  }

  onSentToKeeper(request: RequestId, key: Key, clock: Clock): void {
    if (this.#sent.size >= OPEN_MAX) dropOldest(this.#sent);
    if (this.#open.has(key)) this.#sent.set(request, { key, clock });
  }

  onKeeperReplied(keeper: NodeId, position: number, request: RequestId, isStored: boolean): void {
    const sent = this.#sent.get(request);
    this.#sent.delete(request);
    if (sent !== undefined && isStored) this.onKeeperHas(keeper, position, sent.key, sent.clock);
  }

  onKeeperHas(keeper: NodeId, position: number, key: Key, clock: Clock): void {
    this.witness(keeper, position);
    if (this.#known.size >= OPEN_MAX) dropOldest(this.#known);
    this.#known.set(key, clock);
    if (this.#open.get(key)?.dots.every((dot) => covers(clock, dot)) === true) this.#open.delete(key);
  }

  witness(keeper: NodeId, position: number): void {
    this.#witnesses = extended(this.#witnesses, keeper, position);
    this.#recent = extended(this.#recent, keeper, position);
  }

  /** A comparison begins, of all records or of those that are `unconfirmed`. */
  checkpoint(isFull: boolean): Checkpoint {
    if (isFull) this.#recent = [];
    if (isFull) this.#known.clear();
    return { position: this.#position, overflows: this.#overflows };
  }

  /** Keepers have every version that this node had at the checkpoint, or a newer one. */
  onCompared({ position, overflows }: Checkpoint, isFull: boolean): void {
    if (overflows !== this.#overflows) return;
    for (const [key, open] of this.#open)
      if (open.last <= position) this.#open.delete(key);
      else open.first = Math.max(open.first, position + 1);
    if (!isFull) return;
    this.#isComplete = true;
    this.#witnesses = this.#recent;
  }

  /** Whether this keeper's disk has everything that it had at those positions. */
  remembers({ from, to }: Span): boolean {
    return to <= this.#position && !this.#gaps.some((gap) => to > gap.from && from < gap.to);
  }

  #watermark(): number {
    if (!this.#isComplete) return this.#confirmed;
    const [oldest] = this.#open.values();
    return oldest === undefined ? this.#position : oldest.first - 1;
  }

  #opened(key: Key, { siblings }: DvvSet): void {
    if (!this.#open.has(key) && this.#open.size >= OPEN_MAX) return this.#overflow();
    const [first, last] = [this.#open.get(key)?.first ?? this.#position, this.#position];
    this.#open.set(key, { first, last, dots: siblings.map(({ dots }) => dots[0]!) });
  }

  #overflow(): void {
    this.#confirmed = this.#watermark();
    this.#isComplete = false;
    this.#overflows++;
    this.#open.clear();
  }

  /** Joining two gaps errs on the safe side: more versions are set aside, and fewer dropped. */
  #skip(gap: Span): void {
    const earlier = this.#gaps.filter(({ to }) => to <= gap.from);
    const gaps = [...earlier, { from: Math.min(gap.from, this.#gaps[earlier.length]?.from ?? gap.from), to: gap.to }];
    if (gaps.length > GAPS_MAX) gaps.splice(0, 2, { from: gaps[0]!.from, to: gaps[1]!.to });
    this.#gaps = gaps;
  }
}

/** The tag of this version in a stored record: 0 if the record has no tags, undefined if it lacks the version. */
export function tagIn(record: StoredRecord | undefined, { operation }: Sibling): number | undefined {
  const at = record?.set.siblings.findIndex((sibling) => sibling.operation === operation) ?? -1;
  return at < 0 ? undefined : (record!.arrivals?.[at] ?? 0);
}

function extended(witnesses: readonly Witness[], keeper: NodeId, position: number): readonly Witness[] {
  const { from = position, to = position } = witnesses.find((witness) => witness.keeper === keeper) ?? {};
  const others = witnesses.filter((witness) => witness.keeper !== keeper);
  return [...others, { keeper, from: Math.min(from, position), to: Math.max(to, position) }];
}

function dropOldest<K>(entries: Map<K, unknown> | Set<K>): void {
  const [oldest] = entries.keys();
  entries.delete(oldest!);
}
