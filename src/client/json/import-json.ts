/**
 * The lazy chunk of `importJson`: validates the whole file against the store, and then writes it.
 *
 * New keys are written with `create`. An initial value gives way to any real write and counts once, so an import that
 * runs offline, twice, or on two devices neither hides nor duplicates anything. Limit: WRITES_MAX writes at a time.
 */

import type { ImportJsonOptions, JsonImport, Store } from "../api.ts";
import { BulkWriteError, NotReadyError, SchemaError, TabringError } from "../../base/errors.ts";
import { isPlain } from "../../host/driver/arguments.ts";
import { digestOf } from "../../reconcile/record-format.ts";
import { formsOf } from "../store/buckets/key-forms.ts";
import { extensionHost } from "../store/extension-host.ts";
import { ItemWriter } from "./item-writer.ts";
import { type FileBucket, type FileItem, type JsonFile, quoted, readFile } from "./json-file.ts";
import type { Item, ItemKind } from "./json-format.ts";
import { type GivenOptions, codecKind, meetsCluster, optionsFor, placeOf, storedItems } from "./stored-items.ts";

const WRITES_MAX = 256;
/** Members limit the rate of a guest's requests. */
const GUEST_WRITES_MAX = 8;

interface Step {
  readonly address: string;
  readonly item: FileItem;
  readonly writer: ItemWriter;
  /** How the key's value in the cluster compares with the file's. "unknown" if an absent device may have one. */
  readonly stored: "none" | "unknown" | "equal" | "other";
}

export async function importFile(store: Store, given: unknown, options: ImportJsonOptions): Promise<JsonImport> {
  const { signal, existing = "keep" } = options;
  const file = await readFile(given);
  // A light client or guest that starts offline can still write to its outbox.
  if (store.status.role === "member" && !(await meetsCluster(store, signal)))
    throw new NotReadyError(
      "This device has not met its cluster yet. Nothing was imported. Retry when another member is online, or import " +
        "the file into a new cluster.",
    );
  const planned: Step[][] = [];
  for (const bucket of file.buckets) planned.push(await plan(store, file, bucket, options));
  signal?.throwIfAborted();

  const host = extensionHost(store, "importJson");
  const [written, uncertain, kept, conflictsLeft]: [string[], string[], string[], string[]] = [[], [], [], []];
  const counts = { unchanged: 0, expired: 0 };
  async function run({ address, item, writer, stored }: Step): Promise<unknown> {
    const { key, value, hidden, expiresAt } = item;
    const expiry = expiresAt === undefined ? {} : { expiresMs: Math.ceil(expiresAt - host.wall()) };
    if ((expiry.expiresMs ?? 1) <= 0) return counts.expired++;
    if (stored === "equal") return counts.unchanged++;
    // No write can put a value below a delete.
    if (value === undefined) return hidden.length > 0 && conflictsLeft.push(address);
    if (existing === "replace") await writer.replace(key, item, expiry);
    else if (stored === "other" || !(await writer.create(key, item, expiry))) return kept.push(address);
    // Conflicts need real writes, which could hide a value that this device does not know.
    const mayRestore = existing === "replace" || stored === "none";
    if (hidden.length > 0 && !(mayRestore && (await writer.restoreConflicts(address, key, item, expiry))))
      conflictsLeft.push(address);
    return written.push(address);
  }

  const queue = planned.flat().reverse();
  const errors: unknown[] = [];
  async function work(): Promise<void> {
    while (queue.length > 0 && errors.length === 0 && signal?.aborted !== true) {
      const step = queue.pop()!;
      await run(step).catch((error: unknown) => (uncertain.push(step.address), errors.push(error)));
    }
  }
  await Promise.all(Array.from({ length: host.guest() ? GUEST_WRITES_MAX : WRITES_MAX }, work));
  if (errors.length > 0 || queue.length > 0) {
    const unwritten = queue.reverse().map(({ address }) => address);
    throw new BulkWriteError({ written, unwritten, uncertain }, errors[0] ?? signal?.reason);
  }
  const lists = { kept: kept.sort(), conflictsLeft: conflictsLeft.sort(), missing: file.missing };
  return { written: written.length, ...counts, ...lists };
}

