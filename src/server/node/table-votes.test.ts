/** The tables of real servers: restored backups, a server that stops, and the option `tableVotes`. */

import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { parseInvite } from "../../client/open/invite.ts";
import { ChildServer } from "../testing/child-server.ts";
import { CommandRun } from "../../../cli/testing/command-run.ts";
import { settingsFrom } from "../../../cli/settings.ts";
import { type ServerOptions, type TabringServer, startServer } from "../store-server.ts";

const PATIENT = { timeoutMs: 60_000 };
const SOON = { timeout: 60_000 };
const SEAT = { seat: "A1" };

let root: string;
let notices: string[];
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "tabring-votes-"));
  notices = [];
  onTestFinished(() => rm(root, { recursive: true }));
});

async function start(name: string, options: ServerOptions = {}): Promise<TabringServer> {
  const onNotice = (text: string) => void notices.push(text);
  const server = await startServer({ port: 0, dataFolder: join(root, name), capacity: 1, onNotice, ...options });
  onTestFinished(() => server.close());
  await server.store.ready();
  return server;
}

const sell = ({ store }: TabringServer, by: string) =>
  store.table("seats").update(SEAT, { set: { by } }, { if: { by: { exists: false } }, ...PATIENT });
const buyerAt = async ({ store }: TabringServer) => (await store.table("seats").get(SEAT, PATIENT)).item?.["by"];
const votersAt = ({ store }: TabringServer) => store.status.tables?.reached.map(({ node }) => node);

/** Restores the first server's folder to its state before a sale that the stopped second server has stored. */
async function restoreAfterSale(): Promise<void> {
  const before = await start("first");
  await before.store.setTable("seats", { partition: "seat" }, PATIENT);
  await before.close();
  await cp(join(root, "first"), join(root, "backup"), { recursive: true });
  const first = await start("first");
  const second = await start("second", { invite: first.invite });
  await sell(first, "ada");
  const lastIndexAt = ({ store }: TabringServer) => store.inspector.view?.tables?.lastIndex;
  const sold = lastIndexAt(first)!;
  await expect.poll(() => lastIndexAt(second), SOON).toBeGreaterThanOrEqual(sold);
  await second.close();
  await first.close();
  await rm(join(root, "first"), { recursive: true });
  await cp(join(root, "backup"), join(root, "first"), { recursive: true });
}

test("a restored server that sells a seat again yields to the newer copy, and lists its own sale", async () => {
  await restoreAfterSale();
  const first = await start("first");
  expect((await sell(first, "bob")).written).toBe(true);
  const second = await start("second", { invite: first.invite });
  const left = [{ table: "seats", item: { ...SEAT, by: "bob" } }];
  await expect.poll(() => second.store.leftBehind(PATIENT), SOON).toMatchObject(left);
  expect([await buyerAt(first), await buyerAt(second)]).toEqual(["ada", "ada"]);
  expect(notices.join()).toContain("restored from a backup");
});

test("a restored server that has sold nothing takes the newer copy, and nothing is left behind", async () => {
  await restoreAfterSale();
  const first = await start("first");
  await start("second", { invite: first.invite });
  await expect.poll(() => buyerAt(first), SOON).toBe("ada");
  expect(await first.store.leftBehind(PATIENT)).toEqual([]);
});

test.each(["servers", "shared"])(
  'with "%s", the second server takes over when the first gets SIGTERM',
  async (rule) => {
    const flags = ["--port", "0", "--keep", "--data", join(root, "first"), "--table-votes", rule];
    const first = await ChildServer.start(root, flags);
    onTestFinished(async () => void (await first.ended("SIGKILL")));
    const invite = parseInvite(await first.printed(/(http\S+secret=\S+)\s/))!;
    const second = await start("second", { invite });
    await second.store.setTable("seats", { partition: "seat" }, PATIENT);
    const { node } = second.store.status;
    await expect.poll(() => second.store.status.tables?.tableVotes, SOON).toBe(rule);
    await sell(second, "ada");
    expect(await first.ended("SIGTERM")).toBe(0);
    expect(await sell(second, "bob")).toMatchObject({ written: false, item: { by: "ada" } });
    expect(votersAt(second)).toEqual([node]);
  },
);

test("two servers and a log-only one survive the kill of a server, and the status shows who holds what", async () => {
  const launch = async (name: string, ...flags: string[]) => {
    const server = await ChildServer.launch(["--port", "0", "--data", join(root, name), ...flags]);
    onTestFinished(async () => void (await server.ended("SIGKILL")));
    return { server, link: await server.printed(/(http\S+secret=\S+)\s/) };
  };
  const first = await launch("first", "--keep");
  const client = await start("second", { invite: parseInvite(first.link)! });
  await launch("third", "--table-log-only", "--invite", first.link);
  const { store } = client;
  await store.setTable("seats", { partition: "seat" }, PATIENT);
  await expect.poll(() => store.status.tables?.logReplicas, SOON).toHaveLength(1);
  await expect.poll(() => votersAt(client), SOON).toHaveLength(3);
  await sell(client, "ada");
  const { output } = await new CommandRun(["status", "--data", join(root, "second")]).ended;
  expect(output).toMatch(new RegExp(`Voters: .*${store.status.tables!.logReplicas![0]!.slice(0, 6)} \\(log only\\)`));
  await first.server.ended("SIGKILL");
  // The link between the other two may have gone through the killed server, and requests fail until it is back.
  await expect.poll(() => buyerAt(client), SOON).toBe("ada");
  expect(await sell(client, "bob")).toMatchObject({ written: false, item: { by: "ada" } });
  expect(store.status.tables?.leader).toBe(store.status.node);
});

test("the voting rule of new tables depends on the server, and changes only through the option", async () => {
  const ruleOf = async (name: string, options: ServerOptions) => {
    const server = await start(name, options);
    await server.store.setTable("seats", { partition: "seat" }, PATIENT);
    const rule = server.store.status.tables?.tableVotes;
    await server.close();
    return rule;
  };
  expect(await ruleOf("keeper", {})).toBe("servers");
  expect(await ruleOf("plain", { capacity: 0 })).toBe("shared");
  expect(await ruleOf("plain", {})).toBe("shared");
  expect(await ruleOf("plain", { tableVotes: "servers" })).toBe("servers");
  expect(await ruleOf("plain", {})).toBe("servers");
});

test("an unknown rule is refused as a flag and as an option", async () => {
  expect(() => settingsFrom(["--table-votes", "server"])).toThrow(/--table-votes .* servers or shared/);
  await expect(start("data", { tableVotes: "tabs" as never })).rejects.toThrow(/`tableVotes`/);
});
