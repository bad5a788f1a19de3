/** Deliberate bugs in puts that spare siblings or are pinned to one coordinator. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (scenario: string): Pick<Mutant, "caughtBy" | "scenario"> => ({ caughtBy: ["scenario"], scenario });

export const conditionalPutMutants = mutantsIn<Mutant>({
  "core/dynamo/replica/mint.ts": {
    "spared-siblings-only-counted": {
      trap: "An update hides a write that has replaced one of the siblings that it spares.",
      bug: "The coordinator compares the number of siblings, and not their operation ids.",
      ...by("put-spares-siblings"),
      find: "siblings.some((sibling) => !expected.has(sibling.operation))",
      replace: "siblings.length > expected.size",
    },
  },
  "core/dynamo/requests/key-reservations.ts": {
    "own-zone-coordinates": {
      trap: "The second tab of an offline laptop accepts an update, which later hides the others' edits.",
      bug: "An update is passed to any reachable node.",
      ...by("update-needs-another-device"),
      find: " && !excluded.includes(this.#zoneOf(node))",
    },
    "reservation-is-ignored": {
      trap: "Two connected devices update a key at once, and one edit is hidden.",
      bug: "A conditional put does not wait for the reservation of its key.",
      ...by("updates-cross-between-devices"),
      find: "isFree && write.needsOtherDevice !== true",
      replace: "write.needsOtherDevice !== true",
    },
    "unanswered-put-is-forgotten": {
      trap: "Two devices update a key while their link stalls, and one edit is hidden.",
      bug: "A node accepts the rival of a put that is still on its way.",
      ...by("updates-cross-after-their-timeouts"),
      find: "this.#racesUnansweredPut(from, what)",
      replace: "false",
    },
    "only-check-ignores-the-doubt": {
      trap: "A laptop with two tabs and a phone update a key while a third device is down, and one edit is hidden.",
      bug: "The only node that checks a put accepts it, although its rival is on the way to the writer's device.",
      ...by("update-checked-by-one-node-after-a-stall"),
      find: "return this.#isCheckedOnlyOnThisDevice(from, what)",
      replace: "return false",
    },
    "own-second-tab-counts-as-a-check": {
      trap: "A laptop that holds two replicas returns to the network, and an edit that it had just sent is hidden.",
      bug: "A put that only two tabs of one device check is accepted, although its rival is on the way elsewhere.",
      ...by("update-checked-by-one-device-after-a-stall"),
      find: "(this.#coordinatorsOf({ from, what }) ?? []).every(isHere)",
      replace: "this.#coordinatorsOf({ from, what }) === undefined",
    },
    "first-holder-is-skipped-at-once": {
      trap: "A tab returns to the network while a key moves, and updates it along with another. One edit is hidden.",
      bug: "Among more than three holders, a node bypasses the first one before its link has had time to return.",
      ...by("update-before-all-links-return"),
      find: "holders.length <= 3 || this.#env.reachable(holders[0]!)",
      replace: "true",
    },
    "one-rejection-ends-the-doubt": {
      trap: "A laptop with two tabs and a phone update a key while their link stalls, and one edit is hidden.",
      bug: "After a failover, one coordinator's rejection counts for all that were sent the put.",
      ...by("updates-cross-beside-a-second-tab"),
      find: "isPartial ? own : this.#unansweredPuts.get(key)",
      replace: "this.#unansweredPuts.get(key)",
    },
    "second-tab-bypasses-reservation": {
      trap: "A phone that lacks a link to one tab of a laptop updates a key along with it, and one edit is hidden.",
      bug: "Any holder of a device accepts another device's update.",
      ...by("update-reaches-only-a-second-tab"),
      find: "holders.indexOf(self) > 0 ? holders[0] : undefined",
      replace: "undefined",
    },
    "reservations-deadlock": {
      trap: "Two connected devices update a key at once, and both calls time out.",
      bug: "Neither of two puts that wait for each other yields.",
      ...by("updates-cross-between-devices"),
      find: "for (const put of waiting.filter(mustYield)) this.#reject(put);",
    },
  },
  "core/dynamo/requests/forwarding.ts": {
    "pinned-put-fails-over": {
      trap: "A tab whose server is silent has its update accepted by a node that lacks the latest value.",
      bug: "A pinned put goes to the next coordinator when the first is slow.",
      ...by("put-is-pinned"),
      find: "if (forwarded.pinnedTo !== undefined) return this.#askPinned(forwarded, forwarded.pinnedTo);",
    },
  },
});
