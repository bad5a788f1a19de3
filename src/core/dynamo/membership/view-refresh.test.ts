/**
 * Tests a light client's view: how members reply to view requests, when the client sends them, and how it handles the
 * replies.
 */

import { describe, expect, test } from "vitest";
import * as fc from "fast-check";
import { bucketsDigest } from "./buckets.ts";
import type { NodeId } from "../protocol/identifiers.ts";
import { type Member, type View, mergeView } from "./membership.ts";
import type { ViewReply, ViewRequest } from "../protocol/message.ts";
import { Ring, digestOf } from "../ring/ring.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";
import { viewReplyTo } from "./view-server.ts";
import { EXTRA_BURST, EXTRA_PER_SECOND, ViewRefresh } from "./view-refresh.ts";

const SHAPE = { n: 3, r: 2, w: 2 };
const founded = viewOf({ nodes: 3, ...SHAPE });
const LIGHT = nodeNamed(99);

/** The same view with a newer entry of one member. */
function changed(view: View, node: number): View {
  const entry = view.members[node]!;
  return mergeView(view, [{ ...entry, version: entry.version + 1, hidden: !entry.hidden }], undefined);
}

class Bench {
  readonly env = new StubEnvironment(LIGHT);
  readonly refresh: ViewRefresh;
  readonly useless: NodeId[] = [];
  /** The number of replies so far for each view digest. */
  readonly answered = new Map<number, number>();
  /** The view of each member. */
  readonly views = new Map<NodeId, View>([1, 2, 3].map((n) => [nodeNamed(n), founded]));
  changes = 0;

  constructor() {
    const detector = { turnAway: (peer: NodeId) => this.useless.push(peer) };
    this.refresh = new ViewRefresh(this.env, detector, {
      candidates: () => [...this.views.keys()].filter((node) => !this.env.down.has(node)),
      changed: () => this.changes++,
    });
    this.refresh.start();
  }

  /** The view requests that the client has sent since the last call. */
  requests(): { readonly to: NodeId; readonly message: ViewRequest }[] {
    return this.env.takeSent().flatMap(({ to, message }) => {
      if (message.kind !== "view-request") return [];
      return [{ to, message }];
    });
  }

  answer({ to, message }: { readonly to: NodeId; readonly message: ViewRequest }, reply?: ViewReply["outcome"]): void {
    const view = this.views.get(to);
    if (view !== undefined) this.answered.set(digestOf(view), (this.answered.get(digestOf(view)) ?? 0) + 1);
    const told = viewReplyTo(view === undefined ? undefined : new Ring(view), message);
    this.refresh.onReply(to, reply === undefined ? told : { ...told, outcome: reply, news: undefined });
  }

  /** Replies until the client sends no more requests. Returns the number of requests. */
  settle(): number {
    let requests = 0;
    for (let [asked] = this.requests(); asked !== undefined; [asked] = this.requests()) {
      requests++;
      this.answer(asked);
    }
    return requests;
  }

  pass(ms: number): void {
    for (const name of this.env.pass(ms)) {
      if (name === "view-turn") this.refresh.onTurnTimer();
      else if (name === "view-again") this.refresh.onAgainTimer();
      else if (name === "view-overdue") this.refresh.onOverdueTimer();
    }
  }
}

/** A light client that has received its first view. */
function acquainted(): Bench {
  const bench = new Bench();
  bench.refresh.onPeerUp(nodeNamed(1));
  bench.settle();
  expect(bench.refresh.ring?.digest).toBe(digestOf(founded));
  return bench;
}

