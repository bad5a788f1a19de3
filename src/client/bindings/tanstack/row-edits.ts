/**
 * Turns TanStack DB's updates into changes of a bucket. An update has the new values of whole fields, which were
 * computed from the row that the user saw. It must therefore not replace a field that somebody else has changed since.
 *
 * Limit: the last edit of FIELDS_MAX fields is remembered. Beyond that, a conflict can also list superseded edits.
 */

import type { PendingMutation } from "@tanstack/db";
import type { BucketOptions, Entry } from "../../api.ts";
import { LatestMap } from "../../../base/bounded-map.ts";
import { Unrepeatable } from "../../offline/draft.ts";
import { CHANGE_INTENT } from "../../store/extension-host.ts";
import { historyOf, withHistory } from "../records/record-values.ts";
import { WRAP_BUCKET, conflictsOf, edited } from "../records/record.ts";
import { type Fields, type Row, areAlike, storedFields } from "./rows.ts";

const FIELDS_MAX = 10_000;

type Mutation = PendingMutation<Fields>;

/** One field of one update. */
interface Step {
  readonly name: string;
  readonly from: unknown;
  readonly to: unknown;
  /** The entry whose writes of this field the user had seen. */
  readonly origin: Entry<Fields> | undefined;
  /** This user's step that led to `from`. It is dropped once this step is saved. */
  previous: Step | undefined;
  isSaved?: boolean;
  /** A later step starts from `to`. */
  isContinued?: boolean;
  /** The last run has left the field as it was, because of a conflict. */
  hasYielded?: boolean;
}

export interface RowEdit {
  readonly change: (stored: Fields | undefined) => Fields;
  /** What `change` would throw for this plain value. */
  readonly conflictWith?: (stored: Fields | undefined) => RowConflict | undefined;
  /** Must be called once the collection has the write's outcome. */
  readonly onSettled?: (isSaved: boolean) => void;
}

/** If the outbox has an earlier result of the change, it keeps that as the sibling. Otherwise the update rejects. */
export class RowConflict extends Unrepeatable {
  readonly sibling: Fields;

  constructor(sibling: Fields) {
    super("Another write has changed the same field, so the row was not updated. Retry it to keep both values.");
    this.sibling = sibling;
  }
}

export class RowEdits {
  /** The entry that each synced row was made from. */
  readonly origins = new WeakMap<object, Entry<Fields>>();
  /** The entry below each optimistic row. */
  readonly #covered = new WeakMap<object, Entry<Fields> | undefined>();
  readonly #steps = new WeakMap<Mutation, readonly Step[]>();
  readonly #last = new LatestMap<string, Step>(FIELDS_MAX);

  add(mutation: Mutation, options: Partial<BucketOptions<Fields>>): RowEdit {
    const isRecord = WRAP_BUCKET in options;
    const { original, modified } = mutation;
    const [shown, changes] = [storedFields(original), storedFields(mutation.changes)];
    const covered = this.#covered.get(original);
    const entry = this.origins.get(original) ?? covered;
    const steps = Object.entries(changes).map(([name, to]): Step => {
      const [id, from] = [JSON.stringify([mutation.key, name]), shown[name]];
      const last = this.#last.get(id);
      const previous = last !== undefined && areAlike(last.to, from) ? last : undefined;
      if (previous !== undefined) previous.isContinued = true;
      // While the user types into a field, the optimistic row hides what others write there.
      const isHidden =
        isRecord && covered && (!areAlike(covered.value[name], from) || name in conflictsOf(covered.value));
      const step = { name, from, to, previous, origin: isHidden ? previous?.origin : entry };
      this.#last.set(id, step);
      return step;
    });
    this.#steps.set(mutation, steps);
    this.#covered.set(modified, entry);
    const onSettled = (isSaved: boolean) => steps.forEach((step) => settle(step, isSaved));
    const row = storedFields(modified);
    if (options.policy === "last-write-wins") return { change: (stored) => applied(stored ?? row, steps), onSettled };
    if (!isRecord) return { ...plainEdit(row, steps), onSettled };
    const history = historyOf((steps.find(({ origin }) => origin !== entry) ?? steps[0])?.origin?.value);
    if (history !== undefined) withHistory(shown, history, () => shown);
    return { change: edited(shown, { ...shown, ...changes }), onSettled };
  }

  /**
   * Lays a key's mutations in flight over its new row. TanStack DB shows the whole `modified` row of the last one, and
   * builds the next update on that, so the other fields would stand still for as long as the user types.
   */
  rebase(mutations: readonly Mutation[], { fields, entry }: Row): void {
    for (const mutation of mutations) {
      const steps = this.#steps.get(mutation)?.filter(({ hasYielded }) => !hasYielded);
      // After an insert or delete in flight, the synced row may still be the one that it replaces.
      if (steps === undefined) return;
      mutation.modified = fields = applied(fields, steps);
      this.#covered.set(fields, entry);
    }
  }
}

function settle(step: Step, isSaved: boolean): void {
  step.isSaved = isSaved;
  if (isSaved) step.previous = undefined;
  // A refused step no longer stands for the one before it, and a retry has to stand for itself.
  else for (const each of [step, step.previous ?? step]) each.isContinued = false;
}

function plainEdit(row: Fields, steps: readonly Step[]): RowEdit {
  // Of a run of keystrokes, only the last becomes a sibling.
  const conflictWith = (stored: Fields | undefined) =>
    steps.some((step) => !step.isContinued && conflictsWith(step, stored))
      ? new RowConflict(applied(stored!, steps))
      : undefined;
  const change = (stored: Fields | undefined): Fields => {
    const conflict = conflictWith(stored);
    for (const step of steps) step.hasYielded = conflict !== undefined || conflictsWith(step, stored);
    if (conflict !== undefined) throw conflict;
    return applied(
      stored ?? row,
      steps.filter(({ hasYielded }) => !hasYielded),
    );
  };
  return {
    change: Object.assign(change, { [CHANGE_INTENT]: ["row", ...steps.map(({ name }) => name)] }),
    conflictWith,
  };
}

function conflictsWith({ name, from, to, previous }: Step, stored: Fields | undefined): boolean {
  if (stored === undefined || areAlike(stored[name], from) || areAlike(stored[name], to)) return false;
  // The user's own earlier steps may have been refused, or may not be in this value yet.
  for (let step = previous; step !== undefined && !step.isSaved; step = step.previous)
    if (areAlike(stored[name], step.from)) return false;
  return true;
}

function applied(fields: Fields, steps: readonly Step[]): Fields {
  return { ...fields, ...Object.fromEntries(steps.map(({ name, to }) => [name, to])) };
}
