import { expect, test } from "vitest";
import { Writer } from "./writer.ts";

function numbered(): () => string {
  let generated = 0;
  return () => `w${++generated}`;
}

test("keeps its id while the value has seen everything written under it", () => {
  const writer = new Writer(numbered());
  const seen = new Map<string, number>();
  for (let i = 1; i <= 3; i++) {
    const id = writer.idOver((known) => seen.get(known) ?? 0);
    expect(id).toBe("w1");
    seen.set(id, i);
    writer.wrote(i);
  }
});

test("generates a new id if the value lacks a write with an unknown outcome", () => {
  const writer = new Writer(numbered());
  writer.idOver(() => 0);
  writer.wrote(1);
  expect(writer.idOver(() => 0)).toBe("w2");
});
