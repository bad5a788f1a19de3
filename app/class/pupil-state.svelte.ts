/**
 * A student's side of a class. An answer is first saved on the device, then written to the store repeatedly until the
 * teacher's page confirms that it has read the answer.
 *
 * States of an answer: waiting (only this device has it), stored (a node has it), arrived (the teacher's page has it).
 */

import type { GuestStatus, Store } from "../../src/client/api.ts";
import { pause } from "../state/waiting.ts";
import {
  type ClassBuckets,
  type ClassNow,
  type FailingHistory,
  HISTORY_LENGTH_MAX,
  type Hold,
  classBuckets,
  latestHold,
  latestNow,
  mergePupils,
} from "./class-record.ts";
import type { GroupLabel } from "./groups.ts";
import { type Pupil, type PupilAnswer, answered, isLesson, mergePupil, nextStamp, stampsOf } from "./pupil.ts";
import { type RollMessage, SILENT_CALLS_MAX, joinRollCall } from "./roll-call.ts";
import { wasRevealed } from "./rounds.ts";

const RETRY_MS = 1_000;
const TIMEOUT_MS = 8_000;

export type Delivery = "waiting" | "stored" | "arrived";

/** The state saved on the device. `confirmed` holds the stamps from the teacher's last receipt. */
export interface PupilWork {
  readonly pupil: Pupil;
  readonly confirmed: readonly number[];
  /** Saved so that a reload does not reveal a result that is held back. */
  readonly hold?: Hold | undefined;
  /** The student's group, from the teacher's last receipt. */
  readonly group?: GroupLabel | undefined;
}

export class PupilState {
  readonly #keep: (work: PupilWork) => void;
  /** One send function for each attached store. */
  #senders: readonly (() => Promise<void>)[] = [];
  #work: PupilWork;
  /** A counterexample that no node has yet. It is sent at the teacher's next call, and is not kept on the device. */
  #history: FailingHistory | undefined;
  #stored: readonly number[] = $state.raw([]);
  #nameInList: string | undefined = $state();
  #late: { readonly task: string; readonly rounds: readonly number[] } | undefined = $state.raw();
  #silentCalls = $state(0);
  #taught: GroupLabel | undefined = $state.raw();

  /** The current state of the class; undefined until it has been received. */
  now: ClassNow | undefined = $state.raw();

  /** The members' decision about this student's link. Undefined for an older link, which contains the secret. */
  guest: GuestStatus | undefined = $state.raw();

  constructor({ pupil, confirmed, hold, group }: PupilWork, keep: (work: PupilWork) => void) {
    this.#work = $state.raw({ pupil, confirmed, hold, group });
    this.#keep = keep;
  }

  get pupil(): Pupil {
    return this.#work.pupil;
  }

  /** The student's name as it appears in the teacher's list. */
  get name(): string {
    return this.#nameInList ?? this.pupil.name;
  }

  /** The group that is being taught, unless it is this student's own. */
  get otherGroup(): GroupLabel | undefined {
    const { group } = this.#work;
    return group !== undefined && group.id !== this.#taught?.id ? this.#taught : undefined;
  }

  /** Undefined once the class has moved on to another task or group. */
  get hold(): Hold | undefined {
    const { hold } = this.#work;
    if (this.otherGroup !== undefined) return undefined;
    return this.now === undefined || this.now.on?.place === hold?.place ? hold : undefined;
  }

  get isTeacherAway(): boolean {
    return this.#silentCalls >= SILENT_CALLS_MAX;
  }

  /** The delivery state of the least advanced answer; undefined if all answers have arrived. */
  get backlog(): Delivery | undefined {
    const all = this.pupil.answers.map(({ task }) => this.deliveryOf(task));
    return all.find((each) => each === "waiting") ?? all.find((each) => each === "stored");
  }

  answerTo(task: string): PupilAnswer | undefined {
    return this.pupil.answers.find((answer) => answer.task === task);
  }

