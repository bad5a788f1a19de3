import { expect, test } from "vitest";
import { crc32 } from "../base/crc32.ts";
import type { Actor, Key, OperationId } from "../core/dynamo/protocol/identifiers.ts";
import { EMPTY, update } from "../core/dynamo/replica/dvvset.ts";
import { defaultConfig } from "../core/dynamo/protocol/config.ts";
import type { Effect } from "../core/protocol/effect.ts";
import { setsOnDisk } from "./checkers/put-copies.ts";
import { calmCluster } from "./testing/calm-cluster.ts";

const KEY = "big/key" as Key;
/** Of 1 MiB each, which is more than a message holds. */
const SIBLINGS = 260;

test("a leaving node keeps a key that no message can carry, and a newcomer gets a part", { timeout: 60_000 }, () => {
  const sends: (Effect & { kind: "send" })[] = [];
  const { simulator, nodes } = calmCluster(["a", "b"], {
    parameters: { n: 2, r: 1, w: 1, partitions: 4 },
    observer: { stepped: (_, __, effects) => sends.push(...effects.filter((effect) => effect.kind === "send")) },
  });
  const [a, b] = [nodes[0]!, nodes[1]!];
  const wait = (ms: number) => simulator.runUntil(simulator.now + ms);
  const siblingsAt = (node: typeof a) => setsOnDisk(simulator.diskOf(node), KEY)[0]?.siblings.length;
  wait(8_000);

  // Only the merge of many network partitions makes such a record, so it takes the place of a real put's record.
  const write = { value: Uint8Array.of(1), context: [], operation: "f".repeat(32) as OperationId, at: 0, w: undefined };
  simulator.put(b, KEY, write, {}, () => undefined);
  wait(100);
  const { epoch, lane, message } = sends.findLast(({ to, message }) => to === a && message.kind === "replica-put")!;
  const value = new Uint8Array(1_048_576);
  const version = { at: 0, value, checksum: crc32(value) };
  let set = EMPTY;
  for (let i = 1; i < SIBLINGS; i++) {
    const operation = String(i).padStart(32, "0") as OperationId;
    ({ set } = update(set, [], "c".repeat(48) as Actor, { ...version, operation }));
  }
  simulator.network.send(b, a, epoch, lane, { ...message, set } as typeof message);
  wait(100);
  expect(siblingsAt(a)).toBe(SIBLINGS);

  const c = simulator.add({ name: "c", config: { ...defaultConfig, zone: "c" }, seeds: [a] });
  wait(3_000);
  simulator.changeMembership(a, { kind: "leave", planned: undefined }, () => undefined);
  wait(5_000);
  expect(siblingsAt(a)).toBe(SIBLINGS);
  expect(siblingsAt(c)).toBeGreaterThan(1);
  expect(siblingsAt(c)).toBeLessThan(SIBLINGS);
});
