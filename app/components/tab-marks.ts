/**
 * The letter and colour of a real tab, used by the shop, its log and the lab. They do not change when other tabs join.
 *
 * The letter is derived from the node id, so every device shows the same one. A second tab with that letter gets a
 * number ("k2"), and a tab whose colour is taken gets the next free colour. Numbers and colours depend on the order in
 * which this browser first saw the tabs, which its pages share through IndexedDB. Tabs after the first TABS_MAX are
 * named by their id.
 */

import { openDB } from "idb";
import { createSubscriber } from "svelte/reactivity";
import { NODE_MARKS } from "./node-marks.ts";

export interface TabMark {
  readonly name: string;
  /** For `NodeMark`. */
  readonly mark: number;
}

/** Without i, l and o, which look like digits. */
const LETTERS = "abcdefghjkmnpqrstuvwxyz";
const TABS_MAX = 1_000;
const ID_DIGITS = 12;

let cluster: string | undefined;
/** In the order in which the tabs were first seen. */
let marks = new Map<string, TabMark>();
let redraw: (() => void) | undefined;
const subscribe = createSubscriber((update) => void (redraw = update));

/** Call this before a page shows the tabs of a cluster. Marks shown before it resolves are corrected then. */
export function markTabsOf(name: string): Promise<void> {
  cluster = name;
  adopt([]);
  return share();
}

/** `node` is a node id, or an actor id, which starts with its node's id. */
export function tabMark(node: string): TabMark {
  const id = node.slice(0, ID_DIGITS);
  if (!/^[0-9a-f]+$/.test(id)) return { name: "", mark: 0 };
  subscribe();
  if (!marks.has(id) && marks.size < TABS_MAX) {
    adopt([...marks.keys(), id]);
    void share();
  }
  const { name, mark } = preferred(id);
  return marks.get(id) ?? { name: name + id.slice(0, 6), mark };
}

export function tabName(node: string): string {
  return tabMark(node).name;
}

function preferred(id: string): TabMark {
  const number = Number.parseInt(id, 16);
  return { name: LETTERS.charAt(number % LETTERS.length), mark: number % NODE_MARKS };
}

function adopt(order: readonly string[]): void {
  marks = new Map();
  const uses = new Map<string, number>();
  const taken = new Set<number>();
  for (const id of new Set(order)) {
    const wish = preferred(id);
    const use = (uses.get(wish.name) ?? 0) + 1;
    uses.set(wish.name, use);
    if (taken.size === NODE_MARKS) taken.clear();
    let { mark } = wish;
    while (taken.has(mark)) mark = (mark + 1) % NODE_MARKS;
    taken.add(mark);
    marks.set(id, { name: use === 1 ? wish.name : `${wish.name}${use}`, mark });
  }
}

/** Appends the tabs that this page has seen to the browser's shared order, then adopts that order. */
async function share(): Promise<void> {
  const [of, met] = [cluster, [...marks.keys()]];
  if (of === undefined) return;
  const order = await append(of, met).catch(() => undefined);
  // If storage is blocked or full, this page keeps its own order.
  if (order === undefined || of !== cluster) return;
  adopt([...order, ...marks.keys()]);
  redraw?.();
}

/** Uses one transaction, so that pages that discover tabs concurrently agree on the order. */
async function append(of: string, met: readonly string[]): Promise<readonly string[]> {
  const database = await openDB("tabring-marks", 1, { upgrade: (fresh) => fresh.createObjectStore("met") });
  const { store, done } = database.transaction("met", "readwrite");
  database.close();
  const extended = store.get(of).then(async (before: readonly string[] = []) => {
    const order = [...new Set([...before, ...met])].slice(0, TABS_MAX);
    if (order.length > before.length) await store.put(order, of);
    return order;
  });
  return (await Promise.all([extended, done]))[0];
}
