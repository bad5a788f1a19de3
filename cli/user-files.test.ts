/** Tests the operator's configuration files, in the forms that editors, shells and providers produce. */

import { X509Certificate, createPrivateKey } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { newCertificate } from "../src/server/http/certificate.ts";
import { iceServersOf } from "../src/server/ice-refresh.ts";
import { serverOptions } from "../src/server/server-options.ts";
import { UsageError, settingsFrom } from "./settings.ts";

const folder = mkdtempSync(join(tmpdir(), "tabring-user-files-"));
afterAll(() => rmSync(folder, { recursive: true }));
function file(name: string, content: string | Uint8Array): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

const SAVED_AS: Record<string, (text: string) => string | Uint8Array> = {
  "UTF-8 with a byte order mark": (text) => `\uFEFF${text}`,
  "UTF-16LE": (text) => Buffer.from(`\uFEFF${text}`, "utf16le"),
  "UTF-16BE": (text) => Buffer.from(`\uFEFF${text}`, "utf16le").swap16(),
  "UTF-16 without a byte order mark": (text) => Buffer.from(text, "utf16le"),
  "lines that end in CR": (text) => text.replace(/\r?\n/g, "\r"),
  "indented lines": (text) => text.replace(/^/gm, "  "),
};

describe("--ice", () => {
  const list = [{ urls: "turn:one.test", username: "zoë", credential: "hunter2" }];
  const json = JSON.stringify(list, undefined, 2);
  const settings = (content: string | Uint8Array) => settingsFrom(["--ice", file("ice.json", content)], {});

  test.each<readonly [string, string | Uint8Array]>([
    ...Object.entries(SAVED_AS).map(([name, save]) => [name, save(json)] as const),
    ["an RTCConfiguration", JSON.stringify({ iceServers: list, ttl: 86_400 })],
    ["an RTCConfiguration with one server", JSON.stringify({ iceServers: list[0] })],
    ["one server", JSON.stringify(list[0])],
    ["comments and a trailing comma", `// TURN\n${json.replace("}", "},")}`],
  ])("reads a file with %s", async (_, content) => {
    expect(await iceServersOf(settings(content).iceServers!)).toEqual(list);
  });

  test.each([
    ["", "the file is empty"],
    [json.replace('"hunter2"', "hunter2"), "line 5, column 19 (names and strings need straight double quotes)"],
    [json.replace('",', '"'), "line 4, column 5 (comma expected)"],
    [json.slice(0, -1), "unexpected end of file"],
    [Buffer.from(json, "latin1"), "save it as UTF-8"],
    [JSON.stringify({ servers: list }), "an object without `iceServers`"],
    [JSON.stringify({ iceServers: list, iceTransportPolicy: "relay" }), "`iceTransportPolicy` is not supported"],
    [json.replace("credential", "password"), "server 1 is a TURN server without `credential`"],
  ])("names the cause of mistake %#, without the password", (content, cause) => {
    expect(() => settings(content)).toThrow(UsageError);
    expect(() => settings(content)).toThrow(cause);
    expect(() => settings(content)).not.toThrow("hunter2");
  });

  test.each([
    ["stun:one.test?transport=udp", 'remove the part from "?" on'],
    ["stun:one.test,two.test", '"two.test", but the form is stun:HOST'],
    [join(folder, "none.json"), "there is no such file"],
    [folder, "it is a directory"],
    [json, "the path of a JSON file, not its contents"],
  ])("refuses the value %# at the start", (value, cause) => {
    expect(() => settingsFrom(["--ice", value], {})).toThrow(cause);
  });

  test("startServer applies the same rules to a list and to the result of a function", async () => {
    const iceServers = [{ urls: "stun:one.test?transport=udp" }];
    expect(() => serverOptions({ iceServers })).toThrow(/`iceServers`.*with a query.*Nothing was started/);
    await expect(iceServersOf(() => iceServers)).rejects.toThrow("with a query");
  });
});

describe("--cert and --key", async () => {
  const { cert, key } = await newCertificate(["localhost"]);
  const other = await newCertificate(["other.test"]);
  const checked = (certFile: string | Uint8Array, keyFile: string | Uint8Array) => {
    const { https } = settingsFrom(["--cert", file("cert.pem", certFile), "--key", file("key.pem", keyFile)], {});
    return serverOptions({ https }).https;
  };
  const clean = { cert: (cert + other.cert).replaceAll("\r", ""), key };

  test.each(Object.entries(SAVED_AS))("read a chain and its key from files with %s", (_, save) => {
    expect(checked(save(cert + other.cert), save(key))).toEqual(clean);
  });

  test("read a chain that was joined without a line end, and one file that has both parts", () => {
    expect(checked(cert.trim() + other.cert, key)).toEqual(clean);
    expect(() => checked(key + cert, key + cert)).not.toThrow();
  });

  const locked = (type: "pkcs1" | "pkcs8") =>
    createPrivateKey(key).export({ type, format: "pem", cipher: "aes-128-cbc", passphrase: "x" });
  test.each([
    ["its key is empty", cert, ""],
    ["are swapped", key, cert],
    ["must be converted to PEM", new X509Certificate(cert).raw, key],
    ["its key has a password", cert, locked("pkcs8")],
    ["its key has a password", cert, locked("pkcs1")],
    ["must come first in the chain", other.cert + cert, key],
    ["its key is corrupt or incomplete", cert, key.slice(0, 500)],
    ["TLS rejects it or its chain", cert + other.cert.slice(0, 500), key],
  ])("name the cause: %s", (cause, certFile, keyFile) => {
    expect(() => checked(certFile, keyFile)).toThrow(cause);
  });
});
