/** Whether the effects of a step include this trace event (a `note`). */

import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";

export function noted(effects: readonly Effect[], what: Note["what"]): boolean {
  return effects.some((effect) => effect.kind === "note" && effect.note.what === what);
}
