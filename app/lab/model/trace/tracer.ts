/**
 * Converts each kind of node event into a trace entry with a human-readable label and structured data. Used by both the
 * simulated world and the world of real tabs.
 */

import { utf8Decode } from "../../../../src/base/bytes.ts";
import { keyOfRecord, parseHintAddress } from "../../../../src/core/dynamo/ring/address.ts";
import type { DvvSet } from "../../../../src/core/dynamo/replica/dvvset.ts";
import type { View } from "../../../../src/core/dynamo/membership/membership.ts";
import type { Note } from "../../../../src/core/dynamo/protocol/note.ts";
import type { Key, NodeId, RequestId, Millis } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { ClientResult, Message, TableTopic } from "../../../../src/core/dynamo/protocol/message.ts";
import type { PreferenceList } from "../../../../src/core/dynamo/ring/ring.ts";
import { type Names, formatNote, formatResult, formatSet, formatMessage } from "../../../../src/sim/transcript.ts";
import { answerTo, requestIdOf, RequestTracing } from "./request-tracing.ts";
import type { TraceRecorder } from "./trace-recorder.ts";
import { listIn } from "../worlds/rings.ts";
import type { Flight, Role, TraceEvent, Letter } from "../worlds/world.ts";
import { boundedNames } from "./actor-names.ts";
import type { NodeEvent } from "../../../../src/core/protocol/event.ts";

export type Asked = Omit<Extract<TraceEvent, { what: "asked" }>, "what">;

/** A client request that is in flight. */
export interface UnderWay {
  readonly node: NodeId;
  readonly request: RequestId;
  readonly key: Key;
  /** The prefix of the request's trace labels, such as "load: ". */
  readonly by: string;
}

type Sending = Pick<Flight, "id" | "from" | "to"> & { readonly arrivesAt: Millis; readonly letter?: Letter };

export class Tracer {
  readonly threads = new RequestTracing();
  readonly #recorder: TraceRecorder;
  readonly #names: Names;

  constructor(recorder: TraceRecorder, nameOf: (node: NodeId) => string) {
    this.#recorder = recorder;
    this.#names = boundedNames(nameOf);
  }

  asked({ node, request, key, by }: UnderWay, { operation, write }: Asked): void {
    this.threads.began(request, node, operation, key, write?.operation);
    const label = `${by}${operation} ${key}${write === undefined ? "" : ` ${write.value ?? "(delete)"}`}`;
    this.#recorder.record(node, { label, key, request, event: { what: "asked", operation, write } });
  }

  /**
   * Records the end of a request. If it will never get a response, `result` is undefined and `why` gives the reason.
   */
  answered({ node, request, key, by }: UnderWay, result: ClientResult | undefined, why = "the node has ended"): void {
    this.threads.answered(request);
    const label = `${by}= ${result === undefined ? `no answer: ${why}` : formatResult(result, this.#names)}`;
    const outcome = result === undefined ? "none" : result.outcome === "failed" ? result.failure.code : "ok";
    const found = result?.outcome === "got" ? result.set.siblings : [];
    const [values, operations] = [found.map(({ value }) => textOf(value)), found.map(({ operation }) => operation)];
    const event = { what: "answered", outcome, values, operations, report: result?.report } as const;
    this.#recorder.record(node, { label, key, request, event });
  }

  /** Records a sent message. `listOf` returns a key's preference list in the sender's view. */
  sent(sending: Sending, message: Message, listOf: (key: Key) => PreferenceList | undefined): void {
    const { id, from, to } = sending;
    const [key, request] = [keyOf(message), this.threads.ofSent(message)];
    const topic = topicOf(message);
    const role = request !== undefined ? roleOf(message, to, listOf) : topic?.endsWith("reply") ? "reply" : undefined;
    const label = this.#recorder.isOn ? formatMessage(message, this.#names) : "";
    const event = { what: "sent", peer: to, flight: id, ...factsOf(message), role } as const;
    const record = this.#recorder.record(from, { label: `> ${this.#names.node(to)}: ${label}`, key, request, event });
    this.#recorder.sent({ ...sending, kind: message.kind, topic, key, label, role, request }, record);
  }

