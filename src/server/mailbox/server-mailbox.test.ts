import { on, once } from "node:events";
import { mkdtemp, readFile, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { utf8Decode } from "../../base/bytes.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type BoxNews, type Request, newsCodec, requestCodec } from "../../host/mailbox/mailbox-messages.ts";
import { SealedBox, sumOf, tokenOf } from "../../host/mailbox/sealed-box.ts";
import { joinMessage } from "../../host/wire/join-ticket.ts";
import { type ServerOptions, startServer } from "../store-server.ts";
import { MAILBOX_FILE } from "./box-database.ts";
import { clientAddressOf } from "./client-address.ts";

const bytes = (length: number, fill = 7) => new Uint8Array(length).fill(fill);
const nodeId = (n: number) => String(n).repeat(32) as NodeId;
const vouchedFor = ({ marks }: BoxNews) => marks.flatMap(({ node, isDeposited }) => (isDeposited ? node : []));
const token = (n: number) => String(n).repeat(64);

async function serve(options: ServerOptions = { mailbox: true }) {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-mailbox-"));
  const notices: string[] = [];
  const start = (given: ServerOptions) =>
    startServer({ port: 0, dataFolder, onNotice: (text) => notices.push(text), ...given });
  let server = await start(options);
  onTestFinished(() => server.close().then(() => rm(dataFolder, { recursive: true })));
  const dial = async (query: string, headers = {}) => {
    const socket = new WebSocket(server.invite.seeds[0]! + query, { headers });
    await once(socket, "open");
    return socket;
  };
  const open = async (box: string, n = 1, from = "203.0.113.1") => {
    const socket = await dial("?mailbox=1", { "x-forwarded-for": from });
    const next = async () => newsCodec.decode(new Uint8Array((await once(socket, "message"))[0] as Buffer));
    const send = (request: Request) => socket.send(requestCodec.encode(request));
    const ask = (request: Request): Promise<BoxNews> => (send(request), next());
    const write = (version: number, size: number) =>
      ask({ kind: "write", version, head: bytes(10), slots: [{ slot: 3, bytes: bytes(size) }], drops: "nothing" });
    return { socket, next, send, ask, write, first: await ask({ kind: "open", token: box, node: nodeId(n) }) };
  };
  const restart = async (given = options, meanwhile?: () => Promise<void>) => {
    await server.close();
    await meanwhile?.();
    server = await start(given);
  };
  return { dataFolder, notices, dial, open, restart, invite: () => server.invite };
}

test.each([true, false])("with mailbox: %s, a tab learns that before it has joined", async (mailbox) => {
  const socket = await (await serve({ mailbox })).dial("");
  socket.send(JSON.stringify(joinMessage("board", nodeId(1), "0".repeat(32))));
  const types: string[] = [];
  for await (const [text] of on(socket, "message"))
    if (types[types.push((JSON.parse(String(text)) as { type: string }).type) - 1] === "joined") break;
  expect(types.includes("mailbox")).toBe(mailbox);
});

test("a box and the marks of its members survive a restart, and only its token opens it", async () => {
  const { open, restart, dataFolder } = await serve();
  const ada = await open(token(1));
  expect(await ada.write(0, 100)).toMatchObject({ outcome: "ok", version: 1 });
  expect(await ada.write(0, 200)).toMatchObject({ outcome: "raced", version: 1 });
  ada.send({ kind: "state", version: 1, isDeposited: true });
  await ada.ask({ kind: "read", slots: [] });
  const bob = await open(token(1), 2);
  bob.send({ kind: "state", version: 0, isDeposited: true });
  await bob.ask({ kind: "read", slots: [] });
  await restart();
  const carol = await open(token(1), 3);
  expect(vouchedFor(carol.first)).toEqual([nodeId(1)]);
  expect((await carol.ask({ kind: "read", slots: [3] })).slots).toEqual([{ slot: 3, bytes: bytes(100) }]);
  const stranger = await open(token(2));
  expect((await stranger.ask({ kind: "read", slots: [3] })).slots).toEqual([{ slot: 3, bytes: bytes(0) }]);
  expect(vouchedFor((await open(token(1), 1)).first)).toEqual([]);
  expect((await stat(join(dataFolder, MAILBOX_FILE))).mode & 0o077).toBe(0);
});

test("a start without the mailbox keeps the hints, drops the marks, and tells the operator", async () => {
  const { open, restart, notices } = await serve();
  const ada = await open(token(1));
  await ada.write(0, 100);
  ada.send({ kind: "state", version: 1, isDeposited: true });
  await ada.ask({ kind: "read", slots: [] });
  await restart({});
  expect(notices).toContainEqual(expect.stringContaining("kept but not served"));
  await restart();
  const { first } = await open(token(1), 2);
  expect([first.version, vouchedFor(first)]).toEqual([1, []]);
});

test("the limit for one address counts across a restart, and spares other addresses", async () => {
  const { open, restart, notices } = await serve({ mailbox: { addressBytesMax: 100_000 } });
  await (await open(token(1))).write(0, 60_000);
  await restart();
  expect((await (await open(token(2))).write(0, 60_000)).outcome).toBe("address");
  expect((await (await open(token(2), 1, "203.0.113.2")).write(0, 60_000)).outcome).toBe("ok");
  expect(notices).toContainEqual(expect.stringContaining("addressBytesMax"));
});

test("the file shrinks when its data is deleted", async () => {
  const { open, restart, dataFolder } = await serve();
  const ada = await open(token(1));
  await ada.write(0, 3_000_000);
  await ada.ask({ kind: "write", version: 1, head: bytes(10), slots: [], drops: "everything" });
  await restart();
  expect((await stat(join(dataFolder, MAILBOX_FILE))).size).toBeLessThan(100_000);
});

test("a corrupt file is set aside, and the server starts with an empty mailbox", async () => {
  const { open, restart, notices, dataFolder } = await serve();
  await (await open(token(1))).write(0, 100);
  await restart(undefined, () => writeFile(join(dataFolder, MAILBOX_FILE), bytes(8_192)));
  expect((await (await open(token(1))).write(0, 100)).outcome).toBe("ok");
  expect(notices).toContainEqual(expect.stringContaining("corrupt"));
  expect(await readdir(dataFolder)).toContain(`${MAILBOX_FILE}.damaged`);
});

test("a recorded mailbox of format 1 opens whole", async () => {
  const { open, restart, dataFolder } = await serve();
  const recorded = gunzipSync(await readFile(new URL("testing/format-1.mailbox.gz", import.meta.url)));
  await restart({ mailbox: { unusedMs: Infinity } }, () => writeFile(join(dataFolder, MAILBOX_FILE), recorded));
  const sealed = new SealedBox("board", new Uint8Array(32), bytes);
  const { first, ask } = await open(sealed.token, 2);
  const { sums, view } = sealed.openHead(first.head)!;
  const parts = [...sums.keys()].filter((part) => sums[part] !== 0);
  const { slots } = await ask({ kind: "read", slots: parts.map((part) => sealed.slotOf(part)) });
  const found = parts.map((part, i) => sealed.openPart(part, slots[i]!.bytes));
  expect(found.map(sumOf)).toEqual(parts.map((part) => sums[part]));
  const values = found.flat().map(({ key, set }) => [key, set.siblings.map(({ value }) => value && utf8Decode(value))]);
  expect(Object.fromEntries(values)).toEqual({ "cards/a": ['"print flyers"'], "cards/b": [null] });
  expect(vouchedFor(first)).toEqual(view!.members.map(({ node }) => node));
});

test("with ownClusterOnly, only the box of the server's cluster opens", async () => {
  const { open, invite } = await serve({ mailbox: true, ownClusterOnly: true });
  const { cluster, secret } = invite();
  expect((await open(token(1))).first.outcome).toBe("refused");
  expect((await open(tokenOf(cluster, Buffer.from(secret, "base64url")))).first.outcome).toBe("ok");
});

test.each([
  ["text", "hello"],
  ["a read before any box is open", requestCodec.encode({ kind: "read", slots: [3] })],
])("a socket that sends %s is closed, and others are still served", async (_, message) => {
  const { dial, open } = await serve();
  const socket = await dial("?mailbox=1");
  socket.send(message);
  await once(socket, "close");
  expect((await open(token(1))).first.outcome).toBe("ok");
});

test("an unknown limit is refused before anything starts", async () => {
  await expect(startServer({ port: 0, mailbox: { maxBytes: 1 } as never })).rejects.toThrow(/maxBytes/);
});

test.each([
  ["198.51.100.7", "1.2.3.4", "198.51.100.7"],
  ["::ffff:198.51.100.7", undefined, "198.51.100.7"],
  ["127.0.0.1", "1.2.3.4, 198.51.100.7, 10.0.0.2", "198.51.100.7"],
  ["::1", "192.168.1.9", "192.168.1.9"],
  ["127.0.0.1", "nonsense", "127.0.0.1"],
  ["2001:DB8:0:1::5", undefined, "2001:db8:0:1"],
  ["2001:db8::5", undefined, "2001:db8:0:0"],
])("a client at %s that is forwarded for %s counts as %s", (remoteAddress, forwarded, expected) => {
  expect(clientAddressOf({ headers: { "x-forwarded-for": forwarded }, socket: { remoteAddress } } as never)).toBe(
    expected,
  );
});
