import { expect, test } from "vitest";
import { violationOf } from "../testing/calm-cluster.ts";
import { type AccountState, BankHistory, stateOf } from "./bank-history.ts";
import { judgeBank } from "./bank-judge.ts";

const accountOf = (letter: string): string => `${letter === "t" ? "trials" : "accounts"}/${letter}/0`;

/** `x=AB` is the account x after the transfers A and B. */
function stateIn(word: string): AccountState {
  const transfers = word.slice(2).split("");
  return { account: accountOf(word[0]!), transfers, cents: transfers.length, version: transfers.length };
}

/** Each part has a name, a start, an end, and then states or, for a transfer, its accounts and outcome. */
function verdictOf(script: string): string | undefined {
  const history = new BankHistory();
  for (const part of script.split("; ")) {
    const [name = "", start, end, ...words] = part.split(" ");
    const interval = { startedAt: Number(start), endedAt: end === "never" ? Infinity : Number(end) };
    if (name === "read") history.readings.push({ name: part, ...interval, states: words.map(stateIn) });
    else if (name === "feed")
      history.feeds.push({ table: "accounts", ...interval, changes: words.map(stateIn), isComplete: true });
    else if (name === "drop") history.drops.push(interval);
    else {
      const atLeast = words[1] === "if-rich" ? 5 : undefined;
      const legs = words[0]!.split("").map((letter) => ({ account: accountOf(letter), cents: 1, atLeast }));
      const applied = end === "never" ? undefined : legs.map(() => words[1] !== "refused");
      history.transfers.set(name, { name, ...interval, legs, isBatch: false, applied });
      if (words[1] === "saw") history.readings.push({ name, ...interval, states: words.slice(2).map(stateIn) });
    }
  }
  return violationOf(() => judgeBank(history, true));
}

test.each([
  ["concurrent transfers in either order", "A 1 4 xy; B 2 3 xy; read 5 6 x=BA y=BA; feed 0 0 y=B x=B x=BA y=BA"],
  ["a transfer in doubt that is applied late", "A 1 never xy; read 2 3 x=; read 4 5 x=A y=A"],
  ["a transfer in doubt that is never applied", "A 1 never xy; read 2 3 x= y="],
  ["a stale eventual read", "A 1 2 x; read 0 4 x=; read 5 6 x=A"],
  ["a write that a drop has removed", "A 1 2 t; drop 3 4; read 5 6 t="],
])("the judge accepts %s", (_, script) => expect(verdictOf(script)).toBeUndefined());

test.each([
  ["a stale read", "serializable", "A 1 2 x; read 3 4 x=; read 5 6 x=A"],
  ["a read from the future", "serializable", "read 1 2 x=A; A 3 4 x"],
  ["a fractured read", "serializable", "A 1 4 xy; read 2 3 x=A y=; read 5 6 x=A y=A"],
  ["a commit that appears group by group", "serializable", "A 1 6 xy; read 2 3 x=A; read 4 5 y=; read 7 8 y=A"],
  ["writes in opposite orders", "serializable", "A 1 4 xy; B 2 3 xy; read 5 6 x=AB y=BA"],
  ["write skew", "serializable", "A 1 4 x saw y=; B 2 3 y saw x=; read 5 6 x=A y=B"],
  ["a causal reversal", "serializable", "A 2 3 x; B 4 5 y; read 1 6 x= y=B; read 7 8 x=A"],
  ["half a transfer", "serializable", "A 1 never xy; read 2 3 x=A y="],
  ["an ignored condition", "serializable", "A 1 2 x if-rich; read 3 4 x=A"],
  ["a lost write", "no-lost-write", "A 1 2 x; read 3 4 x="],
  ["a lost update", "no-lost-write", "A 1 never x; B 2 never x; read 3 4 x=A; read 5 6 x=B"],
  ["a refused write that is applied", "refused", "A 1 2 x refused; read 3 4 x=A"],
  ["an invented write", "no-fabrication", "read 1 2 x=A"],
  ["a feed that starts late", "changes", "A 3 4 x; B 5 6 x; feed 1 2 x=AB"],
  ["a feed that ends early", "changes", "A 3 4 x; B 5 6 x; feed 1 2 x=A; read 7 8 x=AB"],
  ["a repeated change", "changes", "A 3 4 x; feed 1 2 x=A x=A"],
  ["an item that survives a drop", "dropped", "A 1 2 t; drop 3 4; read 5 6 t=A"],
  ["a write that an earlier drop removes", "no-lost-write", "drop 1 2; A 3 4 t; read 5 6 t="],
])("the judge rejects %s", (_, invariant, script) => expect(verdictOf(script)).toBe(invariant));

test("an account to which a transfer was applied twice is rejected", () => {
  expect(violationOf(() => stateOf("accounts/x/0", { version: 1, text: '{"T1":2}' }))).toBe("once");
});
