import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import type { Actor, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { bucketsIn, runOf } from "../../core/dynamo/replica/coverage-row.ts";
import { currentCoverage } from "./earlier-coverage.ts";

test("a coverage row without the names of its buckets counts only for the same buckets", () => {
  const dot = { actor: "0".repeat(48) as Actor, counter: 4 };
  const converted = (names: string) => {
    const operation = createHash("md5").update(names).digest("hex") as OperationId;
    const set = { clock: [dot], siblings: [{ dots: [dot], operation, at: 700, value: null, checksum: 0 }] };
    const row = currentCoverage({ set, minted: undefined }, { carts: { keepMs: 50 } });
    return [runOf(row), bucketsIn(row)];
  };
  expect(converted('["carts"]')).toEqual([4, [{ bucket: "carts", keepMs: 50, from: 700 }]]);
  expect(converted('["books"]')).toEqual([4, []]);
});
