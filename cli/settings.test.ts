import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { iceServersOf } from "../src/server/ice-refresh.ts";
import { HELP, settingsFrom, UsageError } from "./settings.ts";

const here = fileURLToPath(new URL(".", import.meta.url));

test("without flags the defaults are port 8787, the loopback address and the folder .tabring", () => {
  expect(settingsFrom([], {})).toEqual({
    port: 8787,
    host: "127.0.0.1",
    data: ".tabring",
    staticFolder: undefined,
    node: {},
  });
});

test("flags work in both forms, --port wins over PORT, and HOST is ignored", () => {
  const args = ["--port", "0", "--host=0.0.0.0", "--data", "elsewhere", "--static", here];
  expect(settingsFrom(args, { PORT: "9000", HOST: "x86_64-linux-gnu" })).toEqual({
    port: 0,
    host: "0.0.0.0",
    data: "elsewhere",
    staticFolder: here,
    node: {},
  });
  expect(settingsFrom(["--keep", "--port", "0"], {})).toMatchObject({ keep: true, port: 0 });
  expect(settingsFrom([], { PORT: "9000", HOST: "x86_64-linux-gnu" })).toMatchObject({
    port: 9000,
    host: "127.0.0.1",
  });
});

test("--new-secret takes an optional label", () => {
  expect(settingsFrom(["--new-secret", "--own-cluster-only"], {})).toMatchObject({
    newSecret: true,
    ownClusterOnly: true,
  });
  expect(settingsFrom(["--new-secret=2027-spring"], {}).newSecret).toBe("2027-spring");
});

describe("an invalid setting is refused in two or three sentences", () => {
  test.each([
    [["--prot", "9000"], "Unknown flag --prot. Nothing was started. Use --port N, --host ADDRESS,"],
    [["--new-secret="], "--new-secret has an invalid label."],
    [["--new-secret=false"], "--new-secret has an invalid label."],
    [[`--new-secret=${"s".repeat(43)}`], "--new-secret has an invalid label."],
    [["--invite", `http://localhost/#cluster=shop&grant=1048${"A".repeat(68)}`], "--invite is a guest link"],
    [["--writes-protocol", "4"], "--writes-protocol was removed. Nothing was started. Omit it"],
    [["-p", "9000"], "Unknown flag -p."],
    [["--toString"], "Unknown flag --toString."],
    [["9000"], '"9000" has no flag before it. Nothing was started. Use --port N'],
    [["--port"], "--port requires a value. Nothing was started. Use --port N."],
    [["--host="], "--host requires a value."],
    [["--keep=yes"], "--keep takes no value."],
    [["--data", "--keep"], "--data requires a value."],
    [["--invite", "http://one.test/#cluster=a"], "Put the link in quotes"],
    [["--address", "one.test"], "Use a URL such as https://example.org"],
    [["--cert", "a.pem"], "--cert and --key must be used together."],
    [["--cert", "no.pem", "--key", "no.pem"], '--cert names "no.pem", but there is no such file.'],
    [["--ice", "turn:one.test"], "TURN needs a password"],
    [["--ice", fileURLToPath(import.meta.url)], "The --ice file is invalid."],
    [["--data-limit", "2 gigs"], '--data-limit has the invalid value "2 gigs". Nothing was started. Use a size'],
    [["--data-limit", "1.5"], '--data-limit has the invalid value "1.5"'],
    [["--reap-after", "60"], "Use a duration with one of the units"],
    [["--remove-after=-5s"], '--remove-after has the invalid value "-5s"'],
    [["--history", "carts"], '--history has the invalid item "carts". Nothing was started. Use the form carts=24h'],
    [["--history", "carts=1h", "--history", "carts=2h"], '--history names "carts" twice'],
    [["--quorum", "n=three"], "Use a whole number"],
    [["--data", ""], "--data requires a value."],
    [["--port", "many"], 'The port is "many", but must be a number from 0 to 65535.'],
    [["--port", "65536"], 'The port is "65536"'],
    [["--port=-1"], 'The port is "-1"'],
    [["--static", "/no/such/folder"], '--static: "/no/such/folder" is not a directory.'],
    [["--static", fileURLToPath(import.meta.url)], "is not a directory."],
  ])("%j", (args, message) => {
    expect(() => settingsFrom(args, {})).toThrow(UsageError);
    expect(() => settingsFrom(args, {})).toThrow(message);
  });
});

test("a later --host overrides the one that npm start passes", () => {
  expect(settingsFrom(["--host", "0.0.0.0", "--host", "127.0.0.1"], {}).host).toBe("127.0.0.1");
});

test("--ice takes STUN addresses, or a file that is read again", async ({ onTestFinished }) => {
  const urls = ["stun:one.test", "stun:two.test:3478"];
  expect(settingsFrom(["--ice", urls.join()], {}).iceServers).toEqual([{ urls }]);
  const folder = mkdtempSync(join(tmpdir(), "tabring-ice-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "ice.json");
  writeFileSync(file, "[]");
  const { iceServers } = settingsFrom(["--ice", file], {});
  const list = [{ urls: "turn:one.test", username: "ada", credential: "new" }];
  writeFileSync(file, JSON.stringify(list));
  expect(await iceServersOf(iceServers!)).toEqual(list);
  writeFileSync(file, "[");
  await expect(iceServersOf(iceServers!)).rejects.toThrow("The --ice file is invalid");
});

test("the node's flags take units, and repeated list flags accumulate", () => {
  const args =
    "--data-limit 1.5GiB --salvage --history carts=24h,notes=90s --history=drafts=7d --reap-after 500ms " +
    "--remove-after 10m --quorum n=5,w=3 --connection-limit 2500 --forget-after never";
  expect(settingsFrom(args.split(" "), {}).node).toEqual({
    dataBytesMax: 1_610_612_736,
    connectionsMax: 2_500,
    salvage: true,
    history: { carts: { keepMs: 86_400_000 }, notes: { keepMs: 90_000 }, drafts: { keepMs: 604_800_000 } },
    reapAfterMs: 500,
    forgetAfterMs: Infinity,
    removeAfterMs: 600_000,
    quorum: { n: 5, w: 3 },
  });
});

test("the help sets the meaning of a long flag on a line of its own", () => {
  expect(HELP).toMatch(/^ {2}--mailbox-limits LIST\n {23}sizes/m);
  expect(HELP).toMatch(/^ {2}--connection-limit N how/m);
});
