/** Lessons about tables: what a leader and a majority give, and what they cost. */

import { type JudgedCall, callsIn } from "../../../src/lab/views/call-verdicts.ts";
import type { CallAction } from "../../../src/lab/worlds/actions.ts";
import type { LabNode, LabWorld } from "../../../src/lab/worlds/world.ts";
import { answerWords } from "../tables/call-words.ts";
import { type Lesson, type Move, halfway, nodesNamed, optionsWith, pauseAfter, round, wait, watch } from "./lesson.ts";

const five = optionsWith({ nodes: nodesNamed(5) });

function call(at: string, store: CallAction["store"], how: CallAction["how"], key: string, value = ""): Move {
  return { do: "call", node: at, store, how, key, value };
}

function lastAt(world: LabWorld, name: string, key: string): JudgedCall | undefined {
  return callsIn(world.trace, key).findLast(({ act }) => act.node === name);
}

function told(judged: JudgedCall | undefined): string {
  return judged?.answer === undefined ? "No answer." : answerWords(judged.act, judged.answer);
}

/** Labels a node with the table's last answer there. The ring itself shows only the copies of the bucket. */
const tableAnswerAt =
  (key: string) =>
  ({ name }: LabNode, world: LabWorld): string | undefined => {
    const { act, answer } = lastAt(world, name, key) ?? {};
    if (act?.store !== "table" || answer === undefined) return undefined;
    if (answer.outcome === "refused") return "refused";
    return `table: ${answer.outcome === "written" ? act.value : (answer.values[0] ?? "empty")}`;
  };

const roleOf = (world: LabWorld, { id }: LabNode) => world.viewOf(id)?.tables?.role;

const TICKET = "tickets/medea";
const [ADA_AT, BOB_AT] = ["b", "c"];
const buy = (at: string, store: CallAction["store"], name: string): Move =>
  call(at, store, "write-if-absent", TICKET, name);

function buyers(world: LabWorld) {
  const [ada, bob] = [lastAt(world, ADA_AT, TICKET), lastAt(world, BOB_AT, TICKET)];
  const [adaHas, bobHas] = [ada, bob].map((each) => each?.answer?.outcome === "written");
  const answer = adaHas ? (bobHas ? "both" : "ada") : bobHas ? "bob" : "nobody";
  return { answer, seen: `To Ada: ${told(ada)} To Bob: ${told(bob)}` } as const;
}
const BUYERS = { ada: "Only Ada", bob: "Only Bob", both: "Both", nobody: "Nobody" };

const lastTicket: Lesson = {
  id: "last-ticket",
  title: "The last ticket",
  idea:
    "Two carts can be merged, but two buyers of one ticket cannot. So far all data was in buckets. In a table, " +
    "a few nodes have a vote, and a write needs more than half of the votes.",
  options: five,
  before: [
    call("a", "table", "read", "tickets/macbeth"),
    wait(10_000),
    { do: "cut", side: ["c", "e"], other: ["a", "b", "d"] },
    wait(10_000),
  ],
  key: TICKET,
  panel: "tables",
  without: "owners",
  note: tableAnswerAt(TICKET),
  rounds: [
    round({
      question:
        `The network is cut. Ada buys the ticket at ${ADA_AT}, then Bob at ${BOB_AT}. ` + "Who gets it from a bucket?",
      choices: BUYERS,
      action: "Each reads whether the ticket is free, and if so writes a name.",
      moves: [
        buy(ADA_AT, "bucket", "Ada"),
        pauseAfter(1_000, "Ada’s name is written on her side of the cut. Now Bob asks."),
        buy(BOB_AT, "bucket", "Bob"),
        wait(2_000),
      ],
      observe: buyers,
      why:
        "A bucket answers on both sides, so Bob’s side found the ticket free. Both names are kept as versions, but " +
        "no merge can seat two people on one chair.",
    }),
    round({
      question:
        "Now the ticket is in a table. The cut left two of its three votes with Ada. Bob asks first. Who gets it?",
      choices: BUYERS,
      action: "Each asks the table to write a name, if there is none yet.",
      moves: [
        buy(BOB_AT, "table", "Bob"),
        pauseAfter(9_000, "Bob’s side has one vote, and could not reach a second. Now Ada asks."),
        buy(ADA_AT, "table", "Ada"),
        wait(2_000),
      ],
      observe: buyers,
      why:
        "Only one side of a cut can have more than half of the votes, so only one can sell. (It has even given " +
        "c’s vote to d.) The price: Bob was refused while the ticket was still free.",
    }),
    round({
      question: "The network heals, and Bob asks the table again. What does he hear?",
      choices: { written: "The ticket is his, too", taken: "Ada has it", refused: "He is refused again" },
      action: "We heal the cut, and Bob tries again.",
      moves: [
        { do: "heal" },
        pauseAfter(10_000, "The network is whole. The bucket now has both names side by side."),
        buy(BOB_AT, "table", "Bob"),
        wait(2_000),
      ],
      observe: (world) => {
        const bob = lastAt(world, BOB_AT, TICKET);
        const outcome = bob?.answer?.outcome;
        return { answer: outcome === "written" || outcome === "taken" ? outcome : "refused", seen: told(bob) };
      },
      why:
        "A table has one history, the log of its leader, so there is nothing to merge. Use buckets for what can be " +
        "merged, and tables for what must happen only once.",
    }),
  ],
  discuss: "Why can the two sides never both have a majority?",
  simplified:
    "Here the side with most votes also has the leader; otherwise it would first elect one. Bob’s node still " +
    "counts on its vote, because it has not heard that the other side gave it away.",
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
  return { answer, seen: told(read) } as const;
}
const READS = { old: "€10, the old price", fresh: "€20, the new price", refuses: "It refuses" };

