/**
 * The keys that each reaction has yet to look at on this server. A key's mark is stored in the same transaction as its
 * record, so a crash loses no change, and a start reads only the marks. The rows, in the store "meta":
 *
 *   reaction/of/NAME       "on BUCKET", or "off BUCKET" once the reaction has been removed
 *   reaction/due/NAME/KEY  a mark: "old" if the key was there before the reaction or this server, and otherwise ""
 *   reaction/run           a hash of the node's state as this code last stored it. Every run of a node changes that
 *                          state, so a mismatch shows that another release has run, which may have written no marks
 *   reaction/gone/NAME/ID  a mark whose key a purge has taken off the disk, with that key encrypted
 *
 * A reaction that a start omits stays "on" and gets its marks, because a delete leaves no other trace once it is
 * forgotten. Limit: one mark of each kind for each key and reaction.
 */

import { composed, spellingsOf } from "../../base/spellings.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { keyOfRecord, positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { META_KEY } from "../../host/driver/node-disk.ts";
import type { Storage, StorageWrite } from "../../host/driver/ports.ts";
import { RECEIPTS } from "../../client/values/reaction-receipts.ts";
import { NOTHING_STARTED } from "../option-kinds.ts";
import { pagesOf } from "../storage/database.ts";
import type { FileStorage } from "../storage/file-storage.ts";
import { reportPurgedCounts } from "../storage/migrations/purged-counts.ts";
import type { Definition } from "./reaction.ts";
import { hashOf } from "./receipts.ts";
import type { SealedKeys } from "./sealed-keys.ts";

const REGISTERED = "reaction/of/";
const RUN = "reaction/run";
const PAGE_KEYS = 4_096;

const marksOf = (name: string): string => `reaction/due/${name}/`;
const sealedMarksOf = (name: string): string => `reaction/gone/${name}/`;
const endOf = (prefix: string): string => `${prefix.slice(0, -1)}0`;
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const row = (key: string, text: string | null): StorageWrite => ({
  store: "meta",
  key,
  value: text === null ? null : Buffer.from(text),
});
const lossOf = (name: string, count: number, why: string): string =>
  `The reaction "${name}" had yet to handle ${count} purged delete${count === 1 ? "" : "s"} ${why}. The purge has ` +
  "removed their keys from the disk, so this server cannot try again. Unless another server has handled them, look " +
  "for leftovers wherever the reaction keeps copies.";

export class PendingKeys {
  /** Called when a transaction with a mark has ended. */
  onMarked: (name: string, key: Key) => void = () => undefined;
  /** Whether this server has yet to copy the key's partition, so that a record which arrives may be old. */
  isCopying: (key: Key) => boolean = () => true;
  readonly #disk: FileStorage;
  readonly #sealer: SealedKeys;
  /** The bucket of each reaction that gets marks, whether it is running or not. */
  readonly #buckets = new Map<string, string>();
  /** The latest transaction in flight of each mark. */
  readonly #writing = new Map<string, Promise<void>>();
  /** The reactions that may have encrypted marks. */
  readonly #withSealed = new Set<string>();
  /** The pages of marks that purges are looking at. A mark leaves its page when it is written again. */
  readonly #inspected = new Set<Set<string>>();
  readonly #notice: (text: string) => void;

  constructor(disk: FileStorage, sealer: SealedKeys, notice: (text: string) => void) {
    this.#disk = disk;
    this.#sealer = sealer;
    this.#notice = notice;
  }

  /** The storage that the node must use. Read it after `register`. */
  get storage(): Storage {
    const disk = this.#disk;
    if (this.#buckets.size === 0) return disk;
    const own: Partial<Storage> = {
      commit: (...given) => this.#commit(...given),
      wipe: () =>
        this.#sealForgotten().then(
          () => disk.wipe(),
          () => false,
        ),
    };
    return new Proxy(disk, {
      get(_, name) {
        const member: unknown = Reflect.get(Object.hasOwn(own, name) ? own : disk, name);
        return typeof member === "function" ? (member.bind(disk) as unknown) : member;
      },
    });
  }

