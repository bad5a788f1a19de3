/**
 * The protocol between the tabs and the lab pages in one browser. A lab announces that it is listening, requests the
 * stored data for a key, or asks a tab to perform an action. A tab reports what its node has done since the last
 * report. Protocol messages, records and views are sent in their wire format, so their own decoders validate them.
 * Pages from other builds may share the channel: a different format is reported as `strange`, and unreadable data is
 * ignored.
 *
 * Times use the clock that all pages on a computer share: `performance.timeOrigin + performance.now()`.
 *
 * Limits: HAPPENINGS_MAX events and HAPPENINGS_BYTES_MAX bytes per report. Further events are dropped and counted in
 * `untold`.
 */

import * as v from "valibot";
import { crc32 } from "../../../../src/base/crc32.ts";
import type { BucketPolicy } from "../../../../src/core/dynamo/membership/buckets.ts";
import type { Clock, DvvSet } from "../../../../src/core/dynamo/replica/dvvset.ts";
import type { ObservedEffect } from "../../../../src/core/protocol/observed-effect.ts";
import type { StoredRecord } from "../../../../src/core/dynamo/protocol/effect.ts";
import type { Note } from "../../../../src/core/dynamo/protocol/note.ts";
import type { Effect } from "../../../../src/core/protocol/effect.ts";
import { OversizedError, TabringError } from "../../../../src/base/errors.ts";
import type { NodeEvent } from "../../../../src/core/protocol/event.ts";
import {
  isNodeId,
  MEMBERS_MAX,
  type Key,
  type Millis,
  type NodeId,
  type OperationId,
} from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { View } from "../../../../src/core/dynamo/membership/membership.ts";
import type { ClientResult, Message } from "../../../../src/core/dynamo/protocol/message.ts";
import type { NodeView } from "../../../../src/core/node.ts";
import type { StatisticsSnapshot } from "../../../../src/core/dynamo/statistics/statistics.ts";
import { decodeMessage, encodeMessage } from "../../../../src/host/wire/codec.ts";
import { decodeMeta, encodeMeta } from "../../../../src/host/wire/node-meta.ts";
import { decodeRecord, encodeRecord } from "../../../../src/host/wire/record.ts";
import { CATCHABLE_KINDS, CATCHES, type PutContext } from "../worlds/actions.ts";
import { isTraced } from "../trace/tracer.ts";

export const REPORT_FORMAT = 3;
export const HAPPENINGS_MAX = 4_000;
export const HAPPENINGS_BYTES_MAX = 8 * 1_048_576;
const TEXT_LENGTH_MAX = 4_096;
const CAUGHT_MAX = 64;

const isText = (data: unknown): data is string => typeof data === "string" && data.length <= TEXT_LENGTH_MAX;
const isObject = (data: unknown): data is Plain => typeof data === "object" && data !== null;
type Plain = Readonly<Record<string, unknown>>;

const text = v.custom<string>(isText);
const key = v.custom<Key>(isText);
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const maybeCount = v.optional(count);
const time = v.pipe(v.number(), v.finite());
const bytes = v.instance(Uint8Array);
const node = v.custom<NodeId>((data) => typeof data === "string" && isNodeId(data));
const nodes = v.pipe(v.array(node), v.maxLength(MEMBERS_MAX), v.readonly());

// Messages from a lab

/** A fault to inject into the next message of a given kind to a node; see `FaultControls.catchNext`. */
const caughtMessage = v.object({ to: node, kind: v.picklist(CATCHABLE_KINDS), how: v.picklist(CATCHES), byMs: count });
export type CaughtMessage = Readonly<v.InferOutput<typeof caughtMessage>>;

