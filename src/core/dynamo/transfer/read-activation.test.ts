/**
 * A new holder serves reads only after enough other holders have stored that it is a holder and have then been compared
 * with, and only while those comparisons remain valid.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Config } from "../protocol/config.ts";
import type { NodeId, Partition, RequestId } from "../protocol/identifiers.ts";
import { nextMerge } from "../membership/cluster-state.ts";
import { type Member, type View, memberOf } from "../membership/membership.ts";
import { noHolders } from "../membership/member-entries.ts";
import { LEAVES_PER_PARTITION, MerkleForest } from "../repair/merkle-forest.ts";
import { ReadActivation } from "./read-activation.ts";
import { Ring } from "../ring/ring.ts";
import { StubEnvironment, type ViewOptions, nodeNamed, viewOf } from "../testing/stub-environment.ts";
import type { TreeExchange } from "../repair/tree-exchange.ts";

/** The interval at which read activation polls its peers. */
const TICK_MS = 150;

type Cluster = Pick<ViewOptions, "n" | "r" | "w"> & { readonly others: number };

/** The new holder is the last of the members. */
class Fixture {
  readonly env: StubEnvironment;
  readonly forest = new MerkleForest();
  readonly unopened = new Map<Partition, number>();
  readonly exchanges: { readonly peer: NodeId; readonly partitions: readonly Partition[]; readonly serial: number }[] =
    [];
  readonly opened: Partition[] = [];
  /** Whether an exchange can begin. */
  room = true;
  activation: ReadActivation;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster, config: Partial<Config> = {}) {
    this.#cluster = cluster;
    const { others, n, r, w } = cluster;
    this.env = new StubEnvironment(nodeNamed(others + 1), viewOf({ nodes: others + 1, n, r, w }), config);
    this.activation = this.#make();
  }

  #make(): ReadActivation {
    const exchange: Pick<TreeExchange, "start"> = {
      start: (peer, partitions, direction, purpose) => {
        expect([direction, purpose.kind]).toEqual(["pull", "opening"]);
        if (this.room && purpose.kind === "opening") this.exchanges.push({ peer, partitions, serial: purpose.serial });
        return this.room;
      },
    };
    return new ReadActivation(this.env, this.forest, exchange, {
      unopened: this.unopened,
      opened: (partitions) => {
        for (const partition of partitions) this.unopened.delete(partition);
        this.opened.push(...partitions);
      },
    });
  }

  get others(): NodeId[] {
    return Array.from({ length: this.#cluster.others }, (_, i) => nodeNamed(i + 1));
  }

  /** How many peers must be compared with so that every quorum includes one of them. */
  get needed(): number {
    const { n, r, w, others } = this.#cluster;
    return Math.min(others, n - Math.min(r, w, n) + 1);
  }

  /** Announces this version of the node's entry as the first to list `partitions` as held. */
  tell(version: number, partitions: readonly Partition[], change: Partial<Member> = {}): void {
    const { view } = this.env.ring!;
    const members = view.members.map((member) =>
      member.node === this.env.self ? { ...member, version, ...change } : member,
    );
    for (const partition of partitions) this.unopened.set(partition, version);
    this.see({ ...view, members });
  }

  see(view: View): void {
    this.env.ring = new Ring(view);
    this.activation.onRing();
  }

  /** Advances time, firing the timer if it is due. */
  tick(spanMs = TICK_MS): void {
    if (this.env.pass(spanMs).includes("opening")) this.activation.onTimer();
  }

  /** The requests sent since the last call. */
  questions(): { to: NodeId; request: RequestId; incarnation: number; version: number }[] {
    return this.env.takeSent().flatMap(({ to, message }) => {
      if (message.kind !== "known-request") return [];
      const { request, incarnation, version } = message;
      return [{ to, request, incarnation, version }];
    });
  }

  answer(from: NodeId, request: RequestId, known = true, unopened: readonly Partition[] = []): void {
    this.activation.onReply(from, { kind: "known-reply", request, known, unopened });
  }

  /** Makes all queried members confirm that they know the new holder, which starts the comparisons. */
  allKnow(): void {
    this.tick();
    for (const { to, request } of this.questions()) this.answer(to, request);
    this.tick(0);
  }

  /** The exchanges that have begun since the last call. */
  begun(): typeof this.exchanges {
    return this.exchanges.splice(0);
  }

  restart(): void {
    this.env.timers.clear("opening");
    this.activation = this.#make();
    this.activation.onRing();
  }
}

const three: Cluster = { n: 3, r: 2, w: 2, others: 3 };

describe("read activation", () => {
  // Paper: D36.
  test("waits until enough others know of the holder and were compared with, and no longer", () => {
    const fixture = new Fixture(three);
    fixture.tell(5, [0, 1]);
    expect(fixture.needed).toBe(2);
    fixture.tick();
    const questions = fixture.questions();
    expect(questions.map(({ to }) => to).sort()).toEqual(fixture.others);
    expect(fixture.begun()).toEqual([]);
    for (const { to, request } of questions.slice(0, 2)) fixture.answer(to, request);
    fixture.tick(0);
    const [one, two, ...more] = fixture.begun();
    expect(more).toEqual([]);
    expect([one?.partitions, two?.partitions]).toEqual([
      [0, 1],
      [0, 1],
    ]);
    fixture.activation.onExchanged(one!.peer, one!.serial, true);
    fixture.activation.onExchanged(two!.peer, two!.serial, false);
    fixture.tick(0);
    expect(fixture.opened).toEqual([]);
    const [again] = fixture.begun();
    expect(again?.peer).toBe(two!.peer);
    fixture.activation.onExchanged(again!.peer, again!.serial, true);
    fixture.tick(0);
    expect(fixture.opened).toEqual([0, 1]);
  });

  test("ignores members that do not serve reads themselves, until they do", () => {
    const fixture = new Fixture(three);
    const [a, b, c] = fixture.others as [NodeId, NodeId, NodeId];
    fixture.tell(5, [0, 1]);
    fixture.tick();
    for (const { to, request } of fixture.questions()) fixture.answer(to, request, true, to === a ? [] : [0]);
    fixture.env.down.add(a);
    fixture.tick(0);
    for (const { peer, serial } of fixture.begun()) fixture.activation.onExchanged(peer, serial, true);
    fixture.tick(0);
    // Only `a` serves partition 0, but all serve partition 1, so b and c are enough there.
    expect(fixture.opened).toEqual([1]);
    fixture.tick();
    const again = fixture.questions();
    expect(again.map(({ to }) => to).sort()).toEqual([b, c]);
    for (const { to, request } of again) fixture.answer(to, request);
    fixture.tick(0);
    expect(fixture.opened).toEqual([1, 0]);
  });

  test("needs all other members when there are fewer than usual", () => {
    const fixture = new Fixture({ ...three, others: 2 });
    fixture.tell(5, [0]);
    fixture.allKnow();
    const [one, two] = fixture.begun();
    fixture.activation.onExchanged(one!.peer, one!.serial, true);
    fixture.tick(0);
    expect(fixture.opened).toEqual([]);
    fixture.activation.onExchanged(two!.peer, two!.serial, true);
    fixture.tick(0);
    expect(fixture.opened).toEqual([0]);
  });

  test("asks for the version that first announced the partition, once there is one", () => {
    const fixture = new Fixture(three);
    fixture.unopened.set(0, Infinity);
    fixture.activation.onRing();
    fixture.tick();
    expect(fixture.questions()).toEqual([]);
    fixture.tell(7, [0], { incarnation: 3 });
    fixture.tick();
    expect(fixture.questions().map(({ incarnation, version }) => [incarnation, version])).toEqual([
      [3, 7],
      [3, 7],
      [3, 7],
    ]);
  });

  test("asks again when a peer does not know yet or its reply is overdue, not before", () => {
    const fixture = new Fixture(three);
    const [first, second, third] = fixture.others;
    fixture.tell(5, [0]);
    fixture.tick();
    const before = new Map(fixture.questions().map((question) => [question.to, question]));
    fixture.answer(first!, before.get(first!)!.request, false);
    // Neither a reply from the wrong member nor a reply to another request counts.
    fixture.answer(second!, before.get(third!)!.request);
    fixture.tick();
    const [again, ...more] = fixture.questions();
    expect([again?.to, more]).toEqual([first, []]);
    fixture.tick(fixture.env.config.transferTimeoutMs / 2);
    expect(
      fixture
        .questions()
        .map(({ to }) => to)
        .sort(),
    ).toEqual(fixture.others);
    // A reply to a superseded request is ignored, because it does not say which version it confirms.
    fixture.answer(second!, before.get(second!)!.request);
    fixture.tick(0);
    expect(fixture.begun()).toEqual([]);
  });

  test("needs a later reply and a later comparison for a partition that was announced later", () => {
    const fixture = new Fixture({ n: 2, r: 1, w: 2, others: 1 });
    fixture.tell(5, [0]);
    fixture.allKnow();
    const [first] = fixture.begun();
    expect(first?.partitions).toEqual([0]);
    // While that exchange is running, another partition is announced and confirmed.
    fixture.tell(6, [1]);
    fixture.allKnow();
    expect(fixture.begun()).toEqual([]);
    fixture.activation.onExchanged(first!.peer, first!.serial, true);
    fixture.tick(0);
    expect(fixture.opened).toEqual([0]);
    const [second] = fixture.begun();
    expect(second?.partitions).toEqual([1]);
    fixture.activation.onExchanged(first!.peer, first!.serial, true);
    fixture.tick(0);
    expect(fixture.opened).toEqual([0]);
    fixture.activation.onExchanged(second!.peer, second!.serial, true);
    fixture.tick(0);
    expect(fixture.opened).toEqual([0, 1]);
  });

  test("does not accept a reply to an earlier request as confirming a later announcement", () => {
    const fixture = new Fixture({ n: 2, r: 1, w: 2, others: 1 });
    fixture.tell(5, [0]);
    fixture.tick();
    const [question] = fixture.questions();
    fixture.tell(6, [1]);
    fixture.answer(question!.to, question!.request);
    fixture.tick(0);
    expect(fixture.begun().map(({ partitions }) => partitions)).toEqual([[0]]);
    expect(fixture.questions().map(({ version }) => version)).toEqual([6]);
  });

  test("needs no peer on a single node, and needs the former owner when N is 1", () => {
    const alone = new Fixture({ n: 3, r: 2, w: 2, others: 0 });
    alone.tell(1, [0, 3]);
    alone.tick();
    expect(alone.opened).toEqual([0, 3]);
    expect(alone.questions()).toEqual([]);

    // With N = 1 the former owner has all the data. It must know about the new holder before it stops getting requests.
    const single = new Fixture({ n: 1, r: 1, w: 1, others: 1 });
    single.tell(1, [0]);
    single.tick();
    expect(single.opened).toEqual([]);
    single.allKnow();
    const [exchange] = single.begun();
    single.activation.onExchanged(exchange!.peer, exchange!.serial, true);
    single.tick(0);
    expect(single.opened).toEqual([0]);
  });

  test("does not wait for a former owner that no longer holds the partition", () => {
    const fixture = new Fixture(three);
    fixture.tell(5, [0]);
    fixture.allKnow();
    const [one] = fixture.begun();
    fixture.activation.onExchanged(one!.peer, one!.serial, true);
    for (const { peer, serial } of fixture.begun()) fixture.activation.onExchanged(peer, serial, false);
    fixture.tick(0);
    expect(fixture.opened).toEqual([]);
    // The other two no longer hold it. The one that is left was compared with.
    const left = Number.parseInt(one!.peer, 16);
    const newcomer = three.others + 1;
    const { n, r, w } = three;
    fixture.see(viewOf({ nodes: newcomer, n, r, w, version: 5, holds: (node) => node === newcomer || node === left }));
    fixture.tick();
    fixture.tick();
    expect(fixture.opened).toEqual([0]);
  });

  test("retries an exchange that failed or could not start", () => {
    const fixture = new Fixture({ n: 2, r: 1, w: 2, others: 1 });
    fixture.tell(5, [0]);
    fixture.room = false;
    fixture.allKnow();
    fixture.tick();
    expect(fixture.begun()).toEqual([]);
    fixture.room = true;
    for (const settled of [false, false, true]) {
      fixture.tick();
      const [exchange, ...more] = fixture.begun();
      expect(more).toEqual([]);
      expect(fixture.opened).toEqual([]);
      fixture.activation.onExchanged(exchange!.peer, exchange!.serial, settled);
    }
    fixture.tick(0);
    expect(fixture.opened).toEqual([0]);
  });

  test("asks a peer again, and compares with it again, after it was down", () => {
    const fixture = new Fixture({ n: 2, r: 1, w: 2, others: 1 });
    const [peer] = fixture.others;
    fixture.tell(5, [0]);
    fixture.tick();
    fixture.activation.onPeerDown(peer!);
    const [lost] = fixture.questions();
    fixture.answer(peer!, lost!.request);
    fixture.tick();
    const [question] = fixture.questions();
    fixture.answer(peer!, question!.request);
    fixture.tick(0);
    const [cut] = fixture.begun();
    fixture.activation.onPeerDown(peer!);
    fixture.env.down.add(peer!);
    fixture.activation.onExchanged(peer!, cut!.serial, true);
    fixture.tick();
    expect(fixture.opened).toEqual([]);
    expect(fixture.begun()).toEqual([]);
    fixture.env.down.clear();
    fixture.tick();
    const [whole] = fixture.begun();
    fixture.activation.onExchanged(peer!, whole!.serial, true);
    fixture.tick(0);
    expect(fixture.opened).toEqual([0]);
  });

  test("starts over with all peers under a new incarnation, because versions restart", () => {
    const fixture = new Fixture({ n: 2, r: 1, w: 2, others: 1 });
    fixture.tell(500, [0]);
    fixture.allKnow();
    const [before] = fixture.begun();
    fixture.tell(7, [0], { incarnation: 2 });
    fixture.tick();
    fixture.activation.onExchanged(before!.peer, before!.serial, true);
    fixture.tick(0);
    expect(fixture.opened).toEqual([]);
    const [question] = fixture.questions();
    expect([question?.incarnation, question?.version]).toEqual([2, 7]);
    fixture.answer(question!.to, question!.request);
    fixture.tick(0);
    const [after] = fixture.begun();
    fixture.activation.onExchanged(after!.peer, after!.serial, true);
    fixture.tick(0);
    expect(fixture.opened).toEqual([0]);
  });

  test("starts over after a restart for the partitions stored as not serving reads", () => {
    const fixture = new Fixture(three);
    fixture.tell(5, [0, 2]);
    fixture.allKnow();
    for (const { peer, serial } of fixture.begun().slice(0, 1)) fixture.activation.onExchanged(peer, serial, true);
    fixture.restart();
    expect(fixture.activation.size).toBe(0);
    fixture.allKnow();
    const exchanges = fixture.begun();
    expect(exchanges.map(({ partitions }) => partitions)).toEqual([
      [0, 2],
      [0, 2],
      [0, 2],
    ]);
    expect(fixture.opened).toEqual([]);
    for (const { peer, serial } of exchanges) fixture.activation.onExchanged(peer, serial, true);
    fixture.tick(0);
    expect(fixture.opened).toEqual([0, 2]);
  });

  test("sets no timer and keeps no state when there is nothing to open", () => {
    const fixture = new Fixture(three);
    fixture.activation.onRing();
    expect(fixture.env.timers.size).toBe(0);
    fixture.tell(5, [0]);
    fixture.allKnow();
    for (const { peer, serial } of fixture.begun()) fixture.activation.onExchanged(peer, serial, true);
    for (let i = 0; i < 3; i++) fixture.tick();
    expect(fixture.opened).toEqual([0]);
    expect([fixture.activation.size, fixture.env.timers.size]).toEqual([0, 0]);
    expect(fixture.questions()).toEqual([]);
  });
});

describe("a comparison", () => {
  /** A fixture whose required comparisons have started, so that the partition opens once they settle. */
  function ready(): Fixture {
    const fixture = new Fixture({ n: 2, r: 1, w: 2, others: 1 });
    fixture.tell(5, [0]);
    fixture.allKnow();
    return fixture;
  }
  function settle(fixture: Fixture): void {
    for (const { peer, serial } of fixture.begun()) fixture.activation.onExchanged(peer, serial, true);
    fixture.tick(0);
  }
  const leaf = 77;

  test("opens the partition when nothing goes wrong", () => {
    const fixture = ready();
    settle(fixture);
    expect(fixture.opened).toEqual([0]);
  });

  test("waits for writes that started before it ended, but not for later ones", () => {
    const fixture = ready();
    const store = fixture.forest.begin(leaf);
    settle(fixture);
    expect(fixture.opened).toEqual([]);
    const later = fixture.forest.begin(leaf);
    fixture.forest.end(store, "stored");
    fixture.tick();
    expect(fixture.opened).toEqual([0]);
    fixture.forest.end(later, "stored");
  });

  test.each(["before it ends", "after it"])(
    "is repeated when a write fails %s, because the compared record was not on disk",
    (when) => {
      const fixture = ready();
      const store = fixture.forest.begin(leaf);
      if (when === "before it ends") fixture.forest.end(store, "failed");
      settle(fixture);
      if (when === "after it") fixture.forest.end(store, "failed");
      fixture.tick();
      expect(fixture.opened).toEqual([]);
      // The leaf was checked, so the comparison is repeated and is valid.
      expect(fixture.forest.verify(leaf, 0, fixture.forest.observe())).toBe("wrong");
      fixture.tick();
      settle(fixture);
      expect(fixture.opened).toEqual([0]);
    },
  );

  test("is repeated when a record turns out to be missing", () => {
    const fixture = ready();
    fixture.forest.recount(leaf, 5, 0);
    settle(fixture);
    expect(fixture.opened).toEqual([]);
    fixture.tick();
    settle(fixture);
    expect(fixture.opened).toEqual([0]);
  });

  test("waits while a leaf is suspect", () => {
    const fixture = ready();
    fixture.forest.doubt(leaf);
    settle(fixture);
    expect(fixture.opened).toEqual([]);
    fixture.forest.verify(leaf, 0, fixture.forest.observe());
    fixture.tick();
    expect(fixture.opened).toEqual([0]);
  });

  test("is not affected by another partition", () => {
    const fixture = ready();
    const store = fixture.forest.begin(LEAVES_PER_PARTITION);
    fixture.forest.end(store, "failed");
    settle(fixture);
    expect(fixture.opened).toEqual([0]);
  });
});

describe("with random events", () => {
  type Step =
    | { readonly what: "tick" }
    | { readonly what: "answer" | "end"; readonly which: number; readonly good: boolean }
    | { readonly what: "down" | "up"; readonly which: number }
    | { readonly what: "tell"; readonly which: number }
    | { readonly what: "begin" | "doubt" | "look" | "recount"; readonly which: number }
    | { readonly what: "end store"; readonly which: number; readonly good: boolean };
  const which = fc.nat(20);
  const good = fc.integer({ min: 0, max: 3 }).map((n) => n > 0);
  const steps: fc.Arbitrary<Step[]> = fc.array(
    fc.oneof(
      { weight: 4, arbitrary: fc.record({ what: fc.constant("tick") }) },
      { weight: 6, arbitrary: fc.record({ what: fc.constantFrom("answer", "end"), which, good }) },
      { weight: 1, arbitrary: fc.record({ what: fc.constantFrom("down", "up", "tell"), which }) },
      {
        weight: 2,
        arbitrary: fc.record({ what: fc.constantFrom("begin", "doubt", "look", "look", "recount"), which }),
      },
      { weight: 2, arbitrary: fc.record({ what: fc.constant("end store"), which, good }) },
    ),
    { maxLength: 120, size: "max" },
  );
  const clusters: fc.Arbitrary<Cluster> = fc
    .tuple(fc.integer({ min: 1, max: 4 }), fc.nat(), fc.nat(), fc.integer({ min: 1, max: 4 }))
    .map(([n, a, b, others]) => {
      const r = 1 + (a % n);
      return { n, r, w: n - r + 1 + (b % r), others };
    });

  const PARTITIONS: readonly Partition[] = [0, 1, 2];
  const leafIn = (partition: Partition): number => partition * LEAVES_PER_PARTITION + 3;

  /** The history of all events, with their times. */
  interface Story {
    readonly told: { readonly partition: Partition; readonly version: number }[];
    readonly known: { readonly node: NodeId; readonly version: number; readonly at: number }[];
    readonly compared: {
      readonly node: NodeId;
      readonly partitions: readonly Partition[];
      readonly from: number;
      readonly to: number;
    }[];
    readonly failed: { readonly partition: Partition; readonly at: number }[];
    readonly stores: { readonly number: number; readonly partition: Partition; readonly at: number; ended: boolean }[];
  }

  /** The number of peers that currently have a valid comparison of the partition. */
  function through(fixture: Fixture, story: Story, partition: Partition): number {
    const version = story.told.findLast((told) => told.partition === partition)?.version ?? Infinity;
    if (fixture.forest.isDoubtful(partition)) return 0;
    return fixture.others.filter((node) =>
      story.compared.some(({ node: peer, partitions, from, to }) => {
        const knew = story.known.some((known) => known.node === node && known.version >= version && known.at < from);
        const sound = !story.failed.some((failure) => failure.partition === partition && failure.at > from);
        const durable = story.stores.every((store) => store.at > to || store.ended);
        return peer === node && partitions.includes(partition) && knew && sound && durable;
      }),
    ).length;
  }

  test("no partition opens too early, and all of them open in the end", async () => {
    let early = 0;
    await fc.assert(
      fc.property(clusters, steps, (cluster, list) => {
        const fixture = new Fixture(cluster);
        const story: Story = { told: [], known: [], compared: [], failed: [], stores: [] };
        const questions = new Map<NodeId, { request: RequestId; version: number }[]>();
        const running = new Map<number, { peer: NodeId; partitions: readonly Partition[]; from: number }>();
        let now = 0;
        let version = 1;
        const gather = (): void => {
          for (const { to, request, version: asked } of fixture.questions())
            (questions.get(to) ?? questions.set(to, []).get(to)!).push({ request, version: asked });
          for (const { peer, partitions, serial } of fixture.begun())
            running.set(serial, { peer, partitions, from: ++now });
        };
        const tick = (spanMs?: number): void => {
          // Evaluate readiness before the tick, because opening partitions is the first thing that a tick does.
          const ready = new Set(PARTITIONS.filter((p) => through(fixture, story, p) >= fixture.needed));
          const before = fixture.opened.length;
          fixture.tick(spanMs);
          for (const partition of fixture.opened.slice(before)) expect(ready).toContain(partition);
          gather();
        };
        const tell = (partition: Partition): void => {
          if (story.told.some((told) => told.partition === partition)) return;
          fixture.tell(++version, [partition]);
          story.told.push({ partition, version });
        };
        const answer = (node: NodeId, good: boolean): void => {
          const question = questions.get(node)?.shift();
          if (question === undefined) return;
          fixture.answer(node, question.request, good);
          if (good) story.known.push({ node, version: question.version, at: ++now });
        };
        const end = (serial: number | undefined, good: boolean): void => {
          const exchange = running.get(serial ?? -1);
          if (serial === undefined || exchange === undefined) return;
          running.delete(serial);
          const { peer: node, partitions, from } = exchange;
          // Everything in progress now began before this end.
          if (good) story.compared.push({ node, partitions, from, to: ++now });
          fixture.activation.onExchanged(node, serial, good);
        };
        tell(0);
        for (const step of list) {
          now++;
          const node = fixture.others["which" in step ? step.which % fixture.others.length : 0]!;
          const partition = "which" in step ? step.which % PARTITIONS.length : 0;
          const leaf = leafIn(partition);
          switch (step.what) {
            case "tick":
              tick();
              break;
            case "answer":
              answer(node, step.good);
              break;
            case "end":
              end([...running.keys()][step.which % Math.max(1, running.size)], step.good);
              break;
            case "down":
              fixture.env.down.add(node);
              fixture.activation.onPeerDown(node);
              // Requests to the node are lost, and its exchanges fail or are ignored.
              questions.delete(node);
              for (const [serial, { peer }] of running) if (peer === node) running.delete(serial);
              break;
            case "up":
              fixture.env.down.delete(node);
              break;
            case "tell":
              tell(partition);
              break;
            case "begin":
              story.stores.push({ number: fixture.forest.begin(leaf), partition, at: now, ended: false });
              break;
            case "end store": {
              const store = story.stores.find(({ ended }) => !ended);
              if (store === undefined) break;
              store.ended = true;
              fixture.forest.end(store.number, step.good ? "stored" : "failed");
              if (!step.good) story.failed.push({ partition: store.partition, at: now });
              break;
            }
            case "doubt":
              fixture.forest.doubt(leaf);
              break;
            case "look":
              fixture.forest.verify(leaf, 0, fixture.forest.observe());
              break;
            case "recount":
              fixture.forest.recount(leaf, 1, 2);
              story.failed.push({ partition, at: now });
              fixture.forest.set(leaf, 0);
              break;
          }
          gather();
        }
        early += fixture.opened.length;
        // From here on nothing fails.
        fixture.env.down.clear();
        for (const partition of PARTITIONS) tell(partition);
        for (const store of story.stores) fixture.forest.end(store.number, "stored");
        for (const store of story.stores) store.ended = true;
        for (let i = 0; i < 12; i++) {
          for (const partition of PARTITIONS) fixture.forest.verify(leafIn(partition), 0, fixture.forest.observe());
          tick(2_000);
          for (const node of fixture.others) while (questions.get(node)?.length) answer(node, true);
          tick(0);
          for (const serial of [...running.keys()]) end(serial, true);
        }
        expect(fixture.opened.toSorted((a, b) => a - b)).toEqual(PARTITIONS);
        expect(memberOf(fixture.env.ring!.view, fixture.env.self)?.version).toBe(version);
      }),
      { numRuns: 800 },
    );
    // Make sure that the random events open partitions, too.
    expect(early).toBeGreaterThan(200);
  });
});

describe("when no holder serves reads", () => {
  /** Advances time and returns how many requests were sent. */
  function pass(fixture: Fixture, ms: number): number {
    let asked = 0;
    for (let passed = 0; passed < ms; passed += 10) {
      fixture.tick(10);
      const questions = fixture.questions();
      asked += questions.length;
      for (const { to, request } of questions) fixture.answer(to, request, true, [0]);
      for (const { peer, serial } of fixture.begun()) fixture.activation.onExchanged(peer, serial, true);
    }
    return asked;
  }

  test("a node waits, and polls on a timer rather than after each reply", () => {
    const fixture = new Fixture(three);
    fixture.tell(5, [0]);
    expect(pass(fixture, 100 * TICK_MS)).toBeLessThan(110 * fixture.others.length);
    expect(fixture.opened).toEqual([]);
  });

  test("a node opens after a delay although no member is missing, but only once it has compared with all", () => {
    const fixture = new Fixture(three);
    fixture.tell(5, [0]);
    pass(fixture, 1_000);
    fixture.env.down.add(fixture.others[0]!);
    pass(fixture, 30_000);
    expect(fixture.opened).toEqual([]);
    fixture.env.down.clear();
    pass(fixture, 30_000);
    expect(fixture.opened).toEqual([0]);
  });

  test("a node opens after a delay if a member was removed, which may have been the last serving holder", () => {
    const fixture = new Fixture(three);
    const { view } = fixture.env.ring!;
    const departure = { standing: "removed", by: nodeNamed(1), at: 1 } as const;
    const removed = { ...view.members[0]!, node: nodeNamed(9), holders: noHolders(view.claims.length), departure };
    fixture.see({ ...view, members: [...view.members, removed] });
    fixture.tell(5, [0]);
    pass(fixture, 15_000);
    expect(fixture.opened).toEqual([]);
    pass(fixture, 15_000);
    expect(fixture.opened).toEqual([0]);
  });
});

test.each([
  ["after two clusters merge", {}, nextMerge(undefined, nodeNamed(1))],
  ["if members can return from dormancy", { dormantAfterMs: "auto" }, undefined],
] as const)("%s, holders that serve no reads are also compared with", (_, config, state) => {
  const fixture = new Fixture(three, config);
  fixture.see({ ...fixture.env.ring!.view, state });
  fixture.tell(5, [0]);
  const round = (isKnownTo: (node: NodeId) => boolean): void => {
    fixture.tick();
    for (const { to, request } of fixture.questions())
      fixture.answer(to, request, isKnownTo(to), to === nodeNamed(1) ? [] : [0]);
    fixture.tick();
    for (const { peer, serial } of fixture.begun()) fixture.activation.onExchanged(peer, serial, true);
    fixture.tick();
  };
  round((node) => node === nodeNamed(1));
  expect(fixture.opened).toEqual([]);
  round(() => true);
  expect(fixture.opened).toEqual([0]);
});

test("a holder that served no reads and then became unreachable is waited for, as it may have been returning", () => {
  const fixture = new Fixture({ ...three, others: 2 }, { dormantAfterMs: "auto" });
  const [serving, returning] = fixture.others;
  fixture.tell(5, [0]);
  fixture.tick();
  for (const { to, request } of fixture.questions()) fixture.answer(to, request, true, to === serving ? [] : [0]);
  fixture.env.down.add(returning!);
  fixture.activation.onPeerDown(returning!);
  const compare = (): void => {
    fixture.tick();
    for (const { peer, serial } of fixture.begun()) fixture.activation.onExchanged(peer, serial, true);
    fixture.tick();
  };
  compare();
  expect(fixture.opened).toEqual([]);
  expect(fixture.activation.waitsFor.get(0)).toEqual([returning]);
  fixture.env.down.clear();
  compare();
  expect(fixture.opened).toEqual([0]);
});

test("a holder's word that it serves no reads does not count if it is from before this node held the partition", () => {
  const fixture = new Fixture({ ...three, others: 2 });
  const [serving, other] = fixture.others;
  const round = (unopenedAtOther: readonly Partition[]): void => {
    fixture.tick();
    for (const { to, request } of fixture.questions())
      fixture.answer(to, request, true, to === serving ? [] : unopenedAtOther);
    fixture.tick();
    for (const { peer, serial } of fixture.begun()) fixture.activation.onExchanged(peer, serial, true);
  };
  fixture.tell(5, [0]);
  round([1]);
  fixture.env.down.add(other!);
  fixture.activation.onPeerDown(other!);
  fixture.tell(6, [1]);
  round([]);
  fixture.tick();
  expect(fixture.opened).toEqual([0]);
  fixture.env.down.clear();
  round([]);
  fixture.tick();
  expect(fixture.opened).toEqual([0, 1]);
});
