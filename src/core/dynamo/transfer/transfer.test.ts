/** How a new owner obtains its data: source selection, paging, source failures, and when a partition counts as held. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { Prng } from "../../../base/prng.ts";
import { sample } from "../../../base/testing/sample.ts";
import { positionOf } from "../ring/address.ts";
import type { Config } from "../protocol/config.ts";
import { type DvvSet, EMPTY, equal, sync, update } from "../replica/dvvset.ts";
import type { DynamoEffect } from "../protocol/effect.ts";
import { PairDisk } from "../testing/exchange-pair.ts";
import { HintIndex } from "../handoff/hint-index.ts";
import type { Actor, Key, NodeId, OperationId, Partition, RequestId } from "../protocol/identifiers.ts";
import { MerkleForest, leafOf, partitionOfLeaf } from "../repair/merkle-forest.ts";
import type { TransferPage, TransferRequest, TreeRequest } from "../protocol/message.ts";
import { Replica } from "../replica/replica.ts";
import { Ring } from "../ring/ring.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";
import { EmptyPartitions } from "./empty-partitions.ts";
import { Transfer } from "./transfer.ts";
import { TransferServer } from "./transfer-server.ts";
import { TreeExchangeServer } from "../repair/tree-exchange-server.ts";
import type { TreeExchange } from "../repair/tree-exchange.ts";

const PARTITIONS = 8;
const SELF = nodeNamed(1);
/** The partitions that node 1 owns in a ring of four nodes with n = 3. */
const OWNED: readonly Partition[] = [0, 2, 3, 4, 6, 7];
const SOURCES = [2, 3, 4].map(nodeNamed);
const TIMEOUT_MS = 4_000;

const partitionOfKey = (key: Key): Partition => partitionOfLeaf(leafOf(positionOf(key), PARTITIONS));
const actor = "a".repeat(48) as Actor;
let operations = 0;
function put(set: DvvSet = EMPTY): DvvSet {
  const operation = (++operations).toString(16).padStart(32, "0") as OperationId;
  const version = { operation, at: operations, value: new Uint8Array(100), checksum: operations };
  return update(set, set.clock, actor, version).set;
}
const keys = Array.from({ length: 400 }, (_, i) => `carts/${i}` as Key);
const keysIn = (partition: Partition, count: number): Key[] =>
  keys.filter((key) => partitionOfKey(key) === partition).slice(0, count);

/** Nodes 2 to 4 hold everything. Node 1 holds what `held` says. */
const viewWith = (held: ReadonlySet<Partition>, holds: (node: number, partition: Partition) => boolean = () => true) =>
  viewOf({ nodes: 4, n: 3, r: 2, w: 2, holds: (node, p) => (node === 1 ? held.has(p) : holds(node, p)) });

interface Asked extends TransferRequest {
  readonly to: NodeId;
}

/** A joining node. The test plays its disk and its sources. */
class Newcomer {
  readonly env: StubEnvironment;
  readonly forest = new MerkleForest();
  readonly merged: { readonly key: Key; readonly request: RequestId }[] = [];
  readonly exchanges: { readonly peer: NodeId; readonly partition: Partition }[] = [];
  readonly told: (readonly Partition[])[] = [];
  readonly transfer: Transfer;
  /** False while no exchange can begin. */
  exchangesBegin = true;

  constructor(owed: readonly Partition[], config: Partial<Config> = {}) {
    const held = new Set(OWNED.filter((partition) => !owed.includes(partition)));
    this.env = new StubEnvironment(SELF, viewWith(held), { transferTimeoutMs: TIMEOUT_MS, ...config });
    const replica: Pick<Replica, "merge"> = {
      merge: (key, _, purpose, origin) => {
        expect([purpose, origin.kind]).toEqual(["transfer", "transfer"]);
        if (origin.kind === "transfer") this.merged.push({ key, request: origin.request });
      },
    };
    const exchange: Pick<TreeExchange, "start"> = {
      start: (peer, [partition], direction, purpose) => {
        expect([direction, purpose]).toEqual(["pull", { kind: "transfer" }]);
        if (this.exchangesBegin) this.exchanges.push({ peer, partition: partition! });
        return this.exchangesBegin;
      },
    };
    const membership = { hold: (partitions: readonly Partition[]) => this.told.push(partitions) };
    this.transfer = new Transfer(this.env, this.forest, replica, exchange, membership, new EmptyPartitions(this.env));
  }