  /** Marks all keys of a reaction that is new, or whose marks may be incomplete. Must end before the node starts. */
  async register(
    reactions: ReadonlyMap<string, Definition>,
    removed: ReadonlySet<string>,
    isSalvaged: boolean,
  ): Promise<void> {
    const [node, run] = await this.#disk.read([META_KEY, RUN].map((key) => ({ store: "meta", key })));
    const mayLackMarks = isSalvaged || node === undefined || run === undefined || textOf(run) !== hashOf(node);
    await reportPurgedCounts(this.#disk, (name, count) => this.#notice(lossOf(name, count, "when the server stopped")));
    const states = new Map<string, string>();
    for await (const page of this.#pages(REGISTERED))
      for (const [key, value] of page) states.set(key.slice(REGISTERED.length), textOf(value));
    const registered = new Map<string, Pick<Definition, "bucket" | "since">>(reactions);
    for (const [name, state] of states) {
      if (state.startsWith("on ") && !reactions.has(name) && !removed.has(name)) {
        registered.set(name, { bucket: state.slice("on ".length) });
        this.#notice(
          `The reaction "${name}" is not running, so the server collects its changes for a later start. If it is ` +
            `gone for good, start once with \`reactions: { "${name}": "removed" }\`.`,
        );
      }
      if (state === `on ${registered.get(name)?.bucket ?? ""}`) continue;
      if (state.startsWith("on ")) await this.#write([row(REGISTERED + name, state.replace("on", "off"))]);
      for (const prefix of [marksOf(name), sealedMarksOf(name)])
        for await (const page of this.#pages(prefix)) await this.#write(page.map(([key]) => row(key, null)));
    }
    for (const [name, { bucket, since }] of registered) {
      this.#buckets.set(name, bucket);
      await this.#checkSealed(name);
      if (states.get(name) === `on ${bucket}` && !mayLackMarks) continue;
      const isNew = states.get(name)?.replace(/^\w+ /, "") !== bucket;
      const ranElsewhere = !states.has(name) && !(await this.#keysUnder(`${RECEIPTS}${name}/`).next()).done;
      for (const spelling of spellingsOf(bucket))
        for await (const keys of this.#keysUnder(`${spelling}/`)) {
          if (isNew && since === undefined && !ranElsewhere)
            throw new InvalidArgumentError(
              `The reaction "${name}" is new, and the bucket "${bucket}" already has keys. ${NOTHING_STARTED} ` +
                "Set its `since` to a date to skip the keys written before then, or to `new Date(0)` to skip none.",
            );
          const marks = keys.map((key) => marksOf(name) + key);
          // A mark that says "old" must stay, or the reaction would get a key that its `since` excludes.
          const present = await this.#disk.read(marks.map((key) => ({ store: "meta", key })));
          await this.#write(marks.flatMap((at, i) => (present[i] === undefined ? row(at, isNew ? "old" : "") : [])));
        }
      await this.#write([row(REGISTERED + name, `on ${bucket}`)]);
    }
  }

  async #checkSealed(name: string): Promise<void> {
    for await (const page of this.#pages(sealedMarksOf(name))) {
      if (page.length > 0) this.#withSealed.add(name);
      const lost = page.filter(([, sealed]) => this.#sealer.open(sealed) === undefined);
      if (lost.length === 0) continue;
      this.#notice(lossOf(name, lost.length, "when this server lost its identity"));
      await this.#write(lost.map(([at]) => row(at, null)));
    }
  }

  async *keysOf(name: string): AsyncGenerator<Key> {
    for await (const page of this.#pages(marksOf(name)))
      for (const [key] of page) yield key.slice(marksOf(name).length) as Key;
    if (this.#withSealed.has(name))
      for await (const page of this.#pages(sealedMarksOf(name)))
        for (const [, sealed] of page) yield this.#sealer.open(sealed)!;
  }

  /** A reaction, running or not, with a mark for a key that this disk has forgotten. No handover carries such a key. */
  async withForgotten(): Promise<string | undefined> {
    for (const name of this.#buckets.keys())
      for await (const key of this.keysOf(name)) {
        const [record] = await this.#disk.read([{ store: "records", key: recordAddress(key, positionOf(key)) }]);
        if (record === undefined) return name;
      }
    return undefined;
  }

  /** Whether the key has not been written since the reaction was added. */
  async isOld(name: string, key: Key): Promise<boolean> {
    const [mark] = await this.#disk.read([{ store: "meta", key: marksOf(name) + key }]);
    return mark !== undefined && textOf(mark) === "old" && !this.#writing.has(marksOf(name) + key);
  }

  /** Transactions take effect in order, so the removal would also take away a mark that is still being written. */
  async unmark(name: string, key: Key): Promise<void> {
    if (this.#writing.has(marksOf(name) + key)) return;
    const sealed = this.#withSealed.has(name) ? [row(sealedMarksOf(name) + this.#sealer.idOf(key), null)] : [];
    await this.#write([row(marksOf(name) + key, null), ...sealed]);
  }

  /**
   * Encrypts the marks of keys that this disk no longer has, because a mark contains its key. A purge wipes
   * the disk in each of its rounds, and the last wipe follows the removal of the tombstones.
   */
  async #sealForgotten(): Promise<void> {
    for (const name of this.#buckets.keys()) {
      for await (const page of this.#pages(marksOf(name))) {
        const marks = new Set(page.flatMap(([at]) => (this.#writing.has(at) ? [] : at)));
        const keys = [...marks].map((at) => at.slice(marksOf(name).length) as Key);
        this.#inspected.add(marks);
        let records: (Uint8Array | undefined)[];
        try {
          records = await this.#disk.read(
            keys.map((key) => ({ store: "records", key: recordAddress(key, positionOf(key)) })),
          );
        } finally {
          this.#inspected.delete(marks);
        }
        const gone = keys.filter((key, i) => records[i] === undefined && marks.has(marksOf(name) + key));
        if (gone.length === 0) continue;
        this.#withSealed.add(name);
        await this.#write(
          gone.flatMap((key): StorageWrite[] => [
            row(marksOf(name) + key, null),
            { store: "meta", key: sealedMarksOf(name) + this.#sealer.idOf(key), value: this.#sealer.seal(key) },
          ]),
        );
        // A key that the reaction has never handled needs no call any more, and should not wait for its next retry.
        for (const key of gone) this.onMarked(name, key);
      }
    }
  }

  #commit(...[writes, durability]: Parameters<Storage["commit"]>): Promise<void> {
    const marks = writes.flatMap(({ store, key: address, value }) => {
      // A delete stores a tombstone. A record is removed only if it is forgotten or has moved to another node.
      if (store !== "records" || value === null) return [];
      const key = keyOfRecord(address);
      const own = composed(key.slice(0, Math.max(0, key.indexOf("/"))));
      return [...this.#buckets].flatMap(([name, bucket]) =>
        bucket === own ? { name, key, at: marksOf(name) + key } : [],
      );
    });
    const node = writes.findLast(({ store, key }) => store === "meta" && key === META_KEY)?.value;
    const committing = this.#disk.commit(
      [
        ...writes,
        ...(node ? [row(RUN, hashOf(node))] : []),
        ...marks.map(({ at, key }) => row(at, this.isCopying(key) ? "old" : "")),
      ],
      durability,
    );
    for (const { at } of marks) {
      this.#writing.set(at, committing);
      for (const page of this.#inspected) page.delete(at);
    }
    return committing.finally(() => {
      for (const { name, key, at } of marks) {
        if (this.#writing.get(at) === committing) this.#writing.delete(at);
        this.onMarked(name, key);
      }
    });
  }

  #write(rows: readonly StorageWrite[]): Promise<void> {
    return this.#disk.commit(rows, "relaxed");
  }

  #pages(prefix: string) {
    return pagesOf(this.#disk, "meta", prefix, endOf(prefix));
  }

  async *#keysUnder(prefix: string): AsyncGenerator<readonly string[]> {
    for (let from = prefix; ;) {
      const keys = await this.#disk.listKeys({ from, before: endOf(prefix), reverse: false, countMax: PAGE_KEYS });
      if (keys.length === 0) return;
      yield keys;
      from = `${keys.at(-1)}\0`;
    }
  }
}
