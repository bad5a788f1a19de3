/** Lessons about versions: vector clocks, dots, merging carts, wrong clocks. */

import type { LabWorld } from "../../../src/lab/worlds/world.ts";
import { NO_QUANTITIES, type Quantities } from "../../../src/reconcile/quantities.ts";
import { shortValue } from "../bench/node-tags.ts";
import { PHONE_HAS, rolesAmong, storyBegins, storyGoesOn } from "../carts/cart-story.ts";
import { observedOf, plainCart, quantitiesWords, unionOf } from "../carts/cart-text.ts";
import { latestOf, writesOf } from "../carts/shoppers.ts";
import {
  type Figure,
  type Lesson,
  lastFound,
  nodesNamed,
  optionsWith,
  round,
  wait,
  pauseAfter,
  byRead,
  get,
  put,
} from "./lesson.ts";

const KEY = "carts/ada";
const SESSION = "sessions/ada";
const five = optionsWith({ nodes: nodesNamed(5) });

const clocks: Lesson = {
  id: "vector-clocks",
  title: "Who had seen what",
  idea:
    "Each version records which versions its writer had seen. This tells which ones it replaces, and which ones stay " +
    "beside it (figure 3).",
  options: five,
  before: [put("a", KEY, "D1", "none"), wait(500), get("a", KEY), wait(500), put("a", KEY, "D2", "seen"), wait(500)],
  key: KEY,
  panel: "versions",
  rounds: [
    round({
      question:
        "Two people read D2. One writes D3 at c, the other D4 at d, and neither sees what the other writes. What " +
        "does the next read find?",
      choices: { last: "The one that was written last", both: "Both, D3 and D4", d2: "D2: neither was accepted" },
      action: "Both read, both write, then somebody reads.",
      moves: [
        get("c", KEY),
        get("d", KEY),
        wait(500),
        put("c", KEY, "D3", "seen"),
        put("d", KEY, "D4", "seen"),
        pauseAfter(15, "The copies differ: c has D3 and d has D4. Each sends its version to the others."),
        wait(985),
        get("a", KEY),
        wait(500),
      ],
      observe: byRead(KEY, (found) => (found.length > 1 ? "both" : found[0] === "D2" ? "d2" : "last")),
      why:
        "Neither writer had seen the other’s version, so neither replaces the other. The store keeps both and " +
        "returns both, because only the shop knows how to merge them.",
    }),
    round({
      question: "The reader, who has seen both, writes D5. What is there now?",
      choices: { three: "D3, D4 and D5", one: "D5 alone", two: "D5 and one of the others" },
      action: "The same reader writes, and reads again.",
      moves: [
        put("a", KEY, "D5", "seen"),
        pauseAfter(15, "a has merged the two into D5. The other copies still have both."),
        wait(985),
        get("b", KEY),
        wait(500),
      ],
      observe: byRead(KEY, (found) => (["one", "two", "three"] as const)[found.length - 1] ?? "one"),
      why:
        "A read also returns a context: a note of what it saw. The next write hands it back, and replaces exactly " +
        "those versions. Here the context covers both.",
    }),
  ],
  discuss: "Why does the store keep both versions, not the later one? Can two writes an hour apart be concurrent?",
  simplified:
    "The clocks name nodes and their starts, not the people who write. A writer who loses the context writes " +
    "blindly, and the new version stays beside the old ones, as a sibling.",
  section: "4.4 Data versioning, figure 3",
  file: "src/core/replica/dvvset.ts",
};

