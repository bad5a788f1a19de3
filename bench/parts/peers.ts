/** YCSB on a third-party library. A get reads from the local tab, and a put completes when a second tab shows it. */

import type { Figures } from "../figures.ts";
import type { SystemName } from "../page.ts";
import { type Job, type Setting, check, playTurn, prepare, settingsOf } from "../rounds.ts";
import { openSystems } from "../systems.ts";

export interface PeerRow extends Setting, Figures {
  readonly kind: "peer";
  readonly system: SystemName;
}

export async function* peers(job: Job): AsyncGenerator<PeerRow> {
  const { tabs, plan, subject: system } = job;
  const keys = Math.ceil(plan.keys / 10);
  await openSystems(tabs, system);
  await prepare(job, system, keys);
  const settings = settingsOf(plan, keys);
  const figures = await playTurn(job, system, settings, 1, plan.roundMs / 2);
  await check(job, system, keys);
  for (const [i, setting] of settings.entries()) yield { kind: "peer", system, ...setting, ...figures[i]! };
}
