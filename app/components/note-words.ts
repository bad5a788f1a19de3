/** Says in a sentence what a node has noted, for the shop's list of events. */

import type { AdmissionReason, Note } from "../../src/core/protocol/effect.ts";
import type { Message } from "../../src/core/protocol/message.ts";
import { count, shortNode } from "../words.ts";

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
  older: "runs an older version of this page",
  unknown: "wrote a deleted value, but is not a known member",
};

const OLDER_WORDS: Partial<Record<Message["kind"], string>> = {
  "recent-request": "the log of its recent writes; trees are compared instead",
  "archive-request": "its part of the archive",
  "light-hello": "it: a light client asks others",
};

const SENTENCES: { readonly [What in Note["what"]]: (note: Note & { what: What }) => string } = {
  phase: ({ phase }) => `This node is now: ${phase}.`,
  view: ({ members }) => `The membership changed: ${count(members, "member")}.`,
  minted: ({ key, counter, fresh }) =>
    `Wrote a new version of ${key} (number ${counter}${fresh ? ", as a fresh writer" : ""}).`,
  merged: ({ changed, key, purpose, siblings }) =>
    changed
      ? `Received ${key} through a ${purpose === "write" ? "put" : purpose}` +
        `${siblings > 1 ? `; it has ${siblings} versions now` : ""}.`
      : `Received ${key} again, with nothing new.`,
  "read-repair": ({ key, to }) => `Repaired ${key} at ${shortNode(to)}, whose copy was out of date.`,
  "membership-changed": ({ change, node }) =>
    change === "leave"
      ? "Leaves the cluster, after giving its data to the other nodes."
      : `Removed ${shortNode(node)} from the cluster.`,
  "grace-over": ({ node, silentMs }) =>
    `Removes ${shortNode(node)}: neither this node nor most others have reached it for ` +
    `${Math.round(silentMs / 1_000)} s.`,
  "hint-entrusted": ({ key, target, to }) =>
    `Is leaving, so it passes the hint of ${key} for ${shortNode(target)} on to ${shortNode(to)}.`,
  "hint-kept": ({ key, target }) => `Keeps a write of ${key} for ${shortNode(target)}, which is away (a hint).`,
  "hint-delivered": ({ key, target }) => `Delivered the hint for ${key} to ${shortNode(target)}.`,
  "hint-refused": ({ key, target }) => `Has no room for another hint (${key} for ${shortNode(target)}).`,
  forwarded: ({ key, to }) => `Passed a request for ${key} to ${shortNode(to)}.`,
  "coordinator-preferred": ({ node, key }) =>
    `${shortNode(node)} answered the read first, so it coordinates the write of ${key}.`,
  "handed-on": ({ key, from }) => `Does not own ${key}, so it passes the request of ${shortNode(from)} on.`,
  hedged: ({ key, to }) => `${key} takes longer than usual: asked ${shortNode(to)}, too.`,
  "owners-unreachable": ({ key }) => `Too few owners of ${key} can be reached for this request.`,
  bucket: ({ bucket, version, setBy }) =>
    `Learned the settings of bucket ${bucket} (version ${version}, set by ${shortNode(setBy)}).`,
  "buffer-full": ({ key }) => `Has no room in its buffer: ${key} waits for the disk.`,
  "buffer-lost": ({ key }) =>
    key === undefined
      ? "Stopped while some writes were only in its memory. They may be missing here."
      : `Could not store ${key} on disk, after confirming it from memory.`,
  "stand-in": ({ key }) => `No owner of ${key} can be reached: this node stands in.`,
  "many-siblings": ({ key, siblings }) => `${key} has ${siblings} versions side by side.`,
  "clocks-differ": ({ key, byMs }) =>
    `Replaced a version of ${key} dated ${Math.round(byMs / 1_000)} seconds later: a clock is wrong.`,
  "long-clock": ({ key, entries }) => `${key} was written by ${entries} writers so far; its clock is getting long.`,
  "peer-up": ({ peer }) => `Hears ${shortNode(peer)}.`,
  "peer-suspect": ({ peer }) => `Has not heard ${shortNode(peer)} for a while; asks others.`,
  load: ({ level, slow }) =>
    `Tells the others how busy it is: level ${level}` +
    `${slow.length > 0 ? `; sees ${slow.map(shortNode).join(", ")} answer late` : ""}.`,
  "tokens-swapped": ({ tokens }) => `Gave ${count(tokens, "token")} to other owners, to even out the load.`,
  "peer-gray": ({ peer }) => `Others hear ${shortNode(peer)}, this node does not.`,
  "peer-down": ({ peer }) => `Thinks that ${shortNode(peer)} is down.`,
  "peer-slow": ({ peer }) =>
    `${shortNode(peer)} answers pings, but not requests. This node still asks it, but does not wait for it.`,
  "peer-prompt": ({ peer }) => `${shortNode(peer)} answers requests in time again.`,
  admission: ({ share, why }) =>
    `Background work has ${Math.max(1, Math.round(share * 100))}% of its speed while people use this node: ` +
    `${ADMISSION_WORDS[why]}.`,
  "late-dropped": ({ from }) => `Dropped a late message from ${shortNode(from)}.`,
  "peer-limited": ({ peer }) => `Refused a request of ${shortNode(peer)}, which sends too many at once.`,
  "clock-jump": ({ gapMs }) => `Was asleep for ${Math.round(gapMs / 1_000)} s, and connects to the others again.`,
  "rings-differ": ({ peer }) => `Sees the ring differently from ${shortNode(peer)}; they compare.`,
  "light-client": ({ peer }) => `${shortNode(peer)} is a light client: it sends requests, but stores no data.`,
  "view-stale": ({ peer }) => `${shortNode(peer)} knows other members than this light client, which asks for the news.`,
  "view-refreshed": ({ news, peer }) =>
    news
      ? `Learned from ${shortNode(peer)} what changed among the members.`
      : `Heard from ${shortNode(peer)} that its view of the members is right.`,
  "parameters-differ": ({ peer, difference }) => `${shortNode(peer)} belongs to another cluster: ${difference}.`,
  "partition-held": ({ partition }) => `Has all data of partition ${partition} now.`,
  "partition-opened": ({ partition }) => `Answers for partition ${partition} now.`,
  "partition-dropped": ({ partition }) => `Gave partition ${partition} away.`,
  "tombstone-reaped": ({ key }) => `Forgot that ${key} was deleted: no old copy is left anywhere that could come back.`,
  "clock-shortened": ({ spare, key }) =>
    `Forgot ${spare.length} earlier writers of ${key}: all that they wrote was replaced everywhere.`,
  "epochs-renewed": () => "Starts a new epoch on all links: messages from before will no longer count.",
  "reap-blocked": ({ by, why }) => `Keeps its tombstones (notes of deleted keys): ${shortNode(by)} ${REAP_WORDS[why]}.`,
  "protocol-shared": ({ version }) =>
    `All members can use version ${version} of the protocol now, which is the newest that they share.`,
  "older-peer": ({ peer, message }) =>
    `${shortNode(peer)} runs an older version of this page: done without ` +
    `${OLDER_WORDS[message] ?? "what it does not know"}.`,
  "not-read": ({ by, message }) =>
    `${shortNode(by)} runs an older version of this page, which cannot read a ${message}, so none was sent.`,
  damaged: ({ key }) => `The copy of ${key} on this disk is damaged; the others still have it.`,
  "gather-began": ({ partition, attempt }) =>
    `Collects the cluster’s data of partition ${partition}${attempt > 1 ? `, attempt ${attempt}` : ""}.`,
  exchanged: ({ peer, records }) =>
    `Compared trees with ${shortNode(peer)}: ${count(records, "record")} differed and were exchanged.`,
  "caught-up": ({ keys, peer, records }) =>
    keys === 0
      ? `Asked ${shortNode(peer)} what had changed while one of the two was away: nothing.`
      : `Caught up from the recent writes of ${shortNode(peer)}: it named ${count(keys, "key")}, and ` +
        `${count(records, "record")} had to be fetched.`,
  "log-gap": ({ peer }) =>
    `The recent writes of ${shortNode(peer)} do not reach back far enough; their trees are compared instead.`,
  "leaf-corrected": () => "Checked its own records, found a wrong checksum, and corrected it.",
  "storage-failed": ({ reason }) => `The storage refused: ${reason}`,
};

export function noteWords(note: Note): string {
  return (SENTENCES[note.what] as (note: Note) => string)(note);
}