const context = v.picklist(["seen", "own", "none"] satisfies PutContext[]);
const policy = v.custom<BucketPolicy>(isText);
const tabAct = v.variant("do", [
  v.object({ do: v.literal("put"), key: text, value: text, context, w: maybeCount }),
  v.object({ do: v.literal("delete"), key: text, context, w: maybeCount }),
  v.object({ do: v.literal("get"), key: text, r: maybeCount }),
  v.object({ do: v.literal("bucket"), bucket: text, policy, r: maybeCount, w: maybeCount }),
  v.object({ do: v.literal("leave"), planned: maybeCount }),
  v.object({ do: v.literal("remove"), target: node, force: v.boolean(), planned: maybeCount }),
  v.object({ do: v.picklist(["close", "restart", "heal", "thaw"]) }),
  /** `cut` blocks traffic to and from these nodes; `mute` drops only messages to them. Both add to earlier faults. */
  v.object({ do: v.picklist(["cut", "mute"]), nodes }),
  v.object({ do: v.literal("lose"), perMille: v.pipe(count, v.maxValue(1_000)) }),
  v.object({ do: v.literal("latency"), byMs: count }),
  v.object({ do: v.literal("skew"), byMs: v.pipe(v.number(), v.safeInteger()) }),
  v.object({ do: v.literal("freeze"), forMs: count }),
  v.object({ do: v.literal("disk-full"), full: v.boolean() }),
  v.object({ do: v.literal("server"), down: v.boolean() }),
  v.object({ do: v.literal("catch"), ...caughtMessage.entries }),
]);
/** An action that a lab can ask a tab to perform. */
export type TabAct = Readonly<v.InferOutput<typeof tabAct>>;

const labCall = v.variant("kind", [
  v.object({ kind: v.literal("listening"), lab: text }),
  v.object({ kind: v.literal("look"), lab: text, key: text }),
  v.object({ kind: v.literal("do"), lab: text, number: count, node, act: tabAct }),
]);
export type LabCall = Readonly<v.InferOutput<typeof labCall>>;

export function sealCall(call: LabCall): unknown {
  return { format: REPORT_FORMAT, ...call };
}

/** Returns undefined if the data is not a lab message in this format. */
export function parseCall(data: unknown): LabCall | undefined {
  return isObject(data) && data["format"] === REPORT_FORMAT ? parsed(labCall, data) : undefined;
}

function parsed<Schema extends v.GenericSchema>(schema: Schema, data: unknown): v.InferOutput<Schema> | undefined {
  const result = v.safeParse(schema, data, { abortEarly: true });
  return result.success ? result.output : undefined;
}

// Messages from a tab

/**
 * The lifecycle phase of a tab's node. opening: the disk is not open yet. gone: the node left or was removed, and its
 * data is deleted. away: the page is closing.
 */
const tabPhase = v.picklist(["opening", "open", "closed", "gone", "away"]);
export type TabPhase = v.InferOutput<typeof tabPhase>;

const tabFaults = v.object({
  cut: v.union([v.picklist(["none", "all"]), nodes]),
  muted: nodes,
  perMilleLost: count,
  addedLatencyMs: count,
  /** Pending faults, each waiting for the next matching message to be sent. */
  toCatch: v.pipe(v.array(caughtMessage), v.maxLength(CAUGHT_MAX), v.readonly()),
  frozen: v.boolean(),
  diskFull: v.boolean(),
  clockSkewMs: v.pipe(v.number(), v.safeInteger()),
  /** Whether the tab has disconnected from the server. */
  serverCut: v.boolean(),
});
/** Faults that the lab has switched on in a tab; see `FaultControls`. */
export type TabFaults = Readonly<v.InferOutput<typeof tabFaults>>;

export const NO_FAULTS: TabFaults = {
  cut: "none",
  muted: [],
  perMilleLost: 0,
  addedLatencyMs: 0,
  toCatch: [],
  frozen: false,
  diskFull: false,
  clockSkewMs: 0,
  serverCut: false,
};

export interface Snapshot {
  readonly view: NodeView;
  readonly statistics: StatisticsSnapshot | undefined;
}

/** A message and the checksum of its bytes, which is used to match the send to the receipt. */
interface Carried {
  readonly message: Message;
  readonly sum: string;
}

export type Happening =
  | {
      readonly what: "step";
      readonly at: Millis;
      /** The event that caused the step: a client request, a received message, or `wake` for any other event. */
      readonly event: NodeEvent;
      /** The checksum of the received message. */
      readonly sum: string | undefined;
      readonly sent: readonly (Carried & { readonly to: NodeId })[];
      /** The step's effects other than sends: replies to clients, trace notes, and the node's departure. */
      readonly effects: readonly Effect[];
    }
  | /** A fault was injected into the message that the node has just sent. */ {
      readonly what: "caught";
      readonly at: Millis;
      readonly fault: CaughtMessage;
      readonly sum: string;
    }
  | {
      readonly what: "stored";
      readonly at: Millis;
      readonly store: "records" | "hints";
      readonly address: string;
      readonly set: DvvSet | undefined;
    };

