/** The options that make a bucket a collection of TanStack DB. */

import type { CollectionConfig, PendingMutation } from "@tanstack/db";
import type { Bucket, BucketOptions, Entry, Live, Schema, SchemaOptions, Store } from "../../api.ts";
import { NotReadyError } from "../../../base/errors.ts";
import { WRAP_BUCKET } from "../records/record.ts";
import { CollectionSource } from "./collection-source.ts";
import { PREFIXES, type Settings, type TabringCollectionStatus } from "./collection-sync.ts";
import type { RefusedRow } from "./refused-rows.ts";
import { type Fields, type RowKey, type RowState, rowSchema } from "./rows.ts";
import {
  ANY,
  FUNCTION,
  InvalidArgumentError,
  type Kinds,
  MILLIS_MAX,
  OBJECT,
  TEXT,
  isPlain,
  kind,
  parseArgument,
  parseOptions,
} from "../../../host/driver/arguments.ts";
import { Conversions, OWN_CONVERSIONS } from "../../store/conversions.ts";
import { SCHEMA_OPTIONS, validatorIn } from "../../store/schema.ts";

/** The options of {@link tabringCollectionOptions}. An unknown option causes an error. */
export interface TabringCollectionConfig<Row extends object, Key extends string | number = string> extends Pick<
  CollectionConfig<Row, Key>,
  "id" | "gcTime" | "startSync" | "autoIndex" | "defaultIndexType" | "compare" | "defaultStringCollation"
> {
  /**
   * The store, or the promise from `openStore`. A function is first called when the collection is used. It can return
   * undefined during server-side rendering, and the collection then stays "loading". Once its store has closed,
   * `utils.refresh` calls it again, for example for the next user.
   */
  readonly store: Store | PromiseLike<Store> | (() => Store | PromiseLike<Store> | undefined);
  /** The name of the bucket. */
  readonly bucket: string;
  /** The options of `Store.bucket`, such as `record()`. If they have a schema, also pass that as `schema`. */
  readonly options?: Partial<BucketOptions<NoInfer<Row>>> | Partial<BucketOptions<Record<string, unknown>>>;
  /**
   * Returns a row's whole key in the bucket, including the prefix. An update cannot change it: delete the row and
   * insert another. A stored value for which it returns another key is reported as unreadable.
   */
  readonly getKey: (row: Row) => Key;
  /**
   * Includes only the keys that start with this prefix, or with one of these. A guest must be allowed to list each. A
   * function is called again whenever the store's status changes, so it can depend on the guest's scopes.
   */
  readonly prefix?: string | readonly string[] | ((store: Store) => string | readonly string[]);
  /**
   * How many prefixes are live, starting from the first. Defaults to 16. The others are read in turns, using up to 4
   * more follows: at the start, after `refreshMs`, after a reconnection, and after this collection's writes.
   */
  readonly followsMax?: number;
  /** The pause between two readings of the prefixes beyond `followsMax`, in milliseconds. Defaults to 60,000. */
  readonly refreshMs?: number;
}

/** The `utils` of a collection. Its live values are updated while the collection is in use. */
export type TabringCollectionUtils<Row, Key extends string | number = string> = {
  /** Whether the rows are complete and up to date. The collection itself stays "ready" if access is lost. */
  readonly status: Live<TabringCollectionStatus>;
  /**
   * The writes that were rolled back. Those from the outbox are also in `Store.refusedWrites`, and survive a reload.
   * The last 1,000 whose transaction rejected are kept in memory. If `prefix` is a function, the former include the
   * whole bucket.
   */
  readonly refusedWrites: Live<readonly RefusedRow<Row>[]>;
  /** The entry behind a row. In a bucket of records, pass its `value` to `conflictsOf` or `resolving`. */
  readonly entry: (key: Key) => Entry<Row> | undefined;
  /**
   * The bucket, for example to `get` a row's siblings and end their conflict with a `put`. Throws a `NotReadyError`
   * until the collection has a store.
   */
  readonly bucket: () => Bucket<Row>;
  /** Replaces a closed store, calls `prefix` again, and reads the prefixes that are not live. */
  readonly refresh: () => Promise<void>;
  /**
   * Writes this collection's mutations of a manual transaction. Await it in the `mutationFn`. Deletes are made after
   * the other writes have succeeded. If only some writes take effect, it rejects with a `BulkWriteError`.
   */
  readonly acceptMutations: (transaction: { readonly mutations: readonly object[] }) => Promise<void>;
};

/** A schema whose output also has the fields that a collection adds. */
export type RowSchema<Input, Row> = Schema<Input, Row & RowState> & {
  readonly "~standard": { readonly vendor: string };
};

/** What {@link tabringCollectionOptions} returns, apart from the schema. */
export type TabringCollectionOptions<Row extends object, Key extends string | number = string> = Omit<
  CollectionConfig<Row & RowState, Key, never, TabringCollectionUtils<Row, Key>>,
  "schema" | "utils"
> & { readonly utils: TabringCollectionUtils<Row, Key> };

type Given = TabringCollectionConfig<Fields, RowKey> & Partial<SchemaOptions>;

