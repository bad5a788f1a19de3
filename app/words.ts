/** Says what happened in words for somebody who has never heard of a preference list. */

import { QuorumError, TabringError } from "../src/base/errors.ts";
import type { AdmissionReason, Note } from "../src/core/protocol/effect.ts";
import type { Message } from "../src/core/protocol/message.ts";
import type { FaultName, NodeInfo, StoreStatus } from "../src/api.ts";
import { unreachable } from "../src/base/assert.ts";

const EUROS = new Intl.NumberFormat("en-IE", { style: "currency", currency: "EUR" });
const CLOCK_TIME = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" });

/** A server either keeps no data, or says by its zone that it keeps all. */
export function isServer({ capacity, zone }: NodeInfo): boolean {
  return capacity === 0 || zone.startsWith("keeper:");
}

export function price(cents: number): string {
  return EUROS.format(cents / 100);
}

export function timeOfDay(atMs: number): string {
  return CLOCK_TIME.format(atMs);
}

export function count(n: number, one: string, many = `${one}s`): string {
  return `${n} ${n === 1 ? one : many}`;
}

/** "a", "a and b", or "a, b and c". */
export function listed(parts: readonly string[]): string {
  return parts.length < 2 ? (parts[0] ?? "") : `${parts.slice(0, -1).join(", ")} and ${parts.at(-1) ?? ""}`;
}

/** The first digits of a node id, which are enough to tell the nodes of a cluster apart. */
export function shortNode(node: string): string {
  return node.slice(0, 6);
}

/** Names the versions of a conflict: A, B and so on. */
export function versionName(index: number): string {
  return index < 26 ? String.fromCharCode(65 + index) : String(index + 1);
}

/** Names a fault that somebody has set in this tab on purpose. */
export function faultWord(fault: FaultName): string {
  switch (fault) {
    case "cut":
      return "links cut";
    case "server":
      return "away from the server";
    case "muted":
      return "not heard by some";
    case "loss":
      return "loses messages";
    case "latency":
      return "slow messages";
    case "message":
      return "waits for a message to disturb";
    case "frozen":
      return "frozen";
    case "disk-full":
      return "full disk";
    case "clock":
      return "wrong clock";
    default:
      return unreachable(fault);
  }
}

/** The state in a word or two. A disk that refuses data is more important than tabs that are away. */
export function statusWord({ state, diskRefusal }: Pick<StoreStatus, "state" | "diskRefusal">): string {
  return diskRefusal !== undefined && state !== "closed" ? "Disk refuses data" : stateWord(state);
}

export function stateWord(state: StoreStatus["state"]): string {
  switch (state) {
    case "starting":
      return "Starting";
    case "waiting":
      return "Waiting";
    case "joining":
      return "Joining";
    case "leaving":
      return "Leaving";
    case "online":
      return "Online";
    case "degraded":
      return "Some are away";
    case "alone":
      return "Alone";
    case "closed":
      return "Stopped";
    default:
      return unreachable(state);
  }
}

const BY_CODE: Readonly<Record<string, string>> = {
  "wrong-secret":
    "This link does not belong to the cluster: the secret in it is wrong. Nothing was exchanged. Ask for the link again.",
  "not-ready":
    "This node cannot do that now: it is starting, stopped, or handing data over. What was kept before is safe. " +
    "The line at the top of the page says more.",
  overloaded: "There is too much to do right now. What was kept before is safe. Try again in a moment.",
  storage:
    "The browser’s storage did not answer, or has no room. What was kept before is safe. " +
    "Free some space or reload the page, then try again.",
  "value-too-large": "That is too large to keep. Nothing was written.",
  "invalid-key": "That name cannot be used as a key. Nothing was written.",
  "too-many-siblings":
    "This cart has too many versions side by side. Nothing is lost: choose one below, then continue.",
  "newer-format":
    "A newer version of this page has written this data. It is safe and was not touched. Reload to get that version.",
  "protocol-version": "The other tabs run another version of this page. Reload all of them.",
  "cart-too-large":
    "This cart has been changed so often that it is full. What is in it is safe. Continue with a new cart.",
};

/** An error as a sentence: what happened, what is safe, what to do. */
export function errorWords(error: unknown): string {
  if (error instanceof QuorumError) return quorumWords(error);
  if (error instanceof TabringError) return BY_CODE[error.code] ?? error.message;
  if (error instanceof Error) return `Something unexpected happened: ${error.message}`;
  return "Something unexpected happened.";
}

