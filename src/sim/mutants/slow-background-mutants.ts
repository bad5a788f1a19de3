/** Deliberate bugs in how transfers, repairs and tables use a slow line. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (scenario: string): Pick<Mutant, "caughtBy" | "scenario"> => ({ caughtBy: ["scenario"], scenario });

export const slowBackgroundMutants = mutantsIn<Mutant>({
  "core/dynamo/transfer/transfer.ts": {
    "page-times-out-on-the-line": {
      trap: "A member on a slow line downloads its share several times.",
      bug: "A page times out although its bytes are arriving.",
      ...by("slow-joiner"),
      find: "silentMs(this.#env, copy.source!, copy.askedAt)",
      replace: "this.#env.now - copy.askedAt",
    },
  },
  "core/dynamo/requests/get-coordinator.ts": {
    "get-gives-up-on-a-slow-joiner": {
      trap: "Reads fail while the second member joins over a slow line.",
      bug: "A get waits for the newcomer only as long as on a fast link.",
      caughtBy: ["served"],
      combination: { workloads: "lines", seed: 3_763_338_166 },
      find: "[...get.counted].filter((node) => isSlowLink(this.#env, node))",
      replace: "[] as NodeId[]",
    },
  },
  "core/dynamo/handoff/hinted-handoff.ts": {
    "queued-hint-resent": {
      trap: "Hints fill a slow line for ever.",
      bug: "A delivery times out although its bytes are leaving.",
      ...by("slow-return-with-small-hints"),
      find: "silentMs(this.#env, node, startedAt)",
      replace: "this.#env.now - startedAt",
    },
  },
  "core/dynamo/repair/anti-entropy.ts": {
    "repair-races-hints": {
      trap: "A returning member gets each record as a hint and from anti-entropy.",
      bug: "A turn begins while background data is queued.",
      ...by("slow-return"),
      find: "if (this.#pausesForBacklog()) return;",
    },
  },
  "core/dynamo/repair/tree-exchange.ts": {
    "refused-record-resent": {
      trap: "A former owner fills its slow line with a record that the peer no longer wants.",
      bug: "A hand-over resends a large record after each refusal.",
      ...by("slow-line-refused-hand-over"),
      find: "(isRoutine(exchange) || isSlowLink(this.#env, from))",
      replace: "isRoutine(exchange)",
    },
    "exchanges-fetch-the-same": {
      trap: "A member that returns from dormancy downloads each record from every holder.",
      bug: "Concurrent exchanges do not share what they fetch.",
      ...by("slow-merge"),
      find: "if (isSlowLink(this.#env, from)) this.#shareFetched(exchange, found);",
    },
  },
  "core/tables/raft/leader.ts": {
    "queued-entry-resent": {
      trap: "A large entry costs the leader its leadership.",
      bug: "The leader retries although its message is crossing the line.",
      ...by("table-slow-voter"),
      find: "this.movedAt([node]) + QUEUED_MS",
      replace: "0",
    },
  },
  "core/tables/serving/requests.ts": {
    "queued-table-request-resent": {
      trap: "A large item is sent to every member in turn.",
      bug: "A request tries the next node although its attempt is crossing the line.",
      ...by("table-slow-client"),
      find: "if (host.now < queuedUntil) return this.#wake(pending, queuedUntil);",
    },
    "table-requester-not-told": {
      trap: "A write fails while the leader is still replicating it.",
      bug: "A node that waits for a slow link does not tell its requester.",
      ...by("table-slow-voter"),
      find: "links.keepWaiting(caller.from);",
      replace: "continue;",
    },
    "table-timeout-not-final": {
      trap: "A call outlasts the timeout that its caller gave.",
      bug: "Progress moves a deadline beyond its limit.",
      ...by("table-slow-voter"),
      find: "Math.min(limit, Math.max(deadline, host.now + SILENCE_MS))",
      replace: "Math.max(deadline, host.now + SILENCE_MS)",
    },
  },
  "core/tables/raft/replica.ts": {
    "split-seed-at-the-founder-only": {
      trap: "A split holds back writes while half of the partition crosses a slow line.",
      bug: "Followers install no seed of their own.",
      ...by("table-slow-split"),
      find: "const seed = this.host.partitions?.seedOf(this.group);",
      replace: "const seed = undefined as GroupSeed | undefined;",
    },
  },
  "core/dynamo/load/peer-progress.ts": {
    "slow-peer-given-up": {
      trap: "An upload on a slow line takes the device offline.",
      bug: "Pings wait behind large messages, and progress is no sign of life.",
      caughtBy: ["only-slow"],
      combination: { workloads: "lines", seed: 2 },
      find: "this.#detector.heard(node);",
      also: [
        {
          file: "core/dynamo/protocol/link-progress.ts",
          find: 'bytes > MEDIUM_BYTES_MAX || holdsStream("bulk")',
          replace: "true",
        },
      ],
    },
  },
  "core/tables/partitions/open-transactions.ts": {
    "slow-transaction-aborted": {
      trap: "A transaction with large items never commits over a slow line.",
      bug: "A prepared group gives up on a coordinator that is still sending.",
      ...by("table-slow-transaction"),
      find: "if (host.now - Math.max(toldAt, wasPending ? movedAt : -Infinity) < PATIENCE_MS) continue;",
    },
  },
});
