/**
 * The workload "days" of `npm run sim`: 2 to 12 devices without a keeping server share a board, and are open at
 * different times over several days. Members that meet must become equal while the data fits the budget, and no read
 * may claim to be complete while it lacks a write that the ledger owes it (`ledger.ts`).
 */

import { Prng } from "../../../base/prng.ts";
import { actors } from "../../../client/bindings/page-actors.ts";
import { useNativeCrypto } from "../../../client/node/native-crypto.ts";
import { keyOfRecord, parseHintAddress } from "../../../core/dynamo/ring/address.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { decodeRecord } from "../../../host/wire/record.ts";
import type { SeedOrder, SeedReport } from "../../seed-order.ts";
import { type SeedOutcome, failureFrom } from "../../swarm.ts";
import { SeedClock, withSeededGlobals } from "../application/virtual-time.ts";
import { FaultyMailbox, MAILBOX_FAULTS } from "./faulty-mailbox.ts";
import { Meetings } from "./meetings.ts";
import { type Device, SECRET, Team } from "./team.ts";

const HOUR_MS: Millis = 3_600_000;
/** A seed's cost grows with the square of its tabs, so most teams are small. */
const DEVICES = { usual: [2, 2, 3, 3, 3, 4, 4, 4, 5, 6], large: [7, 8, 10, 12], largeShare: 0.08 };
/** The first is exceeded at once, and the second after a few days. */
const BUDGETS = [1_000, 6_000];

useNativeCrypto();

export async function runOrder({ seed, options, twice }: SeedOrder): Promise<SeedReport> {
  const outcome = await runSeed(seed, options);
  return { outcome, same: !twice || (await runSeed(seed, options)).transcriptHash === outcome.transcriptHash };
}

async function runSeed(
  seed: number,
  { onLine, without = [], workloads = [] }: SeedOrder["options"],
): Promise<SeedOutcome> {
  const prng = Prng.fromNumber(seed);
  const length = prng.pick(prng.chance(DEVICES.largeShare) ? DEVICES.large : DEVICES.usual)!;
  const tabs = Array.from({ length }, () => (prng.chance(0.3) ? 2 : 1));
  const hasMailbox = workloads.includes("mailbox");
  const budget = seed % (hasMailbox ? 13 : 3) === 0 ? prng.pick(BUDGETS) : undefined;
  const clock = new SeedClock();
  const team = Object.assign(new Team(clock, prng.fork(), tabs, budget), { onLine, ignored: without });
  // Every other seed has a sound mailbox.
  const fault = hasMailbox && seed % 2 === 1 ? MAILBOX_FAULTS[(seed >> 1) % MAILBOX_FAULTS.length] : undefined;
  if (hasMailbox) team.mailbox = new FaultyMailbox(clock, prng.fork(), SECRET, fault);
  // After a restart of the server, nothing tells an old box from the present one.
  if (fault === "repeats") team.ignored = [...without, "confident", "no-guess"];
  actors.forget();
  const failure = await withSeededGlobals(clock, prng.fork(), () => run(team)).then(() => undefined, failureFrom);
  return {
    seed,
    failure,
    acknowledged: team.ledger.writes.filter(({ owedAt }) => owedAt !== undefined).length,
    lost: 0,
    nodes: tabs.reduce((sum, count) => sum + count, 0),
    simulatedMs: clock.now(),
    settledMs: undefined,
    tablesServedMs: undefined,
    events: 0,
    usedCodec: true,
    sometimes: team.sometimes.counts,
    transcriptHash: team.transcript.hash,
    timeline: failure === undefined ? [] : team.timeline,
    shape: `devices with ${tabs.join(", ")} tabs; ${budget ? `a budget of ${budget} bytes` : "the default budget"}`,
    faultClasses: [],
    actions: [],
  };
}

