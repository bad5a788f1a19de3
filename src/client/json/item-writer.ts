/** Validates and writes the items of one bucket for `importJson`, through the bucket's ordinary calls. */

import type { Bucket, Store } from "../api.ts";
import { SchemaError, ValueTooLargeError } from "../../base/errors.ts";
import { VALUE_BYTES_MAX } from "../../core/dynamo/protocol/identifiers.ts";
import { MARK_LENGTH_MAX } from "../../core/tables/table-request.ts";
import { encodeJson } from "../../reconcile/canonical-json.ts";
import { type SetItem, setToJson } from "../../reconcile/observed-remove-set.ts";
import { digestOf } from "../../reconcile/record-format.ts";
import { sharesToJson } from "../../reconcile/up-down-counter.ts";
import { type Counter, add, counter, excluding, including, setOf } from "../bindings/counters-and-sets.ts";
import { edited, record } from "../bindings/records/record.ts";
import { pause } from "../offline/kept-requests.ts";
import { type ExtensionHost, extensionHost } from "../store/extension-host.ts";
import { exactJson } from "../store/json.ts";
import { type SchemaValidator, validatorIn } from "../store/schema.ts";
import type { Item, ItemKind } from "./json-format.ts";
import { type GivenOptions, placeOf, rawBucket } from "./stored-items.ts";

/** Sealing makes a value this much longer. */
const SEAL_BYTES = 48;
/** Browsers may round their clock to two milliseconds. */
const TICK_MS = 5;
/** Each call of `including` takes its items as arguments, whose number the stack limits. */
const ARGUMENTS_MAX = 10_000;

type Fields = Record<string, unknown>;
type Expiry = { readonly expiresMs?: number };

export class ItemWriter {
  readonly #host: ExtensionHost;
  readonly #raw: Bucket<Uint8Array>;
  readonly #open: (kind: ItemKind) => Bucket<unknown>;
  readonly #validator: SchemaValidator | undefined;
  readonly #bytesMax: number;
  readonly #buckets = new Map<ItemKind, Bucket<unknown>>();

  constructor(store: Store, name: string, options: GivenOptions) {
    const { schema, upgrade } = options;
    const checks = schema && { schema, ...(upgrade && { upgrade }) };
    const types = { values: { overwrites: "nothing" }, records: record(), counters: counter(), sets: setOf() };
    this.#host = extensionHost(store, "importJson");
    this.#raw = rawBucket(store, name, options);
    this.#open = (kind) => store.bucket(name, { ...(types[kind] as object), ...placeOf(options), ...checks });
    this.#validator = validatorIn({ ...checks });
    this.#bytesMax = VALUE_BYTES_MAX - (options.seal ? SEAL_BYTES : 0) - (schema ? MARK_LENGTH_MAX : 0);
  }

  #bucket<Value>(kind: ItemKind): Bucket<Value> {
    if (!this.#buckets.has(kind)) this.#buckets.set(kind, this.#open(kind));
    return this.#buckets.get(kind) as Bucket<Value>;
  }

