/**
 * Simulates a thousand visitors and a server that keeps data, with a store's defaults. Some visitors return days later.
 */

import { expect, test } from "vitest";
import { utf8Decode, utf8Encode } from "../base/bytes.ts";
import { DynamoNode } from "../core/dynamo-node.ts";
import { memberOf } from "../core/dynamo/membership/membership.ts";
import { defaultConfig, defaultParameters } from "../core/dynamo/protocol/config.ts";
import type { Key, NodeId, OperationId } from "../core/dynamo/protocol/identifiers.ts";
import type { ClientResult } from "../core/dynamo/protocol/message.ts";
import type { Clock } from "../core/dynamo/replica/dvvset.ts";
import { encodeMessage } from "../host/wire/codec.ts";
import { Simulator } from "./world/simulator.ts";
import { calmNetwork } from "./world/virtual-network.ts";
import { calmStorage } from "./world/virtual-storage.ts";

const VISITORS = 1_000;
/**
 * These visitors write while offline, so that only they have the write. The last two are still remembered on return.
 */
const RETURNING = [3, 250, 500, 900, 999];
const DAY_MS = 86_400_000;

test("after 1,000 visitors nothing is lost or resurrected, and the view and the idle traffic are bounded", () => {
  let bytesSent = 0;
  let isMeasuring = false;
  const simulator = new Simulator(1, {
    makeNode: (options) => new DynamoNode(options),
    network: calmNetwork,
    storage: calmStorage,
    observer: {
      stepped: (_node, _event, effects) => {
        for (const effect of isMeasuring ? effects : [])
          if (effect.kind === "send") bytesSent += encodeMessage(effect.message, effect.epoch).length;
          else if (effect.kind === "connect") bytesSent += 1_000;
      },
    },
  });
  const pass = (ms: number) => simulator.runUntil(simulator.now + ms);
  const until = (what: string, holds: () => boolean) => {
    const deadline = simulator.now + 10_000;
    while (!holds()) {
      expect(simulator.now, what).toBeLessThan(deadline);
      pass(250);
    }
  };
  const answer = (ask: (done: (result: ClientResult | undefined) => void) => void): ClientResult => {
    let result: ClientResult | undefined;
    ask((given) => (result = given));
    while (result === undefined) simulator.step();
    return result;
  };
  let operations = 0;
  const put = (node: NodeId, key: string, text: string | null, context: Clock = [], w?: number) => {
    const operation = (++operations).toString(16).padStart(32, "0") as OperationId;
    const write = { value: text === null ? null : utf8Encode(text), context, operation, at: 1, w };
    const result = answer((done) => simulator.put(node, key as Key, write, {}, done));
    if (result.outcome !== "put") throw new Error(`${key}: ${JSON.stringify(result)}`);
    return result.clock;
  };
  const valuesOf = (node: NodeId, key: string) => {
    const result = answer((done) => simulator.get(node, key as Key, {}, done));
    if (result.outcome !== "got") throw new Error(`${key}: ${JSON.stringify(result)}`);
    return result.set.siblings.flatMap(({ value }) => (value === null ? [] : [utf8Decode(value)]));
  };
  const config = (zone: string) => ({ ...defaultConfig, dormantAfterMs: "auto" as const, zone });
  const found = { ...defaultParameters, partitions: 8 };
  const keeper = simulator.add({ name: "keeper", config: config("keeper:k"), found, seeds: [] });
  const isMember = (node: NodeId) => simulator.inspect(node)?.phase === "member";
  const arrive = (name: string) => {
    const node = simulator.add({ name, config: config(name), seeds: [keeper] });
    until(`${name} has joined`, () => isMember(node));
    return node;
  };
  const idleBytesBeside = (name: string) => {
    const node = arrive(name);
    pass(60_000);
    [bytesSent, isMeasuring] = [0, true];
    pass(60_000);
    isMeasuring = false;
    simulator.close(node);
    return bytesSent;
  };

  const idleAtFirst = idleBytesBeside("first");
  const returning = new Map<number, NodeId>();
  for (let i = 0; i < VISITORS; i++) {
    const visitor = arrive(`v${i}`);
    // Each visitor copies all keys, so most visitors share a few keys to keep the data small.
    const key = `guestbook/${i % 4}`;
    const before = answer((done) => simulator.get(visitor, key as Key, {}, done));
    put(visitor, key, `v${i}`, before.outcome === "got" ? before.set.clock : []);
    if (RETURNING.includes(i)) {
      returning.set(i, visitor);
      const context = put(visitor, `deleted/${i}`, "old");
      simulator.partition([[keeper], [visitor]]);
      put(visitor, `offline/${i}`, `only v${i} has this`, [], 1);
      simulator.close(visitor);
      simulator.heal();
      pass(15_000);
      put(keeper, `deleted/${i}`, null, context);
    } else simulator.close(visitor);
  }

  expect(idleBytesBeside("last")).toBeLessThanOrEqual(1.25 * idleAtFirst);
  pass(5_000);
  const { view, sizes } = simulator.inspect(keeper)!;
  // The view holds the dormant members, the placeholder for forgotten members, and the server.
  expect(view!.members.length).toBeLessThanOrEqual(defaultConfig.dormantMax + 2);
  for (const name of ["peers", "positions", "turns", "absent", "openings", "busy"])
    expect(sizes[name], name).toBeLessThanOrEqual(16);
  const remembered = RETURNING.filter((i) => memberOf(view!, returning.get(i)!) !== undefined);
  expect(remembered).toEqual([900, 999]);
  for (const i of RETURNING) expect(valuesOf(keeper, `offline/${i}`)).toEqual([]);

  simulator.close(keeper);
  pass(3 * DAY_MS);
  simulator.restart(keeper);
  pass(20_000);
  for (const [i, visitor] of returning) {
    simulator.restart(visitor);
    until(
      `v${i} is back`,
      () => simulator.viewOf(visitor)?.members.length === simulator.viewOf(keeper)?.members.length,
    );
    until(`v${i} has caught up`, () => isMember(visitor) && valuesOf(keeper, `offline/${i}`).length > 0);
  }
  pass(120_000);
  for (const reader of [keeper, ...returning.values()]) {
    expect(isMember(reader)).toBe(true);
    for (const i of RETURNING) {
      expect(valuesOf(reader, `offline/${i}`)).toEqual([`only v${i} has this`]);
      expect(valuesOf(reader, `deleted/${i}`)).toEqual([]);
    }
    for (let i = VISITORS - 4; i < VISITORS; i++) expect(valuesOf(reader, `guestbook/${i % 4}`)).toEqual([`v${i}`]);
  }
  expect(simulator.viewOf(keeper)!.members.length).toBeLessThanOrEqual(defaultConfig.dormantMax + 2 + returning.size);
}, 600_000);