  /** The page requests sent since the last call. */
  asked(): Asked[] {
    return this.env
      .takeSent()
      .flatMap(({ to, message }) => (message.kind === "transfer-request" ? [{ to, ...message }] : []));
  }

  /** Asserts that exactly one page was requested, and returns that request. */
  askedOne(): Asked {
    const asked = this.asked();
    expect(asked).toHaveLength(1);
    return asked[0]!;
  }

  /** The bulk emptiness requests sent since the last call. Other messages are dropped. */
  questions(): (TreeRequest & { readonly to: NodeId })[] {
    return this.env
      .takeSent()
      .flatMap(({ to, message }) => (message.kind === "tree-request" ? [{ to, ...message }] : []));
  }

  /** Makes every queried source reply that it has records in these partitions. */
  answer(filled: readonly Partition[]): void {
    for (const { to, request, nodes } of this.questions()) {
      const differing = nodes.flatMap(({ index }) => (filled.includes(index) ? [{ index, children: [] }] : []));
      this.transfer.onTreeReply(to, { kind: "tree-reply", request, level: 0, refused: [], differing });
    }
  }

  page({ request, partition }: Asked, of: readonly Key[], next?: string): TransferPage {
    const records = of.map((key) => ({ key, set: put() }));
    return { kind: "transfer-page", request, partition, outcome: "page", records, next };
  }

  refusal({ request, partition }: Asked): TransferPage {
    return { kind: "transfer-page", request, partition, outcome: "refused", records: [], next: undefined };
  }

  /** Completes the oldest pending merges as durable or refused. */
  complete(kind: "stored" | "refused", count = this.merged.length): void {
    for (const { key, request } of this.merged.splice(0, count)) {
      const origin = { kind: "transfer", request } as const;
      this.transfer.onCompletion(
        kind === "stored"
          ? { kind, origin, key, durability: "strict" }
          : { kind, origin, key, refusal: "storage", siblings: 0 },
      );
    }
  }

  pass(spanMs: number): void {
    for (const name of this.env.pass(spanMs)) {
      if (name === "transfer") this.transfer.onTimer();
      if (name === "announce") this.transfer.onAnnounceTimer();
    }
  }

  get source(): NodeId | undefined {
    return this.transfer.progress[0]?.source;
  }
}

