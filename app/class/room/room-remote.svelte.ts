/** A student's end of the shared ring: a remote control for one node on the teacher's page. It stores nothing. */

import * as v from "valibot";
import type { Channel, Store } from "../../../src/client/api.ts";
import { IGNORE_REFUSAL } from "../../shared/roles.ts";
import { ROOM_TO_STUDENTS, ROOM_TO_TEACHER } from "./room-access.ts";
import {
  type Action,
  type OwnNode,
  type Poll,
  type Reply,
  SILENT_POLLS_MAX,
  replySchema,
  trySend,
} from "./room-messages.ts";

export class RoomRemote {
  readonly #id: string;
  readonly #toTeacher: Channel<unknown>;
  #run: number | undefined;
  /** The request that the teacher's page has not acknowledged yet. */
  #request: Poll["request"] = $state.raw();
  #silentPolls = $state(0);

  node: OwnNode | undefined = $state.raw();
  whyNoNode: Extract<Reply, { kind: "no-node" }>["why"] | undefined = $state();
  /** True from the start of another run until the student's next request. */
  hasRestarted = $state(false);

  constructor(store: Store, id: string, signal: AbortSignal) {
    this.#id = id;
    this.#toTeacher = store.channel<unknown>(ROOM_TO_TEACHER);
    const fromTeacher = store.channel<unknown>(ROOM_TO_STUDENTS);
    fromTeacher.on((message) => {
      if (v.is(replySchema, message) && message.kind !== "running" && message.id === id) this.#onReply(message);
    }, IGNORE_REFUSAL);
    signal.addEventListener("abort", () => {
      fromTeacher.close();
      this.#toTeacher.close();
    });
    this.poll();
  }

  get isTeacherAway(): boolean {
    return this.#silentPolls >= SILENT_POLLS_MAX;
  }

  get isBusy(): boolean {
    return this.#request !== undefined || this.node?.isBusy === true;
  }

  /** Must be called every POLL_MS. */
  poll(): void {
    if (!this.isTeacherAway) this.#silentPolls++;
    this.#send();
  }

  /** Does nothing while an earlier request is in progress. */
  ask(action: Action): void {
    if (this.node === undefined || this.#run === undefined || this.isBusy) return;
    this.#request = { run: this.#run, sequence: this.node.sequence + 1, action };
    this.hasRestarted = false;
    this.#send();
  }

  #send(): void {
    trySend(this.#toTeacher, { id: this.#id, request: this.#request });
  }

  #onReply(reply: Exclude<Reply, { kind: "running" }>): void {
    this.#silentPolls = 0;
    this.node = reply.kind === "node" ? reply.node : undefined;
    this.whyNoNode = reply.kind === "no-node" ? reply.why : undefined;
    if (reply.kind !== "node") return;
    if (this.#run !== undefined && this.#run !== reply.run) this.hasRestarted = true;
    this.#run = reply.run;
    if (this.#request?.run !== reply.run || this.#request.sequence <= reply.node.sequence) this.#request = undefined;
  }
}