function quorumWords(error: QuorumError): string {
  const { operation, needed, answered, refused, ownersNeeded, ownersAnswered, strictNeeded, strictAnswered } = error;
  const safe = error.mayTakeEffect
    ? "The change may still arrive; what was kept before is safe."
    : "Nothing was changed.";
  if (operation === "put" && refused.length > 0)
    return `The disks of ${count(refused.length, "node")} refused it: full or failing. ${safe} Free some space there.`;
  const few =
    ownersAnswered < ownersNeeded
      ? `${count(ownersAnswered, "owner")} of ${ownersNeeded}`
      : strictAnswered < strictNeeded
        ? `${count(strictAnswered, "disk")} of ${strictNeeded}`
        : answered.length < needed
          ? `${count(answered.length, "node")} of ${needed}`
          : undefined;
  if (few === undefined) return `No node that keeps it answered. ${safe}`;
  return operation === "put" ? `Only ${few} confirmed it. ${safe}` : `Only ${few} answered. ${safe}`;
}

/** Why something cannot be read right now, as the end of a sentence. */
export function unreadWords(error: unknown): string {
  if (error instanceof QuorumError && error.refused.length > 0) return "the disks of the tabs that have this data fail";
  if (error instanceof TabringError && error.code === "storage") return "the disk of this tab does not answer";
  return "no tab that has this data answers";
}

/** Why this tab could not open its node. The storage's own message is more precise than a general text. */
export function openingWords(error: unknown): string {
  return error instanceof TabringError && error.code === "storage" ? error.message : errorWords(error);
}

/** Why another node was turned away. This one continues. */
export function refusalWords(error: unknown): string {
  switch (errorCode(error)) {
    case "wrong-secret":
      return "Somebody tried to link to this tab without knowing the cluster’s secret, and was turned away. No data was exchanged.";
    case "protocol-version":
      return "A tab that runs another version of this page tried to link to this one, and was turned away. Reload both.";
    default:
      return "Another tab sent something that this one could not understand, and was turned away. It changed nothing.";
  }
}

export function errorCode(error: unknown): string {
  return error instanceof TabringError ? error.code : "unexpected";
}

