/** The rules for one edit: where it has ended, and whether its call and its device have told the truth about it. */

import { mayBeHidden } from "./conflict-reasons.ts";
import type { Connectivity } from "./connectivity.ts";
import { isInDoubt } from "./in-doubt.ts";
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
} from "./key-history.ts";
import type { Fate, Rule } from "./verdict.ts";

type Broken = [Rule, string] | undefined;

/** A blind write may misjudge what was stored before its call by the time of one read. */
const READ_MS = 3_000;

export function fateOf(history: KeyHistory, network: Connectivity, edit: Edit): Fate {
  const { value, announced } = history.final;
  if (countIn(value, edit.id) > 0) return "shown";
  if (history.isHidden(edit))
    return edit.toldTo.size > 0 || countIn(announced.flat(), edit.id) > 0 ? "announced as conflicts" : "missing";
  if (replacersOf(history, edit).some((it) => !wasOutOfReach(network, edit, it))) return "replaced";
  if (history.refusalsOf(edit).length > 0) return "refused";
  return edit.isDiscarded === true ? "discarded by the user" : "missing";
}

export function rulesBrokenBy(history: KeyHistory, network: Connectivity, edit: Edit, fate: Fate): [Rule, string][] {
  const ofItem =
    edit.kind === "delete"
      ? []
      : [checkPresence(history, edit, fate), checkEffect(history, network, edit, fate), checkResult(history, edit)];
  return [...ofItem, checkSaved(history, network, edit), checkOverwrite(history, network, edit)].filter(
    (broken) => broken !== undefined,
  );
}

function replacersOf({ overwrites, edits }: KeyHistory, edit: Edit): Edit[] {
  return [
    ...overwrites.filter((it) => had(it, edit) || (it.isBlind && edit.position < it.position)),
    ...edits.filter((it) => it.kind === "title" && it !== edit && mayTakeEffect(it) && it.inputs.has(edit.id)),
  ];
}

/** Whether the edit was still waiting on another, offline device when a blind write was called. */
function wasOutOfReach(network: Connectivity, edit: Edit, write: Edit): boolean {
  if (!network.seesDisks || isUpdate(write) || had(write, edit) || write.host === edit.host) return false;
  return network.leftAt(edit) > write.at + READ_MS && network.wasIsolated(edit.host, write.at, write.at);
}

function checkPresence(history: KeyHistory, edit: Edit, fate: Fate): Broken {
  const { id, outcome } = edit;
  if (history.final.values.some((items) => countIn(items, id) > 1)) return ["twice", "is in one value more than once"];
  if (edit.isLast && (outcome?.type !== "resolved" || fate !== "shown"))
    return ["unwritable", "did not take effect, although all faults had ended"];
  if (outcome?.type !== "resolved" || fate !== "missing") return undefined;
  if (history.isHidden(edit)) return ["unannounced", "is hidden, and no page was told"];
  const [eraser] = replacersOf(history, edit);
  if (eraser !== undefined)
    return ["erased", `is gone, but was still on its offline device when ${eraser.id} was called`];
  return ["missing", "succeeded, but is in no value and no refused write, and no put or delete had it"];
}

function checkEffect(history: KeyHistory, network: Connectivity, edit: Edit, fate: Fate): Broken {
  const { outcome } = edit;
  if (!network.isKnown || outcome === undefined || fate === "shown") return undefined;
  if (history.isHidden(edit)) {
    if (mayBeHidden(history, network, edit) || mayBeRefused(history, edit)) return undefined;
    if (isReached(edit)) return ["displaced", "was acknowledged, but is not in the final value"];
    const why = edit.isOrphan === true ? "it collides with no other edit" : "its page stayed open";
    return ["no-effect", `became a conflict, although ${why}`];
  }
  if (!isUpdate(edit) || mayBeRefused(history, edit)) return undefined;
  if (outcome.type === "resolved") {
    if (fate !== "refused" || edit.isOrphan === true) return undefined;
    return [outcome.reached ? "displaced" : "no-effect", "was allowed, but is listed as refused"];
  }
  const mayBeGone = fate === "replaced" || fate === "discarded by the user" || edit.isOrphan === true;
  if ((outcome.mayTakeEffect && mayBeGone) || edit.hasThrown === true) return undefined;
  return ["no-effect", `was allowed, but failed with ${outcome.code}`];
}

