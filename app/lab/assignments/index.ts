/**
 * All assignments, the easier ones first.
 *
 * Stored answers refer to an id and a seed, so the order of the draws and the ids of the choices must never change.
 */

import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabWorld } from "../model/worlds/world.ts";
import { count, listed } from "../../shared/words.ts";
import { type Move, answers, holdersOf, lastFound, wait, get, put, node } from "../lessons/lesson.ts";
import { nodeLabel } from "../node-label.ts";
import type { Assignment, Choosing } from "./assignment.ts";
import { keyOffline } from "./key-offline.ts";
import { loseWrite } from "./lose-write.ts";
import { returningBook } from "./returning-book.ts";
import { labels, seeded, walkOf } from "./seeded.ts";
import { staleRead } from "./stale-read.ts";
import { tableOffline } from "./table-offline.ts";
import { threeSiblings } from "./three-siblings.ts";

function asChoices(names: readonly string[]): Choosing["choices"] {
  return names.map((name) => ({ id: name, words: nodeLabel(name) }));
}

/** The names of the nodes that keep a hint for this node. */
function hintKeepers(world: LabWorld, key: string, forName: string): string[] {
  const target = world.nodes.find(({ name }) => name === forName)?.id;
  return world.nodes
    .filter(({ id }) => world.recordsOf(id, key as Key).hints.some((hint) => hint.target === target))
    .map(({ name }) => name);
}

const owners = seeded(
  { id: "owners", title: "Whose key is it?", discuss: "Why does nobody need a list of all keys?" },
  ({ options, names, key }) => ({
    without: "owners",
    panel: "request",
    question: `The pin on the ring marks the key ${key}. With N = 3, which nodes own it?`,
    task: {
      by: "choosing",
      choices: asChoices(names),
      several: true,
      moves: [],
      read: (world) => walkOf(world, key).owners,
      hint: (chosen, right) => {
        if (chosen.length !== right.length)
          return (
            `You chose ${count(chosen.length, "node")}, but a key has N = 3 owners. ` +
            "Start at the pin and follow the ring clockwise."
          );
        return chosen.includes(walkOf(options, key).owners[0]!)
          ? "You have the first owner. Continue clockwise along the ring, and skip any node that you already have."
          : "Start with the arc under the pin: its letter names the first owner.";
      },
    },
    why:
      "The key's hash selects a partition of the ring. Walking clockwise from there, the first N different nodes are " +
      "its owners. The ring now numbers them.",
  }),
);

const hintKeeper = seeded(
  { id: "hint-keeper", title: "Who keeps the hint?", discuss: "Does it matter which node received the request?" },
  ({ draws, options, names, key }) => {
    const walk = walkOf(options, key);
    const away = draws.one(walk.owners);
    const caller = draws.one(names.filter((name) => name !== away));
    return {
      without: "owners",
      panel: "request",
      question:
        `Node ${nodeLabel(away)} crashes. Once the others have noticed, a client at ${nodeLabel(caller)} writes ` +
        `${key}, the pinned key (N = 3). Which node keeps the write as a hint for ${nodeLabel(away)}?`,
      task: {
        by: "choosing",
        choices: [...asChoices(names), { id: "none", words: "None: the write fails" }],
        several: false,
        moves: [{ do: "crash", node: away }, wait(15_000), put(caller, key, "one book", "none"), wait(3_000)],
        read: (world) => {
          const keepers = hintKeepers(world, key, away);
          return keepers.length === 0 ? ["none"] : keepers;
        },
        hint: ([chosen = ""]) => {
          const name = nodeLabel(chosen);
          if (chosen === "none") return "The write needs only W = 2 replies, and two owners are still running.";
          if (chosen === away)
            return `Node ${name} has crashed, so it cannot store anything. A fallback takes its place.`;
          if (walk.owners.includes(chosen))
            return (
              `Node ${name} is an owner and stores its own copy. ` +
              "The hint is a third copy, on a node that is not an owner."
            );
          const reason = chosen === caller ? `Receiving the request does not make ${name} the fallback. ` : "";
          return (
            `${reason}Follow the ring clockwise from the pin. ` + "Which new node comes first after the three owners?"
          );
        },
      },
      why:
        "The first node after the owners on the clockwise walk is the fallback for the one that crashed. It stores " +
        "the write together with the name of that owner. It does not matter which node received the request.",
    };
  },
);

