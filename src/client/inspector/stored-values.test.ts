/** Tests how the inspector shows stored bytes. */

import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { ValueCipher } from "../store/buckets/value-cipher.ts";
import { ValueReader } from "./stored-values.ts";

test.for([
  ['{"a":1}', "JSON, 7 bytes", '{\n  "a": 1\n}'],
  ["[9007199254740993]", "JSON, 18 bytes", "[9007199254740993]"],
  ["two\nlines", "text, 9 bytes", "two\nlines"],
  ["\0a", "binary, 2 bytes", "00 61"],
] as const)("%j is shown as %s", ([stored, format, text]) => {
  expect(new ValueReader({ cluster: "c" }).show("a/b", utf8Encode(stored))).toMatchObject({ format, text });
});

test("a sealed value opens with the invite's key or an entered one, and otherwise says why not", () => {
  const reader = new ValueReader({ cluster: "c", seal: "invited" });
  const sealed = (seal: string) => new ValueCipher(seal, "c").seal("a/b", utf8Encode("1"));
  expect(reader.show("a/b", sealed("other"))).toMatchObject({ isLocked: true, format: "sealed, 49 bytes" });
  reader.useKey("other");
  for (const seal of ["invited", "other"]) expect(reader.show("a/b", sealed(seal)).text).toBe("1");
  expect(reader.show("a/moved", sealed("invited")).text).toContain("copied from another key");
});
