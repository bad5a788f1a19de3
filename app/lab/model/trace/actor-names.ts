/**
 * Gives actors short names for labels: the node's name and a number in order of appearance, as in `sim/transcript.ts`.
 * The names are reset after ACTORS_NAMED_MAX actors, to bound memory use in a long run.
 */

import type { Actor, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { type Names, namesOf } from "../../../../src/sim/transcript.ts";

export const ACTORS_NAMED_MAX = 10_000;

export function boundedNames(nodeName: (node: NodeId) => string): Names {
  let names = namesOf(nodeName);
  let named = new Set<Actor>();
  return {
    node: nodeName,
    actor: (actor) => {
      if (!named.has(actor) && named.size >= ACTORS_NAMED_MAX) {
        names = namesOf(nodeName);
        named = new Set();
      }
      named.add(actor);
      return names.actor(actor);
    },
  };
}
