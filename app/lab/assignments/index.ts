/** All assignments, the easier ones first. */

import type { Key } from "../../../src/core/protocol/identifiers.ts";
import type { LabWorld } from "../../../src/lab/worlds/world.ts";
import {
  type Move,
  answers,
  holdersOf,
  lastFound,
  nodesNamed,
  optionsWith,
  wait,
  get,
  put,
  node,
} from "../lessons/lesson.ts";
import { type Assignment, type Posed, Draws, played } from "./assignment.ts";

const SHOPPERS = ["ada", "ben", "chidi", "dora", "emil", "fatma", "goran", "hana", "ines", "jonas"] as const;

type Drawn = Pick<Posed, "options" | "key"> & { readonly draws: Draws; readonly names: readonly string[] };
type Question = Omit<Posed, "options" | "before" | "key"> & Partial<Posed>;

/** Generates a cluster and a key from the seed. By default the lab shows that key and there are no setup moves. */
function assignment(id: string, title: string, ask: (drawn: Drawn) => Question): Assignment {
  const pose = (seed: number): Posed => {
    const draws = new Draws(id, seed);
    const count = 5 + draws.below(3);
    const options = optionsWith({ seed: draws.below(1_000_000), nodes: nodesNamed(count) });
    const names = options.nodes.map(({ name }) => name);
    const key = `carts/${draws.one(SHOPPERS)}`;
    return { options, key, before: [], ...ask({ draws, options, names, key }) };
  };
  return { id, title, pose };
}

function asChoices(names: readonly string[]): readonly { readonly id: string; readonly words: string }[] {
  return names.map((name) => ({ id: name, words: name }));
}

/** The names of the key's owners and fallbacks in a running cluster, in preference list order. */
function walkOf(world: LabWorld, key: string): { readonly owners: string[]; readonly fallbacks: string[] } {
  const list = world.preferenceListAt(world.nodes[0]!.id, key as Key);
  const nameOf = (id: string): string => world.nodes.find((node) => node.id === id)?.name ?? id;
  return { owners: (list?.owners ?? []).map(nameOf), fallbacks: (list?.fallbacks ?? []).map(nameOf) };
}

/** The names of the nodes that keep a hint for this node. */
function hintKeepers(world: LabWorld, key: string, forName: string): string[] {
  const target = world.nodes.find(({ name }) => name === forName)?.id;
  return world.nodes
    .filter(({ id }) => world.recordsOf(id, key as Key).hints.some((hint) => hint.target === target))
    .map(({ name }) => name);
}

const owners = assignment("owners", "Whose key is it?", ({ names, key }) => ({
  // Not the key in the question, which the pupil has to look up or find by counting along the ring.
  key: "carts/nobody",
  panel: "key",
  question: `Which nodes own ${key}?`,
  task: {
    by: "choosing",
    choices: asChoices(names),
    several: true,
    moves: [],
    read: (world) => walkOf(world, key).owners,
  },
  why:
    "The hash of a key, a number computed from its name, leads to a token on the ring. From there the walk goes " +
    "clockwise until it has found N different nodes: the owners. Type the key into the Key panel to see it.",
}));

const hintKeeper = assignment("hint-keeper", "Who keeps the hint?", ({ draws, options, names, key }) => {
  const walk = walkOf(played(options, []), key);
  const away = draws.one(walk.owners);
  const caller = draws.one(names.filter((name) => name !== away));
  return {
    panel: "key",
    question:
      `Node ${away} crashes. Fifteen seconds later, when all nodes have noticed, somebody writes ${key} at ` +
      `${caller}. Which node keeps the hint for ${away}, the write that it misses?`,
    task: {
      by: "choosing",
      choices: [...asChoices(names), { id: "none", words: "none: the write fails" }],
      several: false,
      moves: [{ do: "crash", node: away }, wait(15_000), put(caller, key, "one book", "none"), wait(3_000)],
      read: (world) => {
        const keepers = hintKeepers(world, key, away);
        return keepers.length === 0 ? ["none"] : keepers;
      },
    },
    why:
      "The first node after the owners in the walk replaces the one that is away. It keeps the write with a note for " +
      "whom it is. It does not matter which node received the request.",
  };
});

const lacking = assignment("lacking-owner", "Which owner lacks it?", ({ draws, options, names, key }) => {
  const walk = walkOf(played(options, []), key);
  const away = draws.one(walk.owners);
  const caller = draws.one(names.filter((name) => name !== away));
  const backFor = draws.one([0, 500, 20_000]);
  return {
    before: [
      put(caller, key, "first", "none"),
      wait(2_000),
      { do: "crash", node: away },
      wait(12_000),
      put(caller, key, "last", "own"),
      wait(2_000),
      ...(backFor === 0 ? [] : [{ do: "restart", node: away } as const, wait(backFor)]),
    ],
    key: "carts/nobody",
    panel: "trace",
    question:
      `${key} was written, then ${away} crashed, and ${key} was written again` +
      `${backFor === 0 ? "" : `; ${away} came back ${backFor / 1_000} seconds ago`}. Which owners ` +
      "lack the last write now?",
    task: {
      by: "choosing",
      choices: [...asChoices(walk.owners), { id: "none", words: "none of them" }],
      several: true,
      moves: [],
      read: (world) => {
        const lack = walk.owners.filter((name) => !valuesAt(world, node(world, name).id, key).includes("last"));
        return lack.length === 0 ? ["none"] : lack;
      },
    },
    why:
      "Another node keeps the missed write as a hint. It delivers the hint when it notices that the owner is back, " +
      "which takes a moment.",
  };
});

