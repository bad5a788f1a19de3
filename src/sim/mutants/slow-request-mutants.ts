/** Deliberate bugs in how gets and puts wait for slow lines. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (scenario: string): Pick<Mutant, "caughtBy" | "scenario"> => ({ caughtBy: ["scenario"], scenario });

export const slowRequestMutants = mutantsIn<Mutant>({
  "core/requests/forwarding.ts": {
    "second-coordinator-in-transit": {
      trap: "A large put is sent to every member over one slow line.",
      bug: "Progress does not hold back the next coordinator.",
      ...by("slow-line-put-is-sent-once"),
      find: "timers.set(`forward-slow:${forwarded.request}`, now + pauseMsMax(this.#env));",
    },
  },
  "core/requests/client-requests.ts": {
    "requester-not-kept-waiting": {
      trap: "A client on a fast line resends a put that waits for a slow replica.",
      bug: "A coordinator does not tell its requester that it is still working.",
      ...by("slow-line-owner-gets-one-copy"),
      find: 'if (caller.kind === "peer") this.#node.keepWaiting(caller.from);',
    },
  },
  "core/requests/put-coordinator.ts": {
    "fallback-in-transit": {
      trap: "An owner on a slow line gets every large record twice.",
      bug: "A fallback is asked while the owner's copy is on its way.",
      ...by("slow-line-owner-gets-one-copy"),
      find: "else if (this.#isInTransit(put, owner)) againAt = now + config.slowReplyMs;",
    },
  },
  "core/requests/get-coordinator.ts": {
    "holder-downloads-its-own-copy": {
      trap: "After a reload, a member downloads every large value that it reads, although its disk has it.",
      bug: "A coordinator that is still reading its copy does not ask the others to hold back a large record.",
      ...by("slow-line-holder-reads-its-own-copy"),
      find: "isUnread: known === undefined && list.counted.includes(self),",
      replace: "isUnread: false,",
    },
  },
  "core/node-parts.ts": {
    "get-ignores-progress": {
      trap: "A member on a slow line can never read a large value.",
      bug: "A get times out while its replies are arriving.",
      ...by("slow-line-reader-waits-for-replies"),
      find: "this.gets.onProgress();",
    },
  },
});
