/**
 * Collects statistics from all members. States of a survey:
 *
 *   asking     requests were sent to all reachable members, and replies are arriving
 *   reported   all members have replied, or the timeout expired. The caller gets the replies and the ids of the members
 *              that did not reply
 *
 * Nothing in the protocol depends on the replies, so requests use the background lane and have no retry timer. A wrong
 * reply can distort a metric but never affects data. Limits: SURVEYS_MAX concurrent surveys. Beyond that, the caller
 * gets only this node's statistics, with all other members listed as silent.
 */

import type { Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import { isGone } from "../membership/membership.ts";
import type { StatisticsReply } from "../protocol/message.ts";
import type { StatisticsSnapshot } from "./statistics.ts";
import type { StatisticsRecorder } from "./statistics-recorder.ts";
import type { Environment } from "../protocol/environment.ts";

const SURVEYS_MAX = 8;

interface Open {
  /** The id of the caller's request. */
  readonly request: RequestId;
  readonly answers: Map<NodeId, StatisticsSnapshot>;
  readonly waiting: Set<NodeId>;
  readonly silent: Set<NodeId>;
}

export class StatisticsCollector {
  readonly #env: Environment;
  readonly #recorder: Pick<StatisticsRecorder, "snapshot">;
  /** Keyed by the id of the request sent to the members. */
  readonly #surveys = new Map<RequestId, Open>();

  constructor(env: Environment, recorder: Pick<StatisticsRecorder, "snapshot">) {
    this.#env = env;
    this.#recorder = recorder;
  }

  get size(): number {
    return this.#surveys.size;
  }

  get memory(): unknown {
    return this.#surveys;
  }

  start(request: RequestId, timeoutMs: Millis): void {
    const { self, ring, now } = this.#env;
    const own = this.#env.nextRequest();
    const survey: Open = { request, answers: new Map(), waiting: new Set(), silent: new Set() };
    const full = this.#surveys.size >= SURVEYS_MAX;
    for (const member of ring?.view.members ?? []) {
      const { node } = member;
      if (node === self || isGone(member)) continue;
      const asked = !full && this.#sendRequest(node, own);
      (asked ? survey.waiting : survey.silent).add(node);
    }
    this.#surveys.set(own, survey);
    this.#env.timers.set(`survey-timeout:${own}`, now + timeoutMs);
    this.#evaluate(own, survey);
  }

  onReply(from: NodeId, { request, statistics }: StatisticsReply): void {
    const survey = this.#surveys.get(request);
    if (survey?.waiting.delete(from) !== true) return;
    survey.answers.set(from, statistics);
    this.#evaluate(request, survey);
  }

  /** The request or its reply may be lost with the link, so a peer that still has a route is asked again. */
  onPeerDown(peer: NodeId): void {
    for (const [own, survey] of this.#surveys) {
      if (!survey.waiting.has(peer) || this.#sendRequest(peer, own)) continue;
      survey.waiting.delete(peer);
      survey.silent.add(peer);
      this.#evaluate(own, survey);
    }
  }

  onTimeout(own: RequestId): void {
    const survey = this.#surveys.get(own);
    if (survey === undefined) return;
    for (const node of survey.waiting) survey.silent.add(node);
    survey.waiting.clear();
    this.#evaluate(own, survey);
  }

  /** Called when the caller cancels the survey. */
  onAbandoned(request: RequestId): void {
    for (const [own, survey] of this.#surveys) if (survey.request === request) this.#end(own);
  }

  #sendRequest(node: NodeId, request: RequestId): boolean {
    return this.#env.send(node, { kind: "statistics-request", request }, "background");
  }

  #evaluate(own: RequestId, { request, answers, waiting, silent }: Open): void {
    if (waiting.size > 0) return;
    this.#end(own);
    const all = new Map(answers).set(this.#env.self, this.#recorder.snapshot());
    const members = [...all].map(([node, statistics]) => ({ node, statistics }));
    members.sort((a, b) => (a.node < b.node ? -1 : 1));
    this.#env.emit({
      kind: "answer",
      request,
      what: { kind: "report-statistics", members, silent: [...silent].sort() },
    });
  }

  #end(own: RequestId): void {
    this.#surveys.delete(own);
    this.#env.timers.clear(`survey-timeout:${own}`);
  }
}
