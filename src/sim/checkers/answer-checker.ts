/**
 * Checks that messages from before a restart have no effect after it, and that each client request gets one reply:
 * - A node drops every message addressed to an epoch that it has retired.
 * - A restarted node gets no replies to requests from before its restart, because it may reuse their ids.
 * - Each restart uses higher epochs than the previous start, provided that every start was persisted.
 * - No client request is answered twice.
 */

import { ofOneStart } from "../../core/dynamo/membership/epochs.ts";
import { isLargePut } from "../../core/dynamo/membership/renewals.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Epoch, NodeId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../core/dynamo/protocol/message.ts";
import { InvariantViolation } from "./invariant.ts";
import { noted } from "./noted.ts";
import type { Watched } from "./watched.ts";

export class AnswerChecker {
  readonly #world: Pick<Watched, "nameOf" | "inspect">;
  readonly #answered = new Set<string>();
  /**
   * For each node and peer: the latest epoch that the node announced, and the oldest epoch that is still valid. After a
   * graceful renewal, earlier epochs stay valid until the peer uses the new one. Those began at `first`.
   */
  readonly #announced = new Map<NodeId, Map<NodeId, { asked: Epoch; oldest: Epoch; first: Epoch }>>();
  /** The requests that each node has sent and the epochs that it has announced since it started. */
  readonly #sent = new Map<NodeId, { readonly requests: Set<RequestId>; readonly epochs: Set<Epoch> }>();
  /** The epochs of the earlier starts of each node. */
  readonly #earlier = new Map<NodeId, readonly Epoch[]>();
  readonly #startsAreKept: boolean;
  /** The nodes that have not reported the end of their start. `inspect` shows only the end of a batch of events. */
  readonly #starting = new Set<NodeId>();

  /** Set `startsAreKept` if no disk is ever restored and no node stops before it has persisted its start. */
  constructor(world: Pick<Watched, "nameOf" | "inspect">, { startsAreKept = false } = {}) {
    this.#startsAreKept = startsAreKept;
    this.#world = world;
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (event.kind === "started") {
      this.#announced.set(node, new Map());
      if (this.#world.inspect(node)?.phase === "starting") this.#starting.add(node);
      this.#earlier.set(node, [...(this.#earlier.get(node) ?? []), ...(this.#sent.get(node)?.epochs ?? [])]);
      this.#sent.set(node, { requests: new Set(), epochs: new Set() });
    } else if (event.kind === "message-received") this.#checkLateness(node, event, effects);
    if (noted(effects, "phase")) this.#starting.delete(node);
    const gently = noted(effects, "epochs-renewed");
    for (const effect of effects) {
      if (effect.kind === "send") {
        const { to, message } = effect;
        this.#checkAnswer(node, effect);
        if (message.kind === "ping" || message.kind === "pong") this.#onAnnounced(node, to, message.epoch, gently);
      } else if (effect.kind === "answer" && effect.what.kind === "reply") this.#checkReply(node, effect.request);
    }
  }

  /** Records a request that was sent over the node's link without a step of the node. */
  onForged(node: NodeId, request: RequestId): void {
    this.#sent.get(node)?.requests.add(request);
  }

  #checkReply(node: NodeId, request: RequestId): void {
    const id = `${node} ${request}`;
    if (this.#answered.has(id))
      throw new InvariantViolation("answered", `${this.#world.nameOf(node)} answered request ${request} twice`);
    this.#answered.add(id);
  }

  /**
   * A request from before a node's restart must not be answered to the restarted node, which may reuse the request id.
   */
  #checkAnswer(node: NodeId, { to, epoch, message }: Effect & { kind: "send" }): void {
    if (message.kind === "ping" || message.kind === "pong") this.#sent.get(node)?.epochs.add(message.epoch);
    else if ("request" in message && !isAnswer(message)) this.#sent.get(node)?.requests.add(message.request);
    else if ("request" in message) {
      const asked = this.#sent.get(to);
      if (asked?.epochs.has(epoch) !== true || asked.requests.has(message.request)) return;
      // If a restored disk repeats an incarnation, peers cannot detect the restart. Random request ids protect the node
      // in that case.
      if (this.#earlier.get(to)?.some((old) => ofOneStart(old, epoch)) === true) return;
      throw new InvariantViolation(
        "late-frame",
        `${this.#world.nameOf(node)} answers ${this.#world.nameOf(to)} with a ${message.kind} to ` +
          `request ${message.request}, which was sent before the requester restarted`,
      );
    }
  }

  #onAnnounced(node: NodeId, peer: NodeId, epoch: Epoch, gently: boolean): void {
    const last = this.#earlier.get(node)?.at(-1);
    if (last !== undefined && (epoch < last || ofOneStart(epoch, last)) && this.#startsAreKept)
      throw new InvariantViolation("late-frame", `${this.#world.nameOf(node)} reuses epochs from before its restart`);
    const told = this.#announced.get(node);
    const known = told?.get(peer);
    if (known === undefined || (epoch > known.asked && !gently))
      told?.set(peer, { asked: epoch, oldest: epoch, first: epoch });
    else known.asked = Math.max(known.asked, epoch);
  }

  /** A node must drop any message addressed to a retired epoch, except a large put that a renewal has overtaken. */
  #checkLateness(
    node: NodeId,
    { from, epoch, message }: NodeEvent & { kind: "message-received" },
    effects: readonly Effect[],
  ): void {
    const told = this.#announced.get(node)?.get(from);
    if (told !== undefined && epoch >= told.asked) told.oldest = told.asked;
    if (message.kind === "ping" || message.kind === "pong") return;
    // A node that is still starting drops every message without emitting a trace event.
    if (told === undefined || epoch >= told.oldest || this.#starting.has(node)) return;
    // If the put's key was reaped meanwhile, the record checker reports the version that comes back.
    if (epoch >= told.first && isLargePut(message)) return;
    const dropped = effects.some(
      (effect) => effect.kind === "note" && effect.note.what === "late-dropped" && effect.note.from === from,
    );
    if (!dropped)
      throw new InvariantViolation(
        "late-frame",
        `${this.#world.nameOf(node)} accepted a ${message.kind} from ${this.#world.nameOf(from)} addressed to ` +
          `its epoch ${epoch}, although it had announced epoch ${told.asked}`,
      );
  }
}

function isAnswer(message: Message): boolean {
  const { kind } = message;
  if (kind === "follow-renewed") return message.request !== 0;
  return kind.endsWith("-reply") || kind.endsWith("-page");
}