describe("copying a partition", () => {
  // Paper: D36.
  test("is due when this node owns it and does not hold it", () => {
    const newcomer = new Newcomer([2, 7]);
    expect(newcomer.transfer.owed()).toEqual([2, 7]);
    expect(new Newcomer([]).transfer.owed()).toEqual([]);
    newcomer.env.ring = undefined;
    newcomer.transfer.onRing();
    expect([newcomer.transfer.owed(), newcomer.asked()]).toEqual([[], []]);
  });

  // Paper: D36.
  test("requests each page once the previous one is durable, and announces the partition at the end", () => {
    const newcomer = new Newcomer([0]);
    const [a, b, c] = keysIn(0, 3) as [Key, Key, Key];
    newcomer.transfer.onRing();
    const first = newcomer.askedOne();
    expect(first).toMatchObject({
      partition: 0,
      after: "",
      bytesMax: newcomer.env.config.transferPageBytesMax,
    });
    newcomer.transfer.onPage(first.to, newcomer.page(first, [a, b], "later"));
    expect(newcomer.merged.map(({ key }) => key)).toEqual([a, b]);
    newcomer.complete("stored", 1);
    expect(newcomer.asked()).toEqual([]);
    newcomer.complete("stored", 1);
    const second = newcomer.askedOne();
    expect(second).toMatchObject({ to: first.to, partition: 0, after: "later" });
    newcomer.transfer.onPage(second.to, newcomer.page(second, [c]));
    newcomer.pass(0);
    expect(newcomer.told).toEqual([]);
    expect(newcomer.transfer.progress).toEqual([{ partition: 0, source: first.to, records: 3 }]);
    newcomer.complete("stored");
    newcomer.pass(0);
    expect(newcomer.told).toEqual([[0]]);
    expect(newcomer.transfer.progress).toEqual([]);
  });

  test("takes one empty page when the partition is empty", () => {
    const newcomer = new Newcomer([0]);
    newcomer.transfer.onRing();
    const asked = newcomer.askedOne();
    newcomer.transfer.onPage(asked.to, newcomer.page(asked, []));
    newcomer.pass(0);
    expect(newcomer.told).toEqual([[0]]);
  });

  test("runs for a limited number of partitions at a time, spread across sources", () => {
    const newcomer = new Newcomer(OWNED, { transfersInFlightMax: 4 });
    newcomer.transfer.onRing();
    newcomer.answer(OWNED);
    const asked = newcomer.asked();
    expect(asked).toHaveLength(4);
    const [first] = asked;
    newcomer.transfer.onPage(first!.to, newcomer.page(first!, []));
    asked.push(newcomer.askedOne());
    newcomer.transfer.onPage(asked[1]!.to, newcomer.page(asked[1]!, []));
    asked.push(newcomer.askedOne());
    const sources = new Map(asked.map(({ partition, to }) => [partition, to]));
    expect([...sources.keys()].sort()).toEqual(OWNED);
    expect(new Set(sources.values()).size).toBe(SOURCES.length);
    // Even partitions with the same sources begin with different ones.
    expect(sources.get(0)).not.toBe(sources.get(4));
  });

  test("begins when a source answers again", () => {
    const newcomer = new Newcomer([3]);
    for (const source of SOURCES) newcomer.env.down.add(source);
    newcomer.transfer.onRing();
    newcomer.pass(TIMEOUT_MS);
    expect(newcomer.asked()).toEqual([]);
    expect(newcomer.transfer.progress).toEqual([{ partition: 3, source: undefined, records: 0 }]);
    newcomer.env.down.delete(nodeNamed(4));
    newcomer.pass(TIMEOUT_MS);
    expect(newcomer.askedOne().to).toBe(nodeNamed(4));
  });
});

describe("when many partitions are owed", () => {
  const begun = (): Newcomer => {
    const newcomer = new Newcomer(OWNED, { transfersInFlightMax: 2 });
    for (const source of SOURCES.slice(2)) newcomer.env.down.add(source);
    newcomer.transfer.onRing();
    return newcomer;
  };

  test("one request to each source finds the empty ones, and only the others are copied", () => {
    const newcomer = begun();
    expect(newcomer.env.effects).toHaveLength(2);
    newcomer.answer([3]);
    const asked = newcomer.askedOne();
    expect(asked.partition).toBe(3);
    newcomer.transfer.onPage(asked.to, newcomer.page(asked, []));
    newcomer.pass(0);
    expect(newcomer.told).toEqual([OWNED]);
  });

  test("a refused partition is not treated as empty, and is retried with exponential backoff", () => {
    const newcomer = begun();
    const askedAt = new Set<number>();
    for (let ms = 0; ms < 2_000; ms += 10) {
      for (let open = newcomer.questions(); open.length > 0; open = newcomer.questions())
        for (const { to, request, nodes } of open) {
          askedAt.add(ms);
          const refused = nodes.map(({ index }) => index);
          newcomer.transfer.onTreeReply(to, { kind: "tree-reply", request, level: 0, refused, differing: [] });
        }
      newcomer.pass(10);
    }
    expect([...askedAt]).toEqual([0, 50, 150, 350, 750, 1_550]);
    expect(newcomer.told).toEqual([]);
  });

  test("the partitions of an unresponsive source are copied individually", () => {
    const newcomer = begun();
    newcomer.questions();
    newcomer.pass(TIMEOUT_MS / 2);
    expect(newcomer.asked()).toEqual([]);
    newcomer.pass(TIMEOUT_MS / 2);
    expect(newcomer.asked()).toHaveLength(2);
    expect(newcomer.told).toEqual([]);
  });
});

