/**
 * Every mechanism in the two papers, with its status in Tabring and the evidence for it. Rows D1 to D51 come from
 * "Dynamo: Amazon's Highly Available Key-value Store" (SOSP 2007) and later discussions of it. Rows E1 to E22 come from
 * "Amazon DynamoDB" (ATC 2022). `npm run paper` prints the rows, and `mechanisms.test.ts` checks that everything they
 * refer to exists. Each row has one of these verdicts:
 *
 *   works      implemented, and its tests would fail without it; `limits` says how it differs from the paper
 *   lesson     nothing to implement: an outcome, an assumption, or a part that has no counterpart among tabs
 *   out        deliberately omitted
 *   missing    not implemented, or not yet tested
 *
 * A test names the rows that it proves in a comment above it: `// Paper: D3, E9.` (`test-titles.ts`).
 */

import type { Invariant } from "../checkers/invariant.ts";
import type { FaultClass } from "../faults/fault-plan.ts";
import type { SometimesPoint, versionsReadPoints } from "../checkers/sometimes.ts";

export const verdicts = ["works", "lesson", "out", "missing"] as const;
export type Verdict = (typeof verdicts)[number];

interface Evidence {
  /** The paper and its section, or "notes on …" if the mechanism comes from a discussion of the paper. */
  readonly from: string;
  readonly title: string;
  /** The files that implement the mechanism. */
  readonly source?: readonly string[];
  /** Files of `src/sim/scenarios`, without `.txt`. */
  readonly scenarios?: readonly string[];
  /**
   * The simulator's coverage points, invariants and fault classes (`sometimes.ts`, `invariant.ts`, `fault-plan.ts`).
   * Seeds 1 to 100 reach every point.
   */
  readonly points?: readonly (SometimesPoint | (typeof versionsReadPoints)[number])[];
  readonly invariants?: readonly Invariant[];
  readonly faults?: readonly FaultClass[];
  /** The npm scripts that measure or demonstrate the mechanism. */
  readonly commands?: readonly string[];
  /** How the implementation differs from the paper. */
  readonly limits?: string;
}

/** A row whose verdict is not "works" gives its reason in a field that is named after the verdict. */
type Reasons = { readonly [Other in Exclude<Verdict, "works">]?: string };

export interface Mechanism extends Evidence {
  readonly id: string;
  readonly verdict: Verdict;
  /** Defined for every verdict other than "works". */
  readonly reason: string | undefined;
}

