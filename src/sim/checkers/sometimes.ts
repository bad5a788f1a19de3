/**
 * Coverage counters: how often a run reaches the situations that it is meant to test. A simulation that never reaches a
 * dangerous situation proves nothing about it. Counts are summed over all seeds of a run, and the command line lists
 * the coverage points that were never reached.
 */

import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { ClientResult } from "../../core/dynamo/protocol/message.ts";
import { noted } from "./noted.ts";

/** The coverage points that correspond directly to a trace event. */
const POINTS = {
  "read-repair": "read repaired",
  "grace-over": "removed after the grace time",
  dormant: "declared dormant",
  returned: "returned from dormancy",
  "hint-kept": "hint kept",
  "hint-entrusted": "hint entrusted",
  "hint-delivered": "hint delivered",
  "hint-refused": "hint refused",
  forwarded: "put forwarded",
  "handed-on": "request handed on",
  "coordinator-preferred": "write coordinator taken from the context",
  "view-stale": "light client told that it is stale",
  hedged: "get hedged",
  "owners-unreachable": "owners out of reach",
  "stand-in": "stand-in coordinated",
  "member-absent": "member absent beyond the link limit",
  unlinked: "spare link closed",
  "peer-slow": "peer slow",
  "peer-prompt": "peer prompt again",
  "peer-suspect": "peer suspected",
  "peer-gray": "gray failure",
  "peer-limited": "peer limited",
  "late-dropped": "late frame dropped",
  "clock-jump": "clock jumped",
  "rings-differ": "ring views differed",
  "log-gap": "log did not cover",
  exchanged: "trees evened out",
  "tombstone-reaped": "tombstone reaped",
  "clock-shortened": "clock shortened",
  "leaf-corrected": "leaf corrected",
  "partition-opened": "partition opened",
  "partition-held": "partition held",
  "partition-dropped": "partition dropped",
  "storage-failed": "storage failed",
  damaged: "damaged record found",
} as const satisfies Partial<Record<Note["what"], string>>;

/**
 * A standard run must reach all of these points. Those without a trace event are counted by the code that detects them.
 */
export const sometimesPoints = [
  ...Object.values(POINTS),
  "actor renewed",
  "answered without the value",
  "archive finished",
  "background work slowed down",
  "background work sped up",
  "background work waited",
  "bucket heard of",
  "buffer lost in a crash",
  "call abandoned",
  "caught up from the log",
  "core served alone",
  "dot minted under a kept actor",
  "early answer",
  "events shared a step",
  "flush shared",
  "followed to the end",
  "follower ended",
  "get failed",
  "gathering begun again",
  "gathering left some unread",
  "departed after a removal",
  "departed by itself",
  "hint re-routed",
  "light client answered",
  "light client learned what changed",
  "load told",
  "log told what was missing",
  "looked back at an acknowledged put",
  "newcomer not known yet",
  "one operation under several dots",
  "page refused",
  "partition dropped in placement 1",
  "partition dropped in placement 2",
  "past not covered",
  "put failed",
  "put acknowledged from memory",
  "put with strict commits",
  "quorum grown",
  "read mended",
  "read of one who does not count",
  "release refused",
  "retry after a failure",
  "returned after being forgotten",
  "siblings read",
  "sloppy quorum",
  "stale read",
  "three siblings merged",
  "reaping blocked",
  "tokens moved off a hot node",
  "tombstone read",
  "tree exchange failed",
  "visitor left",
  "went on without the absent",
  "write kept by one who does not count",
] as const;
/** Replaces `sometimesPoints` in a run with `--tables`, whose clusters are too small to reach some of those points. */
export const tablePoints = [
  "answer changes-gone",
  "answer forgotten",
  "answer no-majority",
  "answer refused",
  "answer written",
  "batch partly refused",
  "began from a snapshot",
  "call abandoned",
  "changes followed",
  "diverged",
  "doubtful",
  "drop checked",
  "entries replaced",
  "typed index added",
  "index dropped",
  "index page checked",
  "index page continued",
  "index page in reverse",
  "index page of a copy",
  "item expired",
  "joined after the tables",
  "leader changed during a drop",
  "left-behind",
  "light client answered",
  "listing checked",
  "log replica at its bound",
  "log replica began",
  "log replica got its copy",
  "log replica handed over",
  "log replica voted for good",
  "log replica voted while copying",
  "operation reused",
  "query paged",
  "read by copy",
  "read by lease",
  "read by round",
  "read rejected for its index",
  "recovered",
  "scan page checked",
  "scan page continued",
  "seats",
  "served after the leader's end",
  "served at rest",
  "served in the healthy core",
  "stepped-down",
  "stream record of another term",
  "transaction",
  "typed drop checked",
  "typed index page checked",
  "typed index page continued",
  "typed index page of a copy",
  "typed item expired",
  "typed reply repeated",
  "typed scan page checked",
  "typed transaction refused",
  "write in doubt",
  "write repeated",
  "write surely not made",
].map((point) => `table ${point}`);
export type SometimesPoint = (typeof sometimesPoints)[number];

