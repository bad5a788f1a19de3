/**
 * Stores on memory links and disks: what the status says of the cluster, and which parameters a newcomer expects.
 */

import { afterEach, expect, test } from "vitest";
import { Prng } from "../base/prng.ts";
import { type ClusterParameters, parametersFrom } from "../core/protocol/config.ts";
import { ParametersDifferError } from "../base/errors.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import { PROTOCOL_VERSION } from "../core/protocol/protocol-versions.ts";
import { LeapingClock } from "../driver/leaping-clock.ts";
import { MemoryStorage } from "../driver/memory-storage.ts";
import { MemoryHub, MemoryTransport } from "../driver/memory-transport.ts";
import { TabringStore } from "../store.ts";
import type { StoreTransport } from "./parts.ts";

class TestTransport extends MemoryTransport implements StoreTransport {
  readonly seedState = "none";
  setCut(): void {
    throw new Error("nothing is cut here");
  }
  setServerCut(): void {
    throw new Error("there is no server here");
  }
}

const id = (n: number) => n.toString(16).padStart(32, "0") as NodeId;
const clock = new LeapingClock();
let hub = new MemoryHub();
const open: TabringStore[] = [];
afterEach(async () => {
  await Promise.all(open.splice(0).map((store) => store.close()));
  hub = new MemoryHub();
});

async function openNode(
  n: number,
  options: {
    zone?: string;
    found?: ClusterParameters;
    expects?: Partial<ClusterParameters>;
    writesProtocol?: number;
  } = {},
): Promise<TabringStore> {
  const prng = Prng.fromNumber(n);
  const random = (count: number) => Uint8Array.from({ length: count }, () => prng.below(256));
  const transport = new TestTransport(hub, { self: id(n), cluster: "c", secret: new Uint8Array(32), clock, random });
  const { zone = "z", found, expects, writesProtocol } = options;
  const store = new TabringStore({
    node: id(n),
    cluster: "c",
    storage: new MemoryStorage(),
    transport,
    clock,
    random,
    zone,
    expects,
    writesProtocol,
  });
  open.push(store);
  await store.open(found);
  if (found === undefined) transport.connect(id(1));
  await clock.pass(10_000);
  return store;
}

// Paper: D13.
test("the status reports how many zones the owners of a key span", async () => {
  const first = await openNode(1, { zone: "east", found: parametersFrom({ partitions: 16 }) });
  expect(first.status).toMatchObject({ zonesOfKeys: 1, oneZone: true });
  await openNode(2, { zone: "east" });
  expect(first.status).toMatchObject({ members: 2, zonesOfKeys: 1, oneZone: true });
  await openNode(3, { zone: "west" });
  await openNode(4, { zone: "west" });
  expect(first.status).toMatchObject({ members: 4, zonesOfKeys: 2, oneZone: false });
  await openNode(5, { zone: "south" });
  expect(first.status).toMatchObject({ members: 5, zonesOfKeys: 3, oneZone: false });
});

// Paper: D6.
test.each([1, 2, 3] as const)("with placement %i the store shows tokens and first owners", async (placement) => {
  const first = await openNode(1, { found: parametersFrom({ partitions: 32, placement }) });
  const second = await openNode(2);
  expect(first.nodes().map((node) => node.tokens)).toEqual(placement === 3 ? [16, 16] : [8, 8]);
  const { owners } = first.ring();
  expect(owners).toHaveLength(32);
  expect(new Set(owners)).toEqual(new Set([id(1), id(2)]));
  expect(second.ring().owners).toEqual(owners);
  expect(second.status).toMatchObject({ state: "online", partitionsOwned: 32, partitionsHeld: 32 });
});

test.each([1, 3, 4])(
  "with writesProtocol %i, the status shows it and nodes() shows what each build reads",
  async (version) => {
    const first = await openNode(1, { found: parametersFrom({ partitions: 16 }) });
    const held = await openNode(2, { writesProtocol: version });
    expect(first.status.protocol).toBe(PROTOCOL_VERSION);
    expect(held.status.protocol).toBe(version);
    expect(first.nodes().map((node) => node.protocol)).toEqual([PROTOCOL_VERSION, PROTOCOL_VERSION]);
  },
);

test("a new node does not join a cluster with unexpected parameters, and reports why", async () => {
  await openNode(1, { found: parametersFrom({ n: 3, partitions: 16 }) });
  const wary = await openNode(2, { expects: { n: 5, placement: 1 } });
  expect(wary.status.state).toBe("waiting");
  expect(wary.status.reason).toMatch(/n is 5 here and 3 there, placement is 1 here and 3 there/);
  const refused = expect(wary.ready()).rejects.toBeInstanceOf(ParametersDifferError);
  await clock.pass(10_000);
  await refused;
  const content = await openNode(3, { expects: { n: 3 } });
  expect(content.status).toMatchObject({ state: "online", members: 2 });
});
