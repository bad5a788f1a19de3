/**
 * Lets a light client read the members' access list and merge another into it, for exports and restores. The client has
 * proved that it knows the secret, so it uses the messages of `list-replication.ts` like a member without a disk.
 *
 * It also asks a member for the usage of guests.
 *
 * Limit: one list for each caller that is waiting, for at most GIVE_UP_MS of silence.
 */

import { hash52 } from "../../../base/hash52.ts";
import { isGone } from "../../dynamo/membership/membership.ts";
import type { NodeEnvironment } from "../../protocol/environment.ts";
import type { Millis, NodeId, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { AccessMessage } from "../../dynamo/protocol/message.ts";
import { type AccessList, EMPTY_LIST, mergeLists } from "./access-list.ts";
import { accessMessage, listMessageShape, parseJson } from "./access-message.ts";
import type { AccessChange, AccessChangeResult } from "./guest-protocol.ts";
import type { Person } from "../../dynamo/protocol/person.ts";
import { usageMessage, usageMessageShape } from "./usage-message.ts";

/** A member drops messages while it loads its code for guests, and does not send one list twice in quick succession. */
const REPEAT_MS: Millis = 250;
/** After this time, one member's reply is enough. */
const WAIT_MS: Millis = 2_000;
const GIVE_UP_MS: Millis = 10_000;

interface Survey {
  readonly since: Millis;
  readonly person: Person | undefined;
  attempts: number;
  askedAt: Millis;
}

interface Exchange {
  readonly since: Millis;
  readonly isWrite: boolean;
  list: AccessList;
  /** The members whose list is part of `list`; for a write, those that have stored `list`. */
  readonly replied: Set<NodeId>;
}

export class ListClient {
  readonly #env: NodeEnvironment;
  readonly #exchanges = new Map<RequestId, Exchange>();
  readonly #surveys = new Map<RequestId, Survey>();

  constructor(env: NodeEnvironment) {
    this.#env = env;
  }

  get memory(): unknown {
    return [this.#exchanges, this.#surveys];
  }

  onChange(request: RequestId, change: AccessChange): void {
    if (change.kind === "usage") {
      this.#surveys.set(request, { since: this.#env.now, person: change.person, attempts: 0, askedAt: -Infinity });
      return this.onTimer();
    }
    if (change.kind !== "compare" && change.kind !== "merge")
      return this.#answer(request, { outcome: "failed", code: "invalid" });
    const list = change.kind === "merge" ? change.list : EMPTY_LIST;
    const isWrite = change.kind === "merge";
    this.#exchanges.set(request, { since: this.#env.now, isWrite, list, replied: new Set() });
    this.onTimer();
  }

  onMessage(from: NodeId, { text }: AccessMessage): void {
    const reply = this.#surveys.size > 0 ? parseJson(usageMessageShape, text) : undefined;
    if (reply?.type === "usage-reply" && this.#surveys.has(reply.id))
      return this.#answer(reply.id, { outcome: "changed", unconfirmed: [], usage: reply.usage });
    const message = parseJson(listMessageShape, text);
    if (message === undefined) return;
    for (const exchange of this.#exchanges.values()) {
      const { isWrite, list, replied } = exchange;
      if (message.type === "list") {
        exchange.list = mergeLists(list, message.list);
        if (isWrite) this.#ask(from, exchange);
        else replied.add(from);
      } else if ((isWrite ? message.durable : message.digest) === hash52(JSON.stringify(list))) replied.add(from);
    }
    this.#evaluate();
  }

  onTimer(): void {
    this.#evaluate();
    for (const exchange of this.#exchanges.values())
      for (const node of this.#members())
        if (!exchange.replied.has(node) && !this.#isQueued(node, exchange)) this.#ask(node, exchange);
    for (const [request, survey] of this.#surveys) this.#continueSurvey(request, survey);
    if (this.#exchanges.size + this.#surveys.size > 0) this.#env.timers.set("exchange", this.#env.now + REPEAT_MS);
  }

  /** Members are asked in turn. A report on all persons is costly, so the pauses double. */
  #continueSurvey(id: RequestId, survey: Survey): void {
    const env = this.#env;
    const able = (env.ring?.view.members ?? []).filter(({ node }) => env.reachable(node));
    const movedAt = Math.max(survey.since, ...able.map(({ node }) => this.#movedAt(node)));
    if (env.now - movedAt >= GIVE_UP_MS) return this.#answer(id, { outcome: "failed", code: "not-ready" });
    if (able.length === 0 || env.now - survey.askedAt < (REPEAT_MS / 2) * 2 ** survey.attempts) return;
    const { node } = able[survey.attempts++ % able.length]!;
    survey.askedAt = env.now;
    env.send(node, usageMessage({ type: "usage-request", id, person: survey.person }), "foreground");
  }

  #evaluate(): void {
    const { now } = this.#env;
    const members = this.#members();
    for (const [request, { since, list, replied }] of this.#exchanges) {
      const unconfirmed = members.filter((node) => !replied.has(node));
      const silentMs = now - Math.max(since, ...unconfirmed.map((node) => this.#movedAt(node)));
      const isComplete = silentMs >= WAIT_MS || !unconfirmed.some((node) => this.#env.reachable(node));
      if (replied.size > 0 && isComplete) this.#answer(request, { outcome: "changed", unconfirmed, list });
      else if (silentMs >= GIVE_UP_MS) this.#answer(request, { outcome: "failed", code: "not-ready" });
    }
  }

  #movedAt(node: NodeId): Millis {
    return this.#env.progressAt(node, "foreground", "bulk");
  }

  /** Whether the first request or its reply may still be on a slow link. Either can hold a large list. */
  #isQueued(node: NodeId, { since }: Exchange): boolean {
    const { now } = this.#env;
    return now > since && now - this.#movedAt(node) < WAIT_MS;
  }

  #members(): NodeId[] {
    const members = this.#env.ring?.view.members ?? [];
    return members.filter((member) => !isGone(member)).map(({ node }) => node);
  }

  #ask(node: NodeId, { list }: Exchange): void {
    if (this.#env.reachable(node)) this.#env.send(node, accessMessage({ type: "list", list }), "foreground");
  }

  #answer(request: RequestId, result: AccessChangeResult): void {
    this.#exchanges.delete(request);
    this.#surveys.delete(request);
    this.#env.emit({ kind: "answer", request, what: { kind: "access-changed", result } });
  }
}
