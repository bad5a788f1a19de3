/**
 * Lets a tab take over the slot of a frozen one. Phones freeze background tabs, which keep their Web Locks, so a new
 * tab would otherwise start empty beside the browser's only replica. Releasing the lock on `freeze` is not enough,
 * because Safari has no such event, and it would restart the node each time that a user switches apps.
 *
 * A slot's holder answers roll calls, and holds a second lock whose name has its fence. Another tab may steal the slot
 * of a holder that does not answer. That holder can run again before it hears of the theft, so the new one first
 * stores the fence in the database, which makes all of the old one's writes fail. For the node, this equals a crash.
 */

import { newFence, raiseFences } from "./indexeddb-storage.ts";
import type { Host } from "./page-checks.ts";
import { deadline, pageClock } from "./page-clock.ts";
import { takeLock } from "./slots.ts";
import { inTurnOfTabs } from "./turn-of-tabs.ts";

/** A hidden tab answers at once, because browsers throttle timers but not messages. A busy one needs this time. */
const ROLL_CALL_MS = 2_500;

export interface SlotClaim {
  readonly fence: number;
  /** Resolves if another tab takes the slot over. */
  readonly stolen: Promise<void>;
  /** Whether a tab that has lost this slot is still open. */
  readonly hasFormerHolder: boolean;
  /** Frees the slot for the next tab, and resolves once the lock is released. Close the storage first. Idempotent. */
  readonly release: () => Promise<void>;
}

const fencePrefix = (databaseName: string): string => `${databaseName}/fence/`;
const frozenName = (fenceLock: string): string => `frozen/${fenceLock}`;

/** Resolves with undefined if another tab holds the slot. Rejects with a `StorageError`. */
export async function claimSlot(host: Host, name: string, waitMs: number | "steal"): Promise<SlotClaim | undefined> {
  let onStolen = (): void => {};
  const stolen = new Promise<void>((resolve) => (onStolen = resolve));
  const releaseSlot = await takeLock(host, name, waitMs, onStolen);
  if (releaseSlot === undefined) return undefined;
  const [fence, prefix, ended] = [newFence(), fencePrefix(name), new AbortController()];
  const releases = [releaseSlot];
  const release = async (): Promise<void> => {
    ended.abort();
    await Promise.all(releases.map((each) => each()));
  };
  try {
    answerRollCalls(host, prefix + fence, ended.signal);
    releases.unshift((await takeLock(host, prefix + fence, 0))!);
    // This follows every claim, because the tab that stole the slot may have closed before it could raise the fence.
    const former = (await heldLocks(host))
      .flatMap((lock) => (lock.name?.startsWith(prefix) ? Number(lock.name.slice(prefix.length)) : []))
      .filter((other) => other !== fence);
    if (former.length > 0) await raiseFences(name, former);
    return { fence, stolen, hasFormerHolder: former.length > 0, release };
  } catch (error) {
    await release();
    throw error;
  }
}

/**
 * For a tab that has found no free slot with data. Resolves with "awake" if a running tab has one of these slots with
 * data, or else takes over such a slot from a frozen tab. Resolves with undefined if none of them has data.
 */
export async function takeOverSlot(
  host: Host,
  names: readonly string[],
  hasData: (name: string) => Promise<boolean>,
): Promise<{ readonly name: string; readonly claim: SlotClaim } | "awake" | undefined> {
  if (names.length === 0) return undefined;
  const [locks, ended] = [await heldLocks(host), new AbortController()];
  const answers = new Map(names.map((name) => [name, isAwake(locks, name, ended.signal).then((is) => ({ name, is }))]));
  const frozen: string[] = [];
  try {
    while (answers.size > 0) {
      const { name, is } = await Promise.race(answers.values());
      answers.delete(name);
      if (!is) frozen.push(name);
      else if (await hasData(name)) return "awake";
    }
  } finally {
    ended.abort();
  }
  for (const name of frozen) {
    if (!(await hasData(name))) continue;
    // Of several tabs that open together, only the first takes the slot.
    return inTurnOfTabs(`${name}/takeover`, async () => {
      const now = await heldLocks(host);
      const claim = await claimSlot(host, name, fenceLockOf(now, name) === fenceLockOf(locks, name) ? "steal" : 0);
      return claim === undefined ? "awake" : { name, claim };
    });
  }
  return undefined;
}

/** Whether a tab holds the slot, and whether that tab answers a roll call. */
export async function holderOf(host: Host, databaseName: string): Promise<"none" | "running" | "frozen"> {
  const [locks, ended] = [await heldLocks(host), new AbortController()];
  if (!locks.some(({ name }) => name === databaseName)) return "none";
  return (await isAwake(locks, databaseName, ended.signal).finally(() => ended.abort())) ? "running" : "frozen";
}

async function heldLocks(host: Host): Promise<LockInfo[]> {
  return (await host.locks.query()).held ?? [];
}

/** Undefined if the slot's holder has no fence, as while it is opening. Such a slot is never taken over. */
function fenceLockOf(locks: readonly LockInfo[], databaseName: string): string | undefined {
  const holder = locks.find(({ name }) => name === databaseName)?.clientId;
  return locks.find(({ name, clientId }) => clientId === holder && name?.startsWith(fencePrefix(databaseName)))?.name;
}

function isAwake(locks: readonly LockInfo[], databaseName: string, ended: AbortSignal): Promise<boolean> {
  const fenceLock = fenceLockOf(locks, databaseName);
  if (fenceLock === undefined) return Promise.resolve(true);
  if (locks.some(({ name }) => name === frozenName(fenceLock))) return Promise.resolve(false);
  return new Promise((resolve) => {
    const channel = new BroadcastChannel(fenceLock);
    const cancel = deadline(pageClock, ROLL_CALL_MS, () => resolve(false));
    ended.addEventListener("abort", () => (cancel(), channel.close()));
    channel.onmessage = ({ data }) => data === "here" && resolve(true);
    channel.postMessage("roll call");
  });
}

function answerRollCalls(host: Host, fenceLock: string, signal: AbortSignal): void {
  const channel = new BroadcastChannel(fenceLock);
  channel.onmessage = () => channel.postMessage("here");
  // Where the browser announces a freeze, a lock tells the next tab that it need not wait for an answer.
  let thaw = (): void => {};
  const onFreeze = (): void => {
    const thawed = new Promise<void>((resolve) => (thaw = resolve));
    host.locks.request(frozenName(fenceLock), () => thawed).catch(() => undefined);
  };
  document.addEventListener("freeze", onFreeze, { signal });
  document.addEventListener("resume", () => thaw(), { signal });
  signal.addEventListener("abort", () => (thaw(), channel.close()));
}
