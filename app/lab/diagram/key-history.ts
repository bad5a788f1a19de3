/**
 * Extracts the history of one key from a trace: requests, messages, changes on the disks, and faults. Versions are
 * named V1, V2 and so on, in the order in which they first appear in the trace.
 */

import type { Millis, NodeId, OperationId, RequestId } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { textOf } from "../model/trace/tracer.ts";
import type { LabWorld, Standing, TraceEvent, TraceRecord } from "../model/worlds/world.ts";
import { listed } from "../../shared/words.ts";
import { type Family, familyOf } from "../bench/message-families.ts";
import { worldWords } from "../bench/narration.ts";
import { spanWords } from "../lab-words.ts";
import { nodeLabel } from "../node-label.ts";
import { answerWords, callWords } from "../tables/call-words.ts";

export interface Version {
  readonly name: string;
  /** Undefined for a delete. */
  readonly value: string | undefined;
}

/** A client's read or write. Its words change when the answer arrives. */
export interface Request {
  readonly node: NodeId;
  title: string;
  result: string;
  state: "waiting" | "ok" | "failed";
  readonly written?: Version | undefined;
}

export interface Message {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly family: Family;
  readonly isReply: boolean;
  isLost: boolean;
}

export interface Fault {
  readonly words: string;
  /** The nodes whose lines change from here on. */
  readonly nodes: readonly NodeId[];
  readonly effect: "cut" | "heal" | "stop" | "start" | "other";
  /** If the trace has it, it replaces `nodes` and `effect`. */
  readonly standing?: Standing;
  /** True if it concerns only this key, as a write that waits in a device's outbox does. */
  readonly isOfKey?: boolean;
}

export type Step = { readonly at: Millis } & (
  | { readonly is: "asked" | "answered"; readonly request: Request }
  | { readonly is: "sent" | "received"; readonly message: Message }
  | {
      readonly is: "stored";
      readonly node: NodeId;
      readonly versions: readonly string[];
      readonly hintFor?: string;
      readonly isExtra?: true;
    }
  | ({ readonly is: "fault" } & Fault)
);

type World = Pick<LabWorld, "trace" | "nodes">;
type Of<What extends TraceEvent["what"]> = Extract<TraceEvent, { what: What }>;

/** These messages carry many records and no single key, so only their labels tell whether the key is among them. */
const BULK_KINDS: ReadonlySet<string> = new Set(["fetch-reply", "transfer-page"]);

export function historyOf(world: World, key: string): readonly Step[] {
  const reader = new HistoryReader(world, key);
  return world.trace.flatMap((record) => reader.stepOf(record) ?? []);
}

/** Describes a step for the diagram's text alternative. Delivered messages are omitted, because they are routine. */
export function stepWords(step: Step, labelOf: (node: NodeId) => string): string | undefined {
  if (step.is === "fault") return step.words;
  if (step.is === "asked") return `${step.request.title} (${step.request.result}).`;
  if (step.is === "sent" && step.message.isLost)
    return `A message from ${labelOf(step.message.from)} to ${labelOf(step.message.to)} is lost.`;
  if (step.is !== "stored") return undefined;
  const asHint = step.hintFor === undefined ? "" : ` as a hint for ${step.hintFor}`;
  const role = step.isExtra ? " as an extra copy" : asHint;
  return `${labelOf(step.node)} stores ${listed(step.versions) || "no version"}${role}.`;
}

class HistoryReader {
  readonly #world: World;
  readonly #key: string;
  // The trace limits the size of these maps.
  readonly #versions = new Map<OperationId, Version>();
  readonly #requests = new Map<RequestId | undefined, Request>();
  readonly #calls = new Map<number, Request>();
  readonly #messages = new Map<number, Message>();
  /** The names of the versions that each node last stored, as a record or as a hint. */
  readonly #stored = new Map<string, string>();

  constructor(world: World, key: string) {
    this.#world = world;
    this.#key = key;
  }

