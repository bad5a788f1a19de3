/**
 * Reads pages of keys with all their siblings. It bypasses the application's buckets, because a read through them marks
 * siblings as seen, and the application's next write would then replace them.
 */

import type { ReadSibling, Store } from "../api.ts";
import type { Rights } from "../../core/extensions/access/rights.ts";
import { type WantedKeys, contains } from "../../core/extensions/follow/followed.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, sync } from "../../core/dynamo/replica/dvvset.ts";
import { parseKey } from "../../host/driver/request.ts";
import { assertAdmitted } from "../store/access/store-access.ts";
import { readWindow } from "../store/buckets/key-window.ts";
import { readableAt } from "../values/expiry.ts";
import { type ListPage, PAGE_ENTRIES, internalsOf, unreachedGap } from "./inspected-store.ts";

export interface KeyEntry {
  readonly key: Key;
  /** Newest first. `isPending` marks a write that is still in this browser's outbox. */
  readonly siblings: readonly (ReadSibling & { readonly isPending: boolean })[];
}

export interface KeyQuery {
  readonly prefix: string;
  readonly after?: Key | undefined;
  /** Includes keys that have only tombstones. */
  readonly deleted?: boolean;
}

export async function readKeys(
  store: Store,
  { prefix, after, deleted = false }: KeyQuery,
  signal: AbortSignal,
): Promise<ListPage<KeyEntry, Key>> {
  const internals = internalsOf(store);
  const [host, { cache, outbox }] = internals;
  if (prefix !== "") parseKey(prefix);
  host.assertOpen();
  assertAdmitted(host);
  const guest = host.guest();
  if (guest?.ended !== undefined) throw guest.ended;
  const { windows, gaps } =
    guest === undefined ? { windows: [{ prefix, isOneKey: false }], gaps: [] } : guestWindows(guest.rights, prefix);
  const records = new Map<Key, DvvSet>();
  const confirmed: WantedKeys[] = [];
  const unreached = new Set<string>();
  let isUnreached = false;
  let until: Key | undefined;
  for (const window of windows) {
    const isContinued = after !== undefined && contains(window, after);
    // Skip the windows that lie on earlier or later pages.
    if (after !== undefined && window.prefix <= after && (window.isOneKey || !isContinued)) continue;
    if (until !== undefined && window.prefix > until) continue;
    const wanted = window.isOneKey
      ? window
      : { ...window, after: isContinued ? after : undefined, limit: PAGE_ENTRIES };
    const read = await readWindow(internals, wanted, signal);
    for (const [key, set] of read.records) records.set(key, sync(records.get(key) ?? EMPTY, set));
    if (read.until !== undefined && (until === undefined || read.until < until)) until = read.until;
    if (read.complete === true) confirmed.push(window);
    else isUnreached = true;
    for (const node of read.unreached ?? []) unreached.add(node);
    // If nobody replies, further windows would only repeat the wait.
    if (read.complete !== true && read.answered !== true) break;
  }
  if (isUnreached) gaps.push(unreachedGap([...unreached]));

  const page = { prefix, isOneKey: false, after, until };
  const keys = [...new Set([...records.keys(), ...cache.keys(prefix), ...outbox.keys()])]
    .filter((key) => contains(page, key) && guest?.refusal("read", key) === undefined)
    .sort();
  const entries: KeyEntry[] = [];
  for (const key of keys) {
    // The cache only fills in for members that did not reply. It may have a value whose tombstone was reaped.
    const cached = confirmed.some((window) => contains(window, key)) ? EMPTY : cache.get(key);
    const { siblings } = outbox.over(key, sync(records.get(key) ?? EMPTY, cached));
    if (!siblings.some(({ value }) => deleted || value !== null)) continue;
    if (entries.length === PAGE_ENTRIES) return { entries, next: entries.at(-1)!.key, gaps };
    const shown = siblings.map((sibling) => ({
      ...readableAt(host.expiry().reading(), sibling),
      isPending: outbox.find(key, sibling.operation) !== undefined,
    }));
    entries.push({ key, siblings: shown.sort((a, b) => b.at - a.at) });
  }
  return { entries, next: until, gaps };
}

/** Members refuse a list that exceeds a guest's rights, so this splits it into the parts that the role allows. */
function guestWindows(rights: Rights | undefined, prefix: string): { windows: WantedKeys[]; gaps: string[] } {
  if (rights === undefined) return { windows: [], gaps: ["No member has told this guest its rights yet."] };
  if (rights.can("list", prefix)) return { windows: [{ prefix, isOneKey: false }], gaps: [] };
  const patterns = rights.allowed("read");
  const typed = prefix.split("/");
  const named = new Set(rights.can("read", prefix) ? [prefix] : []);
  const open: string[] = [];
  for (const pattern of patterns) {
    // The complete segments of the prefix fill in the pattern's wildcards.
    const segments = (pattern === "/" ? "*/" : pattern).split("/");
    const filled = segments.map((segment, i) => (segment === "*" && i < typed.length - 1 ? typed[i]! : segment));
    const wildcard = filled.indexOf("*");
    const start = wildcard < 0 ? filled.join("/") : [...filled.slice(0, wildcard), ""].join("/");
    if (wildcard < 0 && start.startsWith(prefix) && rights.can("read", start)) named.add(start);
    else if (wildcard >= 0 && isAlong(start, prefix)) open.push(pattern);
  }
  const windows = [...named].sort().map((each) => ({ prefix: each, isOneKey: !rights.can("list", each) }));
  const gaps = open.map(
    (pattern) =>
      `A guest cannot list what the wildcard in ${JSON.stringify(pattern)} matches, so only such keys in this ` +
      "device's cache are shown. Type a longer prefix, or a whole key.",
  );
  if (windows.length + open.length === 0)
    gaps.push(`The role "${rights.terms.role}" may read no key with this prefix. It may read ${listed(patterns)}.`);
  return { windows, gaps };
}

const isAlong = (a: string, b: string): boolean => a.startsWith(b) || b.startsWith(a);
const listed = (patterns: readonly string[]): string =>
  patterns.map((pattern) => JSON.stringify(pattern)).join(", ") || "no keys at all";
