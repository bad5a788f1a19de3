/**
 * The demo's nodes use a channel to report what they store for a key, and what has happened to it, so that any page can
 * draw that. Reports travel over the cluster's own links, so a partition stops them. They contain no values.
 *
 * A request, `{ key }`, gets a report at once, and further ones when the key changes. Reports may be lost, so a page
 * repeats its request.
 *
 * Limits: a node reports to the last WATCHERS_MAX pages that asked, and a page asks the first ASKED_MAX nodes that it
 * reaches in the key's preference list.
 */

import type { Store } from "../api.ts";
import { LatestMap } from "../../base/bounded-map.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import { type Clock, type Dot, type DvvSet, EMPTY } from "../../core/dynamo/replica/dvvset.ts";

/** Released pages and the students' role use this name. */
const CHANNEL = "hint-news";
/** Trace events within this interval are reported together, which also gives the disk time to store them. */
const GATHER_MS = 200;
const WATCHERS_MAX = 256;
const ASKED_MAX = 8;
const EVENTS_MAX = 16;

export type KeyEvent = Extract<Note, { what: "minted" | "merged" | "read-repair" | "hint-kept" | "hint-delivered" }>;

/** A record without its values. */
export interface Outline {
  readonly clock: Clock;
  readonly versions: readonly {
    readonly operation: string;
    readonly dots: readonly Dot[];
    readonly at: number;
    /** The version's own clock, if the sender has held it without siblings. A record keeps only their join. */
    readonly clock?: Clock;
  }[];
}

export interface VersionClock {
  readonly operation: string;
  readonly clock: Clock;
}

export interface KeyReport {
  readonly key: string;
  /** The nodes for which the sender keeps a hint, and those hints in the same order. */
  readonly targets: readonly string[];
  readonly hints?: readonly Outline[];
  /** The sender's own record. Absent if the sender does not say. */
  readonly copy?: Outline;
  /**
   * The last version that the sender has held without siblings. A fallback deletes its hint after the handoff, and may
   * be the only node that knows this clock.
   */
  readonly lastAlone?: VersionClock | undefined;
  /** What has happened at the sender since its last report. */
  readonly events?: readonly KeyEvent[];
}

type Message = Partial<KeyReport> | null;

/** By node id and operation id. */
const ownClocks = new LatestMap<string, Clock>(WATCHERS_MAX);
/** By node id and key. */
const lastAlone = new LatestMap<string, VersionClock>(WATCHERS_MAX);

function outlineOf(node: string, key: string, { clock, siblings }: DvvSet): Outline {
  if (siblings.length === 1) {
    const { operation } = siblings[0]!;
    ownClocks.set(node + operation, clock);
    lastAlone.set(node + key, { operation, clock });
  }
  const versions = siblings.map(({ operation, dots, at }) => {
    const own = ownClocks.get(node + operation);
    return { operation, dots, at, ...(own && { clock: own }) };
  });
  return { clock, versions };
}

async function reportOf(store: Store, key: string, events: readonly KeyEvent[] = []): Promise<KeyReport> {
  const { record, hints } = await store.inspector.recordsOf(key);
  const { node } = store.status;
  return {
    key,
    targets: hints.map(({ target }) => target),
    copy: outlineOf(node, key, record?.set ?? EMPTY),
    hints: hints.map((hint) => outlineOf(node, key, hint.record.set)),
    lastAlone: lastAlone.get(node + key),
    events,
  };
}

/** Ignores failures, because a closed store or a rate-limited channel only delays the report. */
function attempt(work: () => Promise<void>): void {
  work().catch(() => undefined);
}

function isKeyEvent(note: Note): note is KeyEvent {
  if (note.what === "merged") return note.changed || note.purpose === "write";
  return ["minted", "read-repair", "hint-kept", "hint-delivered"].includes(note.what);
}

function onEvents(store: Store, isWanted: (key: string) => boolean, take: (report: KeyReport) => void): () => void {
  const due = new Map<string, KeyEvent[]>();
  const flush = (key: string, events = due.get(key)): void => {
    due.delete(key);
    attempt(async () => take(await reportOf(store, key, events)));
  };
  return store.on("trace", ({ note }) => {
    if (!isKeyEvent(note) || !isWanted(note.key)) return;
    if (!due.has(note.key)) setTimeout(() => flush(note.key), GATHER_MS);
    due.set(note.key, [...(due.get(note.key) ?? []), note].slice(-EVENTS_MAX));
  });
}

/** Reports on the keys with the prefix, until the store closes. */
export function serveKeyReports(store: Store, prefix: string): void {
  const channel = store.channel<Message>(CHANNEL);
  const watched = new LatestMap<string, string>(WATCHERS_MAX);
  const watchersOf = (key: string) => [...watched].flatMap(([node, each]) => (each === key ? node : []));
  const send = (report: KeyReport, to = watchersOf(report.key)): void => {
    try {
      channel.send(report, to);
    } catch {
      // The clock of a cart with very many writers does not fit into a message.
      channel.send({ key: report.key, targets: report.targets }, to);
    }
  };
  onEvents(store, (key) => key.startsWith(prefix) && watchersOf(key).length > 0, send);
  channel.on((message, from, guest) => {
    const key = message?.key;
    if (typeof key !== "string" || !key.startsWith(prefix) || message!.targets !== undefined) return;
    // A clock shows who has written the key and when, so a student gets only those of the carts that it may read.
    if (guest !== undefined && key !== prefix + guest && !key.startsWith(`${prefix}class/`)) return;
    watched.set(from, key);
    attempt(async () => send(await reportOf(store, key), [from]));
  });
}

export interface KeyFollower {
  /** Asks all nodes again. */
  refresh(): void;
  stop(): void;
}

/** Calls `take` with each report on the key, including those of this store's own node. */
export function followKey(store: Store, key: string, take: (node: string, report: KeyReport) => void): KeyFollower {
  const channel = store.channel<Message>(CHANNEL);
  const self = store.status.node;
  let asked = "";
  let isStopped = false;
  const takeOwn = (report: KeyReport): void => void (isStopped || take(self, report));
  const ask = (isForced: boolean): void => {
    const list = store.preferenceList(key).filter(({ reachable }) => reachable);
    if (!isForced && asked === JSON.stringify(list)) return;
    asked = JSON.stringify(list);
    const others = list.flatMap(({ node }) => (node === self ? [] : node)).slice(0, ASKED_MAX);
    attempt(async () => {
      if (store.status.role === "member") takeOwn(await reportOf(store, key));
      if (others.length > 0) channel.send({ key }, others);
    });
  };
  channel.on(
    (message, from, guest) => {
      // Guests store nothing, so a report from one is forged.
      if (guest === undefined && message?.key === key && Array.isArray(message.targets))
        take(from, message as KeyReport);
    },
    { onError: () => undefined },
  );
  const stops = [
    store.on("membership", () => ask(false)),
    store.on("status", () => ask(false)),
    onEvents(store, (each) => each === key, takeOwn),
  ];
  ask(true);
  return {
    refresh: () => ask(true),
    stop() {
      isStopped = true;
      for (const stop of stops) stop();
      channel.close();
    },
  };
}
