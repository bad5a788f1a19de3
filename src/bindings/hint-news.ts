/**
 * The demo's nodes use a channel to report which hints they store for a key, so that any page can display them. A
 * message is either a request, `{ key }`, or an update, `{ key, targets }`. Updates may be lost, so a page that
 * displays hints repeats its request periodically.
 */

import type { Store } from "../api.ts";

const CHANNEL = "hint-news";
/** Trace events within this interval are reported together, which also gives the disk time to store the hints. */
const GATHER_MS = 300;
const REFRESH_MS = 15_000;

type Message = { readonly key?: unknown; readonly targets?: unknown } | null;

/** `holder` stores a hint for `target`. */
export interface KeptHint {
  readonly holder: string;
  readonly target: string;
}

async function targetsOf(store: Store, key: string): Promise<string[]> {
  if (store.status.hintsOwed === 0) return [];
  return (await store.inspector.recordsOf(key)).hints.map(({ target }) => target);
}

/** Ignores failures, because a closed store or a rate-limited channel only delays the update. */
function attempt(work: () => Promise<void>): void {
  work().catch(() => undefined);
}

function onHints(store: Store, prefix: string, changed: (key: string) => void): () => void {
  const due = new Set<string>();
  return store.on("trace", ({ note }) => {
    if (note.what !== "hint-kept" && note.what !== "hint-delivered") return;
    if (!note.key.startsWith(prefix) || due.has(note.key)) return;
    due.add(note.key);
    setTimeout(() => due.delete(note.key) && changed(note.key), GATHER_MS);
  });
}

/** Sends updates about this node's hints for keys with the prefix, until the store closes. */
export function emitHintUpdates(store: Store, prefix: string): void {
  const channel = store.channel<Message>(CHANNEL);
  const sendUpdate = (key: string, to?: readonly string[]): void =>
    attempt(async () => channel.send({ key, targets: await targetsOf(store, key) }, to));
  onHints(store, prefix, sendUpdate);
  channel.on((message, from) => {
    if (typeof message?.key === "string" && message.key.startsWith(prefix) && message.targets === undefined)
      sendUpdate(message.key, [from]);
  });
}

/** Calls `show` with the hints that reachable nodes store for the key, until the returned function is called. */
export function followHints(store: Store, key: string, show: (hints: readonly KeptHint[]) => void): () => void {
  const channel = store.channel<Message>(CHANNEL);
  let hints: readonly KeptHint[] = [];
  let reachable: readonly string[] = [];
  let isStopped = false;
  const take = (holder: string, targets: readonly string[]): void => {
    const others = hints.filter((hint) => hint.holder !== holder);
    if (isStopped || (targets.length === 0 && others.length === hints.length)) return;
    hints = [...others, ...targets.map((target) => ({ holder, target }))];
    show([...hints].sort((a, b) => (a.holder + a.target).localeCompare(b.holder + b.target)));
  };
  const request = (nodes: readonly string[]): void =>
    attempt(async () => {
      const self = store.status.node;
      if (nodes.includes(self)) take(self, await targetsOf(store, key));
      const others = nodes.filter((node) => node !== self);
      if (others.length > 0) channel.send({ key }, others);
    });
  const meet = (): void => {
    const now: string[] = store.nodes().flatMap(({ node, reachability }) => (reachability === "down" ? [] : [node]));
    for (const node of reachable) if (!now.includes(node)) take(node, []);
    request(now.filter((node) => !reachable.includes(node)));
    reachable = now;
  };
  channel.on(
    (message, from, guest) => {
      // Guests store no hints, so an update from one is forged.
      if (guest === undefined && message?.key === key && Array.isArray(message.targets))
        take(from, message.targets.map(String));
    },
    { onError: () => undefined },
  );
  const stops = [
    store.on("membership", meet),
    store.on("status", meet),
    onHints(store, key, () => request([store.status.node])),
  ];
  const timer = setInterval(() => {
    if (hints.length > 0 || store.preferenceList(key).some((entry) => !entry.reachable)) request(reachable);
  }, REFRESH_MS);
  meet();
  return () => {
    isStopped = true;
    clearInterval(timer);
    for (const stop of stops) stop();
    channel.close();
  };
}
