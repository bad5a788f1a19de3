/**
 * The schedules that a register must survive. Random faults rarely strike between the two round trips of an operation,
 * so most schedules choose which nodes each round trip reaches. They go by timing, never by a message's content.
 */

import { Prng } from "../../../../src/base/prng.ts";
import type { Access } from "./linearizability.ts";
import { nodeNames } from "./plan.ts";
import { DELAY_MS, type FaultKind, type Outage, type PlannedRequest, type Slowdown, type Workload } from "./problem.ts";

const ROUND_MS = 2 * DELAY_MS;
/** Two round trips, and a pause in which a node can crash and restart. */
const TURN_MS = 2 * ROUND_MS + 6;
const VALUES = "red blue green pink gold grey teal plum lime rust navy mint sand rose jade".split(" ");

/** For each of an operation's two round trips, the peers that it reaches. */
type Reach = readonly [first: readonly string[], second: readonly string[]];

class Schedule {
  readonly requests: PlannedRequest<Access>[] = [];
  readonly outages: (Outage | Slowdown)[] = [];
  readonly random: Prng;
  readonly nodes: readonly string[];
  nowMs = DELAY_MS;
  /** The kinds of random faults. Undefined allows all. */
  faults: readonly FaultKind[] | undefined = [];
  fragile: string | undefined;
  readonly #values: string[];

  constructor(random: Prng, nodes: readonly string[]) {
    this.random = random;
    this.nodes = nodes;
    // In a fixed order, the values themselves could serve as timestamps.
    this.#values = random.shuffled(VALUES);
  }

  anyNode(): string {
    return this.random.pick(this.nodes)!;
  }

  anyType(): Access["type"] {
    return this.random.chance(0.5) ? "write" : "read";
  }

  /** Random peers that are a bare majority together with the node, or `extra` more. */
  quorumOf(node: string, extra = 0): string[] {
    const peers = this.nodes.filter((other) => other !== node);
    return this.random.shuffled(peers).slice(0, Math.floor(this.nodes.length / 2) + extra);
  }

