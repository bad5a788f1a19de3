/** The lazy chunk of `exportJson`. It holds the whole export in memory. */

import type { ExportJsonOptions, Store } from "../api.ts";
import { IncompleteExportError, IncompleteListError } from "../../base/errors.ts";
import { InvalidArgumentError, isPlain } from "../../host/driver/arguments.ts";
import { compareTexts } from "../../reconcile/field-record.ts";
import { hasHeardOfTables, mayHaveTables } from "../store/backup/table-signs.ts";
import { INTERNALS, type StoreInternals } from "../store/internals.ts";
import { FILE_BYTES_MAX, FORMAT, type Item, KINDS } from "./json-format.ts";
import { type GivenOptions, codecKind, meetsCluster, optionsFor, rawBucket, storedItems } from "./stored-items.ts";

const TABLES_MS = 5_000;
const ABSENT = "Devices that are not reachable may have data that this device lacks.";

export async function exportText(store: Store, options: ExportJsonOptions): Promise<string> {
  const { only, signal, incomplete } = options;
  const reserved = only?.find((name) => name.startsWith("$") || name.includes("/"));
  if (reserved !== undefined)
    throw new InvalidArgumentError(
      `The option \`only\` of exportJson has ${JSON.stringify(reserved)}, but takes only the names of your own ` +
        "buckets. Nothing was exported.",
    );
  const gaps = new Set<string>();
  if (!(await meetsCluster(store, signal))) {
    // Lists would only wait for the same members again.
    if (incomplete !== "accept") throw new IncompleteExportError([ABSENT]);
    gaps.add(ABSENT);
  }
  const buckets: [string, object][] = [];
  for (const name of [...new Set(only ?? (await bucketNames(store, gaps, signal)))].sort()) {
    const sections = await sectionsOf(store, name, optionsFor(options.buckets, name), gaps, signal);
    if (sections !== undefined) buckets.push([name, sections]);
  }
  const missing = [...gaps];
  if (missing.length > 0 && incomplete !== "accept") throw new IncompleteExportError(missing);
  const file = { format: FORMAT, ...(missing.length > 0 && { missing }), buckets: Object.fromEntries(buckets) };
  const text = `${JSON.stringify(file, undefined, 2)}\n`;
  if (new Blob([text]).size <= FILE_BYTES_MAX) return text;
  throw new InvalidArgumentError(
    "The JSON file would exceed 64 MiB, which importJson refuses. Nothing was exported. Export fewer buckets with " +
      "`only`, or use `store.export`.",
  );
}

/** Returns the names of the application's buckets, and adds the data outside them to `gaps`. */
async function bucketNames(store: Store, gaps: Set<string>, signal: AbortSignal | undefined): Promise<string[]> {
  const listing = await store
    .listBuckets({ reserved: true, offline: "keep", ...(signal && { signal }) })
    .catch(unlisted);
  if (listing?.complete !== true) gaps.add(ABSENT);
  const names = listing?.map(({ name }) => name) ?? [];
  if (names.includes("$yjs")) gaps.add("The cluster has Yjs documents, which JSON cannot carry.");
  const [host] = (store as unknown as { readonly [INTERNALS]: StoreInternals })[INTERNALS];
  const tables = mayHaveTables(host) ? await store.tables({ timeoutMs: TABLES_MS }).catch(() => undefined) : [];
  if (tables === undefined ? hasHeardOfTables(host) : tables.length > 0)
    gaps.add("The cluster has tables, which are not exported as JSON.");
  return names.filter((name) => !name.startsWith("$"));
}

function unlisted(error: unknown): undefined {
  if (!(error instanceof IncompleteListError)) throw error;
}

/** Undefined if the bucket has nothing to export. */
async function sectionsOf(
  store: Store,
  name: string,
  options: GivenOptions,
  gaps: Set<string>,
  signal: AbortSignal | undefined,
): Promise<object | undefined> {
  const bucket = `The bucket ${JSON.stringify(name)}`;
  if (codecKind(options) === "custom") return void gaps.add(`${bucket} has its own codec.`);
  // One chunk shows that the bucket has files, without loading them all.
  const probe = { prefix: "$chunks/", limit: 1, ...(signal && { signal }) };
  if ((await rawBucket(store, name, {}).list(probe).catch(unlisted))?.length)
    return void gaps.add(`${bucket} has files, which JSON cannot carry.`);
  const { items, unfit, isComplete } = await storedItems(store, name, options, signal);
  if (!isComplete) gaps.add(ABSENT);
  for (const why of new Set(unfit.values())) {
    const keys = [...unfit].filter(([, each]) => each === why).map(([key]) => JSON.stringify(key));
    const what = why === "sealed" ? "need their `seal` in the option `buckets`" : "are not JSON";
    gaps.add(`${bucket} has values that ${what}: ${keys[0]}${keys.length > 1 ? ` and ${keys.length - 1} more` : ""}.`);
  }
  if (items.size === 0) return undefined;

  const sorted = [...items].sort(([a], [b]) => compareTexts(a, b));
  // An object among records is the initial value of a record, and belongs in their section.
  const hasRecords = sorted.some(([, { kind }]) => kind === "records");
  const kindOf = ({ kind, value, hidden }: Item) =>
    hasRecords && kind === "values" && isPlain(value) && hidden.length === 0 ? "records" : kind;
  const section = (title: string, valueOf: (item: Item) => unknown) => {
    const pairs = sorted.map(([key, item]) => [key, valueOf(item)] as const).filter(([, value]) => value !== undefined);
    // `Object.fromEntries` defines properties, so a key named `__proto__` stays an ordinary key.
    return pairs.length > 0 ? [[title, Object.fromEntries(pairs)] as const] : [];
  };
  return {
    ...(options.seal !== undefined && { sealed: true }),
    ...Object.fromEntries([
      ...KINDS.flatMap((kind) => section(kind, (item) => (kindOf(item) === kind ? item.value : undefined))),
      ...section("conflicts", ({ hidden }) => (hidden.length > 0 ? hidden : undefined)),
      ...section("expires", ({ expiresAt }) => expiresAt && new Date(expiresAt).toJSON()),
    ]),
  };
}