describe("when a source fails, another one continues", () => {
  const ways: Readonly<Record<string, (newcomer: Newcomer, asked: Asked) => void>> = {
    "it refuses": (newcomer, asked) => newcomer.transfer.onPage(asked.to, newcomer.refusal(asked)),
    "it goes down": (newcomer, asked) => {
      newcomer.env.down.add(asked.to);
      newcomer.transfer.onPeerDown(asked.to);
    },
    "it falls silent": (newcomer) => {
      newcomer.pass(TIMEOUT_MS / 2);
      newcomer.pass(TIMEOUT_MS / 2);
    },
    "a record of its page could not be stored here": (newcomer, asked) => {
      newcomer.transfer.onPage(asked.to, newcomer.page(asked, keysIn(0, 2)));
      newcomer.complete("refused", 1);
      newcomer.pass(TIMEOUT_MS / 2);
    },
    "it is no longer a quorum member": (newcomer) => {
      const { source } = newcomer;
      newcomer.env.ring = new Ring(viewWith(new Set(OWNED.slice(1)), (node) => nodeNamed(node) !== source));
      newcomer.transfer.onRing();
    },
  };

  test.each(Object.keys(ways))("%s", (way) => {
    const newcomer = new Newcomer([0], { transfersInFlightMax: 1 });
    newcomer.transfer.onRing();
    const first = newcomer.askedOne();
    ways[way]!(newcomer, first);
    const second = newcomer.askedOne();
    expect(second.to).not.toBe(first.to);
    expect([second.partition, second.after]).toEqual([0, ""]);
    // Later messages of the first source, and records of its page that were still being stored, no longer count.
    newcomer.transfer.onPage(first.to, newcomer.page(first, []));
    newcomer.complete("stored");
    newcomer.pass(0);
    expect([newcomer.told, newcomer.asked()]).toEqual([[], []]);
    newcomer.transfer.onPage(second.to, newcomer.page(second, []));
    newcomer.pass(0);
    expect(newcomer.told).toEqual([[0]]);
  });

  test("a failed source is retried by the timer, only after all other sources", () => {
    const newcomer = new Newcomer([0]);
    newcomer.transfer.onRing();
    const refusing: NodeId[] = [];
    for (let asked = newcomer.asked(); asked.length > 0; asked = newcomer.asked()) {
      refusing.push(asked[0]!.to);
      newcomer.transfer.onPage(asked[0]!.to, newcomer.refusal(asked[0]!));
    }
    expect([...refusing].sort()).toEqual(SOURCES);
    newcomer.pass(TIMEOUT_MS / 2);
    expect(newcomer.askedOne().to).toBe(refusing[0]);
  });

  test("the only reachable source is retried by the timer, although the others have not been tried", () => {
    const newcomer = new Newcomer([0]);
    newcomer.env.down.add(nodeNamed(2)).add(nodeNamed(3));
    newcomer.transfer.onRing();
    const only = newcomer.askedOne();
    newcomer.transfer.onPage(only.to, newcomer.refusal(only));
    newcomer.pass(TIMEOUT_MS / 2);
    expect(newcomer.askedOne().to).toBe(only.to);
  });

  test("a source that reconnects is retried immediately, even if it had failed", () => {
    const newcomer = new Newcomer([0]);
    newcomer.env.down.add(nodeNamed(2)).add(nodeNamed(3));
    newcomer.transfer.onRing();
    const only = newcomer.askedOne();
    newcomer.transfer.onPage(only.to, newcomer.refusal(only));
    expect(newcomer.asked()).toEqual([]);
    newcomer.transfer.onPeerUp(only.to);
    expect(newcomer.askedOne().to).toBe(only.to);
  });

  test("a source that refused is asked again when the ring changes", () => {
    const newcomer = new Newcomer([0]);
    newcomer.env.down.add(nodeNamed(2)).add(nodeNamed(3));
    newcomer.transfer.onRing();
    const only = newcomer.askedOne();
    newcomer.transfer.onPage(only.to, newcomer.refusal(only));
    newcomer.transfer.onRing();
    expect(newcomer.askedOne().to).toBe(only.to);
  });
});

