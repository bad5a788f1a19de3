/** Deliberate bugs in puts that spare siblings, wait for each other, or are pinned to one coordinator. */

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
  "core/dynamo/requests/update-route.ts": {
    "own-zone-coordinates": {
      trap: "The second tab of an offline laptop accepts an update, which later hides the others' edits.",
      bug: "An update is passed to any reachable node.",
      ...by("update-needs-another-device"),
      find: "zoneOf(env, node) !== config.zone;",
      replace: "node !== self;",
    },
    "writers-device-accepts": {
      trap: "A laptop's link dies just after it has accepted its own update, and two other devices go on without it.",
      bug: "The second holder accepts an update of its own device, although a third device is reachable.",
      ...by("update-is-accepted-by-a-third-device"),
      find: "thirds.length > 0 ? thirds : undefined",
      replace: "undefined",
    },
    "updates-pass-backwards": {
      trap: "Two connected devices update a key at once, and one call times out.",
      bug: "A node passes an update to an earlier node of the preference list.",
      ...by("updates-cross-beside-a-second-tab"),
      find: "pool.some(isLater) ? pool.filter(isLater) : pool",
      replace: "pool",
    },
  },
  "core/dynamo/requests/update-queue.ts": {
    "orderer-does-not-wait": {
      trap: "Two connected devices update a key at once, and one edit is hidden.",
      bug: "The orderer passes an update on before the one before it is answered.",
      ...by("updates-cross-between-devices"),
      find: '    queue.state = "passing";\n    queue.passed = put;\n    this.#passing.set(request, queue);\n',
    },
    "second-node-does-not-wait": {
      trap: "Two devices disagree about a key's orderer, and one of their edits is hidden.",
      bug: "A node accepts an update while it is ordering a competing one.",
      ...by("update-bypasses-a-silent-orderer"),
      find: "!this.#queues.has(key) && !hasLost",
      replace: "!hasLost",
    },
    "key-opens-while-the-link-stalls": {
      trap: "A laptop with two tabs and a phone update a key while their link stalls, and one edit is hidden.",
      bug: "A node stops waiting for the next one as soon as the update's caller has given up.",
      ...by("updates-cross-beside-a-second-tab"),
      find: "Math.max(leftMs, this.#env.config.requestTimeoutMs)",
      replace: "leftMs",
    },
    "orderer-forgets-the-winner": {
      trap: "Two devices update a large value while they disagree about its orderer, and one edit is hidden.",
      bug: "A node that has passed an update on waits for its record, although the answer has arrived first.",
      ...by("update-is-answered-before-its-record"),
      find: 'if (result.outcome === "put") this.#store(put.what, result.clock);',
    },
    "turn-is-ignored": {
      trap: "The device that is nearest to the orderer wins every race, and the others wait for half a minute.",
      bug: "A put does not wait for the turn of a writer that has lost more often.",
      ...by("update-waits-for-a-turn"),
      find: "lossesOf(put) === 0 ||",
      replace: "true ||",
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
