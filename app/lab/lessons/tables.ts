/** Lessons about tables: what a leader and a majority give, and what they cost. */

import { type JudgedCall, callsIn } from "../../../src/lab/views/call-verdicts.ts";
import type { CallAction } from "../../../src/lab/worlds/actions.ts";
import type { LabNode, LabWorld } from "../../../src/lab/worlds/world.ts";
import { nodeLabel } from "../node-label.ts";
import { logsFigure } from "./figure.ts";
import { leaseLeftMs, leaseWords } from "../../../src/lab/views/lease.ts";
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
const BUYER_AT = { Ada: "b", Bob: "d" };
type Buyer = keyof typeof BUYER_AT;
type Store = CallAction["store"];

const buy = (buyer: Buyer, store: Store): Move =>
  call(BUYER_AT[buyer], store, "write-if-absent", TICKETS[store], buyer);
const outcomeFor = (buyer: Buyer, store: Store, world: LabWorld) =>
  lastAt(world, BUYER_AT[buyer], TICKETS[store])?.answer?.outcome;

const OUTCOMES = {
  written: { note: "bought", sentence: "was sold the ticket" },
  taken: { note: "too late", sentence: "was told that the ticket is sold" },
  refused: { note: "refused", sentence: "was refused" },
};

function told(buyer: Buyer, store: Store, world: LabWorld): string {
  const outcome = outcomeFor(buyer, store, world);
  return `${buyer} ${outcome === undefined || outcome === "read" ? "got no answer" : OUTCOMES[outcome].sentence}.`;
}

/** Labels a node with the buyer who uses it, and with the last answer that the buyer got. */
const buyerNote =
  (store: Store) =>
  ({ name }: LabNode, world: LabWorld): string | undefined => {
    const buyer = (["Ada", "Bob"] as const).find((each) => BUYER_AT[each] === name);
    if (buyer === undefined) return undefined;
    const outcome = outcomeFor(buyer, store, world);
    return outcome === undefined || outcome === "read" ? `${buyer} is here` : `${buyer}: ${OUTCOMES[outcome].note}`;
  };

const buyers = (store: Store) => (world: LabWorld) => {
  const [adaHas, bobHas] = (["Ada", "Bob"] as const).map((buyer) => outcomeFor(buyer, store, world) === "written");
  const answer = adaHas ? (bobHas ? "both" : "ada") : bobHas ? "bob" : "nobody";
  return { answer, seen: `${told("Ada", store, world)} ${told("Bob", store, world)}` } as const;
};
const BUYERS = { ada: "Only Ada", bob: "Only Bob", both: "Both", nobody: "Nobody" };

const lastTicket: Lesson = {
  id: "last-ticket",
  title: "The last ticket",
  idea:
    "So far, all data was in buckets. Tabring also has tables, in which a few nodes are voters and a write needs a " +
    "majority of them. Ada and Bob both want the last ticket for a play.",
  takeaway:
    "A bucket stays available on both sides of a cut, and can sell one ticket twice. A table sells it once, but " +
    "refuses requests on the side without a majority.",
  options: five,
  before: [
    call("a", "table", "read", "tickets/macbeth"),
    wait(10_000),
    // No voter is cut off, because the leader would replace it at once, and the voters would change under the question.
    { do: "cut", side: ["d", "e"], other: ["a", "b", "c"] },
    wait(10_000),
  ],
  key: TICKETS.table,
  panel: "tables",
  without: "owners",
  note: buyerNote("table"),
  rounds: [
    round({
      key: TICKETS.bucket,
      note: buyerNote("bucket"),
      question:
        "The network is cut, and the ticket is in a bucket. Ada tries to buy it at B, and then Bob at D. " +
        "Who gets it?",
      choices: BUYERS,
      action: "Each buyer checks that the ticket is unsold, and then writes their name.",
      moves: [
        buy("Ada", "bucket"),
        pauseAfter(1_000, "Ada’s name is stored on her side of the cut. Now Bob tries."),
        buy("Bob", "bucket"),
        wait(2_000),
      ],
      observe: buyers("bucket"),
      why:
        "A bucket accepts requests on both sides, so both found the ticket unsold. The two names are kept as " +
        "siblings, but no merge can put two people in one seat.",
    }),
    round({
      question:
        "Another last ticket is in a table, whose voters are A, B and C. Bob tries first at D, and then Ada at B. " +
        "Who gets it?",
      choices: BUYERS,
      action: "Each buyer asks the table to write their name, unless the ticket is sold.",
      moves: [
        buy("Bob", "table"),
        pauseAfter(9_000, "D could not reach a majority of the voters, so Bob was refused. Now Ada tries."),
        buy("Ada", "table"),
        wait(2_000),
      ],
      observe: buyers("table"),
      why:
        "Wherever the network is cut, at most one side has a majority of the voters, so at most one side can sell. " +
        "The price is that Bob was refused while the ticket was still unsold.",
    }),
    round({
      question: "The network heals, and Bob asks the table again. What is he told?",
      choices: { written: "The ticket is his", taken: "The ticket is already sold", refused: "He is refused again" },
      action: "We heal the network, and Bob tries again.",
      moves: [
        { do: "heal" },
        pauseAfter(10_000, "The network has healed, so D can reach the leader again."),
        buy("Bob", "table"),
        wait(2_000),
      ],
      observe: (world) => {
        const outcome = outcomeFor("Bob", "table", world);
        const answer = outcome === "written" || outcome === "taken" ? outcome : "refused";
        return { answer, seen: told("Bob", "table", world) };
      },
      why:
        "A table has a single history, its leader’s log, so there is nothing to merge. Use buckets for data that " +
        "can be merged, and tables for what must happen only once.",
    }),
  ],
  discuss: "Why can the two sides never both have a majority?",
  simplified: "The leader is on the majority’s side here. Otherwise, that side would first have to elect a new one.",
  section: "3 Architecture, of the DynamoDB paper (2022)",
  file: "src/core/tables/group.ts",
};

