/** Describes the latest event in plain language: an action, a fault, or a request for the selected key. */

import { LOAD_LABEL, type LabWorld, type TraceRecord } from "../model/worlds/world.ts";
import { count, listed } from "../../shared/words.ts";
import { nodeLabel, withNodeLabels } from "../node-label.ts";
import { answerWords, callWords } from "../tables/call-words.ts";
import { shortValue } from "./node-tags.ts";

/** Trace labels are part of a run's hash and cannot change, so terse ones are reworded here. The first match wins. */
const PLAIN: readonly (readonly [label: RegExp, words: string])[] = [
  [/^crash (\w+)$/, "$1 has crashed"],
  [/^close (\w+)$/, "$1 is closed"],
  [/^restart (\w+)$/, "$1 has restarted"],
  [/^freeze (\w+) .*/, "$1 is frozen"],
  [/^thaw (\w+)$/, "$1 runs again"],
  [/^cut (.+) \| (.+)/, "The network is cut, separating $1 from $2"],
  [/^cut (.+) > (.+)/, "Messages from $1 no longer reach $2"],
  [/^heal$/, "The network is healed"],
  [/^slow (\w+) 1x$/, "The messages of $1 have their usual speed"],
  [/^slow (\w+) (\d+)x$/, "The messages of $1 take $2 times as long"],
  [/^the disk of (\w+) 1x$/, "The disk of $1 has its usual speed"],
  [/^the disk of (\w+) (\d+)x$/, "The disk of $1 takes $2 times as long"],
  [/^gray (\w+) 0 ms$/, "$1 answers requests again"],
  [/^gray (\w+) never$/, "$1 answers only “are you there?” (pings)"],
  [/^loss (.+)/, "The network loses $1 of all messages"],
  [/^hide (\w+),.*/, "$1 is in the background"],
  [/^unhide (\w+)$/, "$1 is in the foreground"],
  [/^drop message \d+/, "A message is dropped"],
  [/^delay message \d+/, "A message is delayed"],
  [/^duplicate message \d+/, "A message is duplicated"],
];

const OF_REQUESTS = new Set<TraceRecord["event"]["what"]>(["asked", "answered", "called", "call-answered"]);

export function latestEvent({ trace }: LabWorld, key: string): TraceRecord | undefined {
  return trace.findLast(
    ({ event: { what }, key: of, label }) =>
      what === "world" || (OF_REQUESTS.has(what) && of === key && !label.startsWith(LOAD_LABEL)),
  );
}

/** Describes an action or a fault, given its label in the trace. */
export function worldWords(label: string, nodes: LabWorld["nodes"]): string {
  const named = withNodeLabels(label, nodes);
  const side = (names: string): string => listed(names.split(" "));
  const text = named.replace(
    /^cut (.+) ([|>]) (.+)/,
    (_, from: string, way: string, to: string) => `cut ${side(from)} ${way} ${side(to)}`,
  );
  const plain = PLAIN.find(([terse]) => terse.test(text));
  const words = plain === undefined ? text : text.replace(...plain);
  return `${words.charAt(0).toUpperCase()}${words.slice(1)}.`;
}

export function eventWords(world: LabWorld, record: TraceRecord, valueWords = shortValue): string {
  const { event, label, request } = record;
  const nameOf = (node: string | undefined): string =>
    nodeLabel(world.nodes.find(({ id }) => id === node)?.name ?? "?");
  const quoted = (value: string | undefined): string => {
    const words = value === undefined ? "deleted" : valueWords(value);
    return words === shortValue("") ? words : `“${words}”`;
  };
  const name = nameOf(record.node);
  if (event.what === "called") return `${name} asks the ${event.act.store} to ${callWords(event.act)}.`;
  if (event.what === "call-answered")
    return `The ${event.act.store} replies to ${name}. ${answerWords(event.act, event)}`;
  if (event.what === "asked") {
    const value = event.write?.value;
    const does =
      event.operation === "get" ? "reads" : value === undefined ? "deletes the key" : `writes ${quoted(value)}`;
    return `${name} ${does}, and is waiting for answers.`;
  }
  if (event.what !== "answered") return worldWords(label, world.nodes);
  if (event.outcome === "quorum") return `The request at ${name} failed: too few nodes answered.`;
  if (event.outcome !== "ok") return `The request at ${name} failed (${event.outcome}).`;
  const by = listed(event.report?.answered.map(nameOf) ?? []) || "enough nodes";
  const asked = world.trace.findLast((each) => each.request === request && each.event.what === "asked")?.event;
  if (asked?.what === "asked" && asked.operation === "put") return `The write at ${name} is saved: ${by} confirmed it.`;
  const { values } = event;
  const areAlike = new Set(values.map(quoted)).size < values.length;
  if (values.length > 2 || areAlike) return `${name} has read ${count(values.length, "version")} side by side.`;
  return `${name} has read ${listed(values.map(quoted)) || "nothing: the key has no value"}.`;
}
