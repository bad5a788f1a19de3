/**
 * The workload "lines" for an application. Browsers have slow lines during the faults. Afterwards, large values, files
 * and documents are written and read one at a time without any fault, so that each step's traffic can be judged.
 * Finally a new member joins and downloads all of them.
 */

import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { LARGE_SIZES, sampleRate } from "../../lines/line-rates.ts";
import { rateOf } from "../../world/lines.ts";
import { Browser } from "./browser.ts";
import { expectTraffic } from "./checkers/traffic.ts";
import { drain } from "./ending.ts";
import { formatTokens, formatWrite } from "./history.ts";
import { GUESTS, type KeyPlan, keyOf } from "./plan.ts";
import type { World } from "./world.ts";

const VALUES = 2;
const SMALL_WRITE_MS: Millis = 4_000;
/** Long enough for the resends that a timeout would cause. */
const QUIET_MS: Millis = 6_000;
/** No value fills the slowest line for longer than this. */
const FILLED_MS: Millis = 80_000;

export function changeLine({ prng, network, history, plan }: World, { line, plan: { name } }: Browser): void {
  const rate = sampleRate(prng, plan.slowestKbit!);
  line.latencyMs = prng.pick([1, 30, 150])!;
  network.setRate(line, rate);
  history.note(
    `${name} has ${8 * rate.up} kbit up, ${8 * rate.down} down, and a round trip of ${2 * line.latencyMs} ms`,
  );
}

export async function moveLargeValues(world: World, browsers: readonly Browser[]): Promise<void> {
  const { prng, plan } = world;
  world.valueBytes = 1_048_576;
  await world.wait(Promise.all(GUESTS.map((guest) => world.setRole(guest))));
  await rest(world);
  world.patienceMs += 8 * FILLED_MS;
  const bytesMax = rateOf(plan.slowestKbit!).up * FILLED_MS;
  for (let n = 0; n < VALUES; n++) {
    for (const browser of browsers) changeLine(world, browser);
    const kind = prng.pick(["plain", "sealed", "file", "file", "yjs"] as const)!;
    const bytes = prng.pick(LARGE_SIZES.filter((size) => size <= bytesMax))!;
    const [writer, reader] = prng.shuffled(browsers) as [Browser, Browser];
    const key = { ...keyOf(kind, `large-${n}`), bytes };
    world.keys.push(key);
    await write(world, browsers, writer, key);
    await read(world, browsers, reader, key);
  }
  await joinLate(world, browsers);
}

const isMember = ({ plan }: Browser): boolean => plan.type === "member";

/** A member sends the value to each server. Any other page sends it once, and a member then receives it once. */
async function write(world: World, browsers: readonly Browser[], writer: Browser, key: Large): Promise<void> {
  const { history, clock, prng } = world;
  const app = writer.apps[0]!;
  const stored = isMember(writer) ? world.servers.length : 1 + browsers.filter(isMember).length;
  // A provider follows its document, and a follower is sent its own writes too.
  const copies = stored + (key.kind === "yjs" ? 1 : 0);
  expectTraffic(world, browsers, `${app.visit.name} writes ${key.bytes} bytes to ${key.address}`, copies * key.bytes);
  void app.write(key, key.kind === "yjs" ? "update" : "put");
  await clock.pass(prng.pick([100, 1_500, 5_000])!);
  const small = keyOf("plain", `beside-${world.keys.length}`);
  world.keys.push(small);
  void app.write(small, "put");
  const beside = history.writes.at(-1)!;
  await clock.pass(SMALL_WRITE_MS);
  if (prng.chance(0.3)) changeLine(world, writer);
  await drain(world, browsers);
  const tookMs = (beside.leftAt ?? Infinity) - beside.calledAt;
  const describe = () => `${formatWrite(beside)} waits for ${tookMs} ms behind a large value`;
  history.costs.expectAtMost("small-write-latency", tookMs, SMALL_WRITE_MS, describe);
  await rest(world);
}

/** A get may ask two holders. */
async function read(world: World, browsers: readonly Browser[], reader: Browser, key: Large): Promise<void> {
  const { history, prng, servers } = world;
  const app = reader.apps[0]!;
  const expected = formatTokens([history.writesOf(key)[0]!.token]);
  const isLive = key.kind === "yjs" || (key.kind !== "file" && prng.chance(0.4));
  const copies = isMember(reader) ? 1 : Math.min(2, servers.length + browsers.filter(isMember).length);
  expectTraffic(
    world,
    browsers,
    `${app.visit.name} ${isLive ? "follows" : "reads"} ${key.address}`,
    copies * key.bytes,
  );
  if (isLive) {
    app.follow(key, false);
    await world.expect(
      () => formatTokens(app.shown.get(key.address)) === expected,
      "served",
      () => `${app.visit.name} does not show ${key.address}`,
    );
  } else {
    const reading = await world.wait(app.read(key), `a read of ${key.address}`);
    const found = reading instanceof Error ? String(reading) : formatTokens(reading.value);
    if (found !== expected) history.fail("served", `${app.visit.name} reads ${key.address} on a slow line: ${found}`);
  }
  await rest(world);
}

async function joinLate(world: World, browsers: readonly Browser[]): Promise<void> {
  const plan = { ...browsers[0]!.plan, name: "M", type: "member", hasOneLink: false, hasLocks: true } as const;
  const member = new Browser(world, plan);
  const all = [...browsers, member];
  // A server may list a file whose chunks it is handing to the new member.
  world.onServerStored = () => undefined;
  changeLine(world, member);
  expectTraffic(world, all, "a member joins", world.machines[0]!.disk.bytes);
  void member.open();
  await drain(world, all);
  await rest(world);
}

/** Waits until no large message is queued, and none has followed. */
async function rest(world: World): Promise<void> {
  const isIdle = () => world.network.queuedBytes < LARGE_SIZES[0]! / 2;
  do {
    await world.expect(isIdle, "convergence", () => "the lines stay busy");
    await world.clock.pass(QUIET_MS);
  } while (!isIdle());
  world.history.throwIfFailed();
}

type Large = KeyPlan & { readonly bytes: number };
