/**
 * After a server has restarted, compares the device's receipts (`receipts.ts`) with the cluster, and puts the writes
 * that it has lost back into the outbox. Such an entry keeps its dot, date and stamp, so it is a retry like any other:
 * it takes effect once, passes today's roles and checks, and replaces nothing that was written since. It also keeps its
 * `order`, and returns with its lost steps, so that checks see the device's writes as they did the first time.
 *
 * A restore loses all writes after some moment, so a few reads of the latest ones show whether to look at the rest.
 */

import { AccessError, WriteTooOldError } from "../../base/errors.ts";
import { withoutMarkers } from "../../core/dynamo/horizon/markers.ts";
import { type Starts, startsOf } from "../../core/dynamo/membership/server-starts.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, counterOf, covers, isDeleted } from "../../core/dynamo/replica/dvvset.ts";
import { isWitnessed } from "../../core/dynamo/replica/witnesses.ts";
import { generationOf } from "../values/document-keys.ts";
import { unseenBy } from "../values/version-order.ts";
import { isManifestKey } from "./device-files.ts";
import type { Device } from "./device.ts";
import { isComplete, keptGet } from "./kept-requests.ts";
import { type Row, includes } from "./outbox-row.ts";
import { type Receipt, STEP } from "./receipts.ts";
import type { ReportingHost } from "./stale-rows.ts";

/** The newest connections may already be to the restored server, if their writes were faster than their view. */
const PROBED = { links: 4, writesOfLink: 8 };
const READS_MAX = 8;
const DOCUMENTS = "$yjs/";
const DELETING = /deleting@\d+$/;

/**
 * - "stored": the key has the write.
 * - "replaced": a later write, such as a delete or a rewind, has replaced it.
 * - "lost": the key has no trace of it, and cannot have forgotten it.
 * - "unknown": it may have been lost or deleted and forgotten, or the guest may not read the key.
 */
type Fate = "stored" | "replaced" | "lost" | "unknown";

export class LostWrites {
  readonly starts: Starts;
  readonly #host: ReportingHost;
  readonly #device: Device;
  readonly #checking = new Map<Key, Promise<Fate[]>>();
  readonly #fates = new Map<string, Fate>();
  /** The backup is known to include the receipts up to this `savedAt`. Infinity until a restore has been dated. */
  #backedUpUntil = Infinity;
  /** The markers of the documents that this device has deleted. */
  #deletions: Key[] = [];

  constructor(host: ReportingHost, device: Device) {
    this.starts = startsOf(device.contact.view);
    this.#host = host;
    this.#device = device;
  }

  /** Rejects if a key cannot be read or the outbox is full. */
  async run(): Promise<void> {
    const { receipts, outbox } = this.#device;
    const saved = await receipts.read();
    const all = this.#earlier(saved);
    this.#deletions = [...outbox.keys(), ...saved.map(({ key }) => key)].filter((key) => DELETING.test(key));
    await this.#probe(all);
    if (this.#hasLoss) {
      await this.#checkAll(all);
      const found = (fate: Fate) => all.filter((receipt) => this.#fates.get(receipt.operation + receipt.key) === fate);
      const lostFrom = found("lost")[0]?.savedAt ?? Infinity;
      const isInBackup = ({ savedAt, link }: Receipt) => savedAt < lostFrom && link !== receipts.link;
      this.#backedUpUntil = found("stored").findLast(isInBackup)?.savedAt ?? 0;
      await this.#checkAll(found("unknown").filter(({ savedAt }) => savedAt > this.#backedUpUntil));
    }
    const found = this.#hasLoss && { lossFoundAt: this.#host.wall() };
    receipts.note({ start: this.starts.latest, hasLoss: false, ...found });
  }

  check(key: Key): Promise<Fate[]> {
    const checking = this.#checking.get(key) ?? this.#check(key).finally(() => this.#checking.delete(key));
    this.#checking.set(key, checking);
    return checking;
  }

  async #checkAll(receipts: readonly Receipt[]): Promise<void> {
    const keys = [...new Set(receipts.map(({ key }) => key))];
    while (keys.length > 0) await Promise.all(keys.splice(0, READS_MAX).map((key) => this.check(key)));
  }

