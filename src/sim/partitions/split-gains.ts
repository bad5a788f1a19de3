/** Measures what splitting gains if every node has one processor, and which loads cause a split. */

import { assert } from "../../base/assert.ts";
import { Prng } from "../../base/prng.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Happening } from "../../core/protocol/event.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { KeyPart } from "../../core/tables/table-request.ts";
import { CalmTables } from "./calm-tables.ts";

/** The cost of each request, message and disk transaction, and of each KiB of them. Only the ratios of rates matter. */
export const CPU_COSTS = { eachMs: 0.5, kibibyteMs: 1 };
const ITEMS = 512;
const CALLERS = 384;
const WARM_UP_MS = 1_500;
const MEASURED_MS = 4_000;

function cpuMs(what: Happening | Effect): Millis {
  const costOf = (bytes: number): Millis => CPU_COSTS.eachMs + (CPU_COSTS.kibibyteMs * bytes) / 1_024;
  if (what.kind === "send" || what.kind === "message-received")
    return costOf(what.message.kind === "table-message" ? what.message.text.length : 0);
  if (what.kind === "store")
    return costOf(
      what.writes.reduce((sum, write) => sum + (write.store === "table" ? (write.text?.length ?? 0) : 0), 0),
    );
  return what.kind === "client-table" ? costOf(0) : 0;
}

/** The callers are spread evenly over the tabs. Each writes one random item after the other. */
export function writesPerSecond(servers: number, tabs: number, groups: number): number {
  const cluster = new CalmTables(servers, tabs, { cpuMs });
  const { simulator } = cluster;
  const prng = Prng.fromNumber(1);
  cluster.define("items", { max: 1 });
  cluster.ask(
    cluster.increment(
      ["items"],
      Array.from({ length: ITEMS }, (_, id) => id),
    ),
  );
  // An item weighs about 180 bytes, so the table is halved until it has this many equal parts.
  cluster.define("items", { max: groups, splitAtBytes: (256 * ITEMS) / groups });
  cluster.wait(15_000);
  assert(cluster.groups === groups, `the table has ${cluster.groups} groups instead of ${groups}`);
  let written = 0;
  const write = (node: NodeId): void =>
    void simulator.table(node, cluster.increment(["items"], [prng.below(ITEMS)]), 5_000, (result) => {
      assert(result?.outcome === "written", "a write failed without a fault");
      written++;
      write(node);
    });
  for (let i = 0; i < CALLERS; i++)
    simulator.after(prng.below(WARM_UP_MS / 2), () => write(simulator.nodes[servers + (i % tabs)]!));
  cluster.wait(WARM_UP_MS);
  written = 0;
  cluster.wait(MEASURED_MS);
  return (1_000 * written) / MEASURED_MS;
}

export const LOADS: Readonly<Record<string, (sequence: number, prng: Prng) => KeyPart>> = {
  "random keys": (_, prng) => prng.below(ITEMS),
  "one hot item": (_, prng) => (prng.chance(0.9) ? 0 : prng.below(ITEMS)),
  "ascending numbers": (sequence) => sequence,
  "ascending strings": (sequence) => `order-${sequence}`,
};

/** The number of groups after writing at four times `splitAtWrites`. */
export function groupsUnder(load: string, seconds: number): number {
  const [cluster, prng] = [new CalmTables(1, 0), Prng.fromNumber(1)];
  cluster.define("items", { splitAtWrites: 5 });
  for (let i = 0; i < 20 * seconds; i++) {
    cluster.simulator.table(
      cluster.simulator.nodes[0]!,
      cluster.increment(["items"], [LOADS[load]!(i, prng)]),
      5_000,
      () => {},
    );
    cluster.wait(50);
  }
  return cluster.groups;
}
