/** Judges a bank's history by its requests and replies alone. It knows nothing of groups, logs or locks. */

import { type Invariant, InvariantViolation } from "../checkers/invariant.ts";
import {
  type Account,
  type AccountState,
  type BankHistory,
  type Feed,
  TRIALS,
  meets,
  tableOf,
} from "./bank-history.ts";
import { DependencyGraph } from "./dependency-graph.ts";

/** The order of the transfers of each account, as far as anybody has seen it. */
type Orders = ReadonlyMap<Account, readonly string[]>;

function fail(invariant: Invariant, message: string): never {
  throw new InvariantViolation(invariant, message);
}

const isLasting = ({ account }: { readonly account: Account }): boolean => tableOf(account) !== TRIALS;

/** `isComplete` means that the history ends with a reading of all accounts, after which nothing was written. */
export function judgeBank(history: BankHistory, isComplete: boolean): void {
  const states = [...history.readings.flatMap((each) => each.states), ...history.feeds.flatMap((each) => each.changes)];
  const orders = ordersOf(states.filter(isLasting));
  checkStates(history, states);
  checkConditions(history, orders);
  if (isComplete) checkOutcomes(history, orders, new Set(states.flatMap(({ transfers }) => transfers)));
  checkSerializable(history, orders);
  for (const feed of history.feeds) checkFeed(history, orders, feed);
  checkDrops(history);
}

function ordersOf(states: readonly AccountState[]): Orders {
  const latest = new Map<Account, AccountState>();
  const versions = new Map<Account, readonly [version: number, transfers: number]>();
  for (const state of [...states].sort((a, b) => a.transfers.length - b.transfers.length)) {
    const { account, transfers, version } = state;
    const before = latest.get(account) ?? state;
    const lost = before.transfers.find((name, i) => transfers[i] !== name);
    if (lost !== undefined) fail("no-lost-write", `${account} had ${lost}, but its version ${version} does not`);
    latest.set(account, state);
    if (version === undefined) continue;
    const [earlier, count] = versions.get(account) ?? [version, transfers.length];
    if (Math.sign(version - earlier) !== Math.sign(transfers.length - count))
      fail("linearizable", `the version of ${account} went from ${earlier} to ${version}`);
    versions.set(account, [version, transfers.length]);
  }
  return new Map([...latest].map(([account, { transfers }]) => [account, transfers]));
}

function checkStates(history: BankHistory, states: readonly AccountState[]): void {
  for (const { account, transfers, cents } of states) {
    let sum = 0;
    for (const name of transfers) {
      const { legs = [], applied } = history.transfers.get(name) ?? {};
      const position = legs.findIndex((leg) => leg.account === account);
      sum += legs[position]?.cents ?? fail("no-fabrication", `${account} has ${name}, which does not write it`);
      if (applied?.[position] === false) fail("refused", `${name} was refused, but ${account} has it`);
    }
    if (sum !== cents) fail("no-fabrication", `${account} has ${cents} cents, but its transfers add up to ${sum}`);
  }
}

function checkConditions(history: BankHistory, orders: Orders): void {
  for (const [account, order] of orders) {
    const state = { transfers: [] as string[], cents: 0 };
    for (const name of order) {
      const leg = history.transfers.get(name)!.legs.find((each) => each.account === account)!;
      if (!meets(state, leg)) fail("serializable", `${name} was applied although ${account} failed its condition`);
      state.transfers.push(name);
      state.cents += leg.cents!;
    }
  }
}

function checkOutcomes({ transfers }: BankHistory, orders: Orders, seen: ReadonlySet<string>): void {
  for (const { name, legs, isBatch, applied } of transfers.values())
    for (const [i, leg] of legs.entries()) {
      if (leg.cents === undefined || !isLasting(leg) || orders.get(leg.account)?.includes(name) === true) continue;
      if (applied?.[i] === true) fail("no-lost-write", `${name} was acknowledged, but ${leg.account} lacks it`);
      if (seen.has(name) && !(isBatch && leg.atLeast !== undefined))
        fail("serializable", `${name} is half applied: ${leg.account} lacks it`);
    }
}

function checkSerializable({ transfers, readings }: BankHistory, orders: Orders): void {
  const graph = new DependencyGraph();
  for (const { name, startedAt, endedAt } of [...transfers.values(), ...readings])
    graph.during(name, startedAt, endedAt);
  for (const [account, order] of orders)
    for (const [i, name] of order.entries()) graph.order(name, order[i + 1], `wrote ${account} before`);
  for (const { name, states } of readings)
    for (const { account, transfers: seen } of states.filter(isLasting)) {
      graph.order(seen.at(-1), name, `was seen in ${account} by`);
      graph.order(name, orders.get(account)![seen.length], `read ${account} without`);
    }
  const cycle = graph.cycle();
  if (cycle !== undefined) fail("serializable", cycle);
}

function checkFeed({ transfers }: BankHistory, orders: Orders, feed: Feed): void {
  for (const [account, order] of orders) {
    if (tableOf(account) !== feed.table) continue;
    const places = feed.changes.filter((each) => each.account === account).map((each) => each.transfers.length - 1);
    if (feed.isComplete) places.push(order.length);
    const [first = 0] = places;
    if (places.some((place, i) => place !== first + i || place < 0))
      fail("changes", `a feed has the changes ${places.join()} of the ${order.length} of ${account}`);
    const missed = order.slice(0, first).find((name) => transfers.get(name)!.startedAt > feed.endedAt);
    if (missed !== undefined) fail("changes", `a feed lacks the change of ${account} by ${missed}`);
  }
}

/** A drop removes every transfer that was known to be applied before it, and nothing else removes one. */
function checkDrops({ transfers, readings, drops }: BankHistory): void {
  const appliedAt = new Map<string, number>();
  const writes = [...transfers.values()].flatMap((transfer) =>
    transfer.legs.flatMap((leg, i) =>
      !isLasting(leg) && leg.cents !== undefined && transfer.applied?.[i] === true ? { ...transfer, ...leg } : [],
    ),
  );
  for (const { name, startedAt, endedAt, states } of [...readings].sort((a, b) => a.endedAt - b.endedAt))
    for (const { account, transfers: seen } of states.filter((state) => !isLasting(state))) {
      const droppedAt = drops.filter((drop) => drop.endedAt < startedAt).at(-1)?.startedAt ?? 0;
      for (const each of seen) {
        if (!appliedAt.has(each)) appliedAt.set(each, Math.min(endedAt, transfers.get(each)!.endedAt));
        if (appliedAt.get(each)! < droppedAt) fail("dropped", `${name} found ${each} in ${account} after a drop`);
      }
      const keptFrom = drops.filter((drop) => drop.startedAt < endedAt).at(-1)?.endedAt ?? 0;
      const due = writes.filter((each) => each.account === account && each.startedAt > keptFrom);
      const lost = due.find((each) => each.endedAt < startedAt && !seen.includes(each.name));
      if (lost !== undefined)
        fail("no-lost-write", `${lost.name} was acknowledged, but ${account} lacks it in ${name}`);
    }
}
