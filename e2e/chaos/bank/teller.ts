/** A client of the bank. It lives outside the pages, and retries a transfer of unknown outcome at other tabs. */

import { setTimeout as pause } from "node:timers/promises";
import type { Prng } from "../../../src/base/prng.ts";
import { answerOf } from "../caller.ts";
import type { LogFile } from "../history.ts";
import type { Stage } from "../stage.ts";
import { type Ledger, OPENING_CENTS, type TransferOutcome } from "./ledger.ts";

/** Money stays within a branch, so one `together` can check its sum without locking all accounts. */
export const BRANCHES = Array.from({ length: 8 }, (_, branch) =>
  Array.from({ length: 6 }, (_, account) => `account-${branch}-${account}`),
);
const THINKING_MS = 50;
const ATTEMPTS_MAX = 3;

export interface TellerHost {
  readonly stage: Stage;
  readonly log: LogFile;
  readonly ledger: Ledger;
  readonly counts: Record<"acrossGroups" | "retried" | "reads" | "sums", number>;
}

export async function runTeller(host: TellerHost, prng: Prng, stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    const branch = prng.pick(BRANCHES)!;
    const [from, to] = prng.shuffled(branch) as [string, string];
    await sendTransfer(host, prng, from, to);
    // Reading an account that was just written, at another tab, is the likeliest way to see a stale value.
    await sendRead(host, prng, prng.chance(0.3) ? branch : [to]);
    await pause(THINKING_MS);
  }
}

async function sendTransfer({ stage, log, ledger, counts }: TellerHost, prng: Prng, from: string, to: string) {
  const transfer = { id: prng.hex(16), from, to, cents: prng.between(1, OPENING_CENTS / 2) };
  const [end, endRead] = [ledger.beginTransfer(transfer), ledger.beginRead([from, to])];
  let outcome: TransferOutcome = "refused";
  for (let attempt = 1; attempt === 1 || (outcome === "unknown" && attempt <= ATTEMPTS_MAX); attempt++) {
    log.note("transfer", { ...transfer, attempt });
    const { page } = prng.pick(stage.tabs)!;
    const answer = await answerOf(page.evaluate((sent) => window.bank.transfer(sent), transfer));
    log.note("outcome", { id: transfer.id, ...answer });
    // The refusal of a retry leaves the outcome unknown, because an earlier attempt may still be on its way.
    if (answer === undefined || ("error" in answer && answer.mayTakeEffect)) outcome = "unknown";
    else if ("written" in answer && answer.written) {
      outcome = "acknowledged";
      endRead(answer.accounts);
      if (attempt > 1) counts.retried++;
      else if (answer.isAcrossGroups) counts.acrossGroups++;
    }
  }
  end(outcome);
}

async function sendRead({ stage, log, ledger, counts }: TellerHost, prng: Prng, names: readonly string[]) {
  const [end, sentAt] = [ledger.beginRead(names), Date.now()];
  const accounts = await answerOf(prng.pick(stage.tabs)!.page.evaluate((all) => window.bank.read(all), names));
  if (accounts === undefined) return;
  log.note("read", { sentAt, accounts });
  end(accounts);
  if (names.length > 1) ledger.checkSum(accounts);
  counts[names.length > 1 ? "sums" : "reads"]++;
}
