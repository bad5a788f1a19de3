/** How long the latest request waited for each node, and how long the writes before it took. */

import type { Millis } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabWorld } from "../model/worlds/world.ts";
import { node } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import { latestRequest } from "./latest-request.ts";
import type { Subject, SubjectOf } from "./subject.ts";

/** Times count from the client's request. */
interface Lane {
  readonly name: string;
  readonly fault: string | undefined;
  readonly askedMs: Millis | undefined;
  readonly repliedMs: Millis | undefined;
  /** Whether the node has answered the coordinator's latest ping. Undefined if pings are not the subject. */
  readonly answersPings: boolean | undefined;
}

export interface WaitsSubject extends Subject {
  readonly title: string;
  readonly beganAt: Millis;
  readonly spanMs: Millis;
  /** The first lane is the coordinator's. */
  readonly lanes: readonly Lane[];
  readonly answeredMs: Millis | undefined;
  /** Empty if there is no chart of the writes. */
  readonly writes: readonly Write[];
}

interface Write {
  readonly ms: Millis;
  readonly w: number;
  /** Whether it came before the first fault. */
  readonly isUsual: boolean;
}

/** All successful writes, in order. */
export function writesIn({ trace }: LabWorld): Write[] {
  const begun = new Map<number | undefined, Millis>();
  let isUsual = true;
  return trace.flatMap(({ event, request, at }) => {
    if (event.what === "world") isUsual = false;
    if (event.what === "asked" && event.write) begun.set(request, at);
    if (event.what !== "answered" || event.outcome !== "ok" || !begun.has(request)) return [];
    return [{ ms: at - begun.get(request)!, w: event.report?.needed ?? 0, isUsual }];
  });
}

/** Needs a request in the lesson's opening moves, which shows the usual waits while the first question is open. */
export const waitsFor =
  (names: readonly string[], spanMs: Millis, beside: "pings" | "writes"): SubjectOf =>
  (world): WaitsSubject => {
    const {
      at: beganAt = 0,
      node: coordinator = "a",
      records = [],
      write,
      answer,
      isEarlier,
    } = latestRequest(world) ?? {};
    const { peers = [] } = world.viewOf(node(world, coordinator).id) ?? {};
    const lanes = names.map((name): Lane => {
      const { id, grayMs, diskSlowness } = node(world, name);
      const msOf = (what: "sent" | "received"): Millis | undefined => {
        const record = records.find(({ event }) => event.what === what && event.peer === id);
        return name === coordinator ? 0 : record && record.at - beganAt;
      };
      const isUp = peers.some((peer) => peer.node === id && peer.reachability === "up");
      return {
        name,
        fault: grayMs > 0 ? "gray" : diskSlowness > 1 ? "slow disk" : undefined,
        askedMs: msOf("sent"),
        repliedMs: msOf("received"),
        answersPings: beside === "pings" && name !== coordinator ? isUp : undefined,
      };
    });
    const answeredMs = answer && answer.at - beganAt;
    const request = `${write ? "write" : "read"} at ${nodeLabel(coordinator)}`;
    const title = isEarlier ? `Before the fault: a ${request}` : `The latest ${request}`;
    const replies = lanes.slice(1).flatMap(({ name, askedMs, repliedMs }) => {
      const reply = repliedMs === undefined ? "has not replied" : `replied after ${Math.round(repliedMs)} ms`;
      return askedMs === undefined ? [] : [`${nodeLabel(name)} ${reply}.`];
    });
    const end = answeredMs === undefined ? "The client waits." : `The client waited ${Math.round(answeredMs)} ms.`;
    const writes = beside === "writes" ? writesIn(world) : [];
    return {
      of: "Waits",
      says: [`${title}.`, ...replies, end].join(" "),
      title,
      beganAt,
      spanMs,
      lanes,
      answeredMs,
      writes,
    };
  };