const versions = assignment("versions-found", "How many versions?", ({ draws, names, key }) => {
  const [reader] = draws.some(names, 1);
  const before: Move[] = [];
  const told: string[] = [];
  const writes = 2 + draws.below(3);
  for (let i = 0; i < writes; i++) {
    const node = draws.one(names);
    const value = `V${i + 1}`;
    const reads = i > 0 && draws.below(2) === 0;
    if (reads) before.push(get(node, key), wait(1_000));
    before.push({ do: "put", node, key, value, context: reads ? "seen" : "none" }, wait(1_000));
    told.push(`${node} ${reads ? "reads, then writes" : "writes without reading first"} ${value}`);
  }
  return {
    panel: "versions",
    question:
      `One after the other: ${told.join("; ")}. How many versions of ${key} does a read at ` + `${reader!} then find?`,
    task: {
      by: "choosing",
      choices: Array.from({ length: writes }, (_, i) => ({ id: String(i + 1), words: String(i + 1) })),
      several: false,
      moves: [...before, get(reader!, key), wait(1_000)],
      read: (world) => [String(lastFound(world, key).length)],
    },
    why:
      "A write replaces only the versions that its writer had read. All others stay beside it, however " +
      "late the write comes.",
  };
});

const quorum = assignment("acknowledged", "Is it acknowledged?", ({ draws, names, key }) => {
  const size = 1 + draws.below(3);
  const side = draws.some(names, size);
  const caller = side[0]!;
  const w = 1 + draws.below(3);
  return {
    panel: "request",
    question:
      `The network is cut: ${[...side].sort().join(", ")} on one side, all others on the other. When both sides have ` +
      `noticed, somebody writes ${key} at ${caller} and waits for ${w} of N = 3 answers. What happens?`,
    task: {
      by: "choosing",
      choices: [
        { id: "ok", words: "It is acknowledged" },
        { id: "failed", words: "It fails: too few nodes answer" },
      ],
      several: false,
      moves: [
        { do: "cut", side, other: names.filter((name) => !side.includes(name)) },
        wait(15_000),
        put(caller, key, "one book", "none", { w }),
        wait(20_000),
      ],
      read: (world) => [answers(world, key).at(-1)?.event.outcome === "ok" ? "ok" : "failed"],
    },
    why:
      "A sloppy quorum counts the first reachable nodes of the walk, owners or not. So the write succeeds if this " +
      "side has enough nodes, whichever they are.",
  };
});

const makeVersions = assignment("make-versions", "Make versions stand side by side", ({ draws, names, key }) => {
  const wanted = 2 + draws.below(3);
  return {
    before: [put(names[0]!, key, "the first", "none"), wait(1_000)],
    panel: "key",
    question:
      `There is one version of ${key}. Make every disk that has the key hold exactly ${wanted} ` +
      "versions, side by side.",
    task: {
      by: "doing",
      isDone: (world) => {
        const holders = holdersOf(world, key);
        return holders.length > 0 && holders.every(({ id }) => valuesAt(world, id, key).length === wanted);
      },
      describeState: (world) => {
        const counts = holdersOf(world, key).map(({ id, name }) => `${name} has ${valuesAt(world, id, key).length}`);
        return `${counts.join(", ")} of ${wanted}.`;
      },
      moves: Array.from({ length: wanted - 1 }, (_, i): Move[] => [
        put(names[i + 1]!, key, `number ${i + 2}`, "none"),
        wait(2_000),
      ]).flat(),
      words: `${wanted - 1} blind ${wanted === 2 ? "write" : "writes"}, with time for each to arrive everywhere`,
    },
    why: "A write whose writer has read nothing replaces nothing.",
  };
});

function valuesAt(world: LabWorld, id: LabWorld["nodes"][number]["id"], key: string): readonly string[] {
  const decoder = new TextDecoder();
  const { record } = world.recordsOf(id, key as Key);
  return (record?.siblings ?? []).flatMap(({ value }) => (value === null ? [] : [decoder.decode(value)]));
}

export const assignments: readonly Assignment[] = [owners, quorum, hintKeeper, lacking, versions, makeVersions];

export function assignmentNamed(id: string): Assignment | undefined {
  return assignments.find((assignment) => assignment.id === id);
}
