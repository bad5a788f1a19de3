import { expect, test } from "vitest";
import { sampleOf } from "../../../src/base/testing/sample.ts";
import { type Action, BOOKS, NODES_MAX, type OwnNode, type Side, booksIn } from "./room-messages.ts";
import { SharedRing } from "./shared-ring.ts";

function roomOf(size: number, seed = 1) {
  const students = Array.from({ length: size }, (_, i) => `s${i}`);
  const ring = new SharedRing(students, seed, (student) => student.toUpperCase());
  const view = (student: string): OwnNode => ring.viewOf(student, ring.board())!;
  const on = (side: Side) => ring.board().nodes.flatMap((node) => (node.side === side ? [node.student] : []));
  /** Makes all requests at the same moment, and waits for their results. */
  const together = (requests: readonly (readonly [student: string, action: Action])[]): OwnNode[] => {
    for (const [student, action] of requests) ring.request(student, view(student).sequence + 1, action);
    for (let ms = 0; ms < 60_000 && requests.some(([student]) => view(student).isBusy); ms += 200) ring.pass(200);
    return requests.map(([student]) => view(student));
  };
  const ask = (student: string, action: Action): OwnNode => together([[student, action]])[0]!;
  const mergeOf = ({ cart = [] }: OwnNode): Action => ({
    do: "merge",
    books: booksIn(cart),
    versions: cart.map(({ number }) => number),
  });
  const heal = (): void => {
    ring.heal();
    ring.pass(15_000);
  };
  return { ring, students, view, on, together, ask, mergeOf, heal };
}

test.each(sampleOf([1, 2]))(
  "30 students write on both sides of a cut, find two siblings and lose nothing (seed %i)",
  (seed) => {
    const { ring, students, on, together, ask, mergeOf, heal } = roomOf(30, seed);
    const [left, right] = [on("left"), on("right")];
    expect([left.length, right.length]).toEqual([15, 15]);
    ring.cut();
    const results = together([
      ...left.map((student, i) => [student, { do: "add", book: BOOKS[i % 6]! }] as const),
      ...right.map((student, i) => [student, { do: "add", book: BOOKS[6 + (i % 6)]! }] as const),
    ]);
    expect(results.filter(({ result }) => result?.words.startsWith("You added"))).toHaveLength(12);
    expect(ring.board()).toMatchObject({ phase: "cut", sides: { left: { writes: 6 }, right: { writes: 6 } } });
    expect(ring.board().nodes.some(({ hintsFor }) => hintsFor.length > 0)).toBe(true);
    heal();
    expect(ring.board()).toMatchObject({ phase: "healed", hasConflict: true, finder: undefined });

    const { cart = [] } = ask("s7", { do: "read" });
    expect(cart).toHaveLength(2);
    expect(cart.find(({ side }) => side === "left")).toMatchObject({
      by: left[5]!.toUpperCase(),
      books: BOOKS.slice(0, 6),
    });
    expect(cart.find(({ side }) => side === "right")).toMatchObject({
      by: right[5]!.toUpperCase(),
      books: BOOKS.slice(6),
    });

    // Everyone reads and merges at once, but only one merge is written.
    const reads = together(students.map((student) => [student, { do: "read" }]));
    expect(ring.board()).toMatchObject({ phase: "found", finder: "S7", cart });
    const merges = together(students.map((student, i) => [student, mergeOf(reads[i]!)]));
    expect(merges.filter(({ result }) => result?.words.startsWith("You merged"))).toHaveLength(1);
    expect(ring.board()).toMatchObject({ phase: "merged", merger: "S0", hasConflict: false });
    for (const merge of merges) expect(merge.cart).toMatchObject([{ by: "S0", books: BOOKS }]);
  },
);

