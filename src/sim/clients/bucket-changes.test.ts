import { expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import type { BucketEntry, BucketProperties } from "../../core/dynamo/membership/buckets.ts";
import { parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Simulator } from "../world/simulator.ts";
import { BucketChanges } from "./bucket-changes.ts";

test.each([
  { atReply: 1, atEnd: 1, passes: true },
  { atReply: 2, atEnd: 1, passes: true },
  { atReply: 1, atEnd: 0, passes: false },
])("version 1 is acknowledged while the view shows $atReply, and $atEnd remains: $passes", (row) => {
  let buckets: Partial<BucketEntry>[] = [];
  let versions: Partial<BucketEntry>[] = [];
  const scheduled: (() => void)[] = [];
  const simulator = {
    now: 0,
    running: ["n"],
    nodes: ["n"],
    after: (_: number, act: () => void) => scheduled.push(act),
    inspect: () => undefined,
    nameOf: (name: string) => name,
    stateOf: () => "running",
    viewOf: () => ({ buckets }),
    setBucket(_: string, name: string, properties: BucketProperties, reply: () => void) {
      if (versions.length > 0) return;
      versions = [properties, { ...properties, w: 3 }].map((each, i) => ({ name, version: i + 1, properties: each }));
      buckets = [versions[row.atReply - 1]!];
      reply();
      buckets = versions.slice(0, row.atEnd);
    },
  } as unknown as Simulator;
  const changes = new BucketChanges(simulator, Prng.fromNumber(1), parametersFrom({ n: 3, r: 2, w: 2, partitions: 8 }));
  changes.schedule(0, 1_000);
  scheduled[0]!();
  if (row.passes) expect(() => changes.check()).not.toThrow();
  else expect(() => changes.check()).toThrow(/no-lost-write/);
});
