/**
 * A corrupt record is never served. Wherever a record leaves a node or counts towards a quorum, a record that the disk
 * reports as corrupt is refused, omitted or fetched again. Similar tests cover tree exchange (tree-exchange.test.ts),
 * the scrub (scrub.test.ts), the wire format (wire/codec.test.ts) and the disk format (wire/record.test.ts).
 */

import { beforeEach, describe, expect, test } from "vitest";
import { hintAddress, partitionOf, positionOf, recordAddress } from "../ring/address.ts";
import { type DvvSet, EMPTY, equal, update } from "./dvvset.ts";
import type { ReadRecord, RecordStore } from "../protocol/effect.ts";
import { HintIndex } from "../handoff/hint-index.ts";
import type { Actor, Key, OperationId } from "../protocol/identifiers.ts";
import { MerkleForest } from "../repair/merkle-forest.ts";
import type { ClientWrite } from "../protocol/message.ts";
import { Replica } from "./replica.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";
import { TransferServer } from "../transfer/transfer-server.ts";

const [self, peer, owner] = [nodeNamed(1), nodeNamed(2), nodeNamed(3)];
const key = "carts/ada" as Key;
const actor = `${peer}0123456789abcdef` as Actor;
const version = (operation: string) => ({
  operation: operation.padStart(32, "0") as OperationId,
  at: 1,
  value: new Uint8Array([7]),
  checksum: 0,
});
const sound: DvvSet = update(EMPTY, [], actor, version("1")).set;
const origin = { kind: "get", request: 1 } as const;

class Fixture {
  readonly in = new StubEnvironment(self, viewOf({ nodes: 3, n: 3, r: 2, w: 2 }));
  readonly hints = new HintIndex();
  readonly replica = new Replica(this.in, this.hints, new MerkleForest());

  /** Answers all reads with what `find` returns. */
  load(find: (store: RecordStore, address: string) => ReadRecord | undefined): void {
    for (const effect of this.in.effects.splice(0))
      if (effect.kind === "load")
        this.replica.onLoaded(
          effect.ticket,
          effect.reads.map(({ store, address }) => find(store, address)),
        );
      else this.in.effects.push(effect);
  }

  stores(): { store: string; address: string; record: unknown }[] {
    return this.in.effects.flatMap((effect) =>
      effect.kind === "store" ? effect.writes.flatMap((write) => ("address" in write ? [{ ...write }] : [])) : [],
    );
  }

  get outcomes(): string[] {
    return this.in.completions.splice(0).map((each) => (each.kind === "read" ? each.outcome : each.kind));
  }
}

let f: Fixture;
beforeEach(() => {
  f = new Fixture();
});

describe("a corrupt record", () => {
  const damaged = (store: string): ReadRecord | undefined => (store === "records" ? "damaged" : undefined);

  test("fails reads for gets and for tree exchanges, and never looks missing", () => {
    f.replica.read(key, origin);
    f.replica.readRecord(key, origin);
    f.load(damaged);
    f.replica.read(key, origin);
    expect(f.outcomes).toEqual(["failed", "failed", "failed"]);
    expect(f.in.notes).toEqual([{ what: "damaged", key }]);
  });

  test("fails reads even if there is a hint for the key", () => {
    f.hints.add(key, owner);
    f.replica.read(key, origin);
    f.load((store) => (store === "records" ? "damaged" : { set: sound, minted: undefined }));
    expect(f.outcomes).toEqual(["failed"]);
  });

  // Paper: E12.
  test("is replaced by another replica's record, and can then be read again", () => {
    f.replica.read(key, origin);
    f.load(damaged);
    f.replica.merge(key, sound, "repair", origin);
    f.replica.read(key, origin);
    const read = f.in.completions.at(-1)!;
    expect(read.kind === "read" && read.outcome === "found" && equal(read.set, sound)).toBe(true);
    expect(f.stores()).toEqual([
      expect.objectContaining({ store: "records", address: recordAddress(key, positionOf(key)) }),
    ]);
  });

  test("loses its actor: the next write gets a fresh one", () => {
    const write: ClientWrite = { ...version("2"), context: [], w: undefined, policy: "siblings" };
    f.replica.mint(key, write, 0, "record", origin);
    f.load(damaged);
    expect(f.in.notes.filter((note) => note.what === "minted")).toEqual([expect.objectContaining({ fresh: true })]);
  });
});

describe("a corrupt hint", () => {
  test("is dropped rather than delivered, because other replicas have the write", () => {
    f.hints.add(key, owner);
    f.replica.readHint(key, owner, { kind: "handoff", target: owner, key });
    f.load((store) => (store === "hints" ? "damaged" : undefined));
    expect(f.outcomes).toEqual(["missing"]);
    expect(f.stores()).toEqual([{ store: "hints", address: hintAddress(key, positionOf(key), owner), record: null }]);
  });
});

describe("a page of a transfer", () => {
  const partition = partitionOf(positionOf(key), 8);
  const other = "carts/bob" as Key;
  const addressOf = (of: Key) => recordAddress(of, positionOf(of));
  const ask = (records: readonly ReadRecord[]) => {
    const source = new TransferServer(f.in);
    source.onRequest(peer, { kind: "transfer-request", request: 5, partition, after: "", bytesMax: 1_000 });
    const [scan] = f.in.effects.splice(0);
    if (scan?.kind !== "scan") throw new Error("nothing is read");
    const entries = records.map((record, i) => ({ address: addressOf(i === 0 ? key : other), record }));
    source.onScanned(scan.ticket, entries, true);
    const [sent] = f.in.takeSent();
    return sent?.message;
  };

  test("omits corrupt records", () => {
    expect(ask(["damaged", { set: sound, minted: undefined }])).toMatchObject({
      outcome: "page",
      records: [{ key: other, set: sound }],
    });
  });

  test("is refused if a part of it could not be read", () => {
    expect(ask(["failed", { set: sound, minted: undefined }])).toMatchObject({ outcome: "refused", records: [] });
  });

  test("waits for background work to be allowed, and is not read if the peer has given up by then", () => {
    const source = new TransferServer(f.in);
    const request = { kind: "transfer-request", request: 5, partition, after: "", bytesMax: 1_000 } as const;
    f.in.slices = 0;
    source.onRequest(peer, request);
    source.onRequest(owner, { ...request, request: 6 });
    expect([f.in.effects.length, source.size]).toEqual([0, 2]);
    f.in.slices = 1;
    source.onSlice();
    expect(f.in.effects.map((effect) => effect.kind)).toEqual(["scan"]);
    f.in.now += f.in.config.transferTimeoutMs;
    f.in.slices = 1;
    source.onSlice();
    expect([f.in.effects.length, source.size]).toEqual([1, 1]);
  });
});