/** All of this takes less than a week, so no device is given up before the last act. */
async function run(team: Team): Promise<void> {
  const { prng, devices } = team;
  const meetings = new Meetings(team);
  const founder = await meetings.open(devices[0]!.slots[0]!, true);
  await team.wait(founder.tab.store.ready(), "the founding");
  for (let i = 0; i < 12; i++) founder.put(`c${i}`);
  // The other slots join on a later day. Only the mailbox knows of a device that joins through it, so a mailbox that
  // loses its box hides that device's writes without a trace.
  const { fault } = team.mailbox ?? {};
  const share = team.mailbox === undefined ? 0.8 : fault === "loses" ? 1 : 0.3;
  await meetings.gather(devices.flatMap(({ slots }) => slots.filter(() => prng.chance(share))));
  await meetings.closeAll();
  for (let left = prng.between(4, 7); left > 0; left--) {
    await team.skip(prng.pick([0, 1, 14, 14])! * HOUR_MS);
    if (prng.chance(0.1)) team.restartServer();
    team.strikeMailbox();
    const present = Array.from({ length: prng.pick([1, 1, 2, 2, 3, 4])! }, () => prng.pick(devices)!);
    await meetings.hold(present, prng.between(5, 12));
    if (team.budget === undefined && prng.chance(0.5)) {
      await meetings.expectEqual();
      if (prng.chance(0.5)) await meetings.loseLinks();
    }
    await meetings.closeAll();
  }
  if (team.mailbox !== undefined && fault !== "is full" && team.budget === undefined) {
    await team.skip(14 * HOUR_MS);
    await meetings.takeTurns(devices.flatMap(({ slots }) => slots));
  }
  await reunite(team, meetings);
  await leave(team, meetings, prng.pick(devices)!);
}

/** With everybody present, every read is confident, and so every owed write and every real setting must show. */
async function reunite(team: Team, meetings: Meetings): Promise<void> {
  await team.skip(14 * HOUR_MS);
  await meetings.gather(team.devices.flatMap(({ slots }) => slots));
  if (team.budget !== undefined) {
    for (let i = 0; i < 40; i++) meetings.pages[0]!.put(`ballast${i}`, 1_000);
    await team.pass(1_000);
    await meetings.expectSpread();
  }
  await meetings.expectEqual();
  await meetings.expectConfident();
  meetings.pages[0]!.read();
  meetings.pages.at(-1)!.export();
  await team.pass(3_000);
  for (const page of meetings.pages) page.judgeShown();
}

/** One device writes alone, and never returns. The others must doubt their reads, but not for ever. */
async function leave(team: Team, meetings: Meetings, leaver: Device): Promise<void> {
  const { prng, ledger } = team;
  for (const tab of team.tabs) if (tab.slot.device !== leaver) team.close(tab);
  await team.pass(3_000);
  meetings.pages[0]!.put("farewell");
  await team.pass(6_000);
  await meetings.closeAll();
  await team.skip(14 * HOUR_MS);
  const waitsAWeek = prng.chance(0.5);
  const others = team.devices.filter((device) => device !== leaver);
  // After a week, any one device may speak for the cluster. Beyond the budget, it would lack most of the data.
  const staying = team.budget === undefined ? [prng.pick(others)!] : others;
  const slots = staying.flatMap((device) => device.slots);
  for (const slot of slots) (await meetings.open(slot)).read();
  await team.pass(7_000);
  for (const page of meetings.pages) page.judgeShown();
  if (waitsAWeek) await meetings.closeAll();
  const kept = slots.flatMap(({ disk: { stores } }) =>
    (["records", "hints"] as const).flatMap((store) =>
      stores[store].keys().flatMap((address) => {
        const key = store === "hints" ? parseHintAddress(address).key : keyOfRecord(address);
        return ledger.writesIn(key, decodeRecord(stores[store].get(address)!).set);
      }),
    ),
  );
  ledger.keepOnly(kept);
  if (waitsAWeek) await team.skip(8 * 24 * HOUR_MS);
  else {
    const { store } = meetings.pages[0]!.tab;
    const absent = store.nodes().flatMap(({ node }) => (slots.some((slot) => slot.node === node) ? [] : node));
    team.note(`${meetings.pages[0]!.name} goes on without the others`);
    await team.wait(store.goOnWithout(absent), "goOnWithout");
  }
  await meetings.gather(slots);
  team.reached(waitsAWeek ? "reads are confident after a week" : "reads are confident after goOnWithout");
  for (const page of meetings.pages) page.judgeShown();
  await team.pass(0);
}