const rows: Readonly<Record<string, Evidence & Reasons>> = {
  D1: {
    from: "Dynamo 4.1",
    title:
      "get returns all conflicting versions and an opaque context, which the next put passes back; a context of " +
      "another key is refused",
    source: [
      "src/client/store/raw-calls.ts",
      "src/host/wire/context.ts",
      "src/core/dynamo/requests/put-coordinator.ts",
      "src/core/dynamo/requests/get-coordinator.ts",
    ],
    scenarios: ["context-of-a-put"],
    invariants: ["no-vanishing", "no-fabrication"],
  },
  D2: {
    from: "Dynamo 2.1, 4.1",
    title: "keys and values are opaque bytes, values up to 1 MiB, found by their key alone",
    source: ["src/host/driver/request.ts", "src/host/wire/codec.ts"],
    limits: "Keys are text or bytes of 1 to 1,024 bytes. The part before the first slash is the name of a bucket.",
  },
  D3: {
    from: "Dynamo 4.1",
    title: "the MD5 of a key is its position of 128 bits on the ring",
    source: ["src/base/md5.ts", "src/core/dynamo/ring/address.ts"],
  },
  D4: {
    from: "Dynamo 4.2",
    title:
      "consistent hashing: the first node clockwise from a key owns it, and a node that joins or leaves " +
      "moves only its own share",
    source: [
      "src/core/dynamo/ring/placement.ts",
      "src/core/dynamo/ring/token-claims.ts",
      "src/core/dynamo/ring/ring.ts",
    ],
    invariants: ["placement"],
  },
  D5: {
    from: "Dynamo 4.2",
    title:
      "virtual nodes: each node has many tokens, in proportion to its capacity, so that many others share " +
      "the load of a lost node",
    source: ["src/core/dynamo/ring/placement.ts", "src/core/dynamo/ring/token-claims.ts"],
  },
  D6: {
    from: "Dynamo 6.2",
    title: "strategy 1: T random tokens for each node; the gaps between tokens are its ranges",
    source: ["src/core/dynamo/ring/placement.ts"],
    scenarios: ["random-tokens"],
    points: ["partition dropped in placement 1"],
    commands: ["paper:balance"],
    limits:
      "Tokens are rounded to Q slots, so that nodes always store, compare and move one of Q equal parts. So a join " +
      "never scans a whole disk or rebuilds a tree, which this strategy costs in the paper.",
  },
  D7: {
    from: "Dynamo 6.2",
    title: "strategy 2: T random tokens for each node decide only which node holds which of Q equal partitions",
    source: ["src/core/dynamo/ring/placement.ts"],
    points: ["partition dropped in placement 2"],
    commands: ["paper:balance"],
  },
  D8: {
    from: "Dynamo 6.2",
    title:
      "strategy 3, the default: Q equal partitions, Q/S tokens for each node; a joining node takes tokens from " +
      "others, and a leaving one distributes its own",
    source: [
      "src/core/dynamo/ring/token-claims.ts",
      "src/core/dynamo/ring/token-spacing.ts",
      "src/core/dynamo/membership/local-membership.ts",
    ],
    scenarios: ["joined-at-the-same-moment"],
    points: ["partition held", "partition dropped"],
    invariants: ["placement"],
    limits:
      "The coordination that the paper requires is a versioned claim for each token, merged by gossip. Tokens of a " +
      "leaving node go to the nodes with the fewest, not to random ones. A partition is a range of keys in one " +
      "store, not a file of its own.",
  },
  D9: {
    from: "Dynamo 6.2, figure 8",
    title:
      "load balancing efficiency by the size of the membership metadata, for the three strategies " +
      "with 30 nodes and N=3",
    source: ["src/sim/paper/figures/balance.ts"],
    commands: ["paper:balance"],
    limits:
      "The paper does not give its unit of size: both entries and encoded bytes are shown, and they rank the " +
      "strategies slightly differently.",
  },
  D10: {
    from: "Dynamo 6.2, figure 6",
    title: "a node is out of balance if its load is more than 15% from the mean over 30 minutes",
    source: [
      "src/core/dynamo/statistics/statistics.ts",
      "src/core/dynamo/statistics/statistics-recorder.ts",
      "src/sim/paper/figures/balance.ts",
    ],
    commands: ["paper:balance"],
    limits:
      "The fair share depends on a node's capacity. The paper's 20% and 10% describe Amazon's traffic; the figures " +
      "here come from random keys.",
  },
  D11: {
    from: "Dynamo 4.2, 6.6",
    title: "every node has the complete routing table, whose size is of order Q: one hop reaches an owner",
    source: [
      "src/core/dynamo/ring/ring.ts",
      "src/core/dynamo/membership/membership.ts",
      "src/core/dynamo/membership/gossip.ts",
    ],
    invariants: ["routing", "placement"],
    limits: "At most 4,096 partitions. As in the paper, this is for hundreds of nodes.",
  },
  D12: {
    from: "Dynamo 4.3",
    title: "each key is replicated at N distinct nodes, the next ones clockwise; N is set for each cluster",
    source: ["src/core/dynamo/ring/ring.ts", "src/core/dynamo/requests/put-coordinator.ts"],
    invariants: ["convergence", "no-lost-write", "copies-kept"],
    limits: "With fewer members than N there are as many replicas as members. A bucket has no N of its own.",
  },
  D13: {
    from: "Dynamo 4.3",
    title:
      "the preference list is longer than N, contains each node once, is the same everywhere, and " +
      "spreads over data centres",
    source: ["src/core/dynamo/ring/ring.ts", "src/core/dynamo/ring/token-spacing.ts"],
    limits: "A data centre is a zone here: by default one browser profile on one device.",
  },
  D14: {
    from: "Dynamo 4.5, 5",
    title: "any node accepts any request, and forwards it if it is not among the top N of the preference list",
    source: ["src/core/dynamo/requests/forwarding.ts", "src/core/node.ts"],
    scenarios: ["always-writable"],
    points: ["put forwarded", "stand-in coordinated", "owners out of reach"],
    invariants: ["routing", "answered"],
    limits: "If no owner can be reached, the node that was asked coordinates as a fallback.",
  },
  D15: {
    from: "Dynamo 5",
    title: "the node that answered the preceding read first, remembered in the context, coordinates the write",
    source: ["src/core/dynamo/requests/forwarding.ts", "src/host/wire/context.ts"],
    points: ["write coordinator taken from the context"],
    invariants: ["read-your-writes"],
  },
  D16: {
    from: "Dynamo 4.5",
    title:
      "put: the coordinator creates a new version, stores it and sends it to the N highest-ranked reachable nodes; " +
      "it is done when W have it",
    source: [
      "src/core/dynamo/requests/put-coordinator.ts",
      "src/core/dynamo/replica/replica.ts",
      "src/core/dynamo/replica/mint.ts",
    ],
    invariants: ["durable-before-ack", "no-lost-write", "unique-dots"],
    limits:
      "The coordinator sends the record while it is storing it, and counts itself once it is durable. With more than " +
      "N holders the quorums grow.",
  },
  D17: {
    from: "Dynamo 4.5",
    title:
      "get: the coordinator asks the N highest-ranked reachable nodes, and answers after R replies with all " +
      "causally unrelated versions",
    source: ["src/core/dynamo/requests/get-coordinator.ts"],
    points: ["siblings read", "get saw 2 versions"],
    invariants: ["no-fabrication", "strict-quorum"],
  },
  D18: {
    from: "Dynamo 5",
    title:
      "each read is a state machine: send, wait, fail at the timeout, gather the versions, reconcile " +
      "them, create the context",
    source: ["src/core/dynamo/requests/get-coordinator.ts", "src/core/dynamo/requests/hedging.ts"],
    scenarios: ["quorum-lost-and-regained"],
    points: ["get failed", "put failed"],
    invariants: ["answered", "bounded"],
  },
  D19: {
    from: "Dynamo 5",
    title:
      "read repair: after the answer, the state machine sends the newest version to replicas that " +
      "returned an older one",
    source: ["src/core/dynamo/requests/get-coordinator.ts"],
    scenarios: ["read-repair-and-a-newer-write"],
    points: ["read repaired"],
    invariants: ["convergence"],
  },
  D20: {
    from: "Dynamo 4.5, 6",
    title:
      "R + W > N gives overlapping quorums; a request is as slow as the slowest of its R or W replicas; " +
      "(3,2,2), (3,1,3), (3,3,1)",
    source: ["src/core/dynamo/requests/quorum.ts", "src/core/dynamo/requests/request-quorum.ts"],
    scenarios: ["sloppy-quorum-is-not-strict"],
    invariants: ["strict-quorum", "read-your-writes"],
    limits:
      "R + W > N is not strong consistency: fallbacks break the overlap, and concurrent writes become " +
      "siblings even with it.",
  },
  D21: {
    from: "Dynamo 4.6",
    title: "sloppy quorum: requests use the first N healthy nodes of the preference list, not simply the first N",
    source: ["src/core/dynamo/requests/put-coordinator.ts", "src/core/dynamo/requests/get-coordinator.ts"],
    scenarios: ["always-writable", "sloppy-quorum-is-not-strict", "owner-and-stand-in", "owners-asked-for"],
    points: ["sloppy quorum"],
    invariants: ["no-lost-write"],
  },
  D22: {
    from: "Dynamo 4.6",
    title:
      "hinted handoff: a fallback stores the replica with a hint for its owner, apart from its own data, " +
      "delivers it, then deletes it",
    source: ["src/core/dynamo/handoff/hinted-handoff.ts", "src/core/dynamo/handoff/hint-index.ts"],
    scenarios: ["hinted-handoff", "hint-of-a-stand-in", "hint-after-a-join", "full-hint-store", "hint-removal-failed"],
    points: ["hint kept", "hint delivered", "hint entrusted", "hint re-routed", "hint refused"],
    invariants: ["copies-kept"],
  },
  D23: {
    from: "Dynamo 4.4",
    title:
      "vector clocks: a list of (node, counter); a version is an ancestor if all its counters are at most those of " +
      "the other, otherwise both are siblings; versions are immutable",
    source: [
      "src/sim/paper/clocks/vector-clock.ts",
      "src/core/dynamo/replica/dvvset.ts",
      "src/sim/paper/clocks/clock-schedules.ts",
    ],
    scenarios: ["false-siblings"],
    limits:
      "The store uses dotted version vectors. Plain clocks run only in the lessons, because they lose a write if two " +
      "clients use one coordinator.",
  },
  D24: {
    from: "Dynamo 4.4, figure 3",
    title:
      "the example of versions D1 to D5: a context joins the clocks of all versions that were read, and a write with " +
      "it replaces them all",
    source: ["src/core/dynamo/replica/dvvset.ts", "src/sim/paper/clocks/clock-schedules.ts"],
    scenarios: ["figure-3"],
  },
  D25: {
    from: "Dynamo 4.4",
    title: "clock truncation: each entry has a time, and beyond about ten entries the oldest is removed",
    source: ["src/sim/paper/clocks/vector-clock.ts", "src/sim/paper/clocks/clock-schedules.ts"],
    limits: "Only in the lessons, which show its harm. The store never truncates a clock; it warns at 64 entries.",
  },
  D26: {
    from: "Dynamo 4.4",
    title:
      "syntactic and semantic reconciliation; the merged cart never loses an added item, but " +
      "removed items can come back",
    source: ["src/core/dynamo/replica/dvvset.ts", "src/reconcile/cart-union.ts", "src/reconcile/cart-comparison.ts"],
    scenarios: ["cart-in-two-halves", "one-cart-two-checkouts"],
    points: ["three siblings merged"],
  },
  D27: {
    from: "Dynamo 6",
    title: "three ways to use the store: the application merges, the last write wins, or fast reads with R=1 and W=N",
    source: [
      "src/core/dynamo/membership/buckets.ts",
      "src/core/dynamo/requests/request-quorum.ts",
      "src/client/store/buckets/bucket.ts",
      "src/reconcile/last-write-wins.ts",
    ],
    scenarios: ["bucket-in-two-halves", "last-write-wins-under-skew"],
    points: ["bucket heard of"],
  },
  D28: {
    from: "notes on Dynamo 4.4",
    title: "values that merge automatically (CRDTs), besides merges by the application",
    source: ["src/reconcile/yjs-cart.ts", "src/reconcile/observed-remove-cart.ts", "src/reconcile/grow-counter.ts"],
  },
  D29: {
    from: "Dynamo 4.7",
    title:
      "a Merkle tree for each range: two replicas compare the roots, descend, and exchange the records that differ",
    source: [
      "src/core/dynamo/repair/merkle-forest.ts",
      "src/core/dynamo/repair/tree-exchange.ts",
      "src/core/dynamo/repair/anti-entropy.ts",
      "src/host/driver/leaf-journal.ts",
    ],
    scenarios: ["wiped-disk"],
    points: ["trees evened out", "leaf corrected", "tree exchange failed"],
    invariants: ["convergence"],
    limits:
      "A node of the tree is a 52-bit sum of the digests below it, which detects accidents but not forgeries. Trees " +
      "are never rebuilt; the scrub corrects wrong sums.",
  },
  D30: {
    from: "Dynamo 4.8.1",
    title:
      "membership is stored on disk, and only explicit changes are final; a short absence moves no data, and a tab " +
      "that stays closed becomes dormant until it returns",
    source: [
      "src/core/dynamo/membership/membership.ts",
      "src/core/dynamo/membership/membership-change.ts",
      "src/core/dynamo/membership/dormancy.ts",
      "src/core/dynamo/membership/auto-removal.ts",
      "src/core/dynamo/membership/departure.ts",
      "src/core/dynamo/membership/local-membership.ts",
    ],
    scenarios: ["closed-tab-removed", "dormant-and-back"],
    points: ["departed by itself", "departed after a removal", "removed after the grace time", "declared dormant"],
    faults: ["leaves", "removals", "newcomers", "long-absences"],
    invariants: ["placement", "departure", "dormancy"],
    limits:
      "The paper has no dormancy; `dormantAfterMs: Infinity` turns it off. " +
      "Automatic removal is off by default. A departure is stored with its time and its author; joins have no time. " +
      "The last 512 departures are kept.",
  },
  D31: {
    from: "Dynamo 4.8.1",
    title:
      "gossip: each node reconciles its view with one random peer each second, so that an update reaches all nodes " +
      "after about log n rounds",
    source: ["src/core/dynamo/membership/gossip.ts"],
    points: ["ring views differed"],
    invariants: ["convergence", "quiet"],
    limits:
      "In addition to the round each second, a change is sent to three peers immediately. The fan-out is a " +
      "setting, by default 1.",
  },
  D32: {
    from: "notes on Dynamo 4.8.1",
    title:
      "gossip by versions in three messages: the versions, then newer entries and requests for others, then " +
      "the requested entries",
    source: ["src/core/dynamo/membership/gossip.ts", "src/core/dynamo/membership/membership.ts"],
    scenarios: ["claims-before-claimant"],
    limits:
      "An entry contains tokens, held partitions and whether the tab is hidden. A digest is sent " +
      "first, so that equal views cost one message. Load has messages of its own.",
  },
  D33: {
    from: "Dynamo 4.8.1",
    title: "tokens are chosen at the first start, stored on disk, and spread by the same gossip",
    source: ["src/core/dynamo/ring/placement.ts", "src/core/dynamo/membership/local-membership.ts"],
    invariants: ["placement"],
  },
  D34: {
    from: "Dynamo 4.8.3",
    title:
      "failure detection is local: each node assesses its peers by their replies, and retries failed " +
      "peers periodically",
    source: ["src/core/dynamo/membership/failure-detector.ts", "src/core/dynamo/load/slow-peers.ts"],
    scenarios: ["two-members-without-the-seed", "frozen-tab"],
    points: ["peer suspected", "peer slow", "peer prompt again"],
    faults: ["partitions", "one-way-cuts", "mutes", "gray-nodes"],
    invariants: ["accusation"],
    limits: "Without traffic, pings keep the assessment current.",
  },
  D35: {
    from: "Dynamo 4.8.2",
    title: "seeds: nodes that are known from outside and with which all others reconcile, so that separate rings merge",
    source: ["cli/serve.ts", "signaling/seed/seed-transport.ts", "src/core/dynamo/membership/gossip.ts"],
    scenarios: ["newcomers-in-both-halves", "seed-without-data-founds"],
    faults: ["seed-outages"],
    limits: "The server of the demo is the seed: a node of capacity 0 behind a WebSocket.",
  },
  D36: {
    from: "Dynamo 4.9",
    title: "a new node copies its ranges from their holders, each range once; a leaving node does the reverse",
    source: [
      "src/core/dynamo/transfer/transfer.ts",
      "src/core/dynamo/transfer/read-activation.ts",
      "src/core/dynamo/transfer/partition-release.ts",
      "src/core/dynamo/membership/departure.ts",
    ],
    scenarios: ["join-while-writing", "newcomer-reads", "joined-at-the-same-moment", "holder-told-too-early"],
    points: ["partition held", "partition opened", "release refused", "page refused", "quorum grown"],
    faults: ["newcomers", "leaves"],
    limits: "The new node requests pages that it does not have, whereas in the paper the old owners push.",
  },
  D37: {
    from: "Dynamo 5",
    title: "the local storage engine is pluggable: memory, IndexedDB, or SQLite",
    source: [
      "src/host/driver/ports.ts",
      "src/host/driver/testing/storage-contract.ts",
      "src/host/driver/memory-storage.ts",
      "src/host/browser/indexeddb-storage.ts",
      "src/server/storage/file-storage.ts",
    ],
  },
  D38: {
    from: "Dynamo 5",
    title: "event-driven stages: requests are state machines, messages and disk answers are events, queues are bounded",
    source: [
      "src/core/node.ts",
      "src/host/driver/driver.ts",
      "src/host/driver/group-commit.ts",
      "src/host/wire/link.ts",
    ],
    invariants: ["bounded", "answered"],
    limits:
      "Each node is one synchronous state machine instead of stages with thread pools, because a tab has one thread.",
  },
  D39: {
    from: "Dynamo 6.1, figure 5",
    title:
      "buffered writes: replicas write from a queue in memory, and one of N commits durably without " +
      "delaying the coordinator",
    source: [
      "src/core/dynamo/replica/write-buffer.ts",
      "src/core/dynamo/replica/shared-flush.ts",
      "src/core/dynamo/requests/put-coordinator.ts",
      "src/core/dynamo/replica/replica.ts",
      "src/sim/paper/figures/durability.ts",
    ],
    scenarios: ["one-strict-of-n", "flushed-soon", "write-buffer"],
    points: ["put acknowledged from memory", "put with strict commits", "buffer lost in a crash", "flush shared"],
    faults: ["power-cuts"],
    invariants: ["flushed-soon", "no-lost-write", "durable-before-ack"],
    commands: ["paper:durability"],
    limits:
      "Figure 5 uses simulated disks. The buffer is off by default, has a maximum size, and is written to disk " +
      "within a tenth of a second.",
  },
  D40: {
    from: "Dynamo 2.2, 6.1, figure 4",
    title: "latency is measured at the 99.9th percentile, separately for reads and writes",
    source: [
      "src/base/histogram.ts",
      "src/core/dynamo/statistics/statistics.ts",
      "src/core/dynamo/statistics/statistics-recorder.ts",
      "src/sim/paper/figures/latencies.ts",
    ],
    commands: ["paper:latencies", "bench", "paper:coordination"],
    invariants: ["statistics"],
    limits:
      "The paper's 300 ms and 200 ms belong to its machines and are not targets here. Figure 4 shows three " +
      "compressed days on simulated disks.",
  },
  D41: {
    from: "Dynamo 6.4, table 2",
    title:
      "client-driven coordination: a client fetches the membership from a random node every 10 s, and at " +
      "once if it is outdated",
    source: [
      "src/core/light-client.ts",
      "src/core/dynamo/membership/view-refresh.ts",
      "src/sim/paper/figures/coordination.ts",
    ],
    points: ["light client answered", "light client told that it is stale", "light client learned what changed"],
    commands: ["paper:coordination"],
    limits:
      "A light client sends each request to an owner, which coordinates it. It does not contact the replicas itself.",
  },
  D42: {
    from: "Dynamo 6.3",
    title: "divergence: the shares of reads that saw one, two, three or more versions",
    source: [
      "src/core/dynamo/statistics/statistics-recorder.ts",
      "src/core/dynamo/statistics/statistics.ts",
      "src/sim/paper/figures/versions-read.ts",
    ],
    points: [
      "get saw 0 versions",
      "get saw 1 version",
      "get saw 2 versions",
      "get saw 3 versions",
      "get saw 4 or more versions",
    ],
    invariants: ["statistics"],
    commands: ["paper:versions"],
    limits: "The paper's shares add up to only 99.941%, so they show a trend and are not targets.",
  },
  D43: {
    from: "Dynamo 6.5",
    title:
      "admission control: background work gets time slices depending on the latency of client " +
      "requests, disks and queues",
    source: ["src/core/dynamo/load/admission.ts"],
    scenarios: ["admission-control"],
    points: ["background work slowed down", "background work sped up", "background work waited"],
    invariants: ["admission"],
  },
  D44: {
    from: "Dynamo 7",
    title: "the outcome: 99.9995% of requests answered without a time-out, and no data loss",
    lesson:
      "This is the result of two years at Amazon, which no test can repeat. But every cluster can measure the same: " +
      "answered, refused and timed-out requests, for each node and in total.",
    source: ["src/core/dynamo/statistics/statistics.ts"],
    invariants: ["no-lost-write", "statistics"],
  },
  D45: {
    from: "notes on Dynamo",
    title: "CAP, PACELC and BASE; relational stores, the GFS master and CRAQ as contrasts",
    lesson:
      "In a network partition, a store must choose. Dynamo accepts writes on both sides and shows two versions " +
      "later; a store with one master refuses them on the smaller side. Even without one there is a trade-off: " +
      "waiting for fewer replies is faster but may miss writes.",
    source: ["docs/guarantees.md"],
    scenarios: ["cart-in-two-halves", "sloppy-quorum-is-not-strict", "quorum-lost-and-regained"],
  },
  D46: {
    from: "notes on Dynamo 4.8",
    title:
      "outdated views are tolerated: a node that is asked for a key it no longer owns forwards the " +
      "request to the owner",
    source: ["src/core/dynamo/requests/forwarding.ts", "src/core/node.ts"],
    points: [
      "request handed on",
      "ring views differed",
      "read of one who does not count",
      "write kept by one who does not count",
    ],
    invariants: ["routing"],
    limits: "A request is forwarded at most twice; the last node coordinates it.",
  },
  D47: {
    from: "notes on Dynamo 6.2",
    title: "hot ranges and slow nodes: tokens move depending on the load, which is spread by gossip",
    source: [
      "src/core/dynamo/load/load.ts",
      "src/core/dynamo/load/load-gossip.ts",
      "src/core/dynamo/load/load-plan.ts",
      "src/core/dynamo/membership/membership-plan.ts",
      "src/core/dynamo/statistics/statistics.ts",
    ],
    points: ["load told", "tokens moved off a hot node"],
    invariants: ["placement"],
    limits:
      "An operator reviews and starts the plan, in placement 3 only. Tokens are swapped in pairs. A single hot " +
      "partition stays hot at its N owners.",
  },
  D48: {
    from: "Dynamo 2.3, 5",
    title:
      "every node coordinates requests, tracks membership and failures, and stores data; all nodes are equal, " +
      "and none is the master",
    source: ["src/core/node.ts"],
    faults: ["crashes", "seed-outages", "closed-tabs"],
    invariants: ["served"],
  },
  D49: {
    from: "notes on Dynamo 4.4, 6",
    title:
      "physical clocks: clock skew can be reduced but never removed, so the latest timestamp need not " +
      "belong to the last write",
    source: ["src/reconcile/last-write-wins.ts", "src/core/dynamo/replica/mint.ts"],
    scenarios: ["last-write-wins-under-skew"],
    faults: ["skewed-clocks"],
    points: ["clock jumped"],
  },
  D50: {
    from: "Dynamo 2.1, 2.3",
    title: "assumptions: one trusted administration, weak isolation, failures are normal, hosts differ",
    lesson:
      "The same holds here, as the documentation says: everyone with the invite link is trusted, there is no " +
      "isolation across keys, any tab may end at any time, and capacities differ.",
    source: ["docs/guarantees.md"],
  },
  D51: {
    from: "Dynamo 6.6; notes on Dynamo",
    title:
      "criticism: the complete routing table at each node, special seed nodes, attacks on hash rings, " +
      "and a leaking abstraction",
    lesson:
      "All of it applies here: the table limits a cluster to hundreds of nodes, the demo's server is the seed, " +
      "members trust each other, and applications see siblings. In return, the cluster keeps running without the " +
      "seed, outsiders must prove that they know the secret, and positions depend on keys, not on nodes.",
    source: ["docs/guarantees.md"],
  },
  E1: {
    from: "DynamoDB 3",
    title: "tables of items with a partition key and a sort key, secondary indexes, and transactions",
    source: [
      "src/core/tables/rows/address.ts",
      "src/core/tables/plain/item.ts",
      "src/core/tables/serving/reading.ts",
      "src/core/tables/rows/row-index.ts",
      "src/core/tables/partitions/two-phase-commit.ts",
    ],
    scenarios: ["table-index-follows-its-items"],
    invariants: ["linearizable", "serializable", "pages"],
    commands: ["sim"],
    limits:
      "Indexes are derived in memory from each replica's rows. Within one group, a transaction is one log entry. " +
      "Across partitions it uses two-phase commit with locks, not timestamps, because the clocks of tabs can be wrong.",
  },
  E2: {
    from: "DynamoDB 3",
    title:
      "a consensus group over three zones: a leader with a lease that the next one waits out, strong reads at the " +
      "leader and eventual ones at any replica",
    source: [
      "src/core/tables/raft/election.ts",
      "src/core/tables/raft/leader.ts",
      "src/core/tables/raft/voter-selection.ts",
    ],
    invariants: ["one-leader", "committed-stays", "linearizable"],
    commands: ["sim", "sim:explore"],
    limits:
      "Only for tables; buckets work without consensus. The log follows Raft, not Multi-Paxos. Tables share one " +
      "group unless they ask for partitions, and no replica keeps only the log. Zones are preferred when a " +
      "voter is chosen, and a server has two votes beside three tabs.",
  },
  E3: {
    from: "DynamoDB 4",
    title: "provisioned read and write units, distributed to partitions",
    source: ["src/core/tables/capacity/limits.ts", "src/core/tables/capacity/plain-units.ts"],
    scenarios: ["table-throttling-is-no-outcome"],
    limits:
      "Only for tables with a `capacity`, which is divided among partitions only with per-partition allocation. " +
      "Raising the capacity does not itself split a table.",
  },
  E4: {
    from: "DynamoDB 4.1.1",
    title: "bursting: unused capacity is saved for a while, in token buckets",
    source: [
      "src/core/tables/capacity/token-buckets.ts",
      "src/base/token-bucket.ts",
      "src/core/dynamo/load/peer-limits.ts",
    ],
    points: ["peer limited"],
    scenarios: ["table-burst-is-spent-once"],
    limits:
      "A table or partition saves 300 s, and loses them when the leader changes. A burst does not depend on the " +
      "spare capacity of nodes, which limit each peer instead.",
  },
  E5: {
    from: "DynamoDB 4.1.2",
    title: "adaptive capacity: throttled partitions get more capacity, by proportional control",
    lesson:
      "It corrects limits that were distributed in advance and too evenly. Global admission control (E6) has " +
      "replaced it. What remains is feedback: the share of background work is halved when clients wait too " +
      "long, and grows in steps otherwise.",
    source: ["src/core/dynamo/load/admission.ts"],
  },
  E6: {
    from: "DynamoDB 4.2",
    title:
      "global admission control: tokens are stored and refilled locally, servers may restart at any time, and " +
      "further limits protect each node",
    source: [
      "src/core/tables/capacity/admission.ts",
      "src/core/tables/capacity/local-tokens.ts",
      "src/core/dynamo/load/peer-limits.ts",
    ],
    points: ["peer limited"],
    commands: ["tables:capacity"],
    limits:
      "Only tables have a cluster-wide budget. The serving replicas hold the local tokens, not the routers, and the " +
      "leader of the main group holds the buckets. The further limits are per peer and node, not per partition.",
  },
  E7: {
    from: "DynamoDB 4.4",
    title: "a hot partition is split by the requests for its keys; this does not help with a single hot key or a scan",
    source: ["src/core/tables/partitions/split-point.ts", "src/core/tables/partitions/splitter.ts"],
    limits:
      "Only for tables with `partitions`, up to 16 for each table; they never merge. The ring of the buckets always " +
      "has Q equal partitions.",
  },
  E8: {
    from: "DynamoDB 4.5",
    title: "on-demand provisioning: immediately up to twice the previous peak",
    source: ["src/core/tables/capacity/on-demand.ts"],
    limits: "Only for tables. The limit grows, but no machines are added to serve it.",
  },
  E9: {
    from: "DynamoDB 3, 5.1",
    title: "a log of writes at each replica, bounded, beside the data",
    source: [
      "src/core/dynamo/repair/write-log.ts",
      "src/core/dynamo/repair/recent-writes.ts",
      "src/core/tables/raft/log.ts",
    ],
    points: ["log did not cover"],
    invariants: ["catch-up"],
    limits:
      "The log of buckets has keys and digests without values, and exists only in memory: a restart begins a new " +
      "one, and tells the peers. The log of tables has whole items and is on disk. There are no automatic " +
      "archives, only exports of buckets.",
  },
  E10: {
    from: "DynamoDB 5.1",
    title: "healing from the recent log instead of a complete copy, and log replicas that vote without one",
    source: [
      "src/core/dynamo/repair/recent-writes.ts",
      "src/core/dynamo/repair/anti-entropy.ts",
      "src/core/tables/raft/log-replica-feed.ts",
    ],
    scenarios: ["table-log-replica-replaces-a-lost-voter", "table-log-replica-passes-on-its-entries"],
    points: ["caught up from the log", "log told what was missing", "log did not cover"],
    faults: ["closed-tabs", "long-absences"],
    invariants: ["catch-up", "log-replica"],
    limits: "Only the tables have log replicas, and a group has at most one.",
  },
  E11: {
    from: "DynamoDB 5.2",
    title: "checksums protect every record, message and file, and gaps in a sequence are detected",
    source: ["src/base/crc32.ts", "src/host/wire/record.ts", "src/host/wire/frame.ts", "src/host/wire/archive.ts"],
    points: ["damaged record found", "read mended"],
    faults: ["flipped-bits"],
    limits:
      "In messages, values and records have their own checksums; the rest is protected by DTLS, or by the " +
      "encryption of a relayed link.",
  },
  E12: {
    from: "DynamoDB 5.3",
    title: "scrub: stored data is read continuously, and compared with its checksums and with other replicas",
    source: ["src/core/dynamo/repair/scrub.ts", "src/core/dynamo/repair/anti-entropy.ts"],
    points: ["leaf corrected", "damaged record found"],
    faults: ["lost-records", "flipped-bits"],
    invariants: ["convergence"],
    limits: "DynamoDB also compares with a copy that is rebuilt from archived logs; this store does not.",
  },
  E13: {
    from: "DynamoDB 5.4",
    title: "models are checked exhaustively, failures are injected, and the code is stress-tested",
    source: [
      "src/sim/exhaustive/explorer.ts",
      "src/sim/exhaustive/explored-worlds.ts",
      "src/sim/exhaustive/explored-table-worlds.ts",
      "src/sim/swarm.ts",
      "src/sim/mutants/mutants.ts",
    ],
    commands: ["sim", "sim:explore", "sim:mutants", "sim:explore:mutants"],
    limits: "Instead of a TLA+ model, the code itself is explored exhaustively, in small worlds.",
  },
  E14: {
    from: "DynamoDB 5.5",
    title: "backups of a running cluster, and restores to a point in time, into a new place",
    source: [
      "src/client/store/backup/archive-export.ts",
      "src/client/store/backup/table-export.ts",
      "src/server/table-history/recorder.ts",
      "src/server/table-history/segment.ts",
      "src/core/tables/point-in-time/staged-restore.ts",
      "src/client/store/backup/rewind.ts",
      "src/core/extensions/backup/partition-reader.ts",
      "src/core/extensions/backup/history-pruner.ts",
    ],
    points: ["archive finished", "looked back at an acknowledged put", "past not covered"],
    invariants: ["archive", "look-back"],
    limits:
      "Buckets are consistent for each partition, not across them; all tables are from one moment. Buckets are " +
      "rewound in place, by the writers' clocks. A table is restored to any millisecond of its leader's clock, from " +
      "snapshots and a log on a server's disk instead of S3; partitioned tables are not.",
  },
  E15: {
    from: "DynamoDB 6",
    title: "power-off tests of random nodes, then everything is checked",
    source: [
      "e2e/load/power-off.e2e.ts",
      "src/sim/faults/fault-injector.ts",
      "src/sim/world/virtual-storage.ts",
      "src/sim/checkers/statistics-checker.ts",
    ],
    faults: ["crashes", "power-cuts", "closed-tabs"],
    invariants: ["no-lost-write", "durable-before-ack", "disk-monotonic"],
    commands: ["sim"],
    limits:
      "A killed tab loses its memory and its unfinished transactions. Only the simulator also loses the caches of " +
      "the operating system.",
  },
  E16: {
    from: "DynamoDB 6.2",
    title: "gray failures: a node asks others before it declares a peer down",
    source: ["src/core/dynamo/membership/failure-detector.ts", "src/core/dynamo/load/slow-peers.ts"],
    scenarios: ["gray-failure", "gray-node", "hidden-tab"],
    points: ["gray failure", "peer slow"],
    faults: ["gray-nodes", "one-way-cuts", "hidden-tabs"],
    invariants: ["accusation"],
  },
  E17: {
    from: "DynamoDB 6.3",
    title: "availability is measured as clients see it, with canaries in addition to real traffic",
    source: ["src/host/driver/running-canary.ts", "src/core/dynamo/statistics/statistics.ts"],
    invariants: ["statistics"],
    limits: "Measured per minute and since the start, not by customer and day. Alarms are up to the application.",
  },
  E18: {
    from: "DynamoDB 6.4",
    title: "upgrade and downgrade in a mixed ring: readers of a new format first, then writers",
    out:
      "A release speaks one protocol, and the handshake refuses all others. An outdated tab keeps its writes until " +
      "it is reloaded. Servers with the same protocol can be restarted one at a time.",
  },
  E19: {
    from: "DynamoDB 6.5",
    title: "static stability: when a dependency fails, the running system continues",
    source: [
      "src/host/browser/member-signaling.ts",
      "src/host/browser/signaling-client.ts",
      "src/host/browser/webrtc-transport.ts",
    ],
    scenarios: ["two-members-without-the-seed"],
    faults: ["seed-outages"],
    invariants: ["served"],
  },
  E20: {
    from: "DynamoDB 6.6",
    title: "routing metadata is cached at clients and refreshed at a constant rate, so that misses never surge",
    source: ["src/core/dynamo/membership/view-refresh.ts", "src/core/dynamo/load/peer-limits.ts"],
    points: ["light client told that it is stale", "light client learned what changed"],
  },
  E21: {
    from: "DynamoDB 3, 4.3",
    title: "separate services for metadata, routing, automatic administration and storage",
    lesson:
      "Here each tab does all of this, and none administrates the others. A light client is a router without " +
      "storage, each node repairs and places its own data, and people are told which nodes are out of balance.",
    source: ["src/core/node.ts", "src/core/light-client.ts"],
  },
  E22: {
    from: "DynamoDB 7",
    title: "size limits, and measurements with YCSB A and B on items of 900 bytes",
    source: ["bench/closed-loop.ts", "bench/run.ts", "src/host/driver/request.ts"],
    commands: ["bench"],
    limits:
      "Three tabs on one machine are compared with a minimal handwritten store, so only the ratios matter. Keys are " +
      "uniform. There is no batch get.",
  },
};

export const mechanisms = Object.entries(rows).map(([id, row]): Mechanism => {
  const other = (["lesson", "out", "missing"] as const).find((verdict) => row[verdict] !== undefined);
  return { ...row, id, verdict: other ?? "works", reason: other === undefined ? undefined : row[other] };
});
