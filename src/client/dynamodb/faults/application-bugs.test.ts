/** Each bug of `docs/dynamodb-faults.md` passes its test without a fault and fails it with one. Its fix passes both. */

import type { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";
import { describe, expect, test } from "vitest";
import type { DynamoDbFault } from "../../../testing.ts";
import { buggyCode, fixedCode } from "../testing/application-bugs.ts";
import { withUsers } from "../testing/users.ts";

interface Bug {
  readonly name: string;
  readonly fault: DynamoDbFault;
  /** Runs the application's own test, and returns the number that it checks. */
  readonly run: (code: ReturnType<typeof fixedCode>, db: DynamoDBDocument) => Promise<unknown>;
  readonly right: number;
  readonly wrong: number;
}

const usersIn = async (db: DynamoDBDocument) => (await db.scan({ TableName: "users", ConsistentRead: true })).Items!;

const BUGS: readonly Bug[] = [
  {
    name: "a uniqueness check through a global index",
    fault: { kind: "lag", index: "byEmail" },
    async run({ signUp }, db) {
      await signUp("ada", "ada@example.org");
      await signUp("eve", "ada@example.org").catch(() => undefined);
      return (await usersIn(db)).filter((user) => "email" in user).length;
    },
    right: 1,
    wrong: 2,
  },
  {
    name: "ignoring UnprocessedItems",
    fault: { kind: "unprocessed", table: "users", seed: 1 },
    async run({ importUsers }, db) {
      await importUsers(Array.from({ length: 25 }, (_, i) => `user-${i}`));
      return (await usersIn(db)).length;
    },
    right: 25,
    wrong: 14,
  },
  {
    name: "a counter that a retry adds to twice",
    fault: { kind: "lost-reply", times: 1 },
    async run({ topUp }, db) {
      await topUp("ada", 10);
      return (await usersIn(db))[0]!["balance"] as unknown;
    },
    right: 10,
    wrong: 20,
  },
];

describe.each(BUGS)("$name", ({ fault, run, right, wrong }) => {
  test.each([
    ["passes without faults", buggyCode, false, right],
    ["fails with its fault", buggyCode, true, wrong],
    ["passes without faults once it is fixed", fixedCode, false, right],
    ["passes with its fault once it is fixed", fixedCode, true, right],
  ])("%s", async (_, codeOf, hasFault, expected) => {
    const { cluster, db, faults } = await withUsers({ maxAttempts: 3 });
    if (hasFault) await faults.add(fault);
    const code = codeOf(db, (ms) => cluster.pass(ms));
    expect(await run(code, db)).toBe(expected);
  });
});
