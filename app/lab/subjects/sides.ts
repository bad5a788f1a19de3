/** The two sides of a network partition, each with a buyer, and what a bucket and a table know there of a ticket. */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { textOf } from "../model/trace/tracer.ts";
import { callsIn } from "../model/views/call-verdicts.ts";
import { mergedCopies } from "../model/views/key-copies.ts";
import type { CallAction } from "../model/worlds/actions.ts";
import type { CallAnswer } from "../model/worlds/world.ts";
import { listed } from "../../shared/words.ts";
import { node } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import type { Subject, SubjectOf } from "./subject.ts";

type Store = CallAction["store"];

interface Side {
  readonly names: readonly string[];
  readonly buyer: string;
  /** The node that the buyer uses. */
  readonly at: string;
}

export interface SidesSubject extends Subject {
  /** The store that the round is about. */
  readonly store: Store;
  readonly isCut: boolean;
  readonly voters: readonly string[];
  readonly sides: readonly (Side & {
    readonly told: string | undefined;
    /** The names on each store's ticket. Undefined if the side has no majority of the voters. */
    readonly tickets: Readonly<Record<Store, readonly string[] | undefined>>;
  })[];
}

const TOLD: Record<CallAnswer["outcome"], string> = {
  written: "bought it",
  taken: "too late",
  refused: "refused",
  read: "looked",
};

export const sidesOf =
  (sides: readonly Side[], keys: Readonly<Record<Store, string>>): SubjectOf =>
  (world, { key, phase }): SidesSubject => {
    const store = key === keys.bucket ? "bucket" : "table";
    const isCut = world.cuts.length > 0;
    const view = world.nodes.map(({ id }) => world.viewOf(id)?.tables).find((each) => each?.role === "leading");
    const seats = [...(view?.reached ?? []), ...(view?.missing ?? [])];
    const voters = world.nodes.filter(({ id }) => seats.some((seat) => seat.node === id)).map(({ name }) => name);
    const sold = callsIn(world.trace, keys.table).filter(({ answer }) => answer?.outcome === "written");
    const drawn = sides.map((side) => {
      const last = callsIn(world.trace, key).findLast(({ act }) => act.node === side.at);
      const { siblings } = mergedCopies(
        side.names.map((name) => world.recordsOf(node(world, name).id, keys.bucket as Key)),
      );
      const hasMajority = !isCut || 2 * side.names.filter((name) => voters.includes(name)).length > voters.length;
      const tickets = {
        bucket: siblings.map(({ value }) => textOf(value) ?? "").sort(),
        table: hasMajority ? sold.map(({ act }) => act.value) : undefined,
      };
      return { ...side, told: last && (last.answer ? TOLD[last.answer.outcome] : "waiting …"), tickets };
    });
    const sentences = drawn.map(({ names, buyer, told, tickets }) => {
      const ticket = tickets[store] && (listed(tickets[store]) || "nobody");
      // The lack of a majority is the answer to the table's question.
      const state = ticket ? `the ${store}’s ticket is sold to ${ticket}` : phase === "asking" ? "" : "no majority";
      const facts = [`${buyer} ${told ?? "wants the ticket"}`, state].filter(Boolean);
      return `At ${listed(names.map(nodeLabel))}: ${facts.join(", ")}.`;
    });
    const says = [isCut ? "The network is partitioned." : "The network has healed.", ...sentences].join(" ");
    return { of: "Sides", says, store, isCut, voters: store === "table" ? voters : [], sides: drawn };
  };
