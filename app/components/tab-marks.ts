/**
 * The name and colour of a real tab, used by the shop, its log and the lab.
 *
 * Tabs are "a", "b", "c" in order of arrival, and "a2" follows "z". Servers are "s", "s2". A node with no recorded
 * arrival, such as a light client, gets a name like "k7m" from its id. The browser keeps a copy of the order in
 * IndexedDB, for the lab, which has no store, and for a tab that reloads while it cannot read the record.
 */

import { openDB } from "idb";
import { createSubscriber } from "svelte/reactivity";
import * as v from "valibot";
import type { Store } from "../../src/client/api.ts";
import {
  ARRIVALS_MAX,
  type Arrivals,
  arrivalId,
  arrivalsSchema,
  followArrivals,
  mergeArrivals,
} from "../state/arrivals.ts";
import { NODE_MARKS } from "./node-marks.ts";

export interface TabMark {
  readonly name: string;
  /** An index into `NODE_COLOURS`. */
  readonly mark: number;
}

/** Without s, which is for servers. */
const LETTERS = "abcdefghijklmnopqrtuvwxyz";
const SERVERS_MAX = 99;
/** Grey, which is the last colour that a tab gets. */
const SERVER_MARK = NODE_MARKS - 1;

let storageKey = "";
let arrivals: Arrivals = [];
const marks = new Map<string, TabMark>();
/** The ids of up to ARRIVALS_MAX nodes with no recorded arrival, by name. */
const unrecorded = new Map<string, string>();
let redraw: (() => void) | undefined;
const subscribe = createSubscriber((update) => void (redraw = update));

/** Call this before a page shows the tabs of a cluster. */
export function markTabsOf(cluster: string): void {
  // The prefix is part of the stored format: the cluster's name alone may hold a record of another shape.
  storageKey = `arrivals/${cluster}`;
  arrivals = [];
  marks.clear();
  unrecorded.clear();
  void syncTabMarks();
}

/** Merges this page's order with the browser's copy. If storage is blocked or full, the page keeps its own order. */
export async function syncTabMarks(): Promise<void> {
  const key = storageKey;
  const copy = await mergeIntoCopy(key, arrivals).catch(() => []);
  if (key === storageKey) learn(copy);
}

/** Records this tab's arrival in the cluster, and keeps the names current until the signal is aborted. */
export function followTabMarks(store: Store, signal: AbortSignal): void {
  // A late reply must not reach the names of the next cluster that this page opens.
  void followArrivals(store, signal, (more) => (signal.aborted ? more : learn(more)));
}

/** `node` is a node id, or an actor id, which starts with its node's id. */
export function tabMark(node: string): TabMark {
  const id = arrivalId(node);
  if (!/^[0-9a-f]+$/.test(id)) return { name: "", mark: 0 };
  subscribe();
  return marks.get(id) ?? markFromId(id);
}

export function tabName(node: string): string {
  return tabMark(node).name;
}

const letterAt = (index: number): string => LETTERS.charAt(Math.floor(index) % LETTERS.length);
const numbered = (letter: string, round: number): string => (round === 0 ? letter : `${letter}${round + 1}`);

/** There are 5,000 such names. If two ids map to the same one, the id that this page sees second takes the next. */
function markFromId(id: string): TabMark {
  for (let number = Number.parseInt(id, 16); ; number++) {
    const name = `${letterAt(number / 8 / LETTERS.length)}${2 + (number % 8)}${letterAt(number / 8)}`;
    if ((unrecorded.get(name) ?? id) !== id) continue;
    if (unrecorded.size < ARRIVALS_MAX) unrecorded.set(name, id);
    return { name, mark: number % NODE_MARKS };
  }
}

function learn(more: Arrivals): Arrivals {
  const merged = mergeArrivals(arrivals, more);
  if (JSON.stringify(merged) === JSON.stringify(arrivals)) return arrivals;
  arrivals = merged;
  assignMarks();
  redraw?.();
  void syncTabMarks();
  return arrivals;
}

/** Uses one transaction, so that concurrent pages do not overwrite each other's entries. */
async function mergeIntoCopy(key: string, known: Arrivals): Promise<Arrivals> {
  const database = await openDB("tabring-marks", 1, { upgrade: (fresh) => fresh.createObjectStore("met") });
  const { store, done } = database.transaction("met", "readwrite");
  database.close();
  const extended = store.get(key).then(async (before: unknown) => {
    const merged = mergeArrivals(known, v.is(arrivalsSchema, before) ? before : []);
    if (JSON.stringify(merged) !== JSON.stringify(before ?? [])) await store.put(merged, key);
    return merged;
  });
  return (await Promise.all([extended, done]))[0];
}

function assignMarks(): void {
  marks.clear();
  const tabs = arrivals.filter(({ isServer }) => !isServer);
  const servers = arrivals.filter(({ isServer }) => isServer).slice(0, SERVERS_MAX);
  for (const [i, { id }] of tabs.entries())
    marks.set(id, { name: numbered(letterAt(i), Math.floor(i / LETTERS.length)), mark: i % NODE_MARKS });
  for (const [i, { id }] of servers.entries()) marks.set(id, { name: numbered("s", i), mark: SERVER_MARK });
}