  get #hasLoss(): boolean {
    const { hasLoss, start } = this.#device.receipts.reviewed!;
    return hasLoss || this.starts.restored > start;
  }

  /** The receipts from before this start. Drops those that the operator has rolled back. */
  #earlier(all: readonly Receipt[]): Receipt[] {
    const { latest, rolledBack } = this.starts;
    for (const receipt of all) if (receipt.start < rolledBack) this.#device.receipts.replace(receipt);
    return all.filter(({ start }) => start >= rolledBack && start !== latest);
  }

  async #probe(all: readonly Receipt[]): Promise<void> {
    const newest = [...all].reverse();
    for (const link of [...new Set(newest.map(({ link }) => link))].slice(0, PROBED.links))
      for (const { key } of newest.filter((each) => each.link === link).slice(0, PROBED.writesOfLink))
        if (this.#hasLoss || (await this.check(key)).at(-1) === "stored") break;
  }

  async #check(key: Key): Promise<Fate[]> {
    const device = this.#device;
    const { receipts, cache } = device;
    const saved = await receipts.read(key);
    const isReplaced = (old: Receipt) => saved.some((other) => includes(other, old) && !includes(old, other));
    const own = this.#earlier(saved).filter((receipt) => !isReplaced(receipt));
    const cached = cache.isOutdated(key) ? EMPTY : cache.get(key);
    const tick = cache.tick;
    const got = own.length > 0 ? await this.#read(key) : undefined;
    const fates = own.map((receipt) => this.#fateOf(receipt, got?.set));
    const steps = fates.some((fate) => fate === "lost" || fate === "unknown") ? await receipts.read(key, STEP) : [];
    if (fates.includes("lost") && !this.#hasLoss) receipts.note({ hasLoss: true });
    for (const [at, receipt] of own.entries()) {
      this.#fates.set(receipt.operation + key, fates[at]!);
      if (fates[at] !== "lost" && !(fates[at] === "unknown" && receipt.savedAt > this.#backedUpUntil)) continue;
      if (!isWitnessed(got?.set.clock ?? [], dotOf(receipt)) && this.#isWanted(receipt, cached))
        await this.#bringBack(receipt, got?.set, fates[at], steps);
      for (const old of [...saved, ...steps]) if (includes(receipt, old)) receipts.replace(old);
    }
    receipts.checked.add(key);
    if (got !== undefined && isComplete(got)) device.over(key, got.set, tick);
    return fates;
  }

  /** Undefined if the guest may not read the key. */
  #read(key: Key) {
    return keptGet(this.#host, key, {}, true).catch((error: unknown) => {
      if (error instanceof AccessError && error.reason === "rights") return undefined;
      throw error;
    });
  }

  #fateOf(receipt: Receipt, real: DvvSet | undefined): Fate {
    if (real === undefined) return "unknown";
    if (real.siblings.some(({ operation }) => operation === receipt.operation)) return "stored";
    if (covers(real.clock, dotOf(receipt))) return "replaced";
    // A value that the write replaces would be gone if the cluster had merely forgotten the write.
    const values = real.siblings.filter(({ value }) => value !== null);
    if (unseenBy(receipt.clock, values).length < values.length) return "lost";
    return this.#mayBeForgotten(receipt) ? "unknown" : "lost";
  }

  #mayBeForgotten({ since, actor }: Receipt): boolean {
    const { stamps, contact } = this.#device;
    // Reaping leaves no floor, but drops only the actors of members, whose entries share this outbox.
    return since < stamps.floor || contact.view!.members.some(({ node }) => actor.startsWith(node));
  }

  #isWanted(receipt: Receipt, cached: DvvSet): boolean {
    const { key, value } = receipt;
    // This device has seen somebody delete the value, such as the server's own code, which keeps no receipts.
    if (!key.startsWith(DOCUMENTS))
      return value === null || !isDeleted(cached) || !covers(cached.clock, dotOf(receipt));
    if (value !== null) return true;
    // A compaction deletes pieces too, and the piece that took their place may be on a device that never returns.
    return this.#deletions.some(
      (marker) => key.startsWith(marker.replace(DELETING, "")) && generationOf(key) < generationOf(marker),
    );
  }

  async #bringBack(receipt: Receipt, real: DvvSet | undefined, fate: Fate, steps: readonly Receipt[]): Promise<void> {
    const { outbox } = this.#device;
    const { key, value } = receipt;
    const row = entryOf(receipt, real);
    const isDoubtful = fate === "unknown" && this.#mayBeForgotten(receipt);
    // The key has nothing left that this delete would remove.
    if (isDoubtful && value === null && real !== undefined) return;
    // A piece of a document is harmless however old it is; see `RowRequests.onTooOld`.
    const tooOld = isDoubtful && !key.startsWith(DOCUMENTS) ? new WriteTooOldError(key) : undefined;
    const error = (await this.#hasChunks(receipt)) ? tooOld : lostFileError(key);
    if (outbox.has(row)) return;
    if (error !== undefined) {
      outbox.refuse(row, error);
      return this.#host.undeliverable(key, error);
    }
    // The entries share a transaction, so that a reload cannot leave a step without the write that replaces it.
    const earlier = this.#lostSteps(receipt, real, steps).map((step) => entryOf(step, real));
    const [queuing] = await Promise.allSettled([row, ...earlier].map((each) => outbox.queue(each, true)));
    if (queuing!.status === "fulfilled") return;
    // Without the last write, the steps would bring back a value that the user has replaced.
    for (const step of earlier) if (outbox.has(step)) outbox.remove(step);
    throw queuing!.reason;
  }

  /** The steps that lead from the server's record to this write. */
  #lostSteps(last: Receipt, real: DvvSet | undefined, steps: readonly Receipt[]): Receipt[] {
    if (last.value === null) return [];
    const isLost = (step: Receipt) =>
      !covers(real?.clock ?? [], dotOf(step)) && !isWitnessed(real?.clock ?? [], dotOf(step));
    const isEarlier = (step: Receipt) => includes(last, step) && !includes(step, last);
    return this.#earlier(steps).filter((step) => isEarlier(step) && isLost(step) && !this.#mayBeForgotten(step));
  }

  async #hasChunks({ key, value, file }: Receipt): Promise<boolean> {
    // A file that was too large for the device has bypassed the outbox.
    if (file === undefined) return !value || !isManifestKey(key) || !(await this.#device.receipts.hasDirectFiles(key));
    for (let index = 0; index < file.count; index++)
      if ((await this.#device.files.get({ ...file, key }, index)) === undefined) return false;
    return true;
  }
}

function lostFileError(key: Key): AccessError {
  return new AccessError(
    `A restored server has lost the file ${JSON.stringify(key)}, and this device no longer has its content. ` +
      "Its name has the content from the backup, if any. Put the file again, and discard this entry.",
    { reason: "limit", action: "write", target: key },
  );
}

const dotOf = ({ actor, clock }: Receipt) => ({ actor, counter: counterOf(clock, actor) });

/** The entry of a write that is missing from the `real` record of a restored server. */
export function asLostFrom(real: DvvSet, row: Row): Row {
  return {
    ...row,
    lost: row.clock.filter((dot) => dot.actor !== row.write!.actor && !covers(real.clock, dot)),
    // The condition fails if another device's write, which may have replaced this one, returns in the meantime.
    spared: unseenBy(row.clock, real.siblings).map(({ operation }) => operation),
  };
}

function entryOf(receipt: Receipt, real: DvvSet | undefined): Row {
  const { key, operation, at, order, since, actor, value, file, origin } = receipt;
  // The markers are from the history that was lost.
  const clock = withoutMarkers(receipt.clock);
  const context = clock
    .map((dot) => (dot.actor === actor ? { actor, counter: dot.counter - 1 } : dot))
    .filter(({ counter }) => counter > 0);
  const row: Row = {
    ...{ key, operation, at, order, since, clock, state: "queued", w: undefined, write: { value, context, actor } },
    ...(file && { file }),
    ...(origin && { origin }),
    lost: [],
  };
  return real ? asLostFrom(real, row) : row;
}
