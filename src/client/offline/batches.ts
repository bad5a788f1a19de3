/**
 * Chooses what the sender sends next for a key. A batch is a run of entries of which each includes the one before, so
 * only the last is sent, and its answer holds for all of them.
 */

import { soleServerQuorum } from "../../core/dynamo/membership/sole-server.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { RequestHost } from "./request-host.ts";
import { hasOldActors, isUnsentPartOf } from "./dated-rows.ts";
import { type Departure, type EntryKind, departureOf } from "./departure.ts";
import type { Device } from "./device.ts";
import type { Draft } from "./draft.ts";
import type { Drafts } from "./drafts.ts";
import { type Row, UNSENT, includes, isConditional, isStored, isUnsentFile, needsRead } from "./outbox-row.ts";
import { SendOrder } from "./send-order.ts";

const RETRY_MS: Millis = 1_000;
const RETRY_MS_MAX: Millis = 30_000;

export interface Batch {
  readonly rows: readonly Row[];
  readonly last: Row;
  /** This page's drafts of those entries, and that of the last one. */
  readonly drafts: readonly Draft[];
  readonly draft: Draft | undefined;
  readonly departure: Departure;
  /** The time until the batch may be sent. Infinity if the links or the outbox have to change first. */
  readonly waitMs: Millis;
}

/** What a key's last answers mean for its next batch. */
export interface Answers {
  /** Entries up to this `order` go one by one, because they were refused together. */
  stepsUntil?: number;
  /** The entry whose condition has just failed. */
  rejected?: Row | undefined;
}

export class Batches {
  readonly order: SendOrder;
  readonly #host: RequestHost;
  readonly #device: Device;
  readonly #drafts: Drafts;
  #failures = new WeakMap<Row, { readonly retryAt: Millis; readonly waitMs: Millis }>();
  /** The entries that the cluster rejects for now. Later writes of their key overtake them. */
  readonly #setAside = new WeakSet<Row>();

