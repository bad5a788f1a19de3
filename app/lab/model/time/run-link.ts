/**
 * Encodes a run as a string for a URL fragment: its options, its timed actions, and the position to show. The string is
 * a version, a dot, and the base64url encoding of checksummed bytes. Each run has exactly one encoding. A modified
 * string is rejected entirely with a `LabError` (bad-run).
 *
 * Times are stored as ticks since the previous action. Limits: TEXT_LENGTH_MAX, and the limits on options, actions and
 * runs.
 */

import { fromBase64UrlEncoded, toBase64UrlEncoded } from "lib0/buffer";
import { crc32 } from "../../../../src/base/crc32.ts";
import type { ClusterParameters, PlacementStrategy } from "../../../../src/core/dynamo/protocol/config.ts";
import { MalformedMessageError } from "../../../../src/base/errors.ts";
import type { Millis } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { TokenSwap } from "../../../../src/core/dynamo/load/load-plan.ts";
import {
  boolean,
  choice,
  exactly,
  type Field,
  list,
  optional,
  type PlainField,
  struct,
  text as textField,
  uint,
} from "../../../../src/host/wire/fields.ts";
import {
  type Decoder,
  bytesLeft,
  finishDecoding,
  finishEncoding,
  readBoolean,
  readByte,
  readText,
  readUint,
  readUint32,
  startDecoding,
  startEncoding,
  writeBoolean,
  writeByte,
  writeRaw,
  writeText,
  writeUint,
  writeUint32,
} from "../../../../src/host/wire/primitives.ts";
import { type LabAction, type PutContext, SWAPS_MAX, validateAction } from "../worlds/actions.ts";
import { type LabOptions, type StartingNode, validateOptions } from "../worlds/options.ts";
import { ACTS_MAX, RUN_MS_MAX, type Run, TICKS_PER_MS, tickAt } from "./timeline.ts";
import { LabError } from "../worlds/world.ts";

const VERSION = "1";
export const TEXT_LENGTH_MAX = 200_000;
const TEXT_BYTES_MAX = 8_192;
const NAMES_MAX = 512;

/** A run and the time at which to open it. */
export interface RunLink {
  readonly run: Run;
  readonly position: Millis;
}

const text = textField("a text", 0, TEXT_BYTES_MAX);
const name = textField("a name", 1, 64);
const names = list("nodes", NAMES_MAX, 1, name);
const flag = boolean("a flag");
const whole = uint("a number");
const maybe = optional("a field", whole);
const context = choice<PutContext>("a context", ["seen", "own", "none"]);
const swaps = list("swaps", SWAPS_MAX, 2, exactly(2, uint("a token")) as Field<unknown> as Field<TokenSwap>);
/** A signed integer, encoded as a sign flag followed by the absolute value. */
const signed: PlainField<number> = {
  write: (encoder, value) => {
    writeBoolean(encoder, value < 0);
    writeUint(encoder, Math.abs(value));
  },
  read: (decoder) => {
    const isNegative = readBoolean(decoder, "a sign");
    const size = readUint(decoder, "a number", isNegative ? 1 : 0);
    return isNegative ? -size : size;
  },
};

/**
 * A codec for each field of an action. The codecs are loosely typed, so a plain string codec can serve any string type;
 * `validateAction` checks the decoded value.
 */
type ActionFields<Act> = { readonly [Name in Exclude<keyof Act, "do">]-?: Field<unknown> };

