/**
 * Parses the trace that `tabring/playwright` attaches to a test; `playwright/trace-file.ts` writes it. This
 * checks the file and the outline of each line. Messages and records are checked later, by their wire codecs.
 *
 * Limits: TRACE_BYTES_MAX.
 */

import * as v from "valibot";
import { crc32 } from "../../../../src/base/crc32.ts";
import { type NodeId, isNodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { LabError } from "../worlds/world.ts";

const FORMAT = 3;
/** The fixture keeps 32 Mi characters, and a character takes up to three bytes. */
export const TRACE_BYTES_MAX = 128 * 1_048_576;

const at = v.pipe(v.number(), v.finite());
const object = v.looseObject({});
const ofNode = { at, node: v.custom<NodeId>((data) => typeof data === "string" && isNodeId(data)), party: v.string() };

/** The keys with a write that no node has stored. `refusal` says why the write will not be sent. */
const outbox = v.array(v.object({ key: v.string(), refusal: v.optional(v.string()) }));

const header = v.object({
  title: v.string(),
  error: v.optional(v.string()),
  isTruncated: v.boolean(),
  lines: v.number(),
});
const line = v.variant("what", [
  v.object({
    what: v.literal("action"),
    at,
    label: v.string(),
    sides: v.record(v.string(), v.string()),
    frozen: v.array(v.string()),
  }),
  v.object({ what: v.literal("end"), at }),
  v.object({ what: v.literal("step"), ...ofNode, event: object, effects: v.array(object) }),
  v.object({
    what: v.literal("stored"),
    ...ofNode,
    store: v.picklist(["records", "hints"]),
    address: v.string(),
    record: v.nullable(object),
  }),
  v.object({
    what: v.literal("state"),
    ...ofNode,
    /** Whether the store has just opened. */
    isFirst: v.boolean(),
    state: v.string(),
    role: v.string(),
    faults: v.optional(object),
    view: v.optional(object),
    statistics: v.optional(object),
    /** Absent if it is not known. */
    outbox: v.optional(outbox),
  }),
]);

export type Outbox = v.InferOutput<typeof outbox>;
export type TraceHeader = v.InferOutput<typeof header>;
export type TraceLine = v.InferOutput<typeof line>;
export type ActionLine = Extract<TraceLine, { what: "action" }>;
export type NodeLine = Extract<TraceLine, { node: NodeId }>;

export function badTrace(why: string, advice: string): LabError {
  return new LabError("bad-trace", `${why}. Nothing was opened. ${advice}.`);
}

export function notATrace(): LabError {
  return badTrace(
    "This file is not a Tabring trace",
    'Choose the attachment "tabring-trace" of a test. It ends in .jsonl, and is not Playwright\'s own trace.zip',
  );
}

export function damagedTrace(why: string): LabError {
  return badTrace(`This trace is damaged: ${why}`, "Download it again, or run the test again");
}

/** Returns the lines in the order of the file. Throws a `LabError` with the code "bad-trace". */
export function parseTestTrace(text: string): { readonly header: TraceHeader; readonly lines: readonly TraceLine[] } {
  const [first = "", ...rest] = text.trimEnd().split("\n");
  const start = v.safeParse(v.looseObject({ what: v.literal("tabring-trace"), format: v.number() }), jsonIn(first));
  if (!start.success) throw notATrace();
  if (start.output.format !== FORMAT)
    throw badTrace(
      `This trace has format ${start.output.format}, but this lab reads format ${FORMAT}`,
      "Open it in the lab of the Tabring version that ran the test",
    );
  const head = v.safeParse(header, start.output);
  if (!head.success) throw damagedTrace("line 1 is not valid");
  if (rest.length !== head.output.lines)
    throw damagedTrace(`it has ${rest.length + 1} lines instead of ${head.output.lines + 1}`);
  const lines = rest.map((each, i) => {
    const parsed = v.safeParse(line, jsonIn(each), { abortEarly: true });
    if (!parsed.success) throw damagedTrace(`line ${i + 2} is not valid`);
    return parsed.output;
  });
  return { header: head.output, lines };
}

/** Returns undefined if the text is not JSON. */
function jsonIn(text: string): unknown {
  try {
    return revived(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** Restores the values that JSON cannot express. A reviver of `JSON.parse` could not put `undefined` in an array. */
function revived(data: unknown): unknown {
  if (typeof data !== "object" || data === null) return data;
  if ("$bytes" in data) return Uint8Array.from(String(data.$bytes), (byte) => byte.charCodeAt(0));
  if ("$number" in data) return Number(data.$number);
  if ("$undefined" in data) return undefined;
  if (Array.isArray(data)) return data.map(revived);
  const fields = Object.fromEntries(Object.entries(data).map(([name, value]) => [name, revived(value)]));
  // The fixture cuts long values off, and the codecs would reject a version whose checksum is that of the whole value.
  if ("checksum" in fields && fields["value"] instanceof Uint8Array) fields["checksum"] = crc32(fields["value"]);
  return fields;
}
