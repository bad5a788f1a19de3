/** Deliberate bugs in the limits on keys, in the costs of guests and in forks; see `mutants.ts`. */

import { type Mutant, mutantsIn } from "./mutants.ts";

const by = (scenario: string) => ({ caughtBy: ["scenario"], scenario }) as const;
const LARGE_KEY = by("siblings-merge-beyond-the-limit");
const OVERSIZED = {
  caughtBy: ["test"],
  test: { file: "sim/oversized-key.test.ts", title: "keeps a key that no message can carry" },
} as const;
const COSTS = by("guest-pays-for-its-costs");
const IMPORTS = by("guest-imports");
const FORKS = by("guest-forks-in-silence");
const NAMES = by("guest-names-keys-otherwise");
const FEED = by("feed-outlives-the-log");

export const limitMutants = mutantsIn<Mutant>({
  "core/dynamo/replica/mint.ts": {
    "part-cannot-be-replaced": {
      trap: "A client that can read only a part of a key can never repair it.",
      bug: "A put that shrinks a record is rejected if the rest is too large.",
      ...LARGE_KEY,
      find: " && valueBytes(after) >= valueBytes(before)",
    },
    "members-pile-up-siblings": {
      trap: "Acknowledged puts make a key too large to read.",
      bug: "Only the siblings that guests leave are limited.",
      ...LARGE_KEY,
      find: '[actor !== undefined && isGuestId(actor) ? "guest" : "member"]',
      replace: ".guest * (actor !== undefined && isGuestId(actor) ? 1 : Infinity)",
    },
  },
  "core/dynamo/replica/oversized.ts": {
    "oversized-page-sent-whole": {
      trap: "One large key blocks the other keys of its page.",
      bug: "The size of a page is not checked.",
      ...OVERSIZED,
      find: "return isPage ? message.records : [];",
      replace: "return [];",
    },
    "part-covers-the-whole": {
      trap: "Siblings that did not fit into a message are lost.",
      bug: "A part keeps the clock of the whole record.",
      ...OVERSIZED,
      find: "return { clock, siblings };",
      replace: "return { clock: set.clock, siblings };",
    },
    "part-handed-over": {
      trap: "A node drops a record of which the new owner has only a part.",
      bug: "A `replica-put` is cut like a page.",
      ...OVERSIZED,
      find: "cut(large.set, large.key);\n      return undefined;",
      replace: "return { ...message, set: cut(large.set, large.key) };",
    },
  },
  "core/dynamo/repair/tree-exchange.ts": {
    "oversized-record-counts-as-sent": {
      trap: "A node drops a record that the new owner could not receive.",
      bug: "An exchange that has skipped a record ends as settled.",
      ...OVERSIZED,
      find: "(mayBeOversized(set)) exchange.unreadable = true;",
      replace: "(mayBeOversized(set)) exchange.differing++;",
    },
  },
  "core/extensions/access/guest-requests.ts": {
    "guest-stores-for-free": {
      trap: "Small puts of a guest make every replica store megabytes.",
      bug: "The siblings that a put leaves are not charged.",
      ...COSTS,
      find: "[write, ...kept]",
      replace: "[write]",
    },
    "guest-reads-for-free": {
      trap: "A guest's gets occupy a member.",
      bug: "What a get has read is not charged.",
      ...COSTS,
      find: "read: recordBytes(reply.result.set)",
      replace: "read: 0",
    },
  },
  "core/extensions/access/guest-rates.ts": {
    "guest-follows-for-free": {
      trap: "A guest's live queries take all of a member's bandwidth.",
      bug: "Pushed changes are not charged.",
      ...COSTS,
      find: 'if (isPaid) take("pushed", bytes);',
    },
  },
  "core/extensions/access/role.ts": {
    "stated-rate-is-discounted": {
      trap: "A guest makes ten times the requests that its role states.",
      bug: "A put counts as a tenth of a request under every role.",
      ...IMPORTS,
      find: "=== undefined ? 0.1 : 1",
      replace: "=== undefined ? 0.1 : 0.1",
    },
  },
  "core/extensions/access/guest-follows.ts": {
    "guest-abandons-lists-for-free": {
      trap: "A guest makes a member gather the same large list over and over.",
      bug: "Only the pages that were sent are charged.",
      ...COSTS,
      find: "read: unread ?? usage?.content.gathered ?? 0",
      replace: "read: 0",
    },
  },
  "core/tables/guests/guest-queue.ts": {
    "guest-rewrites-items-for-free": {
      trap: "Small updates of a guest fill the log of the tables.",
      bug: "The cost of a table request is not charged.",
      ...COSTS,
      find: "budget.charge(costOf(request, result));",
    },
  },
  "core/dynamo/requests/digest-read.ts": {
    "fork-hidden-by-a-digest": {
      trap: "A get from all replicas returns only one value of a fork.",
      bug: "A guest's version is read by its digest.",
      ...FORKS,
      find: "&& mayBeForked(version.set) ?",
      replace: "&& false ?",
    },
  },
  "core/dynamo/repair/value-audit.ts": {
    "unread-fork-stays": {
      trap: "Replicas of a key that nobody reads disagree forever.",
      bug: "A leaf that was never compared counts as unchanged.",
      ...FORKS,
      find: "this.#compared.get(`${node} ${leaf}`) !== sum",
      replace: "(this.#compared.get(`${node} ${leaf}`) ?? sum) !== sum",
    },
    "audit-downloads-equal-values": {
      trap: "A member on a phone downloads all data of guests again at each visit.",
      bug: "The audit does not say which values it has.",
      ...by("guest-value-is-audited-by-hash"),
      find: ", { salt, hashes })",
      replace: ")",
    },
  },
  "core/extensions/follow/follow-relay.ts": {
    "relay-drops-a-waiting-client": {
      trap: "A list that takes longer than a lease to gather is downloaded for ever, and never shown.",
      bug: "The lease of a client that waits for its first page expires.",
      ...by("followed-through-a-relay-that-waits"),
      find: "if (relayed.leases.has(leaseName(to, asked))) this.#lease(relayed, to, asked);",
      replace: "void asked;",
    },
  },
  "core/extensions/access/rights.ts": {
    "role-matches-one-spelling": {
      trap: "Two spellings of a name are one key, but have different rights.",
      bug: "Names are compared as they are spelled.",
      ...NAMES,
      find: "segments = composed(target)",
      replace: "segments = target",
    },
  },
  "core/extensions/access/file-parts.ts": {
    "chunks-without-their-file": {
      trap: "A guest reads and deletes the content of a file that it may not get.",
      bug: "A chunk is not traced to its file.",
      ...NAMES,
      find: "fileKeys(CHUNK, key)",
      replace: "[]",
    },
  },
  "core/tables/serving/change-feeds.ts": {
    "feed-ends-with-the-log": {
      trap: "Writes to one table end the feed of another.",
      bug: "Changes are forgotten together with their log entries.",
      ...FEED,
      find: "if (largest.weight <= this.#weightMax && total <= logWeight + 2 * this.#weightMax) break;",
    },
    "feed-skips-forgotten-changes": {
      trap: "A feed silently omits changes.",
      bug: "A cursor from before a forgotten change stays valid.",
      ...FEED,
      find: "feed.after = oldest.index;",
    },
  },
  "core/tables/rows/rows.ts": {
    "deleted-keys-keep-their-type": {
      trap: "An emptied table rejects keys of another type.",
      bug: "A deleted row is still counted.",
      ...FEED,
      find: "old === undefined ? 1 : -1);",
      replace: "old === undefined ? 1 : 0);",
    },
  },
  "core/tables/partitions/snapshot-read.ts": {
    "first-round-taken-as-snapshot": {
      trap: "A read across groups sees half of a transaction.",
      bug: "The first round of reads is taken as a snapshot.",
      caughtBy: ["serializable"],
      combination: { workloads: "splits", seed: 4 },
      find: "const snapshot = snapshotIn(rounds);",
      replace: "const snapshot = round;",
    },
  },
  "core/dynamo/transfer/read-activation.ts": {
    "holders-wait-for-each-other": {
      trap: "A partition is never read again after a disk was restored.",
      bug: "Holders stop waiting for a serving holder only if a member has departed.",
      ...by("holders-wait-for-each-other"),
      find: "if (alreadyOpen.length > 0 || ring === undefined) return false;",
      replace: "if (alreadyOpen.length > 0 || !ring?.view.members.some((each) => each.departure)) return false;",
    },
  },
});
