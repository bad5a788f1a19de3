/** The moves that a student who steers can make next. They include only the faults that the exercise names. */

import { moveOn } from "../nodes/network.ts";
import { type Link, type Move, isAllowed, requestId } from "../nodes/plan.ts";
import type { Simulation } from "../nodes/simulation.ts";

interface Choice {
  readonly label: string;
  readonly move: Move;
}

export interface ChoiceGroup {
  readonly about: "time" | "message" | "node" | "links";
  readonly title: string;
  /** A message's content, or a node's condition. */
  readonly detail: string;
  readonly choices: readonly Choice[];
}

type LabelOf = (json: string) => string;

const VERBS = { deliver: "Deliver", drop: "Drop", duplicate: "Duplicate" } as const;
const CONDITIONS = { up: "", down: "crashed", dead: "lost for good" };
/** Only the latest messages and requests are offered. */
const [MESSAGES_MAX, RETRIES_MAX] = [200, 5];

export function choicesOf(simulation: Simulation, labelOf: LabelOf): ChoiceGroup[] {
  const { cluster, problem } = simulation;
  const { network } = cluster;
  if (simulation.hasFailed || simulation.calmFrom !== undefined) return [];
  const group = (about: ChoiceGroup["about"], title: string, detail: string, all: Choice[]): ChoiceGroup => {
    return { about, title, detail, choices: all.filter(({ move }) => isAllowed(move.kind, problem.faults)) };
  };
  const packets = [...network.flying, ...network.held].sort((a, b) => b.drawn!.index - a.drawn!.index);
  return [
    group("time", "Time", "", timeChoices(simulation)),
    ...cluster.nodes.map(({ name, state }) =>
      group("node", name, CONDITIONS[state], [...requests(simulation, name), ...events(simulation, name, labelOf)]),
    ),
    group("links", "Links", "", linkChoices(simulation)),
    ...packets.slice(0, MESSAGES_MAX).map((packet) => {
      const kinds = (["deliver", "drop", "duplicate"] as const).filter((kind) => network.permits(kind, packet));
      const choices = kinds.map((kind) => ({ label: VERBS[kind], move: moveOn(kind, packet) }));
      return group("message", `${packet.from} → ${packet.to}`, labelOf(packet.json), choices);
    }),
  ].filter(({ choices, detail }) => choices.length + detail.length > 0);
}

function timeChoices({ cluster: { network, nodes } }: Simulation): Choice[] {
  const isBusy = network.flying.length > 0 || nodes.some(({ timers }) => timers.length > 0);
  return [
    ...(isBusy ? [{ label: "Next event", move: { kind: "wait", ms: 3_600_000, steps: 1 } } as const] : []),
    { label: "Run 100 ms", move: { kind: "wait", ms: 100 } },
    { label: "Jump 1 min", move: { kind: "jump", ms: 60_000 } },
  ];
}

function requests({ clients, problem }: Simulation, node: string): Choice[] {
  // An exercise may rely on each index being used once, and a shrunk history has gaps among them.
  let index = 0;
  while (clients.operations.some(({ id }) => id === requestId(index))) index++;
  const bodies = index < problem.requestsMax && clients.mayAsk(node) ? problem.requests(index) : [];
  const distinct = [...new Map(bodies.map((body) => [JSON.stringify(body), body])).values()];
  const repeatable = clients.operations.filter(({ id }) => clients.mayRetry(id, node)).slice(-RETRIES_MAX);
  return [
    ...distinct.map((body): Choice => ({
      label: `Send “${problem.label(problem.prepare?.(body, node, clients.operations) ?? body)}”`,
      move: { kind: "request", node, id: requestId(index), body },
    })),
    ...repeatable.map(({ id, body }): Choice => ({
      label: `Retry “${problem.label(body)}”`,
      move: { kind: "retry", node, id },
    })),
  ];
}

function events({ cluster, moves }: Simulation, node: string, labelOf: LabelOf): Choice[] {
  const { state, timers, tear } = cluster.node(node);
  const choices: Choice[] = [];
  const offer = (label: string, move: Move) => choices.push({ label, move });
  if (timers[0] !== undefined) {
    offer(`Fire ${labelOf(JSON.stringify(timers[0].name))}`, { kind: "timer", node, steps: 1 });
    // A node that counts ticks would need dozens of presses.
    if (moves.at(-1)?.kind === "timer" && cluster.latest.node === node && cluster.latest.deeds.length === 0)
      offer("Fire until it acts", { kind: "timer", node });
  }
  if (state === "up") offer("Crash", { kind: "crash", node });
  if (state === "down") offer("Restart", { kind: "restart", node });
  if (state === "up" && tear === undefined)
    for (const after of [1, 2, 3]) offer(`Crash in a handler, after effect ${after}`, { kind: "tear", node, after });
  if (cluster.dead === undefined) offer("Lose for good", { kind: "destroy", node });
  return choices;
}

function linkChoices({ cluster: { names, network } }: Simulation): Choice[] {
  const links = names.flatMap((a, i) => names.slice(i + 1).map((b): Link => [a, b]));
  return links.map(([a, b]) => {
    const others = network.cuts.filter((link) => !(link.includes(a) && link.includes(b)));
    return others.length < network.cuts.length
      ? { label: `Heal ${a}–${b}`, move: { kind: "cut", links: others } }
      : { label: `Cut ${a}–${b}`, move: { kind: "cut", links: [...others, [a, b]] } };
  });
}
