import { once } from "node:events";
import { mkdtemp, readFile, rm, stat } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { validateCertificate, keepCertificate, newCertificate, ownCertificate } from "./certificate.ts";
import { inviteLines } from "../invite-lines.ts";
import { startSignaling } from "./http-server.ts";
import { startServer } from "../store-server.ts";

const DAY_MS = 86_400_000;
/** This certificate is valid for half a day. */
const given = await newCertificate(["localhost", "school.test"], Date.now() - 29.5 * DAY_MS);

let dataFolder: string;
beforeEach(async () => {
  dataFolder = await mkdtemp(join(tmpdir(), "tabring-https-"));
  onTestFinished(() => rm(dataFolder, { recursive: true }));
});

test("a self-signed certificate is private and survives a restart, and plain HTTP still works", async () => {
  let ca: string | undefined;
  for (let i = 0; i < 2; i++) {
    const server = await startServer({ port: 0, dataFolder, https: true });
    onTestFinished(() => server.close());
    ca ??= await readFile(join(dataFolder, "tabring.pem"), "utf8");
    await once(new WebSocket(`wss://${server.address.host}/signal`, { ca }), "open");
    await once(new WebSocket(server.invite.seeds[0]!), "open");
    expect((await fetch(`http://${server.address.host}/health`)).status).toBe(200);
    await server.close();
  }
  if (process.platform !== "win32") expect((await stat(join(dataFolder, "tabring.pem"))).mode & 0o077).toBe(0);
});

test("a certificate that expires within a day is replaced, and an invalid one is reported", async () => {
  await keepCertificate(dataFolder, given);
  const { key } = await ownCertificate(dataFolder, []);
  expect(validateCertificate({ ...given, key })).toBe("the key belongs to another certificate");
  expect(validateCertificate(given, Date.now() + DAY_MS)).toContain("expired");
});

test("with a given certificate, phones are invited as full members under its name", async () => {
  const server = await startServer({ port: 0, host: "0.0.0.0", dataFolder, https: given });
  onTestFinished(() => server.close());
  const { port } = server.address;
  const fields = `#cluster=${server.invite.cluster}&secret=${server.invite.secret}`;
  expect(inviteLines(server, "./").slice(0, 2)).toEqual([
    `Invite: http://localhost:${port}/${fields}`,
    `Invite for phones: https://school.test:${port}/${fields}`,
  ]);
  await once(new WebSocket(`wss://localhost:${port}/signal`, { ca: given.cert }), "open");
});

test.each(["", "\x16", "\x16 no handshake"])("a connection that sends only %j is closed", async (text) => {
  const server = await startSignaling({ port: 0, certificate: given, limits: { requestWithinMs: 20 } });
  onTestFinished(() => server.close());
  const socket = connect(server.port, "127.0.0.1").on("error", () => {});
  socket.resume().write(text);
  await new Promise((resolve) => socket.once("close", resolve));
  expect(socket.destroyed).toBe(true);
});
