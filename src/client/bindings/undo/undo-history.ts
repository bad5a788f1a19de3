/**
 * The stacks of undo and redo. A step is added at its call, so the stacks have the order of the user's actions, and is
 * removed again if its write fails or changes nothing. `revert.ts` decides what an undo writes.
 *
 * Limit: STEPS_MAX steps on each stack, in the page's memory.
 */

import type { Bucket, Live } from "../../api.ts";
import { InvalidArgumentError, isPlain, kind, parseArgument, rejectOptions } from "../../../host/driver/arguments.ts";
import { ON_PLANNED, type OnPlanned } from "../../store/change-traits.ts";
import { CHANGE_INTENT } from "../../store/extension-host.ts";
import { deepCopy, isEqual } from "../../values/copies.ts";
import { LiveSource } from "../../values/live.ts";
import { FIELD_EDIT } from "../records/record-bucket.ts";
import { type Difference, type UndoOutcome, revert } from "./revert.ts";

/** The changes that one page has made to some buckets. Returned by {@link undoHistory}. */
export interface UndoHistory {
  /**
   * Returns a bucket whose `put`, `update` and `delete` each add a step to this history. Its other calls, and writes
   * through the original bucket, add none. An update of a counter or a set rejects with an `InvalidArgumentError`.
   *
   * ```ts
   * import { undoHistory } from "tabring/crdt";
   *
   * await undoHistory().track(store.bucket<string>("notes")).put("today", "buy milk");
   * ```
   */
  track<Value, Input>(bucket: Bucket<Value, Input>): Bucket<Value, Input>;
  /**
   * Reverts the latest step, except for what others have changed since, and removes it from the history. Rejects like
   * a bucket's `get` and `update`, in which case the step stays.
   *
   * ```ts
   * import { undoHistory } from "tabring/crdt";
   *
   * if ((await undoHistory().undo()) === "superseded") console.log("Somebody else has changed this since.");
   * ```
   */
  readonly undo: () => Promise<UndoOutcome>;
  /**
   * Reverts the latest undo, by the same rules. A new step discards all that could be redone.
   *
   * ```ts
   * import { undoHistory } from "tabring/crdt";
   *
   * await undoHistory().redo();
   * ```
   */
  readonly redo: () => Promise<UndoOutcome>;
  /** How many steps can be undone and redone. */
  readonly steps: Live<{ readonly undo: number; readonly redo: number }>;
}

const STEPS_MAX = 100;
const BUCKET = kind("a bucket", (given) => isPlain(given) && typeof given["update"] === "function");

interface Step {
  readonly bucket: Bucket<unknown>;
  readonly key: string;
  /** Undefined until the write is computed, and if it has failed or has replaced a value that cannot be read. */
  difference?: Difference | undefined;
  /** Resolves when the write has ended, whether or not it has succeeded. */
  ended?: Promise<void>;
}

const changesNothing = ({ difference }: Step) => !difference || isEqual(difference.before, difference.after);

/**
 * Returns an empty history, in which a user can undo and redo their own changes without reverting anybody else's. It
 * keeps the latest 100 steps until the page closes.
 *
 * ```ts
 * import { record, undoHistory } from "tabring/crdt";
 *
 * const history = undoHistory();
 * const cards = history.track(store.bucket("cards", record<{ title: string }>()));
 * await cards.put("tent", { title: "Tent" });
 * await history.undo();
 * ```
 */
export function undoHistory(): UndoHistory {
  rejectOptions("undoHistory", arguments[0]);
  const [done, undone]: [Step[], Step[]] = [[], []];
  const steps = new LiveSource({ undo: 0, redo: 0 }, "live");
  const show = () => steps.set({ undo: done.length, redo: undone.length });
  let lastRevert: Promise<unknown> = Promise.resolve();

  /** Runs `write` with the options that fill in a new step on `stack`. */
  function addStep<Result>(stack: Step[], step: Step, isPut: boolean, write: (options: object) => Promise<Result>) {
    const onPlanned: OnPlanned<unknown> = (before, after) => {
      // A put replaces the value that the page knew. A later read may also find a concurrent one, which stays.
      if (isPut && step.difference?.before !== undefined) return;
      try {
        step.difference = { before: deepCopy(before()), after: deepCopy(after()) };
      } catch {
        // A put may replace an unreadable value, but no undo can write that value again.
        step.difference = undefined;
      }
    };
    const writing = write({ [ON_PLANNED]: onPlanned });
    step.ended = writing
      .catch(() => (step.difference = undefined))
      .then(() => {
        if (changesNothing(step) && stack.includes(step)) stack.splice(stack.indexOf(step), 1);
        show();
      });
    if (stack.push(step) > STEPS_MAX) stack.shift();
    show();
    return writing;
  }

  async function revertLatest(from: Step[], to: Step[]): Promise<UndoOutcome> {
    const step = from.pop();
    if (step === undefined) return "empty";
    const [{ bucket, key }, place, earlier] = [step, from.length, lastRevert];
    const reverting = addStep(to, { bucket, key }, false, async (options) => {
      // A quick second undo must read what the first has written.
      await Promise.allSettled([earlier, step.ended]);
      return changesNothing(step) ? "empty" : revert(bucket, key, step.difference!, options);
    });
    lastRevert = reverting;
    return reverting.catch((error: unknown) => {
      from.splice(place, 0, step);
      show();
      throw error;
    });
  }

  return {
    steps,
    undo: () => revertLatest(done, undone),
    redo: () => revertLatest(undone, done),
    track(bucket) {
      parseArgument("The argument of track", bucket, BUCKET, "Nothing is tracked.");
      const tracked = <Result>(key: string, isPut: boolean, write: (options: object) => Promise<Result>) => {
        undone.length = 0;
        return addStep(done, { bucket: bucket as Bucket<unknown>, key }, isPut, write);
      };
      return {
        ...bucket,
        put: (key, value, given) => tracked(key, true, (own) => bucket.put(key, value, { ...given, ...own })),
        delete: (key, given) => tracked(key, true, (own) => bucket.delete(key, { ...given, ...own })),
        async update(key, change, given) {
          if (CHANGE_INTENT in Object(change) && !(FIELD_EDIT in change))
            throw new InvalidArgumentError(
              "An undo history cannot revert the change of a counter or a set. Nothing was sent. " +
                "Use the bucket without `track`, and undo the change with its opposite, such as `add(-1)`.",
            );
          return tracked(key, false, (own) => bucket.update(key, change, { ...given, ...own }));
        },
      };
    },
  };
}
