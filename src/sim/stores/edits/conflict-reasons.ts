/** Decides whether an edit had a valid reason to end in a hidden sibling. */

import type { Connectivity } from "./connectivity.ts";
import {
  type Edit,
  type KeyHistory,
  countIn,
  had,
  isAcknowledgedBefore,
  isReached,
  isUpdate,
  mayTakeEffect,
  mustReplace,
  precedes,
} from "./key-history.ts";

export function mayBeHidden(history: KeyHistory, network: Connectivity, edit: Edit): boolean {
  if (edit.kind === "put") return hasConcurrentWrite(history, edit);
  // A function that cannot run again excuses only its own conflict, and never one of the edits that it has missed.
  const isUnrepeatable = edit.hasThrown === true || edit.kind === "title" || mayHaveCollided(history, edit);
  if (isUnrepeatable && !isReached(edit)) return true;
  if (originsOf(history).some((origin) => !precedes(origin, edit))) return true;
  if (!network.seesDisks && edit.isOrphan === true && !showsAcceptance(history, network, edit)) return false;
  return rivalsOf(history, edit).some(([hidden, shown]) => wereApart(network, hidden, shown));
}

/**
 * Without a view of the disks, nearly any edit can have been accepted apart from its rival. That would excuse every
 * conflict that a reload causes, so the edit of a closed page needs a sign that a node has accepted it.
 */
function showsAcceptance({ events }: KeyHistory, network: Connectivity, edit: Edit): boolean {
  if (edit.outcome?.type !== "resolved" || edit.outcome.answered.length > 0 || network.wasLeftAlone(edit)) return true;
  return events.some((it) => it.type === "shown" && it.device !== edit.device && countIn(it.value, edit.id) > 0);
}

/** An append whose page has closed is merged into any list, so it can only collide with a delete of the key. */
function mayHaveCollided({ overwrites }: KeyHistory, edit: Edit): boolean {
  const isRival = (it: Edit) => it.kind === "delete" && !had(edit, it) && !precedes(edit, it);
  return edit.isOrphan === true && overwrites.some(isRival);
}

/** A put has no condition, so any write that it did not know can hide it. */
function hasConcurrentWrite(history: KeyHistory, put: Edit): boolean {
  // If updates have extended the put, they are what is hidden, and each of them needs a reason.
  if (!history.final.values.some((items) => items.at(-1) === put.id)) return true;
  const rivals = [...history.editsIn(history.final.value), ...originsOf(history)];
  // Having a put is not enough: one that is stuck on a silent link can arrive after another tab has replaced it.
  const replaces = (rival: Edit) => !isUpdate(rival) && mustReplace(rival, put) && precedes(put, rival);
  const isConcurrent = (rival: Edit) => !rival.isLast && !mustReplace(put, rival) && !replaces(rival);
  // The write that has hidden the put may have been replaced since, by a page that knew of the conflict.
  const hiders = history.events.flatMap((event) =>
    event.type === "conflict" && event.hidden.some((items) => items.at(-1) === put.id)
      ? history.editsIn(event.value).filter(({ kind }) => kind === "put")
      : [],
  );
  return [...rivals, ...hiders].some(isConcurrent);
}

/** The put that the final value begins with, or else the deletes that can have emptied the key before it. */
function originsOf(history: KeyHistory): Edit[] {
  const [first] = history.editsIn(history.final.value);
  if (first?.kind === "put") return [first];
  const isTooLate = (removal: Edit) => first !== undefined && isAcknowledgedBefore(first, removal);
  return history.overwrites.filter((it) => it.kind === "delete" && !isTooLate(it));
}

/** For each sibling with the edit: all edits that only the sibling has, and all that only the shown value has. */
function rivalsOf(history: KeyHistory, edit: Edit): [hidden: Edit[], shown: Edit[]][] {
  const { value, values } = history.final;
  // A title does not show which titles it descends from.
  if (edit.kind === "title") {
    const titles = history.edits.filter(mayTakeEffect);
    return titles.map((rival) => [titles.filter((it) => it !== rival && (it === edit || had(edit, it))), [rival]]);
  }
  const shown = [...new Set([...originsOf(history), ...history.editsIn(value)])];
  return values
    .filter((items) => countIn(items, edit.id) > 0)
    .map((items) => history.editsIn(items))
    .map((hidden) => [hidden.filter((it) => !shown.includes(it)), shown.filter((it) => !hidden.includes(it))]);
}

function wereApart(network: Connectivity, hidden: readonly Edit[], shown: readonly Edit[]): boolean {
  // A partition that began after both branches had been delivered has not caused them.
  const firsts = [hidden, shown].flatMap((branch) => branch.find(({ kind }) => kind !== "delete") ?? []);
  const forkedAt = Math.max(...firsts.map((first) => network.deliveredAt(first)));
  if ([...hidden, ...shown].some((it) => it.at <= forkedAt && network.wasPartitioned(it))) return true;
  return hidden.some((a) => shown.some((b) => network.wasAcceptedWithout(a, b) || network.wasAcceptedWithout(b, a)));
}
