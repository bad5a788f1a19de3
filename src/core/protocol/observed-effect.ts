/** Effects as the public observers of a node see them: each kind of answer is an effect of its own. */

import type { Answer } from "./answer.ts";
import type { Effect } from "./effect.ts";
import type { RequestId } from "../dynamo/protocol/identifiers.ts";

export type ObservedEffect = Exclude<Effect, { kind: "answer" }> | (Answer & { readonly request: RequestId });

export function observed(effect: Effect): ObservedEffect {
  return effect.kind === "answer" ? { ...effect.what, request: effect.request } : effect;
}
