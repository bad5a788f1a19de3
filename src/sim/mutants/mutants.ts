/**
 * Deliberate bugs that test the simulator: each mutant is the real source with one plausible mistake, and some
 * check must catch it (`run-mutants.ts` runs them all). Mutants are text patches, not switches, so that the
 * real source contains no trace of them.
 *
 * A new mutant must name a scenario or a test, because any change to the core changes the course of a seed. Only the
 * mutants in `caught-by-seeds.txt` rely on seeds.
 *
 * A patch replaces a snippet that occurs exactly once in a file. If the source changes and a snippet no longer
 * matches, `mutants.test.ts` fails.
 */

import { assert } from "../../base/assert.ts";
import type { Invariant } from "../checkers/invariant.ts";
import type { ThemeName } from "../faults/focused-faults.ts";

export interface Patch {
  /** The path below `src`, with `/` as separator. */
  readonly file: string;
  readonly find: string;
  /** Empty if undefined: the snippet is removed. */
  readonly replace?: string | undefined;
}

/** A unit test that runs in Node, and calls the patched code in its own process. */
export interface UnitTest {
  /** The path below `src`. */
  readonly file: string;
  /** The test's title or a part of it, as it is written in the file. */
  readonly title: string;
}

export interface Mutant extends Patch {
  readonly name: string;
  /** The danger: what goes wrong for the users of the store. */
  readonly trap: string;
  /** The programmer's mistake. */
  readonly bug: string;
  /**
   * The invariants that are expected to catch it; any other one counts too. "step": the node threw or woke
   * without end. "scenario" and "test": its scenario or its test failed, for whatever reason.
   */
  readonly caughtBy: readonly (Invariant | "step" | "scenario" | "test")[];
  /** It needs a rare combination of events, so it is run only with the focused seeds of this theme. */
  readonly theme?: ThemeName;
  /** This file of `scenarios/` must catch it. */
  readonly scenario?: string;
  /** This test must fail under the patch, and pass without it. */
  readonly test?: UnitTest;
  /** It needs seeds with tables. This one must catch it. */
  readonly tableSeed?: number;
  /** It needs seeds with guests. This one must catch it. */
  readonly guestSeed?: number;
  /** It needs these workloads, as `--workload` names them. This seed must catch it. */
  readonly combination?: { readonly workloads: string; readonly seed: number };
  /** Further patches, if the mistake affects several places. */
  readonly also?: readonly Patch[];
}

/** Mutants by the file that they change, and by name. */
export type MutantTable<Row extends Mutant> = Readonly<
  Record<string, Readonly<Record<string, Omit<Row, "file" | "name">>>>
>;

export function mutantsIn<Row extends Mutant>(table: MutantTable<Row>): Row[] {
  return Object.entries(table).flatMap(([file, rows]) =>
    Object.entries(rows).map(([name, row]) => ({ ...row, file, name }) as Row),
  );
}

/** All patches of a mutant. */
export function patchesOf({ file, find, replace, also = [] }: Mutant): readonly Patch[] {
  return [{ file, find, replace }, ...also];
}

/** Applies a patch to the text of a file. The snippet must occur exactly once, and its replacement must differ. */
export function patched(text: string, { file, find, replace = "" }: Patch): string {
  const [before, after, ...more] = text.split(find);
  assert(before !== undefined && after !== undefined, `${file} does not contain: ${find}`);
  assert(more.length === 0, `${file} contains ${more.length + 1} times: ${find}`);
  assert(find !== replace, `the patch of ${file} changes nothing`);
  return before + replace + after;
}

