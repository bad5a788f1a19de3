/**
 * Settles the outbox entries that were made without knowing their key, once a node has told the device about the key.
 *
 * An `update` or `create` that finds nothing on the device cannot know whether the key is new, so its result is a
 * guess. A guess has a common operation id (`OperationIds.common`), under which every other write takes precedence over
 * it. That holds even if an older build sends the entry. When the real record is known:
 *
 * - If the key has no value, the guess was right and is sent as it is.
 * - If the page that made the guess is still open, it runs the changes again on the real value.
 * - Otherwise the guess is sent as a sibling that ranks below the real value, so that readers show a conflict.
 *
 * A delete of an unknown key cannot tell the versions that were written before it from later ones, because the clocks
 * of devices can be hours apart. Once its call has resolved it therefore removes nothing, and is reported. Only a call
 * that a reload has interrupted is finished, within RESUMED_MS: it is then no different from a slow delete.
 *
 * Limit: a page remembers CHANGES_MAX changes of one key.
 */

import { KeyExistsError, UnseenValueError } from "../base/errors.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import { isSameValue } from "../core/replica/deadline.ts";
import { type Clock, type Dot, type DvvSet, type Sibling, covers, joinClocks, sync } from "../core/replica/dvvset.ts";
import type { Kept } from "../store/buckets/kept-requests.ts";
import type { Got, RequestHost } from "../store/buckets/request-host.ts";
import { isCommon, isExpiry } from "../store/buckets/versions.ts";
import { isLiveAt, readableAt } from "../store/expiry.ts";
import { inherit } from "./dated-rows.ts";
import type { Device } from "./device.ts";
import type { Draft } from "./draft.ts";
import type { Drafts } from "./drafts.ts";
import { CLEARS_NOTHING, type Row, dotOf, needsRead, recordOf, released, stampOf, widened } from "./outbox-row.ts";

const CHANGES_MAX = 1_000;
const RESUMED_MS: Millis = 60_000;

/** One call that has contributed to a guess. */
interface Change extends Pick<Draft, "planner" | "at"> {
  readonly dot: Dot;
  readonly before: Change | undefined;
  readonly count: number;
}

export interface GuessHost extends RequestHost {
  undeliverable(key: Key, error: Error): void;
}

export class Guesses {
  readonly #host: GuessHost;
  readonly #device: Device;
  readonly #drafts: Drafts;
  /** The last change of each guess that this page can compute again. */
  readonly #changes = new WeakMap<Row, Change>();

  constructor(host: GuessHost, device: Device, drafts: Drafts) {
    this.#host = host;
    this.#device = device;
    this.#drafts = drafts;
  }

