/** Lessons about versions: vector clocks, dots, merging carts, wrong clocks. */

import type { LabWorld } from "../model/worlds/world.ts";
import { NO_QUANTITIES, type Quantities } from "../../../src/reconcile/quantities.ts";
import { listed } from "../../shared/words.ts";
import { shortValue } from "../bench/node-tags.ts";
import { BOTH_HAVE, PHONE_HAS, rolesAmong, storyBegins, storyGoesOn } from "../carts/cart-story.ts";
import { observedOf, plainCart, quantitiesWords, titleOf, unionOf } from "../carts/cart-text.ts";
import { latestOf, writesOf } from "../carts/shoppers.ts";
import { carts } from "../subjects/carts.ts";
import { vectorClocks } from "../subjects/vector-clocks.ts";
import { wallClocks } from "../subjects/wall-clocks.ts";
import {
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
const WISHES = "sessions/wishes";
const five = optionsWith({ nodes: nodesNamed(5) });

const WRITES: readonly Record<string, string>[] = [{ V1: "a" }, { V2: "a" }, { V3: "c", V4: "d" }, { V5: "a" }];
/** A key without a history, of which C is an owner. */
const LIST = "lists/books";

const blindWrites = round({
  key: LIST,
  question:
    "Ada writes “Dune” to a new key at C. Then Ben writes “Emma” to it, also at C. Neither has read the key. What " +
    "is kept?",
  choices: { second: "Only “Emma”, the later write", both: "Both “Dune” and “Emma”" },
  subject: vectorClocks([{ Dune: "c", Emma: "c" }], true),
  action: "Ada and Ben write at C, and then a client reads at A.",
  moves: [
    put("c", LIST, "Dune", "none"),
    pauseAfter(500, "Ada’s write is the first at C. Now Ben writes without having read it."),
    put("c", LIST, "Emma", "none"),
    wait(500),
    get("a", LIST),
    wait(500),
  ],
  observe: byRead(LIST, (found) => (found.length === 2 ? "both" : "second")),
  why:
    "With plain vector clocks, Ben’s [C:2] would replace Ada’s [C:1], although he never saw her write. Tabring " +
    "stores the write’s own number, its dot, apart from what the writer had seen.",
});

const clocks: Lesson = {
  id: "vector-clocks",
  title: "Vector clocks",
  idea:
    "Every version of a value carries a vector clock, with one counter for each node that has handled a write. " +
    "V2’s clock says that it includes the first two writes at node A.",
  takeaway:
    "A version replaces exactly the versions that its writer had seen. Concurrent versions are kept as siblings " +
    "until a client merges them.",
  options: five,
  before: [put("a", KEY, "V1", "none"), wait(500), get("a", KEY), wait(500), put("a", KEY, "V2", "seen"), wait(500)],
  key: KEY,
  panel: "versions",
  rounds: [
    round({
      question:
        "Two clients read V2. Then one writes V3 at C, and the other writes V4 at D. What does the next read " +
        "return?",
      choices: { last: "Whichever was written last", both: "Both V3 and V4", d2: "V2: both writes are rejected" },
      subject: vectorClocks(WRITES.slice(0, 3)),
      action: "Both clients read, both write, and then a third client reads at A.",
      moves: [
        get("c", KEY),
        get("d", KEY),
        wait(500),
        put("c", KEY, "V3", "seen"),
        put("d", KEY, "V4", "seen"),
        pauseAfter(15, "C and D have each raised their own counter in the clock of V2."),
        wait(985),
        get("a", KEY),
        wait(500),
      ],
      observe: byRead(KEY, (found) => (found.length > 1 ? "both" : found[0] === "V2" ? "d2" : "last")),
      why:
        "Each clock is ahead of the other in one counter, so neither write happened before the other: they are " +
        "concurrent. The store keeps both as siblings, because only the application can merge them.",
    }),
    round({
      question: "A client has read both V3 and V4, and now writes V5 at A. Which versions remain?",
      choices: { three: "V3, V4 and V5", one: "Only V5", two: "V5 and one of the others" },
      subject: vectorClocks(WRITES),
      action: "The client writes V5 at A. Then another client reads at B.",
      moves: [
        put("a", KEY, "V5", "seen"),
        pauseAfter(15, "A has replaced both versions with V5. The other owners have not heard yet."),
        wait(985),
        get("b", KEY),
        wait(500),
      ],
      observe: byRead(KEY, (found) => (["one", "two", "three"] as const)[found.length - 1] ?? "one"),
      why:
        "A read also returns a context: the clocks of what it found. The next write passes that context back, so " +
        "the clock of V5 covers both V3 and V4.",
    }),
    blindWrites,
  ],
  discuss: "Why does the store keep both versions, not the later one? Can two writes an hour apart be concurrent?",
  simplified:
    "The clocks count writes per node, not per client. The paper does not cover two blind writes at one node. Dots " +
    "came later, as “dotted version vectors”, and are used by Riak, a database modelled on Dynamo. " +
    "Here, one write “happened before” another only if the second writer had seen it, or a version based on it.",
  section: "4.4 Data versioning, figure 3, where the versions are called D1 to D5",
  file: "src/core/dynamo/replica/dvvset.ts",
};

export const dots: Lesson = {
  ...clocks,
  id: "dots",
  title: "Two blind writes at one node",
  idea:
    "A blind write comes from a client that has not read the key first. What happens when one node handles two of " +
    "them?",
  takeaway: "One counter per node cannot tell two blind writes apart. With a dot for each write, both are kept.",
  before: [],
  rounds: [blindWrites],
  discuss: "Why not give every client its own counter in the vector clock?",
};

const FIVE = five.nodes.map(({ name }) => name);

/** Describes the carts that the last read found. */
function cartsFound(world: LabWorld): string {
  const carts = lastFound(world, KEY).map(itemsOf);
  return carts.map((items) => `“${quantitiesWords(items)}”`).join(" and ");
}

const itemsOf = (text: string): Quantities => plainCart(text)?.items ?? NO_QUANTITIES;

const booksIn = (items: Quantities): string => listed([...items.keys()].map(titleOf)) || "nothing";
const byLastWrite = (world: LabWorld): Quantities =>
  itemsOf(latestOf(lastFound(world, KEY), writesOf(world.trace, KEY)) ?? "");
const byUnion = (world: LabWorld): Quantities => unionOf(lastFound(world, KEY));
const byTags = (world: LabWorld): Quantities => observedOf(lastFound(world, KEY));

/** A changed cart is named after its device, because two full lists of books at each owner would not fit. */
function cartLabel(text: string): string {
  const found = plainCart(text);
  if (found === undefined) return shortValue(text);
  return text === BOTH_HAVE ? quantitiesWords(found.items) : `${found.by}’s cart`;
}

const cart: Lesson = {
  id: "cart",
  title: "From two carts to a CRDT",
  idea:
    "Ada shops on her laptop and her phone during a network partition. We follow her cart, and try three ways " +
    "to merge it.",
  takeaway:
    "Last write wins loses a book, and a union brings a removed book back. An observed-remove set avoids both. It is " +
    "a CRDT: its copies can be merged in any order, and end up equal.",
  options: five,
  before: storyBegins(FIVE, KEY),
  key: KEY,
  subject: carts(),
  // The Carts panel shows the union, which would answer a later question.
  panel: "versions",
  note: ({ name }) => (["phone", "laptop"] as const).find((device) => rolesAmong(FIVE)?.[device] === name),
  valueWords: cartLabel,
  rounds: [
    round({
      question:
        "The network is cut. Ada adds Ulysses on her laptop, then removes Emma on her phone. After the network " +
        "heals, which cart does a read return?",
      choices: {
        phone: "The phone’s: Dune",
        laptop: "The laptop’s: Dune, Emma, Ulysses",
        both: "Both carts",
      },
      action: "Both devices write, the network heals, and a client reads the cart.",
      moves: storyGoesOn(FIVE, KEY, pauseAfter),
      observe: (world) => {
        const found = lastFound(world, KEY);
        const answer = found.length > 1 ? "both" : found[0] === PHONE_HAS ? "phone" : "laptop";
        return { answer, seen: `The read returned ${cartsFound(world)}.` };
      },
      why:
        "Both sides accepted a write, because a shop would rather merge later than turn a customer away. Neither " +
        "write had seen the other, so both are kept.",
    }),
    round({
      question:
        "The shop must merge the two carts. The phone wrote last, and the shop lets the last write win. What is in " +
        "the merged cart?",
      // Saved predictions use these ids, which name what is missing from the cart.
      choices: { nothing: "Dune, Emma and Ulysses", emma: "Dune and Ulysses", ulysses: "Only Dune" },
      subject: carts({ name: "Last write wins", result: byLastWrite }),
      action: "We keep the cart with the later timestamp.",
      moves: [],
      observe: (world) => {
        const items = byLastWrite(world);
        const answer = items.has("ulysses") ? (items.has("emma") ? "nothing" : "emma") : "ulysses";
        return { answer, seen: `The merged cart holds ${booksIn(items)}.` };
      },
      why: "The phone had never seen Ulysses. A book that Ada added is gone, and nobody is told.",
    }),
    round({
      question: "The shop in the Dynamo paper takes the union of the two carts. Is Emma in the merged cart?",
      choices: { yes: "Yes", no: "No" },
      subject: carts({ name: "Union", result: byUnion }),
      action: "We keep every book that is in either cart.",
      moves: [],
      observe: (world) => {
        const union = byUnion(world);
        return {
          answer: union.has("emma") ? "yes" : "no",
          seen: `The merged cart holds ${booksIn(union)}.`,
        };
      },
      why:
        "A book that is in only one cart was either added there or removed from the other. A plain list of books " +
        "cannot tell which, so the union keeps it.",
    }),
    round({
      question:
        "Now every addition gets a unique tag, and a cart remembers all the tags it has seen. What is in the merged " +
        "cart?",
      choices: {
        wanted: "Dune and Ulysses",
        back: "Dune, Emma and Ulysses",
        lost: "Only Dune",
      },
      subject: carts({ name: "Merged by tags", result: byTags, hasTags: true }),
      action: "We merge the carts by their tags.",
      moves: [],
      observe: (world) => {
        const items = byTags(world);
        const answer = items.has("emma") ? "back" : items.has("ulysses") ? "wanted" : "lost";
        return { answer, seen: `The merged cart holds ${booksIn(items)}.` };
      },
      why:
        "The phone has seen Emma’s tag and dropped it, so Emma was removed. It has never seen the tag of Ulysses, " +
        "so Ulysses is new. This CRDT is called an observed-remove set.",
    }),
  ],
  discuss:
    "Which is worse for a shop: a book that comes back, or one that vanishes? Would you build a bank account this way?",
  simplified:
    "These are real carts from the shop. Each is stored in three forms, so that the lesson can merge the same " +
    "conflict in every way.",
  section: "4.4 Data versioning: “deleted items can resurface”",
  file: "src/reconcile/",
};

const lastWrite: Lesson = {
  id: "last-write-wins",
  title: "Last write wins",
  idea:
    "Instead of keeping siblings, a bucket (a group of keys) can use the rule “last write wins”. Computers’ clocks " +
    "never agree exactly.",
  takeaway:
    "“Last write wins” means that the highest timestamp wins. A wrong clock can discard the later write, and even " +
    "perfect clocks discard one of two concurrent writes.",
  options: five,
  before: [
    { do: "bucket", node: "a", bucket: "sessions", policy: "last-write-wins" },
    wait(5_000),
    { do: "skew", node: "b", byMs: 5_000 },
  ],
  key: SESSION,
  subject: wallClocks({ b: "old", c: "new" }),
  panel: "versions",
  rounds: [
    round({
      question:
        "B’s clock is five seconds fast. A client writes “old” at B. Two seconds later, another writes “new” at C. " +
        "What does a read return?",
      choices: { fresh: "“new”", stale: "“old”", both: "Both" },
      action: "Both clients write without reading first. Then a client reads at A.",
      moves: [
        put("b", SESSION, "old", "none"),
        pauseAfter(2_000, "“old” is saved with a timestamp from B’s clock, which is in the future."),
        put("c", SESSION, "new", "none"),
        pauseAfter(1_000, "The write of “new” was confirmed too, but compare the timestamps."),
        get("a", SESSION),
        wait(1_000),
      ],
      observe: byRead(SESSION, (found) => (found.length > 1 ? "both" : found[0] === "new" ? "fresh" : "stale")),
      why:
        "The timestamp of “old” is three seconds later than that of “new”. Both writes were confirmed, yet one is " +
        "gone without an error. That is why this rule is off by default in Tabring.",
    }),
    round({
      key: WISHES,
      setup: [{ do: "skew", node: "b", byMs: 0 }, wait(10_000), get("b", WISHES), get("c", WISHES), wait(500)],
      subject: wallClocks({ b: "Dune", c: "Emma" }),
      question:
        "Now the clocks are perfect. Ada and Ben have both read an empty wish list. Ada adds Dune at B, and then Ben " +
        "adds Emma at C. What is on the list?",
      choices: { dune: "Only Dune", emma: "Only Emma", both: "Dune and Emma" },
      action: "Each writes back the list that they read, with their book added. Then a client reads at A.",
      moves: [
        put("b", WISHES, "Dune", "seen"),
        pauseAfter(2_000, "Ada’s write is confirmed. Ben still sees the empty list."),
        put("c", WISHES, "Emma", "seen"),
        wait(1_000),
        get("a", WISHES),
        wait(1_000),
      ],
      observe: byRead(WISHES, (found) => (found.length > 1 ? "both" : found[0] === "Emma" ? "emma" : "dune")),
      why:
        "This is a lost update. A timestamp says that Ben wrote later, but not whether he had seen Ada’s write. " +
        "Vector clocks would show that the writes are concurrent, and keep both.",
    }),
  ],
  discuss: "Which merge rule, R and W would you choose for a cart, a profile picture and a concert seat?",
  simplified:
    "For nearly simultaneous writes, an error of a few milliseconds is enough. If a clock is more than ten seconds " +
    "off, the nodes notice, and the write that arrives later wins, with a warning.",
  section: "6 Experiences: timestamp based reconciliation",
  file: "src/core/dynamo/replica/mint.ts",
};

export const lessons = [clocks, cart, lastWrite];
