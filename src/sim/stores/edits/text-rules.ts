/** Every typed character is in the final text once, unless its page was told that it was not saved. */

import type { EditLog, Logged, TypingEvent } from "./edit-log.ts";
import type { Finding, TextFate } from "./verdict.ts";

/** A change is on the device's disk after this long, even if no node has it. */
const ON_DEVICE_MS = 2_000;

type Typed = Logged<Extract<TypingEvent, { type: "typed" }>>;

export function judgeText(
  { events }: EditLog,
  text: string,
): { totals: Record<TextFate, number>; findings: Finding[] } {
  const totals = { "characters shown": 0, "characters reported unsaved": 0, "characters missing": 0 };
  const findings: Finding[] = [];
  const find = (rule: Finding["rule"], id: string, what: string) =>
    findings.push({ rule, key: "text", id, message: `${id} ${what}` });
  const counts = new Map<string, number>();
  for (const word of text.split(/(?<=;)/)) if (word !== "") counts.set(word, (counts.get(word) ?? 0) + 1);
  const ordinals = new Map<string, number>();
  for (const typed of events.filter((event) => event.type === "typed")) {
    const { id, page } = typed;
    const [word, ordinal] = [`${id};`, (ordinals.get(page) ?? 0) + 1];
    const count = counts.get(word) ?? 0;
    ordinals.set(page, ordinal);
    counts.delete(word);
    const promise = count === 0 ? brokenPromise(events, typed, ordinal) : undefined;
    totals[count > 0 ? "characters shown" : promise ? "characters missing" : "characters reported unsaved"] +=
      word.length;
    if (promise !== undefined) find("text-missing", id, `is not in the final text, although ${promise}`);
    if (count > 1) find("text-twice", id, `is in the final text ${count} times`);
  }
  for (const word of counts.keys()) find("never-written", word, "is in the final text, but nobody has typed it");
  for (const event of events)
    if (event.type === "reads" && event.text !== text) find("text-stale", event.page, "shows another text at the end");
  return { totals, findings };
}

/** Why the page's word with this ordinal had to survive. Undefined if the page counted it as unsaved to its end. */
function brokenPromise(events: EditLog["events"], typed: Typed, ordinal: number): string | undefined {
  const { page, device, isKept, at } = typed;
  const later = events.slice(events.indexOf(typed));
  const claims = later.filter((it) => it.type === "saved" && it.page === page && it.words >= ordinal);
  if (claims.some((it) => it.type === "saved" && it.isSpread)) return "`unspread` was 0";
  if (later.some((it) => it.type === "discard" && it.device === device)) return undefined;
  if (claims.length > 0) return "the provider has called it saved";
  const end = later.find((it) => (it.type === "closed" || it.type === "left") && it.page === page);
  const hasEnded = end !== undefined || events.some((it) => it.type === "left" && it.page === page);
  if (!hasEnded) return "its page is still open";
  return isKept && end !== undefined && end.at - at >= ON_DEVICE_MS ? "its device had time to keep it" : undefined;
}