  deliveryOf(task: string): Delivery | undefined {
    const stamp = this.answerTo(task)?.stamp;
    if (stamp === undefined) return undefined;
    if (this.#work.confirmed.includes(stamp)) return "arrived";
    return this.#stored.includes(stamp) ? "stored" : "waiting";
  }

  /** Whether the teacher has revealed the answer of this round to the student's group. */
  isClosed(task: string, round: number): boolean {
    const { hold, group = this.#taught } = this.#work;
    return hold !== undefined && wasRevealed(hold, group?.id, task, round);
  }

  /** Whether the student's vote in this round has reached the teacher's page only after the reveal. */
  isLate(task: string, round: number): boolean {
    return this.#late?.task === task && this.#late.rounds.includes(round);
  }

  /** In a lesson, the answer ends with the vote for its latest round. */
  answer(task: string, answer: readonly string[]): void {
    // The record of a group does not change while another group is being taught.
    if (this.otherGroup !== undefined || this.isClosed(task, isLesson(task) ? answer.length - 1 : 0)) return;
    this.take(answered(this.pupil, task, answer));
  }

  /** Lets the teacher show a counterexample to the class's task. Work on other exercises stays on the device. */
  offerHistory(task: string, text: string): void {
    if (this.hold?.place !== task || text.length > HISTORY_LENGTH_MAX) return;
    this.#history = { n: Date.now(), id: this.pupil.id, task, text };
  }

  rename(name: string, number: string): void {
    this.#nameInList = undefined;
    this.take({ ...this.pupil, name, number, stamp: nextStamp(this.pupil) });
  }

  /** Merges in another version of this student's record, and sends the record if it changed. */
  take(version: Pupil): void {
    if (this.#change({ pupil: mergePupil([this.pupil, version]) })) for (const send of this.#senders) void send();
  }

  /** Must be called every CALL_MS. */
  tick(): void {
    if (!this.isTeacherAway) this.#silentCalls++;
  }

  /** Joins the class through this store until the signal aborts. Several stores can be attached at the same time. */
  attend(store: Store, signal: AbortSignal): void {
    this.guest = store.status.guest;
    store.on("status", ({ guest }) => (this.guest = guest), { signal });
    const buckets = classBuckets(store);
    const { id } = this.pupil;
    let isSending = false;
    const send = async (): Promise<void> => {
      if (isSending) return;
      isSending = true;
      do {
        const stored = await this.#write(store, buckets, signal).catch(() => undefined);
        if (stored === undefined) await pause(RETRY_MS, signal);
        else this.#stored = stampsOf(stored);
        if (stored !== undefined && !signal.aborted) this.take(stored);
      } while (!signal.aborted && !this.#isAllIn(this.#stored));
      isSending = false;
    };
    const onMessage = (message: RollMessage, from: string): void => {
      if (message.kind === "call") {
        this.#silentCalls = 0;
        this.#taught = message.group;
        this.#seeHold(message.hold);
        this.#see(message.now);
        const isConfirmed = this.#isAllIn(this.#work.confirmed);
        const wantsReceipt = !isConfirmed || this.#nameInList === undefined;
        say({ kind: "here", id, wantsReceipt }, from);
        if (!message.now.frozen) void this.#sendHistory(store, buckets, signal);
        // Write again, because the only node that stored the record may have left.
        if (!isConfirmed) void send();
      } else if (message.kind === "receipt" && message.id === id) {
        this.#late = message.late;
        this.#change({ confirmed: message.stamps, group: message.group });
        if (message.stamps[0] === this.pupil.stamp) this.#nameInList = message.name;
      }
    };
    const say = joinRollCall(store, onMessage, signal);
    const unfollow = buckets.now.live("now").subscribe((seen) => this.#see(seen));
    const unfollowHold = buckets.hold.live("hold").subscribe((seen) => this.#seeHold(seen));
    this.#senders = [...this.#senders, send];
    signal.addEventListener("abort", () => {
      unfollow();
      unfollowHold();
      this.#senders = this.#senders.filter((each) => each !== send);
    });
    void send().then(() => say({ kind: "here", id, wantsReceipt: true }));
  }

  /** Returns the student as a node has stored it. A write in this device's outbox has not reached the class yet. */
  async #write(store: Store, { pupils, persons }: ClassBuckets, signal: AbortSignal): Promise<Pupil | undefined> {
    const [{ person }, { id }] = [store.status, this.pupil];
    const options = { signal, timeoutMs: TIMEOUT_MS };
    if (person === undefined) {
      const { value, result } = await pupils.update(
        id,
        (known = this.pupil) => mergePupil([known, this.pupil]),
        options,
      );
      return result.local === true ? undefined : value;
    }
    const { value, result } = await persons.update(person, (known = []) => mergePupils([known, [this.pupil]]), options);
    return result.local === true ? undefined : value.find((pupil) => pupil.id === id);
  }

  async #sendHistory(store: Store, { histories }: ClassBuckets, signal: AbortSignal): Promise<void> {
    const history = this.#history;
    if (history === undefined) return;
    this.#history = undefined;
    await histories
      .update(store.status.person ?? history.id, () => history, { signal, timeoutMs: TIMEOUT_MS })
      .catch(() => (this.#history ??= history));
  }

  #isAllIn(stamps: readonly number[]): boolean {
    return stampsOf(this.pupil).every((stamp) => stamps.includes(stamp));
  }

  /** Applies and saves the change. Returns false if nothing changed. */
  #change(change: Partial<PupilWork>): boolean {
    const next = { ...this.#work, ...change };
    if (JSON.stringify(next) === JSON.stringify(this.#work)) return false;
    this.#work = next;
    this.#keep(next);
    return true;
  }

  #seeHold(seen: Hold | undefined): void {
    if (seen !== undefined) this.#change({ hold: latestHold([this.#work.hold ?? seen, seen]) });
  }

  /** Updates the class state, ignoring stale copies. */
  #see(seen: ClassNow | undefined): void {
    if (seen !== undefined) this.now = latestNow([this.now ?? seen, seen]);
  }
}
