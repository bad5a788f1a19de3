import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { type IncomingMessage, get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { CommandRun } from "./testing/command-run.ts";
import { serveTrace, traceIn } from "./trace.ts";

const folder = await mkdtemp(join(tmpdir(), "tabring-trace-"));
await writeFile(join(folder, "index.html"), "the viewer");
afterAll(() => rm(folder, { recursive: true }));

test.each([
  [[], "FILE"],
  [[join(folder, "absent.jsonl")], "there is no such file"],
  [[folder], "it is a directory"],
  [[join(folder, "index.html")], "is not a Tabring trace"],
  [[join(folder, "index.html"), "--port", "70000"], "up to 65535"],
])("wrong arguments of trace are a usage error (%#)", async (args, text) => {
  const { code, errors } = await new CommandRun(["trace", ...args]).ended;
  expect([code, errors]).toEqual([2, expect.stringContaining(text)]);
});

test("the viewer and the trace are served on loopback, and not under another host name", async () => {
  const served = await serveTrace(folder, Buffer.from("the trace"), 0);
  onTestFinished(() => served.close());
  const [page, trace] = [new URL(served.address), new URL("tabring-trace.jsonl", served.address)];
  expect(page.hostname).toBe("127.0.0.1");
  expect([await (await fetch(page)).text(), await (await fetch(trace)).text()]).toEqual(["the viewer", "the trace"]);
  expect((await fetch(new URL("absent.js", page))).status).toBe(404);
  const [response] = (await once(get(trace, { headers: { host: "other.test" } }), "response")) as [IncomingMessage];
  expect((await fetch(trace, { headers: { origin: "http://other.test" } })).status).toBe(403);
  expect(response.resume().statusCode).toBe(403);
});

test.each(["utf8", "utf16le"] as const)("a trace in %s with a byte order mark and CRLF is read", async (encoding) => {
  const file = join(folder, `${encoding}.jsonl`);
  await writeFile(file, '\uFEFF{"what":"tabring-trace"}\r\n{}\r\n', encoding);
  expect(Buffer.from(traceIn(file)).toString()).toBe('{"what":"tabring-trace"}\n{}\n');
});