/** What a disk contains for a key. */
export interface KeyAnswer {
  readonly key: Key;
  readonly record: DvvSet | undefined;
  readonly damaged: boolean;
  readonly hints: readonly { readonly target: NodeId; readonly set: DvvSet }[];
}

type ActFault = { readonly code: string; readonly message: string };

export type TabSpeech =
  | {
      readonly kind: "report";
      readonly node: NodeId;
      /** The tab has reported all of its events before this time. */
      readonly at: Millis;
      readonly phase: TabPhase;
      readonly isLight: boolean;
      readonly faults: TabFaults;
      readonly happenings: readonly Happening[];
      /** The number of events dropped because the report was full. */
      readonly untold: number;
      /** The node's state and statistics, or undefined if they have not changed since the last report. */
      readonly snapshot: Snapshot | undefined;
    }
  | { readonly kind: "has"; readonly node: NodeId; readonly at: Millis; readonly answer: KeyAnswer }
  | {
      readonly kind: "done";
      readonly node: NodeId;
      readonly lab: string;
      readonly number: number;
      /** Why the action failed, or undefined if it succeeded. */
      readonly fault: ActFault | undefined;
    };

/** A message that is corrupt or uses a different format. */
export interface StrangeSpeech {
  readonly kind: "strange";
}

/** Collects a node's events between two reports, in the channel's format. */
export class HappeningWriter {
  readonly #now: () => Millis;
  #events: unknown[] = [];
  #bytes = 0;
  #unreported = 0;

  constructor(now: () => Millis) {
    this.#now = now;
  }

  stepped(event: NodeEvent, effects: readonly ObservedEffect[]): void {
    const told = effects.filter(
      (effect) =>
        effect.kind === "reply" || effect.kind === "departed" || (effect.kind === "note" && isTraced(effect.note)),
    );
    const sends = effects.filter((effect) => effect.kind === "send");
    const isCause = event.kind === "client-get" || event.kind === "client-put" || event.kind === "message-received";
    if (!isCause && told.length === 0 && sends.length === 0) return;
    this.#add(() => ({
      what: "step",
      at: this.#now(),
      cause: isCause ? causeOf(event) : undefined,
      sent: sends.map(({ to, message }) => ({ to, message: this.#counted(encodeMessage(message, 0)) })),
      replies: told.flatMap((effect) =>
        effect.kind === "reply" ? [{ request: effect.request, result: effect.result }] : [],
      ),
      notes: told.flatMap((effect) => (effect.kind === "note" ? [effect.note] : [])),
      departed: told.flatMap((effect) =>
        effect.kind === "departed" ? [{ standing: effect.standing, by: effect.by }] : [],
      )[0],
    }));
  }

  stored(store: "records" | "hints", address: string, record: StoredRecord | null): void {
    this.#add(() => ({
      what: "stored",
      at: this.#now(),
      store,
      address,
      record: record === null ? null : this.#counted(encodeRecord(record)),
    }));
  }

  caught({ to, kind, how, byMs }: CaughtMessage, message: Message): void {
    this.#add(() => ({
      what: "caught",
      at: this.#now(),
      fault: { to, kind, how, byMs },
      message: this.#counted(encodeMessage(message, 0)),
    }));
  }

  /** Returns and clears the events collected since the last call, with the number of dropped events. */
  take(): { readonly happenings: readonly unknown[]; readonly untold: number } {
    const taken = { happenings: this.#events, untold: this.#unreported };
    this.#events = [];
    this.#bytes = 0;
    this.#unreported = 0;
    return taken;
  }

  #add(make: () => unknown): void {
    if (this.#events.length >= HAPPENINGS_MAX || this.#bytes >= HAPPENINGS_BYTES_MAX) {
      this.#unreported++;
      return;
    }
    try {
      this.#events.push(make());
    } catch (error) {
      // Skip an oversized message, which the node could not send either.
      if (!(error instanceof OversizedError)) throw error;
      this.#unreported++;
    }
  }

  #counted(bytes: Uint8Array): Uint8Array {
    this.#bytes += bytes.length;
    return bytes;
  }
}

