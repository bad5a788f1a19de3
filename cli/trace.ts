/** `tabring trace`: serves a test's trace and the page that shows it, until it is interrupted. */

import { once } from "node:events";
import { decodeText } from "../src/host/driver/text-encodings.ts";
import { readUserFile } from "../src/server/user-files.ts";
import { usageFailure } from "./arguments.ts";
import { builtFolder } from "./built-folder.ts";
import type { Command } from "./command.ts";
import { type LocalPage, serveLocalPage } from "./local-page.ts";

/** The path at which `app/trace-viewer/main.ts` looks for the trace. */
const TRACE_PATH = "/tabring-trace.jsonl";
const HEADER = Buffer.from('{"what":"tabring-trace"');

export const trace: Command = {
  summary: "show the trace of a failed Playwright test in a browser",
  operands: ["FILE"],
  details: `Prints the address of a page that shows the trace: the devices and the server, their requests and
messages, and each key's history. Only this computer can reach the page. FILE is the attachment "tabring-trace"
of a test that uses tabring/playwright.

  tabring trace test-results/notes-a-note-survives-a-crash/tabring-trace.jsonl`,
  flags: { port: ["N", "port to listen on (default: any free port)"] },
  isOffline: true,
  async run({ operands: [file], flags: { port = "0" }, isJson, terminal, signal }) {
    if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535)
      throw usageFailure(`--port is ${JSON.stringify(port)}`, "Use a number up to 65535, or 0 for any free port");
    // The file is read once, because the next run of the tests deletes it.
    const bytes = traceIn(file!);
    const served = await serveTrace(builtFolder("trace-viewer"), bytes, Number(port));
    try {
      if (isJson) await terminal.json({ address: served.address });
      else await terminal.lines([`The trace is at ${served.address}`, "Ctrl-C stops this server."]);
      if (!signal.aborted) await once(signal, "abort");
    } finally {
      served.close();
    }
  },
};

/** Checks only the beginning. The page checks the rest. */
export function traceIn(file: string): Uint8Array {
  const advice = `Pass the tabring-trace.jsonl of a failed test, not Playwright's own trace.zip`;
  let bytes: Uint8Array;
  try {
    bytes = Buffer.from(decodeText(readUserFile(file), "lenient").replace(/\r\n?/g, "\n").trimStart());
  } catch (error) {
    throw usageFailure(`${JSON.stringify(file)} cannot be opened: ${(error as Error).message}`, advice);
  }
  if (HEADER.equals(bytes.subarray(0, HEADER.length))) return bytes;
  throw usageFailure(`${JSON.stringify(file)} is not a Tabring trace`, advice);
}

/** @throws ListenError */
export function serveTrace(folder: string, bytes: Uint8Array, port: number): Promise<LocalPage> {
  return serveLocalPage(folder, port, {
    [TRACE_PATH]: (_, response) => void response.writeHead(200, { "Content-Type": "application/jsonl" }).end(bytes),
  });
}
