/**
 * Remembers how a store last showed each record, so that `put` can tell which fields its caller has changed.
 *
 * Limit: RECORDS_MAX records, with least-recently-used eviction. A `put` of a forgotten record sets all its fields.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import { type Seen, hasShown, isBelow, lineOf, lineageOf } from "../../../reconcile/actor-ages.ts";
import type { FieldRecord } from "../../../reconcile/field-record.ts";
import { isWriter } from "./record-upgrade.ts";
import { IMPLIED, type View, viewOf } from "./record-values.ts";
import { type Pin, ViewPins } from "./view-pins.ts";

const RECORDS_MAX = 20_000;

interface Last {
  readonly view: View;
  readonly seen: Seen;
  /** Whether a field was computed without knowing the record; see `guessRank`. */
  readonly isGuess: boolean;
  /** The writes in flight that this read did not include. */
  missed?: Started[];
}

interface Pinned {
  last: Last | undefined;
  /** The views from before the writes that have failed since the call. `last` may show those writes. */
  readonly beforeFailed: View[];
}

export type ViewPin = Pin<Pinned>;

const newPinned = (): Pinned => ({ last: undefined, beforeFailed: [] });

const lastOf = ({ seen, fields }: FieldRecord, view: View): Last => ({
  view,
  seen,
  isGuess: [...fields.values()].some(([shown]) => shown!.at < IMPLIED),
});

interface Started {
  readonly before: Last | undefined;
  /** The view to go back to, which includes neither this write nor earlier ones that have failed. */
  ifFailed: Last | undefined;
  isFollowed?: boolean;
  /** The record before and after the latest run of the change. Undefined once the write has failed. */
  run?: readonly [from: FieldRecord, to: FieldRecord] | undefined;
}

/** One write of a record. Its change may run several times, and the page shows its first result in the meantime. */
export interface ViewCall {
  /**
   * How the record was shown before this write. Undefined also if the record shares no history with that
   * view, because it was deleted and created again.
   */
  viewBefore(record: FieldRecord): View | undefined;
  /** True once the call has ended. Its change can still run again if it was built on a guess. */
  readonly isOver: () => boolean;
  /** Whether another write of the record was called while this one was in flight. */
  readonly isFollowed: () => boolean;
  /** Sets the view that the next put starts from. */
  wrote(record: FieldRecord, view: View): void;
  end(hasFailed: boolean): void;
}

/** Addresses have the form `bucket/key`. Their Unicode forms count as one, as they do in a bucket by default. */
export class LastViews {
  readonly #byAddress = new LatestMap<string, Last | undefined>(RECORDS_MAX);
  /** The calls in flight whose change has run, oldest first. */
  readonly #calls = new Map<string, Started[]>();
  readonly #pins = new ViewPins<Pinned>();

