/** Finds the client request that a drawing shows. */

import type { LabWorld, TraceRecord } from "../model/worlds/world.ts";
import { answers } from "../lessons/lesson.ts";

export function nameOf({ nodes }: LabWorld, id: TraceRecord["node"]): string {
  return nodes.find((node) => node.id === id)?.name ?? "?";
}

/** The latest get or put. It is `isEarlier` once a fault or an operator has changed the world since. */
export function latestRequest(world: LabWorld) {
  const { trace } = world;
  const index = trace.findLastIndex(({ event }) => event.what === "asked");
  const asked = trace[index];
  if (asked?.event.what !== "asked") return undefined;
  const since = trace.slice(index);
  return {
    at: asked.at,
    node: nameOf(world, asked.node),
    write: asked.event.write,
    records: since.filter(({ request }) => request === asked.request),
    answer: answers(world).findLast(({ request }) => request === asked.request),
    isEarlier: since.some(({ event }) => event.what === "world"),
  };
}