const PRICE = "prices/hamlet";
const [SLEEPER, WRITER] = ["a", "b"];
const othersAre = (role: string) => (world: LabWorld) =>
  world.nodes.some((each) => each.name !== SLEEPER && roleOf(world, each) === role);

function sleepersRead(world: LabWorld) {
  const read = lastAt(world, SLEEPER, PRICE);
  const answer = read?.verdict === "old" ? "old" : read?.verdict === "answers" ? "fresh" : "refuses";
  const values = read?.answer?.values.filter((value) => value !== undefined) ?? [];
  return { answer, seen: answer === "refuses" ? "A refused the read." : `A returned ${quoted(values)}.` } as const;
}
const voterLogs = (world: LabWorld) => logsFigure(world, ["a", "b", "c"]);
const READS = { old: "€10, the old price", fresh: "€20, the new price", refuses: "An error" };

const sleepingLeader: Lesson = {
  id: "sleeping-leader",
  title: "The leader fell asleep",
  idea:
    "A table’s voters elect a leader for a numbered term. Each time a majority confirms the leader, it gets a " +
    "two-second lease, during which it may answer reads alone.",
  takeaway:
    "Two nodes can both believe that they lead, but at most one holds the lease. A strong read is refused rather " +
    "than stale; an eventual read is answered, but may be stale.",
  options: five,
  before: [
    call(SLEEPER, "table", "write", PRICE, "€10"),
    wait(10_000),
    call(SLEEPER, "table", "read", PRICE),
    wait(500),
  ],
  key: PRICE,
  panel: "tables",
  without: "owners",
  note: leaseWords,
  rounds: [
    round({
      question:
        "The leader, A, is a laptop whose lid is about to close. A client at B then raises a price from €10 to €20. " +
        "When is that write confirmed?",
      choices: { once: "At once", seconds: "After a few seconds", never: "Only when A wakes up" },
      figure: voterLogs,
      action: "A freezes and loses its network. A client writes €20 at B.",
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
        "B and C are a majority, so they can elect a leader. But the winner must wait until " +
        "A’s lease has certainly expired, or A might still answer reads. B then makes D a voter in A’s place.",
    }),
    round({
      question:
        "A wakes up without a network, and still believes that it is the leader. A client reads the price there. " +
        "What does it get?",
      choices: READS,
      figure: voterLogs,
      action: "A wakes up, and the read arrives at once.",
      moves: [
        call(SLEEPER, "table", "read", PRICE),
        { do: "thaw", node: SLEEPER },
        pauseAfter(100, "A finds that its lease has expired, and that it cannot reach another voter."),
        wait(8_900),
      ],
      observe: sleepersRead,
      why:
        "A lease expires by the clock, so nobody has to tell the old leader. Without a lease, A needs a majority to " +
        "confirm a read, and it cannot reach one.",
    }),
    round({
      question: "The client at A asks again, and this time accepts any copy (an eventual read). What does it get?",
      choices: READS,
      figure: voterLogs,
      action: "The client makes an eventual read at A.",
      moves: [call(SLEEPER, "table", "read-any", PRICE), wait(9_000)],
      observe: sleepersRead,
      why:
        "An eventual read needs no majority, so it works during a cut. But A’s log lacks the entries of the new " +
        "term, so the price is stale.",
    }),
  ],
  discuss: "Why must the new leader wait? What would a longer lease change?",
  simplified:
    "An idle leader lets its lease expire, and renews it with the next request. The clock keeps running here while " +
    "A is frozen. In a sleeping laptop one clock may stop, so a node watches two.",
  section: "3 Architecture, of the DynamoDB paper (2022)",
  file: "src/core/tables/group.ts",
};

export const lessons = [lastTicket, sleepingLeader];
