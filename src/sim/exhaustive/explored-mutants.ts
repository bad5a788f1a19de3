/**
 * Deliberate bugs, as in `mutants.ts`, that show only in a few orders of events. Random seeds rarely find
 * these; the exhaustive search tries all orders. Each mutant names the world that must catch it; `npm run
 * sim:explore:mutants` checks that.
 */

import { type Mutant, mutantsIn } from "../mutants/mutants.ts";

export interface ExploredMutant extends Mutant {
  /** A name from `explored-worlds.ts` or `explored-table-worlds.ts`. */
  readonly world: string;
}

export const exploredMutants = mutantsIn<ExploredMutant>({
  "core/extensions/tombstones/reaping.ts": {
    "reaped-by-time": {
      world: "reap-and-late-frame",
      trap: "A deleted value returns.",
      bug: "A tombstone is dropped after some time without asking other members.",
      caughtBy: ["no-resurrection", "copies-kept"],
      find: "    for (const node of members) this.#ask(round, node);\n",
      replace: '    for (const node of members) this.#node.ask(node, { kind: "reap-drop", watch: "", records });\n',
    },
    "reaped-without-the-absent": {
      world: "reap-and-crash-of-the-asker",
      trap: "A deleted value returns.",
      bug: "Members that are away are not asked, although they may still have the value.",
      caughtBy: ["no-resurrection"],
      find: "const members = remaining.map((member) => member.node);",
      replace:
        "const members = ring.view.members.map((member) => member.node).filter((node) => this.#env.reachable(node));",
    },
    "reaped-without-those-who-do-not-own": {
      world: "reap-and-join",
      trap: "A deleted value returns.",
      bug: "Only quorum members of the key are asked, although a stand-in may keep the value as a hint.",
      caughtBy: ["no-resurrection"],
      find: "const members = remaining.map((member) => member.node);",
      replace: "const members = this.#env.listOf(records[0]!.key)!.counted;",
    },
  },
  "core/dynamo/replica/lent-actors.ts": {
    "lent-before-its-dot-arrived": {
      world: "two-borrowers",
      trap: "Two puts get the same dot, and replicas lose one of them.",
      bug: "The next dot of an actor is derived from the record, although it may have been lent already.",
      caughtBy: ["durable-before-ack", "unique-dots"],
      find: "pool.filter(({ actor, counter }) => counterOf(clock, actor) === counter)",
      replace: "pool.map(({ actor }) => ({ actor, counter: counterOf(clock, actor) }))",
    },
  },
  "core/dynamo/replica/replica.ts": {
    "reaped-though-a-hint-is-owed": {
      world: "reap-and-hint",
      trap: "A deleted value returns.",
      bug: "A member that keeps a hint of the key reports that it has no copy.",
      caughtBy: ["no-resurrection"],
      find: "    if (this.#hints.targetsOf(key).size > 0) return false;\n",
    },
    "reaped-though-somebody-brought-it": {
      world: "reap-and-late-hint",
      trap: "A deleted value returns.",
      bug: "A record that arrives while the key is being watched is not noticed.",
      caughtBy: ["no-resurrection"],
      find: '    if (work.kind === "merge" || work.kind === "mint") this.#touched(key);\n',
    },
    "actor-kept-after-a-reap": {
      world: "reap-and-crash",
      trap: "Two puts get the same dot, and replicas lose one of them.",
      bug: "A node continues an actor after its tombstone was reaped, and counts from 1 again.",
      caughtBy: ["unique-dots", "no-vanishing", "no-fabrication"],
      find: "set === EMPTY ? null : recordOf(set, before.minted)",
      replace: "{ set, minted: before.minted }",
    },
    "whatever-is-there-is-reaped": {
      world: "reap-beside-old-contexts",
      trap: "A deleted value returns.",
      bug: "A member that is told to drop a tombstone drops whatever record it has, even a newer one.",
      caughtBy: ["copies-kept", "no-lost-write"],
      find:
        " || recordDigest(state.key, set) !== work.digest) break;\n" +
        '        this.#shorten(state, "record", isDeleted(set) ? EMPTY : shortened(set), "strict");\n',
      replace: ') break;\n        this.#shorten(state, "record", EMPTY, "strict");\n',
    },
  },
  "core/extensions/tombstones/reap-watch.ts": {
    "reaped-though-records-differ": {
      world: "reap-and-join",
      trap: "A deleted value returns.",
      bug: "A member with a different record of the key, which contains the value, does not object.",
      caughtBy: ["no-resurrection"],
      find: "    if (!matchesRequest(record, completion.outcome, completion.set)) watch.touched.add(record.key);\n",
    },
    "reaped-without-proof": {
      world: "reap-and-late-frame",
      trap: "A deleted value returns.",
      bug: "Members have no copy when asked, but at different times, and messages still on their way are ignored.",
      caughtBy: ["no-resurrection"],
      find: "      watch.renewing = true;\n      this.#detector.renewEpochs(watch.records.map(({ key }) => key));\n",
      replace: "      watch.renewing = true;\n      this.onRenewed();\n",
    },
  },
  "core/node-parts.ts": {
    "reaped-though-a-put-is-under-way": {
      world: "reap-beside-a-slow-put",
      trap: "A deleted value returns.",
      bug: "A coordinator that may still send the value to owners reports that it has no copy.",
      caughtBy: ["no-resurrection"],
      find: "      !this.puts.concerns(key) &&\n",
    },
  },
});
