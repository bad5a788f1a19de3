/** Deliberate bugs in how members that were away are kept from bringing back what the cluster has forgotten. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (scenario: string) => ({ caughtBy: ["scenario"], scenario }) as const;

const BACK = "A deleted value comes back.";
const LOST = "An acknowledged write is lost.";

export const fenceMutants = mutantsIn<Mutant>({
  "core/extensions/forgetting/generations.ts": {
    "floor-without-ageing": {
      trap: "A device that was away for a moment has its writes refused.",
      bug: "A generation becomes the floor as soon as it is closed.",
      ...by("forgetting-waits-for-a-keeper"),
      find: "({ ageMs }) => ageMs >= afterMs)",
      replace: "({ ageMs }) => ageMs >= 0)",
    },
  },
  "core/dynamo/requests/client-requests.ts": {
    "returning-member-stores-for-others": {
      trap: "A new write is set aside.",
      bug: "A member coordinates the puts of its peers before it has heard the floor.",
      ...by("fenced-hands-a-put-on"),
      find: "(countsHere && prefer === undefined)",
      replace: "countsHere",
    },
  },
  "core/dynamo/horizon/old-writes.ts": {
    "old-retry-is-applied": {
      trap: "A phone that never got its acknowledgement brings a deleted key back.",
      bug: "A write that was first sent before the floor is applied like a new one.",
      ...by("fenced-before-it-knows"),
      find: "if (sinceOf(write) >= floor) return false;",
      replace: "if (floor >= 0) return false;",
    },
  },
  "core/extensions/forgetting/fence.ts": {
    "returning-member-coordinates": {
      trap: "A write that was never sent is refused as too old.",
      bug: "A member coordinates puts before it has heard the floor.",
      ...by("fenced-before-it-knows"),
      find: "if (this.#hasHeard || !this.isOn || this.#isKeeper) return undefined;",
      replace: "if (key !== undefined) return undefined;",
    },
    "stamp-not-checked": {
      trap: BACK,
      bug: "A record from below the floor is accepted.",
      ...by("fenced-by-its-stamp"),
      find: "if (synced < this.#floor || isAhead)",
      replace: "if (isAhead)",
    },
    "never-fenced": {
      trap: "A tab that returns can never write again.",
      bug: "A member below the floor does not judge its versions.",
      ...by("fenced-drops-what-was-deleted"),
      find: "} else if (!this.isFenced) this.#fence(this.#arrivals);",
      replace: "}",
    },
    "fenced-stays-in-quorum": {
      trap: "Requests fail while a tab returns.",
      bug: "A fenced member remains a quorum member.",
      ...by("fenced-drops-what-was-deleted"),
      find: "if (spare.length > 0 &&",
      replace: "if (spare.length < 0 &&",
    },
    "alone-for-ever": {
      trap: "Offline writes never leave the tab.",
      bug: "Writes still count as unsent after the tab has met a member.",
      ...by("fenced-after-an-offline-write-left"),
      find: "    this.#arrivals.endAlone();\n    this.#save();",
      replace: "    this.#save();",
    },
    "restored-profile-believed": {
      trap: BACK,
      bug: "A later run of the node is no evidence of a restored disk.",
      ...by("fenced-from-a-restored-profile"),
      find: "rumour.incarnation > alone.incarnation",
      replace: "false",
    },
    "offline-writes-unknown": {
      trap: "Offline writes have to be restored by hand.",
      bug: "Writes without a link are not remembered as such.",
      ...by("fenced-delivers-offline-writes"),
      find: "arrivals.onPutAlone(operation, this.#parts.membership.incarnation);",
    },
    "no-taint": {
      trap: BACK,
      bug: "A member passes on an old record under its own newer stamp.",
      ...by("pass-waits-for-hints"),
      find: "&& synced < this.#synced) this.#setSynced(synced);",
      replace: "&& false) this.#setSynced(synced);",
    },
  },
  "core/extensions/forgetting/judge.ts": {
    "restored-keeper-believed": {
      trap: LOST,
      bug: "A confirmation counts although the keeper has lost that time.",
      ...by("fenced-after-a-restored-keeper"),
      find: "isConfirmed && this.#node.isRemembered()",
      replace: "isConfirmed",
    },
    "set-aside-not-stored": {
      trap: LOST,
      bug: "A version in doubt is dropped without a copy.",
      ...by("fenced-sets-aside"),
      find: "if (page.toSetAside.length > 0) return this.#setAside(page);",
    },
  },
  "core/extensions/forgetting/arrivals.ts": {
    "confirmed-unasked": {
      trap: LOST,
      bug: "Versions count as confirmed as soon as they are stored.",
      ...by("fenced-sets-aside"),
      find: "return oldest === undefined ? this.#position : oldest.first - 1;",
      replace: "return oldest === undefined ? this.#position : this.#position;",
    },
  },
  "core/extensions/forgetting/verdict.ts": {
    "overwrite-set-aside": {
      trap: "A newer value gives way to the one that it replaced.",
      bug: "A version that replaces the keeper's value is not recognized as new.",
      ...by("fenced-sets-aside"),
      find: "|| (isAhead &&",
      replace: "|| (false && isAhead &&",
    },
  },
  "core/extensions/forgetting/pass.ts": {
    "pass-ignores-hints": {
      trap: BACK,
      bug: "A pass ends while older hints remain.",
      ...by("pass-waits-for-hints"),
      find: "if (current.hints.length > 0)",
      replace: "if (current.hints.length < 0)",
    },
    "keeper-passes-alone": {
      trap: BACK,
      bug: "A keeper claims a generation without the keepers that it cannot reach.",
      ...by("fenced-second-keeper"),
      find: "?.begun ?? 0) < target) return undefined;",
      replace: "?.begun ?? 0) < target) continue;",
    },
  },
});
