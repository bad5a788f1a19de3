/** Describes a node's trace events as sentences, for the shop's event list. */

import type { AdmissionReason, Note } from "../../src/core/dynamo/protocol/note.ts";
import { count } from "../shared/words.ts";

/** Delimits a node id, so that the page can render the node's letter and colour there. No valid key contains it. */
const AROUND_NODE = "\udfff\udfff";
const tab = (node: string): string => AROUND_NODE + node + AROUND_NODE;

/** Why background work has its current share. */
const ADMISSION_WORDS: Readonly<Record<AdmissionReason, string>> = {
  requests: "their requests take too long",
  disk: "the disk is slow",
  queue: "the node is late with its work",
  failures: "the disk refuses data",
  steady: "they are served in time",
  idle: "there are no requests",
};

const REAP_WORDS: Readonly<Record<Extract<Note, { what: "reap-blocked" }>["why"], string>> = {
  unreachable: "did not answer",
  silent: "did not answer",
  "not-quiet": "still has another record of such a key, or work in progress",
  dormant: "is dormant",
  "not-reaping": "was started without reapAfterMs",
  "too-large": "has too many members for a link to each",
  unknown: "wrote a deleted value, but is not a known member",
};

const MERGE_WORDS: Readonly<Record<Extract<Note, { what: "merged" }>["purpose"], string>> = {
  write: "a put",
  repair: "a repair",
  hint: "a hint",
  transfer: "a transfer",
  copy: "the exchange of extra copies",
};

const TABLE_WORDS: Readonly<Record<Extract<Note, { what: "table" }>["change"], string>> = {
  founded: "Has created the first table, and keeps the tables for now",
  elected: "Was elected to lead the tables, and waits until the last leader’s lease is over",
  leading: "Leads the tables",
  "stepped-down": "No longer leads the tables",
  seats: "The votes for the tables go to other nodes",
  "left-behind": "The tables were recovered without this node. It hands in what the others may lack",
  doubtful: "Its copy of the tables is damaged or too old, so it has no vote until another node takes its seat",
  diverged: "Has met a copy of the tables with another history, because a disk was restored from a backup",
  "copies-differ": "Its copy of the tables has other items than another node’s",
  "disk-repaired": "Its disk had lost or changed a part of the tables, which it writes again",
  recovered: "Has recovered the tables from its own copy, without the missing votes",
};

