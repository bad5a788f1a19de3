/** Lessons about tables: the CAP theorem, and what Raft’s leader and majority give and cost. */

import { type JudgedCall, callsIn } from "../model/views/call-verdicts.ts";
import { leaseLeftMs } from "../model/views/lease.ts";
import type { CallAction } from "../model/worlds/actions.ts";
import type { LabNode, LabWorld } from "../model/worlds/world.ts";
import { nodeLabel } from "../node-label.ts";
import { logsOf } from "../subjects/logs.ts";
import { sidesOf } from "../subjects/sides.ts";
import {
  type Lesson,
  type Move,
  halfway,
  node,
  nodesNamed,
  optionsWith,
  pauseAfter,
  quoted,
  round,
  wait,
  watch,
} from "./lesson.ts";

const five = optionsWith({ nodes: nodesNamed(5) });

function call(at: string, store: CallAction["store"], how: CallAction["how"], key: string, value = ""): Move {
  return { do: "call", node: at, store, how, key, value };
}

function lastAt(world: LabWorld, name: string, key: string): JudgedCall | undefined {
  return callsIn(world.trace, key).findLast(({ act }) => act.node === name);
}

const roleOf = (world: LabWorld, { id }: LabNode) => world.viewOf(id)?.tables?.role;

/** The table's ticket has its own key, so that the bucket's copies and hints are not drawn in the table's rounds. */
const TICKETS = { bucket: "tickets/medea", table: "tickets/antigone" };
const BUYER_AT = { Ada: "d", Bob: "e" };
type Buyer = keyof typeof BUYER_AT;
type Store = CallAction["store"];

const buy = (buyer: Buyer, store: Store): Move =>
  call(BUYER_AT[buyer], store, "write-if-absent", TICKETS[store], buyer);
const outcomeFor = (buyer: Buyer, store: Store, world: LabWorld) =>
  lastAt(world, BUYER_AT[buyer], TICKETS[store])?.answer?.outcome;

const OUTCOMES = {
  written: "was sold the ticket",
  taken: "was told that the ticket is sold",
  refused: "was refused",
};

function told(buyer: Buyer, store: Store, world: LabWorld): string {
  const outcome = outcomeFor(buyer, store, world);
  return `${buyer} ${outcome === undefined || outcome === "read" ? "got no answer" : OUTCOMES[outcome]}.`;
}

const buyers = (store: Store) => (world: LabWorld) => {
  const [adaHas, bobHas] = (["Ada", "Bob"] as const).map((buyer) => outcomeFor(buyer, store, world) === "written");
  const answer = adaHas ? (bobHas ? "both" : "ada") : bobHas ? "bob" : "nobody";
  return { answer, seen: `${told("Ada", store, world)} ${told("Bob", store, world)}` } as const;
};
const BUYERS = { ada: "Only Ada", bob: "Only Bob", both: "Both", nobody: "Nobody" };