describe("a page is ignored", () => {
  test("from another peer, of another partition, for another request, or when it arrives twice", () => {
    const newcomer = new Newcomer([0]);
    newcomer.transfer.onRing();
    const asked = newcomer.askedOne();
    const page = newcomer.page(asked, keysIn(0, 1));
    const other = SOURCES.find((source) => source !== asked.to)!;
    newcomer.transfer.onPage(other, page);
    newcomer.transfer.onPage(asked.to, { ...page, partition: 2 });
    newcomer.transfer.onPage(asked.to, { ...page, request: asked.request + 1 });
    expect(newcomer.merged).toEqual([]);
    newcomer.transfer.onPage(asked.to, page);
    newcomer.transfer.onPage(asked.to, page);
    expect(newcomer.merged).toHaveLength(1);
  });
});

describe("data that is already stored locally", () => {
  /** An earlier attempt has brought some records of the partition. */
  function begun(): Newcomer {
    const newcomer = new Newcomer([0]);
    newcomer.forest.set(5, 77);
    newcomer.transfer.onRing();
    expect(newcomer.asked()).toEqual([]);
    return newcomer;
  }

  // Paper: D36.
  test("is not copied again, because trees are compared", () => {
    const newcomer = begun();
    const { peer } = newcomer.exchanges[0]!;
    expect(newcomer.exchanges).toEqual([{ peer, partition: 0 }]);
    newcomer.transfer.onExchanged(
      SOURCES.find((source) => source !== peer)!,
      0,
      true,
      3,
    );
    newcomer.transfer.onExchanged(peer, 2, true, 3);
    newcomer.pass(0);
    expect(newcomer.told).toEqual([]);
    newcomer.transfer.onExchanged(peer, 0, true, 3);
    newcomer.pass(0);
    expect(newcomer.told).toEqual([[0]]);
  });

  test("is compared with the next source when an exchange fails", () => {
    const newcomer = begun();
    newcomer.transfer.onExchanged(newcomer.exchanges[0]!.peer, 0, false, 3);
    newcomer.pass(0);
    expect(newcomer.told).toEqual([]);
    expect(newcomer.exchanges).toHaveLength(2);
    expect(newcomer.exchanges[1]!.peer).not.toBe(newcomer.exchanges[0]!.peer);
    expect(newcomer.transfer.progress).toMatchObject([{ records: 3 }]);
  });

  test("is compared later when no exchange can begin now", () => {
    const newcomer = new Newcomer([0]);
    newcomer.forest.set(5, 77);
    newcomer.exchangesBegin = false;
    newcomer.transfer.onRing();
    expect(newcomer.source).toBeUndefined();
    newcomer.exchangesBegin = true;
    newcomer.pass(TIMEOUT_MS / 2);
    expect(newcomer.exchanges).toHaveLength(1);
  });

  test("is compared after a paged copy was interrupted", () => {
    const newcomer = new Newcomer([0]);
    newcomer.transfer.onRing();
    const asked = newcomer.askedOne();
    newcomer.forest.set(5, 77);
    newcomer.env.down.add(asked.to);
    newcomer.transfer.onPeerDown(asked.to);
    expect([newcomer.asked(), newcomer.exchanges.length]).toEqual([[], 1]);
  });
});

