/**
 * The data that the recording tools write through an older build's public API. `src/testing/recorded-contents.ts`
 * verifies it.
 */

/** Writes siblings, a tombstone, a key that is not Unicode-normalized, and a bucket with settings. */
export async function writeBuckets(store) {
  const notes = store.bucket("notes");
  const put = (key, text) => store.put(`notes/${key}`, new TextEncoder().encode(JSON.stringify(text)));
  await store.setBucket("sessions", { policy: "last-write-wins" });
  await put("cafe\u0301", "open");
  await put("both", "tea");
  await put("both", "coffee");
  await notes.put("gone", "soon");
  await notes.delete("gone");
}

/**
 * Writes ordinary items, and items that a later build may refuse to write but must still read. Returns a cursor from
 * before the last transaction.
 */
export async function writeTables(store) {
  await store.setTable("stock", { partition: "isbn" });
  await store.setTable("seats", { partition: "show", sort: "seat", expires: "until" });
  const [stock, seats] = [store.table("stock"), store.table("seats")];
  await stock.put({ isbn: "emma", left: 3, size: { pages: 474 } });
  await stock.put({ isbn: "deleted" });
  await stock.put({ isbn: "dotted", "hold.by": "literal", hold: { by: "nested" } });
  await stock.put({ isbn: "inexact", left: 100 });
  await stock.update({ isbn: "inexact" }, { add: { left: -88.3 } });
  await stock.update({ isbn: "emma" }, { add: { left: -1 } }, { operation: "1".repeat(32) });
  await stock.put({ isbn: "emma" }, { if: "absent", operation: "2".repeat(32) });
  await seats.put({ show: "mixed", seat: 12, by: "number" });
  await seats.put({ show: "mixed", seat: "12", by: "text" });
  const { cursor } = await stock.query("emma");
  await store.transact([
    { table: stock, delete: { isbn: "deleted" } },
    { table: seats, put: { show: "hamlet", seat: "A1", by: "ada", until: Date.UTC(2200, 0) } },
  ]);
  return cursor;
}
