import { expect, test } from "vitest";
import { JoinCodes } from "./join-codes.ts";

const LINK = { cluster: "shop-1", grant: "a-grant" };
const OPEN = { do: "open", ...LINK, key: "teacher" };

function server() {
  const codes = new JoinCodes();
  return (body: unknown, nowMs = 0) => codes.reply(JSON.stringify(body), "a client", nowMs);
}

test("a code yields the link without the teacher's key, and is the same after a restart", () => {
  const ask = server();
  const [, code] = ask(OPEN);
  expect(code).toMatch(/^[0-9A-HJKMNP-TV-Z]{8}$/);
  expect(ask({ do: "find", code })).toEqual([200, JSON.stringify(LINK)]);
  expect(server()(OPEN)).toEqual([200, code]);
  expect(ask({ ...OPEN, grant: "another" })[1]).not.toBe(code);
});

test("only the teacher's key closes a code", () => {
  const ask = server();
  const find = { do: "find", code: ask(OPEN)[1] };
  ask({ ...OPEN, do: "close", key: "student" });
  expect(ask(find)[0]).toBe(200);
  ask({ ...OPEN, do: "close" });
  expect(ask(find)[0]).toBe(404);
});

test("a code ends ten minutes after its last renewal", () => {
  const ask = server();
  const find = { do: "find", code: ask(OPEN)[1] };
  ask(OPEN, 500_000);
  expect([ask(find, 1_099_999)[0], ask(find, 1_100_000)[0]]).toEqual([200, 404]);
});

test("right codes are not limited, but after a hundred wrong ones every code has to wait", () => {
  const ask = server();
  const find = { do: "find", code: ask(OPEN)[1] };
  for (let i = 0; i < 500; i++) expect(ask(find)[0]).toBe(200);
  for (let i = 0; i < 100; i++) expect(ask({ do: "find", code: "wrong" })[0]).toBe(404);
  expect([ask(find)[0], ask(find, 500)[0]]).toEqual([429, 200]);
});

test("a client at its limit of codes can renew them but not add another", () => {
  const ask = server();
  for (let i = 0; i < 32; i++) expect(ask({ ...OPEN, key: `${i}` })[0]).toBe(200);
  expect([ask(OPEN)[0], ask({ ...OPEN, key: "0" })[0]]).toEqual([503, 200]);
});

test.each([null, { do: "find" }, { ...OPEN, secret: "s" }, { ...OPEN, grant: "g&secret=s" }, { ...OPEN, key: "" }])(
  "the malformed request %j is refused",
  (body) => expect(server()(body)[0]).toBe(400),
);
