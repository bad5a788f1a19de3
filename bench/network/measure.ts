/**
 * Measures one case, and sends its figures to `run.ts`. It is the first process of new network and PID namespaces, so
 * nothing has a route out, and the kernel removes every browser, server and line when it exits.
 */

import { CASES } from "./cases.ts";
import { WAIT_MS_MAX } from "./device.ts";
import type { Outcome } from "./report.ts";
import { Rig, type RigOptions } from "./rig.ts";

if (process.pid !== 1) throw new Error("Run `npm run bench:network`, which gives this script its own namespaces.");
const [name, options] = process.argv.slice(2) as [string, string];
const finish = (outcome: Outcome): void => void process.send!(outcome, () => process.exit());

process.on("disconnect", () => process.exit(1));
// This deadline comes before that of any single wait, so a case that never ends is a result and not an error.
const deadline = setTimeout(() => finish("unfinished"), WAIT_MS_MAX);
const rig = new Rig(JSON.parse(options) as RigOptions, () => deadline.refresh());
finish(await CASES.find((each) => each.name === name)!.measure(rig));