const lacking = seeded(
  { id: "lacking-owner", title: "Which owner lacks it?", discuss: "What could a read with R = 1 return right now?" },
  ({ draws, options, names, key }) => {
    const walk = walkOf(options, key);
    const away = draws.one(walk.owners);
    const caller = draws.one(names.filter((name) => name !== away));
    const backFor = draws.one([0, 500, 20_000]);
    const back = `Node ${nodeLabel(away)} restarted ${backFor === 500 ? "half a second" : "20 seconds"} ago. `;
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
      without: "owners",
      valueWords: () => "a copy",
      panel: "trace",
      question:
        `A client wrote ${key}, the pinned key. Then ${nodeLabel(away)} crashed, and the client wrote the key again. ` +
        `${backFor === 0 ? "" : back}Which owners do not have the second write now?`,
      task: {
        by: "choosing",
        choices: [...asChoices([...walk.owners].sort()), { id: "none", words: "None of them" }],
        several: true,
        moves: [],
        read: (world) => {
          const lack = walk.owners.filter((name) => !valuesAt(world, node(world, name).id, key).includes("last"));
          return lack.length === 0 ? ["none"] : lack;
        },
        hint: (chosen) => {
          if (chosen.includes("none") && chosen.length > 1) return "Choose either some owners or “None of them”.";
          const running = chosen.filter((name) => name !== away && name !== "none");
          return running.length > 0
            ? `${labels(running)} never stopped, and a write is sent to every reachable owner, not only to W of them.`
            : `Another node stored the second write as a hint for ${nodeLabel(away)}, ` +
                "and deletes the hint once it is delivered. Does any node still hold the hint?";
        },
      },
      why:
        "A fallback node keeps the missed write as a hint. It delivers the hint when it notices that the owner is " +
        "back, which takes a moment.",
    };
  },
);

const versions = seeded(
  { id: "versions-found", title: "How many versions?", discuss: "What does reading before writing change?" },
  ({ draws, names, key }) => {
    const [reader] = draws.some(names, 1);
    const moves: Move[] = [];
    const told: string[] = [];
    const writes = 2 + draws.below(3);
    for (let i = 0; i < writes; i++) {
      const node = draws.one(names);
      const value = `V${i + 1}`;
      const reads = i > 0 && draws.below(2) === 0;
      if (reads) moves.push(get(node, key), wait(1_000));
      moves.push(put(node, key, value, reads ? "seen" : "none"), wait(1_000));
      told.push(
        `Node ${nodeLabel(node)} ${reads ? `reads and then writes ${value}` : `writes ${value} without reading`}.`,
      );
    }
    return {
      panel: "versions",
      question:
        `These requests for ${key} happen one after another. ${told.join(" ")} ` +
        `How many versions does a read at ${nodeLabel(reader!)} return now?`,
      task: {
        by: "choosing",
        choices: Array.from({ length: writes }, (_, i) => ({ id: String(i + 1), words: String(i + 1) })),
        several: false,
        moves: [...moves, get(reader!, key), wait(1_000)],
        read: (world) => [String(lastFound(world, key).length)],
        hint: ([chosen], [right]) =>
          Number(chosen) < Number(right)
            ? "There are more. A write without a read replaces nothing, even if it comes later or from the same node."
            : "There are fewer. A write that follows a read replaces every version that the read returned.",
      },
      why:
        "A write replaces only the versions that its writer has read. All other versions remain as siblings, however " +
        "much later the write comes.",
    };
  },
);

