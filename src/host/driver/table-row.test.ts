import { expect, test } from "vitest";
import { text } from "../wire/fields.ts";
import { encodeGuarded } from "../wire/record.ts";
import { decodeTableRow, encodeTableRow } from "./table-row.ts";

const ROWS = ["", "x", "é€😀", "\0\ufeff\ud800", "x".repeat(70_000), "€".repeat(16_381)].map((content) =>
  JSON.stringify({ content }),
);

test("a row has the bytes that released builds write and read", () => {
  for (const row of ROWS) {
    const released = encodeGuarded(row, text("a row", 0, Infinity));
    expect(Buffer.compare(encodeTableRow(row), released)).toBe(0);
    expect(decodeTableRow(released)).toBe(row);
  }
});

test("a row that has a flipped bit or is cut short is reported as corrupt", () => {
  const bytes = encodeTableRow(ROWS[2]!);
  for (let at = 0; at < bytes.length; at++) {
    expect(decodeTableRow(bytes.with(at, bytes[at]! ^ 1))).toBeUndefined();
    expect(decodeTableRow(bytes.slice(0, at))).toBeUndefined();
  }
});