const dots: Lesson = {
  id: "dots",
  title: "Two blind writes at one node",
  idea:
    "A blind write comes from somebody who has read nothing. One counter for each node cannot tell two of them " +
    "apart: each version needs its own number, a dot.",
  options: five,
  before: [],
  key: KEY,
  panel: "versions",
  rounds: [
    round({
      question: "Two people who have read nothing write at the same node, one after the other. What is kept?",
      choices: { second: "The second: its counter is higher, so it replaces the first", both: "Both" },
      action: "Two blind writes at c, then a read.",
      moves: [
        put("c", KEY, "of Ada", "none"),
        pauseAfter(500, "Ada’s write has three copies. Now Ben writes, without reading it."),
        put("c", KEY, "of Ben", "none"),
        wait(500),
        get("a", KEY),
        wait(500),
      ],
      observe: byRead(KEY, (found) => (found.length === 2 ? "both" : "second")),
      why:
        "With the paper’s clocks, Ben’s version [c:2] would replace Ada’s [c:1]. A confirmed write would be lost, " +
        "though nobody had seen it. A dot says which write a version is, and the clock says what its writer had " +
        "seen. Ben had seen nothing.",
    }),
  ],
  discuss: "Why not give every client its own counter in the vector clock?",
  simplified:
    "The paper does not say this. Riak, a database modelled on Dynamo, lost writes this way and then came to " +
    "dotted version vectors.",
  section: "4.4 Data versioning; and where it is wrong",
  file: "src/core/replica/dvvset.ts",
};

const FIVE = five.nodes.map(({ name }) => name);

/** Describes the carts that the last read found. */
function cartsFound(world: LabWorld): string {
  const carts = lastFound(world, KEY).map(itemsOf);
  return carts.map((items) => `“${quantitiesWords(items)}”`).join(" and ");
}

const itemsOf = (text: string): Quantities => plainCart(text)?.items ?? NO_QUANTITIES;

/** The carts that the last read found, each compared with the other, and a merge compared with Ada's wish. */
function cartsFigure(world: LabWorld, merged?: Quantities): Figure {
  const found = lastFound(world, KEY);
  const others = found.map(itemsOf);
  const carts = found.map((text) => ({
    label: `The ${plainCart(text)?.by ?? "other"}’s cart`,
    items: itemsOf(text),
    others,
  }));
  if (merged !== undefined)
    carts.push({ label: "Merged, compared with what Ada wanted", items: merged, others: [observedOf(found)] });
  return { of: "carts", carts };
}

