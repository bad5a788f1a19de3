/** Turns a happening into one sentence, its lesson, and the messages and labels that the ring draws for it. */

import { listed } from "../../shared/words.ts";
import { clockText } from "../../lab/model/views/paper-clock.ts";
import type { Arrival, Happening, OwnRequest } from "./happenings.ts";

/** The titles are repeated here, so that the shop does not load the lab. */
export const LESSONS = {
  partitioning: "Consistent hashing",
  quorums: "Read and write quorums",
  "stale-read": "Sloppy quorums",
  "vector-clocks": "Vector clocks",
  "hinted-handoff": "Hinted handoff",
  "read-repair": "Read repair",
  "merkle-trees": "Anti-entropy with Merkle trees",
  gossip: "Gossip",
} as const;

export interface Leg {
  readonly kind: "request" | "copy" | "hint" | "reply" | "repair";
  readonly from: string;
  readonly to: string;
  /** Legs of the same phase travel together. */
  readonly phase: number;
}

export interface Narration {
  readonly sentence: string;
  readonly lesson: keyof typeof LESSONS;
  readonly isFailure?: boolean;
  readonly legs?: readonly Leg[];
  /** A label for each node that has a part. */
  readonly notes?: ReadonlyMap<string, string>;
}

export interface Setting {
  readonly self: string;
  readonly labelOf: (node: string) => string;
  /** The cart's owners, in order. */
  readonly owners: readonly string[];
  /** A node's part of the ring, from 0 to 1. */
  readonly shareOf: (node: string) => number;
  readonly arrivalsOf: (operation: string) => readonly Arrival[];
}

export function narrate(happening: Happening | undefined, setting: Setting): Narration {
  const { labelOf, owners, shareOf, arrivalsOf } = setting;
  if (happening === undefined) {
    const names = listed(owners.map(labelOf));
    return {
      sentence: `Your cart’s place on the ring decides who keeps its copies: ${names}.`,
      lesson: "partitioning",
    };
  }
  switch (happening.kind) {
    case "write":
      return narrateWrite(happening, setting);
    case "read":
      return narrateRead(happening, setting);
    case "other-write": {
      const [{ coordinator }, arrivals] = [happening, arrivalsOf(happening.operation)];
      const hints = hintWords(arrivals, setting);
      return {
        sentence: `${labelOf(coordinator)} coordinated a write whose acknowledgements this tab cannot see${hints}.`,
        lesson: hints === "" ? "vector-clocks" : "hinted-handoff",
        legs: copyLegs(coordinator, [], arrivals, 0),
        notes: new Map([[coordinator, "coordinator"]]),
      };
    }
    case "handoff": {
      const ways = [...new Map(happening.ways.map((way) => [way.from + way.to, way])).values()];
      const namesOf = (end: "from" | "to") => listed([...new Set(ways.map((way) => labelOf(way[end])))].sort());
      const what = ways.length === 1 ? "the write that waited as a hint" : "the writes that waited as hints";
      return {
        sentence: `${namesOf("from")} handed ${namesOf("to")} ${what}.`,
        lesson: "hinted-handoff",
        legs: ways.map((way) => ({ ...way, kind: "hint", phase: 0 })),
        notes: new Map(ways.map(({ to }) => [to, "handoff"])),
      };
    }
    case "read-repair": {
      const { from, to } = happening;
      const copy = from === to ? "its own copy" : `${labelOf(to)}’s copy`;
      return {
        sentence: `A read at ${labelOf(from)} found ${copy} out of date, and repaired it.`,
        lesson: "read-repair",
        legs: from === to ? [] : [{ kind: "repair", from, to, phase: 0 }],
        notes: new Map([[to, "read repair"]]),
      };
    }
    case "siblings": {
      const { clocks } = happening;
      const versions = clocks.includes(undefined)
        ? `${clocks.length} versions`
        : listed(clocks.map((clock) => clockText(clock!, labelOf)));
      return {
        sentence: `${versions} were written without seeing each other, so they are kept as siblings.`,
        lesson: "vector-clocks",
      };
    }
    case "stale": {
      const [returned, missed] = [happening.returned, happening.missed].map((clock) => clockText(clock, labelOf));
      const holder = labelOf(happening.node);
      return {
        sentence: `Your read was stale: its ${returned} lacked an earlier write, which is in ${missed} at ${holder}.`,
        lesson: "stale-read",
        isFailure: true,
      };
    }
    default: {
      const name = labelOf(happening.node);
      const percent = Math.round(100 * shareOf(happening.node));
      const narrations: Record<typeof happening.kind, Narration> = {
        joined: { sentence: `${name} joined, and has ${percent}% of the ring.`, lesson: "partitioning" },
        "anti-entropy": { sentence: `${name} caught up by comparing data with another node.`, lesson: "merkle-trees" },
        cut: { sentence: `${name} is cut off, but keeps its place on the ring.`, lesson: "hinted-handoff" },
        "link-cut": {
          sentence: `This tab’s link to ${name} is cut, so only a node that reaches both could pass a write on.`,
          lesson: "hinted-handoff",
        },
        healed: { sentence: `The cut around ${name} has ended.`, lesson: "hinted-handoff" },
        dormant: {
          sentence: `${name} has stayed away and is now dormant: the others have its share until it returns.`,
          lesson: "gossip",
        },
      };
      return narrations[happening.kind];
    }
  }
}

