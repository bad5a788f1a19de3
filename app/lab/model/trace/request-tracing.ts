/**
 * Attributes each message to a client request. The wire format does not carry this, because request ids are local to
 * each node. The tracer instead follows a request from the client's event through the messages of each step, using the
 * operation id of a put, the record that a coordinator sends to all replicas, and the id that pairs a reply with its
 * request.
 *
 * A message triggered by a timer is attributed to the node's oldest pending get of that key that has not yet contacted
 * the peer. The only possible misattribution is between two concurrent gets of one key through one coordinator.
 *
 * Limits: the latest THREADS_MAX requests and EXCHANGES_MAX messages are kept.
 */

import { LatestMap } from "../../../../src/base/bounded-map.ts";
import { type Dot, type DvvSet, covers } from "../../../../src/core/dynamo/replica/dvvset.ts";
import type { Note } from "../../../../src/core/dynamo/protocol/note.ts";
import type { Effect } from "../../../../src/core/protocol/effect.ts";
import type { NodeEvent } from "../../../../src/core/protocol/event.ts";
import type { Key, NodeId, OperationId, RequestId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { Message } from "../../../../src/core/dynamo/protocol/message.ts";

export const THREADS_MAX = 1_000;
export const EXCHANGES_MAX = 20_000;

/** The dots (version identifiers) that a node generated in one step, with their keys. */
type Minted = readonly (Dot & { readonly key: Key })[];

interface Thread {
  readonly request: RequestId;
  readonly what: "get" | "put";
  readonly key: Key;
  /** The client's node, and the nodes that were asked to coordinate. */
  readonly at: Set<NodeId>;
  /** Kind, sender and receiver of each message sent for the request, separated by spaces. */
  readonly asked: Set<string>;
  answered: boolean;
}

export class RequestTracing {
  readonly #threads = new LatestMap<RequestId, Thread>(THREADS_MAX);
  readonly #byOperation = new LatestMap<OperationId, RequestId>(THREADS_MAX);
  /** The client request behind each message that expects a reply, keyed by the sender and the message's request id. */
  readonly #exchanges = new LatestMap<string, RequestId>(EXCHANGES_MAX);
  /** The client request behind each hint, keyed by the node that stores the hint, the key and the target. */
  readonly #hints = new LatestMap<string, RequestId>(EXCHANGES_MAX);
  /** The put behind each record. Identity works as a key because a coordinator sends one object to all replicas. */
  readonly #sets = new WeakMap<DvvSet, RequestId>();
  readonly #messages = new WeakMap<Message, RequestId>();

  /** Starts tracing a client request. Call this before the node receives the request. */
  began(request: RequestId, node: NodeId, what: "get" | "put", key: Key, operation: OperationId | undefined): void {
    this.#threads.set(request, { request, what, key, at: new Set([node]), asked: new Set(), answered: false });
    if (operation !== undefined) this.#byOperation.set(operation, request);
  }

  /** Attributes the messages that a node sends in one step. Call this before the step's effects are performed. */
  stepped(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    const cause = this.#causeOf(node, event);
    if (cause !== undefined && event.kind === "message-received" && event.message.kind.startsWith("coordinate-"))
      this.#threads.get(cause)?.at.add(node);
    const minted = effects.flatMap((effect) =>
      effect.kind === "note" && effect.note.what === "minted" ? [effect.note] : [],
    );
    for (const effect of effects) {
      if (effect.kind !== "send") continue;
      const { to, message } = effect;
      const answers = answerTo(message);
      const thread = this.#threadOf(node, cause, to, message, minted);
      if (thread !== undefined) this.#remember(thread, node, to, message);
      const request = answers === undefined ? thread?.request : this.#exchanges.get(`${to} ${answers}`);
      if (request !== undefined) this.#messages.set(message, request);
    }
  }

  /** Returns the client request that a sent message belongs to. The message must have passed through `stepped`. */
  ofSent(message: Message): RequestId | undefined {
    return this.#messages.get(message);
  }

  /** Returns the client request that a trace note belongs to. `event` is the event that caused the note. */
  ofNote(node: NodeId, event: NodeEvent, note: Note): RequestId | undefined {
    switch (note.what) {
      case "hint-kept":
      case "hint-delivered":
      case "hint-refused":
        return (
          this.#hints.get(`${node} ${note.key} ${note.target}`) ??
          this.#oldest(node, note.key, "put", () => true)?.request
        );
      case "minted":
        return this.#causeOf(node, event) ?? this.#oldest(node, note.key, "put", () => true)?.request;
      case "read-repair":
      case "hedged":
      case "forwarded":
      case "stand-in":
      case "handed-on":
      case "coordinator-preferred":
      case "owners-unreachable":
        return this.#causeFor(this.#causeOf(node, event), note.key) ?? this.#oldest(node, note.key)?.request;
      default:
        return undefined;
    }
  }

  /** The put that caused this change to a record. */
  ofStored(before: DvvSet | undefined, after: DvvSet | undefined): RequestId | undefined {
    for (const { operation } of after?.siblings ?? []) {
      if (before?.siblings.some((sibling) => sibling.operation === operation) === true) continue;
      const request = this.#byOperation.get(operation);
      if (request !== undefined) return request;
    }
    return undefined;
  }

  answered(request: RequestId): void {
    const thread = this.#threads.get(request);
    if (thread !== undefined) thread.answered = true;
  }

  #causeOf(node: NodeId, event: NodeEvent): RequestId | undefined {
    if (event.kind === "client-get" || event.kind === "client-put") return this.#threads.get(event.request)?.request;
    if (event.kind !== "message-received") return undefined;
    const asked = requestIdOf(event.message);
    if (asked !== undefined) return this.#exchanges.get(`${event.from} ${asked}`);
    const answers = answerTo(event.message);
    return answers === undefined ? undefined : this.#exchanges.get(`${node} ${answers}`);
  }

  #causeFor(cause: RequestId | undefined, key: Key): RequestId | undefined {
    return cause !== undefined && this.#threads.get(cause)?.key === key ? cause : undefined;
  }

  #remember(thread: Thread, node: NodeId, to: NodeId, message: Message): void {
    const { request } = thread;
    const asked = requestIdOf(message);
    if (asked !== undefined) this.#exchanges.set(`${node} ${asked}`, request);
    if (message.kind === "replica-get" || message.kind === "coordinate-get")
      thread.asked.add(`${message.kind} ${node} ${to}`);
    if (message.kind === "replica-put" && message.hintFor !== undefined)
      this.#hints.set(`${to} ${message.key} ${message.hintFor}`, request);
  }

  #threadOf(
    node: NodeId,
    cause: RequestId | undefined,
    to: NodeId,
    message: Message,
    minted: Minted,
  ): Thread | undefined {
    const of = (request: RequestId | undefined): Thread | undefined =>
      request === undefined ? undefined : this.#threads.get(request);
    switch (message.kind) {
      case "coordinate-put":
        return of(this.#byOperation.get(message.write.operation));
      case "coordinate-get":
      case "replica-get":
        return (
          of(this.#causeFor(cause, message.key)) ??
          this.#oldest(node, message.key, "get", ({ asked }) => !asked.has(`${message.kind} ${node} ${to}`))
        );
      case "replica-put": {
        if (message.purpose === "repair")
          return (
            of(this.#causeFor(cause, message.key)) ??
            this.#oldest(node, message.key, "get", ({ answered }) => answered, true)
          );
        if (message.purpose === "hint") return of(this.#hints.get(`${node} ${message.key} ${to}`));
        if (message.purpose !== "write") return undefined;
        const request = this.#sets.get(message.set) ?? this.#writerOf(message.set, message.key, minted);
        if (request !== undefined) this.#sets.set(message.set, request);
        return of(request);
      }
      default:
        return undefined;
    }
  }

  /**
   * Finds the put that produced this record. Uses the dot that was generated in this step if there is one, and
   * otherwise the latest put among the record's siblings.
   */
  #writerOf(set: DvvSet, key: Key, minted: Minted): RequestId | undefined {
    // Search newest first: if a step generates several dots, each covers the earlier ones.
    for (const dot of [...minted].reverse()) {
      if (dot.key !== key || !covers(set.clock, dot)) continue;
      const sibling = set.siblings.find(({ dots }) =>
        dots.some((own) => own.actor === dot.actor && own.counter === dot.counter),
      );
      const request = sibling === undefined ? undefined : this.#byOperation.get(sibling.operation);
      if (request !== undefined) return request;
    }
    const requests = set.siblings.flatMap(({ operation }) => this.#byOperation.get(operation) ?? []);
    return requests.length === 0 ? undefined : Math.max(...requests);
  }

  #oldest(
    node: NodeId,
    key: Key,
    what?: "get" | "put",
    fits: (thread: Thread) => boolean = ({ answered }) => !answered,
    latest = false,
  ): Thread | undefined {
    let found: Thread | undefined;
    for (const thread of this.#threads.values()) {
      if (thread.key !== key || !thread.at.has(node) || (what !== undefined && thread.what !== what)) continue;
      if (!fits(thread)) continue;
      // Prefer the oldest pending request. If all have completed, use the latest.
      if (found === undefined || latest || found.answered) found = thread;
    }
    return found;
  }
}

/** The request id that the sender assigned to this message. */
export function requestIdOf(message: Message): RequestId | undefined {
  const { kind } = message;
  const asks =
    kind === "coordinate-get" || kind === "coordinate-put" || kind === "replica-get" || kind === "replica-put";
  return asks ? message.request : undefined;
}

/** The id of the request that this message replies to. */
export function answerTo(message: Message): RequestId | undefined {
  const { kind } = message;
  const answers = kind === "coordinate-reply" || kind === "replica-get-reply" || kind === "replica-put-reply";
  return answers ? message.request : undefined;
}
