/** Tells what happened to the key of a finding, for whoever has to debug it. */

import type { EditEvent, EditLog, Items } from "./edit-log.ts";
import type { Finding } from "./verdict.ts";

const LINES_BEFORE = 40;
const LINES_AFTER = 200;
const LAST_ITEMS = 4;

const TYPING_EVENTS = ["typed", "saved", "reads", "joined", "left", "moved", "sees", "visibility"];

const namesOf = (nodes: readonly string[]): string =>
  nodes.map((node) => node.replace(/^0+/, "").slice(0, 6)).join(" ");

/** Lines that mention the edit have a star. Long lists keep only that edit and their last items. */
export function storyOf({ events, finals, refusals }: EditLog, finding: Finding): string[] {
  const { key, id } = finding;
  if (!finals.some((final) => final.key === key)) return typingStoryOf(events, finding);
  const mentions = (text: string) => text.split(/[\s~[\],]/).includes(id);
  const list = (items: Items): string => {
    const kept = items.map((item, i) => (i >= items.length - LAST_ITEMS || mentions(item) ? item : "…"));
    return `[${kept.join(" ").replace(/…( …)*/g, (run) => `…${(run.length + 1) / 2}`)}]`;
  };
  const lines = events
    .filter((event) => ("key" in event ? event.key === key : !TYPING_EVENTS.includes(event.type)))
    .map((event) => ({ at: event.at, text: describeEvent(event, list) }))
    .filter(({ text }, i, all) => text !== all[i - 1]?.text)
    .map(({ at, text }) => `${(at / 1_000).toFixed(3).padStart(8)} ${mentions(text) ? "*" : " "} ${text}`);
  const first = lines.findIndex(mentions);
  const omitted = lines.length - first - LINES_AFTER;
  const { value, values } = finals.find((final) => final.key === key)!;
  return [
    ...lines.slice(Math.max(0, first - LINES_BEFORE), first + LINES_AFTER),
    ...(omitted > 0 ? [`(${omitted} more lines)`] : []),
    `at the end, ${key} = ${value ? list(value) : "nothing"}, of the values ${values.map(list).join(" ")}`,
    ...refusals.flatMap((it) => (it.key === key ? `${it.device} lists ${list(it.value ?? [])} as ${it.code}` : [])),
  ];
}

/** The faults, and what the pages of the finding did. Of a list of others, only changes of the one page are kept. */
function typingStoryOf(events: EditLog["events"], { key, id, page: observer }: Finding): string[] {
  const subject = id.replace(/\.t\d+;?$/, "");
  let cursor: number | undefined;
  const isRelevant = (event: EditEvent): boolean => {
    if (!("page" in event) || event.type === "closed") return !("key" in event);
    if (event.type !== "sees") {
      const isOfText = event.type === "typed" || event.type === "saved";
      return (
        TYPING_EVENTS.includes(event.type) && [subject, observer].includes(event.page) && isOfText === (key === "text")
      );
    }
    if (event.page !== observer || event.roster !== key || event.cursors[id] === cursor) return false;
    cursor = event.cursors[id];
    return true;
  };
  const lines = events.filter(isRelevant).map((it) => `${(it.at / 1_000).toFixed(3).padStart(8)} ${describeEvent(it)}`);
  return lines.slice(-2 * LINES_AFTER);
}

export function describeEvent(event: EditEvent, list = (items: Items) => `[${items.join(" ")}]`): string {
  switch (event.type) {
    case "call":
      return `${event.page} calls ${event.id} (${event.kind}, ${event.key})`;
    case "run":
      return `  ${event.item} runs on ${list(event.input)}`;
    case "resolved":
      return `  ${event.id} resolves, ${event.reached ? "reached" : "not reached"}, on [${namesOf(event.answered)}]`;
    case "rejected":
      return `  ${event.id} rejects with ${event.code}${event.mayTakeEffect ? ", and may take effect" : ""}`;
    case "shown": {
      const value = event.value ? list(event.value) : "nothing";
      return `  ${event.page} has ${value} from ${event.by}${event.isConfirmed ? "" : ", unconfirmed"}`;
    }
    case "threw":
      return `  ${event.id} throws on no value`;
    case "conflict":
      return (
        `  ${event.page} is told that ${list(event.value ?? [])} hides ` +
        `${event.hidden.map(list).join(" and ")}${event.own ? ", its own" : ""}`
      );
    case "closed":
      return `  ${event.page} has ended`;
    case "network":
      return `the network is ${event.groups.map(({ hosts }) => hosts.join("+")).join(" | ")}`;
    case "stored":
      return `  node ${namesOf([event.node])} of ${event.host} stores ${list(event.ids)}`;
    case "drained":
      return `  ${event.page} has nothing left to send`;
    case "reaches":
      return `  ${event.page} reaches ${namesOf(event.nodes) || "no member"}`;
    case "forgets":
      return "the floor has risen";
    case "discard":
      return `${event.device} discards its unsent writes`;
    case "typed":
      return `${event.page} types ${event.id}`;
    case "saved":
      return `  ${event.page} calls ${event.words} words saved${event.isSpread ? " on a quorum" : ""}`;
    case "reads":
      return `  ${event.page} shows ${event.text.length} characters`;
    case "joined":
      return `${event.page} joins the ${event.roster}`;
    case "left":
      return `  the store of ${event.page} has closed`;
    case "moved":
      return `${event.page} moves its cursor to ${event.cursor}`;
    case "sees":
      return `  the ${event.roster} of ${event.page} has ${JSON.stringify(event.cursors)}`;
    case "visibility":
      return `${event.page} is ${event.isHidden ? "hidden" : "visible"}`;
    case "note":
      return event.text;
  }
}