  constructor(host: RequestHost, device: Device, drafts: Drafts) {
    this.#host = host;
    this.#device = device;
    this.#drafts = drafts;
    this.order = new SendOrder(host, device, (row) => this.#isAwaited(row));
  }

  next(key: Key, answers: Answers): Batch | undefined {
    const { outbox } = this.#device;
    // A page from the back/forward cache has given up its paused drafts, so they leave like a closed page's.
    const held = this.#drafts.of(key).filter(({ state, isTaken }) => state !== "paused" || !isTaken);
    const drafts = new Map(held.map((draft) => [draft.row, draft]));
    // Nothing overtakes a call that has no write yet, because it may get one.
    const end =
      this.#drafts.of(key).find(({ state, plan, terms }) => state === "ready" && (!plan || terms.volatile))?.order ??
      Infinity;
    const isHandedOver = (row: Row) => !outbox.pages.isInCall(row) || (drafts.get(row)?.state ?? "paused") !== "paused";
    const all = outbox.rowsOf(key).filter((row) => row.order < end);
    const unsent = all.filter((row) => !isStored(row) && isHandedOver(row));
    const batchOf = (rows: readonly Row[]): Batch => {
      const last = rows.at(-1)!;
      const own = rows.flatMap((row) => drafts.get(row) ?? []);
      const departure = this.departureOf(last, rows[0]);
      return { rows, last, drafts: own, draft: drafts.get(last), departure, waitMs: this.#waitOf(last, departure) };
    };
    const candidates: Batch[] = [];
    while (unsent.length > 0) {
      const batch = batchOf(unsent.splice(0, this.#lengthOf(unsent, drafts, answers)));
      if (batch.waitMs <= 0) return batch;
      candidates.push(batch);
      if (!this.#setAside.has(batch.last) && !this.#host.guest()?.outbox.deferralOf(batch.last)) break;
    }
    for (const row of all) if (isStored(row)) candidates.push(batchOf([row]));
    return candidates.sort((a, b) => a.waitMs - b.waitMs || 0)[0];
  }

  /** `first` is the oldest entry that is sent with this one. */
  departureOf(row: Row, first = row): Departure {
    const { contact, outbox, isUsable } = this.#device;
    const departure = departureOf(contact.state, this.#kindOf(row, first));
    // An entry that can never be delivered is sent anyway, so that the request fails with the reason.
    const isHopeless = () => this.#host.guest()?.outbox.hasEnded === true || (!isUsable && outbox.pages.isInCall(row));
    return departure === "wait" && isHopeless() ? "any-node" : departure;
  }

  /** Delays the entry's next attempt, twice as long each time. */
  backOff(row: Row): void {
    const doubled = 2 * (this.#failures.get(row)?.waitMs ?? RETRY_MS / 2);
    const waitMs = this.#setAside.has(row) ? RETRY_MS_MAX : Math.min(doubled, RETRY_MS_MAX);
    this.#failures.set(row, { retryAt: this.#host.now() + waitMs, waitMs });
  }

  /** Returns false if the entry had been set aside before. */
  setAside(row: Row): boolean {
    return !this.#setAside.has(row) && Boolean(this.#setAside.add(row));
  }

  forgetFailures(): void {
    this.#failures = new WeakMap();
    this.order.invalidate();
  }

  /** How many of these entries form the first batch. */
  #lengthOf(rows: readonly Row[], drafts: ReadonlyMap<Row | undefined, Draft>, answers: Answers): number {
    const isSendable = (row: Row) =>
      !isUnsentFile(row) && !this.#device.outbox.pages.isElsewhere(row) && !this.order.mustWait(row);
    const isInDoubt = (row: Row) =>
      drafts.get(row)?.state === "sent" || (!this.#device.outbox.pages.isInCall(row) && row.since !== UNSENT);
    const isEnd = (row: Row, next: Row): boolean => {
      if (row.order <= (answers.stepsUntil ?? -Infinity) || drafts.get(row)?.terms.isAlone === true) return true;
      // If the first is too old by now, it must not take the second with it.
      if (isInDoubt(row) && !isInDoubt(next))
        return !this.#setAside.has(row) && (isConditional(row) || row.steps !== undefined);
      // Members drop a dot of another actor from a guest's context, so the first would seem not to have arrived.
      return isConditional(next) && !drafts.has(row) && row.write!.actor !== next.write!.actor;
    };
    const breakAt = rows.findIndex((row, at) => !isSendable(row) || (at > 0 && !includes(row, rows[at - 1]!)));
    const run = breakAt < 0 ? rows : rows.slice(0, Math.max(1, breakAt));
    // An entry that is still here after its condition has failed was replaced by a put, which is sent in its place.
    const rejectedAt = run.findIndex(({ operation }) => operation === answers.rejected?.operation);
    const put = rejectedAt < 0 ? -1 : run.findIndex((row, at) => at >= rejectedAt && !isConditional(row));
    const batch = run.slice(0, 1 + run.findIndex((row, at) => at >= put && (!run[at + 1] || isEnd(row, run[at + 1]!))));
    // A put must not depend on the condition of a later update.
    return batch.findLastIndex((row) => !isConditional(row)) + 1 || batch.length;
  }

  #waitOf(row: Row, departure: Departure): Millis {
    const { outbox, stamps } = this.#device;
    const guest = this.#host.guest()?.outbox;
    if (outbox.pages.isElsewhere(row) || departure === "wait" || isUnsentFile(row)) return Infinity;
    if (isStored(row) ? guest?.hasEnded !== true && this.#lacksQuorum(row) : this.order.mustWait(row)) return Infinity;
    if (outbox.pages.isInCall(row)) return 0;
    // A draft that includes this entry's changes under their old actors could later give them other new ones.
    const isAwaited = (draft: Row) => outbox.pages.isInCall(draft) && hasOldActors(draft, stamps.era);
    if (outbox.rowsOf(row.key).some((each) => isAwaited(each) && isUnsentPartOf(row, each))) return Infinity;
    const retryAt = Math.max(this.#failures.get(row)?.retryAt ?? 0, guest?.resumesAt ?? 0);
    return Math.max(retryAt - this.#host.now(), guest?.deferralOf(row) ?? 0);
  }

  /** Later writes do not wait for an entry that is stuck, or for a quorum that needs an absent server. */
  #isAwaited(row: Row): boolean {
    if (isStored(row)) return !this.#lacksQuorum(row) && soleServerQuorum(this.#device.contact.view) === undefined;
    const guest = this.#host.guest()?.outbox;
    return !this.#setAside.has(row) && !guest?.deferralOf(row) && !guest?.isStuck(row);
  }

  #lacksQuorum({ key, w }: Row): boolean {
    const { contact } = this.#device;
    return contact.copiesPossible < contact.writersOf(key, w);
  }

  #kindOf(row: Row, first: Row): EntryKind {
    const device = this.#device;
    const { contact } = device;
    if (row.state === "kept" && row.awaitsServer && contact.servers.length > 0) return "spread";
    if (isStored(row)) return contact.countsNodes(row.key, row.w) ? "write" : "stored";
    if (device.keepsFromReplica(row.write) || contact.sharesUnsentWrites) return "perishable";
    if (row.spared !== undefined) return device.outbox.pages.isInCall(first) ? "update" : "late-update";
    return needsRead(row) ? "guess" : "write";
  }
}