describe("a member that is asked for its view", () => {
  const ring = new Ring(founded);
  const versions = (view: View) => ({
    members: view.members.map(({ node, incarnation, version }) => ({ node, incarnation, version })),
    claims: 1,
    buckets: bucketsDigest(view.buckets),
  });

  test("says whether it differs, and sends the newer entries only when it gets the known versions", () => {
    const ask = { kind: "view-request", request: 7, digest: ring.digest, known: undefined } as const;
    expect(viewReplyTo(ring, ask)).toMatchObject({ request: 7, outcome: "same", digest: ring.digest, news: undefined });
    expect(viewReplyTo(ring, { ...ask, digest: 1 })).toMatchObject({ outcome: "differs", news: undefined });
    expect(viewReplyTo(undefined, ask)).toMatchObject({ outcome: "unknown" });
    const old = { ...founded, members: founded.members.map((member, i) => ({ ...member, version: i })) };
    const news = viewReplyTo(ring, { ...ask, digest: 1, known: versions(old) });
    expect(news.outcome).toBe("news");
    // Entry 1 has version 1 on both sides; entry 2 is newer at the requester.
    expect(news.news?.members).toEqual([founded.members[0]]);
    expect(news.news?.claims).toEqual(founded.claims);
    expect(news.news?.buckets).toBeUndefined();
  });
});

test("a light client without a view requests the complete view from the first peer that comes up", () => {
  const bench = new Bench();
  bench.refresh.onPeerUp(nodeNamed(2));
  const [first, ...more] = bench.requests();
  expect(more).toEqual([]);
  expect(first).toMatchObject({ to: nodeNamed(2), message: { digest: undefined, known: { members: [] } } });
  bench.refresh.onPeerUp(nodeNamed(3));
  expect(bench.requests()).toEqual([]);
  bench.answer(first!);
  expect(bench.refresh.ring?.view).toEqual(founded);
  expect(bench.changes).toBe(1);
});

// Paper: D41.
test("a light client that sees a newer digest in a reply asks that member immediately", () => {
  const bench = acquainted();
  const later = changed(founded, 1);
  bench.views.set(nodeNamed(3), later);
  bench.refresh.onAnswered(nodeNamed(3), digestOf(later));
  const [asked] = bench.requests();
  expect(asked).toMatchObject({ to: nodeNamed(3), message: { known: undefined } });
  bench.answer(asked!);
  expect(bench.settle()).toBe(1);
  expect(bench.refresh.ring?.digest).toBe(digestOf(later));
  expect(bench.refresh.metrics).toMatchObject({ toldStale: 1, changes: 2, viewAgeMs: 0 });
  // Some members are still stale. The client requests their view once, not after each of their replies.
  for (let i = 0; i < 10; i++) {
    bench.refresh.onAnswered(nodeNamed(1), digestOf(founded));
    bench.settle();
  }
  expect(bench.refresh.metrics).toMatchObject({ toldStale: 2, changes: 2 });
  expect(bench.refresh.ring?.digest).toBe(digestOf(later));
});

test("a member without a view, or of another cluster, is turned away", () => {
  const bench = acquainted();
  const other = changed(viewOf({ nodes: 3, n: 2, r: 1, w: 1 }), 0);
  bench.views.set(nodeNamed(1), other);
  bench.refresh.onAnswered(nodeNamed(1), digestOf(other));
  bench.settle();
  expect(bench.useless).toEqual([nodeNamed(1)]);
  expect(bench.env.notes.map(({ what }) => what)).toContain("parameters-differ");
  expect(bench.refresh.ring?.digest).toBe(digestOf(founded));
  const waiting = new Bench();
  waiting.views.delete(nodeNamed(2));
  waiting.views.delete(nodeNamed(3));
  waiting.refresh.onPeerUp(nodeNamed(1));
  waiting.answer(waiting.requests()[0]!, "unknown");
  expect(waiting.useless).toEqual([nodeNamed(1)]);
});