  /** Returns the entry to queue for a call. This tab goes on holding a guess that it can compute again. */
  toQueue(given: Row, { planner, at }: Draft): Row {
    // The entry replaces those that it has seen, so it has to report their removals too.
    const isRemoval = (old: Row) => old.clearsUntil !== undefined && covers(given.clock, dotOf(old));
    const removes = [given, ...this.#device.rowsToRead(given.key)].some(isRemoval);
    const row = removes ? { ...given, clearsUntil: CLEARS_NOTHING } : given;
    if (row.guess === undefined || planner === undefined || row.holder !== this.#host.self()) return released(row);
    const isBuiltOn = (old: Row) => old.operation !== row.operation && old.write && covers(row.clock, dotOf(old));
    const [former, ...others] = this.#device.rowsToRead(row.key).filter(isBuiltOn);
    const before = former && this.#changes.get(former);
    const count = (before?.count ?? 0) + 1;
    if (others.length > 0 || (former !== undefined && before === undefined) || count > CHANGES_MAX)
      return released(row);
    const held = { ...row, heldUntil: undefined };
    this.#changes.set(held, { planner, at, dot: dotOf(row), before, count });
    return held;
  }

  /** Whether this reply can settle a guess. A member that hears only itself has learned nothing. */
  isAnswer({ reached, report }: Kept<Got>): boolean {
    if (report.answered.some((node) => node !== this.#host.self())) return true;
    return reached && !this.#device.contact.missesServer;
  }

  settle(key: Key, real: DvvSet): void {
    const { outbox } = this.#device;
    const { holds } = outbox;
    const rows = outbox.rowsOf(key);
    // A guess that ran again would be dated after the put that is about to replace it, and would hide that put. A
    // later guess that is being saved includes this one's changes, and would run them a second time.
    const replaces = (later: Row) => holds.isInCall(later) && (!needsRead(later) || this.#drafts.isCommitted(later));
    const isBeingReplaced = (row: Row) =>
      row.guess === "change" && rows.some((later) => replaces(later) && covers(later.clock, dotOf(row)));
    const due = rows.filter(
      (row) => needsRead(row) && !holds.isInCall(row) && !holds.heldElsewhereMs(row) && !isBeingReplaced(row),
    );
    for (const row of due) this.#settleRow(row, real);
    if (due.length > 0) this.#drafts.planAgain(key);
  }

  #settleRow(row: Row, real: DvvSet): void {
    const { outbox } = this.#device;
    const plain = { ...released(row), guess: undefined, clearsUntil: undefined };
    // An earlier attempt has arrived, so only its acknowledgement is missing.
    if (covers(real.clock, dotOf(row)))
      return outbox.amend(row, row.guess && real.siblings.length > 1 ? { ...plain, guess: "conflict" } : plain);
    const unseen = real.siblings.filter(({ dots }) => !dots.every((dot) => covers(row.clock, dot)));
    const wall = this.#host.wall();
    if (row.guess === undefined) {
      const isResumed = Math.abs(wall - row.clearsUntil!) <= RESUMED_MS;
      const spared = unseen.filter((one) => isLiveAt(wall, one) && (!isResumed || one.at > row.clearsUntil!));
      outbox.amend(row, widened(plain, clockWithout(real, spared)));
      return spared.length > 0 ? this.#reportRemoval(row) : undefined;
    }
    // Unlike an update, a `create` does not write a key that was deleted.
    const counts = (one: Sibling) => (row.guess === "change" ? isLiveAt(wall, one) : !isExpiry(readableAt(wall, one)));
    if (!unseen.some(counts)) return outbox.amend(row, widened(plain, real.clock));
    if (row.guess === "initial-merged") {
      outbox.withdraw(row);
      if (!real.siblings.some(({ operation }) => operation === row.operation))
        this.#host.undeliverable(row.key, new KeyExistsError(row.key));
      return;
    }
    // The changes of a guess that was sent long ago may have been applied without leaving a trace.
    const mayRunAgain = row.guess === "change" && (stampOf(row) ?? Infinity) >= this.#device.stamps.floor;
    const again = mayRunAgain ? this.#computedAgain(row, real) : undefined;
    // Among versions with common ids, such as that of a `create`, readers show the latest.
    const at = Math.min(row.at, ...unseen.filter(isCommon).map((one) => one.at - 1));
    outbox.amend(row, again ?? { ...plain, guess: "conflict", at, madeAt: row.at });
    if (again === undefined) this.#reportRemoval(row);
  }

  #reportRemoval({ key, clearsUntil }: Row): void {
    if (clearsUntil !== undefined) this.#host.undeliverable(key, new UnseenValueError(key));
  }

  /**
   * Runs the changes of a guess on the real record. Undefined if this page does not have them, or one of them throws.
   */
  #computedAgain(row: Row, real: DvvSet): Row | undefined {
    const changes: Change[] = [];
    for (let change = this.#changes.get(row); change !== undefined; change = change.before) changes.unshift(change);
    // A part of the guess that has arrived must not be applied a second time.
    if (!this.#device.outbox.holds.isOwn(row) || changes.some(({ dot }) => covers(real.clock, dot))) return undefined;
    const { key } = row;
    let [set, last] = [real, undefined as Row | undefined];
    try {
      for (const { planner, at } of changes) {
        const plan = planner!({ set, standing: "known" }, []);
        if (plan === undefined) continue;
        // The result is dated now, because it includes what others have written since the call.
        const { expiresMs, deadline, ...rest } = plan.options;
        const options = { ...rest, deadline: expiresMs === undefined ? deadline : at + expiresMs };
        const { write } = this.#host.prepare(key, plan.value, options, { at: this.#host.wall() });
        // Covering the guess's dot supersedes the guess, in case another tab is sending it.
        const context = joinClocks(write.context, row.clock);
        const next = this.#drafts.finalRow(key, { ...write, context }, rest.conditions?.steps);
        inherit(next, last ? [last] : []);
        last = next;
        set = sync(set, recordOf(last));
      }
    } catch {
      return undefined;
    }
    // A change that ignores its argument would overwrite a value that nobody on this device has seen.
    return last && isSameValue(last.write!.value, row.write!.value) ? undefined : last;
  }
}

/** The record's clock, lowered so that it covers none of these siblings. */
function clockWithout({ clock }: DvvSet, siblings: readonly Sibling[]): Clock {
  const spared = siblings.flatMap(({ dots }) => dots);
  return clock.flatMap(({ actor, counter }) => {
    const lowest = Math.min(counter + 1, ...spared.flatMap((dot) => (dot.actor === actor ? dot.counter : [])));
    return lowest > 1 ? [{ actor, counter: lowest - 1 }] : [];
  });
}