const sleepingLeader: Lesson = {
  id: "sleeping-leader",
  title: "The leader fell asleep",
  idea:
    "One node leads a table. For two seconds after most votes have confirmed it, it may answer reads alone: this is " +
    "its lease.",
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
  note: tableAnswerAt(PRICE),
  rounds: [
    round({
      question:
        `The leader, ${SLEEPER}, is a laptop whose lid is closed. Somebody raises a price at ${WRITER}. ` +
        "When is it written?",
      choices: { once: "At once", seconds: "After some seconds", never: "Only when the leader wakes" },
      action: `${SLEEPER} is frozen and loses its network. We write €20 at ${WRITER}.`,
      moves: [
        { do: "freeze", node: SLEEPER, forMs: 3_600_000 },
        { do: "cut", side: [SLEEPER], other: ["a", "b", "c", "d", "e"].filter((name) => name !== SLEEPER) },
        call(WRITER, "table", "write", PRICE, "€20"),
        watch(
          9_000,
          { when: halfway(({ topic }) => topic === "vote"), says: "The leader is silent, so a seat asks for votes." },
          { when: othersAre("leading"), says: "There is a new leader. The old one has heard nothing of it." },
        ),
      ],
      observe: (world) => {
        const write = lastAt(world, WRITER, PRICE);
        if (write?.answer?.outcome !== "written") return { answer: "never", seen: told(write) };
        const { tookMs = 0, answer } = write;
        const leader = world.nodes.find(({ id }) => id === answer.report?.by)?.name ?? "?";
        const seen = `It was written after ${(tookMs / 1_000).toFixed(1)} s, by the new leader, ${leader}.`;
        return { answer: tookMs < 1_000 ? "once" : "seconds", seen };
      },
      why:
        "The other two votes are enough to elect a new leader. But first they must notice the silence, and the new " +
        "leader answers only when the old lease is surely over.",
    }),
    round({
      question:
        `${SLEEPER} wakes up without a network, and still believes that it leads. ` +
        "Somebody reads the price there. What is the answer?",
      choices: READS,
      action: `${SLEEPER} runs again, and is asked at once.`,
      moves: [
        call(SLEEPER, "table", "read", PRICE),
        { do: "thaw", node: SLEEPER },
        pauseAfter(100, `${SLEEPER} finds that its lease is over, and that it reaches no other vote.`),
        wait(8_900),
      ],
      observe: sleepersRead,
      why:
        "A lease ends by the clock, so nobody has to tell the old leader. Without it, a read needs most votes. The " +
        "table refuses rather than answer with something old.",
    }),
    round({
      question: `The reader at ${SLEEPER} asks again, and now accepts any copy (an eventual read). The answer?`,
      choices: READS,
      action: `We read any copy at ${SLEEPER}.`,
      moves: [call(SLEEPER, "table", "read-any", PRICE), wait(9_000)],
      observe: sleepersRead,
      why:
        "An eventual read needs no votes, so it works during a cut, like a bucket. It may be old, like a bucket’s. " +
        "Each read chooses which of the two it gives up.",
    }),
  ],
  discuss: "Why must the new leader wait? What would a longer lease change?",
  simplified:
    "Here the clock goes on while the node is frozen. In a sleeping laptop one clock may stand still, so a node uses " +
    "two, and the lease ends by the one that went farther.",
  section: "3 Architecture, of the DynamoDB paper (2022)",
  file: "src/core/tables/group.ts",
};

export const lessons = [lastTicket, sleepingLeader];