// Paper: E20.
test("a busy or unresponsive member is replaced by another one, with backoff", () => {
  const bench = acquainted();
  bench.views.set(nodeNamed(1), changed(founded, 0));
  bench.refresh.onAnswered(nodeNamed(1), digestOf(bench.views.get(nodeNamed(1))!));
  let asked = bench.requests();
  const waits: number[] = [];
  for (let i = 0; i < 3; i++) {
    bench.answer(asked[0]!, "busy");
    expect(bench.requests()).toEqual([]);
    const since = bench.env.now;
    for (asked = []; asked.length === 0; asked = bench.requests()) bench.pass(5);
    waits.push(bench.env.now - since);
  }
  expect(waits[2]).toBeGreaterThan(waits[0]!);
  bench.answer(asked[0]!);
  bench.settle();
  expect(bench.refresh.ring?.digest).toBe(digestOf(bench.views.get(nodeNamed(1))!));
});

test("a light client that failed to fetch a known update skips the digest check when it retries", () => {
  const bench = acquainted();
  bench.views.set(nodeNamed(1), changed(founded, 0));
  bench.refresh.onAnswered(nodeNamed(1), digestOf(bench.views.get(nodeNamed(1))!));
  const [first] = bench.requests();
  expect(first!.message.known).toBeUndefined();
  bench.answer(first!);
  const [second] = bench.requests();
  expect(second!.message.known).toBeDefined();
  bench.answer(second!, "busy");
  let asked: ReturnType<typeof bench.requests> = [];
  while (asked.length === 0) {
    bench.pass(5);
    asked = bench.requests();
  }
  expect(asked[0]!.message.known).toBeDefined();
  bench.answer(asked[0]!);
  bench.settle();
  expect(bench.refresh.ring?.digest).toBe(digestOf(bench.views.get(nodeNamed(1))!));
});

// Paper: D41, E20.
test("polls happen at the same rate whether or not the view changes", () => {
  const count = (changes: boolean): number => {
    const bench = acquainted();
    let turns = 0;
    for (let s = 0; s < 6_000; s++) {
      bench.pass(100);
      if (changes && s % 7 === 0)
        for (const node of bench.views.keys()) bench.views.set(node, changed(bench.views.get(node)!, s % 3));
      turns += bench.requests().filter((asked) => {
        bench.answer(asked);
        return asked.message.known === undefined;
      }).length;
    }
    return turns;
  };
  // 600 seconds, with one poll every 10 seconds.
  for (const changes of [false, true]) {
    expect(count(changes)).toBeGreaterThanOrEqual(54);
    expect(count(changes)).toBeLessThanOrEqual(66);
  }
});

/**
 * The reference model tracks only sets of versions. Each member has its own view, which changes and spreads, and
 * requests and replies are lost, duplicated or delayed. The light client
 *  - never has entries that no member has sent it,
 *  - never loses an entry, unless it adopts an older view after at least three replies with that view,
 *  - sends one request at a time, within its rate limit,
 *  - has everything that the members know once the failures stop.
 */