/** Why background work has its current share. */
export const ADMISSION_WORDS: Readonly<Record<AdmissionReason, string>> = {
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

/** One line of the trace. */
export function noteWords(note: Note): string {
  switch (note.what) {
    case "phase":
      return `This node is now: ${note.phase}.`;
    case "view":
      return `The membership changed: ${count(note.members, "member")}.`;
    case "minted":
      return `Wrote a new version of ${note.key} (number ${note.counter}${note.fresh ? ", as a fresh writer" : ""}).`;
    case "merged":
      return note.changed
        ? `Received ${note.key} through a ${note.purpose === "write" ? "put" : note.purpose}${note.siblings > 1 ? `; it has ${note.siblings} versions now` : ""}.`
        : `Received ${note.key} again, with nothing new.`;
    case "read-repair":
      return `Repaired ${note.key} at ${shortNode(note.to)}, whose copy was out of date.`;
    case "membership-changed":
      return note.change === "leave"
        ? "Leaves the cluster, after giving its data to the other nodes."
        : `Removed ${shortNode(note.node)} from the cluster.`;
    case "grace-over":
      return `Removes ${shortNode(note.node)}: neither this node nor most others have reached it for ${Math.round(note.silentMs / 1_000)} s.`;
    case "hint-entrusted":
      return `Is leaving, so it passes the hint of ${note.key} for ${shortNode(note.target)} on to ${shortNode(note.to)}.`;
    case "hint-kept":
      return `Keeps a write of ${note.key} for ${shortNode(note.target)}, which is away (a hint).`;
    case "hint-delivered":
      return `Delivered the hint for ${note.key} to ${shortNode(note.target)}.`;
    case "hint-refused":
      return `Has no room for another hint (${note.key} for ${shortNode(note.target)}).`;
    case "forwarded":
      return `Passed a request for ${note.key} to ${shortNode(note.to)}.`;
    case "coordinator-preferred":
      return `${shortNode(note.node)} answered the read first, so it coordinates the write of ${note.key}.`;
    case "handed-on":
      return `Does not own ${note.key}, so it passes the request of ${shortNode(note.from)} on.`;
    case "hedged":
      return `${note.key} takes longer than usual: asked ${shortNode(note.to)}, too.`;
    case "owners-unreachable":
      return `Too few owners of ${note.key} can be reached for this request.`;
    case "bucket":
      return `Learned the settings of bucket ${note.bucket} (version ${note.version}, set by ${shortNode(note.setBy)}).`;
    case "buffer-full":
      return `Has no room in its buffer: ${note.key} waits for the disk.`;
    case "buffer-lost":
      return note.key === undefined
        ? "Stopped while some writes were only in its memory. They may be missing here."
        : `Could not store ${note.key} on disk, after confirming it from memory.`;
    case "stand-in":
      return `No owner of ${note.key} can be reached: this node stands in.`;
    case "many-siblings":
      return `${note.key} has ${note.siblings} versions side by side.`;
    case "clocks-differ":
      return `Replaced a version of ${note.key} dated ${Math.round(note.byMs / 1_000)} seconds later: a clock is wrong.`;
    case "long-clock":
      return `${note.key} was written by ${note.entries} writers so far; its clock is getting long.`;
    case "peer-up":
      return `Hears ${shortNode(note.peer)}.`;
    case "peer-suspect":
      return `Has not heard ${shortNode(note.peer)} for a while; asks others.`;
    case "load":
      return `Tells the others how busy it is: level ${note.level}${note.slow.length > 0 ? `; sees ${note.slow.map(shortNode).join(", ")} answer late` : ""}.`;
    case "tokens-swapped":
      return `Gave ${count(note.tokens, "token")} to other owners, to even out the load.`;
    case "peer-gray":
      return `Others hear ${shortNode(note.peer)}, this node does not.`;
    case "peer-down":
      return `Thinks that ${shortNode(note.peer)} is down.`;
    case "peer-slow":
      return `${shortNode(note.peer)} answers pings, but not requests. This node still asks it, but does not wait for it.`;
    case "peer-prompt":
      return `${shortNode(note.peer)} answers requests in time again.`;
    case "admission":
      return `Background work has ${Math.max(1, Math.round(note.share * 100))}% of its speed while people use this node: ${ADMISSION_WORDS[note.why]}.`;
    case "late-dropped":
      return `Dropped a late message from ${shortNode(note.from)}.`;
    case "peer-limited":
      return `Refused a request of ${shortNode(note.peer)}, which sends too many at once.`;
    case "clock-jump":
      return `Was asleep for ${Math.round(note.gapMs / 1_000)} s, and connects to the others again.`;
    case "rings-differ":
      return `Sees the ring differently from ${shortNode(note.peer)}; they compare.`;
    case "light-client":
      return `${shortNode(note.peer)} is a light client: it sends requests, but stores no data.`;
    case "view-stale":
      return `${shortNode(note.peer)} knows other members than this light client, which asks for the news.`;
    case "view-refreshed":
      return note.news
        ? `Learned from ${shortNode(note.peer)} what changed among the members.`
        : `Heard from ${shortNode(note.peer)} that its view of the members is right.`;
    case "parameters-differ":
      return `${shortNode(note.peer)} belongs to another cluster: ${note.difference}.`;
    case "partition-held":
      return `Has all data of partition ${note.partition} now.`;
    case "partition-opened":
      return `Answers for partition ${note.partition} now.`;
    case "partition-dropped":
      return `Gave partition ${note.partition} away.`;
    case "tombstone-reaped":
      return `Forgot that ${note.key} was deleted: no old copy is left anywhere that could come back.`;
    case "clock-shortened":
      return `Forgot ${note.spare.length} earlier writers of ${note.key}: all that they wrote was replaced everywhere.`;
    case "epochs-renewed":
      return "Starts a new epoch on all links: messages from before will no longer count.";
    case "reap-blocked":
      return `Keeps its tombstones (notes of deleted keys): ${shortNode(note.by)} ${REAP_WORDS[note.why]}.`;
    case "protocol-shared":
      return `All members can use version ${note.version} of the protocol now, which is the newest that they share.`;
    case "older-peer":
      return `${shortNode(note.peer)} runs an older version of this page: done without ${OLDER_WORDS[note.message] ?? "what it does not know"}.`;
    case "not-read":
      return `${shortNode(note.by)} runs an older version of this page, which cannot read a ${note.message}, so none was sent.`;
    case "damaged":
      return `The copy of ${note.key} on this disk is damaged; the others still have it.`;
    case "gather-began":
      return `Collects the cluster’s data of partition ${note.partition}${note.attempt > 1 ? `, attempt ${note.attempt}` : ""}.`;
    case "exchanged":
      return `Compared trees with ${shortNode(note.peer)}: ${note.records} ${note.records === 1 ? "record" : "records"} differed and were exchanged.`;
    case "caught-up":
      return note.keys === 0
        ? `Asked ${shortNode(note.peer)} what had changed while one of the two was away: nothing.`
        : `Caught up from the recent writes of ${shortNode(note.peer)}: it named ${count(note.keys, "key")}, and ${count(note.records, "record")} had to be fetched.`;
    case "log-gap":
      return `The recent writes of ${shortNode(note.peer)} do not reach back far enough; their trees are compared instead.`;
    case "leaf-corrected":
      return "Checked its own records, found a wrong checksum, and corrected it.";
    case "storage-failed":
      return `The storage refused: ${note.reason}`;
    default:
      return unreachable(note);
  }
}