const quorum = seeded(
  {
    id: "acknowledged",
    title: "Is it acknowledged?",
    discuss: "Can both sides of a network partition accept a write?",
  },
  ({ draws, names, key }) => {
    const size = 1 + draws.below(3);
    const side = draws.some(names, size);
    const caller = side[0]!;
    const w = 1 + draws.below(3);
    return {
      panel: "request",
      question:
        `A network partition cuts ${labels([...side].sort())} off from the other nodes. Once both sides have ` +
        `noticed, a client at ${nodeLabel(caller)} writes ${key} with N = 3 and W = ${w}. What happens to the write?`,
      task: {
        by: "choosing",
        choices: [
          { id: "ok", words: "It is acknowledged" },
          { id: "failed", words: "It fails: too few nodes reply" },
        ],
        several: false,
        moves: [
          { do: "cut", side, other: names.filter((name) => !side.includes(name)) },
          wait(15_000),
          put(caller, key, "one book", "none", { w }),
          wait(20_000),
        ],
        read: (world) => [answers(world, key).at(-1)?.event.outcome === "ok" ? "ok" : "failed"],
        hint: ([chosen]) =>
          chosen === "ok"
            ? `Count the nodes that ${nodeLabel(caller)} can reach, ` +
              "including itself. Each of them can confirm the write only once."
            : "The replies need not come from owners: " +
              `any node that ${nodeLabel(caller)} can reach can be a fallback, including itself.`,
      },
      why:
        "A sloppy quorum counts the first reachable nodes of the clockwise walk, whether or not they are owners. The " +
        "write succeeds if the client's side has at least W nodes.",
    };
  },
);

const makeVersions = seeded(
  { id: "make-versions", title: "Make versions stand side by side", discuss: "How do you get back to one version?" },
  ({ draws, names, key }) => {
    const wanted = 2 + draws.below(3);
    return {
      before: [put(names[0]!, key, "the first", "none"), wait(1_000)],
      panel: "key",
      question: `The key ${key} has one version. Make every node that stores the key hold exactly ${wanted} versions.`,
      task: {
        by: "doing",
        judge: (world) => {
          const held = holdersOf(world, key).map(({ id, name }) => ({ name, size: valuesAt(world, id, key).length }));
          const sizes = held.map(({ size }) => size);
          const states = held.map(({ name, size }) => `${nodeLabel(name)} has ${count(size, "version")}`);
          const most = Math.max(...sizes);
          return {
            done: sizes.length > 0 && sizes.every((size) => size === wanted),
            summary: `${listed(states) || "No node stores the key"}.`,
            hint:
              most > wanted
                ? "There are too many versions. A read followed by a write at the same node replaces them all with one."
                : most === wanted
                  ? "Some nodes have not received every version yet. Heal the network if necessary, and let time pass."
                  : "A write replaces only what its writer has seen. " +
                    "Write at a node that has not read or written the key.",
          };
        },
        moves: Array.from({ length: wanted - 1 }, (_, i): Move[] => [
          put(names[i + 1]!, key, `number ${i + 2}`, "none"),
          wait(2_000),
        ]).flat(),
        words: `${count(wanted - 1, "blind write")}, with time for each to reach every owner`,
      },
      why: "A write replaces only the versions that its writer has read, so a blind write always adds a sibling.",
    };
  },
);

function valuesAt(world: LabWorld, id: LabWorld["nodes"][number]["id"], key: string): readonly string[] {
  const decoder = new TextDecoder();
  const { record } = world.recordsOf(id, key as Key);
  return (record?.siblings ?? []).flatMap(({ value }) => (value === null ? [] : [decoder.decode(value)]));
}

/** The tasks in which the student attacks a guarantee of the cluster. */
export const breakItTasks: readonly Assignment[] = [
  keyOffline,
  staleRead,
  threeSiblings,
  returningBook,
  loseWrite,
  tableOffline,
];

export const assignments: readonly Assignment[] = [owners, quorum, hintKeeper, lacking, versions, ...breakItTasks];

/** Released links and homework still open these, but no list offers them. "Get three siblings" covers this one. */
export const retiredAssignments: readonly Assignment[] = [makeVersions];

export function assignmentNamed(id: string): Assignment | undefined {
  return [...assignments, ...retiredAssignments].find((assignment) => assignment.id === id);
}