  /** Sends a request from a new client, and lets its turn pass. */
  ask(node: string, type: Access["type"], reach: Reach = [this.nodes, this.nodes], turnMs = TURN_MS): void {
    const body: Access = type === "read" ? { type } : { type, value: this.#values.pop()! };
    this.requests.push({ client: this.requests.length, node, atMs: this.nowMs, body });
    for (const peer of this.nodes.filter((other) => other !== node)) {
      const [isFirstCut, isSecondCut] = reach.map((reached) => !reached.includes(peer));
      const atMs = this.nowMs - 1 + (isFirstCut ? 0 : ROUND_MS);
      const forMs = (Number(isFirstCut) + Number(isSecondCut)) * ROUND_MS;
      if (forMs > 0) this.outages.push({ kind: "cut", links: [[node, peer]], atMs, forMs });
    }
    this.nowMs += turnMs;
  }

  askQuorum(node: string, type: Access["type"]): void {
    const quorum = this.quorumOf(node);
    this.ask(node, type, [quorum, quorum]);
  }

  /** Asks another node, which reaches all but the absent one. */
  askWithout(absent: string, type: Access["type"]): void {
    const rest = this.nodes.filter((node) => node !== absent);
    this.ask(this.random.pick(rest)!, type, [rest, rest]);
  }

  cut(side: readonly string[], atMs: number, forMs: number): void {
    const rest = this.nodes.filter((node) => !side.includes(node));
    const links = side.flatMap((one) => rest.map((other) => [one, other] as const));
    this.outages.push({ kind: "cut", links, atMs, forMs });
  }

  /** Crashes and restarts the node just before the next turn. */
  bounce(node: string): void {
    this.outages.push({ kind: "crash", node, atMs: this.nowMs - 4, forMs: 2 });
  }

  /** Reads through different majorities, which shows whether the nodes disagree. */
  probe(): void {
    for (const node of this.random.shuffled(this.nodes).slice(0, 3)) this.askQuorum(node, "read");
  }
}

/** Operations one after another, some of which lose their majority halfway, or their node. */
function turns(schedule: Schedule, size: number): void {
  const { random, nodes } = schedule;
  for (let turn = 0; turn <= size / 2; turn++) {
    const node = schedule.anyNode();
    const first = random.chance(0.3) ? nodes : schedule.quorumOf(node);
    const second = random.pick([first, schedule.quorumOf(node), schedule.quorumOf(node, -1)])!;
    schedule.ask(node, turn === 0 ? "write" : schedule.anyType(), [first, second]);
    if (random.chance(0.4)) for (const crashed of random.pick([[node], second, nodes])!) schedule.bounce(crashed);
  }
  schedule.probe();
}

/** A write gets no further than its own node. A read finds it there, and may lose its majority halfway. */
function unfinishedWrite(schedule: Schedule): void {
  const { random, nodes } = schedule;
  const writer = schedule.anyNode();
  if (random.chance(0.2)) schedule.askQuorum(schedule.anyNode(), "write");
  schedule.ask(writer, "write", [random.chance(0.85) ? nodes : [], []]);
  // The crash ends the writer's retries.
  schedule.bounce(writer);
  // A second read meets whatever the first has left behind.
  for (let turn = random.pick([1, 1, 2])!; turn > 0; turn--) {
    const reader = random.chance(0.7) ? writer : schedule.anyNode();
    const quorum = reader === writer ? schedule.quorumOf(writer) : [writer, ...schedule.quorumOf(reader, -1)];
    schedule.ask(reader, "read", random.chance(0.5) ? [nodes, []] : [quorum, quorum]);
  }
  schedule.askWithout(writer, "read");
}

/** A write reaches a bare majority, of which a read then hears only one node, perhaps after that node has crashed. */
function singleWitness(schedule: Schedule): void {
  const { random, nodes } = schedule;
  const writer = schedule.anyNode();
  const quorum = schedule.quorumOf(writer);
  schedule.ask(writer, "write", [quorum, quorum]);
  const witness = random.chance(0.2) ? writer : quorum[0]!;
  if (random.chance(0.6)) schedule.bounce(witness);
  else schedule.fragile = witness;
  const rest = nodes.filter((node) => node === witness || (node !== writer && !quorum.includes(node)));
  schedule.ask(random.pick(rest)!, "read", [rest, rest]);
}

/** A node writes after it has missed other writes. */
function missedWrite(schedule: Schedule): void {
  const node = schedule.anyNode();
  for (let turn = schedule.random.between(1, 2); turn > 0; turn--) schedule.askWithout(node, "write");
  schedule.ask(node, "write");
  schedule.askQuorum(schedule.anyNode(), "read");
}

/** A writer crashes while its value is on the way, and then writes again without hearing of that value. */
function forgottenWrite(schedule: Schedule): void {
  const { random, nodes } = schedule;
  const writer = schedule.anyNode();
  const quorum = schedule.quorumOf(writer);
  schedule.ask(writer, "write", [nodes, nodes.filter((node) => !quorum.includes(node))]);
  schedule.outages.push({ kind: "crash", node: writer, atMs: schedule.nowMs - TURN_MS + ROUND_MS + 2, forMs: 15 });
  if (random.chance(0.3)) schedule.askQuorum(schedule.anyNode(), "read");
  schedule.ask(writer, "write", [quorum, quorum]);
  schedule.probe();
}

/** A node begins a write during its own read, and that write gets no further. */
function overtakenRead(schedule: Schedule): void {
  const { nodes } = schedule;
  const from = schedule.anyNode();
  schedule.ask(from, "read", undefined, 5);
  const atMs = schedule.nowMs + schedule.random.pick([0, ROUND_MS, ROUND_MS])!;
  for (const to of nodes) schedule.outages.push({ kind: "slow", from, to, atMs, forMs: 1, delayMs: Infinity });
  schedule.ask(from, "write");
  schedule.askWithout(from, "read");
}

/** Two writes begin at once, and so find the same timestamp. */
function tie(schedule: Schedule): void {
  const { random, nodes } = schedule;
  for (let round = random.between(1, 2); round > 0; round--) {
    const [first, second] = random.shuffled(nodes) as [string, string];
    schedule.ask(first, "write", [nodes, random.pick([nodes, schedule.quorumOf(first)])!], 0);
    schedule.ask(second, "write", [nodes, random.pick([nodes, schedule.quorumOf(second)])!]);
  }
  schedule.probe();
}

/** Operations overlap, often at one node, and their values reach the replicas in different orders. */
function race(schedule: Schedule): void {
  const { random, nodes } = schedule;
  let node = schedule.anyNode();
  for (let turn = 0, count = random.between(2, 3); turn < count; turn++) {
    const atMs = schedule.nowMs + ROUND_MS;
    for (const to of schedule.quorumOf(node).filter(() => random.chance(0.7)))
      schedule.outages.push({ kind: "slow", from: node, to, atMs, forMs: 1, delayMs: random.pick([20, 50, 150])! });
    const type = turn === 0 || random.chance(0.8) ? "write" : "read";
    schedule.ask(node, type, [nodes, nodes], random.pick([0, 2, 2, 12]));
    if (random.chance(0.5)) node = schedule.anyNode();
  }
  schedule.nowMs += TURN_MS;
  schedule.probe();
}

/** The messages of one round trip arrive during a later operation, perhaps after their node has restarted. */
function lateMessages(schedule: Schedule): void {
  const { random, nodes } = schedule;
  const node = schedule.anyNode();
  const [round, areReplies] = [random.below(2), random.chance(0.7)];
  const atMs = schedule.nowMs + round * ROUND_MS + (areReplies ? DELAY_MS : 0);
  const late = schedule.quorumOf(node);
  schedule.ask(node, areReplies ? schedule.anyType() : "write");
  if (areReplies) schedule.bounce(node);
  schedule.askWithout(node, "write");
  const delayMs = schedule.nowMs + (areReplies ? round * ROUND_MS + 5 : 1) - atMs;
  for (const peer of late) {
    const [from, to] = areReplies ? [peer, node] : [node, peer];
    schedule.outages.push({ kind: "slow", from, to, atMs, forMs: 1, delayMs });
  }
  if (!areReplies) return schedule.ask(node, "read", [late, late]);
  schedule.ask(node, schedule.anyType(), round === 0 ? [[], nodes] : [nodes, []]);
  schedule.askWithout(node, "read");
}

/** A partition outlasts many retries, and both sides get requests. */
function split(schedule: Schedule): void {
  const { random } = schedule;
  const nodes = random.shuffled(schedule.nodes);
  const minority = nodes.splice(0, Math.floor(nodes.length / 2));
  schedule.cut(minority, schedule.nowMs - 1, random.pick([400, 400, 400, 2_500])!);
  const [first, second] = random.shuffled([minority, nodes]);
  schedule.ask(random.pick(first!)!, "write", undefined, random.pick([TURN_MS, 300]));
  schedule.ask(random.pick(second!)!, "read");
  schedule.faults = ["duplicate"];
}

/** A minority has crashed for good. */
function deadMinority(schedule: Schedule): void {
  const nodes = schedule.random.shuffled(schedule.nodes);
  for (const node of nodes.splice(0, Math.floor((nodes.length - 1) / 2)))
    schedule.outages.push({ kind: "crash", node, atMs: 1, forMs: Infinity });
  for (const type of ["write", "read"] as const) schedule.ask(schedule.random.pick(nodes)!, type);
}

/** One client writes at node after node, and reads each value back. It waits for replies, however slow they are. */
function sequence(schedule: Schedule): void {
  for (const node of schedule.random.shuffled(schedule.nodes).slice(0, 3)) {
    schedule.ask(node, "write");
    schedule.ask(schedule.anyNode(), "read");
  }
  for (const [i, request] of schedule.requests.entries()) schedule.requests[i] = { ...request, client: 0 };
}

/** Requests at any time, for the simulator's random faults. */
function scattered(schedule: Schedule, size: number): void {
  for (let turn = 0; turn <= size; turn++) {
    const type = turn === 0 ? "write" : schedule.anyType();
    schedule.ask(schedule.anyNode(), type, undefined, schedule.random.below(2 * TURN_MS));
  }
  schedule.probe();
  schedule.faults = undefined;
}

const SCENES = [
  ...[turns, singleWitness, missedWrite, overtakenRead, tie, forgottenWrite, split, deadMinority, sequence, scattered],
  ...[unfinishedWrite, unfinishedWrite, race, race, lateMessages, lateMessages, lateMessages],
];

export function registerWorkload(random: Prng, nodes: readonly string[], size: number): Workload<Access> {
  const schedule = new Schedule(random, nodes);
  const scene = random.pick(SCENES)!;
  scene(schedule, size);
  // A solution that acts on a periodic timer, or needs more round trips, would be too slow for the usual pace.
  const pace = random.chance(0.25) ? random.pick([2, 4, 6])! : 1;
  // A request's id depends on its place in the list, and an older write must sometimes have the greater id.
  const listed = scene === sequence ? schedule.requests : random.shuffled(schedule.requests);
  const requests = listed.map((request) => ({ ...request, atMs: pace * request.atMs }));
  const outages = schedule.outages.map((outage) => ({
    ...outage,
    atMs: pace * outage.atMs,
    forMs: outage.forMs > 10 * TURN_MS ? outage.forMs : pace * outage.forMs,
  }));
  const { faults, fragile } = schedule;
  return { requests, outages, fragile, ...(faults === undefined || random.chance(0.1) ? {} : { faults }) };
}

function classic(nodeCount: number, play: (schedule: Schedule) => void) {
  const schedule = new Schedule(Prng.fromNumber(nodeCount), nodeNames(nodeCount));
  play(schedule);
  const { requests, outages, fragile } = schedule;
  return { nodeCount, workload: { requests, outages, fragile } };
}

/** A write at A and a read at the last node, while the given nodes are cut off from the others. */
function acrossCut(nodeCount: number, side: readonly string[], forMs: number) {
  return classic(nodeCount, (schedule) => {
    schedule.cut(side, 0, forMs);
    schedule.ask("A", "write", undefined, 450);
    schedule.ask(schedule.nodes.at(-1)!, "read");
  });
}

/** Reads through every pair of three nodes, in both directions. */
function sweep(schedule: Schedule): void {
  for (const [node, peer] of ["CB", "CA", "BC", "AB", "BA", "AC"]) schedule.ask(node!, "read", [[peer!], [peer!]]);
}

export const REGISTER_CLASSICS = [
  // A node must not give up while its client still waits.
  acrossCut(3, ["A"], 950),
  // A request that was abandoned in a long partition must not block the next one.
  classic(3, (schedule) => {
    schedule.cut(["A"], 0, 9_500);
    schedule.ask("A", "write", undefined, 9_500);
    schedule.ask("A", "read");
  }),
  // Half of the nodes are no majority.
  acrossCut(4, ["A", "B"], 950),
  // Any majority must do, and no more.
  ...[["B"], ["C"]].map((side) => acrossCut(3, side, 2_500)),
  ...["BC", "CD", "DE"].map((side) => acrossCut(5, side.split(""), 2_500)),
  // A single peer answers so slowly that it answers the retries too. Counted twice, it makes a majority of five.
  ...[0, ROUND_MS].map((afterMs) =>
    classic(5, (schedule) => {
      const atMs = schedule.nowMs + afterMs - 1;
      schedule.cut(["A", "B"], atMs, 950);
      schedule.outages.push({ kind: "slow", from: "B", to: "A", atMs: atMs + 5, forMs: 550, delayMs: 320 });
      schedule.ask("A", "write", undefined, 900);
      schedule.ask("C", "read");
    }),
  ),
  // Two replies that agree are no majority of five.
  classic(5, (schedule) => {
    schedule.ask("A", "write", [schedule.nodes, ["B"]]);
    schedule.bounce("A");
    schedule.ask("A", "read", [["B", "C"], []]);
    schedule.ask("C", "read", [["D", "E"], schedule.nodes]);
  }),
  // The only peer that a write reaches crashes while it stores the value.
  classic(3, (schedule) => {
    schedule.fragile = "B";
    schedule.outages.push({ kind: "cut", links: [["A", "C"]], atMs: 0, forMs: 700 });
    schedule.ask("A", "write", undefined, 600);
    schedule.ask("C", "read");
  }),
  // Two writes get the same count: at two nodes, or at one node before and after its crash.
  ...[["A", "B", "C"], ["C"]].map((reached) =>
    classic(3, (schedule) => {
      schedule.ask("A", "write", [schedule.nodes, reached], 0);
      schedule.ask("B", "write");
      sweep(schedule);
    }),
  ),
  classic(3, (schedule) => {
    schedule.outages.push({ kind: "crash", node: "A", atMs: schedule.nowMs + ROUND_MS + 2, forMs: 15 });
    schedule.ask("A", "write", [schedule.nodes, ["B"]]);
    schedule.ask("A", "write", [["C"], ["C"]]);
    sweep(schedule);
  }),
  // An old value arrives after a newer one.
  classic(3, (schedule) => {
    schedule.outages.push({ kind: "slow", from: "A", to: "B", atMs: 0, forMs: TURN_MS, delayMs: 70 });
    schedule.ask("A", "write");
    schedule.askWithout("A", "write");
    schedule.ask("A", "read", [["B"], ["B"]]);
  }),
  // As a string, a count of 10 is less than 9.
  classic(3, (schedule) => {
    for (let turn = 0; turn < 11; turn++) schedule.ask("A", "write");
    schedule.ask("B", "read");
    // A timestamp that grows too fast has lost the digits for its tie-break by now.
    schedule.ask("A", "write", [schedule.nodes, ["C"]], 0);
    schedule.ask("B", "write");
    sweep(schedule);
  }),
];
