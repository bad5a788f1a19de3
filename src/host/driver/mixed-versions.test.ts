/**
 * Nodes of different builds on in-memory links. The handshake states which protocol versions a peer can read, which
 * determines what is sent to it. Builds without a common version reject each other.
 */

import { afterEach, expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { type Config, defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import { NewerFormatError, ProtocolVersionError } from "../../base/errors.ts";
import type { Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import {
  PROTOCOL,
  PROTOCOL_VERSION,
  type ProtocolRange,
  formOf,
} from "../../core/dynamo/protocol/protocol-versions.ts";
import { encodeMeta } from "../wire/record.ts";
import { Driver } from "./driver.ts";
import { LeapingClock } from "./leaping-clock.ts";
import { MemoryDisk, MemoryStorage } from "./memory-storage.ts";
import { MemoryHub, MemoryTransport } from "./memory-transport.ts";

/** Records the version of each message that it sends, which is the first byte. */
class WatchedTransport extends MemoryTransport {
  readonly sent: { readonly to: NodeId; readonly version: number }[] = [];
  override send(peer: NodeId, bytes: Uint8Array, lane: Lane): void {
    this.sent.push({ to: peer, version: bytes[0]! });
    super.send(peer, bytes, lane);
  }
}

const id = (n: number) => n.toString(16).padStart(32, "0") as NodeId;
const clock = new LeapingClock();
let hub = new MemoryHub();
const drivers: Driver[] = [];
const refused: Error[] = [];
afterEach(async () => {
  await Promise.all(drivers.splice(0).map((driver) => driver.close()));
  refused.length = 0;
  hub = new MemoryHub();
});

/** Node 1 bootstraps the cluster, and all other nodes join it. */
async function open(n: number, protocol: ProtocolRange, config: Partial<Config> = {}, disk = new MemoryDisk()) {
  const prng = Prng.fromNumber(n);
  const random = (count: number) => Uint8Array.from({ length: count }, () => prng.below(256));
  const secret = new Uint8Array(32);
  const transport = new WatchedTransport(hub, { self: id(n), cluster: "c", secret, clock, random, protocol });
  const driver = new Driver({
    id: id(n),
    config: { ...defaultConfig, protocolMax: protocol.max, zone: `zone-${n}`, ...config },
    storage: new MemoryStorage({ disk }),
    transport,
    clock,
    random,
    onRefused: (error) => refused.push(error),
  });
  drivers.push(driver);
  await driver.open();
  if (n === 1) driver.found(parametersFrom({ n: 3, r: 2, w: 2, partitions: 16 }));
  else transport.connect(id(1));
  await clock.pass(20_000);
  return { driver, transport };
}

async function during<T>(promise: Promise<T>): Promise<T> {
  let over = false;
  const settled = promise.finally(() => (over = true));
  settled.catch(() => {});
  for (let i = 0; i < 200 && !over; i++) await clock.pass(50);
  return settled;
}

const write = (n: number) => ({
  value: new Uint8Array([n]),
  context: [],
  operation: n.toString(16).padStart(32, "0") as OperationId,
  at: n,
  w: undefined,
});

// Paper: E18.
test("an older build gets only messages that it can read, and other nodes get the newest format", async () => {
  const first = await open(1, PROTOCOL);
  const second = await open(2, PROTOCOL);
  const older = await open(3, { min: 1, max: 1 });
  expect(first.driver.inspect()?.protocol).toBe(1);
  for (let n = 1; n <= 20; n++) {
    const [writer, reader] = n % 2 === 0 ? [older, first] : [second, older];
    const key = `carts/${n}` as Key;
    await during(writer.driver.put(key, write(n), id(1 + (n % 3)), undefined));
    const { set } = await during(reader.driver.get(key));
    expect(set.siblings.map(({ value }) => value)).toEqual([new Uint8Array([n])]);
  }
  await clock.pass(60_000);
  for (const { transport } of [first, second])
    expect(transport.sent.filter(({ to, version }) => to === id(3) && version > 1)).toEqual([]);
  expect(older.transport.sent.filter(({ version }) => version > 1)).toEqual([]);
  const newest = formOf("replica-put", PROTOCOL_VERSION);
  expect(second.transport.sent.some(({ to, version }) => to === id(1) && version === newest)).toBe(true);
  expect(refused).toEqual([]);
});

// Paper: E18.
test("builds without a common version reject each other, and each error names both ranges", async () => {
  const first = await open(1, PROTOCOL);
  const later = await open(2, { min: 8, max: 9 });
  expect(first.driver.view?.members).toHaveLength(1);
  expect(later.driver.view).toBeUndefined();
  const told = new Set(refused.map(({ message }) => /speaks protocol [^.]*/.exec(message)?.[0]));
  for (const error of refused) expect(error).toBeInstanceOf(ProtocolVersionError);
  const ours = `1 to ${PROTOCOL_VERSION}`;
  expect(told).toEqual(
    new Set([`speaks protocol 8 to 9, this build ${ours}`, `speaks protocol ${ours}, this build 8 to 9`]),
  );
});

test("a version disabled with writesProtocol is not used, even if all nodes can read it", async () => {
  const first = await open(1, PROTOCOL, { writesProtocol: 1 });
  const second = await open(2, PROTOCOL);
  expect(first.driver.inspect()?.protocol).toBe(1);
  expect(second.driver.inspect()?.protocol).toBe(PROTOCOL_VERSION);
});

test("state from a newer build is rejected with a NewerFormatError, and the disk is unchanged", async () => {
  const disk = new MemoryDisk();
  const value = encodeMeta({ incarnation: 7, view: undefined, unopened: [] });
  value[0] = 99;
  disk.apply([{ store: "meta", key: "node", value }]);
  const before = { value: value.slice(), bytes: disk.bytes };
  await expect(open(1, PROTOCOL, {}, disk)).rejects.toBeInstanceOf(NewerFormatError);
  expect({ value: disk.stores.meta.get("node"), bytes: disk.bytes }).toEqual(before);
});
