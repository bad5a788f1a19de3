/** The teacher's side of a class: the current task, the students and their stored answers, and who is present. */

import type { Store } from "../../src/client/api.ts";
import { fragmentOfPlace } from "../lab/place.ts";
import { generateLetters } from "../shared/invite.ts";
import { md5Hex } from "../state/hash.ts";
import { type ClosedRounds, type Voter, lateRounds, withClosed } from "./ballots.ts";
import {
  type ClassBuckets,
  type ClassNow,
  type FailingHistory,
  type Hold,
  NOTHING_HELD,
  NOTHING_ON,
  classBuckets,
  latestClosed,
  latestHold,
  latestNow,
  mergePupils,
  pupilsInList,
} from "./class-record.ts";
import { type Group, firstGroup, mergeGroup } from "./groups.ts";
import { type OwnQuestion, type OwnQuestions, questionId } from "./own-question.ts";
import { type Pupil, mergePupil, stampsOf, toldApart } from "./pupil.ts";
import { type RollMessage, SILENT_CALLS_MAX, type Say, leadRollCall } from "./roll-call.ts";
import { isRevealed, withRevealed, withTask } from "./rounds.ts";
import type { Task } from "./tasks.ts";

/** The receipts for one page between two calls, so that no student can use up the teacher's rate limit. */
const RECEIPTS_MAX = 4;

/** A guest's `id` is prefixed with its person, so a guest that copies a classmate's id is still listed separately. */
export interface ListedPupil extends Voter {
  /** Undefined if the student has joined with the secret. */
  readonly person?: string;
  readonly isRemoved?: boolean;
  /** The id of the student's group. */
  readonly group?: string;
}

interface PupilPage {
  /** The student's id as the page reported it, and as it is listed. */
  readonly ownId: string;
  readonly id: string;
  receipts: number;
  readonly lastCall: number;
  /** The last receipt sent to this page, as JSON. */
  receipt: string | undefined;
}

export class TeacherState {
  readonly #buckets: ClassBuckets;
  readonly #say: Say;
  /** The students who joined with the secret, by id. Versions are merged, so a stale copy never removes an answer. */
  readonly #read = new Map<string, Pupil>();
  /** The students who joined as guests, by person. */
  readonly #persons = new Map<string, readonly Pupil[]>();
  readonly #removed = new Set<string>();
  /** By node. */
  readonly #pages = new Map<string, PupilPage>();
  readonly #groups = new Map<string, Group>();
  /** By group, and then by task. */
  readonly #closed = new Map<string, ReadonlyMap<string, ClosedRounds>>();
  #hasGroups = false;
  #calls = 0;
  /** By person, or by the id of a student who joined with the secret. */
  #histories: ReadonlyMap<string, FailingHistory> = $state.raw(new Map());

  now: ClassNow = $state.raw(NOTHING_ON);
  /** True if two teacher pages changed `now` concurrently. */
  conflict = $state(false);
  hold: Hold = $state.raw(NOTHING_HELD);
  /** The group that is being taught comes first, then the others, most recently taught first. */
  groups: readonly [Group, ...Group[]] = $state.raw([firstGroup([])]);
  /** The students of all groups, sorted by name. Duplicate names are numbered within a group. */
  everyone: readonly ListedPupil[] = $state.raw([]);
  /** The ids of the students whose pages answer. */
  present: readonly string[] = $state.raw([]);
  /** The teacher's own questions that have been asked in this class, in every version. */
  questions: OwnQuestions = $state.raw(new Map());
  list: "loading" | "live" | "offline" = $state("loading");
  /** The last change could not be saved on any node. */
  failed = $state(false);