describe("announcing held partitions", () => {
  const copied = (newcomer: Newcomer): void => {
    for (const asked of newcomer.asked()) newcomer.transfer.onPage(asked.to, newcomer.page(asked, []));
  };

  test("is batched, and happens once per partition", () => {
    const newcomer = new Newcomer(OWNED, { transfersInFlightMax: 4 });
    newcomer.transfer.onRing();
    newcomer.answer([6, 7]);
    // The other two partitions are being copied, so the announcement waits a little for them.
    newcomer.pass(499);
    expect(newcomer.told).toEqual([]);
    newcomer.pass(1);
    expect(newcomer.told).toEqual([[0, 2, 3, 4]]);
    copied(newcomer);
    newcomer.pass(0);
    expect(newcomer.told).toEqual([
      [0, 2, 3, 4],
      [6, 7],
    ]);
    newcomer.transfer.onAnnounceTimer();
    newcomer.pass(10 * TIMEOUT_MS);
    expect(newcomer.told).toHaveLength(2);
    expect(newcomer.asked()).toEqual([]);
  });

  test("ends the copying, and a partition that is lost later is copied again", () => {
    const newcomer = new Newcomer([0]);
    newcomer.transfer.onRing();
    copied(newcomer);
    newcomer.pass(0);
    newcomer.env.ring = new Ring(viewWith(new Set(OWNED)));
    newcomer.transfer.onRing();
    expect(newcomer.transfer.owed()).toEqual([]);
    newcomer.env.ring = new Ring(viewWith(new Set(OWNED.slice(1))));
    newcomer.transfer.onRing();
    expect(newcomer.askedOne().partition).toBe(0);
  });

  test("does not happen when another node owns the partition by then", () => {
    for (const when of ["while it is copied", "before it is told"]) {
      const newcomer = new Newcomer([0]);
      newcomer.transfer.onRing();
      const asked = newcomer.askedOne();
      const page = newcomer.page(asked, []);
      if (when !== "while it is copied") newcomer.transfer.onPage(asked.to, page);
      const { claims, ...view } = viewWith(new Set(OWNED.slice(1)));
      const others = [{ owner: nodeNamed(4), version: 2 }, ...claims.slice(1)];
      newcomer.env.ring = new Ring({ ...view, claims: others });
      newcomer.transfer.onRing();
      newcomer.transfer.onPage(asked.to, page);
      newcomer.pass(TIMEOUT_MS);
      expect(newcomer.told, when).toEqual([]);
      expect(newcomer.transfer.progress, when).toEqual([]);
    }
  });
});