  /** Returns the value as an export would show it after the import. Throws if writing it would fail. */
  checked(address: string, kind: ItemKind, given: unknown): unknown {
    const validator = this.#validator;
    let [value, bytes]: [unknown, Uint8Array | undefined] = [given, undefined];
    if (kind === "counters" || kind === "sets") {
      bytes = initialBytes(kind, given);
      const decoded = decode(kind, bytes);
      const issues = validator && issuesOf(() => validator.read(address, decoded));
      if (issues) throw new SchemaError(address, issues, "write", given);
      if (kind === "sets") value = [...(decoded as Set<SetItem>)];
    } else if (validator !== undefined) {
      // A file may be older than the schema.
      const isReadable = issuesOf(() => validator.read(address, given)) === undefined;
      const convert = isReadable ? validator.conversionOf(given) : undefined;
      value = validator.write(address, convert ? convert(given) : given);
    }
    const size = (bytes ?? exactJson().encode(value)).length;
    if (size > this.#bytesMax) throw new ValueTooLargeError(size, this.#bytesMax);
    return value;
  }

  /** Resolves with false if the key has a value or was deleted. */
  async create(key: string, { kind, value }: Item, expiry: Expiry): Promise<boolean> {
    const initial = kind === "counters" || kind === "sets" ? decode(kind, initialBytes(kind, value)) : value;
    return (await this.#bucket(kind).create(key, initial, expiry)).created;
  }

  async replace(key: string, { kind, value }: Item, expiry: Expiry): Promise<unknown> {
    if (kind === "values") {
      const { context } = await this.#raw.get(key);
      return this.#bucket(kind).put(key, value, { context, ...expiry });
    }
    if (kind === "records") {
      // A put writes the fields that differ from the last read. It also repairs a record that fails the schema.
      await this.#bucket(kind).getMany([key]);
      return this.#bucket(kind).put(key, value, expiry);
    }
    if (kind === "counters")
      return this.#bucket<Counter>(kind).update(key, (old) => add((value as number) - (old?.total ?? 0))(old), expiry);
    const wanted = new Set(value as SetItem[]);
    const change = (old: ReadonlySet<SetItem> | undefined) => {
      const surplus = [...(old ?? [])].filter((item) => !wanted.has(item));
      const lacking = [...wanted].filter((item) => old?.has(item) !== true);
      const changes = [
        ...slices(surplus).map((some) => excluding(...some)),
        ...slices(lacking).map((some) => including(...some)),
      ];
      return changes.reduce((set, each) => each(set), old ?? including<SetItem>()<SetItem>(undefined));
    };
    return this.#bucket<ReadonlySet<SetItem>>(kind).update(key, change, expiry);
  }

  /**
   * Stores the hidden values of a key that has just been written, and then its value again, because the newest write is
   * shown. Resolves with false if a value is invalid.
   */
  async restoreConflicts(
    address: string,
    key: string,
    { kind, value, hidden }: Item,
    expiry: Expiry,
  ): Promise<boolean> {
    let others: unknown[];
    try {
      others = hidden.map((one) =>
        this.checked(address, kind, kind === "records" ? { ...(value as Fields), ...(one as Fields) } : one),
      );
    } catch {
      return false;
    }
    if (kind === "records") {
      const names = new Set(hidden.flatMap((fields) => Object.keys(fields as Fields)));
      // If somebody has removed a field from the file, its hidden value would take its place.
      if ([...names].some((name) => !Object.hasOwn(value as Fields, name))) return false;
      const shown = Object.fromEntries(Object.entries(value as Fields).filter(([name]) => names.has(name)));
      // A form that started empty has seen no value of these fields, and so replaces none.
      const edits = [...hidden]
        .reverse()
        .concat(shown)
        .map((fields) => edited<Fields>({}, fields as Fields));
      await Promise.all(edits.map((edit) => this.#bucket<Fields>(kind).update(key, edit)));
    } else {
      const { context } = await this.#raw.get(key);
      const put = (one: unknown) => this.#bucket(kind).put(key, one, { context, ...expiry });
      // Of writes in the same millisecond, any may count as the newest.
      await Promise.all([...others.map(put), pause(this.#host, TICK_MS).then(() => put(value))]);
    }
    return true;
  }
}

function issuesOf(read: () => unknown): SchemaError["issues"] | undefined {
  try {
    return void read();
  } catch (error) {
    if (error instanceof SchemaError) return error.issues;
    throw error;
  }
}

/** The actor is derived from the value, so a counter that two devices import at the same time counts once. */
function initialBytes(kind: "counters" | "sets", value: unknown): Uint8Array {
  const actor = `#${digestOf(JSON.stringify(value))}`;
  if (kind === "counters") return encodeJson(sharesToJson(new Map([[actor, [1, value as number]]])));
  const items = new Map((value as SetItem[]).map((item) => [item, [[actor, 1] as const]]));
  return encodeJson(setToJson({ seen: new Map([[actor, 1]]), items }));
}

function decode(kind: "counters" | "sets", bytes: Uint8Array): unknown {
  return (kind === "counters" ? counter() : setOf()).codec.decode(bytes);
}

function slices(items: readonly SetItem[]): SetItem[][] {
  const length = Math.ceil(items.length / ARGUMENTS_MAX);
  return Array.from({ length }, (_, at) => items.slice(at * ARGUMENTS_MAX, (at + 1) * ARGUMENTS_MAX));
}
