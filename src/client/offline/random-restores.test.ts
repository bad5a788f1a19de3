/**
 * The judge of `sim/stores/edits` watches users who edit shared lists while their server is restored again and again.
 */

import { expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { sample } from "../../base/testing/sample.ts";
import type { Logged } from "../../sim/stores/edits/edit-log.ts";
import { EditingPage, keysOfRound, readFinal } from "../../sim/stores/edits/editing-page.ts";
import { judge } from "../../sim/stores/edits/judge.ts";
import { storyOf } from "../../sim/stores/edits/story.ts";
import { ADA, BOB, EVE, serverWithDevices } from "./testing/restored-server.ts";

const SEEDS = Array.from({ length: sample(40) }, (_, at) => at + 1);
const DEVICES = [ADA, BOB, EVE];

test.each(SEEDS)("no edit disappears in restores, seed %i", async (seed) => {
  const prng = Prng.fromNumber(seed);
  const { nodes, at, pass, backUp, offline, reload, restart } = await serverWithDevices(
    seed % 4 ? "guest" : "light client",
  );
  const [events, pages, keys] = [[] as Logged[], new Map<number, EditingPage>(), keysOfRound(0)];
  const note = (text: string) => events.push({ type: "note", text, at: nodes.clock.now() });
  let visits = 0;
  const visit = (n: number) => {
    const store = at(n);
    const page = new EditingPage(store, {
      page: `${"ABE"[n - 1]}${++visits}`,
      device: `${n}`,
      below: (bound) => prng.below(bound),
      isOpen: () => store.status.state !== "closed",
      log: (event) => events.push({ ...event, at: nodes.clock.now() }),
    });
    pages.set(n, page);
  };
  const edit = async () => {
    for (let left = prng.below(5); left > 0; left--) await pages.get(prng.pick(DEVICES)!)!.act(prng.pick(keys)!);
    await pass(prng.pick([0, 100, 5_000])!);
    const n = prng.pick(DEVICES)!;
    if (prng.chance(0.3)) await reload(n).then(() => visit(n));
  };
  for (const n of DEVICES) nodes.throttle(n, { latencyMs: prng.pick([1, 20, 150]) });
  DEVICES.forEach(visit);
  const backups = [];
  for (let round = 0; round < 3; round++) {
    await edit();
    note(`backup ${backups.push(backUp()) - 1}`);
    await edit();
    const [away, chosen] = [DEVICES.filter(() => prng.chance(0.3)), prng.below(backups.length + 1)];
    await offline(...away);
    await edit();
    note(`the server starts from backup ${chosen}, if there is one; ${away.join() || "none"} away`);
    await restart(backups[chosen], {}, edit);
  }
  await edit();
  await offline();
  expect(DEVICES.map((n) => at(n).unspread.current)).toEqual([0, 0, 0]);

  const finals = await Promise.all(keys.map((key) => readFinal(at(0), key)));
  const refusals = [...pages.values()].flatMap((page) => page.refusals());
  // Across a restore, no single server has ordered all updates, so the log has no network and allows conflicts.
  const log = { disallowed: [], events, finals, refusals };
  const { totals, findings } = judge(log);
  expect(findings, findings[0] && storyOf(log, findings[0]).join("\n")).toEqual([]);
  expect(totals.shown).toBeGreaterThan(0);
});