  /** Records the arrival of a message whose send was never reported. */
  appeared(sending: Sending, message: Message): void {
    const label = formatMessage(message, this.#names);
    const facts = { kind: message.kind, topic: topicOf(message), key: keyOf(message), label };
    this.#recorder.sent({ ...sending, ...facts, role: undefined, request: undefined }, undefined);
    this.#recorder.arrived(sending.id, false);
  }

  received(node: NodeId, from: NodeId, message: Message): void {
    this.#recorder.received(node, ({ id, label, key, request, role, sentRecord }) => {
      const event = { what: "received", peer: from, flight: id, ...factsOf(message), role, sentRecord } as const;
      return { label: `< ${this.#names.node(from)}: ${label}`, key, request, event };
    });
  }

  noted(node: NodeId, cause: NodeEvent, note: Note): void {
    const request = this.threads.ofNote(node, cause, note);
    const event = { what: "note", note: note.what, peer: peerOf(note) } as const;
    this.#recorder.record(node, { label: `* ${formatNote(note, this.#names)}`, key: keyOf(note), request, event });
  }

  /**
   * Records that a record or hint on the node's disk changed from `before` to `set` (undefined if it was deleted).
   * `copying` is the node's view if it keeps extra copies.
   */
  stored(
    node: NodeId,
    store: "records" | "hints",
    address: string,
    before?: DvvSet,
    set?: DvvSet,
    copying?: View,
  ): void {
    const { key, target } =
      store === "records" ? { key: keyOfRecord(address), target: undefined } : parseHintAddress(address);
    const isExtra = target === undefined && listIn(copying, key)?.fallbacks.includes(node) === true;
    const what =
      target !== undefined ? ` as a hint for ${this.#names.node(target)}` : isExtra ? " as an extra copy" : "";
    const label = `stored ${key}${what} ${set === undefined ? "no more" : formatSet(set, this.#names)}`;
    const request = this.threads.ofStored(before, set);
    const event = { what: "stored", store, target, set, ...(isExtra && { isExtra }) } as const;
    this.#recorder.record(node, { label, key, request, event });
  }
}

export function askedIn(event: Extract<NodeEvent, { kind: "client-get" | "client-put" }>): Asked {
  if (event.kind === "client-get") return { operation: "get", write: undefined };
  const { value, context, operation } = event.write;
  return { operation: "put", write: { value: textOf(value), context, operation } };
}

/** Whether a note belongs in the trace. Routine merges are omitted, because they would crowd out other entries. */
export function isTraced(note: Note): boolean {
  return note.what !== "merged";
}

const keyOf = (item: Message | Note): Key | undefined => ("key" in item ? item.key : undefined);
const topicOf = (message: Message): TableTopic | undefined =>
  message.kind === "table-message" ? message.topic : undefined;

function roleOf(message: Message, to: NodeId, listOf: (key: Key) => PreferenceList | undefined): Role {
  switch (message.kind) {
    case "coordinate-get":
    case "coordinate-put":
      return "coordinator";
    case "replica-get":
      return message.counts ? "counted" : "fallback";
    case "replica-put":
      if (message.purpose !== "write") return message.purpose === "repair" ? "repair" : "handoff";
      if (message.hintFor !== undefined) return "hint";
      return listOf(message.key)?.joining.includes(to) === true ? "joining" : "counted";
    default:
      return "reply";
  }
}

/** Formats a value for display. Returns undefined for a tombstone. */
export function textOf(value: Uint8Array | null): string | undefined {
  return value === null ? undefined : (utf8Decode(value) ?? `${value.length} bytes`);
}

function peerOf(note: Note): NodeId | undefined {
  if ("to" in note) return note.to;
  if ("target" in note) return note.target;
  if ("peer" in note) return note.peer;
  return undefined;
}

/** The message fields that the trace keeps in addition to the label. */
function factsOf(message: Message): Pick<TraceEvent & { what: "sent" }, "kind" | "hintFor" | "exchange" | "outcome"> {
  const { kind } = message;
  const isOfReplica = kind === "replica-put-reply" || kind === "replica-get-reply";
  return {
    kind,
    hintFor: kind === "replica-put" ? message.hintFor : undefined,
    exchange: requestIdOf(message) ?? answerTo(message),
    outcome: kind === "coordinate-reply" ? message.result.outcome : isOfReplica ? message.outcome : undefined,
  };
}