/** The tag byte of each action kind, which must never change, and its fields in order. */
const FORMS: {
  readonly [Kind in LabAction["do"]]: readonly [byte: number, ActionFields<Extract<LabAction, { do: Kind }>>];
} = {
  put: [1, { node: text, key: text, value: text, context, w: maybe }],
  delete: [2, { node: text, key: text, context, w: maybe }],
  get: [3, { node: text, key: text, r: maybe }],
  bucket: [4, { node: text, bucket: text, policy: text, r: maybe, w: maybe }],
  join: [5, { name: text, capacity: whole, zone: text, via: text, light: flag }],
  leave: [6, { node: text, planned: maybe }],
  remove: [7, { node: text, target: text, force: flag, planned: maybe }],
  crash: [8, { node: text }],
  close: [9, { node: text }],
  restart: [10, { node: text }],
  freeze: [11, { node: text, forMs: whole }],
  thaw: [12, { node: text }],
  wipe: [13, { node: text, successor: text }],
  cut: [14, { side: names, other: names }],
  "cut-one-way": [15, { from: names, to: names }],
  heal: [16, {}],
  slow: [17, { node: text, factor: whole }],
  gray: [18, { node: text, byMs: maybe }],
  loss: [19, { perMille: whole }],
  skew: [20, { node: text, byMs: signed }],
  "disk-full": [21, { node: text, full: flag }],
  "flip-bit": [22, { node: text, key: text }],
  "disk-slow": [23, { node: text, factor: whole }],
  hide: [24, { node: text, throttleMs: whole }],
  unhide: [25, { node: text }],
  drop: [26, { flight: whole }],
  delay: [27, { flight: whole, byMs: whole }],
  duplicate: [28, { flight: whole }],
  load: [
    29,
    { bucket: text, perSecond: whole, readsPercent: whole, keys: whole, zipf: flag, seed: whole, forMs: whole },
  ],
  latency: [30, { nodes: names, byMs: whole }],
  catch: [31, { from: text, to: text, kind: text, how: text, byMs: whole }],
  move: [32, { node: text, swaps, planned: whole }],
  server: [33, { down: flag }],
  call: [34, { node: text, store: text, how: text, key: text, value: text }],
  "table-settings": [
    35,
    { node: text, writes: whole, mode: text, burstSeconds: whole, splitAtBytes: maybe, splitAtWrites: maybe },
  ],
  "table-load": [36, { perSecond: whole, keys: text, forMs: whole }],
};
const KINDS = new Map(Object.entries(FORMS).map(([kind, [byte]]) => [byte, kind as LabAction["do"]]));

/** Throws `LabError` (bad-run) if the run is invalid or too long for a link. */
export function encodeRun({ run, position }: RunLink): string {
  const fault = validateRun(run, position);
  if (fault !== undefined) throw badRun(fault);
  const acts = run.acts.map(({ at, act }, i) => ({ ticks: (at - (run.acts[i - 1]?.at ?? 0)) * TICKS_PER_MS, act }));
  const encoder = startEncoding();
  content.write(encoder, { options: run.options, acts, ticks: Math.floor(position * TICKS_PER_MS) }, undefined);
  // Most runs have no copies, and their links end here.
  if (run.options.copyBytesMax !== undefined) writeUint(encoder, run.options.copyBytesMax);
  const body = finishEncoding(encoder);
  const sealed = startEncoding();
  writeRaw(sealed, body);
  writeUint32(sealed, crc32(body));
  const link = `${VERSION}.${toBase64UrlEncoded(finishEncoding(sealed))}`;
  if (link.length > TEXT_LENGTH_MAX) throw badRun("it is too long for a link");
  return link;
}

/** Throws `LabError` (bad-run) unless the string was produced by `encodeRun`. */
export function decodeRun(link: string): RunLink {
  if (link.length > TEXT_LENGTH_MAX) throw badRun("it is too long");
  const [, version, base64 = ""] = /^(\d{1,6})\.([A-Za-z0-9_-]*)$/.exec(link) ?? [];
  if (version === undefined) throw badRun("it is not a link to a run");
  if (version !== VERSION) throw badRun(`it has version ${version}, and this build reads version ${VERSION}`);
  const bytes = bytesOf(base64);
  if (bytes === undefined || bytes.length < 4) throw badRun("it was truncated or modified");
  try {
    const body = bytes.subarray(0, bytes.length - 4);
    if (readUint32(startDecoding(bytes.subarray(bytes.length - 4)), "the checksum") !== crc32(body))
      throw badRun("its checksum does not match, so it was truncated or modified");
    return readLink(startDecoding(body));
  } catch (error) {
    if (error instanceof MalformedMessageError) throw badRun(error.message);
    throw error;
  }
}