/** Throws an `InvalidJsonError` for anything that would make a write of the bucket fail. */
async function plan(store: Store, { refuse }: JsonFile, bucket: FileBucket, all: ImportJsonOptions): Promise<Step[]> {
  const { name, path } = bucket;
  const options = optionsFor(all.buckets, name);
  if (codecKind(options) === "custom") refuse(path, `the bucket ${quoted(name)} has its own codec, and takes no JSON`);
  const writer = new ItemWriter(store, name, options);
  const noSeal = (): never => refuse(path, `the bucket ${quoted(name)} is sealed, so the import needs its \`seal\``);
  if (bucket.isSealed && options.seal === undefined) noSeal();

  const addresses = new Set<string>();
  const valid = bucket.items.map((given) => {
    const kind = kindIn(options, given) ?? refuse(given.path, `the bucket ${quoted(name)} does not hold ${given.kind}`);
    let [address, value]: [string, unknown] = ["", undefined];
    try {
      address = formsOf(name, given.key, placeOf(options).keys).fresh;
      if (given.value !== undefined) value = writer.checked(address, kind, given.value);
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      const steps = error instanceof SchemaError ? (error.issues[0]?.path ?? []) : [];
      const within = steps.map((step) => String(typeof step === "object" ? step.key : step));
      const why = error instanceof SchemaError ? error.userMessage : error.message.split(/\. Nothing /)[0];
      refuse([...given.path, ...within], `${quoted(given.key)} cannot be stored (${why})`, error);
    }
    if (addresses.has(address)) refuse(given.path, `${quoted(given.key)} is another spelling of an earlier key`);
    addresses.add(address);
    if (!store.can("write", address)) refuse(given.path, `this user may not write ${quoted(address)}`);
    return { address, item: { ...given, kind, value } };
  });

  const { items, unfit, isComplete } = await storedItems(store, name, options, all.signal);
  if (options.seal === undefined && [...unfit.values()].includes("sealed")) noSeal();
  return valid.map(({ address, item }): Step => {
    const key = items.has(item.key) ? item.key : address.slice(name.length + 1);
    const old = items.get(key);
    const isBlocked = unfit.has(key) || (old !== undefined && !canBecome(old, item));
    if (isBlocked && all.existing === "replace")
      refuse(item.path, `${quoted(item.key)} holds another kind of value in the cluster, which cannot be replaced`);
    if (old === undefined && !isBlocked) return { address, item, writer, stored: isComplete ? "none" : "unknown" };
    return { address, item, writer, stored: !isBlocked && areEqual(old!.value, item.value) ? "equal" : "other" };
  });
}

/** The kind as which the bucket stores the item. Undefined if its options rule that out. */
function kindIn(options: GivenOptions, item: Item): ItemKind | undefined {
  const { kind } = item;
  const codec = codecKind(options);
  if (codec === "json") return kind;
  if (codec === "records") return hasOnlyObjects(item) ? "records" : undefined;
  try {
    // Only its codec tells a bucket of counters from one of sets.
    options.codec!.decode(new TextEncoder().encode(kind === "sets" ? '["set/1",[],[]]' : '["counter/1",[]]'));
    return kind === "counters" || kind === "sets" ? kind : undefined;
  } catch {
    return undefined;
  }
}

/** Plain objects are records too. */
function hasOnlyObjects({ value, hidden }: Item): boolean {
  return (value === undefined || isPlain(value)) && hidden.every(isPlain);
}

function canBecome(old: Item, next: Item): boolean {
  return old.kind === next.kind || (hasOnlyObjects(old) && hasOnlyObjects(next));
}

function areEqual(a: unknown, b: unknown): boolean {
  const [one, other] = [JSON.stringify(a), JSON.stringify(b)];
  return one === other || (a !== undefined && b !== undefined && digestOf(one) === digestOf(other));
}
