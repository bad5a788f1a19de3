/**
 * Checks hedged reads, using the events and effects of each node:
 * - Budget: a node hedges at most one in HEDGED_ONE_IN of the gets that it has begun since it started.
 * - Fallbacks count late: the reply of a fallback that was queried in addition to slow owners does not count before
 *   `slowReplyMs`. This does not apply if a link, a disk or the ring failed or changed at this node since the get
 *   began, or if the request could not be sent to some quorum member.
 *
 * Limits: one entry for each unfinished request and each key.
 */

import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import { HOPS_MAX } from "../../core/dynamo/requests/forwarded-request.ts";
import type { Key, Millis, NodeId, RequestId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../../core/dynamo/protocol/message.ts";
import { InvariantViolation } from "./invariant.ts";

const HEDGED_ONE_IN = 20;
const TROUBLE: ReadonlySet<Note["what"]> = new Set([
  "peer-suspect",
  "peer-gray",
  "peer-down",
  "view",
  "damaged",
  "clock-jump",
]);

interface Hedge {
  readonly node: NodeId;
  readonly at: Millis;
  readonly request: RequestId | undefined;
  /** Until its reply arrives, a get of the same key can only have used another reply of that node. */
  isAnswered: boolean;
}

/** What happened at a node since its last start. */
class Watched {
  /** An upper bound: a get may be forwarded first and then, if no node accepts it, be coordinated locally. */
  gets = 0;
  hedges = 0;
  /** The time of the last failure or ring change, on the node's own clock. */
  troubleAt: Millis;
  /** The fallbacks that were queried early, by key. */
  readonly asked = new Map<Key, Hedge[]>();
  /** When each peer was last queried for each key. */
  readonly sent = new Map<Key, Map<NodeId, Millis>>();
  /** Keys of unfinished gets: by request id for clients, by peer and request id for peers. */
  readonly keys = new Map<string, Key>();

  constructor(at: Millis) {
    this.troubleAt = at;
  }
}

export class HedgingChecker {
  readonly #nodes = new Map<NodeId, Watched>();

  /** `slowReplyMs` comes from the node's configuration. `name` is used in error messages. */
  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[], slowReplyMs: Millis, name: string): void {
    if (event.kind === "started") this.#nodes.set(node, new Watched(event.at));
    const watched = this.#nodes.get(node);
    if (watched === undefined) return;
    this.#onEvent(watched, event);
    for (const effect of effects) {
      if (effect.kind === "note") this.#onNote(watched, effect.note, effects, event.at, name);
      else if (effect.kind === "answer" && effect.what.kind === "reply")
        this.#onResult(watched, node, `${effect.request}`, effect.what.result, event.at, slowReplyMs, name);
      else if (effect.kind === "send" && effect.message.kind === "coordinate-reply") {
        const { request, result } = effect.message;
        this.#onResult(watched, node, `${effect.to} ${request}`, result, event.at, slowReplyMs, name);
      } else if (effect.kind === "send" && effect.message.kind === "replica-get") {
        const { key } = effect.message;
        const sent = watched.sent.get(key) ?? new Map<NodeId, Millis>();
        watched.sent.set(key, sent.set(effect.to, event.at));
      }
    }
  }

  #onEvent(watched: Watched, event: NodeEvent): void {
    if (event.kind === "peer-lost" || event.kind === "storage-failed") watched.troubleAt = event.at;
    else if (event.kind === "loaded" && event.records.some((record) => typeof record === "string"))
      watched.troubleAt = event.at;
    else if (event.kind === "client-get") {
      watched.gets += 2;
      watched.keys.set(`${event.request}`, event.key);
    } else if (event.kind === "message-received") {
      const { message, from } = event;
      if (message.kind === "replica-get-reply")
        for (const hedges of watched.asked.values())
          for (const hedge of hedges) hedge.isAnswered ||= hedge.node === from && hedge.request === message.request;
      const tellsWhoCounts = message.kind === "replica-get-reply" && message.counted.length > 0;
      if (tellsWhoCounts) watched.troubleAt = event.at;
      if (message.kind === "replica-get-reply" && message.outcome === "failed") watched.troubleAt = event.at;
      else if (message.kind === "coordinate-get") {
        watched.gets += message.hops < HOPS_MAX ? 2 : 1;
        watched.keys.set(`${from} ${message.request}`, message.key);
      } else if (message.kind === "coordinate-put" && isGuestId(from)) {
        // A member reads the key before it accepts a guest's put, and may have to read it a second time.
        watched.gets += 4;
      }
    }
  }

  #onNote(watched: Watched, note: Note, effects: readonly Effect[], at: Millis, name: string): void {
    if (TROUBLE.has(note.what)) watched.troubleAt = at;
    if (note.what !== "hedged") return;
    watched.hedges++;
    if (watched.hedges * HEDGED_ONE_IN > watched.gets)
      throw new InvariantViolation(
        "bounded",
        `${name} has hedged ${watched.hedges} of at most ${watched.gets} gets, over one in ${HEDGED_ONE_IN}`,
      );
    const handedOn = effects.some(
      (effect) => effect.kind === "send" && effect.to === note.to && effect.message.kind === "coordinate-get",
    );
    if (handedOn) return;
    const asked = watched.asked.get(note.key) ?? [];
    const request = effects
      .flatMap((effect) => (effect.kind === "send" && effect.to === note.to ? effect.message : []))
      .flatMap((message) => (message.kind === "replica-get" && message.key === note.key ? message.request : []))
      .at(-1);
    watched.asked.set(note.key, [...asked, { node: note.to, at, request, isAnswered: request === undefined }]);
  }

  #onResult(
    watched: Watched,
    node: NodeId,
    request: string,
    result: ClientResult,
    at: Millis,
    slowReplyMs: Millis,
    name: string,
  ): void {
    const key = watched.keys.get(request);
    watched.keys.delete(request);
    if (key === undefined || result.outcome !== "got" || result.report.coordinator !== node) return;
    const { answered, silent, elapsedMs } = result.report;
    const asked = watched.asked.get(key) ?? [];
    const begun = at - elapsedMs;
    const wasAsked = (peer: NodeId): boolean =>
      peer === node || (watched.sent.get(key)?.get(peer) ?? -Infinity) >= begun;
    const early = asked.find((hedge) => hedge.isAnswered && hedge.at >= begun && answered.includes(hedge.node));
    if (early !== undefined && elapsedMs < slowReplyMs && watched.troubleAt < begun && silent.every(wasAsked))
      throw new InvariantViolation(
        "strict-quorum",
        `${name} answered a get of ${key} after only ${elapsedMs} ms using a hedged read from a fallback, ` +
          "although no owner had failed",
      );
    watched.asked.delete(key);
  }
}