function narrateWrite(write: OwnRequest & { kind: "write" }, setting: Setting): Narration {
  const { coordinator, answered, needed, outcome } = write;
  const arrivals = setting.arrivalsOf(write.operation);
  const holders = new Set([...answered, ...arrivals.map(({ node }) => node)]);
  const [names, hints] = [listed([...holders].map(setting.labelOf)), hintWords(arrivals, setting)];
  const drawn = drawnRequest(write, arrivals, setting.self);
  if (outcome === "refused") {
    const why = needed > 1 ? `fewer than W = ${needed} nodes` : "no node";
    const sentence = `Write refused: ${why} could acknowledge it${names && `, yet it is not undone at ${names}`}.`;
    return { ...drawn, sentence, lesson: "quorums", isFailure: true };
  }
  const lesson = hints === "" ? "quorums" : "hinted-handoff";
  if (coordinator === undefined) {
    const fate = holders.size === 0 ? "waits on this device" : `has reached ${names}${hints}`;
    return { sentence: `Your write was not confirmed in time, and ${fate}.`, lesson };
  }
  const last = setting.labelOf(answered[needed - 1] ?? coordinator);
  const sentence =
    outcome === "short"
      ? `Your write missed W, but a cart is always writable, so ${names} kept it${hints}.`
      : `${setting.labelOf(coordinator)} coordinated your write, and confirmed it at acknowledgement ` +
        `${needed} of ${needed}, from ${last}${hints}.`;
  return { ...drawn, sentence, lesson };
}

function narrateRead(read: OwnRequest & { kind: "read" }, { labelOf, self }: Setting): Narration {
  const { answered, silent, needed, outcome, clock } = read;
  const [names, drawn] = [listed(answered.map(labelOf)), drawnRequest(read, [], self)];
  if (outcome === "refused" || answered.length === 0) {
    const why = needed > 1 ? `fewer than R = ${needed} nodes` : "no node";
    return { ...drawn, sentence: `Read refused: ${why} could answer it.`, lesson: "quorums", isFailure: true };
  }
  const found = `Your read got ${clock.length === 0 ? "no cart" : clockText(clock, labelOf)} from ${names}`;
  const sentence =
    silent.length === 0
      ? `${found}.`
      : `${found}, so it is stale if a write has reached only ${silent.map(labelOf).join(" or ")}.`;
  return { ...drawn, sentence, lesson: "quorums" };
}

function drawnRequest(request: OwnRequest, arrivals: readonly Arrival[], self: string): Partial<Narration> {
  const { kind, coordinator, answered, needed, outcome } = request;
  if (coordinator === undefined) return {};
  const first = Number(coordinator !== self);
  const others = answered.filter((node) => node !== coordinator);
  const asked = copyLegs(coordinator, others, arrivals, first);
  const legs: Leg[] = [
    ...asked.map((leg): Leg => (kind === "read" ? { ...leg, kind: "request" } : leg)),
    ...others.map((from): Leg => ({ kind: "reply", from, to: coordinator, phase: first + 1 })),
  ];
  // These come first, so that the last reply does not cover a hint that this tab has been sent.
  if (coordinator !== self)
    legs.unshift(
      { kind: "request", from: self, to: coordinator, phase: 0 },
      { kind: "reply", from: coordinator, to: self, phase: 3 },
    );
  const [word, quorum] = kind === "write" ? ["ack", "W"] : ["reply", "R"];
  const noteOf = (number: number) => `${word} ${number}${outcome === "met" && number === needed ? ` = ${quorum}` : ""}`;
  const notes = new Map(answered.map((node, i) => [node, noteOf(i + 1)]));
  return { legs, notes: notes.set(coordinator, ["coordinator", notes.get(coordinator) ?? []].flat().join(", ")) };
}

/** A copy is drawn only to a node that has acknowledged it, or has reported its arrival. */
function copyLegs(from: string, answered: readonly string[], arrivals: readonly Arrival[], phase: number): Leg[] {
  const receivers = new Set([...answered, ...arrivals.map(({ node }) => node)].filter((node) => node !== from));
  const isHint = (to: string) => arrivals.some(({ node, hintFor }) => node === to && hintFor.length > 0);
  return [...receivers].map((to) => ({ kind: isHint(to) ? "hint" : "copy", from, to, phase }));
}

function hintWords(arrivals: readonly Arrival[], { labelOf, owners }: Setting): string {
  // A node reports again when it gets a further hint, so its last report counts.
  const hints = new Map(arrivals.filter(({ hintFor }) => hintFor.length > 0).map((one) => [one.node, one.hintFor]));
  const clauses = [...hints].map(([node, targets]) => {
    const name = `${owners.includes(node) ? "" : "the fallback "}${labelOf(node)}`;
    return `; ${name} took a hint for ${listed(targets.map(labelOf).sort())}`;
  });
  return clauses.join("");
}