/** The files follow the life of a write: minting, merging, disk, quorum, hints, links, membership, transfer. */
export const mutants = mutantsIn<Mutant>({
  "core/dynamo/replica/replica.ts": {
    "follower-reads-an-unstored-version": {
      trap: "A live list shows a failed write forever, and hides the value that it was to replace.",
      bug: "A follower's page is read from memory while the record's store is in flight.",
      caughtBy: ["scenario"],
      scenario: "followed-while-a-commit-fails",
      find: "if (awaited.length > 0)",
      replace: "if (false)",
    },
    "follower-hears-an-unstored-version": {
      trap: "A live list shows a failed write forever, and hides the value that it was to replace.",
      bug: "When a store ends, followers are sent the record in memory, which may be newer.",
      caughtBy: ["scenario"],
      scenario: "followed-while-a-commit-fails",
      find: "this.#node.stored(state.key, store.record.set,",
      replace: "this.#node.stored(state.key, at(state, place)!.set,",
    },
    "hint-in-flight-is-no-copy": {
      trap: "An acknowledged put has fewer copies than promised.",
      bug: "A node accepts the hint of a leaving node while it is still storing another hint of the same key.",
      caughtBy: ["scenario"],
      scenario: "two-fallbacks-leave",
      find: "return state === undefined || (state.waiting === undefined && state.storesInFlight === 0",
      replace: "return state === undefined || (true",
    },
    "actor-kept-over-restart": {
      trap: "Two puts get the same dot, and replicas lose one of them.",
      bug:
        "The node's start has no identifier of its own, " +
        "so it continues an old actor although a write of it may have been lost in the crash.",
      caughtBy: ["unique-dots", "no-vanishing"],
      find: "this.#memoryPeriod = env.random.hex(8);",
      replace: 'this.#memoryPeriod = "always";',
    },
    "actor-kept-after-failed-store": {
      trap: "Two puts get the same dot, and replicas lose one of them.",
      bug: "After a failed store, which may or may not be on the disk, the node continues the actor that minted it.",
      caughtBy: ["unique-dots", "no-vanishing"],
      find: "this.#memoryPeriod = this.#env.random.hex(8);",
    },
    "actor-kept-after-drop": {
      trap: "Two puts get the same dot, and replicas lose one of them.",
      bug:
        "A node uses one actor for each start, " +
        "so it counts from 1 again after a hint was delivered or a record released.",
      caughtBy: ["unique-dots", "no-vanishing"],
      find: "(this.#env.self + this.#env.random.hex(8)) as Actor",
      replace: "(this.#env.self + this.#memoryPeriod) as Actor",
    },
    "repair-overwrites": {
      trap: "Read repair destroys a newer write.",
      bug: "Read repair replaces the stored record instead of merging with it.",
      caughtBy: ["disk-monotonic", "no-lost-write"],
      find: "const merged = before === undefined ? set : mergeCopies(before.set, set);",
      replace: 'const merged = before === undefined || purpose === "repair" ? set : mergeCopies(before.set, set);',
    },
    "acknowledged-before-durable": {
      trap: "A crash loses an acknowledged write.",
      bug: "A write is acknowledged when it is handed to the disk.",
      caughtBy: ["durable-before-ack"],
      find: "    const waiters = origin === undefined ? [] : [{ origin }];\n",
      replace:
        "    const waiters: { readonly origin: Origin }[] = [];\n    if (origin !== undefined) " +
        'this.#env.complete({ kind: "stored", origin, key: state.key });\n',
    },
    "known-is-not-yet-durable": {
      trap: "A crash loses an acknowledged write.",
      bug:
        "A copy that changes nothing is acknowledged at once, " +
        "even if the equal record is still on its way to the disk.",
      caughtBy: ["durable-before-ack"],
      find: "if (store === undefined) this.#env.complete(",
      replace: "if (store === undefined || !state.needsReload) this.#env.complete(",
    },
    "memory-outlives-failed-store": {
      trap: "A node acknowledges and serves data that is not on its disk.",
      bug: "After a failed store, the record in memory is treated as if it were on the disk.",
      caughtBy: ["durable-before-ack", "convergence"],
      find: "      state.needsReload = true;\n      state.waiting ??= [];\n",
    },
    "failed-read-is-missing": {
      trap: "A failed read destroys the record on the disk.",
      bug: "A replica takes a failed read for a missing record, and overwrites it.",
      caughtBy: ["disk-monotonic", "no-lost-write"],
      find: 'if (records.length !== load.reads.length || records.includes("failed")) {',
      replace: "if (records.length !== load.reads.length) {",
    },
    "full-hint-store-says-stored": {
      trap: "An acknowledged put has fewer copies than promised.",
      bug: "A stand-in without room for a hint acknowledges it all the same.",
      caughtBy: ["durable-before-ack"],
      find: 'this.#refuse(key, origin, "hints-full");',
      replace: 'this.#env.complete({ kind: "stored", origin, key });',
    },
    "hint-dropped-though-changed": {
      trap: "A write that was merged into a hint is lost.",
      bug: "A hint is dropped after its delivery even if it has changed since it was sent.",
      caughtBy: ["copies-kept", "durable-before-ack"],
      find: "if (sameRecord(at(state, work.place), work.set)) this.#write(",
      replace: 'if (work.place !== "record" || sameRecord(at(state, work.place), work.set)) this.#write(',
    },
    "hint-index-forgets-early": {
      trap: "A hint remains on the disk without being known.",
      bug: "The index forgets a hint before its removal is durable; the removal may fail.",
      caughtBy: ["disk-monotonic", "bounded", "convergence"],
      find: "this.#hints.leave(state.key, place);",
      replace: "this.#hints.remove(state.key, place);",
    },
    "actor-kept-after-its-entry": {
      trap: "Two puts get the same dot, and replicas lose one of them.",
      bug: "A node continues an actor after its entry was removed from the clock, and counts from 1 again.",
      caughtBy: ["scenario"],
      scenario: "reloaded-and-written",
      find: "const stays = minted !== undefined && counterOf(set.clock, minted.actor) > 0;",
      replace: "const stays = minted !== undefined;",
    },
    "left-and-keeps-hints": {
      trap: "Hints are lost at a node that has left.",
      bug: "A node that has left still accepts hints, so it can never close, and reaping does not ask it.",
      caughtBy: ["scenario"],
      scenario: "leaves-unheard",
      find: "return own === undefined || !isGone(own);",
      replace: "return own === undefined || own.incarnation > 0;",
    },
    "reused-operation-taken-for-retry": {
      trap: "A write is acknowledged and stored nowhere.",
      bug: "A put counts as a retry if the key has its operation id, whatever its value.",
      caughtBy: ["scenario"],
      scenario: "operation-reused",
      find: "if (reusesOperation(all, write)) {",
      replace: "if (reusesOperation(EMPTY, write)) {",
    },
    "limit-of-siblings-blocks-repair": {
      trap: "Replicas never agree on a key with many siblings.",
      bug: "The limit for siblings also applies to records from peers.",
      caughtBy: ["convergence", "copies-kept"],
      find: "    const changed = before === undefined || !equal(merged, before.set);\n",
      replace:
        '    if (merged.siblings.length > 4) {\n      this.#refuse(state.key, origin, "too-many-siblings", ' +
        "merged.siblings.length);\n      return;\n    }\n    const changed = before " +
        "=== undefined || !equal(merged, before.set);\n",
    },
    "dw-counted-at-relaxed-commit": {
      trap: "A power failure loses a put that was acknowledged with dw.",
      bug: "A strict commit is reported, but the disk is not told to flush.",
      caughtBy: ["durable-before-ack", "no-lost-write"],
      find: "    this.#env.store(this, ticket, writes, durability);",
      replace: '    this.#env.store(this, ticket, writes, "relaxed");',
    },
    "unflushed-taken-for-flushed": {
      trap: "A power failure loses a put that was acknowledged with dw.",
      bug: "A record from a relaxed commit counts as strict if it is requested again.",
      caughtBy: ["scenario"],
      scenario: "repeated-with-dw",
      find: "const flushed = store === undefined && this.sharedFlush.covers(ticket ?? state.loadedAfter);",
      replace: "const flushed = store === undefined;",
    },
    "hints-delivered-relaxed": {
      trap: "A power failure loses the last copy of a put.",
      bug: "A delivered hint or transfer is not flushed, although its sender then drops its copy.",
      caughtBy: ["no-lost-write", "durable-before-ack"],
      find: 'purpose === "copy" ? "relaxed" : "strict";',
      replace: '"relaxed";',
    },
    "buffer-drops-a-write": {
      trap: "An acknowledged write is lost.",
      bug: "The first buffered write is left out when the buffer is written to the disk.",
      caughtBy: ["convergence", "no-lost-write", "durable-before-ack", "strict-quorum", "served"],
      find: "of this.#buffer.take()) this.#env.store",
      replace: "of this.#buffer.take().slice(1)) this.#env.store",
    },
    "buffered-value-not-read": {
      trap: "A read misses a buffered write.",
      bug: "A read goes to the disk although the newer record is still in the buffer.",
      caughtBy: [
        "unique-dots",
        "strict-quorum",
        "read-your-writes",
        "no-lost-write",
        "disk-monotonic",
        "durable-before-ack",
        "no-vanishing",
      ],
      find: "      this.#buffer.add(ticket, writes, bytesOf(record));",
      replace: "      this.#buffer.add(ticket, writes, bytesOf(record));\n      this.#keys.forget(state);",
    },
    "digest-leaves-hints-out": {
      trap: "A read misses an acknowledged write.",
      bug: 'The digest for "same" covers only the record.',
      caughtBy: ["same"],
      find: ": recordDigest(state.key, set);",
      replace: ": recordDigest(state.key, state.record?.set ?? EMPTY);",
    },
    "same-without-comparing": {
      trap: "A read misses an acknowledged write.",
      bug: 'A replica answers "same" whenever both sides have some version.',
      caughtBy: ["same"],
      find: " && has === digestOf(state, set)",
    },
    "soon-never-flushed": {
      trap: "A power failure loses a put that is older than promised.",
      bug: '"Soon" is stored as relaxed, and no flush follows.',
      caughtBy: ["flushed-soon"],
      find: '    if (asked === "soon") this.sharedFlush.owe(ticket, this.#env.now);\n',
    },
    "soon-by-a-late-timer": {
      trap: "A power failure loses a put that is older than promised.",
      bug: "A hidden tab leaves the flush to its timer.",
      caughtBy: ["scenario"],
      scenario: "flushed-soon",
      find: '    if (asked === "soon" && this.#node.isHidden?.() === true) return "strict";\n',
    },
  },
  "core/dynamo/requests/client-requests.ts": {
    "repeated-put-minted-twice": {
      trap: "A value that was replaced returns.",
      bug: "Two coordinators of the same put mint different dots, so one copy survives when the other is replaced.",
      caughtBy: ["no-resurrection"],
      find: "write: this.#dots.assign(what.key, what.write, this.#policyOf(what))",
      replace: "write: what.write",
    },
    "requests-never-forgotten": {
      trap: "A table grows without limit.",
      bug: "The table of requests keeps those that were answered.",
      caughtBy: ["convergence", "bounded", "answered"],
      find: "    this.#end(request, caller, tookMs);\n    this.#env.emit(",
      replace: "    this.#env.emit(",
    },
    "context-names-nobody": {
      trap: "A put misses the node that most likely has the newest version (paper, section 5).",
      bug: "A quorum member coordinates every put itself, even if the context names another node.",
      caughtBy: ["test"],
      test: { file: "sim/light-clients-swarm.test.ts", title: "is the node that answered the preceding read first" },
      find: "if (countsHere && !this.#prefersOtherMember(what.key, prefer))",
      replace: "if (countsHere && (prefer === undefined || !this.#prefersOtherMember(what.key, undefined)))",
    },
    "hops-are-not-counted": {
      trap: "A request goes back and forth until its timeout.",
      bug: "Forwarding does not count hops, so two nodes can each take the other for an owner.",
      caughtBy: ["routing"],
      find: "tried: [from], hops: hops + 1 };",
      replace: "tried: [from], hops };",
    },
    "nobody-hands-on": {
      trap: "A former owner answers although the present owners are reachable.",
      bug: "A node stands in for the owners instead of forwarding the request.",
      caughtBy: ["test"],
      test: { file: "sim/light-clients-swarm.test.ts", title: "a former owner forwards the request" },
      find: "hops >= HOPS_MAX || (",
      replace: "hops >= HOPS_MAX - 9 || (",
    },
  },
  "core/dynamo/replica/operation-dots.ts": {
    "actor-used-again-unseen": {
      trap: "An acknowledged put looks as if it had been replaced.",
      bug: "A node continues an actor whose last put the client has not seen.",
      caughtBy: ["durable-before-ack", "no-vanishing", "no-lost-write"],
      find: "last.find(({ actor, counter }) => counterOf(context, actor) === counter)",
      replace: "last[0]",
    },
  },
  "core/dynamo/requests/put-coordinator.ts": {
    "repeated-put-answered-with-all": {
      trap: "A client's next put destroys values that it never saw.",
      bug: "If a repeated put was already replaced, its client gets the context of the present value.",
      caughtBy: ["no-vanishing", "scenario"],
      scenario: "repeated-after-its-replacement",
      find: "siblings.length === 1 && siblings[0]?.operation === operation",
      replace: "siblings.length === 1",
    },
    "put-answers-with-the-whole-clock": {
      trap: "A client's next put destroys siblings that it never saw.",
      bug: "The context returned by a put also covers the siblings of its value.",
      caughtBy: ["no-vanishing", "no-lost-write"],
      find: "if (siblings.length === 1 && siblings[0]?.operation === operation) return clock;",
      replace: "if (siblings.length > 0) return clock;",
    },
    "put-answers-with-a-gap": {
      trap: "A client's next put destroys siblings that it never saw.",
      bug:
        "The context returned by a put includes the new dot even if that also " +
        "covers earlier dots which the client has not seen.",
      caughtBy: ["no-vanishing", "no-lost-write"],
      find: "if (dot === undefined || dot.counter - 1 > counterOf(context, dot.actor)) return context;",
      replace: "if (dot === undefined || dot.counter < counterOf(context, dot.actor)) return context;",
    },
    "own-copy-counts-in-memory": {
      trap: "An acknowledged put has fewer durable copies than promised.",
      bug: "The coordinator counts its own copy when it has minted the dot, not when the copy is durable.",
      caughtBy: ["durable-before-ack"],
      find: "        this.#replicate(put);\n",
      replace: 'this.#replicate(put);\nthis.#onAcknowledged(put, this.#env.self, put.ownCopyFor, "relaxed");\n',
    },
    "refusal-counts": {
      trap: "An acknowledged put has fewer copies than promised.",
      bug: "Any reply of a replica counts towards W, even a refusal.",
      caughtBy: ["durable-before-ack"],
      find: '    if (outcome !== "refused") {\n      this.#forgetSent(put, request);',
      replace:
        '    if (outcome !== "refused" || put.tally.outcome() === "pending") {\n      this.#forgetSent(put, request);',
    },
    "owner-and-stand-in-count-twice": {
      trap: "An acknowledged put has fewer copies than promised once its hint is delivered.",
      bug: "A slow owner and the stand-in for it count as two replicas.",
      caughtBy: ["copies-kept", "scenario"],
      scenario: "owner-and-stand-in",
      find: "      put.tally.answer(owner);\n",
      replace: "      put.tally.ask(node);\n      put.tally.answer(node);\n",
    },
    "own-hint-counts": {
      trap: "An acknowledged put has fewer copies than promised.",
      bug: "A hint that the coordinator keeps beside its own copy counts as another replica.",
      caughtBy: ["durable-before-ack", "answered"],
      find: "this.#keepHint(put, owner, put.set);",
      replace:
        "{ put.answeredBy.add(owner); put.tally.ask(owner); put.tally.answer(owner); " +
        "this.#keepHint(put, owner, put.set); }",
    },
    "put-without-time-bound": {
      trap: "A client waits forever.",
      bug: "A put sets no timeout.",
      caughtBy: ["answered", "convergence", "bounded"],
      find: "    put.timer = this.#env.timers.replace(",
      replace: "    if (at < put.deadline) put.timer = this.#env.timers.replace(",
    },
    "stand-in-counts-at-once": {
      trap: "A read misses an acknowledged write.",
      bug: "A coordinator outside the quorum counts its own hint in place of an owner that is still up.",
      caughtBy: ["read-your-writes", "answered"],
      theme: "one copy",
      find: "if (down === undefined) put.spareFor = first;",
      replace: "if (down === undefined) put.ownCopyFor = first;",
    },
    "early-answers-make-a-quorum": {
      trap: "A read misses an acknowledged write.",
      bug: "Holders that do not serve reads yet can form a write quorum by themselves.",
      caughtBy: ["scenario"],
      scenario: "quorum-of-newcomers",
      find: 'if (outcome !== "met" || early.size === 0 || tally.complete()) return outcome;',
      replace: 'if (outcome !== "met" || early.size >= 0 || tally.complete()) return outcome;',
    },
    "stand-in-counts-as-owner": {
      trap: "A write with pw is acknowledged without enough owners.",
      bug: "pw also counts hints that stand in for an owner.",
      caughtBy: ["durable-before-ack", "strict-quorum"],
      find: "      if (owner && put.storedBy.has(from)) put.owners.answer(from);",
      replace:
        "      put.owners.ask(sent.owner);\n      put.owners.answer(sent.owner);\n      if " +
        "(owner && put.storedBy.has(from)) put.owners.answer(from);",
    },
    "soon-counts-for-dw": {
      trap: "A power failure loses a put that was acknowledged with dw.",
      bug: "The copy that is flushed soon counts as a strict one.",
      caughtBy: ["durable-before-ack"],
      find: 'if (durability === "strict") put.strict',
      replace: 'if (durability === "strict" || owner === put.strictFor) put.strict',
      also: [
        {
          file: "core/dynamo/requests/put-coordinator.ts",
          find: "if (put.strict.needed > 0)",
          replace: "if (put.strict.needed > 0 && owner !== put.strictFor)",
        },
      ],
    },
    "flush-left-to-the-silent": {
      trap: "A power failure loses a put that is older than promised.",
      bug: "No copy is flushed if the owner that was chosen for it is silent.",
      caughtBy: ["scenario"],
      scenario: "flushed-soon",
      find: "this.#replica.flushSoon();",
      replace: ";",
    },
    "hints-under-overload": {
      trap: "An overloaded cluster multiplies its own work.",
      bug: "Stand-ins are asked for owners that are only busy.",
      caughtBy: ["scenario"],
      scenario: "overload-of-five",
      find: "isBurst || this.#waitsFor(owner, isUrgent)",
      replace: "false",
    },
    "hints-after-overload": {
      trap: "An overloaded cluster multiplies its own work.",
      bug: "A put that times out in the queues of busy owners leaves hints for them.",
      caughtBy: ["scenario"],
      scenario: "overload-of-one",
      find: "        if (isBehind || this.#waitsFor(node, true)) continue;\n",
    },
  },
  "sim/world/host.ts": {
    "actors-drawn-alike": {
      trap: "Two puts get the same dot, and replicas lose one of them.",
      bug: "The host gives the node the same random seed at each start, so it draws the same actors again.",
      caughtBy: ["unique-dots", "no-vanishing"],
      find: "const seed: Seed = [prng.uint32(), prng.uint32(), prng.uint32(), prng.uint32()];",
      replace: "const seed: Seed = [1, 2, 3, 4];",
    },
  },
  "core/dynamo/replica/dvvset.ts": {
    "plain-version-vectors": {
      trap: "A concurrent write of the same coordinator is overwritten (paper, section 4.4).",
      bug: "A put replaces everything that its actor wrote before, as with version vectors without dots.",
      caughtBy: ["no-vanishing"],
      find: "sibling.dots.filter((own) => !covers(context, own))",
      replace: "sibling.dots.filter((own) => !covers(joinClocks(context, [dot]), own))",
    },
    "put-replaces-unseen-siblings": {
      trap: "A concurrent write is overwritten (paper, section 4.4).",
      bug: "A put replaces what its coordinator has seen instead of what its client had seen.",
      caughtBy: ["no-vanishing"],
      find: "sibling.dots.filter((own) => !covers(context, own))",
      replace: "sibling.dots.filter((own) => !covers(seen, own))",
    },
    "merge-drops-what-is-news": {
      trap: "A replica never receives new versions.",
      bug: "A merge keeps its own siblings and the common ones, but adds no new ones.",
      caughtBy: ["no-vanishing"],
      find:
        "...(theirs?.dots ?? []).filter((dot) => !(mine !== undefined && hasDot(mine, " +
        "dot)) && !covers(a.clock, dot)),",
      replace:
        "...(theirs?.dots ?? []).filter((dot) => mine !== undefined && !hasDot(mine, dot) && !covers(a.clock, dot)),",
    },
    "merge-revives-what-was-replaced": {
      trap: "Replaced and deleted values return.",
      bug: "A merge is the union of both sides, so it also keeps what the other side had replaced.",
      caughtBy: ["no-fabrication", "convergence"],
      find: "(theirs !== undefined && hasDot(theirs, dot)) || !covers(b.clock, dot)),",
      replace: "dot.counter > 0),",
    },
    "tombstone-dropped-on-merge": {
      trap: "A delete is undone.",
      bug: "A merge drops a tombstone if there is a value beside it.",
      caughtBy: ["no-vanishing", "no-lost-write"],
      find: "  return { clock, siblings };\n",
      replace:
        "  const live = siblings.filter((sibling) => sibling.value !== null);\n" +
        "  return { clock, siblings: live.length > 0 ? live : siblings };\n",
    },
  },
  "core/dynamo/replica/mint.ts": {
    "operation-id-ignored": {
      trap: "A retry leaves the same value twice.",
      bug: "A retry that reaches the same coordinator mints a second version.",
      caughtBy: ["no-fabrication"],
      find: "if (repeated || all.siblings.some((sibling) => sibling.operation === write.operation))",
      replace: 'if (write.operation === "")',
    },
  },
  "sim/world/virtual-storage.ts": {
    "request-success-is-commit": {
      trap: "A crash loses an acknowledged write.",
      bug: "The storage adapter reports success before its transaction is complete.",
      caughtBy: ["durable-before-ack"],
      find: "    this.#waiting.push(commit);\n",
      replace:
        "    this.#waiting.push(commit);\n" +
        '    this.#host.schedule(0, () => this.#host.answer({ kind: "stored", ticket }));\n',
    },
    "adapter-calls-failed-reads-missing": {
      trap: "A failed read destroys the record on the disk.",
      bug: "The storage adapter reports a failed read as a missing record.",
      caughtBy: ["disk-monotonic", "no-lost-write"],
      find: 'if (this.#failsRead()) return "failed";',
      replace: "if (this.#failsRead()) return undefined;",
    },
  },
  "core/dynamo/replica/key-cache.ts": {
    "digest-outlives-a-write": {
      trap: "A read misses an acknowledged write.",
      bug: "The digest of a forgotten record stays when its key is written again.",
      caughtBy: ["same"],
      find: "if (!this.#digests.delete(key)) this.#olderDigests.delete(key);",
    },
    "forgotten-while-writing": {
      trap: "A write is based on an outdated record and destroys the newer one.",
      bug: "A key leaves the memory during a write, and is read back as it was before.",
      caughtBy: ["disk-monotonic", "durable-before-ack", "unique-dots"],
      find: "if (state.waiting !== undefined || state.storesInFlight > 0) return;",
      replace: "if (state.waiting !== undefined) return;",
    },
  },
  "core/node.ts": {
    "unidentified-peer-follows-the-replica": {
      trap: "A light client's list is reported as complete, but comes from one replica.",
      bug: "A peer whose `light-hello` was lost is served like a member.",
      caughtBy: ["scenario"],
      scenario: "light-hello-lost-before-a-list",
      find: "isAdmitted && dependsOnSender(message) && this.#parts.isUnidentified(from);",
      replace: "false;",
    },
    "hints-unknown-after-restart": {
      trap: "Hints from before a restart are never delivered.",
      bug: "A node does not look for the hints that are already on its disk.",
      caughtBy: ["no-lost-write", "disk-monotonic"],
      find: "    this.#parts.membership.start();\n    this.#parts.handoff.start();\n",
      replace: "    this.#parts.membership.start();\n",
    },
    "answers-before-hints-are-known": {
      trap: "New hints overwrite older ones.",
      bug: "A node accepts requests before it has read its list of hints.",
      caughtBy: ["test"],
      test: { file: "core/node.test.ts", title: "until it has listed the hints on its disk" },
      find: " || !handoff.started",
    },
    "answer-crosses-a-restart": {
      trap: "A restarted node takes an old reply for that of a new request.",
      bug: "Replies ignore whether the peer has restarted, and request ids start from 1 at each start.",
      caughtBy: ["late-frame", "durable-before-ack", "copies-kept", "no-fabrication", "convergence"],
      find: "if (options.meta !== undefined) this.#lastRequest = this.#random.below(REQUESTS_FROM);",
      also: [
        {
          file: "core/dynamo/membership/peer-sender.ts",
          find: "if (asked !== undefined && asked !== epoch && !this.#wasRouted(to, asked, epoch)) return false;",
        },
      ],
    },
    "scan-misses-the-buffer": {
      trap: "Buffered writes are missing in copies of a partition.",
      bug: "A scan starts before the buffer is written, although the leaf sums already include it.",
      caughtBy: ["convergence", "no-lost-write", "placement", "copies-kept", "durable-before-ack"],
      find: 'kind === "scan" || ',
    },
  },
  "core/dynamo/requests/forwarding.ts": {
    "second-coordinator-while-all-are-late": {
      trap: "Slowness feeds itself: every late put is written twice.",
      bug: "The next coordinator is asked after a fixed time, however long replies take at present.",
      caughtBy: ["scenario"],
      scenario: "all-coordinators-are-late",
      find: "this.#isUsuallyLate(forwarded) || ",
    },
    "forwarded-without-time-bound": {
      trap: "A client waits forever.",
      bug: "A forwarded request has no timeout.",
      caughtBy: ["answered"],
      find: "    this.#env.timers.set(`forward-timeout:${request}`, forwarded.deadline);\n",
    },
    "owners-forgotten-when-forwarded": {
      trap: "A read with pr returns without enough owners.",
      bug: "A forwarded get loses its pr.",
      caughtBy: ["answered"],
      find: "r: what.r, pr: what.pr }",
      replace: "r: what.r, pr: undefined }",
    },
    "context-forgotten-when-forwarding": {
      trap: "A put misses the node that most likely has the newest version (paper, section 5).",
      bug: "A put is forwarded to the first quorum member instead of the node that its context names.",
      caughtBy: ["test"],
      test: { file: "sim/light-clients-swarm.test.ts", title: "is the node that answered the preceding read first" },
      find: "if (prefer !== undefined && counted.includes(prefer) && this.#ask(forwarded, prefer)) {",
      replace: "if (prefer !== undefined && countsHere && counted.includes(prefer) && this.#ask(forwarded, prefer)) {",
    },
    "forwarded-again-under-overload": {
      trap: "An overloaded cluster multiplies its own work.",
      bug: "A request in the queue of a busy coordinator is sent to the next one too.",
      caughtBy: ["scenario"],
      scenario: "overload-by-one-client",
      find: " || this.#isQueued(forwarded)",
    },
  },
  "core/dynamo/protocol/timers.ts": {
    "timer-lost-in-compaction": {
      trap: "A timeout never fires.",
      bug: "The first timer is left out when the heap of timers is rebuilt.",
      caughtBy: ["answered", "convergence"],
      find: "of this.#heap.splice(0))",
      replace: "of this.#heap.splice(0).filter(({ isSet }) => isSet).slice(1))",
    },
  },
  "core/dynamo/requests/get-coordinator.ts": {
    "no-read-repair": {
      trap: "Replicas that missed a write stay outdated (paper, section 5).",
      bug: "A get finds replicas that are behind, but does not repair them.",
      caughtBy: ["convergence"],
      find: "if (!get.counted.has(node) || equal(set, get.merged)) continue;",
      replace: "if (!get.counted.has(node) || equal(set, get.merged) || node !== this.#env.self) continue;",
    },
    "get-merges-only-the-first-reply": {
      trap: "A read misses an acknowledged write.",
      bug: "A get returns its first reply instead of merging R replies.",
      caughtBy: ["strict-quorum", "read-your-writes", "convergence"],
      find: "get.merged = get.merged === EMPTY ? set : mergeCopies(get.merged, set);",
      replace: "get.merged = get.merged === EMPTY ? set : get.merged;",
    },
    "get-waits-for-one-less": {
      trap: "A read misses an acknowledged write.",
      bug: "A get returns after R-1 replies.",
      caughtBy: ["strict-quorum", "read-your-writes", "convergence"],
      find: "tally: new Tally(quorumOf(r, n, list.counted.length)),",
      replace: "tally: new Tally(Math.max(1, quorumOf(r, n, list.counted.length) - 1)),",
    },
    "failed-reply-is-missing": {
      trap: "A read misses an acknowledged write.",
      bug: "A get counts a replica with a failed disk as one without the key.",
      caughtBy: ["strict-quorum", "read-your-writes", "convergence"],
      find: '    } else if (outcome === "failed") {\n      get.tally.refuse(node);',
      replace: "    } else if (get.tally.needed === 0) {\n      get.tally.refuse(node);",
    },
    "moved-is-missing": {
      trap: "A read misses an acknowledged write.",
      bug: "A get takes a node that is not a quorum member for one without the key.",
      caughtBy: ["strict-quorum", "read-your-writes"],
      find: 'if (outcome === "moved") {',
      replace: 'if (outcome === "moved" && !isAwaited(get)) {',
    },
    "hedge-counts-at-once": {
      trap: "A read misses an acknowledged write because an owner was slow for a moment.",
      bug: "A stand-in that was asked in addition to slow owners counts like an owner.",
      caughtBy: ["strict-quorum", "read-your-writes"],
      find: "      get.reserve.set(node, false);\n",
      replace: "      get.tally.ask(node);\n",
    },
    "standby-is-never-asked": {
      trap: "A read misses an acknowledged write because an owner was slow for a moment.",
      bug: "A partial read replaces a late owner with a fallback, although another owner has not been asked.",
      caughtBy: ["scenario"],
      scenario: "partial-read-asks-the-standby",
      find: "if (standby.length === 0 || !isAwaited(get)) return;",
      replace: "if (standby.length >= 0) return void (get.standby = []);",
    },
    "same-as-by-then": {
      trap: "Read repair overlooks a replica that is behind.",
      bug: '"Same" stands for what the coordinator has when the reply arrives.',
      caughtBy: ["scenario"],
      scenario: "same-as-at-the-start",
      find: "owner, resolution.set)",
      replace: 'owner, reply.outcome === "same" ? (this.#replica.peek(get.key)?.set ?? EMPTY) : resolution.set)',
    },
  },
  "core/dynamo/handoff/hinted-handoff.ts": {
    "hint-dropped-before-acknowledgement": {
      trap: "A hint is lost on its way.",
      bug: "A hint is dropped as soon as it is sent.",
      caughtBy: ["copies-kept", "no-lost-write"],
      find: "    delivery.sent.set(request, node);\n",
      replace: "    delivery.sent.set(request, node);\n    this.#replica.dropHint(key, target, set);\n",
    },
    "hint-dropped-when-refused": {
      trap: "A hint is lost although its target does not have it.",
      bug: "A refused hint counts as delivered.",
      caughtBy: ["copies-kept", "no-lost-write"],
      find: '    if (outcome === "refused" && !(',
      replace: '    if (outcome === "refused" && this.#env.ring === undefined && !(',
    },
    "hint-of-departed-dropped-after-one": {
      trap: "An acknowledged put has fewer copies than promised.",
      bug: "If the target of a hint no longer owns the key, one present owner is enough to drop the hint.",
      caughtBy: ["copies-kept", "no-lost-write"],
      find: "needed: Math.min(ring.view.parameters.w, list.owners.length)",
      replace: "needed: 1",
    },
    "hint-delivery-never-ends": {
      trap: "A hint is never delivered.",
      bug: "A delivery whose acknowledgement was lost is not repeated.",
      caughtBy: ["convergence"],
      find: "this.#hasTimedOut(delivery)) this.#end(delivery);",
      replace: "this.#env.now < delivery.startedAt) this.#end(delivery);",
    },
    "removed-takes-its-hints-along": {
      trap: "An acknowledged write is lost.",
      bug: "A hint is dropped when its target is removed.",
      caughtBy: ["copies-kept", "no-lost-write"],
      find:
        "return { nodes: list.owners, needed: Math.min(ring.view.parameters.w, list.owners.length), " +
        "entrusted: false };",
      replace: "return { nodes: [], needed: 0, entrusted: false };",
    },
    "hints-take-no-slice": {
      trap: "Background work slows down client requests.",
      bug: "Hints are delivered without taking slices.",
      caughtBy: ["test"],
      test: {
        file: "core/dynamo/handoff/hinted-handoff.test.ts",
        title: "a delivery waits for background work to be allowed",
      },
      find: '      if (!this.#env.mayWork("hints", SLICES_PER_HINT)) return;\n',
    },
  },
  "core/dynamo/replica/replica-server.ts": {
    "hint-kept-as-own-record": {
      trap: "A write never reaches its owner.",
      bug: "A stand-in merges a hint into a record of its own, which it never delivers.",
      caughtBy: ["placement", "no-lost-write"],
      find: "else this.#replica.keepHint(key, hintFor, set, origin, durability);",
      replace: "else this.#replica.merge(key, set, purpose, origin, durability);",
    },
    "one-hint-for-all": {
      trap: "An acknowledged put has fewer copies than promised.",
      bug:
        "A former owner acknowledges a write as soon as it has a hint for one owner. " +
        "If that owner has acknowledged the write too, two copies become one.",
      caughtBy: ["scenario"],
      scenario: "former-owner-keeps-hints",
      find:
        "        for (const owner of list.owners) this.#replica.keepHint(key, owner, set, { ...origin, hints }, " +
        "durability);\n",
      replace:
        "        for (const owner of list.owners)\n          this.#replica.keepHint(key, owner, set, hints.left-- " +
        '=== list.owners.length ? { ...origin, hints: { left: 1 } } : { kind: "nobody" }, durability);\n',
    },
    "former-owner-only-nods": {
      trap: "An acknowledged write is lost.",
      bug: "A former owner acknowledges a write and discards it.",
      caughtBy: ["durable-before-ack", "copies-kept"],
      find:
        "        for (const owner of list.owners) this.#replica.keepHint(key, owner, set, { ...origin, hints }, " +
        "durability);\n",
      replace: '        if (hints.left >= 0) this.#replyPut(origin, "hinted", "strict", key);\n',
    },
    "two-hints-become-one": {
      trap: "An acknowledged put has fewer copies than promised.",
      bug: "A node that already has a copy accepts the hint of a leaving node, so two copies become one.",
      caughtBy: ["scenario"],
      scenario: "stand-in-leaves",
      find: 'if (purpose === "hint" && (this.#env.mayStore(key) || !this.#replica.isIdle(key)))',
      replace: 'if (purpose === "hint" && this.#env.mayStore(key))',
    },
    "same-before-serving-reads": {
      trap: "A read misses an acknowledged write.",
      bug: 'A node that does not serve reads yet answers "same" if it has that version.',
      caughtBy: ["same"],
      find: "const isIncomplete = counts && ",
      replace: "const isIncomplete = counts && (this.#replica as Replica).peek(key)?.digest !== (message.has ?? 0) && ",
    },
  },
  "core/dynamo/requests/eligibility.ts": {
    "stores-while-closing": {
      trap: "A write is lost while a partition changes owners.",
      bug:
        "A former owner still accepts writes while it releases the partition, " +
        "and then drops them without another comparison.",
      caughtBy: ["scenario"],
      scenario: "written-while-closing",
      find: "if (ring === undefined || this.#release.isClosing(ring.partitionOf(key))) return false;",
      replace: "if (ring === undefined) return false;",
      also: [
        {
          file: "core/dynamo/transfer/partition-release.ts",
          find: "if (ring?.owns(self, p) === false) this.#toClear.add(p);",
          replace:
            "if (ring?.owns(self, p) === false) this.#toClear.add(p) && this.#clear.set(p, " +
            "ring.preferenceList(p).owners);",
        },
      ],
    },
    "stores-what-it-has-let-go-of": {
      trap: "Records remain at nodes where no read looks for them.",
      bug: "A node stores every record that it receives, even if it no longer owns the key.",
      caughtBy: ["placement", "convergence", "copies-kept"],
      find: "return list.owners.includes(self) || list.counted.includes(self);",
      replace: "return list.owners.length > 0;",
    },
    "answers-before-it-opens": {
      trap: "A read misses an acknowledged write.",
      bug: "A new holder serves reads before it has compared its data with enough others.",
      caughtBy: ["strict-quorum"],
      theme: "crowds",
      find: "return !this.#release.isClosing(partition) && !this.#membership.unopened.has(partition);",
      replace: "return !this.#release.isClosing(partition);",
    },
  },
  "core/dynamo/membership/failure-detector.ts": {
    "up-before-it-has-started": {
      trap: "After a slow start, a member does not know the tables' leader, and keeps its left-behind items to itself.",
      bug: "A node announces its epoch while it still drops all messages.",
      caughtBy: ["scenario"],
      scenario: "table-slow-start-learns-the-leader",
      find: "if (this.#node.isStarting?.() === true) return;",
    },
    "late-frame-accepted": {
      trap: "An acknowledgement from before a crash is taken for that of another request.",
      bug: "Epochs are ignored and request ids start from 1 at each start.",
      caughtBy: ["late-frame", "durable-before-ack", "copies-kept", "no-fabrication", "convergence"],
      find: "if (peer?.linked !== true || epoch < peer.oldestEpoch || epoch > peer.ourEpoch) return false;",
      replace: "if (peer?.linked !== true) return false;",
      also: [
        {
          file: "core/node.ts",
          find: "if (options.meta !== undefined) this.#lastRequest = this.#random.below(REQUESTS_FROM);",
        },
        {
          file: "core/dynamo/membership/peer-sender.ts",
          find: "if (asked !== undefined && asked !== epoch && !this.#wasRouted(to, asked, epoch)) return false;",
        },
      ],
    },
    "epochs-come-again": {
      trap: "Messages from before a restart are accepted.",
      bug: "Epochs start from 1 at each start of the node.",
      caughtBy: ["scenario"],
      scenario: "entry-of-a-later-start",
      find: "this.#lastEpoch = incarnation * EPOCHS_PER_INCARNATION + env.random.below(EPOCHS_PER_INCARNATION / 2);",
      replace: "this.#lastEpoch = incarnation - incarnation;",
    },
    "lost-link-never-dialled": {
      trap: "Two members never reach each other again.",
      bug: "A lost link to a member is not reconnected.",
      caughtBy: ["convergence"],
      find: "if (peer.linked || now < peer.redialAt) continue;",
      replace: "if (peer.linked || peer.redialAt > 0) continue;",
    },
    "accuses-without-asking": {
      trap: "One bad link makes a healthy node look dead.",
      bug: "A silent peer is suspected without asking other nodes about it.",
      caughtBy: ["accusation"],
      find: "        if (peer.asked === 0 && silentMs >= config.suspectAfterMs * PROBE_AFTER) this.#askOthers(peer);\n",
    },
    "local-health-ignored": {
      trap: "A node with a bad connection considers all others dead.",
      bug: "A node that hears nothing does not become more patient.",
      caughtBy: ["accusation"],
      find: "    return 1 + this.#health / 2;",
      replace: "    return 1;",
    },
    "light-clients-are-gossiped-with": {
      trap: "Light clients cause the load of members.",
      bug: "A peer that has introduced itself as a light client still receives gossip.",
      caughtBy: ["routing", "convergence", "quiet"],
      find: 'filter((peer) => peer.state === "up" && !peer.light)',
      replace: 'filter((peer) => peer.state === "up")',
    },
  },
  "core/dynamo/membership/peer-sender.ts": {
    "answer-lost-in-a-renewal": {
      trap: "A request is never answered.",
      bug: "A reply is dropped if the peer has renewed its epoch since it asked, as if it had restarted.",
      caughtBy: ["scenario"],
      scenario: "answered-across-a-renewal",
      find: "if (ofOneStart(this.epochOf(to), asked)) this.send(to, message, lane);",
      replace: "if (ofOneStart(this.epochOf(to), asked)) this.send(to, message, lane, asked);",
    },
  },
  "core/dynamo/membership/membership.ts": {
    "gossip-without-incarnations": {
      trap: "The others ignore what a restarted node says about itself.",
      bug: "Only the version decides which entry is newer, not the incarnation.",
      caughtBy: ["scenario"],
      scenario: "entry-of-a-later-start",
      find: "return a.incarnation > b.incarnation || (a.incarnation === b.incarnation && a.version > b.version);",
      replace: "return a.version > b.version;",
    },
    "claims-merge-by-arrival": {
      trap: "Nodes never agree on the ring.",
      bug: "The claim to a token that arrives last wins.",
      caughtBy: ["convergence"],
      find: "if (!claimWins(claim, mergedClaims[partition]!)) return;",
      replace: "if (claim.owner === mergedClaims[partition]!.owner) return;",
    },
    "concurrent-claims-tie": {
      trap: "Nodes never agree on the ring.",
      bug: "If two claims have the same version, each node keeps the one that it heard first.",
      caughtBy: ["convergence"],
      find: "return a.version > b.version || (a.version === b.version && a.owner > b.owner);",
      replace: "return a.version > b.version;",
    },
    "removed-says-that-it-stays": {
      trap: "A removal is undone.",
      bug: "A node refutes its own removal, and the others accept that.",
      caughtBy: ["departure", "convergence", "step"],
      find: "const REMOVED_INCARNATION = 2 ** 51;",
      replace: "const REMOVED_INCARNATION = 1;",
    },
  },
  "core/dynamo/membership/member-entries.ts": {
    "removed-still-counts": {
      trap: "Quorums include a node that is gone.",
      bug: "The entry of a removed node still lists what it held.",
      caughtBy: ["convergence", "placement", "strict-quorum", "served"],
      find: "holders: new Uint8Array(member.holders.length),",
      replace: "holders: member.holders,",
    },
  },
  "core/dynamo/membership/local-membership.ts": {
    "incarnation-not-counted-up": {
      trap: "The others ignore what a restarted node says about itself.",
      bug: "A restarted node keeps its old incarnation.",
      caughtBy: ["scenario"],
      scenario: "entry-of-a-later-start",
      find: "this.#incarnation = Math.max(meta?.incarnation ?? 0, known) + 1;",
      replace: "this.#incarnation = Math.max(meta?.incarnation ?? 1, known);",
    },
    "rumour-not-refuted": {
      trap: "The cluster keeps wrong information about a member.",
      bug: "A node does not object when others have a newer entry about it than its own.",
      caughtBy: ["convergence"],
      find: "if (rumour !== undefined && newer(rumour, own)) this.#refute(rumour, own);",
      replace: "if (rumour !== undefined && !newer(rumour, own)) this.#refute(rumour, own);",
    },
    "holder-told-before-durable": {
      trap: "A partition is left without a holder.",
      bug: "A node announces that it holds a partition before that is on its disk.",
      caughtBy: ["scenario"],
      scenario: "holder-told-too-early",
      find: "    for (const partition of partitions) {\n      this.#holding.add(partition);\n",
      replace:
        "    this.#setHolders(partitions, " +
        "true);\n    for (const partition of partitions) {\n      this.#holding.add(partition);\n",
    },
    "tokens-of-the-gone-stay": {
      trap: "Partitions are left with too few owners.",
      bug: "No node takes over the tokens of a node that has left.",
      caughtBy: ["scenario"],
      scenario: "tokens-after-a-leave",
      find: "if (claims !== view.claims) this.#setView({ ...view, claims });\n  }\n\n  #updateSelf",
      replace:
        "if (claims !== view.claims && claims.length === 0) this.#setView({ ...view, claims });\n  }\n\n  #updateSelf",
    },
    "start-is-never-durable": {
      trap: "A node that leaves never finishes.",
      bug: "The node does not notice that the state from its start is on the disk.",
      caughtBy: ["scenario"],
      scenario: "gone-after-another-start",
      find: "      this.#durableView = this.#startStore.view;\n",
    },
    "left-when-it-was-decided": {
      trap: "A point-in-time read claims to be complete although history is missing.",
      bug: "A node that has left records when it decided to leave instead of when it left.",
      caughtBy: ["scenario"],
      scenario: "looked-back-past-one-who-left",
      find: "Math.max(at, own.departure.at)",
      replace: "Math.min(at, own.departure.at)",
    },
    "change-told-before-it-is-durable": {
      trap: "A crash undoes a confirmed membership change.",
      bug: "A change is confirmed while it is still on its way to the disk.",
      caughtBy: ["scenario"],
      scenario: "removed-on-a-slow-disk",
      find: '    this.#onceDurable.push({ what: "change-made", request });',
      replace: "    this.#node.changeMade(request, undefined);",
    },
    "tokens-drawn-at-each-start": {
      trap: "Data moves at each restart.",
      bug: "A node with random tokens draws new ones whenever it starts.",
      caughtBy: ["placement"],
      find: "const before = memberOf(view, this.#env.self)?.tokens ?? [];",
      replace: "const before: readonly number[] = [];",
    },
    "known-before-durable": {
      trap: "A read misses an acknowledged write.",
      bug: "A node confirms that it knows a new holder before that is on its disk, and forgets it in a crash.",
      caughtBy: ["scenario"],
      scenario: "forgotten-newcomers",
      find: "const known = this.#durableView === undefined ? undefined : memberOf(this.#durableView, node);",
      replace: "const known = this.#ring === undefined ? undefined : memberOf(this.#ring.view, node);",
    },
    "unopened-forgotten-in-a-crash": {
      trap: "A read misses an acknowledged write.",
      bug: "After a restart, a node serves reads of every partition that it holds, even if it did not before.",
      caughtBy: ["scenario"],
      scenario: "closed-door-after-a-crash",
      find: "for (const partition of meta?.unopened ?? [])",
      replace: "for (const partition of (meta?.unopened ?? []).slice(0, 0))",
    },
    "buckets-not-written-down": {
      trap: "Bucket settings are lost when all nodes restart.",
      bug: "Bucket settings are not written to the disk.",
      caughtBy: ["no-lost-write"],
      find:
        "if (view === undefined || own === undefined || this.#holding.size === 0)\n      return { incarnation, " +
        "view, unopened, buffering };",
      replace:
        "if (view === undefined || own === undefined || this.#holding.size === 0)\n" +
        "      return { incarnation, view: view === undefined ? undefined : { ...view, buckets: [] }, unopened, " +
        "buffering };",
    },
    "membership-written-relaxed": {
      trap: "A power failure undoes a confirmed membership change.",
      bug: "A node's own state is not flushed.",
      caughtBy: ["scenario"],
      scenario: "power-fails-after-a-change",
      find: '    this.#env.store(this, ticket, [{ store: "meta", meta: this.#meta() }], "strict");',
      replace: '    this.#env.store(this, ticket, [{ store: "meta", meta: this.#meta() }], "relaxed");',
    },
    "buffer-loses-silently": {
      trap: "A crash loses acknowledged writes without a report.",
      bug: "A node does not record on its disk that it acknowledges from memory.",
      caughtBy: ["no-lost-write"],
      find: 'const buffering = this.#buffering === "no" ? undefined : true;',
      replace: "const buffering = undefined;",
    },
    "bucket-acknowledged-before-durable": {
      trap: "A crash undoes a confirmed change of a bucket.",
      bug: "A change is confirmed when it is handed to the disk.",
      caughtBy: ["scenario"],
      scenario: "bucket-that-was-set",
      find: '    this.#onceDurable.push({ what: "bucket-set", request });',
      replace: "    this.#settingBuckets--;\n    this.#node.bucketSet(request, undefined);",
    },
  },
  "core/dynamo/membership/departure.ts": {
    "leaves-with-its-hints": {
      trap: "Hints are lost with the node that keeps them.",
      bug: "A node leaves before it has delivered its hints.",
      caughtBy: ["departure", "no-lost-write", "convergence", "durable-before-ack"],
      find: "if (this.#release.remaining > 0 || this.#hints.size > 0 || !this.#membership.durable) return;",
      replace: "if (this.#release.remaining > 0 || !this.#membership.durable) return;",
    },
    "leaves-with-its-data": {
      trap: "Data is lost with the node that leaves.",
      bug: "A node reports that it has left before others hold its data.",
      caughtBy: ["departure", "strict-quorum", "no-lost-write", "placement", "convergence"],
      find: "if (this.#release.remaining > 0 || this.#hints.size > 0 || !this.#membership.durable) return;",
      replace: "if (this.#hints.size > 0 || !this.#membership.durable) return;",
    },
    "gone-before-anybody-knows": {
      trap: "The cluster waits forever for a node that has left.",
      bug: "A node closes after announcing its departure, even if no other node heard it.",
      caughtBy: ["scenario"],
      scenario: "leaves-unheard",
      find: 'if (own.departure.standing === "removed") {',
      replace: 'if (own.departure.standing !== "leaving") {',
    },
  },
  "core/dynamo/membership/gossip.ts": {
    "unidentified-peer-is-not-asked-again": {
      trap: "A member takes a light client for a node long after its hello was lost.",
      bug: "Only a random gossip round asks an unidentified peer again.",
      caughtBy: ["scenario"],
      scenario: "light-hello-lost-among-many-links",
      find: "    if (overdue.length > 0) this.greet(this.#env.random.pick(overdue)!);\n",
    },
    "entry-merged-without-its-view": {
      trap: "A node knows too few holders of a partition, so its quorums are too small.",
      bug: "A member's changed entry is merged although other parts of that member's view are missing here.",
      caughtBy: ["scenario"],
      scenario: "released-before-it-is-held",
      find: "if (!hasRest) this.#sendVersions(from);",
      replace: "if (!hasRest && known.claims !== claims) this.#sendVersions(from);",
    },
  },
  "core/dynamo/transfer/empty-partitions.ts": {
    "filled-partition-taken-for-empty": {
      trap: "A node counts for a partition whose records it lacks.",
      bug: "A newcomer takes every partition for empty that its source has not refused.",
      caughtBy: ["scenario"],
      scenario: "join-of-a-sparse-ring",
      find: "!this.#toCopy.has(partition) && !refused.includes(partition)",
      replace: "!refused.includes(partition)",
    },
  },
  "core/dynamo/transfer/partition-release.ts": {
    "released-to-too-few-owners": {
      trap: "An acknowledged put has fewer copies than promised.",
      bug: "A partition is released while it lacks an owner, because a member is still waiting for tokens.",
      caughtBy: ["scenario"],
      scenario: "holder-without-tokens",
      find: "owners.length >= parameters.n ||",
      replace: "owners.length >= 1 ||",
    },
    "removed-goes-empty-handed": {
      trap: "Data is lost that only a removed node had.",
      bug: "A removed node that returns discards its data.",
      caughtBy: ["scenario"],
      scenario: "removed-and-restarted",
      find: "if (isGone(own) && !this.#gone) this.onStarted();",
      also: [
        {
          file: "core/dynamo/transfer/partition-release.ts",
          find: "if (!holds(own, p) && !ring.owns(self, p)) this.#toClear.add(p);",
          replace: "if (!holds(own, p) && !ring.owns(self, p) && !isGone(own)) this.#toClear.add(p);",
        },
      ],
    },
    "closed-without-exchange": {
      trap: "A write is lost while a partition changes owners.",
      bug: "A former owner leaves the quorum without a last comparison with the new owners.",
      caughtBy: ["copies-kept", "no-lost-write", "strict-quorum"],
      find: "      this.#released.add(partition);\n",
      replace:
        "      this.#membership.leaveQuorum([partition]);\n      this.#clear.set(partition, " +
        "ring.preferenceList(partition).owners);\n",
    },
    "record-dropped-after-one-exchange": {
      trap: "An acknowledged put has fewer copies than promised.",
      bug: "A former owner drops a partition when one owner has all of it.",
      caughtBy: ["copies-kept", "no-lost-write", "strict-quorum"],
      find: "      if (missing.size > 0) continue;\n      advanced = true;",
      replace: "      missing.clear();\n      advanced = true;",
    },
    "record-dropped-when-refused": {
      trap: "A write is lost while a partition changes owners.",
      bug: "A former owner takes a failed comparison for a successful one.",
      caughtBy: ["scenario"],
      scenario: "leaves-without-an-answer",
      find: "      if (!settled) {\n        this.#leaveRound(partition);\n        continue;\n      }\n",
      replace: "      if (!settled) missing.delete(owner);\n",
    },
    "released-without-asking": {
      trap: "A write is lost while a partition changes owners.",
      bug:
        "A former owner leaves the quorum because its own view says that all owners hold the partition, " +
        "without asking them.",
      caughtBy: ["scenario"],
      scenario: "former-owner-stays-in-the-quorum",
      find: "    const claims = placementDigest(ring.view);\n    const question",
      replace:
        "    this.#membership.leaveQuorum(partitions);\n    const claims = " +
        "placementDigest(ring.view);\n    const question",
    },
  },
  "core/dynamo/membership/auto-removal.ts": {
    "grace-of-a-minority": {
      trap: "A node that is cut off removes the rest of the cluster.",
      bug: "Automatic removal does not require a majority.",
      caughtBy: ["scenario"],
      scenario: "minority-removes-nobody",
      find: "return 2 * count > view.members.filter((member) => stays(member) || isDormant(member)).length;",
      replace: "return count > 0 && view.members.length > 0;",
    },
    "grace-counts-in-the-sleep": {
      trap: "A tab that wakes up removes members that were never away.",
      bug: "The time for which this node was frozen counts as silence of the others.",
      caughtBy: ["departure"],
      theme: "sleep",
      find: "    const awakeMs = Math.min(ROUND_MS, now - this.#roundAt);",
      replace: "    const awakeMs = now - this.#roundAt;",
      also: [{ file: "core/node.ts", find: "    this.#parts.autoRemoval?.onClockJump();\n" }],
    },
    "grace-adds-up": {
      trap: "A member with a weak connection is removed although it always returns.",
      bug: "Short absences are added up.",
      caughtBy: ["scenario"],
      scenario: "often-away-briefly",
      find: "    const silences = new Map<NodeId, Millis>();",
      replace: "    const silences = new Map(this.#silences);",
      also: [
        {
          file: "core/dynamo/membership/auto-removal.ts",
          find: "onPeerUp(node: NodeId): void {\n    this.#silences.delete(node);",
          replace: "onPeerUp(node: NodeId): void {\n    void node;",
        },
      ],
    },
  },
  "core/dynamo/load/load-plan.ts": {
    "swapped-token-without-a-version": {
      trap: "Nodes never agree on the ring.",
      bug: "Tokens that are swapped to balance load keep the version of their old claim.",
      caughtBy: ["placement"],
      find: "claim.owner === owners[i] ? claim : { owner: owners[i]!, version: claim.version + 1 },",
      replace: "claim.owner === owners[i] ? claim : { owner: owners[i]!, version: claim.version },",
    },
    "swap-of-one-side": {
      trap: "Balancing load never ends.",
      bug: "A busy node gives up a token without getting one in return, so it is below its share and receives another.",
      caughtBy: ["placement"],
      find: "[owners[a], owners[b]] = [owners[b]!, owners[a]!];",
      replace: "owners[a] = owners[b]!;",
    },
  },
  "core/node-parts.ts": {
    "reaps-what-is-put-again": {
      trap: "A deleted value returns.",
      bug: "A member reports that a key is quiet although it may still repeat a put of it.",
      caughtBy: ["scenario"],
      scenario: "repeated-after-its-delete",
      find: "      !this.forwarding.concerns(key) &&\n",
    },
    "log-outlives-its-node": {
      trap: "A node takes new log entries for ones that it already has.",
      bug: "The log keeps its name after a restart although it counts from 1 again.",
      caughtBy: ["catch-up"],
      theme: "catching up",
      find: "new WriteLog(env.random.hex(8), recentWritesMax",
      replace: "new WriteLog(env.self.slice(16), recentWritesMax",
    },
  },
  "core/extensions/tombstones/reaping.ts": {
    "clock-shortened-without-proof": {
      trap: "Replaced values return.",
      bug: "A long clock loses its spare entries although a member that was away has not been asked.",
      caughtBy: ["scenario"],
      scenario: "long-clock-and-one-away",
      find: "    for (const node of members)\n      if (dormant.has(",
      replace:
        '    for (const node of members) this.#node.ask(node, { kind: "reap-drop", watch: "", ' +
        "records });\n    for (const node of members)\n      if (dormant.has(",
    },
    "only-the-server-tries-to-reap": {
      trap: "Tombstones stay, and no node says why.",
      bug: "Only the first node of a key begins a round, although that is the same server for every key.",
      caughtBy: ["scenario"],
      scenario: "tombstone-kept-by-the-server",
      find: "if (place <= 0 || ring === undefined) return place === 0;",
      replace: "if (place >= -1 || ring === undefined) return place === 0;",
    },
    "reaps-what-strangers-wrote": {
      trap: "A deleted value returns.",
      bug: "A tombstone is reaped although it covers a write of a node that is not known yet and was not asked.",
      caughtBy: ["scenario"],
      scenario: "deleted-by-who-knows-a-stranger",
      find: "const stranger = writers.find((writer) => memberOf(ring.view, writer) === undefined);",
      replace: "const stranger = writers.find((writer) => writer.length === 0 && memberOf(ring.view, writer));",
    },
  },
  "core/dynamo/transfer/read-activation.ts": {
    "opens-on-the-word-of-newcomers": {
      trap: "A read misses an acknowledged write.",
      bug: "A new holder starts to serve reads after comparing only with holders that do not serve reads themselves.",
      caughtBy: ["scenario"],
      scenario: "forgotten-newcomers",
      find: "!this.#isUnopenedAt(node, partition) || isMissed(node)",
      replace: "true",
    },
    "opens-unknown": {
      trap: "A read misses an acknowledged write.",
      bug: "A new holder compares its data before the others know it, so it misses what they acknowledge afterwards.",
      caughtBy: ["scenario"],
      scenario: "quorum-of-newcomers",
      find: "return version <= peer.known && (compared === undefined || again) ? [partition] : [];",
      replace: "return version >= 0 && (compared === undefined || again) ? [partition] : [];",
    },
    "opens-without-comparing": {
      trap: "A read misses an acknowledged write.",
      bug: "A new holder serves reads as soon as it has copied one source.",
      caughtBy: ["placement", "strict-quorum"],
      find: "const needed = others.length === 0 ? 0 : Math.max(1, Math.min(missed + 1, alreadyOpen.length));",
      replace: "const needed = 0 * missed;",
    },
    "opens-after-one-holder": {
      trap: "A read misses an acknowledged write.",
      bug: "A new holder compares with only one other holder, which may have missed the write.",
      caughtBy: ["placement", "strict-quorum"],
      find: "const needed = others.length === 0 ? 0 : Math.max(1, Math.min(missed + 1, alreadyOpen.length));",
      replace: "const needed = Math.min(1, others.length + missed);",
    },
    "opens-before-durable": {
      trap: "A new holder loses data in a crash and still serves reads.",
      bug: "Fetched records count before they are on the disk.",
      caughtBy: ["scenario"],
      scenario: "new-holder-on-a-slow-disk",
      find: "    return this.#forest.settledUpTo(compared.store) && !this.#forest.isDoubtful(partition);",
      replace: "    return compared.store >= 0;",
    },
  },
  "core/dynamo/ring/ring.ts": {
    "keeper-holds-only-its-share": {
      trap: "Keys are missing after all tabs were closed.",
      bug: "A server that keeps data is placed like any tab.",
      caughtBy: ["scenario"],
      scenario: "morning-after",
      find: "this.#keepers = keepersOf(view);",
      replace: "this.#keepers = keepersOf(view).slice(0, 0);",
    },
    "first-keepers-own-everything": {
      trap: "A fourth server adds no capacity.",
      bug: "All partitions order the servers in the same way.",
      caughtBy: ["scenario"],
      scenario: "servers-share-the-keys",
      find: "rendezvousOrder(partition, this.#keepers)",
      replace: "rendezvousOrder(0, this.#keepers)",
    },
    "newcomers-count-at-once": {
      trap: "A read misses older data.",
      bug: "A new owner counts towards quorums before it has the data.",
      caughtBy: ["convergence", "placement"],
      find: "const present = owners.filter((node) => this.#holds(node, partition));",
      replace: "const present = owners.slice();",
    },
    "ring-kept-over-new-tokens": {
      trap: "Nodes never agree on the owners of a partition.",
      bug: "A ring is built from the tokens of the previous one, although a new node has added some.",
      caughtBy: ["convergence", "placement"],
      find: "    const same = before !== undefined && sameTokens(before.view, view);\n",
      replace:
        "    const same = before !== undefined && (sameTokens(before.view, " +
        "view) || before.view.claims === view.claims);\n",
    },
    "buckets-left-out-of-the-digest": {
      trap: "Nodes never agree on the buckets.",
      bug: "Nodes with different buckets have the same digest, so they do not exchange them.",
      caughtBy: ["placement", "convergence"],
      find: "let sum = (claimsDigest(view.claims) ^ settingsDigest(view)) >>> 0;",
      replace: "let sum = claimsDigest(view.claims);",
    },
  },
  "core/dynamo/ring/placement.ts": {
    "walk-does-not-skip": {
      trap: "A key has fewer replicas than N (paper, section 4.3).",
      bug: "The preference list does not skip further tokens of a node that it already contains.",
      caughtBy: ["convergence", "placement"],
      find: "  for (let step = 0; met.size < nodes; step++) {",
      replace: "  for (let step = 0; step < nodes; step++) {",
    },
  },
  "core/dynamo/repair/recent-writes.ts": {
    "caught-up-before-it-is-here": {
      trap: "A node never fetches writes that it missed from the log.",
      bug:
        "A node records that it has caught up with a log when it has requested the records, " +
        "not when they are on its disk.",
      caughtBy: ["catch-up"],
      find: 'if (!begun) this.#end(catchUp, "failed");\n      return;',
      replace: 'if (!begun) this.#end(catchUp, "failed");',
    },
    "caught-up-by-a-comparison-that-failed": {
      trap: "A node never fetches writes that it missed from the log.",
      bug: "An unfinished comparison of trees counts as finished.",
      caughtBy: ["catch-up"],
      find: "if (!settled || told === undefined) return;",
      replace: "if (told === undefined) return;",
    },
  },
  "core/dynamo/repair/write-log.ts": {
    "log-hides-its-overflow": {
      trap: "A node never fetches writes that it missed from the log.",
      bug: "The log drops its oldest entries but claims to be complete.",
      caughtBy: ["catch-up"],
      find: "this.#floors.set(partition, position);",
      replace: "this.#floors.set(partition, 0 * position);",
    },
  },
  "core/dynamo/replica/leaf-sums.ts": {
    "log-hides-a-failed-store": {
      trap: "A node never fetches a write from the log.",
      bug: "After a failed store, which may be on the disk all the same, the log does not report a gap.",
      caughtBy: ["catch-up"],
      theme: "catching up",
      find: "    if (leaf !== undefined) this.#log.breakOff(partitionOfLeaf(leaf));\n",
    },
  },
  "core/dynamo/statistics/statistics-recorder.ts": {
    "failure-counted-as-answer": {
      trap: "The store reports itself as healthy while its clients' requests fail.",
      bug: "A failed request is counted as answered.",
      caughtBy: ["test"],
      test: { file: "core/dynamo/statistics/statistics-recorder.test.ts", title: "timeouts are counted separately" },
      find: "operations.failed[code]++;",
      replace: "operations.answered++;",
    },
    "time-out-at-its-deadline-not-counted": {
      trap: "The statistics hide timeouts.",
      bug: "A request that ends exactly at its deadline is not counted as timed out.",
      caughtBy: ["test"],
      test: { file: "core/dynamo/statistics/statistics-recorder.test.ts", title: "timeouts are counted separately" },
      find: "now >= deadline) operations.timedOut++;",
      replace: "now > deadline) operations.timedOut++;",
    },
  },
  "base/rolling-window.ts": {
    "last-minute-forgets-late": {
      trap: "The statistics of the last minute cover more than a minute.",
      bug: "Old measurements are removed one slice too late.",
      caughtBy: ["test"],
      test: { file: "base/rolling-window.test.ts", title: "returns exactly the events within its slices" },
      find: "if (number > now - this.#slicesMax) break;",
      replace: "if (number >= now - this.#slicesMax) break;",
    },
  },
  "core/dynamo/statistics/cluster-statistics.ts": {
    "survey-leaves-itself-out": {
      trap: "The statistics of the cluster are incomplete.",
      bug: "The node that collects them leaves out its own.",
      caughtBy: ["statistics"],
      find: "const all = new Map(answers).set(this.#env.self, this.#recorder.snapshot());",
      replace: "const all = new Map(answers);",
    },
  },
  "core/dynamo/replica/shared-flush.ts": {
    "flush-put-off": {
      trap: "A power failure loses a put that is older than promised.",
      bug: "Each write sets the timer of the flush anew.",
      caughtBy: ["scenario"],
      scenario: "flushed-soon",
      find: "if (this.#owedTo === 0 || this.#isRetrying) ",
    },
    "failed-flush-forgotten": {
      trap: "A power failure loses a put that is older than promised.",
      bug: "A flush that fails is not repeated.",
      caughtBy: ["scenario"],
      scenario: "flushed-soon",
      find: "    this.#owedTo = ticket;\n",
    },
  },
  "core/dynamo/load/backlog.ts": {
    "surplus-accepted": {
      trap: "Under overload every request times out.",
      bug: "A queue may grow up to `requestsMax`.",
      caughtBy: ["scenario"],
      scenario: "overload-by-thirty",
      find: "isInTime || size < window.growsFrom",
      replace: "true",
    },
    "queue-stays-long": {
      trap: "Under overload every request takes seconds.",
      bug: "Only what would time out is rejected.",
      caughtBy: ["scenario"],
      scenario: "overload-of-three",
      find: "isShedding ? isShort :",
      replace: "isShedding ? isInTime :",
    },
  },
  "core/dynamo/load/request-queue.ts": {
    "all-begin-at-once": {
      trap: "The first second of an overload times out, with unknown outcomes.",
      bug: "No request waits for its turn, so none can be rejected later.",
      caughtBy: ["scenario"],
      scenario: "overload-of-three",
      find: "if (this.#begun < this.#limit) {",
      replace: "if (this.#begun < Infinity) {",
    },
  },
  "core/dynamo/load/admission.ts": {
    "admission-starves": {
      trap: "Background work never finishes under load.",
      bug: "The share of background work is halved without a lower limit.",
      caughtBy: ["admission"],
      find: "Math.max(least, before / 2)",
      replace: "before * least * 0.001",
    },
    "admission-forgets-who-waits": {
      trap: "Background work never finishes.",
      bug: "Work that was refused a slice is never resumed.",
      caughtBy: ["admission", "convergence"],
      find: "      this.#node.resume(work);\n",
    },
    "admission-ignored": {
      trap: "Background work slows down client requests.",
      bug: "Slices are counted but not enforced.",
      caughtBy: ["test"],
      test: { file: "core/dynamo/load/admission.test.ts", title: "work never exceeds its share" },
      find: "    if (otherFirst || this.#slices < Math.min(1, slices)) {",
      replace: "    if (otherFirst && this.#slices < -1_000_000) {",
    },
  },
  "core/dynamo/load/peer-limits.ts": {
    "limit-takes-writes-too": {
      trap: "A busy background blocks client writes.",
      bug: "Client writes use the same limit as background work.",
      caughtBy: ["bounded", "served"],
      find: 'return message.purpose === "write" ? undefined : "background";',
      replace: 'return "background";',
    },
    "one-bucket-for-all-peers": {
      trap: "One busy peer blocks all others.",
      bug: "All peers share one token bucket.",
      caughtBy: ["bounded"],
      find: "const buckets = this.#peers.get(peer) ?? {};",
      replace: "const buckets = this.#peers.values().next().value ?? {};",
    },
    "views-without-a-bucket": {
      trap: "Many light clients overload a member.",
      bug: "A member answers view requests without a limit.",
      caughtBy: ["bounded"],
      find: "return this.#views.tryTake(1, now);",
      replace: "return this.#views.tryTake(0, now);",
    },
  },
  "base/token-bucket.ts": {
    "bucket-never-refilled": {
      trap: "A peer is refused forever.",
      bug: "Tokens that were used never return.",
      caughtBy: ["bounded", "convergence"],
      find: "this.#tokens = Math.min(this.#burst, this.#tokens + (elapsedMs * this.#perSecond) / 1_000);",
      replace: "if (elapsedMs < 0) this.#tokens = this.#burst;",
    },
    "bucket-holds-more-than-its-burst": {
      trap: "A peer can flood a node after a quiet time.",
      bug: "Unused tokens accumulate without limit.",
      caughtBy: ["bounded"],
      find: "this.#tokens = Math.min(this.#burst, this.#tokens + (elapsedMs * this.#perSecond) / 1_000);",
      replace: "this.#tokens += (elapsedMs * this.#perSecond) / 1_000;",
    },
  },
  "core/dynamo/load/refusals.ts": {
    "refusal-without-an-answer": {
      trap: "A client waits until its timeout instead of trying another node.",
      bug: "A request beyond the limit is dropped instead of refused.",
      caughtBy: ["served", "answered", "read-your-writes"],
      find: 'return { lane: "foreground", message: overloaded(message.request, ring) };',
      replace: 'return overloaded(message.request, ring).request < 0 ? { lane: "foreground", message } : undefined;',
    },
  },
  "core/dynamo/requests/quorum.ts": {
    "quorums-do-not-grow": {
      trap: "A read misses an acknowledged write.",
      bug: "R and W stay the same while a key has more than N holders, so two quorums need not overlap.",
      caughtBy: ["scenario"],
      scenario: "four-holders-of-three",
      find: "return holders <= n ? Math.min(asked, holders) : asked + holders - n;",
      replace: "return holders <= n ? Math.min(asked, holders) : asked;",
    },
  },
  "core/dynamo/repair/merkle-forest.ts": {
    "equal-before-durable": {
      trap: "A copy is dropped although the other one is not durable.",
      bug: "A node reports its tree as equal while the records that make it equal are still on their way to the disk.",
      caughtBy: ["scenario"],
      scenario: "equal-only-in-memory",
      find: "    for (const leaf of this.#pending.keys()) if (Math.floor(leaf / width) === index) return false;\n",
    },
    "scrub-sees-nothing": {
      trap: "Data that a disk has lost is never repaired.",
      bug: "The scrub does not compare the disk with the leaf sums.",
      caughtBy: ["convergence"],
      find: "    const right = counted === actual && !this.#doubtful.has(leaf);",
      replace: "    const right = counted >= 0 && actual >= 0;",
    },
  },
  "core/dynamo/repair/anti-entropy.ts": {
    "trees-are-never-compared": {
      trap: "A write that no hint and no read delivers never arrives.",
      bug: "Anti-entropy never starts.",
      caughtBy: ["scenario"],
      scenario: "tab-that-blinked",
      find: "    }\n    if (this.#turn !== undefined) return;\n",
      replace: "    }\n    if (this.#turn === undefined) return;\n",
    },
  },
  "core/extensions/backup/partition-reader.ts": {
    "archive-without-hints": {
      trap: "An export misses acknowledged puts.",
      bug: "An export does not read hints, so it misses what only stand-ins have.",
      caughtBy: ["archive"],
      find: 'else for (const node of this.#senders(part)) part.remaining.set(node, "");',
      replace: 'else if (store === "history") for (const node of this.#senders(part)) part.remaining.set(node, "");',
    },
    "archive-forgets-the-silent": {
      trap: "An incomplete export claims to be complete.",
      bug: "Members that do not answer are not counted as unread.",
      caughtBy: ["archive"],
      find: "return new Set([...part.silent, ...part.incomplete, ...unknown]);",
      replace: "return new Set([...part.incomplete, ...unknown]);",
    },
  },
  "core/extensions/backup/partition-read-server.ts": {
    "archive-page-cut-short": {
      trap: "An export misses records.",
      bug: "A page lacks its last record, and the next page starts after it.",
      caughtBy: ["archive"],
      find: '{ outcome: "page", records, damaged, next: done ? undefined : entries.at(-1)?.address }',
      replace:
        '{ outcome: "page", records: records.slice(0, -1), damaged, next: done ? undefined : entries.at(-1)?.address }',
    },
  },
  "core/extensions/channels/channel-router.ts": {
    "late-copy-is-heard": {
      trap: "A message of a channel arrives twice, and after a newer one.",
      bug: "Only a copy of the latest message is dropped.",
      caughtBy: ["scenario"],
      scenario: "channel-across-gaps",
      find: "sequence <= known.sequence",
      replace: "sequence === known.sequence",
    },
    "restarted-sender-is-unheard": {
      trap: "A reloaded tab is not heard.",
      bug: "Messages are counted by author, not by its start.",
      caughtBy: ["scenario"],
      scenario: "channel-across-gaps",
      find: "`${author} ${stream}`",
      replace: "author",
    },
    "addressed-message-needs-a-link": {
      trap: "A light client cannot answer another one.",
      bug: "A message for some nodes is sent to these alone.",
      caughtBy: ["scenario"],
      scenario: "channel-across-gaps",
      find: "isFor(node) || (needsMembers && passesOn)",
      replace: "isFor(node)",
    },
  },
  "core/extensions/follow/follow-server.ts": {
    "followed-before-hints": {
      trap: "A hint is never delivered, or is overwritten.",
      bug: "A node's own follower loads keys before the node has listed its hints.",
      caughtBy: ["scenario"],
      scenario: "followed-before-the-hints-are-listed",
      find: "#early: OwnRequest[] | undefined = [];",
      replace: "#early: OwnRequest[] | undefined;",
    },
    "followed-past-the-end-of-the-log": {
      trap: "A live list lacks a change for ever.",
      bug: "A follower that was away too long for the log gets what the log still has.",
      caughtBy: ["scenario"],
      scenario: "followed-past-a-short-log",
      find: "this.#log.covers(partition, since)",
      replace: "partition >= 0",
    },
    "renewal-past-the-end-of-the-log": {
      trap: "A live list lacks a change for ever.",
      bug: "A renewal calls a window current although its changes are no longer known.",
      caughtBy: ["scenario"],
      scenario: "followed-past-a-short-log",
      find: "position, RENEWED_MAX + 1);",
      replace: "position, RENEWED_MAX + 1) ?? [];",
    },
  },
  "core/extensions/follow/disk-window.ts": {
    "server-lists-only-its-own-disk": {
      trap: "A list lacks an acknowledged write that its server has missed.",
      bug: "A page leaves out the records that only other members have.",
      caughtBy: ["scenario"],
      scenario: "followed-at-a-server-with-a-bad-disk",
      find: "joined(stored, lacking.get(key))",
      replace: "stored",
    },
    "failed-store-is-no-change": {
      trap: "A live list lacks a row that a get returns.",
      bug: "A commit that failed is assumed not to have reached the disk.",
      caughtBy: ["scenario"],
      scenario: "followed-from-a-servers-disk",
      find: "this.#note(key, UNCERTAIN_DIGEST, 0);",
    },
  },
  "core/extensions/follow/disk-lists.ts": {
    "lists-wait-for-a-stalled-disk": {
      trap: "One of three servers stops its guests' lists when its disk hangs.",
      bug: "The server never falls back to the other members.",
      caughtBy: ["scenario"],
      scenario: "followed-at-a-server-with-a-bad-disk",
      find: "const STALLED_MS: Millis = 2_000;",
      replace: "const STALLED_MS: Millis = Infinity;",
    },
  },
  "core/extensions/follow/page-reader.ts": {
    "listed-without-hints": {
      trap: "A list lacks a write that only a stand-in has.",
      bug: "A page has the keys of the index alone, which knows no hints.",
      caughtBy: ["scenario"],
      scenario: "followed-at-a-stand-in",
      find: "...this.#hints.keys(), ",
    },
  },
  "core/extensions/follow/known-ranges.ts": {
    "range-matches-by-its-last-key": {
      trap: "A returning visitor sees the list as it was at the last visit.",
      bug: "A range is left out of the page whenever the member has its last key.",
      caughtBy: ["scenario"],
      scenario: "followed-from-a-cache",
      find: "!== range.digest) return;",
      replace: "< 0) return;",
    },
    "known-records-are-sent-anyway": {
      trap: "Every visit downloads the whole list.",
      bug: "A matching range is named, but its records stay in the page.",
      caughtBy: ["scenario"],
      scenario: "followed-from-a-cache",
      find: "records.splice(this.#start)",
      replace: "records.slice(this.#start)",
    },
  },
  "core/extensions/follow/follow-sources.ts": {
    "one-key-without-stand-ins": {
      trap: "A live value misses writes while an owner is down.",
      bug: "Only the holders of a key are asked.",
      caughtBy: ["scenario"],
      scenario: "followed-at-a-stand-in",
      find: "absent === 0 ? []",
      replace: "absent >= 0 ? []",
    },
  },
  "core/extensions/follow/window-records.ts": {
    "tombstones-fill-a-window": {
      trap: "A page behind deleted keys is empty.",
      bug: "Deleted keys count towards the limit.",
      caughtBy: ["scenario"],
      scenario: "followed-in-a-window",
      find: "set === undefined || isDeleted(set) ? 0 : 1",
      replace: "set === undefined ? 0 : 1",
    },
  },
  "core/extensions/follow/follow-relay.ts": {
    "relay-keeps-its-news": {
      trap: "A light client sees changes ten seconds late.",
      bug: "The relay goes on as if it were still gathering.",
      caughtBy: ["scenario"],
      scenario: "followed-by-a-light-client",
      find: "relayed.hasAnswered = true;",
      replace: "relayed.hasAnswered = false;",
    },
  },
  "core/extensions/follow/follower.ts": {
    "announced-value-never-fetched": {
      trap: "A live value is ten seconds late when one holder is slow.",
      bug: "The follower relies on the one holder that is to send the value.",
      caughtBy: ["scenario"],
      scenario: "followed-from-one-holder",
      find: "if (this.#lacking(version).length === 0) return;",
      replace: "if (this.#lacking(version).length >= 0) return;",
    },
    "follower-asks-only-once": {
      trap: "A live list lacks a change for ever.",
      bug: "A follower relies on the news alone and never asks what it has missed.",
      caughtBy: ["scenario"],
      scenario: "followed-through-losses",
      find: "? TICK_MS : renewMs;",
      replace: "? TICK_MS : Infinity;",
    },
    "newcomer-is-not-asked-again": {
      trap: "Lists are offline for ten seconds when a tab opens.",
      bug: "What a member serves is learned only when its lease is renewed.",
      caughtBy: ["scenario"],
      scenario: "followed-while-joining",
      find: "if (following.told?.complete === true) return false;",
      replace: "if (following.told !== undefined) return false;",
    },
    "page-times-out-while-it-arrives": {
      trap: "A large value is downloaded again and again on a slow line.",
      bug: "The timeout of a page runs from its request, whatever the link is doing.",
      caughtBy: ["scenario"],
      scenario: "followed-on-a-slow-line",
      find: "now - Math.max(source.askedAt, movedAt)",
      replace: "now - source.askedAt",
    },
    "follower-never-waits-longer": {
      trap: "A list never loads from a slow disk.",
      bug: "Each page is given up after the same time.",
      caughtBy: ["scenario"],
      scenario: "followed-on-a-slow-disk",
      find: ">= source.answerMs;",
      replace: ">= REPLY_TIMEOUT_MS;",
    },
  },
  "core/dynamo/replica/history-ledger.ts": {
    "past-ends-when-it-began": {
      trap: "A point-in-time read misses what was current.",
      bug: "A replaced record is stored as if it had ended when it was written, so it is never kept.",
      caughtBy: ["look-back"],
      find: "this.wall(now) + CLOCKS_APART_MS : madeAt(after);",
      replace: "this.wall(now) + CLOCKS_APART_MS : madeAt(before);",
    },
  },
  "core/extensions/backup/history-pruner.ts": {
    "refused-row-at-once": {
      trap: "A full disk takes up all of a node's time.",
      bug: "A refused write of history metadata is repeated at once.",
      caughtBy: ["insistence"],
      find: "if (this.#started && this.#env.now >= this.#restsUntil) ",
      replace: "if (this.#started) ",
    },
    "past-let-go-early": {
      trap: "An incomplete point-in-time read claims to be complete.",
      bug: "History is dropped early without recording the gap.",
      caughtBy: ["look-back"],
      find: "        this.#ledger.missing(until, key);\n",
    },
  },
  "core/extensions/backup/point-in-time.ts": {
    "past-and-future-mixed": {
      trap: "A point-in-time read shows later writes.",
      bug: "A current record counts as history even if parts of it were written later.",
      caughtBy: ["look-back"],
      find: "if (set.siblings.every(({ at }) => at <= moment)) state",
      replace: "if (set.siblings.some(({ at }) => at <= moment)) state",
    },
  },
  "core/dynamo/requests/hedging.ts": {
    "hedges-without-a-budget": {
      trap: "Hedged reads double the load of an overloaded cluster.",
      bug: "Every slow get is hedged.",
      caughtBy: ["scenario"],
      scenario: "hedges-have-a-budget",
      find: "return this.#saved >= HEDGED_ONE_IN;",
      replace: "return true;",
    },
  },
  "core/dynamo/requests/request-quorum.ts": {
    "bucket-policy-not-heeded": {
      trap: "A bucket's policy has no effect.",
      bug: "The coordinator uses the defaults of the cluster instead of those of the bucket.",
      caughtBy: ["no-vanishing", "answered"],
      find: 'return { ...write, policy: policy === "last-write-wins" ? policy : "siblings" };',
      replace: 'return { ...write, policy: policy === undefined ? "last-write-wins" : "siblings" };',
    },
  },
  "core/light-client.ts": {
    "stale-light-client-is-not-told": {
      trap: "A light client keeps asking the wrong nodes.",
      bug: "A light client ignores that a reply came from another view, and waits for its regular refresh.",
      caughtBy: ["routing"],
      find: "message.result);\n        this.#refresh.onAnswered(from, message.ring);",
      replace: "message.result);",
    },
    "light-client-asks-only-known-members": {
      trap: "A light client keeps a view of members that have all left.",
      bug: "A light client asks for the view only among the members that its own view lists.",
      caughtBy: ["scenario"],
      scenario: "light-client-linked-to-an-unknown-member",
      find: "reached.length > 0 ?",
      replace: "members.length > 0 ?",
    },
    "light-client-waits-for-ever": {
      trap: "A client waits forever.",
      bug: "A light client does not repeat a request whose link was lost.",
      caughtBy: ["served", "answered"],
      find: "    this.#forwarding.onPeerDown(peer);\n",
      also: [
        {
          file: "core/light-client.ts",
          find: "        return this.#forwarding.onTimeout(request);\n",
          replace: "        return;\n",
        },
      ],
    },
  },
  "core/dynamo/membership/view-refresh.ts": {
    "news-taken-for-the-view": {
      trap: "A light client forgets members.",
      bug: "A light client replaces its view with the changes instead of merging them.",
      caughtBy: ["routing", "convergence"],
      find: ": mergeView(before.view, members, claims, buckets, state);",
      replace: ": { ...before.view, members: newest(members) };",
    },
    "refreshes-surge": {
      trap: "Many light clients overload a member at once.",
      bug: "A light client asks the next member at once if one is busy or lost, without waiting and without a limit.",
      caughtBy: ["test"],
      test: { file: "core/dynamo/membership/view-refresh.test.ts", title: "is replaced by another one, with backoff" },
      find: "if (this.#extra?.tryTake(1, now) === true) this.#ask(peer);",
      replace: "if (now >= 0) this.#ask(peer);",
      also: [
        {
          file: "core/dynamo/membership/view-refresh.ts",
          find: 'timers.set("view-again", now + waitMs / 2 + random.below(Math.ceil(waitMs / 2)));',
          replace: 'timers.set("view-again", now + Math.min(1, waitMs + random.below(1)));',
        },
      ],
    },
    "light-client-gives-up-turns": {
      trap: "An idle light client loses touch with the cluster.",
      bug: "A light client refreshes its view only when it is told that it is outdated.",
      caughtBy: ["test"],
      test: { file: "core/dynamo/membership/view-refresh.test.ts", title: "polls happen at the same rate" },
      find: "    if (this.#asking === undefined) this.#ask(undefined);\n",
    },
  },
  "core/dynamo/membership/cluster-merge.ts": {
    "clusters-merged-unseen": {
      trap: "A read misses data that only the other half has.",
      bug: "Two clusters that were founded separately merge without comparing their data before they serve reads.",
      caughtBy: ["scenario"],
      scenario: "founded-twice",
      find: "if (ring === undefined || own === undefined || isGone(own)) return;",
      replace: "if (ring !== undefined) return;",
    },
  },
});
