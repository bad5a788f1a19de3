/** A simulated cluster with a short horizon, for tests of members that are away while it forgets. */

import { assert } from "../../base/assert.ts";
import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { DynamoClient, DynamoNode } from "../../core/dynamo-node.ts";
import { floorOf } from "../../core/dynamo/horizon/horizon.ts";
import { SET_ASIDE_KEYS, SET_ASIDE_VALUES } from "../../core/extensions/forgetting/set-aside.ts";
import {
  type ClusterParameters,
  type Config,
  defaultConfig,
  parametersFrom,
} from "../../core/dynamo/protocol/config.ts";
import type { RecordStore } from "../../core/dynamo/protocol/effect.ts";
import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { Key, Millis, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientResult, ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { type DvvSet, values } from "../../core/dynamo/replica/dvvset.ts";
import { keyOfRecord, positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { decodeMessage, encodeMessage } from "../../host/wire/codec.ts";
import { decodeMeta, encodeMeta } from "../../host/wire/node-meta.ts";
import { decodeRecord, encodeRecord } from "../../host/wire/record.ts";
import { idOf } from "../scenarios/scenario-words.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

const FORGET_AFTER_MS = 30_000;
const textsIn = (set: DvvSet | undefined) =>
  set === undefined
    ? []
    : values(set)
        .map((one) => utf8Decode(one)!)
        .sort();

/** Names that begin with "k" are keepers, and with "light" light clients. The first name founds the cluster. */
export class ForgettingCluster {
  readonly simulator: Simulator;
  readonly notes: { readonly node: NodeId; readonly note: Note }[] = [];
  onStep: ((node: NodeId, effects: readonly Effect[]) => void) | undefined;
  readonly #parameters: ClusterParameters;
  #operations = 0;

  constructor(names: readonly string[], parameters: Partial<ClusterParameters> = {}, config: Partial<Config> = {}) {
    this.#parameters = parametersFrom({ n: 3, r: 2, w: 2, partitions: 8, ...parameters });
    this.simulator = new Simulator(1, {
      makeNode: (options, light) => (light ? new DynamoClient(options) : new DynamoNode(options)),
      network: calmNetwork,
      storage: calmStorage,
      codec: { encode: encodeMessage, decode: decodeMessage },
      storageCodec: {
        roundTrip: (record) => decodeRecord(encodeRecord(record)),
        roundTripMeta: (meta) => decodeMeta(encodeMeta(meta)),
      },
      observer: {
        stepped: (node, _, effects) => {
          for (const effect of effects) if (effect.kind === "note") this.notes.push({ node, note: effect.note });
          this.onStep?.(node, effects);
        },
      },
    });
    names.forEach((name, i) => this.add(name, config, i === 0 ? undefined : names[0]));
    this.wait(8_000);
  }

  /** Without `seed` the node founds a cluster of its own. */
  add(name: string, config: Partial<Config>, seed: string | undefined): void {
    const own = name.startsWith("k") ? { zone: `keeper:${name}`, forgetAfterMs: FORGET_AFTER_MS } : { zone: name };
    this.simulator.add({
      name,
      id: idOf(name),
      config: { ...defaultConfig, dormantAfterMs: 5_000, ...own, ...config },
      found: seed === undefined ? this.#parameters : undefined,
      seeds: seed === undefined ? [] : [idOf(seed)],
      light: name.startsWith("light"),
    });
    this.wait(2_000);
  }

  wait(ms: Millis): void {
    this.simulator.runUntil(this.simulator.now + ms);
  }

  until(what: string, isTrue: () => boolean, stepMs = 250): void {
    const deadline = this.simulator.now + 6 * FORGET_AFTER_MS;
    while (!isTrue()) {
      assert(this.simulator.now < deadline, `waited in vain until ${what}`);
      this.wait(stepMs);
    }
  }

  get(name: string, key: string, r?: number): ClientResult {
    return this.#await((answer) => this.simulator.get(idOf(name), key as Key, { r }, answer));
  }

  read(name: string, key: string): string[] {
    const result = this.get(name, key);
    assert(result.outcome === "got", `${name} cannot read ${key}`);
    return textsIn(result.set);
  }

  /** A blind write, unless `extra` has a context. */
  put(name: string, key: string, value: string | null, extra: Partial<ClientWrite> = {}): void {
    const node = idOf(name);
    const write = {
      value: value === null ? null : utf8Encode(value),
      context: [],
      operation: String(++this.#operations).padStart(32, "a") as OperationId,
      at: Math.round(this.simulator.wallAt(node)),
      w: undefined,
      ...extra,
    };
    const result = this.#await((answer) => this.simulator.put(node, key as Key, write, {}, answer));
    assert(result.outcome === "put", `${name} cannot write ${key}: ${JSON.stringify(result)}`);
  }

  /** Deletes the keys at a keeper, and waits until its disk has no trace of them. */
  forget(keeper: string, ...keys: string[]): void {
    for (const key of keys) {
      const result = this.get(keeper, key, 1);
      assert(result.outcome === "got", `${keeper} cannot read ${key}`);
      this.put(keeper, key, null, { context: result.set.clock, w: 1 });
    }
    this.until("the tombstones are gone", () => keys.every((key) => this.#record(keeper, key) === undefined));
  }

  /** Waits until the keeper's floor is above everything that a member may have reached by now. */
  outlast(keeper: string): void {
    const now = this.simulator.wallAt(idOf(keeper)) / 1_000;
    this.until("the floor has passed", () => floorOf(this.simulator.viewOf(idOf(keeper))) > now + 5);
  }

  close(name: string): void {
    this.simulator.closeInOrder(idOf(name));
    this.wait(1_000);
  }

  /** Restarts the nodes, and waits until they have had time to judge and to exchange their records. */
  bringBack(...names: string[]): void {
    for (const name of names) this.simulator.restart(idOf(name));
    this.wait(20_000);
  }

  /** Returns a function that stops the node and puts back what its disk has now. */
  backUp(name: string): () => void {
    const disk = this.simulator.diskOf(idOf(name));
    const picture = disk.picture();
    return () => {
      this.simulator.crash(idOf(name));
      disk.goBackTo(picture);
    };
  }

  /** The values of a key on all disks, in records and hints. */
  anywhere(key: string): string[] {
    const stores: RecordStore[] = ["records", "hints"];
    const all = this.simulator.nodes.flatMap((node) => stores.flatMap((s) => [...this.simulator.diskOf(node).all(s)]));
    const prefix = recordAddress(key as Key, positionOf(key as Key));
    return [...new Set(all.flatMap(([address, { set }]) => (address.startsWith(prefix) ? textsIn(set) : [])))];
  }

  stored(name: string, key: string): string[] {
    return textsIn(this.#record(name, key));
  }

  /** What the keeper's disk lists as set aside, as `key=value`. */
  setAside(keeper: string): string[] {
    const keys = [...this.simulator.diskOf(idOf(keeper)).all("records")].map(([address]) => keyOfRecord(address));
    const entry = (key: Key) =>
      [key, key.replace(SET_ASIDE_KEYS, SET_ASIDE_VALUES)].map((one) => this.stored(keeper, one).join()).join("=");
    return keys
      .filter((key) => key.startsWith(SET_ASIDE_KEYS))
      .map(entry)
      .sort();
  }

  count(name: string, what: Note["what"]): number {
    return this.notes.filter(({ node, note }) => node === idOf(name) && note.what === what).length;
  }

  phase(name: string): string | undefined {
    return this.simulator.inspect(idOf(name))?.phase;
  }

  #record(name: string, key: string): DvvSet | undefined {
    return this.simulator.diskOf(idOf(name)).get("records", recordAddress(key as Key, positionOf(key as Key)))?.set;
  }

  #await(ask: (answer: (result: ClientResult | undefined) => void) => void): ClientResult {
    const results: (ClientResult | undefined)[] = [];
    ask((result) => results.push(result));
    this.until("the request is answered", () => results.length > 0, 5);
    return results[0]!;
  }
}
