/**
 * Fires the event `conflict`. Buckets pass every record that they show or build on to `check`. A key that the page does
 * not look at is read if the acknowledgement of a write suggests a conflict, but only while somebody listens.
 *
 * Limits: KEYS_MAX keys and buckets, and TOLD_MAX versions for each listener, which may hear of an older one again.
 */

import type { ConflictEvent } from "../../api.ts";
import { BoundedMap, LatestMap } from "../../../base/bounded-map.ts";
import { AccessError } from "../../../base/errors.ts";
import { composed } from "../../../base/spellings.ts";
import { personIn } from "../../../core/dynamo/protocol/person.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../../core/dynamo/protocol/message.ts";
import type { Clock, DvvSet } from "../../../core/dynamo/replica/dvvset.ts";
import { DeviceMarks } from "../../offline/device-marks.ts";
import type { Device } from "../../offline/device.ts";
import type { Drafts } from "../../offline/drafts.ts";
import { isAbsence, keptGet } from "../../offline/kept-requests.ts";
import type { Merger } from "../../offline/merged-rows.ts";
import { type Row, includes, isConditional, needsRead, recordOf } from "../../offline/outbox-row.ts";
import type { Acknowledged, RequestHost } from "../../offline/request-host.ts";
import { readableAt } from "../../values/expiry.ts";
import { type Version, clockWithout, newestOf } from "../../values/version-order.ts";
import { encodeContext } from "../../../host/wire/context.ts";
import { keyWithin } from "./key-forms.ts";
import type { VersionReader } from "./versions.ts";

const KEYS_MAX = 10_000;
const TOLD_MAX = 20_000;

type Listener = (event: ConflictEvent) => void;
type Reader = Merger & Pick<VersionReader<unknown>, "name" | "showsNewest" | "fieldConflicts" | "conflictIn">;

interface ConflictsHost extends RequestHost {
  /** The key's record as far as the page knows it, without the outbox. */
  storedOf(key: Key): DvvSet;
  /** A listener has got the values of these versions. */
  onTold(key: Key, versions: readonly Version[]): void;
  /** The reader of a bucket without options. */
  plainReader(name: string): Reader;
}

export class Conflicts {
  readonly marks: DeviceMarks;
  readonly #host: ConflictsHost;
  readonly #device: Device;
  readonly #drafts: Drafts;
  /** Each listener, with the hidden versions that it has been told of. */
  readonly #listeners = new Map<Listener, Map<string, true>>();
  readonly #readers = new LatestMap<string, Reader>(KEYS_MAX);
  /** The keys that may have had a conflict when they were last checked, for listeners that are added later. */
  readonly #known = new LatestMap<Key, true>(KEYS_MAX);
  /** The keys to check again when their outbox entries have settled. */
  readonly #undecided = new LatestMap<Key, true>(KEYS_MAX);
  /** The keys to read as soon as there is a listener, a link and a reader. */
  readonly #due = new LatestMap<Key, true>(KEYS_MAX);
  /** The keys that this member has written while somebody listened. */
  readonly #written = new BoundedMap<Key, true>(KEYS_MAX);
  /** The keys whose next write has a conflict within its value. */
  readonly #expected = new BoundedMap<Key, true>(KEYS_MAX);
  #isReading = false;