  constructor(store: Store, signal: AbortSignal) {
    this.#buckets = classBuckets(store);
    this.#say = leadRollCall(store, (message, from) => this.#onMessage(message, from, store.personOf(from)), signal);
    const { now, hold, persons, removed, pupils, list, histories } = this.#buckets;
    const questions = this.#buckets.questions.live();
    const closed = this.#buckets.closed.live();
    const [guests, others, groups] = [persons.live(), pupils.live(), this.#buckets.groups.live()];
    const onList = (): void => {
      const states = [guests.state, others.state, groups.state, questions.state, closed.state];
      this.list = states.includes("loading") ? "loading" : states.includes("offline") ? "offline" : "live";
      this.#hasGroups = groups.state !== "loading";
      for (const { value } of groups.current) this.#takeGroup(value);
      for (const { value } of questions.current) this.#takeQuestion(value);
      for (const { value } of closed.current) this.#takeClosed(value);
      for (const { key, value } of guests.current)
        this.#persons.set(key, mergePupils([this.#persons.get(key) ?? [], value]));
      this.#take(others.current.map(({ value }) => value));
    };
    const stops = [
      now.live({ prefix: "now" }).subscribe(([entry]) => {
        this.conflict = entry?.conflict === true;
        if (entry !== undefined) this.now = latestNow([this.now, entry.value]);
      }),
      hold.live("hold").subscribe((seen = NOTHING_HELD) => (this.hold = latestHold([this.hold, seen]))),
      list.live("answers").subscribe((answers) => this.#take(pupilsInList(answers ?? []))),
      removed.live("removed").subscribe((all = []) => {
        for (const person of all) this.#removed.add(person);
        this.#take([]);
      }),
      guests.subscribe(onList),
      others.subscribe(onList),
      groups.subscribe(onList),
      questions.subscribe(onList),
      closed.subscribe(onList),
      histories.live().subscribe((all) => (this.#histories = new Map(all.map(({ key, value }) => [key, value])))),
    ];
    signal.addEventListener("abort", () => stops.forEach((stop) => stop()));
  }

  /** The students of the group that is being taught. */
  get pupils(): readonly ListedPupil[] {
    return this.studentsOf(this.groups[0]);
  }

  /** The round on the projector. A record that 0.3.0 has stored has none, and continues after the revealed rounds. */
  get round(): number {
    const { round, revealed } = this.#holdFor(this.now.on?.place ?? "", this.hold);
    return round ?? revealed;
  }

  isRevealed(round: number): boolean {
    return isRevealed(this.#holdFor(this.now.on?.place ?? "", this.hold), round);
  }

  /** The student's last counterexample in the current task. The student's page wrote it, so it can be any text. */
  historyOf({ id, person }: ListedPupil): string | undefined {
    const history = this.#histories.get(person ?? id);
    if (history === undefined || history.task !== this.now.on?.place) return undefined;
    return id === (person === undefined ? history.id : `${person}/${history.id}`) ? history.text : undefined;
  }

  studentsOf({ id }: Group): readonly ListedPupil[] {
    return this.everyone.filter(({ group }) => group === id);
  }

  /**
   * Must be called every CALL_MS. Absence is counted in missed calls, not elapsed time, so a teacher's page that was
   * suspended does not mark everyone absent.
   */
  call(): void {
    this.#calls++;
    const before = this.#pages.size;
    for (const [node, { lastCall }] of this.#pages)
      if (this.#calls - lastCall > SILENT_CALLS_MAX) this.#pages.delete(node);
    if (this.#pages.size < before) this.#countPages();
    this.#sendCall();
  }

  /** Gives the class a task, with none of its results revealed. Without a task, the class goes to the shop. */
  async give(task: Task | undefined): Promise<boolean> {
    const { place = "", title = "", question } = task ?? {};
    // Answers mean nothing without their question, so it is saved first.
    if (question !== undefined && !(await this.#saveQuestion(question))) return false;
    const wasClosed = this.#closed.get(this.groups[0].id)?.get(place)?.rounds.length;
    if (wasClosed && !(await this.#changeClosed(place, (before) => ({ ...before, rounds: [] })))) return false;
    const isSaved = await this.#changeHold(place, (hold) => ({ ...this.#afresh(place, hold), round: 0, cue: hold.n }));
    return isSaved && this.set({ on: task && { place, title }, frozen: false });
  }

  /** Puts a round on the projector, and calls every student's page to it. */
  ask(round: number): Promise<boolean> {
    return this.#changeHold(this.now.on?.place ?? "", (hold) => ({ ...hold, round, cue: hold.n }));
  }

  /** Ends the vote and shows the answer. Does nothing until the votes have loaded, because it would discard them. */
  async reveal(round: number): Promise<boolean> {
    if (this.list === "loading") return false;
    const [place, { pupils }] = [this.now.on?.place ?? "", this];
    const isClosed = await this.#changeClosed(place, (before) => withClosed(before, round, pupils));
    const group = this.groups[0].id;
    return isClosed && this.#changeHold(place, (hold) => ({ ...withRevealed(hold, round), round, group }));
  }

  holdBack(isOn: boolean): Promise<boolean> {
    return this.#changeHold(this.now.on?.place ?? "", (hold) => ({ ...hold, isOn }));
  }

  /** The settings as they apply to a task. */
  #holdFor(place: string, hold: Hold): Hold {
    return hold.place === place ? hold : this.#afresh(place, hold);
  }

  #afresh(place: string, hold: Hold): Hold {
    // The teacher may have switched groups since the task was revealed.
    return withTask(hold, hold.group ?? this.groups[0].id, place);
  }

  /** `change` gets the latest setting, which another tab may have made, under its new sequence number. */
  #changeHold(place: string, change: (hold: Hold) => Hold): Promise<boolean> {
    const next = (known = NOTHING_HELD): Hold => {
      const before = latestHold([this.hold, known]);
      const hold = change({ ...this.#holdFor(place, before), n: Math.max(before.n + 1, Date.now()) });
      const own = this.questions.get(place);
      if (own === undefined) return hold;
      return { ...hold, question: isRevealed(hold, 0) ? own : { text: own.text, choices: own.choices } };
    };
    return this.#save(async () => {
      const { value } = await this.#buckets.hold.update("hold", next);
      this.hold = latestHold([this.hold, value]);
    });
  }

  #changeClosed(task: string, change: (before: ClosedRounds) => ClosedRounds): Promise<boolean> {
    const group = this.groups[0].id;
    const read = this.#closed.get(group)?.get(task) ?? { n: 0, group, task, rounds: [] };
    const next = (known = read): ClosedRounds => {
      const before = latestClosed([read, known]);
      return { ...change(before), n: Math.max(before.n + 1, Date.now()) };
    };
    return this.#save(async () => {
      this.#takeClosed((await this.#buckets.closed.update(`${group}/${md5Hex(task)}`, next)).value);
      this.#take([]);
    });
  }

  #takeClosed(seen: ClosedRounds): void {
    const known = this.#closed.get(seen.group);
    if (seen.n > (known?.get(seen.task)?.n ?? 0)) this.#closed.set(seen.group, new Map(known).set(seen.task, seen));
  }

  #saveQuestion(question: OwnQuestion): Promise<boolean> {
    return this.#save(async () => {
      await this.#buckets.questions.update(questionId(question), () => question);
      this.#takeQuestion(question);
    });
  }

  /** Starts a new group. Everyone who is listed now stays in the present one. */
  startGroup(name: string): Promise<boolean> {
    const id = generateLetters(10);
    return this.teachGroup({ id, name, namedAtMs: 0, startedAtMs: Date.now(), taughtAtMs: 0, students: [] });
  }

  /** Switches to a group, which students who join from now on belong to. */
  teachGroup(group: Group): Promise<boolean> {
    const [[present], staying] = [this.groups, this.pupils];
    return this.#save(async () => {
      await this.#saveGroup({ ...present, students: staying.map(({ id }) => id) });
      await this.#saveGroup({ ...group, taughtAtMs: Math.max(present.taughtAtMs + 1, Date.now()) });
    });
  }