const cart: Lesson = {
  id: "cart",
  title: "One cart, two devices",
  idea:
    "The store keeps both carts, and the shop must merge them. How it merges decides what is lost " +
    "and what comes back.",
  options: five,
  before: storyBegins(FIVE, KEY),
  key: KEY,
  panel: "carts",
  note: ({ name }) => (["phone", "laptop"] as const).find((device) => rolesAmong(FIVE)?.[device] === name),
  valueWords: (text) => (plainCart(text) === undefined ? shortValue(text) : quantitiesWords(itemsOf(text))),
  rounds: [
    round({
      question:
        "The cart has Dune and Emma, and the network is cut. Ada’s laptop, on one side, adds Ulysses. Then her " +
        "phone, on the other, takes Emma out. The network heals. Which carts are there?",
      choices: {
        phone: "The phone’s: Dune",
        laptop: "The laptop’s: Dune, Emma, Ulysses",
        both: "Both",
      },
      action: "Both write, the network heals, and the cart is read.",
      moves: storyGoesOn(FIVE, KEY, pauseAfter),
      observe: (world) => {
        const found = lastFound(world, KEY);
        const answer = found.length > 1 ? "both" : found[0] === PHONE_HAS ? "phone" : "laptop";
        return { answer, seen: `The read found ${cartsFound(world)}.`, figure: cartsFigure(world) };
      },
      why: "Both sides accepted writes, because a shop does not want to refuse one. Neither was lost.",
    }),
    round({
      question: "A first way to merge them: the last write wins. What is lost?",
      choices: { nothing: "Nothing", ulysses: "Ulysses, which the laptop added", emma: "Only Emma, as Ada wanted" },
      action: "We take the cart that was written last, by the clocks of the nodes.",
      moves: [],
      observe: (world) => {
        const latest = latestOf(lastFound(world, KEY), writesOf(world.trace, KEY)) ?? "";
        const items = itemsOf(latest);
        const answer = items.has("ulysses") ? "nothing" : items.has("emma") ? "emma" : "ulysses";
        return { answer, seen: `The last write has ${quantitiesWords(items)}.`, figure: cartsFigure(world, items) };
      },
      why:
        "The phone wrote last, and had never seen Ulysses. A book that somebody put into the cart is " +
        "gone, and nobody is told.",
    }),
    round({
      question: "The paper’s shop takes all books of all versions. Is Emma, which Ada took out, in the cart?",
      choices: { yes: "Yes: it is back", no: "No" },
      action: "We take the union: every book of both carts.",
      moves: [],
      observe: (world) => {
        const union = unionOf(lastFound(world, KEY));
        return {
          answer: union.has("emma") ? "yes" : "no",
          seen: `The union is ${quantitiesWords(union)}.`,
          figure: cartsFigure(world, union),
        };
      },
      why:
        "If only one version has a book, it was either added there or removed from the other. A union cannot tell " +
        "which, and keeps the book.",
    }),
    round({
      question:
        "A third way: each copy has a tag of its own, and a cart remembers which tags it has ever seen. What is in " +
        "the merged cart now?",
      choices: {
        wanted: "Dune and Ulysses, as Ada wanted",
        back: "Emma is back here, too",
        lost: "Ulysses is lost here, too",
      },
      action:
        "We merge the tags of both carts. The Carts panel shows every way, including Yjs, a library " +
        "for shared documents.",
      moves: [],
      observe: (world) => {
        const items = observedOf(lastFound(world, KEY));
        const answer = items.has("emma") ? "back" : items.has("ulysses") ? "wanted" : "lost";
        return { answer, seen: `The merge has ${quantitiesWords(items)}.`, figure: cartsFigure(world, items) };
      },
      why:
        "The phone’s cart has seen Emma’s tag but no longer has it, so Emma was removed. It has never seen the tag " +
        "of Ulysses, so Ulysses was added. The store merges versions by the same rule. Yjs has the same result here, " +
        "but it keeps the number of copies as one field, so there it can differ.",
    }),
  ],
  discuss: "Which is worse for a shop: a book that comes back, or one that vanishes? Would you build a bank account this way?",
  simplified:
    "These are real carts of the shop. Each value has the cart in three forms, so that every way can " +
    "merge the same conflict.",
  section: "4.4 Data versioning: “deleted items can resurface”",
  file: "src/reconcile/",
};

const lastWrite: Lesson = {
  id: "last-write-wins",
  title: "A clock that runs fast",
  idea:
    "“Last write wins” really means that the highest timestamp wins. So a wrong clock can decide, and nobody " +
    "learns what was lost.",
  options: five,
  before: [
    { do: "bucket", node: "a", bucket: "sessions", policy: "last-write-wins" },
    wait(5_000),
    { do: "skew", node: "b", byMs: 5_000 },
  ],
  key: SESSION,
  panel: "versions",
  rounds: [
    round({
      question:
        "The clock of b is five seconds fast. Somebody writes “old” at b, and two seconds later somebody else writes " +
        "“new” at d. What does a read find?",
      choices: { fresh: "new: it was written last", stale: "old", both: "Both" },
      action: "Both write blindly, and somebody reads.",
      moves: [
        put("b", SESSION, "old", "none"),
        pauseAfter(2_000, "“old” is saved with the time of b’s clock, which lies in the future."),
        put("d", SESSION, "new", "none"),
        pauseAfter(1_000, "“new” was confirmed, too. But look at the copies."),
        get("a", SESSION),
        wait(1_000),
      ],
      observe: byRead(SESSION, (found) => (found.length > 1 ? "both" : found[0] === "new" ? "fresh" : "stale")),
      why:
        "Both writes were confirmed. One is gone without notice, and no log shows it. That is why “last write wins” " +
        "is off by default here.",
    }),
  ],
  discuss: "Which merge rule, R and W would you choose for a cart, a profile picture and a concert seat?",
  simplified:
    "If two people write at the same time, an error of some milliseconds is enough. If a clock is wrong by more than " +
    "ten seconds, the nodes notice: then the write that arrives later wins, with a warning.",
  section: "6 Experiences: timestamp based reconciliation",
  file: "src/core/replica/mint.ts",
};

export const lessons = [clocks, dots, cart, lastWrite];
