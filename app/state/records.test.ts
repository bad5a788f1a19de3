import { expect, test } from "vitest";
import * as fc from "fast-check";
import { TabringError } from "../../src/base/errors.ts";
import { books, shelves } from "../shop/books.ts";
import { bookCodec, markerCodec, sessionCodec, shelfCodec } from "./records.ts";

test("books, shelves and sessions survive encoding", () => {
  for (const book of books) expect(bookCodec.decode(bookCodec.encode(book))).toEqual(book);
  for (const shelf of shelves)
    expect(shelfCodec.decode(shelfCodec.encode({ ...shelf, books: [...shelf.books] }))).toEqual(shelf);
  const session = { name: "ada", lastBook: "emma", at: 5 };
  expect(sessionCodec.decode(sessionCodec.encode(session))).toEqual(session);
});

test("anything else is refused with a named error", async () => {
  const bad = ["", "{}", "[]", "null", '{"name":"","at":1}', '{"name":"ada","at":1,"more":2}', '{"__proto__":{}}'];
  for (const codec of [bookCodec, shelfCodec, markerCodec, sessionCodec]) {
    for (const text of bad) expect(() => codec.decode(new TextEncoder().encode(text)), text).toThrow(TabringError);
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 30 }), (bytes) => {
        expect(() => codec.decode(bytes)).toThrow(TabringError);
      }),
    );
  }
});
