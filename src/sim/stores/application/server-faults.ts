/** A server pauses, or is killed and starts again on its disk, while the pages go on. */

import { backupOf } from "../../../client/testing/disk-backup.ts";
import { DiskChecker } from "./checkers/disks.ts";
import type { World } from "./world.ts";

const OUTAGES_MS = [300, 1_000, 2_500, 2_500, 6_000];
const STEPS = 3;

/** Calls `step` just before the outage, and several times during it. */
export async function interruptServer(world: World, how: "pause" | "restart", step: () => void): Promise<void> {
  const { prng, history, clock, network, machines } = world;
  const n = prng.below(machines.length);
  const [machine, name, outageMs] = [machines[n]!, `server ${n + 1}`, prng.pick(OUTAGES_MS)!];
  step();
  await clock.pass(prng.pick([0, 3, 7, 30])!);
  history.note(`${name} ${how === "pause" ? "pauses" : "is killed"}`);
  if (how === "pause") network.setSilence(machine.line, "both");
  else machine.kill();
  for (let left = STEPS; left > 0; left--) {
    step();
    await clock.pass(Math.ceil(outageMs / STEPS));
  }
  history.note(`${name} runs again`);
  if (how === "pause") network.setSilence(machine.line, "none");
  else await world.restoreServer(n, backupOf(machine.disk), new DiskChecker(history, name));
}