  constructor(host: ConflictsHost, device: Device, drafts: Drafts) {
    this.#host = host;
    this.#device = device;
    this.#drafts = drafts;
    this.marks = new DeviceMarks(
      () => host.wall(),
      (key, record) => device.contact.playsDevice || this.#examine(key, record),
    );
    device.watch((keys) => {
      for (const key of keys)
        if (this.#undecided.has(key) && !device.outbox.rowsOf(key).some((row) => this.#mayChange(row))) {
          this.#undecided.delete(key);
          queueMicrotask(() => this.#examine(key, this.#recordOf(key)));
        }
    });
  }

  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  listen(listener: Listener, signal?: AbortSignal): () => void {
    if (signal?.aborted === true) return () => undefined;
    if (!this.#listeners.has(listener)) this.#listeners.set(listener, new LatestMap(TOLD_MAX));
    for (const key of [...this.#known.keys()]) {
      // The page's next put may replace a version that it has been shown, so this cannot wait for a read.
      this.#examine(key, this.#recordOf(key));
      this.#due.set(key, true);
    }
    void this.readDue();
    const off = (): void => {
      this.#listeners.delete(listener);
      signal?.removeEventListener("abort", off);
    };
    signal?.addEventListener("abort", off);
    return off;
  }

  onOpen(reader: Reader): void {
    const name = composed(reader.name);
    // A page may also open a bucket without its options, for example to list its keys.
    if (reader.isPlain && this.#readers.has(name)) return;
    this.#readers.set(name, reader);
    void this.readDue();
  }

  /** Lets the device's other pages recognize this page's versions, and decode them without opening the bucket. */
  onWrite({ name, isPlain }: Reader): void {
    if (this.#host.guest() === undefined) this.marks.add(this.#host.self());
    if (isPlain) this.marks.add(`${name}/`);
  }

  onSend(key: Key, { operation, spared }: ClientWrite, sending: Promise<Acknowledged>): void {
    const { outbox, contact } = this.#device;
    if (this.hasListeners && !contact.isLight) this.#written.set(key, true);
    const onAnswer = ({ siblings, report }: Acknowledged): void => {
      const expected = 1 + (spared && this.#known.has(key) ? spared.length : 0);
      // A member that has been away coordinates its own write, and its replica may lack what the others have written.
      const isUnsure = () =>
        !contact.isLight &&
        spared === undefined &&
        report.answered.length > 1 &&
        (outbox.find(key, operation)?.state ?? "draft") !== "draft" &&
        !(this.#written.has(key) && contact.holds(key));
      if (this.#expected.delete(key) || siblings > expected || isUnsure()) this.suspect(key);
    };
    sending.then(onAnswer, () => undefined);
  }

  /** This member's replica of the key has gained a sibling. */
  onSiblings(key: Key): void {
    if (this.#written.has(key)) this.suspect(key);
  }

  /** An acknowledgement does not show a conflict in the field of a record, so the write's value has to. */
  onPlanned(reader: Reader, key: Key, value: unknown): void {
    if (reader.fieldConflicts?.has(value)) this.#expected.set(key, true);
  }

  /** Has all tabs of the device look for a conflict: in the `stored` record and the outbox, or else with a read. */
  suspect(key: Key, stored?: DvvSet): void {
    const reader = this.readerOf(key);
    if (reader === undefined ? key.startsWith("$") : !canConflict(reader)) return;
    // The outbox may be in the middle of a change.
    queueMicrotask(() => {
      const record = stored && this.#recordOf(key, stored);
      if (!this.#device.contact.playsDevice) this.marks.sendNotice(key, record);
      this.#examine(key, record);
    });
  }

  /**
   * Announces the hidden values among these versions. Returns the part of `clock` that the page may count as seen: a
   * version that is hidden only until an outbox entry settles is not announced, so a put must not replace it.
   *
   * `value` is the decoded value, if the caller has it. A record can have a conflict within a single version.
   */
  check(reader: Reader, key: Key, versions: readonly Version[], clock: Clock, value?: unknown): Clock {
    const isSuspect = versions.length > 1 ? canConflict(reader) : reader.fieldConflicts?.has(value);
    return isSuspect ? this.#announce(reader, key, versions, clock) : clock;
  }

  #announce(reader: Reader, key: Key, versions: readonly Version[], clock: Clock): Clock {
    const undecided = this.#undecidedOf(reader, key, versions);
    const decided = versions.filter((one) => !undecided.includes(one));
    if (undecided.length > 0) this.#undecided.set(key, true);
    this.#known.set(key, true);
    const seen = reader.showsNewest ? without(clock, [...undecided, ...this.#stepsOf(key, undecided, decided)]) : clock;
    for (const listener of this.#listeners.keys())
      queueMicrotask(() => this.#tell(listener, reader, key, decided, seen));
    return seen;
  }

  /** Reads one key at a time, so that the delivery of a large outbox does not crowd out the page's requests. */
  async readDue(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    for (const key of this.#due.keys()) {
      if (!this.hasListeners || this.#host.closed.aborted || this.#device.contact.isCutOff) break;
      const reader = this.readerOf(key);
      if (reader === undefined || (this.#due.delete(key) && !canConflict(reader))) continue;
      try {
        const [{ set }] = await Promise.all([keptGet(this.#host, key, {}), reader.seal?.load()]);
        this.#known.delete(key);
        this.#examine(key, this.#recordOf(key, set));
      } catch (error) {
        if (error instanceof AccessError && !isAbsence(error)) continue;
        // The next change of the store's status starts another attempt.
        this.#due.set(key, true);
        break;
      }
    }
    this.#isReading = false;
  }

  #recordOf(key: Key, stored = this.#host.storedOf(key)): DvvSet {
    return this.#device.outbox.over(key, stored, this.#device.rowsToRead(key));
  }

  #examine(key: Key, record: DvvSet | undefined): void {
    const reader = this.readerOf(key);
    if (record === undefined || reader === undefined || (reader.seal && !reader.seal.cipher)) {
      this.#due.set(key, true);
      return void this.readDue();
    }
    const versions = record.siblings.map((one) => readableAt(this.#host.expiry.reading(), one));
    if (reader.fieldConflicts) this.#announce(reader, key, versions, record.clock);
    else this.check(reader, key, versions, record.clock);
  }

  /** A bucket's name may itself contain slashes. */
  readerOf(key: Key): Reader | undefined {
    for (let end = key.lastIndexOf("/"); end > 0; end = key.lastIndexOf("/", end - 1)) {
      const name = key.slice(0, end);
      const reader = this.#readers.get(composed(name));
      if (reader !== undefined || this.marks.has(`${name}/`)) return reader ?? this.#host.plainReader(name);
    }
    return undefined;
  }

  /** Whether the entry may still be computed again, or come to replace more versions. */
  #mayChange(row: Row): boolean {
    if (isConditional(row) || needsRead(row)) return true;
    if (!this.#device.outbox.pages.isInCall(row)) return false;
    return this.#drafts.of(row.key).findLast((draft) => draft.row === row)?.terms.isFinal !== true;
  }

  #undecidedOf(reader: Reader, key: Key, versions: readonly Version[]): Version[] {
    const openRow = ({ operation }: Version) => {
      const row = this.#device.outbox.find(key, operation as Row["operation"]);
      return row && this.#mayChange(row) ? row : undefined;
    };
    if (!reader.showsNewest) return versions.filter(openRow);
    const newest = newestOf(versions);
    const shown = openRow(newest);
    // The versions that an update spares were hidden before it, and stay so whatever becomes of it.
    const isRival = (one: Version) => shown && !shown.spared?.includes(one.operation as Row["operation"]);
    return versions.filter((one) => one !== newest && one.value !== null && (openRow(one) ?? isRival(one)));
  }

  /**
   * The earlier outbox entries that only these versions include. A put that covered one would keep it from running
   * again.
   */
  #stepsOf(key: Key, versions: readonly Version[], others: readonly Version[]): Version[] {
    const rows = this.#device.outbox.rowsOf(key);
    const rowsOf = (some: readonly Version[]) =>
      rows.filter((row) => some.some((one) => one.operation === row.operation));
    const own = rowsOf(versions);
    const rest = rowsOf(others);
    const isIn = (later: readonly Row[], step: Row) => later.some((row) => includes(row, step));
    return rows.flatMap((step) => (isIn(own, step) && !isIn(rest, step) ? recordOf(step).siblings : []));
  }

  /** Each listener gets values of its own, in its own microtask, as in `listeners.ts`. */
  #tell(listener: Listener, reader: Reader, key: Key, versions: readonly Version[], clock: Clock): void {
    const host = this.#host;
    const told = this.#listeners.get(listener);
    if (told === undefined || host.closed.aborted) return;
    let conflict;
    try {
      // The record may come from a tab with other rights.
      if (host.guest()?.followRefusal({ prefix: key, isOneKey: true }) !== undefined) return;
      conflict = reader.conflictIn(key, versions, (version) => this.#isOwn(version));
    } catch {
      // Reads report a value that cannot be decoded.
      return;
    }
    const { value, hidden, ids, own, unreadable = [] } = conflict;
    // The page may have read the key only after the listener was told.
    host.onTold(
      key,
      versions.filter(({ operation }) => ids.includes(operation)),
    );
    if (ids.every((id) => told.has(`${id} ${key}`))) return;
    for (const id of ids) told.set(`${id} ${key}`, true);
    const context = encodeContext({ key, clock: without(clock, unreadable), first: host.self() });
    listener({ key, bucket: reader.name, name: keyWithin(reader.name, key), value, hidden, own, context });
  }

  /** An actor starts with the id of the node that has made the write. */
  #isOwn({ dots = [], author }: Version): boolean {
    const self = this.#host.self();
    if (author !== undefined) return author === personIn(self);
    return dots.some(({ actor }) => actor.startsWith(self) || this.marks.has(actor.slice(0, self.length)));
  }
}

const canConflict = (reader: Reader): boolean => reader.fieldConflicts !== undefined || reader.showsNewest;

function without(clock: Clock, versions: readonly Version[]): Clock {
  return clockWithout(
    clock,
    versions.map(({ dots = [] }) => ({ dots })),
  );
}
