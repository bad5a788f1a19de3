/** A real server whose system clock jumps, while it runs or while it is stopped. */

import { X509Certificate } from "node:crypto";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import { join } from "node:path";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { openStore } from "tabring";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { settingsFrom } from "../../../cli/settings.ts";
import { CommandRun } from "../../../cli/testing/command-run.ts";
import { accessCallsOf, serveAccessCalls } from "../../client/bindings/access-relay.ts";
import { COUNTERS, keyOf } from "../../client/dynamodb/testing/requests.ts";
import { ownCertificate } from "../http/certificate.ts";
import { type ServerOptions, type TabringServer, startServer } from "../store-server.ts";

const [MINUTE, DAY, YEAR] = [60_000, 86_400_000, 365 * 86_400_000];
const PATIENT = { timeoutMs: 60_000 };
const SOON = { timeout: 60_000 };
const trueNow = Date.now;

let dataFolder: string;
let notices: string[];
let shiftMs: number;
beforeEach(async () => {
  dataFolder = await mkdtemp(join(os.tmpdir(), "tabring-clock-"));
  [notices, shiftMs] = [[], 0];
  vi.spyOn(Date, "now").mockImplementation(() => trueNow() + shiftMs);
  onTestFinished(async () => {
    vi.restoreAllMocks();
    await rm(dataFolder, { recursive: true });
  });
});

async function start(options: ServerOptions = {}): Promise<TabringServer> {
  const onNotice = (text: string) => void notices.push(text);
  const server = await startServer({ port: 0, dataFolder, capacity: 1, metrics: true, onNotice, ...options });
  onTestFinished(() => server.close());
  await server.store.ready();
  return server;
}

/** Starts a server with a role, and with an item and a value that expire in three days. */
async function stocked(options?: ServerOptions): Promise<TabringServer> {
  const server = await start(options);
  await server.store.setRole("reader", { read: ["notes/"] });
  await server.store.setTable("holds", { partition: "id", expires: "until" }, PATIENT);
  await server.store.table("holds").put({ id: "a", until: Date.now() + 3 * DAY }, PATIENT);
  await server.store.bucket("notes").put("a", "kept", { expiresMs: 3 * DAY });
  return server;
}

async function contentsOf({ store }: TabringServer): Promise<unknown[]> {
  const { item } = await store.table("holds").get({ id: "a" }, PATIENT);
  return [item?.["id"], (await store.bucket("notes").get("a")).value];
}

const [KEPT, EXPIRED] = [
  ["a", "kept"],
  [undefined, undefined],
];
const grantOf = ({ store }: TabringServer, expiresMs = 15 * MINUTE) => store.grant({ role: "reader", expiresMs });
const today = () => new Date(Date.now()).toISOString().slice(0, 10);

function verdictOn({ invite: { cluster, seeds } }: TabringServer, { grant }: { grant: string }): Promise<unknown> {
  return openStore({ cluster, seeds, grant }).then(
    (guest) => guest.close().then(() => "admitted"),
    (error: { reason: unknown }) => error.reason,
  );
}

test("a jump ahead while the server runs is reported, and neither expires nor dates anything", async () => {
  const server = await stocked({ dynamodb: true });
  const client = new DynamoDB(server.dynamodb!);
  onTestFinished(() => client.destroy());
  const { TableName } = COUNTERS;
  await client.createTable(COUNTERS);
  await client.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "ttl" } });
  const ttl = { N: String(Math.floor((trueNow() + DAY) / 1e3)) };
  await client.putItem({ TableName, Item: { ...keyOf("a").Key, ttl } });
  const earlier = await grantOf(server);
  shiftMs = YEAR;
  expect(await contentsOf(server)).toEqual(KEPT);
  await expect.poll(() => notices.join(), SOON).toMatch(/365 days ahead.*--accept-clock/);
  expect((await client.getItem({ ...keyOf("a"), ConsistentRead: true })).Item).toBeDefined();
  expect(server.store.status.reason).toContain("365 days ahead");
  expect(server.store.status.clockJumpMs).toBeCloseTo(YEAR, -5);
  expect(server.metrics()).toMatch(/^tabring_clock_jump_seconds 3153\d{4}$/m);
  expect((await new CommandRun(["status", "--data", dataFolder]).ended).output).toMatch(/Clock: +365 days ahead/);
  expect((await grantOf(server)).expiresAt).toBeLessThan(trueNow() + 16 * MINUTE);
  expect(await verdictOn(server, earlier)).toBe("admitted");
  await server.store.bucket("notes").put("b", "new");
  expect((await server.store.get("notes/b")).siblings[0]!.at).toBeLessThan(trueNow() + MINUTE);

  shiftMs = 0;
  await expect.poll(() => notices.at(-1), SOON).toContain("follows the system clock again");
  expect(server.store.status).not.toHaveProperty("clockJumpMs");
  expect(server.metrics()).toContain("tabring_clock_jump_seconds 0\n");
  expect(await contentsOf(server)).toEqual(KEPT);
});