function causeOf(event: NodeEvent & { kind: "client-get" | "client-put" | "message-received" }): unknown {
  if (event.kind === "message-received")
    return { kind: event.kind, from: event.from, message: encodeMessage(event.message, 0) };
  if (event.kind === "client-get") return { kind: event.kind, request: event.request, key: event.key };
  const { value, context, operation } = event.write;
  return { kind: event.kind, request: event.request, key: event.key, value, context, operation };
}

/** Encodes a membership view. Equal views produce equal bytes. */
export function viewBytes(view: View): Uint8Array {
  return encodeMeta({ incarnation: 1, view, unopened: [] });
}

/**
 * Builds the snapshot part of a report. `bytes` is the encoded membership view, or undefined if the view has not
 * changed since the last report.
 */
export function snapshotForm(
  { view: _, ...rest }: NodeView,
  bytes: Uint8Array | undefined,
  statistics: StatisticsSnapshot | undefined,
): unknown {
  return { view: bytes, rest, statistics };
}

export function sealReport(report: v.InferOutput<typeof tabReport> & { readonly node: NodeId }): unknown {
  return { format: REPORT_FORMAT, kind: "report", ...report };
}

export function sealAnswer(
  node: NodeId,
  at: Millis,
  key: string,
  disk: {
    readonly record: StoredRecord | undefined;
    readonly damaged: boolean;
    readonly hints: readonly { readonly target: NodeId; readonly record: StoredRecord }[];
  },
): unknown {
  const record = disk.record === undefined ? null : encodeRecord(disk.record);
  const hints = disk.hints.map((hint) => ({ target: hint.target, record: encodeRecord(hint.record) }));
  return { format: REPORT_FORMAT, kind: "has", node, at, key, record, damaged: disk.damaged, hints };
}

export function sealDone(node: NodeId, lab: string, number: number, fault: ActFault | undefined): unknown {
  return { format: REPORT_FORMAT, kind: "done", node, lab, number, fault };
}

const tabReport = v.object({
  at: time,
  phase: tabPhase,
  isLight: v.boolean(),
  faults: tabFaults,
  happenings: v.pipe(v.array(v.unknown()), v.maxLength(HAPPENINGS_MAX), v.readonly()),
  untold: count,
  snapshot: v.optional(v.unknown()),
});
const keyAnswer = v.object({
  at: time,
  key,
  record: v.nullable(bytes),
  damaged: v.boolean(),
  hints: v.array(v.object({ target: node, record: bytes })),
});
const actDone = v.object({
  lab: text,
  number: count,
  fault: v.optional(v.object({ code: text, message: text })),
});

/** Parses messages from tabs. Caches each tab's membership view, because reports omit unchanged views. */
export class SpeechReader {
  readonly #views = new Map<NodeId, View | undefined>();

  /** Returns undefined if the data is not from a tab. */
  read(data: unknown): TabSpeech | StrangeSpeech | undefined {
    const from = isObject(data) ? parsed(node, data["node"]) : undefined;
    if (!isObject(data) || from === undefined) return undefined;
    if (data["format"] !== REPORT_FORMAT) return { kind: "strange" };
    try {
      if (data["kind"] === "report") return this.#report(data, from);
      if (data["kind"] === "has") return answerIn(data, from);
      const done = data["kind"] === "done" ? parsed(actDone, data) : undefined;
      return done && { kind: "done", node: from, lab: done.lab, number: done.number, fault: done.fault };
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      return { kind: "strange" };
    }
  }

  #report(data: Plain, from: NodeId): TabSpeech | undefined {
    const report = parsed(tabReport, data);
    if (report === undefined) return undefined;
    const happenings = report.happenings.flatMap((happening) => readable(happening) ?? []);
    const untold = report.untold + report.happenings.length - happenings.length;
    const snapshot = this.#snapshot(from, report.snapshot);
    return { ...report, kind: "report", node: from, happenings, untold, snapshot };
  }

  #snapshot(from: NodeId, data: unknown): Snapshot | undefined {
    if (!isObject(data)) return undefined;
    const { view: members, rest, statistics } = data;
    if (!isObject(rest) || !Array.isArray(rest["peers"]) || !Array.isArray(rest["hints"])) return undefined;
    if (members instanceof Uint8Array) this.#views.set(from, decodeMeta(members).view);
    const view = { ...(rest as unknown as Omit<NodeView, "view">), view: this.#views.get(from) };
    return { view, statistics: isObject(statistics) ? (statistics as unknown as StatisticsSnapshot) : undefined };
  }
}

