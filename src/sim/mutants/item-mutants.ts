/** Deliberate bugs in how the leader evaluates paths, key types, deadlines and sums. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const SOLD_TWICE = "A seat is sold twice.";

const by = (name: string) => ({ caughtBy: ["scenario"], scenario: `table-${name}` }) as const;

export const itemMutants = mutantsIn<Mutant>({
  "core/tables/plain/condition.ts": {
    "path-read-as-name": {
      trap: SOLD_TWICE,
      bug: "A condition treats a path as the name of a top-level attribute, which is always missing.",
      ...by("hold-means-what-it-says"),
      find: "resolve(test.attribute, item, settings)",
      replace: "[test.attribute]",
    },
  },
  "core/tables/recovery/item-versions.ts": {
    "restored-server-reuses-versions": {
      trap: "A version from before a restore lets its holder overwrite another customer's seat.",
      bug: "A bump continues the count instead of taking its version from the clock.",
      ...by("restored-server-reuses-no-version"),
      find: "String(version)",
      replace: "String(next)",
    },
  },
  "core/tables/plain/item-change.ts": {
    "path-written-as-name": {
      trap: SOLD_TWICE,
      bug: "An update creates an attribute with a dot instead of changing the nested one.",
      ...by("hold-means-what-it-says"),
      find: "path: resolve(name, item, settings) }",
      replace: "path: [name] }",
    },
    "binary-sum": {
      trap: "A balance of 0.3 pays 0.1 only twice.",
      bug: "`add` uses binary floating point.",
      ...by("hold-means-what-it-says"),
      find: "exactSum(before, amount)",
      replace: "before + amount",
    },
  },
  "core/tables/plain/expiry.ts": {
    "deadline-in-seconds": {
      trap: "An acknowledged item is deleted immediately.",
      bug: "A deadline in seconds is read as milliseconds.",
      ...by("hold-means-what-it-says"),
      find: " && at >= Math.min(EARLIEST, wall - YEAR_MS)",
    },
  },
  "core/tables/plain/key-checker.ts": {
    "held-type-ignored": {
      trap: "A read with a key of the wrong type reports a sold seat as free.",
      bug: "Only declared key types are checked.",
      ...by("key-has-one-type"),
      find: "this.#heldType(table, place, typeof part) ?? declared[place]",
      replace: "declared[place]",
    },
    "declared-type-dropped": {
      trap: "The first key of the wrong type locks all correct callers out.",
      bug: "Declared key types are not read.",
      ...by("key-has-one-type"),
      find: "[declared?.partitionType, declared?.sortType]",
      replace: "[undefined, undefined]",
    },
  },
  "core/tables/rows/row-view.ts": {
    "uncommitted-key-type-unseen": {
      trap: "Two first writes give a table keys of both types.",
      bug: "The types that a table holds are taken from committed rows only.",
      ...by("key-has-one-type"),
      find: "counts !== undefined && address.startsWith(prefix)",
      replace: "false",
    },
  },
});