const lastTicket: Lesson = {
  id: "last-ticket",
  title: "The CAP theorem: the last ticket",
  idea:
    "So far, all data was in buckets, which are eventually consistent. Tabring also has tables, whose voters reach " +
    "consensus on each write by a majority. Ada and Bob both want the last ticket for a play.",
  takeaway:
    "The CAP theorem: in a network partition, no store is both linearizable and available (every " +
    "running node serves every request). A bucket serves both sides, and can sell one ticket twice. A table refuses " +
    "the side without a majority of its voters.",
  // A, B and C are servers, which keep their votes when they are cut off. A tab would be replaced within seconds.
  options: optionsWith({
    nodes: nodesNamed(5).map((each, i) => (i < 3 ? { ...each, capacity: 0, zone: "seed" } : each)),
    parameters: { n: 2, r: 1, w: 1 },
  }),
  before: [
    call("a", "table", "read", "tickets/macbeth"),
    wait(10_000),
    { do: "cut", side: ["c", "e"], other: ["a", "b", "d"] },
    wait(10_000),
  ],
  key: TICKETS.table,
  panel: "tables",
  without: "owners",
  subject: sidesOf(
    [
      { names: ["a", "b", "d"], buyer: "Ada", at: BUYER_AT.Ada },
      { names: ["c", "e"], buyer: "Bob", at: BUYER_AT.Bob },
    ],
    TICKETS,
  ),
  rounds: [
    round({
      key: TICKETS.bucket,
      question:
        "The network is partitioned, and the last ticket is in an eventually consistent bucket. Ada tries to buy it " +
        "at D, and then Bob at E. Who gets it?",
      choices: BUYERS,
      action: "Each buyer checks that the ticket is unsold, and then writes their name.",
      moves: [
        buy("Ada", "bucket"),
        pauseAfter(1_000, "Ada’s name is stored on her side of the partition. Now Bob tries."),
        buy("Bob", "bucket"),
        wait(2_000),
      ],
      observe: buyers("bucket"),
      why:
        "A bucket is available on both sides, so both found the ticket unsold. Eventual consistency keeps both " +
        "names as siblings, but no merge can put two people in one seat.",
    }),
    round({
      question:
        "Another last ticket is in a table, whose voters A, B and C decide by consensus. Bob tries first at E, and " +
        "then Ada at D. Who gets it?",
      choices: BUYERS,
      action: "Each buyer asks the table to write their name, unless the ticket is sold.",
      moves: [
        buy("Bob", "table"),
        pauseAfter(9_000, "E reached only one of the three voters, so Bob was refused. Now Ada tries."),
        buy("Ada", "table"),
        wait(2_000),
      ],
      observe: buyers("table"),
      why:
        "Bob’s side has one of the three voters, and Ada’s has two. At most one side can have a majority. " +
        "The price is availability: Bob was refused while the ticket was still unsold.",
    }),
    round({
      question: "The network heals, and Bob asks the table again. What is he told?",
      choices: { written: "The ticket is his", taken: "The ticket is already sold", refused: "He is refused again" },
      action: "We heal the network, and Bob tries again.",
      moves: [
        { do: "heal" },
        pauseAfter(10_000, "The network has healed, so E can reach the leader again."),
        buy("Bob", "table"),
        wait(2_000),
      ],
      observe: (world) => {
        const outcome = outcomeFor("Bob", "table", world);
        const answer = outcome === "written" || outcome === "taken" ? outcome : "refused";
        return { answer, seen: told("Bob", "table", world) };
      },
      why:
        "The table is linearizable: it acts like a single copy, on which each request takes effect at one instant " +
        "between its start and its reply. Once anybody has seen the sale, every later request sees it.",
    }),
  ],
  discuss: "Why can the two sides never both have a majority?",
  simplified:
    "The leader is on the majority’s side here. Otherwise, that side would first have to elect a new one. The " +
    "bucket is stored on D and E, with R = W = 1. With larger quorums, it too would refuse a side with too few nodes.",
  section: "2 and theorem 1 of Gilbert and Lynch’s proof of the CAP theorem (2002)",
  file: "src/core/tables/group.ts",
};

const PRICE = "prices/hamlet";
/** When a read makes the idle leader renew its lease. */
const RENEWED_AT = 10_000;
const [SLEEPER, WRITER] = ["a", "b"];
const othersAre = (role: string) => (world: LabWorld) =>
  world.nodes.some((each) => each.name !== SLEEPER && roleOf(world, each) === role);

function sleepersRead(world: LabWorld) {
  const read = lastAt(world, SLEEPER, PRICE);
  const answer = read?.verdict === "old" ? "old" : read?.verdict === "answers" ? "fresh" : "refuses";
  const values = read?.answer?.values.filter((value) => value !== undefined) ?? [];
  return { answer, seen: answer === "refuses" ? "A refused the read." : `A returned ${quoted(values)}.` } as const;
}
const READS = { old: "€10, the old price", fresh: "€20, the new price", refuses: "An error" };

