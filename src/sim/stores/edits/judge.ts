/**
 * Decides from an `EditLog` alone whether anybody's edit has disappeared. It imports nothing of the store.
 *
 * 1. An edit whose call succeeded is in the shown value exactly once, or a later write replaced it, or the application
 *    was told through the `conflict` event or `refusedWrites` (`edit-rules.ts`).
 * 2. A put or delete replaces only what its page had shown or been told of when it was called (`key-history.ts`).
 * 3. An edit becomes a conflict only for one of a few reasons (`conflict-reasons.ts`), and counts as saved only when
 *    another device has it. The harness's record of its faults decides both (`connectivity.ts`).
 * 4. Values have only what users wrote, in order, and live values neither step back nor stay stale (`value-rules.ts`).
 * 5. Every character that is typed into a Yjs text is there once, or was reported as unsaved (`text-rules.ts`).
 * 6. Presence and awareness list every open, linked page without a gap, and no closed one (`presence-rules.ts`).
 */

import { Connectivity } from "./connectivity.ts";
import type { EditLog } from "./edit-log.ts";
import { fateOf, rulesBrokenBy } from "./edit-rules.ts";
import { KeyHistory } from "./key-history.ts";
import { judgePresence } from "./presence-rules.ts";
import { judgeText } from "./text-rules.ts";
import { neverWritten, outOfOrder, stale, stepsBack, untold } from "./value-rules.ts";
import type { Finding, Verdict } from "./verdict.ts";

export function judge(log: EditLog): Verdict {
  const network = new Connectivity(log);
  const findings: Finding[] = [];
  const totals = {
    shown: 0,
    replaced: 0,
    "announced as conflicts": 0,
    refused: 0,
    "discarded by the user": 0,
    missing: 0,
  };
  // Faults that the log does not record, such as a restore, can take acknowledged edits away for a while.
  const valueRules = [neverWritten, stale, untold, ...(network.isKnown ? [outOfOrder, stepsBack] : [])];
  for (const key of new Set(log.events.flatMap((event) => (event.type === "call" ? event.key : [])))) {
    const history = new KeyHistory(log, key);
    for (const edit of history.edits) {
      const { id, kind, page } = edit;
      const fate = fateOf(history, network, edit);
      if (kind !== "delete" && edit.outcome?.type === "resolved") totals[fate]++;
      for (const [rule, what] of rulesBrokenBy(history, network, edit, fate))
        findings.push({ rule, key, id, message: `${id} (${kind}, ${key}, by ${page}) ${what}` });
    }
    for (const rule of valueRules) for (const found of rule(history)) findings.push({ ...found, key });
  }
  if (log.text === undefined) return { totals, findings };
  const [text, presence] = [judgeText(log, log.text), judgePresence(log)];
  const typing = { ...text.totals, "pairs of pages": presence.checked };
  return { totals, typing, findings: [...findings, ...text.findings, ...presence.findings] };
}