// Paper: E20.
test("the view never loses entries, requests stay within the rate limit, and the client catches up", async () => {
  const step = fc.record({
    do: fc.constantFrom("change", "spread", "told", "answer", "lose", "late", "pass", "down", "up"),
    a: fc.nat(2),
    b: fc.nat(2),
    ms: fc.nat(3_000),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
      const bench = acquainted();
      const { env, refresh, views } = bench;
      const node = (n: number): NodeId => nodeNamed(n + 1);
      let open: ReturnType<Bench["requests"]> = [];
      const past: ReturnType<Bench["requests"]> = [];
      let tokens = EXTRA_BURST + 3;
      let at = env.now;
      let known: readonly Member[] = refresh.ring!.view.members;
      const look = (): void => {
        const asked = bench.requests();
        const perMs = (EXTRA_PER_SECOND + 1_000 / (0.75 * env.config.viewRefreshMs)) / 1_000;
        tokens = Math.min(EXTRA_BURST + 3, tokens + (env.now - at) * perMs);
        at = env.now;
        tokens -= asked.filter(({ message }) => message.known === undefined).length;
        expect(tokens).toBeGreaterThanOrEqual(0);
        expect(asked.length).toBeLessThanOrEqual(1);
        if (asked.length > 0) open = asked;
        const { view } = refresh.ring!;
        if ((bench.answered.get(digestOf(view)) ?? 0) <= 3) expect(mergeView(view, known, undefined)).toBe(view);
        known = view.members;
        const told = [...views.values()].reduce((all, each) => mergeView(all, each.members, undefined), founded);
        expect(mergeView(told, view.members, undefined)).toBe(told);
      };
      for (const { do: what, a, b, ms } of steps) {
        const peer = node(a);
        if (what === "change") views.set(peer, changed(views.get(peer)!, b));
        else if (what === "spread")
          views.set(peer, mergeView(views.get(peer)!, views.get(node(b))!.members, views.get(node(b))!.claims));
        else if (what === "told") refresh.onAnswered(peer, digestOf(views.get(peer)!));
        else if (what === "pass") bench.pass(ms);
        else if (what === "up") env.down.delete(peer);
        else if (what === "down") {
          env.down.add(peer);
          refresh.onPeerDown(peer);
        } else if (what === "late") past.forEach((asked) => bench.answer(asked));
        else {
          past.push(...open);
          if (what === "answer") open.forEach((asked) => bench.answer(asked));
          open = [];
        }
        look();
      }
      env.down.clear();
      for (const peer of views.keys()) {
        for (let i = 0; i < 20 && refresh.ring?.digest !== digestOf(views.get(peer)!); i++) {
          refresh.onAnswered(peer, digestOf(views.get(peer)!));
          bench.settle();
          bench.pass(2_000);
          bench.settle();
        }
      }
      const { view } = refresh.ring!;
      for (const each of views.values()) expect(mergeView(view, each.members, each.claims)).toBe(view);
    }),
  );
});

describe("an entry that no member knows any longer", () => {
  /** The light client has a change from a member that stopped before storing it or telling another member. */
  function alone(): Bench {
    const bench = acquainted();
    bench.views.set(nodeNamed(1), changed(founded, 0));
    bench.refresh.onAnswered(nodeNamed(1), digestOf(bench.views.get(nodeNamed(1))!));
    bench.settle();
    expect(bench.refresh.ring?.digest).toBe(digestOf(changed(founded, 0)));
    bench.views.set(nodeNamed(1), founded);
    return bench;
  }
  /** Advances time until `count` polls have been answered. */
  function turns(bench: Bench, count: number): void {
    for (let i = 0; i < count;) {
      bench.pass(1_000);
      if (bench.settle() > 0) i++;
    }
  }

  test("is dropped when all members have replied with the same older view", () => {
    const bench = alone();
    turns(bench, 2);
    expect(bench.refresh.ring?.digest).toBe(digestOf(changed(founded, 0)));
    turns(bench, 2);
    expect(bench.refresh.ring?.digest).toBe(digestOf(founded));
    // Afterwards it learns of changes as usual.
    for (const node of bench.views.keys()) bench.views.set(node, changed(founded, 1));
    turns(bench, 1);
    expect(bench.refresh.ring?.digest).toBe(digestOf(changed(founded, 1)));
  });

  test("is kept while a reachable member knows it or may know it", () => {
    const bench = alone();
    bench.views.set(nodeNamed(3), changed(founded, 0));
    turns(bench, 20);
    expect(bench.refresh.ring?.digest).toBe(digestOf(changed(founded, 0)));

    const other = alone();
    // Only one of the three members answers.
    for (let answers = 0; answers < 8;) {
      other.pass(1_000);
      for (const asked of other.requests()) {
        if (asked.to !== nodeNamed(2)) continue;
        other.answer(asked);
        answers++;
      }
    }
    expect(other.refresh.ring?.digest).toBe(digestOf(changed(founded, 0)));
    other.env.down.add(nodeNamed(1)).add(nodeNamed(3));
    turns(other, 2);
    expect(other.refresh.ring?.digest).toBe(digestOf(founded));
  });
});