const sleepingLeader: Lesson = {
  id: "sleeping-leader",
  title: "Raft and leases: the leader fell asleep",
  idea:
    "In Raft, the voters elect at most one leader for each numbered term. Once a majority has an entry of the " +
    "leader’s term, it and all before it are committed. Tabring adds a two-second lease, to answer reads alone.",
  takeaway:
    "Leaders of different terms can coexist, but at most one holds the lease, if clock drift is bounded. A " +
    "linearizable read is refused rather than stale; an eventually consistent read is answered, but may be stale.",
  options: five,
  before: [
    call(SLEEPER, "table", "write", PRICE, "€10"),
    wait(RENEWED_AT),
    call(SLEEPER, "table", "read", PRICE),
    wait(500),
  ],
  key: PRICE,
  panel: "tables",
  without: "owners",
  subject: logsOf(["a", "b", "c"], RENEWED_AT),
  rounds: [
    round({
      question:
        "The leader, A, falls asleep and is cut off. A client at B then raises a price from €10 to €20. When is " +
        "that write confirmed?",
      choices: { once: "At once", seconds: "After a few seconds", never: "Only when A wakes up" },
      action: "A freezes and is cut off. A client writes €20 at B.",
      moves: [
        { do: "freeze", node: SLEEPER, forMs: 3_600_000 },
        { do: "cut", side: [SLEEPER], other: ["a", "b", "c", "d", "e"].filter((name) => name !== SLEEPER) },
        call(WRITER, "table", "write", PRICE, "€20"),
        watch(
          3_500,
          {
            when: halfway(({ topic }) => topic === "vote"),
            says: "The voters have lost contact with A, so one of them asks for votes. A’s lease is still running.",
          },
          {
            when: (world) => leaseLeftMs(node(world, SLEEPER), world) === 0,
            says: "A’s lease has expired, although A cannot know that yet.",
          },
          {
            when: othersAre("leading"),
            says: "A new term has begun, with a new leader. A has heard nothing about it.",
          },
        ),
      ],
      observe: (world) => {
        const write = lastAt(world, WRITER, PRICE);
        if (write?.answer?.outcome !== "written") return { answer: "never", seen: "The write was not confirmed." };
        const { tookMs = 0, answer } = write;
        const leader = world.nodes.find(({ id }) => id === answer.report?.by)?.name ?? "?";
        const seen = `The new leader, ${nodeLabel(leader)}, confirmed it after ${(tookMs / 1_000).toFixed(1)} seconds.`;
        return { answer: tookMs < 1_000 ? "once" : "seconds", seen };
      },
      why:
        "B and C are a majority, so they can elect a leader. The winner waits for A’s lease to expire, with a " +
        "margin for clock drift. The leases cannot overlap unless one clock runs 1.5 times as fast as another.",
    }),
    round({
      question: "A wakes up, cut off, and still believes that it leads. What does a linearizable read at A return?",
      choices: READS,
      action: "A wakes up, and the read arrives at once.",
      moves: [
        call(SLEEPER, "table", "read", PRICE),
        { do: "thaw", node: SLEEPER },
        pauseAfter(100, "A finds that its lease has expired, and that it cannot reach another voter."),
        wait(8_900),
      ],
      observe: sleepersRead,
      why:
        "The lease expires by A’s own clock, which may show the wrong time but must run at about the right speed. " +
        "Without a lease, A needs a majority to confirm a read, and it cannot reach one.",
    }),
    round({
      question: "The client at A asks again, and now accepts an eventually consistent read. What does it get?",
      choices: READS,
      action: "The client reads again at A, and accepts any copy.",
      moves: [call(SLEEPER, "table", "read-any", PRICE), wait(9_000)],
      observe: sleepersRead,
      why:
        "An eventually consistent read needs no majority, so it works in a partition. But A’s log lacks the entries " +
        "of the new term, so the price is stale.",
    }),
  ],
  discuss: "Why must the new leader wait? What could a read return if A’s clock had stopped while it slept?",
  simplified:
    "Entries without a price are Raft’s own; one makes D, which is not drawn, a voter in A’s place. Dashed " +
    "entries are not committed. An idle leader lets its lease expire. In a sleeping laptop one clock may stop, so a " +
    "node watches two. Only the lease depends on clocks; the log is safe without them. An entry of an earlier term " +
    "can be overwritten even when a majority has it (the paper’s figure 8). DynamoDB uses such leases with " +
    "Multi-Paxos, another consensus algorithm.",
  section: "5 of the Raft paper (2014), and section 8 for reads and leases",
  file: "src/core/tables/group.ts",
};

export const lessons = [lastTicket, sleepingLeader];