  stepOf(record: TraceRecord): Step | undefined {
    const { at, node, event } = record;
    if (event.what === "world") {
      if (event.isOfKey && record.key !== this.#key) return undefined;
      const step = this.#fault(record);
      if (step?.is === "fault" && event.isOfKey) return { ...step, isOfKey: true };
      return step?.is === "fault" && event.standing ? { ...step, standing: event.standing } : step;
    }
    if (event.what === "lost" || event.what === "received") {
      const message = this.#messages.get(event.flight);
      if (message === undefined) return undefined;
      message.isLost = event.what === "lost";
      return message.isLost ? undefined : { at, is: "received", message };
    }
    if (node === undefined) return undefined;
    if (event.what === "sent") return this.#sent(record, node, event);
    if (record.key !== this.#key) return undefined;
    if (event.what === "stored") return this.#store(at, node, event);
    if (event.what === "asked") return this.#asked(record, node, event);
    if (event.what === "answered") return this.#answered(record, event);
    // A call to a bucket appears through its own get and put.
    if (event.what === "note" || event.act.store !== "table") return undefined;
    return this.#call(at, node, event);
  }

  #label(node: NodeId): string {
    return nodeLabel(this.#world.nodes.find(({ id }) => id === node)?.name ?? "?");
  }

  #version(operation: OperationId, value: string | undefined): Version {
    const name = `V${this.#versions.size + 1}`;
    // The exercises start each value with the name of its version, which need not be shown twice.
    const rest = value === name || value?.startsWith(`${name} `) ? value.slice(name.length + 1) : value;
    if (!this.#versions.has(operation)) this.#versions.set(operation, { name, value: rest });
    return this.#versions.get(operation)!;
  }

  #asked({ at, request: id }: TraceRecord, node: NodeId, { write }: Of<"asked">): Step {
    const written = write && this.#version(write.operation, write.value);
    const does = written === undefined ? "reads" : `writes ${written.name}`;
    const request: Request = { node, title: `${this.#label(node)} ${does}`, ...WAITING, written };
    this.#requests.set(id, request);
    return { at, is: "asked", request };
  }

  #answered({ at, request: id }: TraceRecord, event: Of<"answered">): Step | undefined {
    const { outcome, operations, values, report } = event;
    const request = this.#requests.get(id);
    if (request === undefined) return undefined;
    const by = listed(report?.answered.map((node) => this.#label(node)) ?? []) || "a quorum";
    request.state = outcome === "ok" ? "ok" : "failed";
    if (outcome !== "ok") request.result = `failed: ${FAILURES[outcome] ?? outcome}`;
    else if (request.written !== undefined) request.result = `acknowledged by ${by}`;
    else {
      const found = operations.map((operation, i) => this.#version(operation, values[i]).name);
      request.title += ` ${listed(inOrder(found)) || "nothing"}`;
      request.result = `from ${by}`;
    }
    return { at, is: "answered", request };
  }

  #call(at: Millis, node: NodeId, event: Of<"called" | "call-answered">): Step | undefined {
    if (event.what === "called") {
      const request = { node, title: `${this.#label(node)} asks the table to ${callWords(event.act)}`, ...WAITING };
      this.#calls.set(event.call, request);
      return { at, is: "asked", request };
    }
    const request = this.#calls.get(event.call);
    if (request === undefined) return undefined;
    request.state = event.outcome === "refused" ? "failed" : "ok";
    request.result = answerWords(event.act, event).replace(/\.$/, "");
    return { at, is: "answered", request };
  }

  #sent({ at, key, request, label }: TraceRecord, from: NodeId, event: Of<"sent">): Step | undefined {
    const { kind, role, peer: to, flight } = event;
    const carriesKey = BULK_KINDS.has(kind) && label.includes(` ${this.#key} `);
    if (key !== this.#key && !carriesKey && (request === undefined || !this.#requests.has(request))) return undefined;
    const message = { from, to, family: familyOf(kind, role), isReply: role === "reply", isLost: false };
    this.#messages.set(flight, message);
    return { at, is: "sent", message };
  }

  #store(at: Millis, node: NodeId, { set, target, isExtra }: Of<"stored">): Step | undefined {
    const siblings = set?.siblings ?? [];
    const versions = inOrder(siblings.map(({ operation, value }) => this.#version(operation, textOf(value)).name));
    const place = `${node} ${target}`;
    if (this.#stored.get(place) === versions.join()) return undefined;
    this.#stored.set(place, versions.join());
    if (target === undefined) return { at, is: "stored", node, versions, ...(isExtra && { isExtra }) };
    return set && { at, is: "stored", node, versions, hintFor: this.#label(target) };
  }

  #fault({ at, label }: TraceRecord): Step | undefined {
    const { nodes } = this.#world;
    const step = (effect: Fault["effect"], names: readonly string[] = [], words = worldWords(label, nodes)): Step => {
      const ids = nodes.filter(({ name }) => names.includes(name)).map(({ id }) => id);
      return { at, is: "fault", effect, nodes: ids, words };
    };
    const [, how, flight, byMs] = /^(drop|delay|duplicate) message (\d+)(?: by (\d+) ms)?/.exec(label) ?? [];
    if (flight !== undefined) {
      const message = this.#messages.get(Number(flight));
      // A dropped message is already drawn as lost.
      if (message === undefined || how === "drop") return undefined;
      const fate = how === "delay" ? `delayed by ${spanWords(Number(byMs))}` : "duplicated";
      return step("other", [], `${this.#label(message.from)} → ${this.#label(message.to)} is ${fate}.`);
    }
    const [, sides] = /^(?:cut|partition) (.+)/.exec(label) ?? [];
    if (sides !== undefined) {
      // All sides but the largest count as cut off. After a cut in one direction, the senders do.
      const groups = sides.split(/ [|>] /).map((side) => side.split(" "));
      if (!sides.includes(">")) groups.sort((a, b) => a.length - b.length);
      return step("cut", groups.slice(0, -1).flat());
    }
    if (label === "heal") return step("heal");
    const [, verb, name] = /^(crash|close|freeze|wipe|restart|thaw) (\w+)/.exec(label) ?? [];
    if (name !== undefined) return step(verb === "restart" || verb === "thaw" ? "start" : "stop", [name]);
    const [, wiped] = /^(\w+) is lost with its disk/.exec(label) ?? [];
    if (wiped !== undefined) return step("stop", [wiped]);
    const servers = nodes.filter(({ isServer }) => isServer).map((node) => node.name);
    if (label.startsWith("the server ")) return step(label.endsWith("stops") ? "stop" : "start", servers);
    return step("other");
  }
}

const WAITING = { result: "waiting for replies", state: "waiting" } as const;
const FAILURES: Readonly<Record<string, string>> = { quorum: "too few nodes replied", none: "no answer" };

function inOrder(names: string[]): string[] {
  return names.sort((a, b) => Number(a.slice(1)) - Number(b.slice(1)));
}
