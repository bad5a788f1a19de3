import * as fc from "fast-check";
import { generate } from "lean-qr";
import { expect, test } from "vitest";
import { newInvite, fragmentOf } from "../shared/invite.ts";
import { QUIET, qrPath, type Squares } from "./qr-path.ts";

/** The squares that the path covers, as text. */
function covered(path: string, size: number): string {
  const rows = Array.from({ length: size }, () => Array.from({ length: size }, () => " "));
  for (const [, x, y, width] of path.matchAll(/M(\d+) (\d+)h(\d+)v1h-\d+z/g))
    for (let i = 0; i < Number(width); i++) rows[Number(y) - QUIET]![Number(x) - QUIET + i] = "#";
  return rows.map((row) => row.join("")).join("\n");
}

function drawn({ size, get }: Squares): string {
  return Array.from({ length: size }, (_, y) =>
    Array.from({ length: size }, (_, x) => (get(x, y) ? "#" : " ")).join(""),
  ).join("\n");
}

test("the path covers exactly the dark squares", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.array(fc.boolean(), { minLength: 6, maxLength: 6 }), { minLength: 6, maxLength: 6 }),
      (rows) => {
        const squares = { size: 6, get: (x: number, y: number) => rows[y]![x]! };
        expect(covered(qrPath(squares), 6)).toBe(drawn(squares));
      },
    ),
  );
});

test("an invite link makes a QR code small enough for a phone to read from a wall", () => {
  const code = generate(`https://books.example.org/${fragmentOf({ ...newInvite(), light: true, class: "pupil" })}`);
  expect(code.size).toBeLessThanOrEqual(57);
  expect(covered(qrPath({ size: code.size, get: (x, y) => code.get(x, y) }), code.size)).toBe(drawn(code));
});