/** Whether the edit was refused, and for a valid reason. */
function mayBeRefused(history: KeyHistory, edit: Edit): boolean {
  const { log, final, edits } = history;
  const codesOf = (it: Edit) => [
    ...(it.outcome?.type === "rejected" ? [it.outcome.code] : []),
    ...history.refusalsOf(it).map(({ code }) => code),
  ];
  if (codesOf(edit).some((code) => log.disallowed.includes(code))) return true;
  if (edit.kind !== "pure" && codesOf(edit).includes("unrepeatable-update")) return true;
  // A refused value also has the items that it was built on.
  const isTooOld = (it: Edit) => codesOf(it).includes("write-too-old") && countIn(final.value, it.id) === 0;
  const tooOld = new Set(edits.filter(isTooOld).map(({ id }) => id));
  return tooOld.has(edit.id) && isInDoubt(log.events, edit, tooOld);
}

function checkResult({ final }: KeyHistory, { id, outcome }: Edit): Broken {
  if (outcome?.type === "resolved" && outcome.value !== undefined && countIn(outcome.value, id) !== 1)
    return ["wrong-result", `resolved with [${outcome.value.join(" ")}], which does not have it exactly once`];
  // A write is refused as too old because an earlier attempt may have been stored.
  if (outcome?.type !== "rejected" || outcome.mayTakeEffect || outcome.code === "write-too-old") return undefined;
  if (countIn(final.values.flat(), id) === 0) return undefined;
  return ["wrong-result", `failed with ${outcome.code} as if nothing was written, but is stored`];
}

function checkSaved(history: KeyHistory, network: Connectivity, edit: Edit): Broken {
  const { savedAt, outcome, host, at, kind } = edit;
  if (savedAt === undefined || outcome?.type !== "resolved") return undefined;
  if (edit.isDiscarded === true || history.refusalsOf(edit).length > 0) return undefined;
  // A delete has no item to look for, and a write that its own device has replaced need never be sent.
  const isTraceable = kind !== "delete" && !replacersOf(history, edit).some((it) => it.at <= savedAt);
  const isOnlyHere =
    network.seesDisks && isTraceable ? network.leftAt(edit) > savedAt : network.wasIsolated(host, at, savedAt);
  if (!isOnlyHere) return undefined;
  return ["not-saved", `${outcome.reached ? "was reached" : "left unspread"} while no other device had it`];
}

/** What a put or delete had may stay in the value only through an update that has not seen the put or delete. */
function checkOverwrite(history: KeyHistory, network: Connectivity, edit: Edit): Broken {
  if (!network.isKnown || isUpdate(edit) || edit.outcome?.type !== "resolved" || edit.isDiscarded === true)
    return undefined;
  // A refused entry also stands for the writes that it has replaced in the outbox.
  const isRefused = history.log.refusals.some(({ key, device }) => key === edit.key && device === edit.device);
  if (isRefused && !isReached(edit)) return undefined;
  const shown = history.editsIn(history.final.value);
  const isReplaced = (it: Edit) => mustReplace(edit, it) && isAcknowledgedBefore(it, edit);
  const isLater = (it: Edit) =>
    it.isLast || (isAcknowledgedBefore(edit, it) && network.wasCalm(edit.at, network.deliveredAt(it)));
  const kept = shown.find(isReplaced);
  if (kept === undefined || !shown.every((it) => isReplaced(it) || isLater(it))) return undefined;
  return ["no-effect", `succeeded, but the final value still has ${kept.id}, which its page had`];
}
