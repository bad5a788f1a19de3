/** Whether the effects of a step include this trace event (a `note`). */

import type { Effect, Note } from "../../core/dynamo/protocol/effect.ts";

export function noted(effects: readonly Effect[], what: Note["what"]): boolean {
  return effects.some((effect) => effect.kind === "note" && effect.note.what === what);
}
