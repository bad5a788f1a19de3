/** The latest news, round by round: who told whom, and who has not heard it yet. */

import { newsSpread } from "../model/views/gossip-spread.ts";
import { listed } from "../../shared/words.ts";
import { nodeLabel } from "../node-label.ts";
import { nameOf } from "./latest-request.ts";
import type { Subject, SubjectOf } from "./subject.ts";

export interface SpreadSubject extends Subject {
  readonly names: readonly string[];
  /** The nodes that first heard the news in each round. Round 0 has the node at which it began. */
  readonly rounds: readonly (readonly { readonly name: string; readonly teller: string | undefined }[])[];
}

export const spread: SubjectOf = (world): SpreadSubject => {
  const { heard = [], rounds: last = -1 } = newsSpread(world.trace) ?? {};
  const rounds = Array.from({ length: last + 1 }, (_, round) =>
    heard
      .filter((each) => each.round === round)
      .map(({ node, teller }) => ({ name: nameOf(world, node), teller: teller && nameOf(world, teller) })),
  );
  const told = rounds.map((nodes, i) => `Round ${i}: ${listed(nodes.map(({ name }) => nodeLabel(name)))}.`);
  const says = [`${heard.length} of ${world.nodes.length} nodes know the news.`, ...told].join(" ");
  return { of: "Spread", says, names: world.nodes.map(({ name }) => name), rounds };
};