function answerIn(data: Plain, from: NodeId): TabSpeech | undefined {
  const answer = parsed(keyAnswer, data);
  if (answer === undefined) return undefined;
  const { at, record, damaged } = answer;
  const hints = answer.hints.map((hint) => ({ target: hint.target, set: decodeRecord(hint.record).set }));
  return { kind: "has", node: from, at, answer: { key: answer.key, record: setIn(record), damaged, hints } };
}

const clientRequest = { request: count, key };
const happeningData = v.variant("what", [
  v.object({
    what: v.literal("stored"),
    at: time,
    store: v.picklist(["records", "hints"]),
    address: text,
    record: v.nullable(bytes),
  }),
  v.object({ what: v.literal("caught"), at: time, fault: caughtMessage, message: bytes }),
  v.object({
    what: v.literal("step"),
    at: time,
    cause: v.optional(
      v.variant("kind", [
        v.object({ kind: v.literal("message-received"), from: node, message: bytes }),
        v.object({ kind: v.literal("client-get"), ...clientRequest }),
        v.object({
          kind: v.literal("client-put"),
          ...clientRequest,
          value: v.nullable(bytes),
          context: v.custom<Clock>(Array.isArray),
          operation: v.custom<OperationId>(isText),
        }),
      ]),
    ),
    sent: v.array(v.object({ to: node, message: bytes })),
    replies: v.array(v.object({ request: count, result: v.custom<ClientResult>(isObject) })),
    notes: v.array(v.custom<Note>((data) => isObject(data) && isText(data["what"]))),
    departed: v.optional(v.object({ standing: v.picklist(["left", "removed"]), by: node })),
  }),
]);
type StepData = Extract<v.InferOutput<typeof happeningData>, { what: "step" }>;

/** Parses events one by one, so that an unreadable event from a different build does not affect the others. */
function readable(data: unknown): Happening | undefined {
  const happening = parsed(happeningData, data);
  if (happening === undefined) return undefined;
  try {
    const { what, at } = happening;
    if (what === "stored")
      return { what, at, store: happening.store, address: happening.address, set: setIn(happening.record) };
    if (what === "caught") return { what, at, fault: happening.fault, sum: sumOf(happening.message) };
    const { cause, sent, replies, notes, departed } = happening;
    return {
      what,
      at,
      event: eventIn(cause, at),
      sum: cause?.kind === "message-received" ? sumOf(cause.message) : undefined,
      sent: sent.map(({ to, message }) => ({ to, message: decodeMessage(message).message, sum: sumOf(message) })),
      effects: [
        ...replies.map(
          ({ request, result }) => ({ kind: "answer", request, what: { kind: "reply", result } }) as const,
        ),
        ...notes.map((note) => ({ kind: "note", note }) as const),
        ...(departed === undefined ? [] : [{ kind: "departed", ...departed } as const]),
      ],
    };
  } catch (error) {
    if (error instanceof TabringError) return undefined;
    throw error;
  }
}

function eventIn(cause: StepData["cause"], at: Millis): NodeEvent {
  if (cause === undefined) return { kind: "wake", at };
  if (cause.kind === "message-received")
    return { kind: cause.kind, at, from: cause.from, ...decodeMessage(cause.message) };
  const asked = { at, request: cause.request, key: cause.key, timeoutMs: undefined };
  if (cause.kind === "client-get") return { ...asked, kind: cause.kind, r: undefined };
  const { value, context, operation } = cause;
  return { ...asked, kind: cause.kind, write: { value, context, operation, at: 0, w: undefined }, prefer: undefined };
}

function setIn(record: Uint8Array | null): DvvSet | undefined {
  return record === null ? undefined : decodeRecord(record).set;
}

function sumOf(content: Uint8Array): string {
  return `${crc32(content)} ${content.length}`;
}
