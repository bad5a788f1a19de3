/**
 * Nodes of the demo tell each other over a channel which hints they keep for a key, so that any page can show them.
 * A message is a question, `{ key }`, or news, `{ key, targets }`. News may be lost, so a page that shows hints asks
 * again from time to time.
 */

import type { Store } from "../api.ts";

const CHANNEL = "hint-news";
/** Notes of a busy moment are told together, and after the disk has them. */
const GATHER_MS = 300;
const ASK_AGAIN_MS = 15_000;

type Message = { readonly key?: unknown; readonly targets?: unknown } | null;

/** `holder` keeps a copy for `target`. */
export interface KeptHint {
  readonly holder: string;
  readonly target: string;
}

async function targetsOf(store: Store, key: string): Promise<string[]> {
  if (store.status.hintsOwed === 0) return [];
  return (await store.inspector.recordsOf(key)).hints.map(({ target }) => target);
}

/** A closed store or a channel at its limit only delays the news. */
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

/** Tells of this node's hints for keys with the prefix, until the store closes. */
export function emitHintUpdates(store: Store, prefix: string): void {
  const channel = store.channel<Message>(CHANNEL);
  const tell = (key: string, to?: readonly string[]): void =>
    attempt(async () => channel.send({ key, targets: await targetsOf(store, key) }, to));
  onHints(store, prefix, tell);
  channel.on((message, from) => {
    if (typeof message?.key === "string" && message.key.startsWith(prefix) && message.targets === undefined)
      tell(message.key, [from]);
  });
}

/** Shows the hints that reachable nodes keep for the key, until the returned function is called. */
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
  const ask = (nodes: readonly string[]): void =>
    attempt(async () => {
      const self = store.status.node;
      if (nodes.includes(self)) take(self, await targetsOf(store, key));
      const others = nodes.filter((node) => node !== self);
      if (others.length > 0) channel.send({ key }, others);
    });
  const meet = (): void => {
    const now: string[] = store.nodes().flatMap(({ node, reachability }) => (reachability === "down" ? [] : [node]));
    for (const node of reachable) if (!now.includes(node)) take(node, []);
    ask(now.filter((node) => !reachable.includes(node)));
    reachable = now;
  };
  channel.on((message, from) => {
    if (message?.key === key && Array.isArray(message.targets)) take(from, message.targets.map(String));
  });
  const stops = [
    store.on("membership", meet),
    store.on("status", meet),
    onHints(store, key, () => ask([store.status.node])),
  ];
  const timer = setInterval(() => {
    if (hints.length > 0 || store.preferenceList(key).some((entry) => !entry.reachable)) ask(reachable);
  }, ASK_AGAIN_MS);
  meet();
  return () => {
    isStopped = true;
    clearInterval(timer);
    for (const stop of stops) stop();
    channel.close();
  };
}