// Paper: D36.
test("despite random failures only complete and durable partitions are announced, and in the end all are", async () => {
  await fc.assert(
    fc.property(
      fc.integer(),
      fc.integer({ min: 0, max: 400 }),
      fc.constantFrom(0, 0.1, 0.3),
      (seed, count, failing) => {
        const prng = Prng.fromNumber(seed);
        let faulty = failing > 0;
        const fails = (): boolean => faulty && prng.chance(failing);

        const records = keys.slice(0, count).map((key) => [key, put()] as const);
        const env = new StubEnvironment(SELF, viewWith(new Set()), {
          transferTimeoutMs: TIMEOUT_MS,
          transferPageBytesMax: 1_000,
          transfersInFlightMax: 3,
        });
        const forest = new MerkleForest();
        const disk = new PairDisk();
        const replica = new Replica(env, new HintIndex(), forest);
        const sources = new Map(
          SOURCES.map((node) => {
            const own = new StubEnvironment(node, viewWith(new Set()));
            const theirs = new PairDisk();
            theirs.fill(records);
            const trees = new MerkleForest();
            for (const [key] of records) trees.add(leafOf(positionOf(key), PARTITIONS), 1);
            const treeServer = new TreeExchangeServer(own, trees, replica, {
              corrected: () => undefined,
              isSending: () => false,
            });
            return [node, { env: own, disk: theirs, source: new TransferServer(own), treeServer }];
          }),
        );
        const missing = (partition: Partition): Key[] =>
          records.flatMap(([key, set]) => {
            const here = partitionOfKey(key) === partition ? disk.get(key) : { set };
            return here !== undefined && typeof here !== "string" && equal(sync(here.set, set), here.set) ? [] : [key];
          });
        const held = new Set<Partition>();
        const exchanges: { readonly peer: NodeId; readonly partition: Partition }[] = [];
        const exchange: Pick<TreeExchange, "start"> = {
          start: (peer, [partition]) => {
            if (!fails()) exchanges.push({ peer, partition: partition! });
            return exchanges.at(-1)?.partition === partition;
          },
        };
        const membership = {
          hold: (partitions: readonly Partition[]) => {
            for (const partition of partitions) {
              expect(missing(partition)).toEqual([]);
              expect(held.has(partition)).toBe(false);
              held.add(partition);
            }
            env.ring = new Ring(viewWith(held));
            transfer.onRing();
          },
        };
        const transfer: Transfer = new Transfer(env, forest, replica, exchange, membership, new EmptyPartitions(env));

        const performHere = (effect: DynamoEffect): void => {
          if (effect.kind === "load") replica.onLoaded(effect.ticket, fails() ? ["failed"] : disk.load(effect));
          else if (effect.kind === "store") {
            const failed = fails();
            if (!failed || prng.chance(0.5)) disk.write(effect.writes);
            if (failed) replica.onFailed(effect.ticket);
            else replica.onStored(effect.ticket);
          } else if (effect.kind === "send" && effect.message.kind === "transfer-request") {
            if (!fails()) sources.get(effect.to)!.source.onRequest(SELF, effect.message);
          } else if (effect.kind === "send" && effect.message.kind === "tree-request") {
            if (!fails()) sources.get(effect.to)!.treeServer.onTreeRequest(SELF, effect.message);
          } else expect.unreachable(effect.kind);
        };
        const performThere = (node: NodeId, effect: DynamoEffect): void => {
          const { source, disk: theirs } = sources.get(node)!;
          if (effect.kind === "scan") {
            const { entries, done } = theirs.scan(effect);
            const unreadable = fails() ? prng.pick(entries) : undefined;
            const read = entries.map((entry) =>
              entry === unreadable ? { ...entry, record: "failed" as const } : entry,
            );
            if (fails()) source.onFailed(effect.ticket);
            else source.onScanned(effect.ticket, read, done);
          } else if (effect.kind === "send" && effect.message.kind === "transfer-page" && !fails())
            transfer.onPage(node, effect.message);
          else if (effect.kind === "send" && effect.message.kind === "tree-reply" && !fails())
            transfer.onTreeReply(node, effect.message);
        };
        /** Simulates a complete or partial tree exchange. */
        const exchanged = ({ peer, partition }: { readonly peer: NodeId; readonly partition: Partition }): void => {
          const settles = !fails();
          const lacking = missing(partition);
          for (const [key, set] of records)
            if (lacking.includes(key) && (settles || prng.chance(0.5))) disk.replace(key, set);
          transfer.onExchanged(peer, partition, settles, lacking.length);
        };

        transfer.onRing();
        for (let turn = 0; turn < 20_000 && held.size < OWNED.length; turn++) {
          if (turn > 2_000) faulty = false;
          for (let done = env.completions.shift(); done !== undefined; done = env.completions.shift())
            transfer.onCompletion(done);
          const ready = [SELF, ...SOURCES].filter(
            (node) => (node === SELF ? env : sources.get(node)!.env).effects.length > 0,
          );
          if (ready.length > 0) {
            const node = prng.pick(ready)!;
            const effect = (node === SELF ? env : sources.get(node)!.env).effects.shift()!;
            if (node === SELF) performHere(effect);
            else performThere(node, effect);
          } else if (exchanges.length > 0) exchanged(exchanges.shift()!);
          else {
            const peer = prng.pick(SOURCES)!;
            if (env.down.delete(peer)) transfer.onPeerUp(peer);
            else if (fails()) {
              env.down.add(peer);
              transfer.onPeerDown(peer);
            }
            for (const name of env.pass(500)) {
              if (name === "transfer") transfer.onTimer();
              if (name === "announce") transfer.onAnnounceTimer();
            }
          }
          expect(transfer.progress.length).toBeLessThanOrEqual(3);
        }
        expect([...held].sort((a, b) => a - b)).toEqual(OWNED);
      },
    ),
    { numRuns: sample(100) },
  );
});
