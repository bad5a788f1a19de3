/** The bank's writes: transfers, batches, cheques and drops. Each of them keeps the sum of all cents at 0. */

import type { ItemWrite, TableRequest, TableResult } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import { outcomeOf } from "../tables/table-transcript.ts";
import { type Leg, TRIALS, type Transfer, meets, stateOf, tableOf } from "./bank-history.ts";
import { type Bank, type Caller, keyOf } from "./bank.ts";

const ATTEMPTS_MAX = 4;

export function* transfer(bank: Bank): Caller<boolean> {
  const { prng } = bank;
  const isBatch = prng.chance(0.2);
  const among = prng.chance(0.4) ? bank.accountsOf(prng.pick(bank.tables)!) : bank.accounts;
  const accounts = bank.someAccounts(isBatch ? 5 : prng.pick([1, 2, 2, 3, 4])!, among);
  const [from, to] = accounts.filter((account) => tableOf(account) !== TRIALS);
  const amount = to === undefined ? 0 : prng.between(1, 50);
  const legs = accounts.map((account): Leg => {
    const cents = account === from ? 0 - amount : account === to ? amount : 0;
    // A batch applies its other writes if a condition fails, so only those that move no money have one.
    const atLeast = prng.chance(0.2) && !(isBatch && cents !== 0) ? prng.between(-80, 10) : undefined;
    return { account, cents: cents === 0 && atLeast !== undefined && !isBatch ? undefined : cents, atLeast };
  });
  const invalid: ItemWrite[] = prng.chance(0.03) ? [{ table: prng.pick(bank.tables)!, kind: "put", item: {} }] : [];
  return yield* send(bank, legs, isBatch, invalid);
}

/** Writes every account at once, so it succeeds only if all groups serve and nothing is locked. */
export function touchAll(bank: Bank, operation = bank.prng.hex(16)): Caller<boolean> {
  const accounts = bank.plan.paddingBytes > 0 ? bank.someAccounts(8) : bank.accounts;
  const legs = accounts.map((account) => ({ account, cents: 0 }));
  return send(bank, legs, true, [], operation);
}

/** Moves money into a new item, and then deletes that item. Only the sums of exports check these items. */
export function* payByCheque(bank: Bank): Caller<boolean> {
  const { prng, plan } = bank;
  const anyAccount = () => prng.pick(bank.accountsOf(prng.pick(plan.tables)!))!;
  const [table, cents] = [prng.pick(plan.tables)!, prng.between(1, 50)];
  const item = { owner: `${bank.prefix}-cheque-${prng.hex(4)}`, number: 0, cents };
  const isCashed =
    (yield* send(bank, [{ account: anyAccount(), cents: -cents }], false, [{ table, kind: "put", item }])) &&
    (yield* send(bank, [{ account: anyAccount(), cents }], false, [{ table, kind: "delete", item }]));
  if (isCashed) bank.count("cheque cashed");
  return isCashed;
}

export function* dropAndCreate(bank: Bank): Caller {
  const { history, prng } = bank;
  const drop = { startedAt: history.tick(), endedAt: Infinity };
  history.drops.push(drop);
  const newAsk = (): TableRequest => ({ kind: "drop", table: TRIALS, operation: prng.hex(16), since: bank.since });
  let request = newAsk();
  yield* bank.insist(function* () {
    const outcome = outcomeOf(yield* bank.ask(request));
    if (outcome === "forgotten" || outcome === "invalid") request = newAsk();
    return outcome === "written" || outcome === "no-table" || !bank.isJudged;
  });
  drop.endedAt = history.tick();
  bank.count("drop checked");
  yield* bank.pause(500);
  yield* bank.insist(() => bank.define(TRIALS));
}

function writeOf({ plan }: Bank, name: string, { account, cents, atLeast }: Leg): ItemWrite {
  const item = keyOf(account);
  const condition = atLeast === undefined ? undefined : [{ attribute: "cents", atLeast }];
  const target = { table: tableOf(account), item, condition };
  if (cents === undefined) return { ...target, kind: "check" };
  const set = { branch: item.number, padding: "x".repeat(plan.paddingBytes) };
  return { ...target, kind: "update", change: { set, add: { cents, [name]: 1 } } };
}

/** Sends one operation, often several times and through different nodes. Returns whether all of it was applied. */
function* send(
  bank: Bank,
  legs: readonly Leg[],
  isBatch: boolean,
  more: readonly ItemWrite[],
  operation = bank.newOperation(),
): Caller<boolean> {
  const { history, prng } = bank;
  const name = `T${history.transfers.size}`;
  const sent: Transfer = { name, legs, isBatch, startedAt: history.tick(), endedAt: Infinity, applied: undefined };
  history.transfers.set(name, sent);
  const writes = [...legs.map((leg) => writeOf(bank, name, leg)), ...more];
  const request: TableRequest = { kind: isBatch ? "batch" : "write", writes, operation, since: bank.since };
  let [open, isInDoubt, isApplied] = [0, false, false];
  function* attempts(delayMsMax: number): Caller {
    open++;
    for (let left = prng.between(1, ATTEMPTS_MAX); left > 0; left--) {
      yield* bank.pause(delayMsMax);
      const result = yield* bank.ask(request);
      if (result?.outcome === "written") {
        if (sent.applied !== undefined) bank.count("retry after a reply");
        else if (isInDoubt) bank.count("retry resolved a doubt");
        const written = result.items.filter((_, i) => legs[i]?.cents !== undefined);
        sent.isOneEntry ||= new Set(written.map(({ version }) => version)).size === 1;
        if (bank.isJudged) onWritten(bank, sent, result);
        else isApplied = result.failed === undefined && (result.refused?.length ?? 0) === 0;
        break;
      }
      isInDoubt ||= result?.outcome !== "failed" || ("mayTakeEffect" in result.failure && result.failure.mayTakeEffect);
    }
    if (--open === 0 && !isInDoubt && sent.endedAt === Infinity && bank.isJudged) sent.applied = legs.map(() => false);
  }
  // This retry races with the first attempt, or follows so much later that the groups have split or forgotten it.
  if (prng.chance(0.25) && bank.hasFaults) bank.start(attempts(prng.pick([20, 1_000, 4_000])!));
  yield* attempts(20);
  return sent.applied?.every(Boolean) ?? isApplied;
}

function onWritten(bank: Bank, sent: Transfer, result: Extract<TableResult, { outcome: "written" }>): void {
  const { history } = bank;
  const { name, legs, isBatch, startedAt } = sent;
  const { failed, refused, items } = result;
  sent.endedAt = Math.min(sent.endedAt, history.tick());
  if (isBatch && refused === undefined) return;
  const applied = legs.map((_, i) => (isBatch ? !refused!.includes(i) : failed === undefined));
  if (String((sent.applied ??= applied)) !== String(applied))
    throw new InvariantViolation("once", `two attempts of ${name} had different outcomes`);
  if (items.length === 0) return;
  const states = legs.map(({ account }, i) => stateOf(account, items[i] ?? { version: 0 }));
  history.readings.push({ name, startedAt, endedAt: sent.endedAt, states });
  for (const [i, leg] of legs.entries()) {
    const isRefused = isBatch ? !applied[i] : i === failed;
    const isRight =
      applied[i] === true && leg.cents !== undefined
        ? states[i]!.transfers.at(-1) === name
        : (!isBatch && i > (failed ?? Infinity)) || meets(states[i]!, leg) !== isRefused;
    if (!isRight) throw new InvariantViolation("serializable", `the reply to ${name} contradicts its ${leg.account}`);
  }
}
