/**
 * The teacher's end of the shared ring. It runs the simulation, passes each valid request to the sender's own node, and
 * sends every student's page the view of its node.
 *
 * A run lives only in this page's memory. If two of the teacher's tabs start one, the later run ends the earlier one.
 */

import * as v from "valibot";
import type { Channel, Store } from "../../../src/client/api.ts";
import type { Millis } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { classBuckets } from "../class-record.ts";
import { ROOM_TO_STUDENTS, ROOM_TO_TEACHER } from "./room-access.ts";
import { POLL_MS, type Poll, type Reply, SILENT_POLLS_MAX, pollSchema, replySchema, trySend } from "./room-messages.ts";
import { type Board, NODES_MIN, SharedRing } from "./shared-ring.ts";

const SILENT_MS_MAX: Millis = SILENT_POLLS_MAX * POLL_MS;
/** A page that was suspended does not catch up on more simulated time than this. */
const PASS_MS_MAX: Millis = 2_000;
/** A server accepts no more guests than this. */
const PAGES_MAX = 500;

export interface Student {
  readonly id: string;
  /** Undefined if the student has joined with the secret. */
  readonly person: string | undefined;
  readonly name: string;
  readonly here: boolean;
}

interface Page {
  /** The student id that the page claims. */
  readonly id: string;
  /** Undefined if the teacher's list does not have the sender. */
  readonly student: string | undefined;
  readonly polledAt: Millis;
  sentAt: Millis;
  /** The last reply, as JSON. */
  sent: string;
}

export class RoomHost {
  readonly #students: () => readonly Student[];
  readonly #toStudents: Channel<unknown>;
  /** By the page's node in the class's store. */
  readonly #pages = new Map<string, Page>();
  #ring: SharedRing | undefined;
  /** The highest run number that this tab has started or heard of. */
  #run = 0;
  #now: Millis = 0;
  #announcedAt: Millis = -Infinity;
  #heardOtherAt: Millis = -Infinity;
  #isStopped = false;

  /** Undefined unless this tab runs the ring. */
  board: Board | undefined = $state.raw();
  runsElsewhere = $state(false);

  constructor(store: Store, students: () => readonly Student[], signal: AbortSignal) {
    this.#students = students;
    const fromStudents = store.channel<unknown>(ROOM_TO_TEACHER);
    fromStudents.on((message, from, person) => {
      const poll = v.safeParse(pollSchema, message);
      if (poll.success) this.#onPoll(poll.output, from, person);
    });
    this.#toStudents = store.channel<unknown>(ROOM_TO_STUDENTS);
    this.#toStudents.on((message) => {
      if (v.is(replySchema, message) && message.kind === "running") this.#onOtherRun(message.run);
    });
    const now = classBuckets(store).now.live("now");
    const unfollow = now.subscribe((state) => (this.#isStopped = state?.frozen ?? this.#isStopped));
    signal.addEventListener("abort", () => {
      fromStudents.close();
      this.#toStudents.close();
      unfollow();
    });
  }

  /** Starts a new run with an empty cart and the students who are here, if there are enough. */
  start(): void {
    const here = this.#students().flatMap(({ id, here }) => (here ? [id] : []));
    if (here.length < NODES_MIN) return;
    this.#run = Math.max(Date.now(), this.#run + 1);
    // Names are looked up on every use, so the name of a student whom the teacher removes leaves the projector.
    const nameOf = (student: string) => this.#students().find(({ id }) => id === student)?.name ?? "(left)";
    this.#ring = new SharedRing(here, this.#run % 2 ** 32, nameOf);
    this.#announcedAt = this.#heardOtherAt = -Infinity;
    this.pass(0);
  }

  /** Performs an action of the teacher, and shows its result at once. */
  control(action: (ring: SharedRing) => void): void {
    if (this.#ring !== undefined) action(this.#ring);
    this.pass(0);
  }

  /** Must be called several times a second, with the time since the last call. */
  pass(elapsedMs: Millis): void {
    const ms = Math.min(elapsedMs, PASS_MS_MAX);
    this.#now += ms;
    this.runsElsewhere = this.#now - this.#heardOtherAt < SILENT_MS_MAX;
    for (const [node, { polledAt }] of this.#pages) if (this.#now - polledAt > SILENT_MS_MAX) this.#pages.delete(node);
    const ring = this.#ring;
    if (ring === undefined) return;
    ring.pass(ms);
    const board = ring.board();
    if (JSON.stringify(board) !== JSON.stringify(this.board)) this.board = board;
    if (this.#now - this.#announcedAt >= POLL_MS && trySend(this.#toStudents, { kind: "running", run: this.#run }))
      this.#announcedAt = this.#now;
    this.#sendViews(ring, board);
  }

  /** Serves the page that has waited longest first, so that no student can use up the channel's rate limit. */
  #sendViews(ring: SharedRing, board: Board): void {
    for (const [to, page] of [...this.#pages].sort(([, a], [, b]) => a.sentAt - b.sentAt)) {
      const { id, student } = page;
      const node = student === undefined ? undefined : ring.viewOf(student, board);
      const reply: Reply =
        node === undefined
          ? { kind: "no-node", id, why: student === undefined ? "unlisted" : "full" }
          : { kind: "node", id, run: this.#run, node };
      const text = JSON.stringify(reply);
      const isDue = text !== page.sent || page.polledAt - page.sentAt >= POLL_MS / 2;
      if (isDue && trySend(this.#toStudents, reply, to)) Object.assign(page, { sent: text, sentAt: this.#now });
    }
  }

  /** The members have verified `person`. The id in the poll only selects among the students who share that browser. */
  #onPoll({ id, request }: Poll, from: string, person: string | undefined): void {
    const before = this.#pages.get(from);
    if (before === undefined && this.#pages.size >= PAGES_MAX) return;
    const student = this.#students().find((each) => each.person === person && each.id === id)?.id;
    this.#pages.set(from, { sent: "", sentAt: -POLL_MS, ...before, id, student, polledAt: this.#now });
    if (student === undefined || this.#ring === undefined) return;
    this.#ring.admit(student);
    this.#ring.isStopped = this.#isStopped;
    if (request?.run === this.#run) this.#ring.request(student, request.sequence, request.action);
  }

  #onOtherRun(run: number): void {
    if (this.#ring !== undefined && run < this.#run) return;
    this.#run = Math.max(run, this.#run);
    this.#ring = this.board = undefined;
    this.#heardOtherAt = this.#now;
    this.runsElsewhere = true;
  }
}
