/** Deliberate bugs in how gets and puts wait for slow lines. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (scenario: string): Pick<Mutant, "caughtBy" | "scenario"> => ({ caughtBy: ["scenario"], scenario });

export const slowRequestMutants = mutantsIn<Mutant>({
  "core/dynamo/requests/forwarding.ts": {
    "second-coordinator-in-transit": {
      trap: "A large put is sent to every member over one slow line.",
      bug: "Progress does not hold back the next coordinator.",
      ...by("slow-line-put-is-sent-once"),
      find: "timers.set(`forward-slow:${forwarded.request}`, now + pauseMsMax(this.#env));",
    },
    "repeated-put-has-its-value": {
      trap: "A large put that has missed its quorum crosses the line again.",
      bug: "A repeated put is sent with its value.",
      ...by("slow-line-repeated-put"),
      find: "write.siblingsMax === 0 || this.#largePuts.has(write.operation);",
      replace: "false;",
    },
  },
  "core/dynamo/replica/mint.ts": {
    "omitted-value-unchecked": {
      trap: "A large value that reuses an operation id is acknowledged, but not stored.",
      bug: "A put without its value is matched by its operation id alone.",
      ...by("slow-line-repeated-put"),
      find: " && all.siblings.some(isOther)) return undefined;",
      replace: " && false) return undefined;",
    },
  },
  "core/extensions/follow/echoes.ts": {
    "writer-gets-its-echo": {
      trap: "A page downloads every large value that it writes to a live list.",
      bug: "The relay omits no value.",
      ...by("slow-line-writer-gets-no-echo"),
      find: "if (at < 0) return news;",
      replace: "if (at < Infinity) return news;",
    },
  },
  "core/extensions/follow/follow-relay.ts": {
    "news-for-each-window": {
      trap: "A page with a list and a live value of one key downloads each large change twice.",
      bug: "The relay sends a change once for each window.",
      ...by("slow-line-writer-gets-no-echo"),
      find: "return wasTold;",
      replace: "return false;",
    },
  },
  "core/extensions/follow/follow-server.ts": {
    "all-holders-send-large-news": {
      trap: "A member that has just opened a list gets a large value from every holder.",
      bug: "All holders send values until the follower has chosen one.",
      ...by("slow-line-new-list"),
      find: "isHolder && (!isLarge || this.#isLikelySender(key, node));",
      replace: "isHolder;",
    },
    "page-repeats-put": {
      trap: "A member uploads a large value again if another opens a list meanwhile.",
      bug: "A page includes a large record whose put is on its way to the follower.",
      ...by("slow-line-list-opens-behind-put"),
      find: " || this.#repeatsPut(to, asked, content)",
    },
  },
  "core/dynamo/handoff/hinted-handoff.ts": {
    "large-hint-not-offered": {
      trap: "An owner whose acknowledgement was lost downloads the record again.",
      bug: "A large hint is sent without asking whether its target has the record.",
      ...by("slow-line-hint-is-offered"),
      find: "isOffered = recordBytes(set) > LARGE_BYTES;",
      replace: "isOffered = false;",
    },
  },
  "core/dynamo/replica/replica-server.ts": {
    "any-record-matches-offer": {
      trap: "A hint is dropped although its target has an older version.",
      bug: "An offer is accepted without comparing the hashes.",
      ...by("slow-line-hint-is-offered"),
      find: " && contentHash(completion.set, origin.offer.salt) === origin.offer.hash",
    },
  },
  "core/dynamo/membership/renewals.ts": {
    "renewal-drops-large-put": {
      trap: "A guest uploads a large value again whenever a tombstone is reaped meanwhile.",
      bug: "A renewal of the epochs drops the puts of all keys.",
      ...by("slow-line-put-outlasts-renewal"),
      find: " && keys.includes(message.key)",
    },
    "renewal-spares-reaped-key": {
      trap: "A deleted large value comes back.",
      bug: "A late large put is accepted although its key has been reaped.",
      ...by("slow-line-put-outlasts-renewal"),
      find: "epoch <= ended && ",
      replace: "epoch < 0 && ",
    },
  },
  "core/dynamo/requests/client-requests.ts": {
    "requester-not-kept-waiting": {
      trap: "A client on a fast line resends a put that waits for a slow replica.",
      bug: "A coordinator does not tell its requester that it is still working.",
      ...by("slow-line-owner-gets-one-copy"),
      find: 'if (caller.kind === "peer") this.#node.keepWaiting(caller.from);',
    },
  },
  "core/dynamo/requests/put-coordinator.ts": {
    "fallback-in-transit": {
      trap: "An owner on a slow line gets every large record twice.",
      bug: "A fallback is asked while the owner's copy is on its way.",
      ...by("slow-line-owner-gets-one-copy"),
      find: "else if (this.#isInTransit(put, owner)) againAt = now + config.slowReplyMs;",
    },
  },
  "core/dynamo/requests/get-coordinator.ts": {
    "fetch-is-not-announced": {
      trap: "A client on a slow line downloads a large value twice.",
      bug: "A coordinator that asks again for a large record does not tell its client to keep waiting.",
      ...by("slow-line-get-announces-its-fetch"),
      find: "get the record twice.\n    get.deadline = this.#clients.onProgress(get.request) ?? get.deadline;",
      replace: "get the record twice.",
    },
    "repair-races-the-put": {
      trap: "A large value crosses a slow line twice if a second member reads it at once.",
      bug: "A read repair is sent although the put's coordinator is still sending the record.",
      ...by("slow-line-repair-waits-for-the-put"),
      find: " || isSpreading",
    },
  },
  "core/dynamo/requests/digest-read.ts": {
    "holder-downloads-its-own-copy": {
      trap: "After a reload, a member downloads every large value that it reads, although its disk has it.",
      bug: "A coordinator that is still reading its copy does not ask the others to hold back a large record.",
      ...by("slow-line-holder-reads-its-own-copy"),
      find: "this.#isUnread = known === undefined && isHolder;",
      replace: "this.#isUnread = false;",
    },
    "guests-value-from-every-holder": {
      trap: "Each get of a guest's large value downloads it from every other holder.",
      bug: "A get that has its quorum goes on fetching copies that no digest can confirm.",
      ...by("slow-line-get-of-a-guests-value"),
      find: "this.#isIncomparable && !isAwaited",
      replace: "false",
    },
    "large-record-from-every-holder": {
      trap: "A member that lacks a large value downloads it from every other holder.",
      bug: "All holders that have held back a record are asked for it at once.",
      ...by("slow-line-get-fetches-once"),
      find: " && !awaitsFetch",
    },
  },
  "core/extensions/follow/follower.ts": {
    "one-key-from-every-holder": {
      trap: "A member downloads a live value from every other holder, although its disk has it.",
      bug: "The other holders of one key are asked before this node has read its own copy.",
      ...by("slow-line-holder-follows-its-own-copy"),
      find: "if (node === self || log !== undefined) return false;",
      replace: "if (node === self || log !== undefined || after === '') return false;",
    },
    "newcomer-returns-the-list": {
      trap: "Each member with a live list downloads it again from every newcomer.",
      bug: "A request to an owner that is still joining does not name the records that the follower has.",
      ...by("slow-line-newcomer-returns-nothing"),
      find: " || list?.owners.includes(node)",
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