  /**
   * Earlier releases only hid the students of previous groups, by their ids. This makes them a group of their own. Both
   * writes can be repeated, so an interrupted call is completed by the next.
   */
  adoptHidden(students: readonly string[]): Promise<boolean> {
    const [present] = this.groups;
    const earlier = { ...present, id: "earlier", name: "Earlier groups", taughtAtMs: -1, students: [...students] };
    return this.#save(async () => {
      await this.#saveGroup(present);
      await this.#saveGroup(earlier);
    });
  }

  renameGroup(group: Group, name: string): Promise<boolean> {
    return this.#save(() => this.#saveGroup({ ...group, name, namedAtMs: Math.max(group.namedAtMs + 1, Date.now()) }));
  }

  /** Saves the teacher's change, which replaces every version read. False if no node has stored it. */
  set(change: Partial<Omit<ClassNow, "n">>): Promise<boolean> {
    const next = (known: ClassNow | undefined): ClassNow => {
      const before = latestNow([this.now, known ?? NOTHING_ON]);
      const { on, frozen } = { ...before, ...change };
      // Using the time orders this state after any that students have seen, even if its replicas are unreachable.
      return { n: Math.max(before.n + 1, Date.now()), frozen, ...(on !== undefined && { on }) };
    };
    return this.#save(async () => {
      const { value } = await this.#buckets.now.update("now", next);
      this.now = latestNow([this.now, value]);
    });
  }

  async #save(write: () => Promise<void>): Promise<boolean> {
    this.failed = await write().then(
      () => false,
      () => true,
    );
    this.#sendCall();
    return !this.failed;
  }

  async #saveGroup(group: Group): Promise<void> {
    const { value } = await this.#buckets.groups.update(group.id, (known = group) => mergeGroup([known, group]));
    this.#takeGroup(value);
    this.#take([]);
  }

  #takeGroup(group: Group): void {
    this.#groups.set(group.id, mergeGroup([this.#groups.get(group.id) ?? group, group]));
  }

  #takeQuestion(question: OwnQuestion): void {
    const place = fragmentOfPlace({ page: "question", id: questionId(question) });
    if (!this.questions.has(place)) this.questions = new Map([...this.questions, [place, question]]);
  }

  #countPages(): void {
    this.present = [...new Set([...this.#pages.values()].map(({ id }) => id))];
  }

  #sendCall(): void {
    const [{ id, name }] = this.groups;
    this.#say({ kind: "call", now: this.now, hold: this.hold, ...(this.#hasGroups && { group: { id, name } }) });
  }

  #onMessage(message: RollMessage, node: string, person: string | undefined): void {
    if (message.kind !== "here") return;
    const before = this.#pages.get(node);
    const id = person === undefined ? message.id : `${person}/${message.id}`;
    const receipt = message.wantsReceipt ? undefined : before?.receipt;
    const receipts = before?.lastCall === this.#calls ? before.receipts : 0;
    const page = { id, ownId: message.id, lastCall: this.#calls, receipt, receipts };
    this.#pages.set(node, page);
    if (id !== before?.id) this.#countPages();
    this.#confirm(node, page);
  }

  #take(versions: readonly Pupil[]): void {
    for (const one of versions) this.#read.set(one.id, mergePupil([this.#read.get(one.id) ?? one, one]));
    const others = new Map(this.#read);
    const guests: ListedPupil[] = [];
    for (const [person, pupils] of this.#persons)
      for (const own of pupils) {
        // A student who has moved from an older link to a guest link is listed once. Guests cannot learn the random ids
        // of other students, but they could guess the ids of the first release, which are derived from names.
        const earlier = own.id.includes(" ") ? undefined : others.get(own.id);
        if (earlier !== undefined) others.delete(own.id);
        const pupil = earlier === undefined ? own : mergePupil([earlier, own]);
        const isRemoved = this.#removed.has(person);
        const name = isRemoved ? `${pupil.name} (removed)` : pupil.name;
        guests.push({ ...pupil, id: `${person}/${own.id}`, name, person, isRemoved });
      }
    const all: ListedPupil[] = [...others.values(), ...guests];
    const [taught = firstGroup(all), ...earlier] = [...this.#groups.values()].sort(
      (a, b) => b.taughtAtMs - a.taughtAtMs || (a.id < b.id ? -1 : 1),
    );
    this.groups = [taught, ...earlier];
    const groupOf = new Map(this.groups.flatMap(({ id, students }) => students.map((student) => [student, id])));
    const grouped = all.map((pupil) => {
      const group = groupOf.get(pupil.id) ?? taught.id;
      return { ...pupil, group, closed: this.#closed.get(group) };
    });
    this.everyone = this.groups.flatMap(({ id }) => toldApart(grouped.filter(({ group }) => group === id)));
    for (const [node, page] of this.#pages) this.#confirm(node, page);
  }

  /** Sends a receipt. If the store has lost a student's record, the empty receipt makes the student write it again. */
  #confirm(node: string, page: PupilPage): void {
    if (this.list === "loading" || page.receipts >= RECEIPTS_MAX) return;
    const listed = this.everyone.find(({ id }) => id === page.id);
    const pupil = listed ?? this.#read.get(page.id);
    const { id, name } = this.groups.find((group) => group.id === listed?.group) ?? this.groups[0];
    const task = this.now.on?.place ?? "";
    const receipt = {
      late: { task, rounds: listed === undefined ? [] : lateRounds(listed, task) },
      id: page.ownId,
      name: pupil?.name ?? "",
      stamps: pupil === undefined ? [] : stampsOf(pupil),
      group: { id, name },
    };
    const text = JSON.stringify(receipt);
    if (text === page.receipt) return;
    this.#say({ kind: "receipt", ...receipt }, node);
    page.receipt = text;
    page.receipts++;
  }
}
