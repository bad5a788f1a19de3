/** What the subjects about copies share: a node with its copy of the key, and the nodes that a request has counted. */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { textOf } from "../model/trace/tracer.ts";
import type { LabNode, LabWorld, TraceRecord } from "../model/worlds/world.ts";
import { nodeLabel } from "../node-label.ts";

export interface Holder {
  readonly id: string;
  readonly letter: string;
  readonly isDown: boolean;
  /** Empty if the node has no copy. */
  readonly value: string;
}

export interface Quorum {
  /** The letters of the nodes that have replied. */
  readonly members: readonly string[];
  readonly state: "waiting" | "ok" | "failed";
  /** What is written, or what the read returned. */
  readonly values: readonly string[];
}

export function holderOf({ id, name, state }: LabNode, world: LabWorld, key: string): Holder {
  const { record, hints } = world.recordsOf(id, key as Key);
  const values = (record ?? hints[0]?.set)?.siblings.map(({ value }) => textOf(value)) ?? [];
  return { id, letter: nodeLabel(name), isDown: state !== "running", value: values.join(", ") };
}

export function holderWords({ letter, isDown, value }: Holder): string {
  return `${letter} ${isDown ? "has crashed" : value === "" ? "has no copy" : `has “${value}”`}`;
}

export function lastAsked({ trace }: LabWorld, key: string, operation: "get" | "put"): TraceRecord | undefined {
  return trace.findLast(({ key: of, event }) => of === key && event.what === "asked" && event.operation === operation);
}

export function quorumOf(world: LabWorld, asked: TraceRecord): Quorum {
  const events = world.trace.filter(({ request }) => request === asked.request).map(({ event }) => event);
  const answer = events.find((event) => event.what === "answered");
  // Until the client has its answer, the members are the nodes whose replies have arrived. A coordinator that is an
  // owner counts itself.
  const isOwner = world.preferenceListAt(asked.node!, asked.key!)?.owners.includes(asked.node!);
  const replied = events.flatMap((event) => (event.what === "received" && event.role === "reply" ? [event.peer] : []));
  const ids = answer?.report?.answered ?? [...(isOwner ? [asked.node] : []), ...replied];
  const written = asked.event.what === "asked" ? asked.event.write : undefined;
  return {
    members: world.nodes.filter(({ id }) => ids.includes(id)).map(({ name }) => nodeLabel(name)),
    state: answer === undefined ? "waiting" : answer.outcome === "ok" ? "ok" : "failed",
    values: (written ? [written.value] : (answer?.values ?? [])).map((value) => value ?? "a delete"),
  };
}