test("a year between two runs deletes nothing and admits no expired link, until the operator accepts it", async () => {
  let server = await stocked();
  const link = await grantOf(server);
  await server.close();
  shiftMs = YEAR;
  // Neither a further restart nor the date of an earlier acceptance ends the doubt.
  for (const acceptClock of [undefined, new Date(trueNow()).toISOString().slice(0, 10)]) {
    notices = [];
    server = await start(acceptClock === undefined ? {} : { acceptClock });
    expect(await contentsOf(server)).toEqual(KEPT);
    expect(notices.join()).toContain(`--accept-clock ${today()}`);
    expect(await verdictOn(server, link)).toBe("expired");
    await expect(grantOf(server)).rejects.toThrow(/365 days ahead.*No grant was issued/);
    await server.close();
  }
  server = await start();
  serveAccessCalls(server.store);
  const page = await openStore({ ...server.invite, light: true });
  onTestFinished(() => page.close());
  const relayed = accessCallsOf(page).grant({ role: "reader", expiresMs: DAY });
  await expect(relayed).rejects.toThrow(`restart the server with --accept-clock ${today()}`);
  expect((await new CommandRun(["status", "--data", dataFolder]).ended).output).toContain(`--accept-clock ${today()}`);
  expect((await new CommandRun(["list", "notes", "--data", dataFolder]).ended).code).toBe(0);
  await Promise.all([page.close(), server.close()]);
  server = await start(settingsFrom(["--accept-clock", today()]).node);
  expect(await contentsOf(server)).toEqual(EXPIRED);
  expect(await verdictOn(server, await grantOf(server))).toBe("admitted");
  await server.close();
  expect((await start()).store.status).not.toHaveProperty("clockJumpMs");
});

test.each([YEAR, -50 * YEAR])("a clock that is off by %d ms at the start can be corrected later", async (offMs) => {
  const first = await stocked();
  const link = await grantOf(first);
  await first.close();
  shiftMs = offMs;
  const server = await start();
  expect(await contentsOf(server)).toEqual(KEPT);
  expect(server.store.status.clockJumpMs).toBeCloseTo(offMs, -6);
  shiftMs = 0;
  expect(await verdictOn(server, link)).toBe("admitted");
  expect(server.store.status).not.toHaveProperty("clockJumpMs");
  expect(await contentsOf(server)).toEqual(KEPT);
});

test("a restart does not turn a jump of a week into downtime", async () => {
  const server = await stocked();
  shiftMs = 7 * DAY;
  await server.close();
  expect(await contentsOf(await start())).toEqual(KEPT);
});

test("a summer of downtime, or a year of sleep that the system has counted, is believed", async () => {
  await (await stocked()).close();
  shiftMs = 100 * DAY;
  const server = await start();
  expect(await contentsOf(server)).toEqual(EXPIRED);
  const { uptime } = os;
  vi.spyOn(os, "uptime").mockImplementation(() => uptime() + YEAR / 1e3);
  shiftMs += YEAR;
  expect(server.store.status).not.toHaveProperty("clockJumpMs");
  expect(notices.join()).not.toContain("clock");
});

test("a jump back revives no link, while the server runs or after a restart", async () => {
  let server = await stocked();
  const link = await grantOf(server);
  shiftMs = 60 * MINUTE;
  expect(await verdictOn(server, link)).toBe("expired");
  shiftMs = -YEAR;
  expect(await verdictOn(server, link)).toBe("expired");
  await server.close();
  server = await start();
  expect(await verdictOn(server, link)).toBe("expired");
  expect(notices.at(-1)).toContain("365 days behind");
  await expect(grantOf(server)).rejects.toMatchObject({ name: "NotReadyError" });
});

test("a first start with a clock that is ahead expires nothing that is written after the correction", async () => {
  shiftMs = YEAR;
  await (await start()).close();
  shiftMs = 0;
  expect(await contentsOf(await stocked())).toEqual(KEPT);
});

test("a client whose clock is a year ahead deletes a value only if another write confirms its deadline", async () => {
  const server = await stocked();
  const notes = server.store.bucket("notes");
  await notes.put("old", "expired", { expiresMs: MINUTE });
  shiftMs = 2 * MINUTE;
  await notes.put("witness", "later");
  shiftMs = YEAR;
  const client = await openStore({ ...server.invite, light: true });
  onTestFinished(() => client.close());
  await client.bucket("notes").put("own", "proves nothing");
  for (const key of ["own", "witness", "a", "old"]) await client.bucket("notes").get(key);
  shiftMs = 0;
  // Deletes are sent in the order of the reads.
  await expect.poll(async () => (await notes.get("old")).value, SOON).toBeUndefined();
  expect(await contentsOf(server)).toEqual(KEPT);
});

test("a certificate that was made while the clock was ahead is replaced", async () => {
  shiftMs = YEAR;
  await (await start({ https: true })).close();
  shiftMs = 0;
  expect(Date.parse(new X509Certificate((await ownCertificate(dataFolder, [])).cert).validFrom)).toBeLessThan(
    trueNow(),
  );
});

test("a corrupt record of the clock is replaced, and a date must be valid", async () => {
  await writeFile(join(dataFolder, "tabring.clock"), '{"wall":');
  await (await start()).close();
  expect(await readFile(join(dataFolder, "tabring.clock"), "utf8")).toMatch(/"wall":\d+/);
  await expect(start({ acceptClock: "yes" })).rejects.toThrow("acceptClock");
});
