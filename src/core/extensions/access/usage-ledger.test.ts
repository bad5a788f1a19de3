import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Effect } from "../../protocol/effect.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Actor, Key, OperationId } from "../../dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, update } from "../../dynamo/replica/dvvset.ts";
import { keyOfRecord, positionOf, recordAddress } from "../../dynamo/ring/address.ts";
import { chargesOf } from "./charges.ts";
import { guestId } from "../../dynamo/protocol/person.ts";
import { UsageLedger } from "./usage-ledger.ts";

const PERSONS = ["1", "7", "a", "f"].map((digit) => digit.repeat(20));

/** A disk of one partition, whose scans return two records at a time. */
class Disk {
  readonly records = new Map<string, DvvSet>();
  readonly rows = new Map<number, string>();
  readonly scans: (Effect & { kind: "scan" })[] = [];
  root = 0;
  ledger = this.#open();

  #open(): UsageLedger {
    let ticket = 0;
    const store: Environment["store"] = (_owner, _ticket, writes) =>
      writes.forEach((write) => write.store === "usage" && this.rows.set(write.partition, write.text));
    const askDisk = (_owner: unknown, scan: Disk["scans"][0]) => this.scans.push(scan);
    const env = {
      now: 0,
      ring: { view: { claims: [0] } },
      config: { history: {} },
      nextTicket: () => ++ticket,
      askDisk,
      store,
    };
    const ledger = new UsageLedger(env as never, { root: () => this.root }, new Map(this.rows), () => undefined);
    ledger.activate();
    return ledger;
  }

  restart(): void {
    this.scans.length = 0;
    this.ledger = this.#open();
  }

  write(key: Key, person: number, size: number): void {
    const address = recordAddress(key, positionOf(key));
    const before = this.records.get(address);
    const actor = (guestId(PERSONS[person]!, "0000") + "0".repeat(16)) as Actor;
    const version = { operation: String(++this.root) as OperationId, at: 0, value: new Uint8Array(size), checksum: 0 };
    const after =
      size === 0 ? undefined : update(before ?? EMPTY, size % 2 ? [] : (before?.clock ?? []), actor, version).set;
    if (after === undefined) this.records.delete(address);
    else this.records.set(address, after);
    this.ledger.onRecord(key, before, after, 1);
  }

  /** Reads the page now, and returns the function that delivers it. */
  read(): () => void {
    const [scan, ledger] = [this.scans.shift(), this.ledger];
    const rest = [...this.records]
      .filter(([address]) => scan && address > scan.after)
      .sort(([a], [b]) => (a < b ? -1 : 1));
    const page = rest.slice(0, 2).map(([address, set]) => ({ address, record: { set, minted: undefined } }));
    return () => scan && ledger === this.ledger && ledger.onScanned(scan.ticket, page, rest.length <= 2);
  }
}

test("the sums equal a recount, however writes, saves, restarts and the pages of a count interleave", async () => {
  const action = fc.constantFrom("write", "write", "write", "read", "deliver", "save", "restart");
  await fc.assert(
    fc.property(fc.array(fc.tuple(action, fc.nat(7), fc.nat(3), fc.nat(4)), { minLength: 40 }), (steps) => {
      const disk = new Disk();
      const pages: (() => void)[] = [];
      for (const [what, key, person, size] of steps) {
        disk.ledger.totalOf(PERSONS[person]!);
        if (what === "write") disk.write(`${["a b", '"\n'][key % 2]}/${key}` as Key, person, size);
        else if (what === "read") pages.push(disk.read());
        else if (what === "deliver") for (const deliver of pages.splice(0)) deliver();
        else if (what === "save") disk.ledger.save();
        else disk.restart();
      }
      for (const deliver of pages) deliver();
      while (disk.scans.length > 0) disk.read()();
      const check = () => {
        for (const person of PERSONS) {
          const recount = [...disk.records].reduce(
            (sum, [at, set]) => sum + (chargesOf(keyOfRecord(at), set).get(person) ?? 0),
            0,
          );
          expect([...disk.ledger.sums([0], person)].reduce((sum, [, , bytes]) => sum + bytes, 0)).toBe(recount);
          expect(disk.ledger.totalOf(person)).toBe(recount);
        }
      };
      check();
      disk.ledger.save();
      disk.restart();
      expect(disk.scans).toEqual([]);
      check();
    }),
  );
});
