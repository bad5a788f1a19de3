/** The teacher's side of a class: the current task, the pupils and their stored answers, and who is present. */

import type { Store } from "../../src/api.ts";
import { type ClassBuckets, type ClassNow, NOTHING_ON, classBuckets, latestNow, pupilsInList } from "./class-record.ts";
import { type Pupil, mergePupil, stampsOf, toldApart } from "./pupil.ts";
import { type RollMessage, SILENT_CALLS_MAX, type Say, joinRollCall } from "./roll-call.ts";

interface PupilPage {
  readonly id: string;
  readonly lastCall: number;
  /** The last receipt sent to this page, as JSON. */
  receipt: string | undefined;
}

export class TeacherState {
  readonly #buckets: ClassBuckets;
  readonly #say: Say;
  /** Keyed by pupil id. Versions are merged, so a stale copy never removes an answer. */
  readonly #read = new Map<string, Pupil>();
  /** By node. */
  readonly #pages = new Map<string, PupilPage>();
  #calls = 0;

  now: ClassNow = $state.raw(NOTHING_ON);
  /** True if two teacher pages changed `now` concurrently. */
  conflict = $state(false);
  /** Sorted by name, with duplicate names numbered. */
  pupils: readonly Pupil[] = $state.raw([]);
  /** The ids of the pupils whose pages answer. */
  present: readonly string[] = $state.raw([]);
  list: "loading" | "live" | "offline" = $state("loading");
  /** The last change could not be saved on any node. */
  failed = $state(false);

  constructor(store: Store, signal: AbortSignal) {
    this.#buckets = classBuckets(store);
    this.#say = joinRollCall(store, (message, from) => this.#onMessage(message, from), signal);
    const { now, pupils, list } = this.#buckets;
    const all = pupils.live();
    const stops = [
      now.live({ prefix: "now" }).subscribe(([entry]) => {
        this.conflict = entry?.conflict === true;
        if (entry !== undefined) this.now = latestNow([this.now, entry.value]);
      }),
      list.live("answers").subscribe((answers) => this.#take(pupilsInList(answers ?? []))),
      all.subscribe((entries) => {
        this.list = all.state;
        this.#take(entries.map(({ value }) => value));
      }),
    ];
    for (const stop of stops) signal.addEventListener("abort", stop);
  }

  /**
   * Must be called every CALL_MS. Absence is counted in missed calls, not elapsed time, so a teacher's page that was
   * suspended does not mark everyone absent.
   */
  call(): void {
    this.#calls++;
    for (const [node, { lastCall }] of this.#pages)
      if (this.#calls - lastCall > SILENT_CALLS_MAX) this.#pages.delete(node);
    const ids = [...this.#pages.values()].map(({ id }) => id);
    if (!this.present.every((id) => ids.includes(id))) this.present = this.present.filter((id) => ids.includes(id));
    this.#say({ kind: "call", now: this.now });
  }

  /** Restarts attendance: every pupil counts as absent until their page replies again. */
  recount(): void {
    this.#pages.clear();
    this.call();
  }

  /** Saves the teacher's change, which replaces every version read. False if no node has stored it. */
  async set(change: Partial<Omit<ClassNow, "n">>): Promise<boolean> {
    const next = (known: ClassNow | undefined): ClassNow => {
      const before = latestNow([this.now, known ?? NOTHING_ON]);
      const { on, frozen } = { ...before, ...change };
      // Using the time orders this state after any that pupils have seen, even if its replicas are unreachable.
      return { n: Math.max(before.n + 1, Date.now()), frozen, ...(on !== undefined && { on }) };
    };
    try {
      const { value } = await this.#buckets.now.update("now", next);
      this.now = latestNow([this.now, value]);
      this.failed = false;
    } catch {
      this.failed = true;
    }
    this.#say({ kind: "call", now: this.now });
    return !this.failed;
  }

  #onMessage(message: RollMessage, node: string): void {
    if (message.kind !== "here") return;
    const { id, wantsReceipt } = message;
    const page = { id, lastCall: this.#calls, receipt: wantsReceipt ? undefined : this.#pages.get(node)?.receipt };
    this.#pages.set(node, page);
    if (!this.present.includes(id)) this.present = [...this.present, id];
    this.#confirm(node, page);
  }

  #take(versions: readonly Pupil[]): void {
    for (const one of versions) this.#read.set(one.id, mergePupil([this.#read.get(one.id) ?? one, one]));
    this.pupils = toldApart([...this.#read.values()]);
    for (const [node, page] of this.#pages) this.#confirm(node, page);
  }

  /** Sends a receipt. If the store has lost a pupil's record, the empty receipt makes the pupil write it again. */
  #confirm(node: string, page: PupilPage): void {
    if (this.list === "loading") return;
    const pupil = this.pupils.find(({ id }) => id === page.id);
    const receipt = { id: page.id, name: pupil?.name ?? "", stamps: pupil === undefined ? [] : stampsOf(pupil) };
    const text = JSON.stringify(receipt);
    if (text !== page.receipt) this.#say({ kind: "receipt", ...receipt }, node);
    page.receipt = text;
  }
}
