/**
 * While all computers reach each other, every open page lists every other one with its latest cursor, without a gap,
 * and no closed one. That holds for presence and for awareness. A hidden tab gets more time, but must not flicker.
 */

import type { EditLog, Roster } from "./edit-log.ts";
import type { Finding } from "./verdict.ts";

/** After a fault, links return within 12 seconds, and messages that the fault has delayed expire within 10 more. */
const SETTLED_MS = 25_000;
/** The time in which a page notices a newcomer, a move or a departure. */
const NOTICED_MS = 15_000;
/** Three runs of timers that fire once a minute. */
const HIDDEN_MS = 200_000;

interface Span {
  readonly from: number;
  readonly to: number;
}

interface Page extends Span {
  readonly name: string;
  readonly hidden: Span[];
  readonly moves: { readonly at: number; readonly cursor: number }[];
  /** One for the room, and one for each of the page's providers. */
  readonly views: View[];
}

interface View extends Span {
  readonly roster: Roster;
  readonly lists: { readonly at: number; readonly cursors: Readonly<Record<string, number>> }[];
}

/** `checked` is the number of pairs of pages that were open together for long enough to be judged. */
export function judgePresence({ events }: EditLog): { checked: number; findings: Finding[] } {
  const [pages, findings] = [pagesOf(events), [] as Finding[]];
  let checked = 0;
  for (const [i, calm] of calmSpans(events).entries())
    for (const page of pages)
      for (const other of pages) {
        if (other === page) continue;
        const recovery = { from: calm.from, to: calm.from + SETTLED_MS };
        const settledMs =
          i === 0 ? 0 : wasHidden(page, recovery) || wasHidden(other, recovery) ? HIDDEN_MS : SETTLED_MS;
        for (const view of page.views) {
          const span = { from: Math.max(calm.from + settledMs, view.from), to: Math.min(calm.to, view.to) };
          const both = { from: Math.max(span.from, other.from), to: Math.min(span.to, other.to) };
          if (both.to - both.from > NOTICED_MS) checked++;
          const found = whileOpen(view, other, both) ?? afterClosing(page, view, other, span);
          if (found === undefined) continue;
          const [rule, at, what] = found;
          const message = `at ${(at / 1_000).toFixed(3)} s, the ${view.roster} of ${page.name} ${what}`;
          findings.push({ rule, key: view.roster, id: other.name, page: page.name, message });
        }
      }
  return { checked, findings };
}

type Found = [rule: Finding["rule"], at: number, what: string] | undefined;

function whileOpen(view: View, other: Page, span: Span): Found {
  const [{ name }, { from, to }, { lists }] = [other, span, view];
  const gap = lists.find(
    ({ at, cursors }, i) => at > from && at < to && !(name in cursors) && name in (lists[i - 1]?.cursors ?? {}),
  );
  if (gap !== undefined) return ["flicker", gap.at, `drops ${name}, which is open and linked`];
  if (to - from <= NOTICED_MS) return undefined;
  if (!(name in listAt(view, from + NOTICED_MS))) return ["unlisted", from + NOTICED_MS, `lacks ${name}`];
  const { at = from, cursor = 0 } = other.moves.findLast((move) => move.at < to) ?? {};
  const isDue = to - at > (wasHidden(other, { from: at, to }) ? HIDDEN_MS / 3 : NOTICED_MS);
  const shown = listAt(view, to)[name];
  return isDue && shown !== cursor ? ["old-cursor", to, `has cursor ${shown} of ${name}, not ${cursor}`] : undefined;
}

function afterClosing(page: Page, view: View, other: Page, { from, to }: Span): Found {
  const since = Math.max(from, other.to);
  const due = since + (wasHidden(page, { from: since, to: since + NOTICED_MS }) ? HIDDEN_MS : NOTICED_MS);
  if (due >= to) return undefined;
  const times = [due, ...view.lists.flatMap(({ at }) => (at > due && at < to ? at + 0.001 : []))];
  const at = times.find((each) => other.name in listAt(view, each));
  return at === undefined ? undefined : ["lingers", at, `still lists ${other.name}, which has closed`];
}

/** What the view listed just before this time. */
const listAt = ({ lists }: View, time: number) => lists.findLast(({ at }) => at < time)?.cursors ?? {};

const wasHidden = ({ hidden }: Page, { from, to }: Span): boolean => hidden.some((it) => it.from <= to && it.to > from);

/** The first span starts with the log, and is empty if the log starts with a fault. */
function calmSpans(events: EditLog["events"]): Span[] {
  const spans: Span[] = [];
  let from: number | undefined = events[0]?.at ?? 0;
  for (const event of events) {
    if (event.type !== "network") continue;
    // A computer that is cut off while all others are closed is the only group.
    const isCalm = event.groups.length === 1 && (event.groups[0]!.hasServer || event.groups[0]!.hasSignaling);
    if (!isCalm && from !== undefined) spans.push({ from, to: event.at });
    from = isCalm ? (from ?? event.at) : undefined;
  }
  return from === undefined ? spans : [...spans, { from, to: events.at(-1)?.at ?? 0 }];
}

function pagesOf(events: EditLog["events"]): Page[] {
  const names = new Set(events.flatMap((event) => (event.type === "joined" ? event.page : [])));
  return [...names].map((name) => {
    const own = events.filter((event) => "page" in event && event.page === name);
    const to = own.find(({ type }) => type === "closed" || type === "left")?.at ?? Infinity;
    const views = own.flatMap((event, i) => {
      if (event.type !== "joined") return [];
      const { roster, at: from } = event;
      const later = own.slice(i + 1).filter((it) => "roster" in it && it.roster === roster);
      const next = later.findIndex(({ type }) => type === "joined");
      const lists = later.slice(0, next < 0 ? undefined : next).filter((it) => it.type === "sees");
      return [{ roster, from, to: Math.min(later[next]?.at ?? Infinity, to), lists }];
    });
    const changes = own.filter((event) => event.type === "visibility");
    const hidden = changes.flatMap((it, i) => (it.isHidden ? [{ from: it.at, to: changes[i + 1]?.at ?? to }] : []));
    return { name, from: views[0]!.from, to, hidden, moves: own.filter((event) => event.type === "moved"), views };
  });
}
