/** Reads the file of `importJson`, and checks its shape. Every fault names its line. */

import { InvalidJsonError } from "../../base/errors.ts";
import { isPlain, kind, parseArgument } from "../../host/driver/arguments.ts";
import { isItem } from "../../reconcile/observed-remove-set.ts";
import { HISTORY_FIELD } from "../../reconcile/record-format.ts";
import { VALUE_DEPTH_MAX } from "../store/json.ts";
import { JsonFault, type JsonPath, lineOfPath, parseExactJson } from "../../host/driver/json-text.ts";
import { decodeText } from "../../host/driver/text-encodings.ts";
import { FILE_BYTES_MAX, FORMAT, type Item, type ItemKind, KINDS } from "./json-format.ts";

/** The objects and arrays around a hidden value: the file, `buckets`, the bucket, `conflicts` and the key's array. */
const FRAME_DEPTH = 5;
const ISO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

const FILE = kind(
  "a string, a File, a Blob or bytes",
  (given) =>
    typeof given === "string" || given instanceof Blob || given instanceof ArrayBuffer || ArrayBuffer.isView(given),
);

const isRecord = (value: unknown): boolean => isPlain(value) && !(HISTORY_FIELD in value);

const SHAPES: Record<ItemKind, readonly [wanted: string, fits: (value: unknown) => boolean]> = {
  values: ["a value", () => true],
  records: [`an object without the field "${HISTORY_FIELD}"`, isRecord],
  counters: ["a whole number", Number.isSafeInteger],
  sets: ["an array of strings and numbers", (value) => Array.isArray(value) && value.every(isItem)],
};

export interface FileItem extends Item {
  readonly key: string;
  readonly path: JsonPath;
}

export interface FileBucket {
  readonly name: string;
  readonly path: JsonPath;
  readonly isSealed: boolean;
  readonly items: readonly FileItem[];
}

export interface JsonFile {
  readonly buckets: readonly FileBucket[];
  readonly missing: readonly string[];
  /** Throws an `InvalidJsonError` with the line of `path`. The fault is a clause. */
  readonly refuse: Refuse;
}

type Refuse = (path: JsonPath, fault: string, cause?: unknown) => never;

export async function readFile(given: unknown): Promise<JsonFile> {
  const text = await textOf(parseArgument("The file of importJson", given, FILE, "Nothing was imported."));
  const refuse: Refuse = (path, fault, cause) => {
    const line = lineOfPath(text, path);
    throw Object.assign(new InvalidJsonError(`at line ${line}, ${fault}`, line), cause !== undefined && { cause });
  };
  let root: unknown;
  try {
    root = parseExactJson(text, VALUE_DEPTH_MAX + FRAME_DEPTH);
  } catch (error) {
    throw new InvalidJsonError((error as Error).message, error instanceof JsonFault ? error.line : undefined);
  }
  const format = isPlain(root) ? root["format"] : undefined;
  if (typeof format === "string" && format !== FORMAT && format.startsWith("tabring-json/"))
    refuse(["format"], `the format is not "${FORMAT}", so the file may come from a newer release of this application`);
  if (format !== FORMAT) refuse(["format"], `"format": "${FORMAT}" is missing, so this is not a file from exportJson`);
  const { buckets, missing = [] } = objectAt(root, [], refuse, ["format", "missing", "buckets"]);
  if (!Array.isArray(missing) || !missing.every((gap) => typeof gap === "string"))
    return refuse(["missing"], '"missing" must be an array of strings');
  const all = Object.entries(objectAt(buckets, ["buckets"], refuse));
  return { buckets: all.map(([name, sections]) => bucketOf(name, sections, refuse)), missing, refuse };
}

async function textOf(file: string | Blob | ArrayBuffer | Uint8Array): Promise<string> {
  const size = typeof file === "string" ? file.length : file instanceof Blob ? file.size : file.byteLength;
  if (size > FILE_BYTES_MAX) throw new InvalidJsonError("it is larger than 64 MiB");
  if (typeof file === "string") return file.replace(/^\uFEFF+/, "");
  const bytes = new Uint8Array(await new Blob([file as BlobPart]).arrayBuffer());
  try {
    return decodeText(bytes, "strict");
  } catch (error) {
    throw new InvalidJsonError((error as Error).message);
  }
}

/** A misspelled name must not make the import skip its data, so any name outside `known` is refused. */
function objectAt(value: unknown, path: JsonPath, refuse: Refuse, known?: readonly string[]): Record<string, unknown> {
  if (!isPlain(value)) return refuse(path, `${quoted(path.at(-1)!)} must be an object`);
  const other = known && Object.keys(value).find((name) => !known.includes(name));
  if (other !== undefined) refuse([...path, other], `${quoted(other)} is not one of ${known!.map(quoted).join(", ")}`);
  return value;
}

function bucketOf(name: string, given: unknown, refuse: Refuse): FileBucket {
  const path = ["buckets", name];
  // Reserved buckets hold users and settings, which a file from somebody else must not change.
  if (name === "" || name.startsWith("$") || name.includes("/"))
    refuse(path, `the bucket's name ${quoted(name)} must not be empty, start with "$" or contain "/"`);
  const { sealed = false, ...sections } = objectAt(given, path, refuse, ["sealed", ...KINDS, "conflicts", "expires"]);
  if (typeof sealed !== "boolean") return refuse([...path, "sealed"], '"sealed" must be true or false');
  const entriesOf = (section: string) =>
    Object.entries(section in sections ? objectAt(sections[section], [...path, section], refuse) : {}).map(
      ([key, value]) => ({ key, value, path: [...path, section, key] }),
    );

  const items = new Map<string, FileItem>();
  for (const kind of KINDS)
    for (const entry of entriesOf(kind)) {
      const [wanted, fits] = SHAPES[kind];
      if (!fits(entry.value)) refuse(entry.path, `${quoted(entry.key)} in "${kind}" must be ${wanted}`);
      if (items.has(entry.key)) refuse(entry.path, `the key ${quoted(entry.key)} is in two sections of its bucket`);
      items.set(entry.key, { ...entry, kind, hidden: [] });
    }
  for (const entry of entriesOf("conflicts")) {
    const item = items.get(entry.key) ?? { ...entry, kind: "values", value: undefined };
    const hidden: unknown = entry.value;
    if (item.kind === "counters" || item.kind === "sets") refuse(entry.path, `${item.kind} have no conflicts`);
    const [wanted, fits] = SHAPES[item.kind];
    if (!Array.isArray(hidden) || !hidden.every(fits))
      return refuse(entry.path, `${quoted(entry.key)} in "conflicts" must be an array, each item ${wanted}`);
    items.set(entry.key, { ...item, hidden });
  }
  for (const { key, value, path: at } of entriesOf("expires")) {
    const expiresAt = typeof value === "string" && ISO_TIME.test(value) ? Date.parse(value) : NaN;
    if (Number.isNaN(expiresAt)) refuse(at, `the expiry of ${quoted(key)} must be a time like "2030-01-31T12:00:00Z"`);
    items.set(key, { ...(items.get(key) ?? refuse(at, `${quoted(key)} has an expiry but no value`)), expiresAt });
  }
  return { name, path, isSealed: sealed, items: [...items.values()] };
}

/** A name may be as long as the file. */
export function quoted(name: string): string {
  return JSON.stringify(name.length > 60 ? `${name.slice(0, 60)}…` : name);
}