test("a change that reads siblings writes nothing, and a merge can leave out the book that came back", () => {
  const { ring, on, ask, heal } = roomOf(6);
  ask("s0", { do: "add", book: "Emma" });
  ring.cut();
  ask(on("left")[0]!, { do: "remove", book: "Emma" });
  ask(on("right")[0]!, { do: "add", book: "Kim" });
  heal();
  expect(ask("s1", { do: "add", book: "Faust" }).cart).toMatchObject([{ books: [] }, { books: ["Emma", "Kim"] }]);
  // Faust is in neither sibling, so a merge cannot add it.
  const { cart } = ask("s1", { do: "merge", books: ["Kim", "Faust"], versions: [2, 3] });
  expect(cart).toMatchObject([{ number: 4, books: ["Kim"] }]);
});

test("a side with one node fails with a quorum of 2, and writes with a quorum of 1", () => {
  const { ring, ask, heal } = roomOf(2);
  ring.cut();
  expect(ask("s0", { do: "add", book: "Emma" }).result).toEqual({
    words:
      "The read failed: it needed a quorum of R = 2 replies, but too few nodes can be reached. Nothing was written.",
    isFailure: true,
  });
  expect(ring.board().nodes.flatMap(({ versions }) => versions)).toEqual([]);
  ring.quorum = 1;
  ask("s0", { do: "add", book: "Emma" });
  ask("s1", { do: "add", book: "Kim" });
  heal();
  expect(booksIn(ask("s0", { do: "read" }).cart!)).toEqual(["Emma", "Kim"]);
});

test("a side without owners cannot read the cart, but its write survives as a hint", () => {
  const { ring, ask, on, heal } = roomOf(10);
  ask("s0", { do: "add", book: "Emma" });
  for (const [i, { student }] of ring.board().nodes.entries())
    ask(student, { do: "sit", side: i < 5 ? "left" : "right" });
  const far = on("right").find((student) => student !== "s0")!;
  ring.cut();
  expect(ask(far, { do: "read" }).result?.words).toContain("no owner of the cart answered");
  expect(ask(far, { do: "add", book: "Kim" }).result?.words).toContain("You added Kim");
  heal();
  expect(ask(far, { do: "read" }).cart).toMatchObject([{ books: ["Emma"] }, { books: ["Kim"] }]);
});

test("the board reports no conflict if only one side wrote", () => {
  const { ring, ask, heal } = roomOf(4);
  ask("s0", { do: "add", book: "Emma" });
  ring.cut();
  ask("s0", { do: "add", book: "Kim" });
  heal();
  ask("s1", { do: "read" });
  expect(ring.board()).toMatchObject({ phase: "healed", hasConflict: false });
});

test("a student who chooses a side displaces one who has not, and nobody changes sides during a cut", () => {
  const { ring, on, ask } = roomOf(4);
  const mover = on("left")[0]!;
  ask(mover, { do: "sit", side: "right" });
  expect(on("right")).toContain(mover);
  expect(on("right")).toHaveLength(2);
  ring.cut();
  expect(ask(mover, { do: "sit", side: "left" })).toMatchObject({ side: "right", result: { isFailure: true } });
});

test("a student who joins during a cut gets a node that reaches only the smaller side", () => {
  const { ring, on, ask } = roomOf(5);
  ring.cut();
  ask(on("left")[0]!, { do: "add", book: "Emma" });
  ask(on("right")[0]!, { do: "add", book: "Kim" });
  ring.admit("late");
  ring.pass(10_000);
  expect(ask("late", { do: "read" })).toMatchObject({ side: "right", sideSize: 3, cart: [{ books: ["Kim"] }] });
});

test("the ring has at most 48 nodes, and its owners are the first three clockwise from the cart", () => {
  const { ring } = roomOf(NODES_MAX + 1);
  ring.admit("late");
  const { nodes } = ring.board();
  expect(nodes).toHaveLength(NODES_MAX);
  expect(nodes.flatMap(({ isOwner }, i) => (isOwner ? [i] : []))).toEqual([0, 1, 2]);
});

test("a run continues after more requests than a timeline of the lab can record @long", () => {
  const { students, together, ask } = roomOf(8);
  for (let i = 0; i < 260; i++) together(students.map((student) => [student, { do: "read" }]));
  expect(ask("s0", { do: "add", book: "Emma" }).cart).toMatchObject([{ books: ["Emma"] }]);
});