const SENTENCES: { readonly [What in Note["what"]]: (note: Note & { what: What }) => string } = {
  phase: ({ phase }) => `This node is now: ${phase}.`,
  view: ({ members }) => `The membership changed: ${count(members, "member")}.`,
  minted: ({ key, counter, fresh }) =>
    `Wrote a new version of ${key} (number ${counter}${fresh ? ", as a fresh writer" : ""}).`,
  merged: ({ changed, key, purpose, siblings }) =>
    changed
      ? `Received ${key} through ${MERGE_WORDS[purpose]}` +
        `${siblings > 1 ? `; it has ${siblings} versions now` : ""}.`
      : `Received ${key} again, with nothing new.`,
  "read-repair": ({ key, to }) => `Repaired ${key} at ${tab(to)}, whose copy was out of date.`,
  "membership-changed": ({ change, node }) =>
    change === "leave"
      ? "Leaves the cluster, after giving its data to the other nodes."
      : `Removed ${tab(node)} from the cluster.`,
  dormant: ({ node, silentMs }) =>
    `Goes on without ${tab(node)}, which has been away for ${Math.round(silentMs / 1_000)} s. ` +
    "It is dormant until it returns.",
  returned: () => "Learns that it was dormant, and compares its data with the other nodes.",
  "grace-over": ({ node, silentMs }) =>
    `Removes ${tab(node)}: neither this node nor most others have reached it for ` +
    `${Math.round(silentMs / 1_000)} s.`,
  "hint-entrusted": ({ key, target, to }) =>
    `Is leaving, so it passes the hint of ${key} for ${tab(target)} on to ${tab(to)}.`,
  "hint-kept": ({ key, target }) => `Keeps a write of ${key} for ${tab(target)}, which is away (a hint).`,
  "hint-delivered": ({ key, target }) => `Delivered the hint for ${key} to ${tab(target)}.`,
  "hint-refused": ({ key, target }) => `Has no room for another hint (${key} for ${tab(target)}).`,
  forwarded: ({ key, to }) => `Passed a request for ${key} to ${tab(to)}.`,
  "coordinator-preferred": ({ node, key }) =>
    `${tab(node)} answered the read first, so it coordinates the write of ${key}.`,
  "handed-on": ({ key, from }) => `Does not own ${key}, so it passes the request of ${tab(from)} on.`,
  hedged: ({ key, to }) => `${key} takes longer than usual: asked ${tab(to)}, too.`,
  "owners-unreachable": ({ key }) => `Too few owners of ${key} can be reached for this request.`,
  bucket: ({ bucket, version, setBy }) =>
    `Learned the settings of bucket ${bucket} (version ${version}, set by ${tab(setBy)}).`,
  "buffer-full": ({ key }) => `Has no room in its buffer: ${key} waits for the disk.`,
  "buffer-lost": ({ key }) =>
    key === undefined
      ? "Stopped while some writes were only in its memory. They may be missing here."
      : `Could not store ${key} on disk, after confirming it from memory.`,
  "stand-in": ({ key }) => `No owner of ${key} can be reached: this node is a fallback.`,
  "many-siblings": ({ key, siblings }) => `${key} has ${siblings} versions side by side.`,
  "clocks-differ": ({ key, byMs }) =>
    `Replaced a version of ${key} dated ${Math.round(byMs / 1_000)} seconds later: a clock is wrong.`,
  "long-clock": ({ key, entries }) => `${key} was written by ${entries} writers so far; its clock is getting long.`,
  "peer-up": ({ peer }) => `Hears ${tab(peer)}.`,
  routing: ({ isOn }) => (isOn ? "Reaches some members through others from now on." : "Has a link to every member."),
  "member-live": ({ peer }) => `Learns that ${tab(peer)} is running.`,
  "member-absent": ({ peer }) => `Learns that ${tab(peer)} is absent.`,
  "no-route": ({ to }) => `Finds no way to ${tab(to)} for a message.`,
  unlinked: ({ peer, why }) =>
    `Closes its link to ${tab(peer)}: ${why === "idle" ? "it is idle" : "it needs the place"}.`,
  "too-many-neighbours": ({ count: members }) => `Needs links to ${members} members, more than it can keep.`,
  "peer-suspect": ({ peer }) => `Has not heard ${tab(peer)} for a while; asks others.`,
  load: ({ level, slow }) =>
    `Tells the others how busy it is: level ${level}` +
    `${slow.length > 0 ? `; sees ${slow.map(tab).join(", ")} answer late` : ""}.`,
  "tokens-swapped": ({ tokens }) => `Gave ${count(tokens, "token")} to other owners, to even out the load.`,
  "peer-gray": ({ peer }) => `Others hear ${tab(peer)}, this node does not.`,
  "peer-down": ({ peer }) => `Thinks that ${tab(peer)} is down.`,
  "peer-slow": ({ peer }) =>
    `${tab(peer)} answers pings, but not requests. This node still asks it, but does not wait for it.`,
  "peer-prompt": ({ peer }) => `${tab(peer)} answers requests in time again.`,
  admission: ({ share, why }) =>
    `Background work has ${Math.max(1, Math.round(share * 100))}% of its speed while people use this node: ` +
    `${ADMISSION_WORDS[why]}.`,
  "late-dropped": ({ from }) => `Dropped a late message from ${tab(from)}.`,
  "peer-limited": ({ peer }) => `Refused a request of ${tab(peer)}, which sends too many at once.`,
  "clock-jump": ({ gapMs }) => `Was asleep for ${Math.round(gapMs / 1_000)} s, and connects to the others again.`,
  "rings-differ": ({ peer }) => `Sees the ring differently from ${tab(peer)}; they compare.`,
  guest: ({ verdict }) => (verdict === "admitted" ? "A guest was admitted." : `A guest was refused (${verdict}).`),
  "guest-denied": ({ message }) => `Refused a message that a guest may not send (${message}).`,
  "light-client": ({ peer }) => `${tab(peer)} is a light client: it sends requests, but stores no data.`,
  "view-stale": ({ peer }) => `${tab(peer)} knows other members than this light client, which asks for the news.`,
  "view-refreshed": ({ news, peer }) =>
    news
      ? `Learned from ${tab(peer)} what changed among the members.`
      : `Heard from ${tab(peer)} that its view of the members is right.`,
  "parameters-differ": ({ peer, difference }) => `${tab(peer)} belongs to another cluster: ${difference}.`,
  "partition-held": ({ partition }) => `Has all data of partition ${partition} now.`,
  "partition-opened": ({ partition }) => `Answers for partition ${partition} now.`,
  "partition-dropped": ({ partition }) => `Gave partition ${partition} away.`,
  "tombstone-reaped": ({ key }) => `Forgot that ${key} was deleted: no old copy is left anywhere that could come back.`,
  "clock-shortened": ({ spare, key }) =>
    `Forgot ${spare.length} earlier writers of ${key}: all that they wrote was replaced everywhere.`,
  copies: ({ isWhole }) => (isWhole ? "Keeps extra copies of all data, beside its share." : "Keeps only its share."),
  heard: () => "A member has gone, and those that remain have all its writes.",
  "in-step": () => "Has everything that a member had when the two met.",
  "cluster-state": () => "The state that all members share has changed.",
  leftovers: () => "Has found expired values or uploads that may be unused.",
  "quota-reached": () => "Looks for space to free, because a guest has reached its quota.",
  fenced: () => "Was away while the cluster forgot deleted keys, and checks its copies before it serves any.",
  unfenced: ({ deleted, setAside }) =>
    `Has checked its copies: ${deleted} were deleted, and ${setAside} are set aside.`,
  horizon: () => "Counts the days after which the cluster forgets deleted keys.",
  "epochs-renewed": () => "Starts a new epoch on all links: messages from before will no longer count.",
  "reap-blocked": ({ by, why }) => `Keeps its tombstones (notes of deleted keys): ${tab(by)} ${REAP_WORDS[why]}.`,
  damaged: ({ key }) => `The copy of ${key} on this disk is damaged; the others still have it.`,
  "gather-began": ({ partition, attempt }) =>
    `Collects the cluster’s data of partition ${partition}${attempt > 1 ? `, attempt ${attempt}` : ""}.`,
  exchanged: ({ peer, records }) =>
    `Compared trees with ${tab(peer)}: ${count(records, "record")} differed and were exchanged.`,
  "caught-up": ({ keys, peer, records }) =>
    keys === 0
      ? `Asked ${tab(peer)} what had changed while one of the two was away: nothing.`
      : `Caught up from the recent writes of ${tab(peer)}: it named ${count(keys, "key")}, and ` +
        `${count(records, "record")} had to be fetched.`,
  "log-gap": ({ peer }) =>
    `The recent writes of ${tab(peer)} do not reach back far enough; their trees are compared instead.`,
  table: ({ change, term }) => `${TABLE_WORDS[change]} (term ${term}).`,
  "leaf-corrected": () => "Checked its own records, found a wrong checksum, and corrected it.",
  "storage-failed": ({ reason }) => `The storage refused: ${reason}`,
};

/** The sentence in parts: text, the id of a node, text, and so on. */
export function noteWords(note: Note): readonly string[] {
  return (SENTENCES[note.what] as (note: Note) => string)(note).split(AROUND_NODE);
}