const CALL = "tabringCollectionOptions";
const NOTHING = "No collection was created.";
const FOLLOWS_MAX = 16;
const REFRESH_MS = 60_000;
const KINDS: Kinds<Given> = {
  store: kind(
    "a store, the promise from `openStore`, or a function that returns one",
    (given) => typeof given === "function" || (isPlain(given) && ("bucket" in given || "then" in given)),
  ),
  bucket: TEXT,
  options: OBJECT,
  getKey: FUNCTION,
  prefix: {
    wanted: "a string, an array of strings or a function",
    own: (given, of) => FUNCTION.own(given, of) ?? PREFIXES.own(given, of),
  },
  followsMax: kind("a whole number, 1 or more", (given) => Number.isSafeInteger(given) && Number(given) >= 1),
  refreshMs: kind("a number of milliseconds, 1,000 or more", (given) => typeof given === "number" && given >= 1_000),
  ...SCHEMA_OPTIONS,
  // TanStack DB validates its own options.
  ...{ id: ANY, gcTime: ANY, startSync: ANY, autoIndex: ANY, defaultIndexType: ANY, compare: ANY },
  defaultStringCollation: ANY,
};

/**
 * Returns the options for TanStack DB's `createCollection` that make a bucket's values its rows. Each value must be an
 * object that contains its key. Throws an `InvalidArgumentError` if an option is invalid.
 *
 * The collection is ready once its lists have loaded, or from the cache if the store is offline. Only the state "live"
 * of `utils.status` says that a missing row does not exist. A transaction settles when the bucket's call does, so
 * offline it completes once the write is in the outbox. The changes of others keep arriving meanwhile, unless a
 * mutation has `optimistic: false`. A sign-out removes all rows, and rolls back uncommitted transactions.
 *
 * An insert never replaces a value. An update writes its changed fields over the latest value, and restores a row that
 * was deleted meanwhile. If somebody else has changed one of those fields, both values are kept, and `$conflict` is
 * true. A `schema` gives the types. Rows have its output, and their changed fields are converted once.
 *
 * ```ts
 * import { createCollection } from "@tanstack/db";
 * import { tabringCollectionOptions } from "tabring/tanstack-db";
 *
 * const getKey = (todo: { id: string; text: string }) => todo.id;
 * const todos = createCollection(tabringCollectionOptions({ store, bucket: "todos", getKey }));
 * await todos.insert({ id: crypto.randomUUID(), text: "Buy tea" }).when("settled");
 * ```
 */
export function tabringCollectionOptions<
  Input extends object,
  Row extends object,
  Key extends string | number = string,
>(
  config: TabringCollectionConfig<NoInfer<Row>, Key> & SchemaOptions<Input, Row>,
): TabringCollectionOptions<Row, Key> & { readonly schema: RowSchema<Input, Row> };
/** Without a schema, the type of the rows is that of the parameter of `getKey`. */
export function tabringCollectionOptions<Row extends object, Key extends string | number = string>(
  config: TabringCollectionConfig<Row, Key> & { readonly schema?: never },
): TabringCollectionOptions<Row, Key>;
export function tabringCollectionOptions(config: unknown): object {
  const given = parseOptions<Given>(CALL, config, KINDS, NOTHING, "refused");
  for (const name of ["store", "bucket", "getKey"] as const)
    parseArgument(`The option \`${name}\` of ${CALL}`, given[name], KINDS[name], NOTHING);
  const { store, bucket: name, options, schema, upgrade, prefix = [""], ...rest } = given;
  const { followsMax = FOLLOWS_MAX, refreshMs = REFRESH_MS, ...common } = rest;
  const inner = (options as Partial<SchemaOptions> | undefined)?.schema;
  if (inner !== undefined && inner !== schema)
    throw new InvalidArgumentError(`\`options\` has a schema of its own. ${NOTHING} Pass that schema as \`schema\`.`);
  // TanStack DB may validate a row before the store is open, so the collection remembers its conversions itself.
  const checks = { ...(schema && { schema, [OWN_CONVERSIONS]: new Conversions(true) }), ...(upgrade && { upgrade }) };
  const codec = WRAP_BUCKET in { ...options } ? undefined : options?.codec;
  const validator = schema && validatorIn({ ...checks, codec: codec as never });
  const source = new CollectionSource(typeof store === "function" ? store : () => store, {
    name,
    options: { ...(options as object), ...checks } as Settings["options"],
    prefix: prefix as Exclude<typeof prefix, string>,
    getKey: common.getKey,
    followsMax,
    refreshMs: Math.min(refreshMs, MILLIS_MAX),
  });
  const utils: TabringCollectionUtils<Fields, RowKey> = {
    status: source.status,
    refusedWrites: source.refused.live,
    entry: (key) => source.sync?.entry(key),
    bucket() {
      if (source.sync !== undefined) return source.sync.bucket;
      throw new NotReadyError("The collection has no store yet. Nothing was sent. Await its `preload()`.");
    },
    refresh: () => source.refresh(),
    acceptMutations: ({ mutations }) => source.accept(mutations as PendingMutation<Fields>[]),
  };
  const write = ({ transaction }: { transaction: { mutations: object[] } }) => utils.acceptMutations(transaction);
  const sync: CollectionConfig<Fields, RowKey>["sync"] = {
    rowUpdateMode: "full",
    sync: (given) => source.start(given),
  };
  const handlers = { onInsert: write, onUpdate: write, onDelete: write };
  return {
    ...common,
    ...(validator && { schema: rowSchema(validator, name, common.getKey, (key) => source.row(key)) }),
    ...handlers,
    sync,
    utils,
  };
}