/** Counts gets by the number of versions returned, which shows how far the replicas diverged (paper, section 6.3). */
export const versionsReadPoints = [
  "get saw 0 versions",
  "get saw 1 version",
  "get saw 2 versions",
  "get saw 3 versions",
  "get saw 4 or more versions",
] as const;

export class Sometimes {
  readonly #counts = new Map<string, number>();

  /** How often each point, fault and outcome occurred. */
  get counts(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  reached(point: SometimesPoint): void {
    this.count(point);
  }

  /** Counts a fault or any other event that should appear in the report. */
  count(what: string, times = 1): void {
    if (times > 0) this.#counts.set(what, (this.#counts.get(what) ?? 0) + times);
  }

  onStep(event: NodeEvent, effects: readonly Effect[]): void {
    if (event.kind === "message-received") {
      const { message } = event;
      if (message.kind === "transfer-page" && message.outcome === "refused") this.reached("page refused");
      if (message.kind === "release-reply" && message.partitions.length === 0) this.reached("release refused");
      if (message.kind === "gossip-news" && noted(effects, "bucket")) this.reached("bucket heard of");
      if (message.kind === "replica-put-reply" && message.outcome === "early") this.reached("early answer");
      if (message.kind === "replica-put-reply" && message.outcome === "hinted")
        this.reached("write kept by one who does not count");
      if (message.kind === "replica-get-reply" && message.outcome === "moved")
        this.reached("read of one who does not count");
      if (message.kind === "replica-get-reply" && message.outcome === "same")
        this.reached("answered without the value");
      if (message.kind === "known-reply" && !message.known) this.reached("newcomer not known yet");
      if (
        (message.kind === "leaf-reply" && message.outcome === "refused") ||
        (message.kind === "tree-reply" && message.refused.length > 0)
      )
        this.reached("tree exchange failed");
    }
    for (const effect of effects) {
      if (effect.kind === "departed")
        this.reached(effect.standing === "left" ? "departed by itself" : "departed after a removal");
      else if (effect.kind === "store" && effect.writes.length === 0) this.reached("flush shared");
      else if (effect.kind === "note") {
        const point = pointOf(effect.note);
        if (point !== undefined) this.reached(point);
      } else if (effect.kind === "send" && effect.message.kind === "replica-put") {
        if (effect.message.set.siblings.some(({ dots }) => dots.length > 1))
          this.reached("one operation under several dots");
      } else if (effect.kind === "answer" && effect.what.kind === "reply") this.#onReply(effect.what.result);
    }
  }

  #onReply(result: ClientResult): void {
    if (result.outcome === "put" && result.report.hintedFor.length > 0) this.reached("sloppy quorum");
    if (result.outcome === "put" && result.report.counted > 3 && result.report.needed > 3) this.reached("quorum grown");
    if (result.outcome === "put" && result.report.inMemory > 0) this.reached("put acknowledged from memory");
    if (result.outcome === "put" && result.report.strictNeeded > 0) this.reached("put with strict commits");
    if (result.outcome !== "got") return;
    this.count(versionsReadPoints[Math.min(result.set.siblings.length, versionsReadPoints.length - 1)]!);
    if (result.set.siblings.length > 1) this.reached("siblings read");
    if (result.set.siblings.some((sibling) => sibling.value === null)) this.reached("tombstone read");
  }
}

function pointOf(note: Note): SometimesPoint | undefined {
  switch (note.what) {
    case "minted":
      return note.fresh ? undefined : "dot minted under a kept actor";
    case "merged":
      return note.siblings >= 3 && note.changed ? "three siblings merged" : undefined;
    case "tokens-swapped":
      return note.tokens > 0 ? "tokens moved off a hot node" : undefined;
    case "load":
      return note.level > 0 ? "load told" : undefined;
    case "view-refreshed":
      return note.news ? "light client learned what changed" : undefined;
    case "admission":
      return note.why === "steady" ? "background work sped up" : "background work slowed down";
    case "caught-up":
      return note.records > 0 ? "log told what was missing" : "caught up from the log";
    case "reap-blocked":
      return "reaping blocked";
    default:
      return (POINTS as Partial<Record<Note["what"], SometimesPoint>>)[note.what];
  }
}