function readLink(decoder: Decoder): RunLink {
  const { options: usual, acts, ticks } = content.read(decoder, undefined);
  const options = bytesLeft(decoder) === 0 ? usual : { ...usual, copyBytesMax: readUint(decoder, "a budget", 1) };
  finishDecoding(decoder);
  let at = 0;
  const run = { options, acts: acts.map((each) => ({ at: (at += each.ticks / TICKS_PER_MS), act: each.act })) };
  const fault = validateRun(run, ticks / TICKS_PER_MS);
  if (fault !== undefined) throw badRun(fault);
  return { run, position: ticks / TICKS_PER_MS };
}

function validateRun({ options, acts }: Run, position: Millis): string | undefined {
  if (acts.length > ACTS_MAX) return `it has more than ${ACTS_MAX} actions`;
  if (!(position >= 0 && position <= RUN_MS_MAX)) return "its position is out of range";
  let before = 0;
  for (const { at, act } of acts) {
    if (!(at >= before && at <= RUN_MS_MAX && tickAt(at) === at)) return "its action times are invalid or out of order";
    before = at;
    const fault = validateAction(act);
    if (fault !== undefined) return fault;
  }
  return validateOptions(options);
}

/** Each node is usually its own zone, which is encoded as an empty string. */
const zone: Field<string, StartingNode> = {
  write: (encoder, given, node) => writeText(encoder, given === node.name ? "" : given),
  read(decoder, node) {
    const given = readText(decoder, "a zone", 0, 256);
    if (given === node.name) throw badRun("its encoding is not canonical");
    return given === "" ? node.name : given;
  },
};
const options = struct<Omit<LabOptions, "copyBytesMax">>({
  seed: whole,
  nodes: list("nodes", NAMES_MAX, 3, struct<StartingNode>({ name, capacity: whole, zone })),
  parameters: struct<ClusterParameters>({
    n: whole,
    r: whole,
    w: whole,
    partitions: whole,
    placement: uint("the placement", 1, 3) as Field<number> as Field<PlacementStrategy>,
    tokensPerNode: whole,
  }),
  latencyMs: struct<LabOptions["latencyMs"]>({ min: whole, max: whole }),
  jitterMs: whole,
  removeAfterMs: maybe,
  reapAfterMs: maybe,
});

const act: PlainField<LabAction> = {
  write(encoder, given) {
    const [byte, fields] = FORMS[given.do];
    writeByte(encoder, byte);
    struct<object>(fields).write(encoder, given, undefined);
  },
  read(decoder) {
    const byte = readByte(decoder, "a kind of act");
    const kind = KINDS.get(byte);
    if (kind === undefined) throw badRun(`it has an action of kind ${byte}, which this build does not support`);
    return { do: kind, ...struct<object>(FORMS[kind][1]).read(decoder, undefined) } as LabAction;
  },
};
type TimedAct = { ticks: number; act: LabAction };
const content = struct<{ options: LabOptions; acts: readonly TimedAct[]; ticks: number }>({
  options,
  acts: list("acts", ACTS_MAX, 2, struct<TimedAct>({ ticks: uint("a time", 0, RUN_MS_MAX * TICKS_PER_MS), act })),
  ticks: uint("the position"),
});

function badRun(fault: string): LabError {
  return new LabError("bad-run", `This link cannot be opened: ${fault}. Nothing was changed. Ask for the link again.`);
}

/** Returns undefined if the input is not base64url or has leftover bits. */
function bytesOf(base64: string): Uint8Array | undefined {
  if (base64.length % 4 === 1) return undefined;
  const bytes = fromBase64UrlEncoded(base64);
  return toBase64UrlEncoded(bytes) === base64 ? bytes : undefined;
}