  add(address: string, record: FieldRecord, view: View): void {
    const name = address.normalize();
    const missed = this.#calls.get(name)?.filter(({ run }) => run !== undefined && !includesRun(record, run)) ?? [];
    for (const pinned of this.#pins.entriesOf(name, newPinned)) pinned.last ??= this.#byAddress.get(name);
    this.#byAddress.set(name, { ...lastOf(record, view), ...(missed.length > 0 && { missed }) });
  }

  has(address: string): boolean {
    return this.#byAddress.get(address.normalize()) !== undefined;
  }

  hasCalls(address: string): boolean {
    return this.#calls.has(address.normalize());
  }

  /** For the puts of a bulk call, which may be prepared later. */
  pinAll(): ViewPin {
    return this.#pins.add();
  }

  #replace(name: string, from: Last | undefined, to: Last | undefined): void {
    if (this.#byAddress.get(name) === from) this.#byAddress.set(name, to);
    for (const pinned of this.#pins.entriesOf(name)) if (from !== undefined && pinned.last === from) pinned.last = to;
  }

  /** With a pin, the write starts from the view at its call. "now" pins this record's. */
  call(address: string, pin?: ViewPin | "now"): ViewCall {
    const name = address.normalize();
    const ownPin = pin === "now" ? this.#pins.add(name) : undefined;
    let base: Last | undefined;
    let own: Started | undefined;
    let earlier: View[] = [];
    let written: Last | undefined;
    let from: FieldRecord | undefined;
    const callsOf = () => this.#calls.get(name) ?? [];
    return {
      isOver: () => own !== undefined && !callsOf().includes(own),
      isFollowed: () => own?.isFollowed === true,
      viewBefore: (record) => {
        from = record;
        if (own === undefined) {
          const pinned = (pin === "now" ? ownPin : pin)?.entries.get(name);
          ownPin?.release();
          earlier = [...(pinned?.beforeFailed ?? []), ...callsOf().flatMap(({ before }) => before?.view ?? [])];
          for (const call of callsOf()) call.isFollowed = true;
          base = pinned?.last;
          const last = base ?? this.#byAddress.get(name);
          this.#calls.set(name, [...callsOf(), (own = { before: last && withMissedWrites(last), ifFailed: last })]);
        }
        const lineages = new Set([...record.seen.keys()].map(lineageOf));
        const isRelated = [...(own.before?.seen.keys() ?? [])].some(
          (actor) => isWriter(actor) && (lineages.has(lineageOf(actor)) || isBelow(actor, lineOf(record.seen))),
        );
        // A guess shares no history with the real record either, but the caller has seen none of that record's writes.
        const wasUnknown = own.before?.isGuess === true && record.fields.size > 0;
        return isRelated || wasUnknown ? withoutFailedWrites(own.before!.view, earlier, record) : undefined;
      },
      wrote: (record, view) => {
        if (own !== undefined) own.run = [from!, record];
        const [previous, latest] = [written, this.#byAddress.get(name)];
        // A later run must not undo what the page has shown or written since the first.
        if (previous !== undefined && latest !== previous) return;
        written = lastOf(record, view);
        const replaced = previous ?? base ?? latest;
        // The views that were shown while this write waited lack it.
        if (previous === undefined && own !== undefined)
          for (const other of new Set([latest, ...this.#pins.entriesOf(name).map(({ last }) => last)]))
            if (other !== undefined && other !== replaced) (other.missed ??= []).push(own);
        this.#replace(name, replaced, written);
      },
      end: (hasFailed) => {
        const calls = callsOf();
        ownPin?.release();
        if (own === undefined) return;
        if (hasFailed) own.run = undefined;
        // The fields of a write that has failed must count as changed when they are put again.
        const next = calls[calls.indexOf(own) + 1];
        if (hasFailed && next !== undefined) next.ifFailed = own.ifFailed;
        else if (hasFailed) this.#replace(name, written, own.ifFailed);
        for (const pinned of hasFailed ? this.#pins.entriesOf(name, newPinned) : [])
          pinned.beforeFailed.push(own.before?.view ?? viewOf(from!));
        // A view's `missed` can outlive this call, and must not keep the chain of all earlier views in memory.
        own.ifFailed = undefined;
        if (calls.length > 1)
          this.#calls.set(
            name,
            calls.filter((call) => call !== own),
          );
        else this.#calls.delete(name);
      },
    };
  }
}

function includesRun({ seen }: FieldRecord, [from, to]: NonNullable<Started["run"]>): boolean {
  return [...to.seen].every((step) => from.seen.get(step[0]) === step[1] || hasShown(seen, step));
}

/** A put replaces this page's earlier writes, even if a slower read has shown the record without them since. */
function withMissedWrites({ missed = [], ...last }: Last): Last {
  const runs = missed.flatMap(({ run }) => (run === undefined ? [] : [run]));
  if (runs.length === 0) return last;
  const [digests, own] = [new Map(last.view.digests), new Set(last.view.own)];
  for (const [from, to] of runs.map((run) => run.map((record) => viewOf(record).digests))) {
    for (const name of from!.keys()) if (!to!.has(name)) digests.delete(name);
    for (const [name, digest] of to!) {
      if (from!.get(name) === digest) continue;
      digests.set(name, digest);
      own.add(name);
    }
  }
  return { ...last, view: { ...last.view, digests, own } };
}

/**
 * `view` includes the writes that were in flight when it was taken, and `earlier` has the views from before each of
 * them. If a field of the record is still as it was before such a write, that write has failed.
 */
function withoutFailedWrites(view: View, earlier: readonly View[], record: FieldRecord): View {
  if (earlier.length === 0) return view;
  const [digests, stored] = [new Map(view.digests), viewOf(record).digests];
  for (const name of new Set([...digests.keys(), ...stored.keys()])) {
    const digest = stored.get(name);
    const before = earlier.map((each) => each.digests.get(name));
    if (!before.includes(digest)) continue;
    if (digest === undefined) digests.delete(name);
    else digests.set(name, digest);
  }
  return { ...view, digests };
}
