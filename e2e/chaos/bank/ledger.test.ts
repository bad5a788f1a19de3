import { expect, test } from "vitest";
import { type Account, type Books, Ledger, OPENING_CENTS, type TransferOutcome } from "./ledger.ts";

const TRANSFER = { id: "t", from: "ada", to: "bob", cents: 10 };
const ada = (moves: number): Account => ({ name: "ada", cents: OPENING_CENTS - 10 * moves, moves });
const bob = (moves: number): Account => ({ name: "bob", cents: OPENING_CENTS + 10 * moves, moves });
const applied = (times: number): Books => ({
  accounts: [ada(times), bob(times)],
  receipts: times ? [["t", times]] : [],
});

function violationsOf(history: (ledger: Ledger) => void): string[] {
  const kinds = new Set<string>();
  history(new Ledger(["ada", "bob"], ({ kind }) => kinds.add(kind)));
  return [...kinds].sort();
}

test.each<[TransferOutcome, string, string[], Books]>([
  ["acknowledged", "once", [], applied(1)],
  ["unknown", "once", [], applied(1)],
  ["unknown", "nowhere", [], applied(0)],
  ["refused", "nowhere", [], applied(0)],
  ["acknowledged", "nowhere", ["lost", "stale"], applied(0)],
  ["acknowledged", "twice", ["repeated"], applied(2)],
  ["refused", "once", ["fabricated"], applied(1)],
  ["unknown", "to one account", ["half-applied"], { ...applied(1), accounts: [ada(1), bob(0)] }],
  ["unknown", "without its receipt", ["half-applied"], { ...applied(1), receipts: [] }],
])("a transfer that is %s and applied %s has the violations %j", (outcome, _, expected, books) => {
  const found = violationsOf((ledger) => {
    ledger.beginTransfer(TRANSFER)(outcome);
    ledger.audit(books);
  });
  expect(found).toEqual(expected);
});

test.each<[string, Account[]]>([
  ["stale", [ada(0)]],
  ["forked", [{ ...ada(1), cents: 5 }]],
  ["overdrawn", [ada(101)]],
  ["lost", []],
])("a read that follows another one is found to be %s", (kind, accounts) => {
  const found = violationsOf((ledger) => {
    ledger.beginRead(["ada"])([ada(1)]);
    ledger.beginRead(["ada"])(accounts);
  });
  expect(found).toEqual([kind]);
});

test("a read may miss a concurrent transfer", () => {
  const found = violationsOf((ledger) => {
    const end = ledger.beginRead(["ada"]);
    ledger.beginTransfer(TRANSFER)("acknowledged");
    end([ada(0)]);
  });
  expect(found).toEqual([]);
});

test("a snapshot with half of a transfer is unbalanced", () => {
  expect(violationsOf((ledger) => ledger.checkSum([ada(1), bob(1)]))).toEqual([]);
  expect(violationsOf((ledger) => ledger.checkSum([ada(1), bob(0)]))).toEqual(["unbalanced"]);
});
